/** The state of a TPM survives an interrupted write, and damage is never taken for a new TPM (row X9). */

import { fc, test } from "@fast-check/vitest";
import { expect } from "vitest";
import { encodeTpmRecord, latestTpmRecord, tpmBytes, variablesSize } from "../../../src/base/nvram-format.ts";
import { seed } from "../../seeds.ts";

const states = fc.array(fc.uint8Array({ minLength: 1, maxLength: 3_000, size: "max" }), { minLength: 1, maxLength: 5 });

function partWith(all: readonly Uint8Array[]): Buffer {
  const part = Buffer.alloc(tpmBytes);
  for (const [sequence, state] of all.entries()) {
    const { offset, data } = encodeTpmRecord({ sequence, state: Buffer.from(state) });
    data.copy(part, offset);
  }
  return part;
}

test.prop([states, fc.nat(255)], { seed, numRuns: 50 })("a torn write leaves the old state or the new", (all, kept) => {
  const before = partWith(all.slice(0, -1));
  const after = partWith(all);
  const { offset } = encodeTpmRecord({ sequence: all.length - 1, state: Buffer.alloc(1) });
  const torn = Buffer.from(before);
  for (let sector = 0; sector < 8; sector++)
    if (kept & (1 << sector))
      after.copy(torn, offset + sector * 512, offset + sector * 512, offset + sector * 512 + 512);
  expect(latestTpmRecord(after)).toEqual({ sequence: all.length - 1, state: Buffer.from(all.at(-1)!) });
  expect([latestTpmRecord(before), latestTpmRecord(after)]).toContainEqual(latestTpmRecord(torn));
});

test("zeros are a new TPM, and two damaged records are an error", () => {
  expect(latestTpmRecord(Buffer.alloc(tpmBytes))).toBeNull();
  const part = partWith([Buffer.from("one"), Buffer.from("two")]);
  part[20]! ^= 1;
  part[tpmBytes / 2 + 20]! ^= 1;
  expect(() => latestTpmRecord(part)).toThrow(/state of the TPM is damaged/);
});

test.prop([fc.uint8Array({ maxLength: 200 })], { seed })("short or random bytes are no variables", (bytes) => {
  expect(variablesSize(Buffer.from(bytes))).toBe(0);
});
