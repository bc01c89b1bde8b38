/** When the disk requests of a guest count as hung. A sample stands for ten seconds. */

import { expect, test } from "vitest";

import { DiskStall } from "../../../../src/drivers/guests/disk-stall.ts";

/** Each word is `silent`, or the requests in flight and those completed so far. Returns `!` for each stalled sample. */
function verdicts(samples: string): string {
  const stall = new DiskStall();
  const noted = samples.split(" ").map((word) => {
    const [inFlight = 0, completed = 0] = word.split("/").map(Number);
    stall.note(word === "silent" ? word : new Map([["disk", { inFlight, completed }]]));
    return stall.reason === null ? "." : "!";
  });
  return noted.join("");
}

test.for([
  ["an idle guest", "0/5 0/5 0/5 0/5 0/5 0/5 0/5 0/5", "........"],
  ["a busy guest", "9/1 9/2 9/3 9/4 9/5 9/6 9/7 9/8", "........"],
  ["a busy guest after a short stall", "1/1 1/1 9/3 9/4 9/5 9/6 9/7 9/7 9/7", "........."],
  ["requests that hang for a minute, and end", "1/5 1/5 2/5 2/5 2/5 2/5 2/5 2/5 0/7", "......!!."],
  ["two stalls of half a minute", "1/5 1/5 1/5 1/5 0/6 1/6 1/6 1/6 1/6", "........."],
  ["a slow disk that works its queue off", "9/0 9/0 8/1 8/1 7/2 7/2 6/3 6/3 5/4", "........."],
  ["requests that hang while others pass", "2/5 2/5 3/6 2/8 2/8 2/9 2/9 2/11", "......!!"],
  ["a guest that is busy after its stall", "1/5 1/5 1/5 1/5 1/5 1/5 1/5 4/6 4/7 4/8 4/9", "......!!!!."],
  ["a guest that resets its stalled disk", "1/5 1/5 1/5 1/5 silent silent silent 0/0", "......!."],
  ["a QEMU that waits for its disk", "0/5 silent silent silent silent silent silent 0/5", "......!."],
] as const)("%s", ([, samples, expected]) => {
  expect(verdicts(samples)).toBe(expected);
});
