/** Delivers a message by HTTP or by SMTP. */

import type { Readable } from "node:stream";
import { isLoopback } from "../base/loopback-address.ts";
import type { WebhookFormat } from "../base/webhook-format.ts";
import type { MailSettings, TargetSettings } from "../machine/model/incident-record.ts";
import { trustingContext } from "../system/authorities.ts";
import type { ServerTrust } from "../system/outbound-dispatcher.ts";
import { type Message, mailText } from "./message.ts";
import { trustIn } from "./named-authorities.ts";
import { refusalIn } from "./webhook-answer.ts";
import { webhookRequests } from "./webhook-request.ts";

export interface Delivery {
  readonly settings: TargetSettings;
  readonly message: Message;
}

const answerMs = 15_000;
const longestAnswer = 2_000;

/** Returns why the message was not delivered, without the secrets of the target; null if it was. */
export async function deliver({ settings, message }: Delivery): Promise<string | null> {
  const { webhook = "", format = "json", mail, authorities } = settings;
  try {
    const trust = authorities && trustIn(authorities);
    return mail === undefined ? await post(webhook, format, message, trust) : await send(mail, message, trust);
  } catch (thrown) {
    const { message: text, code, cause } = thrown as NodeJS.ErrnoException & { cause?: NodeJS.ErrnoException };
    const secret = mail?.login?.password ?? webhook;
    const reason = cause?.message || cause?.code || text || String(code);
    const isUntrusted = /self.signed|unable to (verify|get)/.test(reason);
    const hint = isUntrusted ? "; name the authority of the server, or its certificate, with --ca-file" : "";
    return `${secret === "" ? reason : reason.replaceAll(secret, "(hidden)")}${hint}`;
  }
}

/** A redirect counts as a failure: its target would get the message by GET, or would not be meant to get it. */
async function post(
  webhook: string,
  format: WebhookFormat,
  message: Message,
  trust?: ServerTrust,
): Promise<string | null> {
  const { OutboundClient } = await import("../system/outbound-client.ts");
  const { contentType, body, query = {} } = webhookRequests[format](message);
  const url = new URL(webhook);
  const login = [url.username, url.password].map(decodeURIComponent).join(":");
  url.username = "";
  url.password = "";
  for (const [name, value] of Object.entries(query)) if (!url.searchParams.has(name)) url.searchParams.set(name, value);
  const headers = {
    "content-type": contentType,
    ...(login === ":" ? {} : { authorization: `Basic ${Buffer.from(login).toString("base64")}` }),
  };
  const request = { method: "POST", headers, body, signal: AbortSignal.timeout(answerMs) };
  const answer = await new OutboundClient(trust).request(url, request);
  return refusalIn(format, answer.statusCode, () => beginningOf(answer.body)).finally(() => answer.body.destroy());
}

async function beginningOf(body: Readable): Promise<string> {
  let text = "";
  try {
    for await (const chunk of body) {
      text += String(chunk);
      if (text.length >= longestAnswer) break;
    }
  } catch {
    // The status has arrived, and it decides.
  }
  return text.slice(0, longestAnswer);
}

async function send(mail: MailSettings, message: Message, trust?: ServerTrust): Promise<string | null> {
  const { createTransport } = await import("nodemailer");
  const { to, from, server, login } = mail;
  const { protocol, hostname, port } = new URL(server);
  const secure = protocol === "smtps:";
  const host = hostname.replaceAll(/[[\]]/g, "");
  const transport = createTransport({
    host,
    secure,
    port: Number(port) || (secure ? 465 : login === undefined ? 25 : 587),
    ...protectionOf(host, secure, login !== undefined, trust),
    ...(login !== undefined && { auth: { user: login.user, pass: login.password } }),
    connectionTimeout: answerMs,
    greetingTimeout: answerMs,
    socketTimeout: answerMs,
  });
  const { rejected } = await transport.sendMail({ from, to: [...to], subject: message.text, text: mailText(message) });
  return rejected.length === 0 ? null : `the mail server refuses ${rejected.map(String).join(", ")}`;
}

/** A password leaves this machine only for a server whose certificate is verified. */
function protectionOf(host: string, isSecure: boolean, hasPassword: boolean, trust?: ServerTrust) {
  const verified = {
    requireTLS: true,
    tls: { ...(trust ?? { secureContext: trustingContext() }), rejectUnauthorized: true },
  };
  if (isSecure || trust !== undefined) return verified;
  // The mail library would ask a name server for `localhost`, which could answer with another machine.
  if (host === "localhost") return { ignoreTLS: true, host: "127.0.0.1" };
  if (isLoopback(host)) return { ignoreTLS: true };
  // This mail would also go to a server without TLS, so an unverified certificate loses nothing (RFC 7435).
  return hasPassword ? verified : { opportunisticTLS: true, tls: { rejectUnauthorized: false } };
}
