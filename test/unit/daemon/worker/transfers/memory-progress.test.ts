import { expect, test } from "vitest";
import { Convergence, progressText } from "../../../../../src/daemon/worker/transfers/memory-progress.ts";
import { MemoryTransfers } from "../../../../../src/daemon/worker/transfers/memory-transfers.ts";
import type { SendOptions } from "../../../../../src/drivers/driver.ts";

const at = (leftMib: number, pass = 1, throttlePercent = 0) => ({
  totalBytes: 512 * 2 ** 20,
  leftBytes: leftMib * 2 ** 20,
  pass,
  throttlePercent,
});

/** Returns the longest time without progress, for passes that send these many GiB at 1 Gbit/s. */
function longestWaitSeconds(passes: readonly (readonly [gib: number, throttlePercent: number])[]): number {
  const convergence = new Convergence();
  let waited = 0;
  let longest = 0;
  for (const [index, [gib, throttle]] of passes.entries())
    for (let leftMib = gib * 1024; leftMib > 0; leftMib -= 110) {
      waited = convergence.advances(at(leftMib, index + 1, throttle)) ? 0 : waited + 1;
      longest = Math.max(longest, waited);
    }
  return longest;
}

test("a large guest advances during passes that take minutes, while they shrink or the throttle rises", () => {
  expect(longestWaitSeconds([512, 250, 120, 60, 30, 15, 7].map((gib) => [gib, 0]))).toBe(0);
  const throttles = [0, 0, 20, 20, 30, 30, 40, 40];
  expect(longestWaitSeconds(throttles.map((throttle) => [64, throttle]))).toBeLessThanOrEqual(1);
});

test("a guest that changes as much as is sent at the highest throttle does not advance", () => {
  expect(longestWaitSeconds(Array.from({ length: 4 }, () => [64, 99]))).toBeGreaterThan(120);
  expect(longestWaitSeconds(Array.from({ length: 300 }, () => [0.05, 99]))).toBe(299);
});

test("a stalled transfer does not advance, nor does a pass that begins with as much as before", () => {
  const convergence = new Convergence();
  const seen = [at(500), at(40), at(40), at(500, 2), at(500, 2), at(500, 3, 20), at(500, 3, 20), at(499, 4, 20)];
  expect(seen.map((one) => convergence.advances(one))).toEqual([true, true, false, false, false, true, false, true]);
});

test("the source shows the progress of a transfer, and reports it to the worker", async () => {
  const texts = [] as string[];
  const events = [] as string[];
  const send = async function* ({ onProgress }: SendOptions) {
    for (const left of [500, 500, 40]) onProgress?.(at(left));
    yield Buffer.from("memory");
  };
  const transfers = new MemoryTransfers(
    { trace: { observe: () => {} } } as never,
    { handleOf: () => ({ memory: { send } }) } as never,
    { show: () => {}, hide: () => {}, showText: (_uuid, text) => void texts.push(text) },
    ({ kind }) => void events.push(kind),
  );
  const question = { id: 1, name: "web", uuid: "u", move: 7 };
  const { signal } = new AbortController();
  const piece = transfers.serve({ ...question, clock: 0 }, signal).next();
  void transfers.send({ kind: "send-memory", question }, signal);
  await piece;
  expect(events).toEqual(["memory-asked", "memory-advanced", "memory-advanced"]);
  expect(texts.at(-1)).toBe("40 of 512 MiB of memory left to send");
});

test("the text says what is left, and by how much the guest is slowed down", () => {
  expect([at(500), at(90, 3, 20)].map(progressText)).toEqual([
    "500 of 512 MiB of memory left to send",
    "90 of 512 MiB of memory left to send in pass 3; the guest is slowed down by 20 %",
  ]);
});
