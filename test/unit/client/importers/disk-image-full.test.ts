/** A packed disk image that does not fit on the disk when it is unpacked. */

import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test, vi } from "vitest";
import { withRawDisk } from "../../../../src/client/importers/disk-image.ts";

vi.mock("../../../../src/base/os/write-all.ts", () => ({ writeAll: async () => writeFileSync("/dev/full", "data") }));

test("a full disk is reported, and what was unpacked is deleted", async () => {
  const scratch = mkdtempSync(join(tmpdir(), "blixard-full-"));
  vi.stubEnv("TMPDIR", scratch);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(scratch, { recursive: true });
  });
  const packed = join(scratch, "disk.gz");
  writeFileSync(packed, gzipSync(Buffer.alloc(64 * 1024 * 1024, "data")));
  await expect(withRawDisk(packed, async () => undefined)).rejects.toMatchObject({
    code: "DISK_FULL",
    message: expect.stringContaining(scratch),
  });
  expect(readdirSync(scratch)).toEqual(["disk.gz"]);
});
