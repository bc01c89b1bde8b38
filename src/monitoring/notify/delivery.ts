/** Delivers a message by HTTP or by SMTP. */

import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import type { Readable } from "node:stream";
import { checkServerIdentity, createSecureContext } from "node:tls";
import { isLoopback } from "../../base/loopback-address.ts";
import { omitted } from "../../core/state-machine/model/access/outside-credential.ts";
import type { MailSettings, TargetSettings } from "../../core/state-machine/model/cluster/incident-record.ts";
import type { WebhookFormat } from "../../core/state-machine/model/cluster/webhook-format.ts";
import { trustingContext } from "../../base/os/authorities.ts";
import type { ServerTrust } from "../../base/os/outbound-dispatcher.ts";
import { addressLiteral, ownDomainName } from "./greeting.ts";
import { type Message, mailText } from "./message.ts";
import type { Outcome } from "./outcome.ts";
import { webhookRequests } from "./webhook-request.ts";

/** Where each service puts the reason of a refusal. Other servers may repeat the secret address in their answer. */
const reasonPatterns: Readonly<Record<WebhookFormat, RegExp | null>> = {
  json: null,
  slack: /^([a-z_]+)$/,
  teams: /"code"\s*:\s*"(\w+)"/,
  discord: /"message"\s*:\s*"([\w .,:']+)"/,
  gotify: /"errorDescription"\s*:\s*"([\w .,:']+)"/,
  ntfy: /"error"\s*:\s*"([\w .,:']+)"/,
};

export interface Delivery {
  readonly settings: TargetSettings;
  readonly message: Message;
  /** The recipients of a mail that get this message. Default: all. */
  readonly only?: readonly string[] | undefined;
}

/** The mail library describes each recipient that the server has refused. */
interface RecipientError {
  readonly recipient?: string | undefined;
  readonly response?: string | undefined;
  readonly responseCode?: number | undefined;
}

const answerMs = 15_000;
const longestAnswer = 2_000;

export async function deliver({ settings, message, only }: Delivery): Promise<Outcome> {
  const { webhook = "", format = "json", mail, authorities } = settings;
  if ((mail?.login?.password ?? webhook) === omitted)
    return { failure: `the cluster lacks its ${mail === undefined ? "webhook" : "password"} since a restore` };
  try {
    const trust = authorities && trustIn(authorities);
    if (mail === undefined) return { failure: await post(webhook, format, message, trust) };
    return await send(mail, only ?? mail.to, message, trust);
  } catch (thrown) {
    const { message: text, code, cause } = thrown as NodeJS.ErrnoException & { cause?: NodeJS.ErrnoException };
    const secret = mail?.login?.password ?? webhook;
    const reason = cause?.message || cause?.code || text || String(code);
    const isUntrusted = /self.signed|unable to (verify|get)/.test(reason);
    const hint = isUntrusted ? "; name the authority of the server, or its certificate, with --ca-file" : "";
    return { failure: `${secret === "" ? reason : reason.replaceAll(secret, "(hidden)")}${hint}` };
  }
}

/** A redirect counts as a failure: its target would get the message by GET, or would not be meant to get it. */
async function post(
  webhook: string,
  format: WebhookFormat,
  message: Message,
  trust?: ServerTrust,
): Promise<string | null> {
  const { OutboundClient } = await import("../../base/os/outbound-client.ts");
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
    // Ignore errors while reading the body: the HTTP status has arrived, and decides the outcome.
  }
  return text.slice(0, longestAnswer);
}

