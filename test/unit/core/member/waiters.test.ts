import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Waiters } from "../../../../src/core/member/waiters.ts";

test("behaves like a map from indexes to ids", async () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant("add" as const), count: fc.integer({ min: 1, max: 5 }), gap: fc.nat(2) }),
    fc.record({ kind: fc.constant("take" as const), count: fc.integer({ min: 1, max: 6 }) }),
    fc.record({ kind: fc.constant("drop" as const), from: fc.nat(30), length: fc.nat(10) }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const waiters = new Waiters();
      const model = new Map<number, number>();
      let end = 0;
      let applied = 0;
      let id = 0;
      for (const each of steps) {
        if (each.kind === "add") {
          const proposals = Array.from({ length: each.count }, () => ({ id: ++id }));
          const index = Math.max(end, applied) + 1 + each.gap;
          proposals.forEach((proposal, at) => model.set(index + at, proposal.id));
          end = index + each.count - 1;
          waiters.add({ index, term: 1, proposals });
        } else if (each.kind === "take") {
          for (let left = each.count; left > 0; left -= 1) {
            applied += 1;
            const batch = waiters.advanceTo(applied);
            expect(batch?.proposals[applied - batch.index]?.id).toBe(model.get(applied));
            model.delete(applied);
          }
        } else {
          const within = [...model].filter(([index]) => index >= each.from && index <= each.from + each.length);
          expect(waiters.drop(each.from, each.from + each.length)).toEqual(within.map(([, waiting]) => waiting));
          for (const [index] of within) model.delete(index);
        }
      }
    }),
  );
});

test("ignores an entry at an index at which another one is expected", () => {
  const waiters = new Waiters();
  waiters.add({ index: 5, term: 1, proposals: [{ id: 1 }, { id: 2 }] });
  expect(() => waiters.add({ index: 6, term: 2, proposals: [{ id: 3 }] })).toThrow(
    "when entries are removed from the log, clients stop waiting for them",
  );
});
