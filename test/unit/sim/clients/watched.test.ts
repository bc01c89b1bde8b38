import { expect, test } from "vitest";
import { WatchCache } from "../../../../src/core/state-machine/state/watch-cache.ts";
import { firstDifference } from "../../../../src/sim/clients/watched.ts";

function history(floor: number, ...entries: readonly (readonly [number, string | null])[]): WatchCache {
  const made = new WatchCache({ entries: 100, bytes: 100_000 }, floor);
  for (const [index, key] of entries)
    made.append(index, key === null ? [] : [{ table: "kv", key, record: null, formerVersion: 1 }]);
  return made;
}

test("two histories are compared in the part that both cover", () => {
  const whole = history(0, [1, "/a"], [2, null], [3, "/b"], [4, "/c"]);
  expect(firstDifference(whole, history(2, [3, "/b"]))).toBeUndefined();
  expect(firstDifference(whole, history(9))).toBeUndefined();
  expect(firstDifference(whole, history(2, [3, "/x"], [4, "/c"]))).toBe(3);
  expect(firstDifference(whole, history(2, [3, null], [4, "/c"]))).toBe(3);
  expect(firstDifference(history(2, [3, null]), whole)).toBe(3);
});
