import { describe, expect, it } from "vitest";
import { measureSpeed } from "../../../../../src/daemon/services/cluster/link-measurement.ts";

const mib = 2 ** 20;

/** Measures a cable of 1,000 MiB/s behind a token bucket that is full before each burst. */
async function measuredMib(limitMib: number, bucketBytes: number, waitMs = (_bytes: number) => 0): Promise<number> {
  const { bytesPerSecond } = await measureSpeed(async (bytes) => {
    const seconds = Math.max(bytes / (1_000 * mib), (bytes - bucketBytes) / (limitMib * mib));
    return 0.5 + seconds * 1_000 + waitMs(bytes);
  });
  return bytesPerSecond! / mib;
}

describe("the measured speed of a link", () => {
  it.each([
    [19, 64 * 1024],
    [19, 256 * 1024],
    [120, mib],
  ])("is its limit of %i MiB/s, although %i bytes pass at once", async (limitMib, bucketBytes) => {
    expect(Math.abs((await measuredMib(limitMib, bucketBytes)) / limitMib - 1)).toBeLessThan(0.1);
  });

  it.each([0.1, 19, 1_000])("is %d MiB/s without a bucket", async (limitMib) => {
    expect((await measuredMib(limitMib, 0)) / limitMib).toBeCloseTo(1, 1);
  });

  it("is not lowered by a wait in the first and the last burst of a size", async () => {
    const tries = new Map<number, number>();
    const waitMs = (bytes: number): number => {
      tries.set(bytes, (tries.get(bytes) ?? 0) + 1);
      return tries.get(bytes) === 2 ? 0 : 500;
    };
    expect((await measuredMib(19, 0, waitMs)) / 19).toBeCloseTo(1, 1);
  });
});
