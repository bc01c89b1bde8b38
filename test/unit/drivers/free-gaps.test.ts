/** A start leaves free gaps alone, because the marks of a volume at rest depend on the time of its file. */

import { mkdtempSync, rmSync, statSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { Volume } from "../../../src/core/state-machine/model/disks/volume-layout.ts";
import { gapsWithData } from "../../../src/drivers/disks/volumes/volume-fitting.ts";
import { ensureVolume } from "../../../src/drivers/disks/volumes/volume-file.ts";
import { withRecords } from "../../conformance/vm/disk-records.ts";

const mib = 2 ** 20;

test("a small gap is freed once, and then left alone", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-gaps-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "disk.raw");
  writeFileSync(path, Buffer.alloc(2 * mib, 1));
  truncateSync(path, 3 * mib);
  const volume = { diskMib: 3, disks: [{ name: "root", port: 0, offsetMib: 0, diskMib: 1 }] } as Volume;
  expect(await gapsWithData(path, volume)).toEqual([{ offsetMib: 1, diskMib: 2 }]);
  await ensureVolume(withRecords({ path: directory }), volume);
  utimesSync(path, 1, 1);
  await ensureVolume(withRecords({ path: directory }), volume);
  expect([await gapsWithData(path, volume), statSync(path).mtimeMs]).toEqual([[], 1_000]);
});
