/** Requests of other daemons (row P3). */

import { expect, test } from "vitest";
import { type ErrorCode, UserError } from "../../../src/base/errors.ts";
import { askPeer, fetchSnapshot, peerHandlers, type PeerParts } from "../../../src/daemon/peers.ts";
import type { RaftEvent } from "../../../src/core/raft/event.ts";

test("the leader sends the commit index to the follower that forwarded a read, and answers after the trace lines", async () => {
  const deeds: unknown[] = [];
  const attempt = { kind: "replied", reply: { ok: true, index: 7, value: null } };
  const parts = {
    trace: { clock: 1, observe: () => {}, flush: () => deeds.push("lines") },
    loop: { handle: (group: string, event: RaftEvent) => deeds.push([group, event]) },
    shards: {
      groups: {
        get: () => ({ requests: { attemptHere: () => Promise.resolve(deeds.push("answered")).then(() => attempt) } }),
      },
    },
  } as unknown as PeerParts;
  const body = Buffer.from(JSON.stringify({ clock: 1, question: { kind: "read-index" } }));
  const answer = await peerHandlers(parts).forward("meta", body, "b", 1_000);
  expect(JSON.parse(Buffer.from(answer).toString())).toMatchObject({ attempt });
  expect(deeds).toEqual(["answered", ["meta", { kind: "awaited", peer: "b" }], "lines"]);
});

test("a forwarded request has an unknown outcome if the leader fails, except if it was not reached or did not begin", async () => {
  const trace = { clock: 1, observe: () => {}, flush: () => {} } as unknown as Parameters<typeof askPeer>[1];
  const codeAfter = async (code: ErrorCode): Promise<string> => {
    const transport = { forward: () => Promise.reject(new UserError(code, "no")) } as unknown as Parameters<
      typeof askPeer
    >[0];
    const attempt = await askPeer(transport, trace, "b", "meta", { kind: "read-index" }, 1_000);
    return attempt.kind === "refused" ? attempt.refusal.code : attempt.kind;
  };
  const codes = [
    "DISK_FULL",
    "DISK_FAILED",
    "FAILED",
    "OUTCOME_UNKNOWN",
    "TIMEOUT",
    "UNREACHABLE",
    "OVERLOADED",
  ] as const;
  expect(await Promise.all(codes.map(codeAfter))).toEqual([
    ...Array.from({ length: 4 }, () => "OUTCOME_UNKNOWN"),
    "late",
    "UNREACHABLE",
    "OVERLOADED",
  ]);
});

test("a snapshot is installed after the data is fenced against programs that do not support its level", async () => {
  const deeds: string[] = [];
  const applied = { index: 9, term: 1, configuration: null, configurationIndex: 0 };
  const page = { applied, rows: [{ table: "mark", key: "level", value: "2" }], last: true };
  const [transport, storage, loop, trace, log] = [
    { pullSnapshot: () => [page] },
    { stageSnapshot: () => Promise.resolve() },
    { install: () => deeds.push("installed"), handle: () => deeds.push("failed") },
    { observe: () => {} },
    { info: () => {}, warn: () => {} },
  ] as unknown as Parameters<typeof fetchSnapshot>;
  const fetch = (fence: (level: number) => Promise<void>) =>
    fetchSnapshot(transport, storage, loop, trace, log, "meta", "b", 9, fence);
  await fetch(async (level) => void deeds.push(`level ${level}`));
  await fetch(() => Promise.reject(new Error("no space left")));
  expect(deeds).toEqual(["level 2", "installed", "failed"]);
});

test("the answer to a question about keys has the clock after the steps that it caused, and follows their trace lines", async () => {
  const deeds: string[] = [];
  const trace = { clock: 1, observe: () => {}, flush: () => deeds.push("lines") };
  const parts = {
    trace,
    loop: {},
    answerKeys: async () => {
      trace.clock = 5;
      deeds.push("steps");
      return null;
    },
  } as unknown as PeerParts;
  const body = Buffer.from(JSON.stringify({ clock: 1, keyQuestion: { kind: "found" } }));
  const answer = await peerHandlers(parts).forward("meta", body, "b", 1_000);
  expect(JSON.parse(Buffer.from(answer).toString())).toEqual({ clock: 5, answer: null });
  expect(deeds).toEqual(["steps", "lines"]);
});

test.each([
  "lease-acquire",
  "vm-report",
  "vm-hand-over",
  "volume-made",
  "volume-copied",
  "volume-found",
  "volume-place",
  "volume-in-sync",
  "volume-exclude",
  "volume-swap",
  "volume-withdraw",
  "volume-dropped",
  "image-hold",
  "renew-lease",
])("only a worker itself may send its %s", async (kind) => {
  const attempt = { kind: "replied" };
  const parts = {
    trace: { clock: 1, observe: () => {}, flush: () => {} },
    loop: { handle: () => {} },
    shards: { groups: { get: () => ({ requests: { attemptHere: () => Promise.resolve(attempt) } }) } },
  } as unknown as PeerParts;
  const about = { kind, node: "a" };
  const question = kind === "renew-lease" ? about : { kind: "submit", envelope: { command: about } };
  const send = (from: string): Promise<Uint8Array> =>
    peerHandlers(parts).forward("meta", Buffer.from(JSON.stringify({ clock: 1, question })), from, 1_000);
  await expect(send("b")).rejects.toThrow(`node b sends ${kind} in the name of node a`);
  expect(JSON.parse(Buffer.from(await send("a")).toString())).toMatchObject({ attempt });
});
