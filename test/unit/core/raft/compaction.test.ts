/** How much of the log is kept after its entries are applied (rows R5, R7). */

import { describe, expect, test } from "vitest";
import type { Effect } from "../../../../src/core/raft/event.ts";
import { RaftLog } from "../../../../src/core/raft/log.ts";
import { TestMember, entry, logOf, voters } from "./member.ts";

const three = voters("a", "b", "c");
const trims = (effects: readonly Effect[]) =>
  effects.flatMap((effect) => (effect.kind === "trim" ? [effect.index] : []));

describe("the log", () => {
  const sized = (index: number, bytes: number) => entry(index, 1, "command", "x".repeat(bytes - 21));

  test("knows its size after every change, and at which entry the last N bytes begin", () => {
    const log = new RaftLog(0, 0, [sized(1, 100), sized(2, 50)]);
    log.append([sized(3, 200), sized(4, 30)]);
    expect(log.bytes).toBe(380);
    expect([380, 379, 280, 279, 230, 29, 0].map((bytes) => log.indexBefore(bytes))).toEqual([0, 1, 1, 2, 2, 4, 4]);
    log.truncateFrom(4);
    log.trimTo(1);
    expect([log.bytes, log.indexBefore(200)]).toEqual([250, 2]);
    log.reset(9, 1);
    expect([log.bytes, log.indexBefore(0)]).toEqual([0, 9]);
  });
});

describe("compaction", () => {
  /** Appends `count` entries of 1 KiB. */
  function write(a: TestMember, count: number): void {
    for (let at = 0; at < count; at++)
      a.step({ kind: "propose", proposals: [{ id: at, kind: "command", payload: new Uint8Array(1003) }], timeMs: 0 });
    a.persist();
  }

  /** Makes a leader with 60 committed entries of 1 KiB. */
  function leader(keepBytes: number): TestMember {
    const a = new TestMember("a", { currentTerm: 1, entries: logOf(three) }, { keepBytes, keepEntries: 1000 });
    a.lead("b", "c");
    write(a, 60);
    a.acknowledge("b", 62);
    expect(a.raft.commitIndex).toBe(62);
    return a;
  }

  test("keeps at most a given number of bytes", () => {
    const a = leader(10 * 1024);
    a.acknowledge("c", 62);
    expect(trims(a.step({ kind: "rows-durable", index: 62 }))).toEqual([52]);
    expect(a.raft.log.bytes).toBe(10 * 1024);
  });

  test("keeps entries on disk that are not in the rows yet, also if memory has dropped them", () => {
    const a = leader(10 * 1024);
    a.acknowledge("c", 62);
    expect(trims(a.step({ kind: "rows-durable", index: 30 }))).toEqual([30]);
    expect(a.raft.log.startIndex).toBe(52);
  });

  test("keeps entries in memory that are not committed, or not durable on this node", () => {
    const a = leader(10 * 1024);
    a.acknowledge("c", 62);
    write(a, 30);
    expect([a.raft.log.startIndex, a.raft.log.lastIndex]).toEqual([62, 92]);
    a.acknowledge("b", 92);
    a.acknowledge("c", 92);
    write(a, 1);
    expect(a.raft.log.startIndex).toBe(83);
    for (let at = 0; at < 30; at++)
      a.step({ kind: "propose", proposals: [{ id: at, kind: "command", payload: new Uint8Array(1003) }], timeMs: 0 });
    a.acknowledge("b", 123);
    a.acknowledge("c", 123);
    expect(a.raft.commitIndex).toBe(123);
    a.step({ kind: "rows-durable", index: 92 });
    expect(a.raft.log.startIndex).toBe(93);
  });

  test("keeps entries that an active follower needs, up to four times the limit", () => {
    const a = leader(10 * 1024);
    a.acknowledge("c", 40);
    expect(trims(a.step({ kind: "rows-durable", index: 62 }))).toEqual([40]);
    const b = leader(10 * 1024);
    b.acknowledge("c", 20);
    expect(trims(b.step({ kind: "rows-durable", index: 62 }))).toEqual([52]);
  });

  test("with default settings keeps enough for a follower that is away during a minute of 500 writes a second", () => {
    const a = new TestMember("a", { currentTerm: 1, entries: logOf(three) });
    a.lead("b", "c");
    for (let second = 0; second < 60; second += 1) {
      a.step({
        kind: "propose",
        proposals: Array.from({ length: 500 }, (_, at) => ({
          id: second * 500 + at,
          kind: "command",
          payload: new Uint8Array(330),
        })),
        timeMs: 0,
      });
      a.persist();
      a.nowMs += 1000;
      a.acknowledge("b", a.raft.log.lastIndex);
      expect(trims(a.step({ kind: "rows-durable", index: a.raft.commitIndex }))).toEqual([]);
    }
  });

  test("keeps nothing for a follower that no longer answers", () => {
    const a = leader(10 * 1024);
    a.acknowledge("c", 40);
    a.nowMs += 300;
    a.acknowledge("b", 62);
    a.nowMs += 301;
    expect(trims(a.step({ kind: "rows-durable", index: 62 }))).toEqual([52]);
  });

  /** "c" has an empty log, and the entries that it needs were trimmed. */
  function fetching(a: TestMember): void {
    a.step({ kind: "rows-durable", index: 40 });
    a.receive({ kind: "AppendEntriesResponse", from: "c", term: 2, success: false, matchIndex: 0, round: 0 });
  }

  test("keeps the entries after a snapshot that a follower is fetching, also if the follower is silent", () => {
    const a = leader(10 * 1024);
    fetching(a);
    expect(a.raft.progress.get("c")).toMatchObject({ mode: "snapshot", offeredIndex: 52 });
    a.nowMs += 2_000;
    write(a, 20);
    a.acknowledge("b", 82);
    expect(trims(a.step({ kind: "rows-durable", index: 82 }))).toEqual([52]);
    a.acknowledge("c", 52);
    expect(a.raft.progress.get("c")?.mode).toBe("replicate");
    a.acknowledge("c", 82);
    expect(trims(a.step({ kind: "rows-durable", index: 82 }))).toEqual([72]);
  });

  test("keeps at most four times the limit for it, and then offers another snapshot", () => {
    const a = leader(4 * 1024);
    fetching(a);
    expect(a.raft.progress.get("c")).toMatchObject({ mode: "snapshot", offeredIndex: 58 });
    write(a, 20);
    a.acknowledge("b", 82);
    expect(trims(a.step({ kind: "rows-durable", index: 82 }))).toEqual([78]);
    a.wait(50);
    expect(a.raft.progress.get("c")).toMatchObject({ mode: "snapshot", offeredIndex: 82 });
  });
});
