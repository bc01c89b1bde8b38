/** `--timeout` also ends what an import does on this machine, before it asks a daemon. */

import { mkdirSync, mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { bootDisk } from "../../system/support/boot-disk.ts";
import { blixard } from "./captured.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-import-timeout-"));
afterAll(() => rmSync(scratch, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

const at = (name: string): string => join(scratch, name);
writeFileSync(at("vast.raw"), bootDisk("vast"));
truncateSync(at("vast.raw"), 2 ** 40);
writeFileSync(at("packed.gz"), gzipSync(bootDisk("packed")));
writeFileSync(at("100.conf"), "name: shop\nmemory: 512\nscsi0: local:packed.gz\n");
mkdirSync(at("tmp"));
// This program takes as long as the real one for a large disk.
writeFileSync(at("gzip"), "#!/bin/sh\nexec sleep 600\n", { mode: 0o755 });

test.for([
  ["the hash of a disk", "image", "import", at("vast.raw"), "--name", "a"],
  ["the comparison with a checksum", "image", "import", at("vast.raw"), "--name", "a", "--sha256", "0".repeat(64)],
  ["the conversion of an image", "image", "import", at("packed.gz"), "--name", "a"],
  // Without --dry-run, it would first ask the daemon whether the VM is admitted.
  ["the conversion of the disk of a VM", "vm", "import", at("100.conf"), "--dry-run"],
])("it ends %s, and no file remains", async ([, ...command]) => {
  vi.stubEnv("PATH", `${scratch}:${process.env["PATH"]}`);
  vi.stubEnv("TMPDIR", at("tmp"));
  const { exit, stderr } = await blixard(...command, "--addr", "127.0.0.1:1", "--timeout", "200ms");
  expect({ exit, stderr }).toEqual({ exit: 5, stderr: expect.stringContaining("longer than the 200 ms of --timeout") });
  expect(readdirSync(at("tmp"))).toEqual([]);
});
