/** ZFS cannot run here, so its refusals to clone a file with unsynced writes are injected (row D6). */

import { readdirSync, readFileSync } from "node:fs";
import files from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { copyViewToFile } from "../../../src/drivers/disks/snapshots/view-copy.ts";
import { openReflinkView, openOfflineView } from "../../../src/drivers/disks/snapshots/point-in-time-view.ts";
import { canReflink } from "../../../src/drivers/disks/snapshots/reflink.ts";
import { makeSparse, scratchDirectory } from "./sparse-files.ts";

/** The file system clones only empty files. */
function refuseClones(code: string): void {
  const { copyFile } = files;
  const spy = vi.spyOn(files, "copyFile").mockImplementation(async (from, to) => {
    if ((await files.stat(from)).size > 0) throw Object.assign(new Error(code), { code });
    await copyFile(from, to);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
}

test.for(["EAGAIN", "EINVAL"])(
  "after %s, the driver must hold a running disk, and a still one is copied",
  async (code) => {
    refuseClones(code);
    const directory = scratchDirectory();
    const disk = makeSparse(join(directory, "disk.raw"), 2, { 1: "row" });
    expect(await canReflink(directory)).toBe(true);
    expect(await openReflinkView(disk, (capture) => capture())).toBeNull();
    expect(readdirSync(directory)).toEqual(["disk.raw"]);
    const view = await openOfflineView(disk, () => false);
    const copy = join(directory, "copy");
    await copyViewToFile(view, copy, { onBytes: () => undefined, requireSpace: async () => undefined });
    await view.release();
    expect(readFileSync(copy).equals(readFileSync(disk))).toBe(true);
  },
);
