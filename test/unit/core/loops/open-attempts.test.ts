import * as fc from "fast-check";
import { expect, test } from "vitest";
import { OpenAttempts } from "../../../../src/core/loops/open-attempts.ts";

test("a waiting attempt is found by its id exactly once", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.record({ come: fc.nat(200), go: fc.nat(200), from: fc.nat() }), { maxLength: 30 }),
      (rounds) => {
        const open = new OpenAttempts<{ readonly id: number }>();
        const model = new Map<number, { readonly id: number }>();
        for (const { come, go, from } of rounds) {
          for (let count = 0; count < come; count += 1) {
            const item = { id: open.nextId() };
            expect(model.has(item.id)).toBe(false);
            open.add(item);
            model.set(item.id, item);
          }
          const ids = [...model.keys()];
          for (const id of ids.slice(from % (ids.length + 1)).slice(0, go)) {
            expect(open.remove(id)).toBe(model.get(id));
            expect(open.remove(id)).toBeUndefined();
            model.delete(id);
          }
          expect(open.size).toBe(model.size);
          expect([...open.all()].sort((one, other) => one.id - other.id)).toEqual([...model.values()]);
        }
      },
    ),
  );
});
