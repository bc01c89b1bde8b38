/** The pools of a machine: which directories they accept, and what happens while one is away (row D7). */

import { execFileSync } from "node:child_process";
import { closeSync, constants, existsSync, mkdirSync, openSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { IncomingVolume, removeIncomingVolumes } from "../../../../../src/drivers/disks/volumes/incoming-volume.ts";
import { examinePoolPath, fileSystemOf } from "../../../../../src/drivers/disks/pools/pool-path.ts";
import { deleteRunDirectory, makeRunDirectory, volumePath } from "../../../../../src/drivers/run-directory.ts";
import { unlessStalled } from "../../../../../src/drivers/disks/volumes/volume-directory.ts";
import { ensureVolume, findData, hadVolume } from "../../../../../src/drivers/disks/volumes/volume-file.ts";
import { acceptVolume, inspectVolume } from "../../../../../src/drivers/disks/volumes/volume-integrity.ts";
import { listSnapshots } from "../../../../../src/drivers/disks/snapshots/volume-snapshots.ts";
import { TestPools } from "./test-pools.ts";
import { permitFor } from "../../../../conformance/vm/disk-records.ts";
import type { RunDir } from "../../../../../src/drivers/driver.ts";

const unavailable = { code: "POOL_UNAVAILABLE" };

test.for([
  ["inspectVolume", inspectVolume],
  ["listSnapshots", listSnapshots],
  ["hadVolume", hadVolume],
  ["findData", (dir) => findData(dir, { driver: "qemu" })],
  ["acceptVolume", acceptVolume],
  ["makeRunDirectory", makeRunDirectory],
  ["deleteRunDirectory", async (dir: RunDir) => deleteRunDirectory(await permitFor(dir, "delete"))],
] satisfies [string, typeof makeRunDirectory | ((...given: Parameters<typeof hadVolume>) => Promise<unknown>)][])(
  "%s notices a pool that was unmounted since its last check, and writes nothing",
  async ([, use]) => {
    const machine = await TestPools.with(["fast"]);
    const dir = machine.runDir("fast");
    await makeRunDirectory(dir);
    await ensureVolume(dir, { diskMib: 1 });
    const mount = machine.unmount("fast");
    await expect(use(dir)).rejects.toMatchObject(unavailable);
    mount();
    await machine.pools.named("fast")?.watch.check();
    expect(await inspectVolume(dir)).toBeNull();
  },
);

test("a new volume goes to no other place while its pool is unmounted or unknown", async () => {
  const machine = await TestPools.with(["fast"]);
  machine.unmount("fast");
  for (const dir of [machine.runDir("fast"), machine.runDir("other")]) {
    await expect(makeRunDirectory(dir)).rejects.toMatchObject(unavailable);
    await expect(IncomingVolume.open(dir, { bytes: 1, dataBytes: 1 })).rejects.toMatchObject(unavailable);
    expect(readdirSync(dir.path)).toEqual([]);
  }
  expect(readdirSync(machine.path("fast"))).toEqual([]);
});

test("a volume that is missing in a mounted pool is damage", async () => {
  const machine = await TestPools.with(["fast"]);
  const dir = machine.runDir("fast");
  await makeRunDirectory(dir);
  expect(await inspectVolume(dir)).toMatchObject({ kind: "missing" });
  expect(await findData(dir, { driver: "qemu" })).toBe(false);
});

test("the next daemon deletes an incomplete volume in a pool, and leaves a complete one", async () => {
  const machine = await TestPools.with(["fast"]);
  const complete = machine.runDir("fast");
  const whole = await IncomingVolume.open(complete, { bytes: 1, dataBytes: 0 });
  await whole.complete(0).then(() => whole.close());
  const broken = await IncomingVolume.open(machine.runDir("fast"), { bytes: 1, dataBytes: 0 });
  const vms = join(machine.dataDir, "vms");
  await removeIncomingVolumes(vms);
  expect(readdirSync(vms)).toHaveLength(2);
  await removeIncomingVolumes(vms, machine.directory("fast"));
  expect(readdirSync(vms)).toHaveLength(1);
  expect(readdirSync(machine.directory("fast"))).toHaveLength(3);
  expect(existsSync(volumePath(complete))).toBe(true);
  await broken.close();
});

test("a pool that hangs refuses calls, releases those who wait, and returns after their work has ended", async () => {
  const machine = await TestPools.with(["fast"]);
  const dir = machine.runDir("fast");
  await makeRunDirectory(dir);
  // To open a FIFO for writing hangs until it has a reader.
  const probe = join(machine.directory("fast"), "probe");
  rmSync(probe);
  execFileSync("mkfifo", [probe]);
  await machine.open(200);
  const { watch } = machine.pools.named("fast")!;
  const hung = { ...dir, pools: machine.pools.access(() => "fast") };
  let endWork = (): void => undefined;
  const work = new Promise<void>((resolve) => (endWork = resolve));
  const waiting = Promise.allSettled(Array.from({ length: 20 }, () => unlessStalled(hung, () => work)));
  await Promise.all(Array.from({ length: 100 }, () => watch.check()));
  const reader = openSync(probe, constants.O_RDONLY | constants.O_NONBLOCK);
  rmSync(probe);
  expect(await waiting).toMatchObject(Array(20).fill({ reason: unavailable }));
  await vi.waitUntil(() => machine.recovered.length === 2, 30_000);
  await watch.check();
  expect(() => volumePath(hung)).toThrow(/the pool fast hangs/);
  endWork();
  await vi.waitUntil(() => watch.problem === null, 30_000);
  closeSync(reader);
});

test("many checks of stamps at once leave room for the calls that they wait for", async () => {
  const dir = (await TestPools.with(["fast"])).runDir("fast");
  await makeRunDirectory(dir);
  const check = () => unlessStalled(dir, () => findData(dir, { driver: "qemu" }), "stamps");
  expect(await Promise.all(Array.from({ length: 40 }, check))).not.toContain(true);
});

test("pools outlive the daemon, and keep their size unless another one is given", async () => {
  const machine = await TestPools.with(["fast"]);
  await machine.add("fast", `${machine.path("fast")}/`, 7);
  await machine.open();
  expect(machine.pools.named("fast")?.watch.problem).toBe("has not answered yet");
  await machine.add("fast", machine.path("fast"));
  expect(machine.pools.all).toMatchObject([{ name: "fast", sizeMib: 7, watch: { problem: null } }]);
  await machine.pools.remove("fast");
  expect(readdirSync(machine.path("fast"))).toEqual([]);
});

test("after damage to the list, a pool that is added again has its volumes", async () => {
  const machine = await TestPools.with(["fast"]);
  const { path } = machine.runDir("fast");
  const dir = () => ({ path, pools: machine.pools.access(() => "fast") });
  await makeRunDirectory(dir());
  await ensureVolume(dir(), { diskMib: 1 });
  writeFileSync(join(machine.dataDir, "pools.json"), "[null]");
  await machine.open();
  expect(machine.warnings).toEqual([expect.stringContaining("is damaged")]);
  await expect(inspectVolume(dir())).rejects.toMatchObject(unavailable);
  await machine.add("fast", machine.path("fast"));
  expect(await inspectVolume(dir())).toBeNull();
});

test("unfit directories are refused", async () => {
  const machine = await TestPools.with(["fast"]);
  mkdirSync(join(machine.dataDir, "inner"));
  const refusals = [
    ["new", "relative", /absolute|cannot be the directory/],
    ["new", "/with\nbreak", /cannot be the directory/],
    ["new", machine.path("nothing"), /there is no directory/],
    ["new", join(machine.dataDir, "inner"), /is in the data directory/],
    ["new", machine.path("fast"), /belongs to the pool fast/],
    ["fast", machine.root, /the pool fast of this worker is in/],
  ] as const;
  for (const [name, path, message] of refusals) await expect(machine.add(name, path)).rejects.toThrow(message);
  expect(machine.pools.all).toHaveLength(1);
  const mounts = `/dev/sda1 / ext4 rw 0 0\nnas:/vms ${machine.path("fast")} nfs4 rw 0 0\n`;
  await expect(examinePoolPath(machine.path("fast"), machine.dataDir, mounts)).rejects.toThrow(/network file system/);
  expect(await examinePoolPath(machine.path("fast"), machine.dataDir)).toContainEqual(
    expect.stringContaining("on the file system of the data directory"),
  );
});

test("the innermost and latest mount decides the file system", () => {
  const mounts = ["a / ext4", "b /mnt/my\\040disk autofs", "c /mnt/my\\040disk xfs", "d /mnt/my btrfs"].join("\n");
  const paths = ["/mnt/my disk/vms", "/mnt/my", "/mnt/mine"];
  expect(paths.map((path) => fileSystemOf(path, mounts))).toEqual(["xfs", "btrfs", "ext4"]);
});
