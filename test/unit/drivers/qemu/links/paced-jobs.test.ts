import { expect, test } from "vitest";
import type { FillPace } from "../../../../../src/drivers/disks/copies/fill-pace.ts";
import { PacedJobs } from "../../../../../src/drivers/qemu/links/paced-jobs.ts";

test("rounds that do not shrink by half, and the last one, are not limited", async () => {
  const pace: FillPace = {
    begin: async ({ isLimited }) => ({
      windowBytes: null,
      bytesPerSecond: () => (isLimited ? 1_000 : Infinity),
      end: () => undefined,
    }),
    lastWindowBytes: async () => null,
  };
  const jobs = new PacedJobs("fill", async () => undefined, pace);
  const speeds: unknown[] = [];
  const note = async ({ speed = 0 }: { readonly speed?: unknown }) => void speeds.push(speed);
  await jobs.mirror(note);
  for (const bytes of [800, 400, 300, 10]) await jobs.round(bytes, note);
  await jobs.lastRound(note);
  expect(speeds).toEqual([1_000, 1_000, 1_000, 0, 0, 0]);
});
