/** Delivers a message by HTTP or by SMTP. */

import { isLoopback } from "../base/loopback-address.ts";
import type { MailSettings, TargetSettings } from "../machine/model/incident-record.ts";
import { trustedAuthorities } from "../system/authorities.ts";
import { type Message, mailText } from "./message.ts";

export interface Delivery {
  readonly settings: TargetSettings;
  readonly message: Message;
}

const answerMs = 15_000;

/** Returns why the message was not delivered, without the secrets of the target; null if it was. */
export async function deliver({ settings: { webhook = "", mail }, message }: Delivery): Promise<string | null> {
  try {
    return mail === undefined ? await post(webhook, message) : await send(mail, message);
  } catch (thrown) {
    const { message: text, code, cause } = thrown as NodeJS.ErrnoException & { cause?: NodeJS.ErrnoException };
    const secret = mail?.login?.password ?? webhook;
    const reason = cause?.message || cause?.code || text || String(code);
    return secret === "" ? reason : reason.replaceAll(secret, "(hidden)");
  }
}

/** A redirect counts as a failure: its target would get the message by GET, or would not be meant to get it. */
async function post(webhook: string, message: Message): Promise<string | null> {
  const { OutboundClient } = await import("../system/outbound-client.ts");
  const url = new URL(webhook);
  const login = [url.username, url.password].map(decodeURIComponent).join(":");
  url.username = "";
  url.password = "";
  const headers = {
    "content-type": "application/json",
    ...(login === ":" ? {} : { authorization: `Basic ${Buffer.from(login).toString("base64")}` }),
  };
  const request = { method: "POST", headers, body: JSON.stringify(message), signal: AbortSignal.timeout(answerMs) };
  const { statusCode: status, body } = await new OutboundClient().request(url, request);
  body.destroy();
  return status >= 200 && status < 300 ? null : `the server answers with HTTP status ${status}`;
}

async function send({ to, from, server, login }: MailSettings, message: Message): Promise<string | null> {
  const { createTransport } = await import("nodemailer");
  const { protocol, hostname, port } = new URL(server);
  const secure = protocol === "smtps:";
  const host = hostname.replaceAll(/[[\]]/g, "");
  // The mail server of a machine mostly has a certificate that nobody has signed.
  const isLocal = host === "localhost" || isLoopback(host);
  const transport = createTransport({
    host,
    secure,
    port: Number(port) || (secure ? 465 : login === undefined ? 25 : 587),
    ...(isLocal ? { ignoreTLS: true } : { requireTLS: login !== undefined }),
    ...(login !== undefined && { auth: { user: login.user, pass: login.password } }),
    tls: { ca: trustedAuthorities() },
    connectionTimeout: answerMs,
    greetingTimeout: answerMs,
    socketTimeout: answerMs,
  });
  const { rejected } = await transport.sendMail({ from, to: [...to], subject: message.text, text: mailText(message) });
  return rejected.length === 0 ? null : `the mail server refuses ${rejected.map(String).join(", ")}`;
}
