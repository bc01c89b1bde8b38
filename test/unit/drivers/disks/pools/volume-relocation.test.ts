/** Moves between the pools of one machine, which a crash interrupts at each of their changes (row D7). */

import { mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { expect, test, vi } from "vitest";
import type { RunDir } from "../../../../../src/drivers/driver.ts";
import {
  endRelocation,
  isRelocating,
  relocateVolume,
} from "../../../../../src/drivers/disks/pools/volume-relocation.ts";
import { deleteRunDirectory, makeRunDirectory, volumePath } from "../../../../../src/drivers/run-directory.ts";
import { poolOf } from "../../../../../src/drivers/disks/volumes/volume-directory.ts";
import { describeSnapshot, listSnapshots } from "../../../../../src/drivers/disks/snapshots/volume-snapshots.ts";
import { snapshotPath } from "../../../../../src/drivers/disks/volumes/volume-names.ts";
import { TestPools } from "./test-pools.ts";
import { permitFor } from "../../../../conformance/vm/disk-records.ts";

/** A daemon that dies changes nothing more, not even to clean up. So all changes from `diesAt` on fail. */
const crash = vi.hoisted(() => ({ diesAt: Infinity, calls: 0 }));

vi.mock("node:fs/promises", async (original) => {
  const real = await original<Record<string, (...given: unknown[]) => unknown>>();
  const mortal =
    (name: string) =>
    (...given: unknown[]) =>
      crash.calls++ < crash.diesAt ? real[name]?.(...given) : Promise.reject(new Error("dead"));
  const changes = ["copyFile", "mkdir", "rm", "symlink", "writeFile"];
  return { ...real, ...Object.fromEntries(changes.map((name) => [name, mortal(name)])) };
});

const options = { onBytes: () => undefined, signal: new AbortController().signal };

async function vmIn(machine: TestPools, pool: string | null, uuid?: string): Promise<RunDir> {
  const dir = machine.runDir(pool, uuid);
  await makeRunDirectory(dir);
  writeFileSync(volumePath(dir), "present");
  await describeSnapshot(dir, "one", { layout: { diskMib: 1 } });
  writeFileSync(snapshotPath(dir, "one"), "former");
  return dir;
}

async function contentOf(dir: RunDir) {
  const texts = [volumePath(dir), snapshotPath(dir, "one")].map((path) => readFileSync(path, "utf8"));
  return { texts, snapshots: await listSnapshots(dir) };
}

function volumesOn({ root }: TestPools): readonly string[] {
  const found = readdirSync(root, { recursive: true, withFileTypes: true });
  const locations = found.filter(({ name }) => name === "disk.raw").map(({ parentPath }) => parentPath);
  // Node.js 24 follows links, and so finds a volume twice.
  return locations.filter(
    (location) => relative(realpathSync(root), realpathSync(location)) === relative(root, location),
  );
}

test.for([
  [null, "fast"],
  ["fast", "slow"],
  ["fast", null],
] as const)("from %s to %s, the link names complete files after every crash", async ([from, to]) => {
  const machine = await TestPools.with(["fast", "slow"]);
  const target = to === null ? null : machine.directory(to);
  const locations = new Set<string | null>();
  for (let step = 0, hasDied = true; hasDied; step += 1) {
    const dir = await vmIn(machine, from);
    const before = await contentOf(dir);
    Object.assign(crash, { diesAt: step, calls: 0 });
    await relocateVolume(dir, target, options).catch((error: Error) => expect(error.message).toBe("dead"));
    hasDied = crash.calls > step;
    crash.diesAt = Infinity;
    expect(await contentOf(dir), `step ${step}`).toEqual(before);
    if (hasDied) locations.add(poolOf(dir));

    await endRelocation(dir);
    expect(isRelocating(dir)).toBe(false);
    expect(volumesOn(machine), `step ${step}`).toHaveLength(1);
    if (poolOf(dir) !== target) await relocateVolume(dir, target, options);
    expect(await contentOf(dir), `step ${step}`).toEqual(before);
    expect(volumesOn(machine)).toEqual([target === null ? dir.path : join(target, basename(dir.path))]);
    await deleteRunDirectory(await permitFor(dir, "delete"));
  }
  expect(locations.size).toBe(2);
});

test("a move that is cancelled, or whose snapshots change, leaves the files where they are", async () => {
  const machine = await TestPools.with(["fast"]);
  const dir = await vmIn(machine, null);
  const cancellation = new AbortController();
  const cancelled = { onBytes: () => cancellation.abort(new Error("cancelled")), signal: cancellation.signal };
  await expect(relocateVolume(dir, machine.directory("fast"), cancelled)).rejects.toThrow("cancelled");
  const changing = { ...options, onBytes: () => writeFileSync(snapshotPath(dir, "two"), "new") };
  await expect(relocateVolume(dir, machine.directory("fast"), changing)).rejects.toThrow(/changed while/);
  expect(volumesOn(machine)).toEqual([dir.path]);
  expect(await listSnapshots(dir)).toHaveLength(2);
});

test("no move leaves or enters an unmounted pool, and files that no link names are left alone", async () => {
  const machine = await TestPools.with(["fast", "slow"]);
  const dir = await vmIn(machine, "fast");
  for (const pool of ["fast", "slow"]) {
    const mount = machine.unmount(pool);
    await expect(relocateVolume(dir, machine.directory("slow"), options)).rejects.toThrow(/is not mounted/);
    mount();
    await machine.pools.named(pool)?.watch.check();
  }
  const foreign = join(machine.directory("slow"), basename(dir.path));
  mkdirSync(foreign);
  writeFileSync(join(foreign, "disk.raw"), "unknown");
  await relocateVolume(dir, machine.directory("slow"), options);
  await deleteRunDirectory(await permitFor(dir, "delete"));
  await deleteRunDirectory(await permitFor(await vmIn(machine, "slow", basename(dir.path)), "delete"));
  expect(readFileSync(join(foreign, "disk.raw"), "utf8")).toBe("unknown");
});
