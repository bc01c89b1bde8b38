/** The gate for steps that destroy data, with real files (row D2). */

import { randomUUID } from "node:crypto";
import {
  appendFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { InvariantViolation } from "../../../../../src/base/assert.ts";
import type { OwnFile, Standing } from "../../../../../src/core/state-machine/model/disks/destruction.ts";
import type { DiskRecords } from "../../../../../src/drivers/driver.ts";
import {
  changeFile,
  removeFile,
  removeTemporary,
  renameOver,
  renameToFreeName,
} from "../../../../../src/drivers/disks/permits/destructive-calls.ts";
import { endRelocation } from "../../../../../src/drivers/disks/pools/volume-relocation.ts";
import { keepVolume } from "../../../../../src/drivers/disks/snapshots/kept-volume.ts";
import { permitFill, requireUnderstood } from "../../../../../src/daemon/worker/disks/fill-permit.ts";
import { permitDestruction } from "../../../../../src/drivers/disks/volumes/disk-gate.ts";
import { installVolume } from "../../../../../src/drivers/disks/volumes/volume-integrity.ts";
import { withRecords } from "../../../../conformance/vm/disk-records.ts";

const older = async () => "older" as const;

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
  const { dir, lines } = copyWith(standing, { askOwner: async () => ownFile && { ownFile } });
  if (typeof outcome === "string") await permitDestruction(dir, { kind: "delete" });
  else await expect(permitDestruction(dir, { kind: "delete" })).rejects.toThrow(outcome);
  expect(lines).toEqual(typeof outcome === "string" ? [outcome] : []);
});

test("the line of a deletion has the stamp that the owner has found", async () => {
  const stamp = { run: 4, tick: 2 };
  const traced: unknown[] = [];
  const { dir } = copyWith("forgotten", {
    askOwner: async () => ({ ownFile: "sound", stamp }),
    trace: (...line) => void traced.push(line),
  });
  await permitDestruction(dir, { kind: "delete" });
  expect(traced).toEqual([["delete", "discarded", { stays: stamp }]]);
});

test("a call traces the kind of its file, once, and before it changes the file", async () => {
  const calls: string[] = [];
  const { dir, path } = copyWith("older", {
    traceCall: (step, file) => void calls.push(`${step} ${file} ${readFileSync(path, "utf8")}`),
  });
  await keepVolume(dir, "disk", { diskMib: 1 });
  const snapshot = join(dir.path, "snapshots/disk.raw");
  await removeFile(
    await permitDestruction(dir, { kind: "delete-snapshot", name: "disk", isRequested: true }),
    snapshot,
  );
  const permit = await permitFill(dir, older);
  await changeFile(permit, path, "r+", (file) => file.write("DATA"));
  await removeFile(permit, path);
  expect(calls).toEqual(["delete-snapshot snapshot data", "fill volume data"]);
});

test("the deletion of a VM spares a file with the stamp of another one", async () => {
  const { dir, path, lines } = copyWith("discarded");
  writeFileSync(`${path}.stamp.json`, JSON.stringify({ uuid: randomUUID(), stamp: { run: 1, tick: 0 } }));
  await expect(permitDestruction(dir, { kind: "delete" })).rejects.toThrow("the stamp of another VM");
  expect(lines).toEqual([]);
});

test("a snapshot alone is data, and a directory without data needs no line", async () => {
  const { dir, path, lines } = copyWith("unrecorded");
  await keepVolume(dir, "kept", { diskMib: 1 });
  rmSync(path);
  await expect(permitDestruction(dir, { kind: "delete" })).rejects.toThrow("no command has released it");
  rmSync(join(dir.path, "snapshots"), { recursive: true });
  await permitDestruction(dir, { kind: "delete" });
  expect(lines).toEqual([]);
});

test.each(["own", "in-sync", "only"] as const)("no fill overwrites a file that is %s", async (standing) => {
  await expect(permitFill(copyWith(standing).dir, older)).rejects.toThrow("is left as it is");
});

test("a fill overwrites an older file, and one with data of its own only if that is kept", async () => {
  const [old, newer] = [copyWith("older"), copyWith("older")];
  await permitFill(old.dir, older);
  await permitFill(newer.dir, async () => (await keepVolume(newer.dir, "newer", { diskMib: 1 }), "distinct"));
  expect([old.lines, newer.lines]).toEqual([["fill superseded"], ["fill kept"]]);
});

test("a fill is refused if a file with data of its own cannot be kept", async () => {
  const { dir, lines } = copyWith("older");
  await expect(permitFill(dir, async () => "distinct")).rejects.toThrow("could not be kept");
  expect(lines).toEqual([]);
});

test("a fill is refused if the file changes while it is examined, or is not examined", async () => {
  const { dir, path } = copyWith("older");
  const changing = async () => (appendFileSync(path, "more"), older());
  await expect(permitFill(dir, changing)).rejects.toThrow("has not been found to be older");
  await expect(permitDestruction(dir, { kind: "fill", examination: undefined })).rejects.toThrow("has not been found");
});

test("a file that its first examination has changed is examined again", async () => {
  const { dir, path, lines } = copyWith("older");
  let examinations = 0;
  await permitFill(dir, async () => (examinations++ === 0 && appendFileSync(path, "a patch"), older()));
  expect([examinations, lines]).toEqual([2, ["fill superseded"]]);
});

