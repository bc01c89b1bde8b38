import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, test, vi } from "vitest";

import { withRawDisk } from "../../../../src/client/importers/disk-image.ts";
import { requireSpace } from "../../../../src/web/server/uploads.ts";
import { bootDisk } from "../../../system/support/boot-disk.ts";

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-scratch-"));
  writeFileSync(join(root, "disk.gz"), gzipSync(bootDisk("ready")));
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

const directoryOfConversion = () => withRawDisk(join(root, "disk.gz"), async ({ path }) => dirname(dirname(path)));

test("disks are converted and uploaded in /var/tmp, because /tmp may be memory", async () => {
  vi.stubEnv("TMPDIR", undefined);
  expect(await directoryOfConversion()).toBe("/var/tmp");
  await expect(requireSpace("huge.iso", 2 ** 60)).rejects.toThrow("and /var/tmp has free space for");
});

test("TMPDIR names another place", async () => {
  vi.stubEnv("TMPDIR", root);
  expect(await directoryOfConversion()).toBe(root);
});

test("an import deletes what a killed one has left a day ago, and nothing else", async () => {
  vi.stubEnv("TMPDIR", root);
  const { pid: ended } = spawnSync("true");
  const recent = `blixard-import-${ended}-recent`;
  const kept = [recent, `blixard-import-${process.pid}-living`, "blixard-import-notes"];
  const longAgo = new Date(Date.now() - 25 * 3_600_000);
  for (const name of [...kept, `blixard-import-${ended}-killed`]) {
    mkdirSync(join(root, name));
    if (name !== recent) utimesSync(join(root, name), longAgo, longAgo);
  }
  await directoryOfConversion();
  expect(readdirSync(root).sort()).toEqual([...kept, "disk.gz"].sort());
});
