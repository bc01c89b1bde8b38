/** The gate for steps that destroy data, with real files (row D2). */

import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { InvariantViolation } from "../../../../src/base/assert.ts";
import type { OwnFile, Standing } from "../../../../src/machine/model/disks/destruction.ts";
import type { DiskRecords } from "../../../../src/vm/driver.ts";
import { removeTemporary, renameToFreeName } from "../../../../src/vm/permits/destructive-calls.ts";
import { endRelocation } from "../../../../src/vm/pools/volume-relocation.ts";
import { keepVolume } from "../../../../src/vm/snapshots/kept-volume.ts";
import { admit, admitDeletion } from "../../../../src/vm/volumes/disk-gate.ts";
import { withRecords } from "../../../conformance/vm/disk-records.ts";

function copyWith(standing: Standing, more: Partial<DiskRecords> = {}) {
  const root = mkdtempSync(join(tmpdir(), "blixard-gate-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const lines: string[] = [];
  const trace = (step: string, ground: string) => void lines.push(`${step} ${ground}`);
  const dir = withRecords({ path: join(root, randomUUID()) }, { standing: () => standing, trace, ...more });
  const path = join(dir.path, "disk.raw");
  mkdirSync(dir.path);
  writeFileSync(path, "data");
  return { root, dir, path, lines };
}

test.each<[Standing, OwnFile | undefined, string | RegExp]>([
  ["discarded", undefined, "delete discarded"],
  ["in-ceph", undefined, "delete superseded"],
  ["forgotten", "sound", "delete discarded"],
  ["forgotten", "doubtful", /has not confirmed/],
  ["forgotten", "damaged", /has not confirmed/],
  ["forgotten", undefined, /has not confirmed/],
  ...(["own", "in-sync", "only", "older", "given-up", "unrecorded"] as const).map(
    (standing): [Standing, OwnFile, RegExp] => [standing, "sound", /no command has released it/],
  ),
])("the deletion of files that are %s, if the owner's is %s: %s", async (standing, ownFile, outcome) => {
  const { dir, lines } = copyWith(standing, { askOwner: async () => ownFile });
  if (typeof outcome === "string") await admitDeletion(dir);
  else await expect(admitDeletion(dir)).rejects.toThrow(outcome);
  expect(lines).toEqual(typeof outcome === "string" ? [outcome] : []);
});

test("a snapshot alone is data, and a directory without data needs no line", async () => {
  const { dir, path, lines } = copyWith("unrecorded");
  await keepVolume(dir, "kept", { diskMib: 1 });
  rmSync(path);
  await expect(admitDeletion(dir)).rejects.toThrow("no command has released it");
  rmSync(join(dir.path, "snapshots"), { recursive: true });
  expect([await admitDeletion(dir), lines]).toEqual([{ ground: "empty" }, []]);
});

test.each(["own", "in-sync", "only"] as const)("no fill overwrites a file that is %s", async (standing) => {
  await expect(admit(copyWith(standing).dir, { kind: "fill" })).rejects.toThrow("is left as it is");
});

test("a fill examines the file right before it overwrites it", async () => {
  const older = copyWith("older");
  const newer = copyWith("older", {
    examineCopy: async () => void (await keepVolume(newer.dir, "newer", { diskMib: 1 })),
  });
  for (const { dir } of [older, newer]) await admit(dir, { kind: "fill" });
  expect([older.lines, newer.lines]).toEqual([["fill superseded"], ["fill kept"]]);
});

test("a replacement makes the file a snapshot first, and is refused if that fails", async () => {
  const { dir, lines } = copyWith("own", { keep: async () => void (await keepVolume(dir, "former", { diskMib: 1 })) });
  await admit(dir, { kind: "replace" });
  expect([lines, readFileSync(join(dir.path, "snapshots/former.raw"), "utf8")]).toEqual([["replace kept"], "data"]);
  await expect(admit(copyWith("own").dir, { kind: "replace" })).rejects.toThrow("is left as it is");
});

test.each([
  ["is missing", undefined, false],
  ["is older", 1, false],
  ["is as new", 2, true],
])("after a move between pools, if the side that stays %s", async (_title, run, isDeleted) => {
  const { root, dir, path } = copyWith("own");
  const other = join(root, "pool", randomUUID());
  const stamp = (directory: string, value: number) =>
    writeFileSync(
      join(directory, "disk.raw.stamp.json"),
      JSON.stringify({ uuid: "u", stamp: { run: value, tick: 0 } }),
    );
  mkdirSync(other, { recursive: true });
  writeFileSync(join(other, "disk.raw"), "data");
  stamp(other, 2);
  symlinkSync(other, join(dir.path, "pool.next"));
  writeFileSync(join(dir.path, "relocating"), "");
  if (run === undefined) rmSync(path);
  else stamp(dir.path, run);
  if (isDeleted) await endRelocation(dir);
  else await expect(endRelocation(dir)).rejects.toThrow("the other side of its move between pools");
  expect(existsSync(other)).toBe(!isDeleted);
});

test("a call without a permit cannot touch a disk, a snapshot or their directory", async () => {
  const { dir, path } = copyWith("discarded");
  for (const target of [
    path,
    dir.path,
    `${dir.path}.2`,
    join(dir.path, "snapshots"),
    join(dir.path, "snapshots/a.raw"),
  ])
    await expect(removeTemporary(target)).rejects.toThrow(InvariantViolation);
  writeFileSync(`${path}.part`, "other");
  await expect(renameToFreeName(`${path}.part`, path)).rejects.toThrow("EEXIST");
  expect(readFileSync(path, "utf8")).toBe("data");
});
