/** The note beside a volume, on a real file system (row D2). */

import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { VmRecord } from "../../../../../src/core/state-machine/model/records.ts";
import { stampVerdict } from "../../../../../src/core/state-machine/model/disks/stamp-note.ts";
import { isMismatchOf } from "../../../../../src/daemon/worker/replicas/local-stamps.ts";
import { Chance } from "../../../../../src/sim/world/chance.ts";
import { readStamped, writeStampNote } from "../../../../../src/drivers/disks/copies/stamp-file.ts";
import { stampFile } from "../../../../../src/drivers/disks/volumes/volume-directory.ts";
import { installVolume } from "../../../../../src/drivers/disks/volumes/volume-integrity.ts";
import { permitFor } from "../../../../conformance/vm/disk-records.ts";

const uuid = "3f0c1a52-8c1e-4c58-9d0b-2a6f0e7b9c11";
const stamp = { run: Number.MAX_SAFE_INTEGER, tick: Number.MAX_SAFE_INTEGER };
let dir: { readonly path: string };
const at = (name: string): string => join(dir.path, name);

beforeEach(async () => {
  dir = { path: mkdtempSync(join(tmpdir(), "blixard-stamp-")) };
  writeFileSync(at("disk.raw"), "content");
  const { facts } = (await readStamped(dir))!;
  await writeStampNote(dir, { uuid, stamp, file: facts, isSealed: true, shared: { ...stamp, node: uuid } });
});
afterEach(() => rmSync(dir.path, { recursive: true }));

async function verdict(): Promise<string> {
  return stampVerdict(uuid, { ...stamp, node: "n1" }, { ...(await readStamped(dir))!, isOpen: false });
}

test("the largest note fits into its sector", async () => {
  const { note, facts } = (await readStamped(dir))!;
  const most = Number.MAX_SAFE_INTEGER;
  const file = { ...facts, inode: String(2n ** 64n), birth: String(2n ** 64n), bytes: most };
  const largest = { ...note!, file, isCopy: true, recordedRun: most, logIndex: most } as const;
  await writeStampNote(dir, largest);
  expect((await readStamped(dir))?.note).toEqual(largest);
});

test("a stamp changes nothing of the volume", async () => {
  const before = statSync(at("disk.raw"), { bigint: true });
  await writeStampNote(dir, { uuid, stamp: { run: 1, tick: 0 } });
  expect(statSync(at("disk.raw"), { bigint: true })).toEqual(before);
  expect(await verdict()).toBe("older");
});

test("a brought file must have the stamp that the log has for its former worker", async () => {
  const vm = { uuid, stamps: [{ node: "n1", run: 2, tick: 0 }] } as unknown as VmRecord;
  expect(await isMismatchOf(dir, vm, "n1")).toBe(false);
  await writeStampNote(dir, { uuid, stamp: { run: 1, tick: 0 } });
  expect([await isMismatchOf(dir, vm, "n1"), await isMismatchOf(dir, vm, "n2")]).toEqual([true, false]);
});

test("a file that the worker puts in place keeps the stamp", async () => {
  writeFileSync(at("next"), "other content");
  await installVolume(await permitFor(dir, "fill"), at("next"));
  expect(await verdict()).toBe("matches");
  expect((await readStamped(dir))?.note?.file?.inode).toBe(String(statSync(at("disk.raw")).ino));
});

test("no damage to the note causes an error, and one that cannot be read counts as missing", async () => {
  const whole = readFileSync(at(stampFile));
  const chance = new Chance(1);
  for (let round = 0; round < 60; round++) {
    const damaged = Buffer.from(whole);
    damaged[chance.below(whole.indexOf("  "))] = chance.below(256);
    writeFileSync(at(stampFile), damaged.subarray(0, round % 4 === 0 ? chance.below(512) : 512));
    expect(await verdict()).toBeTypeOf("string");
  }
  for (const text of ["", "null", "{}", '{"uuid":"x","stamp":null}', "\0".repeat(512)]) {
    writeFileSync(at(stampFile), text);
    expect(await verdict()).toBe("unstamped");
  }
});
