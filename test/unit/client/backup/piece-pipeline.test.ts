/**
 * Pieces are compressed, read and sent side by side, in bounded memory. The benchmark `backup-speed` shows the gain.
 */

import { setImmediate } from "node:timers/promises";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { PiecePipeline } from "../../../../src/client/backup/piece-pipeline.ts";
import { sendPieces } from "../../../../src/client/backup/piece-sending.ts";
import type { VmArchive } from "../../../../src/client/backup/vm-archive.ts";
import { noProgress } from "../../../../src/client/session/progress.ts";

async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn += 1) await setImmediate();
}

test("results are used in order, by a bounded number, and none after a failure", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(5), { minLength: 4, maxLength: 30 }), fc.nat(40), async (durations, failing) => {
      const pipeline = new PiecePipeline(4);
      const used: number[] = [];
      const counts = { begun: 0, ended: 0, mostHeld: 0 };
      const work = async (at: number): Promise<number> => {
        counts.mostHeld = Math.max(counts.mostHeld, ++counts.begun - used.length);
        await turns(durations[at]! + 1);
        counts.ended += 1;
        if (at === failing) throw new Error("it fails");
        return at;
      };
      const all = async (): Promise<void> => {
        for (const at of durations.keys()) await pipeline.add(work(at), (result) => void used.push(result));
        await pipeline.drain();
      };
      expect(await all().catch(String)).toBe(failing < durations.length ? "Error: it fails" : undefined);
      expect(used).toEqual([...durations.keys()].slice(0, failing));
      expect(counts).toMatchObject({ mostHeld: 4, ended: counts.begun });
    }),
  );
});

test.for([
  [10, 4],
  [2_000, 1],
] as const)("a link that takes %i ms for a piece gets %i at a time", async ([sendMs, wanted]) => {
  const archive: Pick<VmArchive, "readStored" | "hashOf" | "fileOf"> = {
    hashOf: () => Buffer.alloc(32),
    fileOf: (part) => ({ part, bytes: 20 * 2 ** 20 }),
    readStored: async () => ({ packing: "none", data: Buffer.alloc(1), content: async () => Buffer.alloc(1) }),
  };
  const link = { nowMs: 0, open: 0, mostOpen: 0, arrived: 0 };
  const send = async (): Promise<void> => {
    link.mostOpen = Math.max(link.mostOpen, ++link.open);
    await turns(2);
    link.nowMs += sendMs;
    link.open -= 1;
    link.arrived += 1;
  };
  await sendPieces(archive, [...Array(20).keys()], send, noProgress, { now: () => link.nowMs });
  expect(link).toMatchObject({ mostOpen: wanted, arrived: 20 });
});
