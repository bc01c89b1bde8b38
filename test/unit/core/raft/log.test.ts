import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { makeEntries, payloadOf, type Entry } from "../../../../src/base/entry.ts";
import { RaftLog } from "../../../../src/core/raft/log.ts";
import { entry } from "./member.ts";

const entries = (from: number, ...terms: readonly number[]) => terms.map((term, at) => entry(from + at, term));

describe("the log", () => {
  test("knows the terms of its entries, and none before its start", () => {
    const log = new RaftLog(5, 2, entries(6, 2, 3));
    expect([4, 5, 6, 7, 8].map((index) => log.termAt(index))).toEqual([undefined, 2, 2, 3, undefined]);
    expect([log.startIndex, log.lastIndex, log.lastTerm]).toEqual([5, 7, 3]);
  });

  test.for([
    ["a gap", 8, 3],
    ["a repeated index", 7, 3],
    ["a term that falls", 8, 2],
  ] as const)("refuses %s", ([what, index, term]) => {
    const log = new RaftLog(5, 2, entries(6, 2, 3));
    expect(() => log.append([entry(what === "a gap" ? index + 1 : index, term)])).toThrow(
      /appended at the end|never fall/i,
    );
  });

  test("can be truncated at both ends", () => {
    const log = new RaftLog(0, 0, entries(1, 1, 1, 2, 3));
    log.truncateFrom(4);
    log.trimTo(2);
    expect([log.startIndex, log.lastIndex, log.lastTerm, log.termAt(2)]).toEqual([2, 3, 2, 1]);
    log.trimTo(1);
    expect(log.startIndex).toBe(2);
    expect(() => log.truncateFrom(2)).toThrow(/cannot be truncated/);
    expect(() => log.trimTo(9)).toThrow(/there can be trimmed/);
  });

  test("returns at least one entry, and else no more bytes than requested", () => {
    const log = new RaftLog(0, 0, entries(1, 1, 1, 1));
    const size = log.entryAt(1)?.bytes.length ?? 0;
    expect(log.sliceBytes(1, 1, 10)).toHaveLength(1);
    expect(log.sliceBytes(1, size * 2, 10)).toHaveLength(2);
    expect(log.sliceBytes(1, size * 9, 2)).toHaveLength(2);
    expect(log.sliceBytes(4, 100, 10)).toHaveLength(0);
  });

  test.for([
    [7, 3, true],
    [6, 3, false],
    [8, 3, true],
    [1, 4, true],
    [99, 2, false],
  ] as const)("(%d, %d) is up to date with (7, 3): %s", ([index, term, upToDate]) => {
    expect(new RaftLog(5, 2, entries(6, 2, 3)).isUpToDate(index, term)).toBe(upToDate);
  });
});

test("after any operations the log equals the list of its entries", async () => {
  const bytes = (list: readonly Entry[]): readonly string[] =>
    list.map((each) => `${each.index} ${each.term} ${each.kind} ${each.timeMs} ${payloadOf(each).toString()}`);
  const step = fc.record({
    kind: fc.constantFrom("append", "append", "append", "truncate", "trim"),
    at: fc.nat(12),
    sizes: fc.array(fc.nat(30), { maxLength: 6 }),
    newer: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), fc.nat(200), (steps, room) => {
      const log = new RaftLog(3, 2, []);
      let model: Entry[] = [];
      let start: number = 3;
      let startTerm: number = 2;
      for (const { kind, at, sizes, newer } of steps) {
        if (kind === "append") {
          const term = log.lastTerm + (newer ? 1 : 0);
          const more = makeEntries(
            log.lastIndex + 1,
            term,
            7,
            sizes.map((size) => ({ kind: "command", payload: Buffer.alloc(size, "x") })),
          );
          log.append(more);
          model.push(...more);
        } else if (kind === "truncate") {
          log.truncateFrom(start + 1 + at);
          model = model.slice(0, at);
        } else {
          const gone = Math.min(at, model.length);
          startTerm = model[gone - 1]?.term ?? startTerm;
          log.trimTo((start += gone));
          model = model.slice(gone);
        }
        expect([log.startIndex, log.lastIndex, log.lastTerm]).toEqual([
          start,
          start + model.length,
          model.at(-1)?.term ?? startTerm,
        ]);
        expect([start - 1, start, log.lastIndex + 1].map((index) => log.termAt(index))).toEqual([
          undefined,
          startTerm,
          undefined,
        ]);
        expect(log.bytes).toBe(model.reduce((sum, { size }) => sum + size, 0));
        if (model.length === 0) continue;
        expect(bytes(log.slice(start + 1, log.lastIndex))).toEqual(bytes(model));
        expect(model.map(({ index }) => log.termAt(index))).toEqual(model.map(({ term }) => term));
        const fitting = model.filter(
          (_, index) => index === 0 || model.slice(0, index + 1).reduce((sum, { size }) => sum + size, 0) <= room,
        );
        expect(log.sliceBytes(start + 1, room, 100)).toHaveLength(fitting.length);
      }
    }),
  );
});
