/**
 * Disks that a running machine gets and that become larger, with a real QEMU. The daemon may end at any step: the next
 * one completes the change, and the machine writes to the right places in the volume.
 */

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { withLargerRange, withNewDisk } from "../../../src/core/state-machine/model/disks/vm-disks.ts";
import type { VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { ensureVolume } from "../../../src/drivers/disks/volumes/volume-file.ts";
import { qemuArguments, rangeNode } from "../../../src/drivers/qemu/qemu-arguments.ts";
import { QemuDisks } from "../../../src/drivers/qemu/disks/qemu-disks.ts";
import { QmpClient } from "../../../src/drivers/qemu/qmp-client.ts";
import { type AskQemu, Qmp } from "../../../src/drivers/qemu/qmp-commands.ts";
import { disksOf } from "../../../src/core/state-machine/model/disks/volume-layout.ts";
import { withRecords } from "../../conformance/vm/disk-records.ts";

const unlinked = { enlarge: (_bytes: number, work: () => Promise<void>) => work() };

const mebibyte = 1024 * 1024;
const hasQemu = spawnSync("qemu-system-x86_64", ["--version"]).status === 0;
const uuid = "0b5c0d6e-7a8f-4b1c-9d2e-3f4a5b6c7d8e";

/** Starts a machine like a PC, which finds nothing to boot. */
async function startMachine(spec: VmSpec): Promise<{ dir: { path: string }; ask: AskQemu }> {
  const parent = mkdtempSync(join(tmpdir(), "blixard-disks-"));
  const dir = withRecords({ path: join(parent, uuid) });
  mkdirSync(dir.path);
  for (const name of ["seed.iso", "events.in", "events.out"]) writeFileSync(join(dir.path, name), "");
  await ensureVolume(dir, spec);
  const boot = { firmware: "bios", machine: "pc-q35-7.2" } as const;
  const machine = { name: "db", uuid, accel: "tcg", cpus: 1, memoryMib: 32, volume: spec, boot, seed: false } as const;
  const child = spawn("qemu-system-x86_64", qemuArguments(machine), { cwd: dir.path, stdio: "ignore" });
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await once(child, "exit");
    rmSync(parent, { recursive: true });
  });
  let client: QmpClient | null = null;
  while (client === null) client = await QmpClient.connect(dir, "qmp.sock", 5_000, () => undefined).catch(() => null);
  const qmp = client;
  return { dir, ask: (...call) => qmp.ask(...call) };
}

test.skipIf(!hasQemu)("a machine gets disks and larger ones, wherever a daemon has ended (needs QEMU)", async () => {
  let spec = { driver: "qemu", diskMib: 4 } as VmSpec;
  const { dir, ask } = await startMachine(spec);
  /** Lets the machine write a byte to the beginning and the end of each disk, and returns what is in the file there. */
  const written = async (byte: number): Promise<ReadonlySet<number | undefined>> => {
    for (const disk of disksOf(spec))
      for (const at of [0, disk.diskMib * mebibyte - 512])
        await ask(
          "human-monitor-command",
          { "command-line": `qemu-io ${rangeNode(disk)} "write -P ${byte} ${at} 512"` },
          5_000,
        );
    const file = readFileSync(join(dir.path, "disk.raw"));
    return new Set(
      disksOf(spec).flatMap(({ offsetMib, diskMib }) => [
        file[offsetMib * mebibyte],
        file[(offsetMib + diskMib) * mebibyte - 1],
      ]),
    );
  };
  let steps = 0;
  for (let isComplete = false; !isComplete; steps += 1) {
    const last = disksOf(spec).at(-1)!;
    // In turn, the last disk becomes larger, and another one is added.
    spec = { ...spec, ...withLargerRange(spec, last, last.diskMib + 1) };
    if (steps % 4 === 0) spec = withNewDisk(spec, { name: `disk${steps}`, diskMib: 1 });
    let left = steps;
    const ending: AskQemu = async (...request) =>
      left-- > 0 ? ask(...request) : { kind: "ended", text: "the daemon has ended" };
    isComplete = await new QemuDisks(dir, new Qmp(ending), unlinked).fit(spec).then(
      () => left >= 0,
      () => false,
    );
    const next = new QemuDisks(dir, new Qmp(ask), unlinked);
    await next.finishInterruptedResize();
    expect(await next.fit(spec), `after ${steps} steps`).toBeNull();
    expect(await written(steps + 1), `after ${steps} steps`).toEqual(new Set([steps + 1]));
  }
  expect(steps).toBeGreaterThan(15);
  // A replica would be compared again.
  const untouched = { enlarge: () => Promise.reject(new Error("nothing has to grow")) };
  expect(await new QemuDisks(dir, new Qmp(ask), untouched).fit(spec)).toBeNull();
  const larger = { ...spec, ...withLargerRange(spec, disksOf(spec)[0]!, 50) };
  expect(await new QemuDisks(dir, new Qmp(ask), unlinked).fit(larger)).toMatchObject({ names: ["root"] });
  expect(await written(99)).toEqual(new Set([99]));
});
