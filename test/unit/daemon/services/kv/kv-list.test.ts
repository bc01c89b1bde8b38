/** `Kv.List`: its answers fit into a message, and `kv ls` combines them. */

import { expect, test } from "vitest";
import { DaemonSession } from "../../../../../src/client/session/daemon-session.ts";
import { listKeys } from "../../../../../src/cli/work/kv/kv-list.ts";
import type { KvOperation } from "../../../../../src/core/state-machine/model/commands.ts";
import { kvService } from "../../../../../src/daemon/services/kv/kv-service.ts";
import { maxMessageBytes } from "../../../../../src/transport/channel.ts";
import type { Connection } from "../../../../../src/transport/client.ts";
import { type KvListRequest, kvMethods } from "../../../../../src/transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../../../src/transport/service.ts";
import type { Init } from "../../../../../src/transport/wire.ts";
import { StateLog } from "../../../core/state-machine/state-log.ts";
import { withoutShards } from "../without-shards.ts";

const keyOf = (at: number): string => `/list/${String(at).padStart(5, "0")}`;

/** Makes a daemon with `count` keys with this value. */
function daemonWith(count: number, value: string): ServiceHandlers["kv"] {
  const log = StateLog.started();
  for (let at = 0; at < count; at++) log.accept({ kind: "kv-put", key: keyOf(at), value } satisfies KvOperation);
  const groupMember = { appliedIndex: count, state: log.state, raft: { self: "node-1" }, lagMs: () => 0 };
  return kvService(withoutShards({ clusterId: () => "cluster", groupMember }));
}

type List = (request: KvListRequest) => ReturnType<ServiceHandlers["kv"]["list"]>;

/** Makes the session of a command with this daemon. Requests and answers are encoded and decoded. */
function sessionWith(list: List, asked: KvListRequest[] = []): DaemonSession {
  const call = async (request: Init<KvListRequest>): Promise<unknown> => {
    const received = kvMethods.list.requestDeserialize(kvMethods.list.requestSerialize(request));
    asked.push(received);
    const bytes = kvMethods.list.responseSerialize(await list(received));
    expect(bytes.length).toBeLessThanOrEqual(maxMessageBytes);
    return kvMethods.list.responseDeserialize(bytes);
  };
  const connection = { kv: { list: call }, close: () => {} } as unknown as Connection;
  return new DaemonSession({ address: "127.0.0.1:1", timeoutMs: null, notify: () => {}, connect: () => connection });
}

const present =
  (kv: ServiceHandlers["kv"]): List =>
  (request) =>
    kv.list(request, { deadlineMs: 60_000 } as CallContext);
const everything = { prefix: "/list/", consistent: false };

test("5,000 keys are listed with --limit 5000, each once and in order", async () => {
  const listed = await listKeys(sessionWith(present(daemonWith(5_003, "v"))), { ...everything, limit: 5_000 });
  expect(listed.items.map(({ key }) => key)).toEqual(Array.from({ length: 5_000 }, (_, at) => keyOf(at)));
  expect(listed).toMatchObject({ truncated: true, advice: expect.stringContaining("--limit") });
  const all = await listKeys(sessionWith(present(daemonWith(2_000, "v"))), { ...everything, limit: 5_000 });
  expect([all.items.length, all.truncated, all.advice]).toEqual([2_000, false, null]);
});

test("20 values of 512 KiB are listed, with no answer above the limit of a message", async () => {
  const asked: KvListRequest[] = [];
  const { items, truncated } = await listKeys(sessionWith(present(daemonWith(20, "ü".repeat(256 * 1024))), asked), {
    ...everything,
    limit: 1_000,
  });
  expect([items.length, truncated, asked.length]).toEqual([20, false, 3]);
});

test("a client without support for pages gets as much as fits into a message, and a mark that there is more", async () => {
  const { items, truncated } = await daemonWith(9, "v".repeat(512 * 1024)).list(
    { prefix: "", limit: 0, read: null, after: "" },
    { deadlineMs: 60_000 } as CallContext,
  );
  expect([items?.length, truncated]).toEqual([7, true]);
});

test("the index of the listing is that of its first answer: a watch from there misses nothing", async () => {
  const kv = daemonWith(1_500, "v");
  let appliedIndex = 100;
  const growing: List = async (request) => ({
    ...(await present(kv)(request)),
    freshness: { nodeId: "n", appliedIndex: appliedIndex++, stale: true },
  });
  expect((await listKeys(sessionWith(growing), { ...everything, limit: 5_000 })).freshness).toMatchObject({
    appliedIndex: 100,
  });
});

test("with shards, the position of the listing is the earliest of its answers, for the shards of the first", async () => {
  const kv = daemonWith(1_500, "v");
  const positions = ["1:100,2:70", "1:120,2:9,3:110"];
  const changing: List = async (request) => ({ ...(await present(kv)(request)), position: positions.shift() });
  expect((await listKeys(sessionWith(changing), { ...everything, limit: 5_000 })).position).toBe("1:100,2:9");
});