async function send(
  mail: MailSettings,
  to: readonly string[],
  message: Message,
  trust?: ServerTrust,
): Promise<Outcome> {
  const { createTransport } = await import("nodemailer");
  const { from, server, login } = mail;
  const { protocol, hostname, port } = new URL(server);
  const secure = protocol === "smtps:";
  const host = hostname.replaceAll(/[[\]]/g, "");
  const name = await ownDomainName();
  const connection = await connectTo(host, Number(port) || (secure ? 465 : login === undefined ? 25 : 587));
  try {
    const transport = createTransport({
      host,
      secure,
      connection,
      name: name ?? addressLiteral(connection.localAddress ?? ""),
      ...protectionOf(host, secure, login !== undefined, trust),
      ...(login !== undefined && { auth: { user: login.user, pass: login.password } }),
      connectionTimeout: answerMs,
      greetingTimeout: answerMs,
      socketTimeout: answerMs,
    });
    const content = { from, to: [...mail.to], subject: message.text, text: mailText(message) };
    const sent = await transport.sendMail({ ...content, envelope: { from, to: [...to] } });
    return outcomeOf(sent.rejectedErrors ?? [], login?.password);
  } catch (error) {
    // An error at `RCPT TO` means that all recipients were refused. Any other error fails the whole delivery.
    const { command, rejectedErrors = [] } = error as { command?: string; rejectedErrors?: readonly RecipientError[] };
    if (command !== "RCPT TO" || rejectedErrors.length === 0) throw error;
    return outcomeOf(rejectedErrors, login?.password);
  } finally {
    connection.destroy();
  }
}

/** Opens the socket for the mail library, because the SMTP greeting may need the socket's local address. */
async function connectTo(host: string, port: number): Promise<Socket> {
  // A name server could answer `localhost` with another machine.
  const socket = connect({ host: host === "localhost" ? "127.0.0.1" : host, port }).on("error", () => undefined);
  const timer = setTimeout(() => socket.destroy(new Error(`no connection within ${answerMs / 1_000} s`)), answerMs);
  await once(socket, "connect").finally(() => clearTimeout(timer));
  return socket;
}

function outcomeOf(errors: readonly RecipientError[], password: string | undefined): Outcome {
  if (errors.length === 0) return { failure: null };
  const answers = errors.map(({ recipient, response }) => `${recipient} (${response})`).join(", ");
  return {
    failure: `the mail server refuses ${password ? answers.replaceAll(password, "(hidden)") : answers}`,
    refusals: errors.map(({ recipient = "", responseCode = 0 }) => ({
      address: recipient,
      isPermanent: responseCode >= 500,
    })),
  };
}

/** A password leaves this machine only for a server whose certificate is verified. */
function protectionOf(host: string, isSecure: boolean, hasPassword: boolean, trust?: ServerTrust) {
  const verified = {
    requireTLS: true,
    tls: { ...(trust ?? { secureContext: trustingContext() }), rejectUnauthorized: true },
  };
  if (isSecure || trust !== undefined) return verified;
  if (host === "localhost" || isLoopback(host)) return { ignoreTLS: true };
  // Without a password, plaintext is allowed too, so an unverified certificate is no worse (RFC 7435).
  return hasPassword ? verified : { opportunisticTLS: true, tls: { rejectUnauthorized: false } };
}

/** TLS for a target whose admin has named its certificate authorities. No other authority is trusted then. */
function trustIn(authorities: readonly string[]): ServerTrust {
  const named = authorities.map((pem) => new X509Certificate(pem).fingerprint256);
  return {
    secureContext: createSecureContext({ ca: [...authorities], allowPartialTrustChain: true }),
    // Skip the host name check for a pinned certificate: self-signed ones seldom contain the server's address.
    checkServerIdentity: (host, certificate) =>
      named.includes(certificate.fingerprint256) ? undefined : checkServerIdentity(host, certificate),
  };
}

/** Returns null if the message has arrived. `readBody` is called only if the status does not say enough. */
async function refusalIn(
  format: WebhookFormat,
  status: number,
  readBody: () => Promise<string>,
): Promise<string | null> {
  if (status >= 200 && status < 300) {
    // The connectors of Teams, which came before its workflows, report a failure with the status 200.
    const inner = format === "teams" ? /endpoint returned HTTP error (\d+)/.exec(await readBody())?.[1] : undefined;
    return inner === undefined ? null : `Teams has dropped the message with HTTP status ${inner}`;
  }
  const reason = reasonPatterns[format]?.exec(await readBody())?.[1];
  const hint = format === "json" && status === 400 ? "; a chat service needs its --format" : "";
  return `the server answers with HTTP status ${status}${reason === undefined ? hint : ` (${reason})`}`;
}
