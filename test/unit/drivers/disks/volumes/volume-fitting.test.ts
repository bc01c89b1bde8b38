import { mkdtempSync, rmSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { VmSpec } from "../../../../../src/core/state-machine/model/records.ts";
import {
  type NewDisk,
  withLargerRange,
  withNewDisk,
} from "../../../../../src/core/state-machine/model/disks/vm-disks.ts";
import { disksOf, gapsOf, type Volume } from "../../../../../src/core/state-machine/model/disks/volume-layout.ts";
import { fileDevice } from "../../../../../src/drivers/disks/volumes/block-device.ts";
import { fitVolume, gapsWithData } from "../../../../../src/drivers/disks/volumes/volume-fitting.ts";
import { forDraft, punchRanges } from "../../../../../src/drivers/disks/permits/destructive-calls.ts";

const mebibyte = 1024 * 1024;
let directory: string;
let path: string;
let file: FileHandle;
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "blixard-volume-"));
  path = join(directory, "disk.raw");
  file = await open(path, "w+");
});
afterEach(async () => {
  await file.close();
  rmSync(directory, { recursive: true });
});

const first = { diskMib: 2 } as VmSpec;
const add = (spec: VmSpec, name: string, diskMib: number): VmSpec => withNewDisk(spec, { name, diskMib } as NewDisk);
const grow = (spec: VmSpec, name: string, diskMib: number): VmSpec => ({
  ...spec,
  ...withLargerRange(
    spec,
    disksOf(spec).find((disk) => disk.name === name)!,
    diskMib,
  ),
});
/** Writes a text to the beginning and to the end of a disk. */
async function write(volume: Volume, name: string, text: string): Promise<void> {
  const { offsetMib, diskMib } = disksOf(volume).find((disk) => disk.name === name)!;
  await file.write(text, offsetMib * mebibyte);
  await file.write(text, (offsetMib + diskMib) * mebibyte - text.length);
}
const read = async (volume: Volume, name: string, atMib: number, length: number): Promise<string> => {
  const { offsetMib } = disksOf(volume).find((disk) => disk.name === name)!;
  const { buffer } = await file.read(
    Buffer.alloc(length),
    0,
    length,
    (offsetMib + atMib) * mebibyte - (atMib && length),
  );
  return String(buffer);
};

/** Fits the volume, but ends at its `steps`th change of the file, as if the machine had failed. */
async function fitPartly(volume: Volume, steps: number): Promise<boolean> {
  let left = steps;
  const failing = new Proxy(file, {
    get(target, key) {
      const value = Reflect.get(target, key) as unknown;
      if (typeof value !== "function") return value;
      return (...args: readonly unknown[]): unknown => {
        if ((key === "write" || key === "truncate") && left-- === 0) throw new Error("power failure");
        return value.apply(target, args);
      };
    },
  });
  return fitVolume(fileDevice(failing), volume).then(
    () => true,
    () => false,
  );
}

test("disks that became larger keep their content, whenever the machine fails", async () => {
  let isComplete = false;
  for (let steps = 0; !isComplete; steps += 1) {
    await file.truncate(0);
    let volume = add(first, "data", 3);
    await fitVolume(fileDevice(file), volume);
    for (const name of ["root", "data"]) await write(volume, name, `${name}!`);
    // An older copy, such as a snapshot, gets the same disks.
    volume = grow(grow(add(grow(volume, "root", 4), "logs", 1), "data", 5), "root", 7);
    expect(disksOf(volume).map(({ offsetMib, diskMib }) => [offsetMib, diskMib])).toEqual([
      [15, 7],
      [10, 5],
      [9, 1],
    ]);
    isComplete = await fitPartly(volume, steps);
    expect(isComplete).toBe(steps >= 9);
    await fitVolume(fileDevice(file), volume);
    expect((await file.stat()).size).toBe(22 * mebibyte);
    for (const [name, formerMib] of [
      ["root", 2],
      ["data", 3],
    ] as const)
      expect([await read(volume, name, 0, 5), await read(volume, name, formerMib, 5)]).toEqual([
        `${name}!`,
        `${name}!`,
      ]);
    // What the guest writes then is not replaced by the former content.
    await write(volume, "root", "new");
    await fitVolume(fileDevice(file), volume);
    expect(await read(volume, "root", 0, 3)).toBe("new");
  }
});

test("only the room of ranges that no disk uses is freed", async () => {
  let volume = add(add(first, "data", 2), "logs", 1);
  await fitVolume(fileDevice(file), volume);
  await file.write(Buffer.alloc(5 * mebibyte, "x"), 0, 5 * mebibyte, 0);
  volume = { ...volume, disks: disksOf(volume).filter(({ name }) => name !== "data") };
  expect(gapsOf(volume)).toEqual([{ offsetMib: 2, diskMib: 2 }]);
  await punchRanges(forDraft(path), path, await gapsWithData(path, volume));
  const texts = [0, 1, 2, 3, 4].map(async (mib) =>
    String((await file.read(Buffer.alloc(1), 0, 1, mib * mebibyte)).buffer),
  );
  expect(await Promise.all(texts)).toEqual(["x", "x", "\0", "\0", "x"]);
});
