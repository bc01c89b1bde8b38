/** Each format arrives at a server on loopback that has the documented rules of its service (row X7). */

import { once } from "node:events";
import { type IncomingMessage, createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text as readText } from "node:stream/consumers";
import { describe, expect, onTestFinished, test } from "vitest";
import type { WebhookFormat } from "../../../../src/core/state-machine/model/cluster/webhook-format.ts";
import { deliver } from "../../../../src/monitoring/notify/delivery.ts";
import { type Message, messageOf } from "../../../../src/monitoring/notify/message.ts";

type Format = Exclude<WebhookFormat, "json">;

/**
 * Returns the text that a reader sees. Throws if the service would refuse or drop the request, or read markup in it.
 */
type Service = (body: string, url: URL, request: IncomingMessage) => string;

const services: Readonly<Record<Format, Service>> = {
  slack: (body) => {
    const { text, mrkdwn } = JSON.parse(body);
    expect([text.length <= 4_000, mrkdwn]).toEqual([true, false]);
    expect(text).not.toMatch(/[<>]|&(?!amp;|lt;|gt;)/);
    return text.replaceAll("&lt;", "<").replaceAll("&gt;", ">").replaceAll("&amp;", "&");
  },
  teams: (body) => {
    expect(Buffer.byteLength(body, "utf16le")).toBeLessThan(28_000);
    const { type, attachments } = JSON.parse(body);
    const content = { type: "AdaptiveCard", version: "1.2" };
    expect([type, attachments]).toMatchObject([
      "message",
      [{ contentType: "application/vnd.microsoft.card.adaptive", content }],
    ]);
    const blocks: { inlines: { text: string }[] }[] = attachments[0].content.body;
    for (const block of blocks) expect(block).toMatchObject({ type: "RichTextBlock", inlines: [{ type: "TextRun" }] });
    return blocks.map(({ inlines }) => inlines[0]!.text).join("\n");
  },
  discord: (body, url) => {
    const { content, allowed_mentions: mentions } = JSON.parse(body);
    expect([content.length <= 2_000, mentions, url.searchParams.get("wait")]).toEqual([true, { parse: [] }, "true"]);
    const plain: string = content.replace(/^\*\*(.*)\*\*/, "$1");
    expect(plain.replaceAll(/\\./g, "")).not.toMatch(/[*_~`|<[]/);
    return plain.replaceAll(/\\(.)/g, "$1");
  },
  gotify: (body, _url, { headers }) => {
    const { title, message, priority } = JSON.parse(body);
    expect([headers["content-type"], priority >= 4]).toEqual(["application/json", true]);
    return `${title}\n${message}`;
  },
  ntfy: (body, url, { headers }) => {
    expect(Buffer.byteLength(body)).toBeLessThan(4_096);
    expect(headers["content-type"]).toMatch(/^text\/plain/);
    return `${url.searchParams.get("title")}\n${body}`;
  },
};

async function post(
  format: WebhookFormat,
  message: Message,
  [status, answer] = [200, ""] as readonly [number, string],
) {
  const requests: Parameters<Service>[] = [];
  const server = createServer(async (request, response) => {
    requests.push([await readText(request), new URL(request.url!, "http://127.0.0.1"), request]);
    response.writeHead(status).end(answer);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const webhook = `http://127.0.0.1:${(server.address() as AddressInfo).port}/hook?token=secret`;
  const { failure } = await deliver({
    settings: { webhook, ...(format !== "json" && { format }), everyMs: 1 },
    message,
  });
  expect(requests.map(([, url]) => url.searchParams.get("token"))).toEqual(["secret"]);
  return { failure, request: requests[0]! };
}

function messageWith(details: readonly string[], isOver = (_at: number) => false): Message {
  const changes = details.map((detail, at) => {
    const begun = { index: at, timeMs: 0 };
    const incident = { id: `${at}`, kind: "backup-failed", about: "", subject: `v${at}`, detail, begun } as const;
    return { ...begun, incident, isOver: isOver(at) };
  });
  return messageOf("faf55f60-9725-4dbb-9d4c-7ae44b430b09", 1, changes);
}

describe.each(Object.keys(services) as Format[])("%s", (format) => {
  const shown = async (message: Message): Promise<readonly string[]> => {
    const { failure, request } = await post(format, message);
    expect(failure).toBeNull();
    return services[format](...request).split("\n");
  };

  test("shows each notice in order, and the text of a guest as it is", async () => {
    const detail = "<!channel> @everyone [a](http://a.test) *b* ``` &amp; \\ ä";
    expect(await shown(messageWith(["", detail], (at) => at === 0))).toEqual([
      "blixard: the backup of v1 has failed, and 1 more",
      "resolved: this no longer applies: the backup of v0 has failed",
      `firing: the backup of v1 has failed (${detail}); see \`blixard backup list\``,
      "Cluster faf55f60-9725-4dbb-9d4c-7ae44b430b09",
    ]);
  });

  test.each(["", "&", "*", '"', "😀"])("a storm with details of %j fits, and keeps what has begun", async (sign) => {
    const lines = await shown(messageWith(Array(1_000).fill(sign.repeat(2_000)), (at) => at < 999));
    const listed = lines.filter((line) => /^(firing|resolved): /.test(line));
    expect(listed.at(-1)).toMatch(/^firing: the backup of v999 has failed/);
    expect(lines.at(-2)).toBe(`and ${1_000 - listed.length} more; see \`blixard notify list\``);
  });
});

test("a target without a format gets the whole message as JSON, at its unchanged address", async () => {
  const message = messageWith(Array(1_000).fill("a"));
  const [body, url] = (await post("json", message)).request;
  expect([body, url.search]).toEqual([JSON.stringify(message), "?token=secret"]);
});

test.each([
  ["slack", 404, "channel_not_found", /404 \(channel_not_found\)$/],
  ["teams", 400, '{"error":{"code":"WorkflowTriggerIsNotEnabled"}}', /400 \(WorkflowTriggerIsNotEnabled\)$/],
  ["teams", 200, "Microsoft Teams endpoint returned HTTP error 429 with ContextId", /dropped .* 429$/],
  ["discord", 404, '{"message": "Unknown Webhook", "code": 10015}', /404 \(Unknown Webhook\)$/],
  ["gotify", 401, '{"error":"Unauthorized","errorDescription":"no valid token"}', /401 \(no valid token\)$/],
  ["ntfy", 403, '{"code":40301,"http":403,"error":"forbidden"}', /403 \(forbidden\)$/],
  ["ntfy", 404, '{"error":"Cannot POST /hook?token=secret"}', /status 404$/],
  ["json", 400, '{"message":"secret"}', /status 400; a chat service needs its --format$/],
] as const)("a refusal of %s with status %i says why, without the secret", async (format, status, answer, reason) => {
  expect((await post(format, messageWith([""]), [status, answer])).failure).toMatch(reason);
});
