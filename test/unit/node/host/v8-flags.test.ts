/** V8's heap may grow while many entries arrive at once, and is collected afterwards. */

import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { adaptTo, saveRoom } from "../../../../src/node/host/v8-flags.ts";

test("the garbage collector runs less often if many entries are written at once", () => {
  const raft = { log: { lastIndex: 10_000 }, nextSequence: 10 };
  const fit = adaptTo(raft, { passes: 0 });
  const usual = fit();
  raft.log.lastIndex += 5_000;
  raft.nextSequence += 10;
  expect(fit()).toBeGreaterThan(usual);
  raft.log.lastIndex += 60;
  raft.nextSequence += 60;
  expect([fit(), fit()]).toEqual([usual, usual]);
  saveRoom();
});

/**
 * Creates 14 MB of old garbage. Prints how many MB of it are left after 50 checks with hardly any writes. The garbage
 * collector runs in the main thread and has no timer, so the result does not depend on the load of the machine.
 */
const program = `
import { getHeapSpaceStatistics } from "node:v8";
import { adaptTo, saveRoom } from "${new URL("../../../../src/node/host/v8-flags.ts", import.meta.url).href}";
const old = () => getHeapSpaceStatistics().find(({ space_name: name }) => name === "old_space").space_used_size;
// Young garbage, because V8 examines when that is collected. Each array is kept for a moment: one that nobody sees is never
// made once this is compiled well.
const ring = new Array(1024);
const work = () => {
  for (let at = 0; at < 40_000; at += 1) ring[at % ring.length] = [at, at];
};
saveRoom();
const raft = { log: { lastIndex: 0 }, nextSequence: 0 };
const packing = { passes: 0 };
const adapt = adaptTo(raft, packing);
gc();
const least = old();
const make = (length) => Array.from({ length }, (_, at) => ({ at, value: [at] }));
// The burst ends between two full collections: the heap has grown since the last one by a quarter of what it may. Near
// the limit, a collection could begin before the entries are garbage.
let entries = [make(140_000)];
gc();
entries.push(make(12_000));
for (let round = 0; round < 10; round += 1) work();
entries = null;
raft.log.lastIndex += Number(process.argv.at(-2));
packing.passes += Number(process.argv.at(-1));
for (let at = 0; at < 50; at += 1) {
  adapt();
  work();
  await new Promise((resolve) => setImmediate(resolve));
}
process.stdout.write(String((old() - least) / 1e6));
`;

test("garbage of a burst is collected after the burst, and garbage of packed rows at once", () => {
  const flags = ["--expose-gc", "--single-threaded-gc", "--no-memory-reducer", "--import=tsx", "--input-type=module"];
  const left = (entries: number, passes: number): number =>
    Number(
      execFileSync(process.execPath, [...flags, "-e", program, String(entries), String(passes)], { encoding: "utf8" }),
    );
  expect(left(1000, 0)).toBeLessThan(4);
  expect(left(10, 1)).toBeLessThan(4);
  expect(left(10, 0)).toBeGreaterThan(12);
});
