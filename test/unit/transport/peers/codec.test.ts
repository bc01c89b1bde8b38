import { describe, expect, test } from "vitest";
import { fc, test as property } from "@fast-check/vitest";
import { makeEntry } from "../../../../src/base/entry.ts";
import type { RaftMessage } from "../../../../src/core/raft/message.ts";
import { EntryPacker, fromFrame, toFrame } from "../../../../src/transport/peers/codec.ts";
import { type RaftFrame, readRaftFrame, writeRaftFrame } from "../../../../src/transport/messages.generated.ts";
import { type Init, decode, encode } from "../../../../src/transport/wire.ts";
import { WireError } from "../../../../src/transport/wire-buffer.ts";
import { entriesOf, heartbeat } from "../loopback.ts";

const nat = fc.maxSafeNat();
const envelope = { group: fc.constantFrom("meta", "shard-1"), from: fc.uuid(), to: fc.uuid(), term: nat };
const kind = <Kind extends RaftMessage["kind"]>(name: Kind): fc.Arbitrary<Kind> => fc.constant(name);

const appendEntries = fc
  .record({
    ...envelope,
    kind: kind("AppendEntriesRequest"),
    prevLogIndex: fc.nat(),
    prevLogTerm: fc.nat(10),
    leaderCommit: nat,
    round: nat,
    relay: fc.option(fc.uuid(), { nil: undefined }),
    payloads: fc.array(fc.uint8Array({ maxLength: 50 }), { maxLength: 5 }),
  })
  .map(({ payloads, relay, ...message }) => {
    const term = message.prevLogTerm + 1;
    const entries = payloads.map((payload, i) =>
      makeEntry(message.prevLogIndex + 1 + i, term, 1e12, "command", payload),
    );
    return { ...message, term: term + 1, entries, ...(relay === undefined ? {} : { relay }) };
  });

const messages: fc.Arbitrary<RaftMessage> = fc.oneof(
  fc.record({ ...envelope, kind: kind("PreVoteRequest"), lastLogIndex: nat, lastLogTerm: nat }),
  fc.record({ ...envelope, kind: kind("PreVoteResponse"), voteGranted: fc.boolean() }),
  fc.record({
    ...envelope,
    kind: kind("RequestVoteRequest"),
    lastLogIndex: nat,
    lastLogTerm: nat,
    transfer: fc.boolean(),
  }),
  fc.record({ ...envelope, kind: kind("RequestVoteResponse"), voteGranted: fc.boolean() }),
  appendEntries,
  fc.record({
    ...envelope,
    kind: kind("AppendEntriesResponse"),
    success: fc.boolean(),
    matchIndex: nat,
    round: nat,
    promiseMs: fc.nat(60_000),
  }),
  fc
    .record({ ...envelope, kind: kind("RelayRequest"), learner: fc.uuid(), prevLogIndex: fc.nat(), lastLogTerm: nat })
    .map((message) => ({ ...message, lastLogIndex: message.prevLogIndex + 1, leaderCommit: 1, round: 2 })),
  fc.record({ ...envelope, kind: kind("InstallSnapshotRequest"), lastIncludedIndex: nat, round: nat }),
  fc.record({ ...envelope, kind: kind("ReadIndexRequest"), question: nat }),
  fc.record({
    ...envelope,
    kind: kind("ReadIndexResponse"),
    question: nat,
    granted: fc.boolean(),
    round: nat,
    index: nat,
  }),
  fc.record({ ...envelope, kind: kind("TimeoutNowRequest"), lastLogIndex: nat }),
  fc.record({ ...envelope, kind: kind("RemovedNotice"), configurationIndex: nat, wasMember: fc.boolean() }),
);

/** Converts the bytes of entries to numbers, so that a view and an array with the same bytes are equal. */
function plain(message: RaftMessage): unknown {
  if (message.kind !== "AppendEntriesRequest") return message;
  return { ...message, entries: message.entries.map((entry) => ({ ...entry, bytes: [...entry.bytes] })) };
}

property.prop([messages, nat])("every message is decoded as it was encoded", (message, clock) => {
  const frame = decode(readRaftFrame, encode(writeRaftFrame, toFrame(message, clock, new EntryPacker())));
  expect(frame.clock).toBe(clock);
  expect(plain(fromFrame(frame))).toEqual(plain(message));
});

property.prop([fc.uint8Array({ maxLength: 200 })])("random bytes as entries are refused or decoded", (entries) => {
  const frame = frameOf({ entries: Buffer.from(entries) });
  try {
    expect(fromFrame(frame).kind).toBe("AppendEntriesRequest");
  } catch (error) {
    expect(error).toBeInstanceOf(WireError);
  }
});

function frameOf(change: Init<RaftFrame>): RaftFrame {
  const frame = toFrame(heartbeat("a", "b", 1), 1, new EntryPacker());
  return decode(readRaftFrame, encode(writeRaftFrame, { ...frame, ...change }));
}

describe("a frame is refused", () => {
  test.each<[string, Init<RaftFrame>]>([
    ["without a group", { group: "" }],
    ["with an invalid group name", { group: "a/b" }],
    ["without a sender", { from: "" }],
    ["without a receiver", { to: "" }],
    ["of an unknown kind", { kind: "RAFT_KIND_UNSPECIFIED" }],
    ["with entries that do not belong to its kind", { kind: "TIMEOUT_NOW_REQUEST", entries: Buffer.from("x") }],
    ["with truncated entries", { entries: makeEntry(1, 1, 0, "noop", Buffer.from("abc")).bytes.subarray(0, 22) }],
    ["with entries newer than its term", { term: 1, entries: makeEntry(1, 2, 0, "noop", Buffer.alloc(0)).bytes }],
    [
      "with entries older than the one before",
      { term: 9, logTerm: 5, entries: makeEntry(1, 4, 0, "noop", Buffer.alloc(0)).bytes },
    ],
    ["that asks to relay entries to nobody", { kind: "RELAY_REQUEST", index: 1, lastIndex: 2 }],
    ["that asks to relay no entries", { kind: "RELAY_REQUEST", index: 2, lastIndex: 2, learner: "c" }],
    ["with a time that is not a number", { entries: makeEntry(1, 1, Number.NaN, "noop", Buffer.alloc(0)).bytes }],
  ])("%s", (_, change) => {
    expect(() => fromFrame(frameOf(change))).toThrow(WireError);
  });
});

test("the same entries are packed once for all followers", () => {
  const packer = new EntryPacker();
  const entries = entriesOf(10, 10);
  expect(packer.pack([...entries])).toBe(packer.pack([...entries]));
  expect(packer.pack(entries.slice(1))).not.toBe(packer.pack(entries));
  expect(packer.pack(entriesOf(10, 10))).not.toBe(packer.pack(entries));
});

test("a frame contains as many of the first entries as fit, and at least one", () => {
  const packer = new EntryPacker();
  const sent = (entries: ReturnType<typeof entriesOf>): number => {
    const back = fromFrame(
      decode(readRaftFrame, encode(writeRaftFrame, toFrame(heartbeat("a", "b", 1, entries), 1, packer))),
    );
    return back.kind === "AppendEntriesRequest" ? back.entries.length : -1;
  };
  expect(sent(entriesOf(30, 100_000))).toBe(10);
  expect(sent([...entriesOf(1, 2_000_000), ...entriesOf(1, 10, 2)])).toBe(1);
});
