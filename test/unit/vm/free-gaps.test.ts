/** A start leaves free gaps alone, because the marks of a volume at rest depend on the time of its file. */

import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { Volume } from "../../../src/machine/model/volume-layout.ts";
import { freeGaps } from "../../../src/vm/volume-fitting.ts";

const mib = 2 ** 20;

test("a small gap is freed once, and then left alone", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-gaps-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "disk.raw");
  writeFileSync(path, Buffer.alloc(2 * mib, 1));
  truncateSync(path, 3 * mib);
  const volume = { diskMib: 3, disks: [{ name: "root", port: 0, offsetMib: 0, diskMib: 1 }] } as Volume;
  let changes = 0;
  for (const _ of ["first", "second"]) await freeGaps(path, volume, async () => void (changes += 1));
  expect(changes).toBe(1);
});