test("no step destroys data unless its line is written", async () => {
  const { dir } = copyWith("own");
  await expect(permitFill({ path: dir.path }, older)).rejects.toThrow("is left as it is");
  await expect(permitDestruction({ path: dir.path }, { kind: "store-tpm" })).rejects.toThrow(
    "only a daemon can record",
  );
  const trace = (): never => {
    throw new Error("the trace is full");
  };
  await expect(permitFill(copyWith("older", { trace }).dir, older)).rejects.toThrow("the trace is full");
});

test("the file behind a symbolic link has data, and is kept where it is", async () => {
  const { root, dir, path, lines } = copyWith("older");
  renameSync(path, join(root, "large.raw"));
  symlinkSync("../large.raw", path);
  const permit = await permitFill(dir, async () => (await keepVolume(dir, "kept", { diskMib: 1 }), "distinct"));
  await expect(changeFile(permit, path, "r+", (file) => file.write("new"))).rejects.toThrow(InvariantViolation);
  writeFileSync(`${path}.part`, "new");
  await installVolume(permit, `${path}.part`);
  const texts = [path, join(dir.path, "snapshots/kept.raw")].map((one) => readFileSync(one, "utf8"));
  expect([lines, texts]).toEqual([["fill kept"], ["new", "data"]]);
});

test.each<[string, (path: string, folder: string) => void]>([
  ["a hard link that is no snapshot", (path) => linkSync(path, `${path}.old`)],
  ["a snapshot that is a symbolic link to its name", (path, folder) => symlinkSync(path, join(folder, "kept.raw"))],
])("%s does not keep a file", async (_title, name) => {
  const { dir, path } = copyWith("own");
  mkdirSync(join(dir.path, "snapshots"));
  name(path, join(dir.path, "snapshots"));
  await expect(permitDestruction(dir, { kind: "replace" })).rejects.toThrow("could not be kept");
});

test.each<[string, (path: string) => void]>([
  ["a directory", (path) => mkdirSync(path)],
  ["a link to a device", (path) => symlinkSync("/dev/null", path)],
])("%s in the place of a disk is not written or replaced", async (_title, make) => {
  const { dir, path } = copyWith("older");
  rmSync(path);
  make(path);
  for (const kind of ["replace", "store-tpm"] as const)
    await expect(permitDestruction(dir, { kind })).rejects.toThrow("no regular file");
  await expect(permitFill(dir, older)).rejects.toThrow("no regular file");
  await expect(permitDestruction(dir, { kind: "fill", examination: undefined })).rejects.toThrow("no regular file");
  await expect(requireUnderstood(dir)).rejects.toThrow("no regular file");
  await expect(keepVolume(dir, "kept", { diskMib: 1 })).rejects.toThrow("cannot be kept");
});

test("a file that is also a snapshot is not written in place", async () => {
  const { dir } = copyWith("own");
  await keepVolume(dir, "kept", { diskMib: 1 });
  await expect(permitDestruction(dir, { kind: "store-tpm" })).rejects.toThrow("is also a snapshot");
  await expect(permitDestruction(dir, { kind: "free", layout: { diskMib: 1 } })).rejects.toThrow("is also a snapshot");
});

test("a permit is for one path and one step", async () => {
  const one = copyWith("own");
  const other = copyWith("discarded");
  const permit = await permitDestruction(one.dir, { kind: "store-tpm" });
  await expect(changeFile(permit, other.path, "r+", async () => {})).rejects.toThrow("one path");
  await expect(removeFile(permit, one.path)).rejects.toThrow("one step");
  const deletion = await permitDestruction(other.dir, { kind: "delete" });
  await expect(removeFile(deletion, one.path)).rejects.toThrow("one path");
  await expect(renameOver(deletion, one.path, other.path)).rejects.toThrow("one step");
});

test("a permit is only for the file that the gate has examined", async () => {
  const { dir, path } = copyWith("older");
  const permit = await permitFill(dir, older);
  writeFileSync(`${path}.part`, "older");
  appendFileSync(path, " and more");
  await expect(installVolume(permit, `${path}.part`)).rejects.toThrow("has changed since it was examined");
  writeFileSync(`${path}.tmp`, "newest");
  renameSync(`${path}.tmp`, path);
  await expect(changeFile(permit, path, "r+", (file) => file.write("old"))).rejects.toThrow("has changed");
  await expect(renameOver(permit, `${path}.part`, path)).rejects.toThrow("has changed");
  await expect(removeFile(permit, path)).rejects.toThrow("has changed");
  expect(readFileSync(path, "utf8")).toBe("newest");
});

test("a replacement makes the file a snapshot first, and is refused if that fails", async () => {
  const { dir, lines } = copyWith("own", { keep: async () => void (await keepVolume(dir, "former", { diskMib: 1 })) });
  await permitDestruction(dir, { kind: "replace" });
  expect([lines, readFileSync(join(dir.path, "snapshots/former.raw"), "utf8")]).toEqual([["replace kept"], "data"]);
  await expect(permitDestruction(copyWith("own").dir, { kind: "replace" })).rejects.toThrow("is left as it is");
});

test.each([
  ["is missing", undefined, false],
  ["is older", 1, false],
  ["has no stamp", 0, false],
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
