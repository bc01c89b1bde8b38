import { closeSync, ftruncateSync, mkdtempSync, openSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { dataMibOf } from "../../../../src/base/os/data-size.ts";

const mebibyte = 2 ** 20;

test("each MiB with a byte of data counts as a whole, and holes do not", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-data-size-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "disk.raw");
  const file = openSync(path, "w");
  ftruncateSync(file, 1024 * mebibyte);
  for (const mib of [0, 7.5, 500, 1023.5]) writeSync(file, "x", mib * mebibyte);
  closeSync(file);
  const counted = await dataMibOf(path);
  expect(counted).toBeGreaterThanOrEqual(4);
  expect(counted).toBeLessThan(200);
});
