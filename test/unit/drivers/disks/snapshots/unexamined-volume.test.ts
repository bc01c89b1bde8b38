/** A volume that cannot be examined may have data, so it does not count as missing (row D2). */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { keepVolume } from "../../../../../src/drivers/disks/snapshots/kept-volume.ts";

vi.mock("node:fs/promises", { spy: true });

test("an error of the disk does not let a resync go on without the kept file", async () => {
  const dir = { path: mkdtempSync(join(tmpdir(), "blixard-kept-")) };
  onTestFinished(() => rmSync(dir.path, { recursive: true }));
  expect(await keepVolume(dir, "newer", { diskMib: 1 })).toBeNull();
  writeFileSync(join(dir.path, "disk.raw"), "content");
  vi.mocked(open).mockRejectedValueOnce(Object.assign(new Error("EIO"), { code: "EIO" }));
  await expect(keepVolume(dir, "newer", { diskMib: 1 })).rejects.toThrow("cannot be examined");
  expect(await keepVolume(dir, "newer", { diskMib: 1 })).toBe("newer");
});
