/** Checks the settings of a target before they enter the log, and describes them without their secrets. */

import { X509Certificate } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import { either, flag, withFlags } from "../../base/flagged-text.ts";
import type { Phrase } from "../../base/phrase.ts";
import { certificatesIn } from "../../base/pem-certificates.ts";
import { hasUnescapedLogin } from "../../base/url-login.ts";
import { omitted } from "../../core/state-machine/model/access/outside-credential.ts";
import type { TargetSettings } from "../../core/state-machine/model/cluster/incident-record.ts";
import { type WebhookFormat, webhookFormats } from "../../core/state-machine/model/cluster/webhook-format.ts";

/** Throws `INVALID_ARGUMENT`. The error does not repeat a URL, which may contain a secret. */
export function checkTarget({ webhook, mail, authorities }: TargetSettings): void {
  if ((webhook === undefined) === (mail === undefined))
    throw refusal(
      "a target is either a webhook or mail",
      withFlags`Give ${flag("webhook")} URL or ${flag("mail")} ADDRESS.`,
    );
  if (hasUnescapedLogin(webhook ?? ""))
    throw refusal("the user name or the password of the webhook contains # or \\", "Write them as %23 and %5C.");
  if (webhook !== undefined && !["http:", "https:"].includes(urlIn(webhook)?.protocol ?? ""))
    throw refusal("the webhook is not an http:// or https:// URL", "Copy the whole URL, in quotes.");
  if (authorities !== undefined && urlIn(webhook ?? "")?.protocol === "http:")
    throw refusal(
      "a webhook with http:// has no certificate",
      either("Use https://", withFlags`leave out ${flag("ca-file")}`),
    );
  if (mail === undefined) return;
  const wrong = [...mail.to, mail.from].find((address) => !/^[^\s\p{Cc}@<>,;:"()]+@[\w.-]+$/u.test(address));
  if (wrong !== undefined)
    throw refusal(`${JSON.stringify(wrong.slice(0, 80))} is not a mail address`, "Give one such as ops@example.org.");
  const server = urlIn(mail.server);
  if (server === undefined || !/^smtps?:\/\/[^/@?#]+\/?$/.test(server.href))
    throw refusal(
      "the mail server must be smtp://HOST:PORT or smtps://HOST:PORT",
      withFlags`Give a user name with ${flag("smtp-user")}, and its password with ${flag("password-file")}.`,
    );
}

export function parseFormat(text: string, { webhook }: TargetSettings): WebhookFormat {
  if (webhook === undefined) throw refusal("only a webhook has a format", withFlags`Leave out ${flag("format")}.`);
  const format = webhookFormats.find((one) => one === text);
  if (format !== undefined) return format;
  throw refusal(
    `${JSON.stringify(text.slice(0, 80))} is not a known format`,
    `The formats are ${webhookFormats.join(", ")}.`,
  );
}

/** Returns each certificate of a text in PEM. */
export function parseAuthorities(pem: string, most: number): readonly string[] {
  const next = withFlags`Give ${flag("ca-file")} the certificate of the server's authority, or that of the server.`;
  const found = certificatesIn(pem);
  if (found.length === 0 || found.length > most)
    throw refusal(`a target can have 1 to ${most} certificate authorities, and ${found.length} are given`, next);
  try {
    return found.map((one) => new X509Certificate(one).toString());
  } catch {
    throw refusal("a certificate authority of the target is damaged", next);
  }
}

const urlIn = (text: string): URL | undefined => (URL.canParse(text) ? new URL(text) : undefined);

const refusal = (message: string, next: string | Phrase): UserError =>
  new UserError("INVALID_ARGUMENT", message, { next });

/** Of a webhook, only the server is shown. */
export function destinationOf({ webhook = "", mail }: TargetSettings): string {
  return mail === undefined ? (urlIn(webhook)?.origin ?? omitted) : `${mail.to.join(", ")} by ${mail.server}`;
}
