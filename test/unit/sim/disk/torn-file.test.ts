import { expect, test } from "vitest";
import { tornFile } from "../../../../src/sim/disk/disk-files.ts";
import { Chance } from "../../../../src/sim/world/chance.ts";

const filled = (bytes: number, value: number): Buffer => Buffer.alloc(bytes, value);

test("after a power cut at least one sector that was not synced has its old content, and the header is written", () => {
  const before = filled(1_024, 1);
  const after = Buffer.concat([before, filled(4_096, 2)]);
  after.fill(9, 0, 32);
  const seen = new Set<number>();
  for (let seed = 0; seed < 200; seed += 1) {
    const torn = tornFile(before, after, new Chance(seed), 32);
    expect(torn.length).toBe(after.length);
    expect(torn.subarray(0, 32).equals(after.subarray(0, 32))).toBe(true);
    expect(torn.subarray(32, 1_024).equals(before.subarray(32))).toBe(true);
    let lost = 0;
    for (let at = 1_024; at < torn.length; at += 512) {
      const sector = torn.subarray(at, at + 512);
      const whole = sector.every((byte) => byte === 2);
      expect(whole || sector.every((byte) => byte === 0)).toBe(true);
      if (!whole) lost += 1;
    }
    expect(lost).toBeGreaterThan(0);
    seen.add(lost);
  }
  expect(seen.size).toBeGreaterThan(4);
});

test("data that was not written is not torn", () => {
  const same = filled(2_048, 3);
  expect(tornFile(same, same, new Chance(1)).equals(same)).toBe(true);
});
