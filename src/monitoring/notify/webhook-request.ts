/**
 * The request that carries a message in each format. `docs/how-to/notifications.md` has the limits of the services.
 * Details of an incident can come from a guest, so no service may read markup or mentions in them.
 */

import type { WebhookFormat } from "../../core/state-machine/model/cluster/webhook-format.ts";
import type { Message, Notice } from "./message.ts";

export interface WebhookRequest {
  readonly contentType: string;
  readonly body: string;
  /** Parameters that are added to the URL, unless it has them. */
  readonly query?: Readonly<Record<string, string>>;
}

const json = (body: object): WebhookRequest => ({ contentType: "application/json", body: JSON.stringify(body) });

export const webhookRequests: Readonly<Record<WebhookFormat, (message: Message) => WebhookRequest>> = {
  json,
  slack: (message) => {
    const text = [message.text, ...linesOf(message, 3_600, escapeForSlack)].join("\n");
    return json({ text, mrkdwn: false, unfurl_links: false, unfurl_media: false });
  },
  teams: (message) => {
    // Unlike a `TextBlock`, a `TextRun` has no Markdown.
    const block = (text: string, style = {}) => ({
      type: "RichTextBlock",
      inlines: [{ type: "TextRun", text, ...style }],
    });
    const body = [block(message.text, { weight: "bolder" }), ...linesOf(message, 2_500).map((line) => block(line))];
    const content = { type: "AdaptiveCard", version: "1.2", msteams: { width: "Full" }, body };
    const attachment = { contentType: "application/vnd.microsoft.card.adaptive", contentUrl: null, content };
    return json({ type: "message", attachments: [attachment] });
  },
  discord: (message) => {
    const headline = `**${escapeForDiscord(message.text)}**`;
    const content = [headline, ...linesOf(message, 1_999 - headline.length, escapeForDiscord)].join("\n");
    const suppressEmbeds = 4;
    // Without `wait`, Discord also accepts a message that it does not save.
    return { ...json({ content, allowed_mentions: { parse: [] }, flags: suppressEmbeds }), query: { wait: "true" } };
  },
  gotify: (message) =>
    json({ title: message.text, message: linesOf(message, 4_000).join("\n"), priority: isUrgent(message) ? 8 : 4 }),
  // At the address of a topic, ntfy shows the body as it is. It turns one of 4,096 bytes into an attachment.
  ntfy: (message) => ({
    contentType: "text/plain; charset=utf-8",
    body: linesOf(message, 4_000).join("\n"),
    query: { title: message.text, priority: isUrgent(message) ? "high" : "default" },
  }),
};

const isUrgent = ({ notices }: Message): boolean => notices.some(({ state }) => state === "firing");

function escapeForSlack(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}

function escapeForDiscord(text: string): string {
  return text.replaceAll(/[\\*_~`|<>[\]]/g, "\\$&");
}

/** Even with four bytes for each character, a line fits into the smallest message. */
const longestLine = 360;

/**
 * Returns the lines below the headline, which have at most `mostBytes` together. If the notices do not all fit, those
 * of beginning incidents are preferred, and the others are counted.
 */
function linesOf({ cluster, notices }: Message, mostBytes: number, escape = (text: string) => text): readonly string[] {
  const footer = escape(`Cluster ${cluster}`);
  const summary = (count: number): string => escape(`and ${count} more; see \`blixard notify list\``);
  const inState = (wanted: Notice["state"]) => notices.filter(({ state }) => state === wanted);
  const chosen = new Map<Notice, string>();
  let freeBytes = mostBytes - Buffer.byteLength(`${summary(notices.length)}\n${footer}`);
  for (const notice of [...inState("firing"), ...inState("resolved")]) {
    const line = escape(shortened(`${notice.state}: ${notice.text}`));
    freeBytes -= Buffer.byteLength(line) + 1;
    if (freeBytes < 0) break;
    chosen.set(notice, line);
  }
  const omitted = notices.length - chosen.size;
  return [...notices.flatMap((notice) => chosen.get(notice) ?? []), ...(omitted > 0 ? [summary(omitted)] : []), footer];
}

function shortened(text: string): string {
  const characters = Array.from(text);
  return characters.length <= longestLine ? text : `${characters.slice(0, longestLine - 1).join("")}…`;
}
