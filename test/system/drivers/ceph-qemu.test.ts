/** The QEMU driver on an image in Ceph (row D7). The test takes the steps of the worker, and of its next daemon. */

import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";

import { latestTpmRecord, nvramOffsets, tpmBytes } from "../../../src/base/nvram-format.ts";
import type { VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { withLargerRange, withNewDisk } from "../../../src/core/state-machine/model/disks/vm-disks.ts";
import { disksOf, withNvramBehind } from "../../../src/core/state-machine/model/disks/volume-layout.ts";
import { makeNamespace } from "../../../src/drivers/ceph/ceph-operations.ts";
import { findAddresses } from "../../../src/drivers/ceph/image-client.ts";
import type { ImageRecord } from "../../../src/drivers/ceph/image-record.ts";
import { RbdImage } from "../../../src/drivers/ceph/rbd-image.ts";
import { RbdVolume } from "../../../src/drivers/ceph/rbd-volume.ts";
import { ownPath } from "../../../src/drivers/confinement/confined-directory.ts";
import type { VmHandle } from "../../../src/drivers/driver.ts";
import { endReason } from "../../../src/drivers/end-reason.ts";
import { processDriver } from "../../../src/drivers/process-driver.ts";
import { queueReader } from "../../../src/drivers/qemu/disks/disk-queues.ts";
import { closedAddresses } from "../../../src/drivers/qemu/disks/qemu-admission.ts";
import { rangeNode } from "../../../src/drivers/qemu/qemu-arguments.ts";
import { QemuDisks } from "../../../src/drivers/qemu/disks/qemu-disks.ts";
import { qemuDriver, type QemuDriverOptions } from "../../../src/drivers/qemu/qemu-driver.ts";
import { QmpClient } from "../../../src/drivers/qemu/qmp-client.ts";
import { type AskQemu, Qmp } from "../../../src/drivers/qemu/qmp-commands.ts";
import { StallWatch } from "../../../src/drivers/qemu/disks/stall-watch.ts";
import { findSwtpm } from "../../../src/drivers/qemu/tpm.ts";
import type { VolumeHome } from "../../../src/drivers/disks/volumes/volume-choice.ts";
import { bootDisk, journalDisk, journalOn } from "../support/boot-disk.ts";
import { argumentsOf, eventsIn, OpenedImage, roundsIn } from "../support/ceph-vm.ts";
import { missingForCeph, TestCeph } from "../support/ceph.ts";
import { eventually } from "../support/eventually.ts";
import { endProcessesIn } from "../support/own-processes.ts";
import { missingForQemu } from "../support/qemu-here.ts";

const mebibyte = 1024 * 1024;
const waitMs = 120_000;
const boot = { firmware: "bios", machine: "pc-q35-7.2" };
const pc = { name: "db", driver: "qemu", cpus: 1, memoryMib: 32, diskMib: 1, image: "default", boot } as VmSpec;
const unlinked = { enlarge: (_bytes: number, work: () => Promise<void>) => work() };
let ceph: TestCeph;

const newDriver = (more: Partial<QemuDriverOptions> = {}) =>
  qemuDriver({ cacheDirectory: join(ceph.directory, "images"), confines: true, ...more });

class Vm {
  readonly uuid = randomUUID();
  readonly image = new RbdImage(ceph.runner(), { namespace: `blixard-${this.uuid}`, image: "disk" }, "cluster");
  readonly dir: VolumeHome = { path: join(ceph.directory, "vms", this.uuid), cephVolume: () => this.volume };
  /** It has no row, because the driver may ask the log for nothing. */
  readonly volume = new RbdVolume(this.dir, this.image, {} as ImageRecord, { directory: join(ceph.directory, "nbd") });
  handle!: VmHandle;
  opened!: OpenedImage;

  static async start(spec: VmSpec, disk: Buffer, options?: Partial<QemuDriverOptions>): Promise<Vm> {
    const vm = new Vm();
    const file = join(ceph.directory, "first.raw");
    writeFileSync(file, Buffer.concat([disk], spec.diskMib * mebibyte));
    await makeNamespace(vm.image.ceph, vm.image.name.namespace);
    await ceph.admin("rbd", "import", "--no-progress", file, vm.image.spec);
    vm.handle = await newDriver(options).start({ spec, uuid: vm.uuid, generation: 1, dir: vm.dir });
    onTestFinished(async () => {
      vm.handle.close();
      await endProcessesIn(vm.dir.path);
    });
    await vm.handle.admission?.connections();
    vm.opened = new OpenedImage(ceph, vm.handle.identity.pid);
    return vm;
  }

  async addresses(): Promise<readonly string[]> {
    return findAddresses(this.dir, this.image, (await this.handle.admission?.connections()) ?? 0);
  }

  async run(): Promise<readonly string[]> {
    const addresses = await this.addresses();
    await this.handle.admission?.admit(addresses);
    await this.handle.resume(waitMs);
    await eventually(() => roundsIn(this.dir.path) > 0, waitMs, "the guest runs");
    return addresses;
  }

  async adopt(): Promise<void> {
    this.handle.close();
    const found = await newDriver().adopt(this.dir);
    if (found.kind !== "running") throw new Error(`the VM is ${found.kind}`);
    this.handle = found.handle;
  }
}

describe.skipIf((missingForQemu() ?? missingForCeph()) !== null)("QEMU on Ceph", () => {
  beforeAll(async () => void (ceph = await TestCeph.start()));
  afterAll(() => ceph.end());

  test("nothing continues the guest before its admission, whichever daemon asks", async () => {
    const vm = await Vm.start(pc, journalDisk());
    const addresses = await vm.addresses();
    expect(addresses).toEqual((await vm.opened.watchers()).toSorted());
    for (const daemon of ["first", "next"]) {
      await expect(vm.handle.resume(500), daemon).rejects.toThrow(/did not become running/);
      await expect(vm.handle.fitDisks?.({ ...pc, diskMib: 2 })).rejects.toThrow(/has not admitted it/);
      await vm.adopt();
      expect(vm.handle.admission?.isAdmitted).toBe(false);
    }
    expect(await vm.addresses()).toEqual(addresses);
    await vm.handle.admission?.admit(addresses);
    await vm.adopt();
    await expect(closedAddresses(vm.dir)).rejects.toThrow(/still runs/);
    expect(eventsIn(vm.dir.path)).not.toContain("RESUME");
    expect((await vm.opened.content()).equals(journalDisk())).toBe(true);

    await vm.handle.resume(waitMs);
    expect(await vm.handle.fitDisks?.({ ...pc, diskMib: 2 })).toBeNull();
    await eventually(async () => journalOn(await vm.opened.content()).length === 1, waitMs, "the guest writes");
  });

  test("a stop does not wake a guest that is not admitted", async () => {
    const vm = await Vm.start(pc, journalDisk());
    expect(await vm.handle.stop({ graceMs: 10 * waitMs, force: false })).toMatchObject({ how: "host-kill" });
    expect(eventsIn(vm.dir.path)).not.toContain("RESUME");
  });

  test.for([true, false])("a fenced QEMU is ended, and never continued (a daemon runs: %s)", async (isWatched) => {
    const vm = await Vm.start(pc, journalDisk());
    const addresses = await vm.run();
    if (!isWatched) vm.handle.close();
    for (const address of addresses) await vm.image.block(address, 3_600);
    await vm.image.breakLocks(addresses);
    await eventually(() => eventsIn(vm.dir.path).includes("BLOCK_IO_ERROR"), waitMs, "Ceph refuses a write");
    if (!isWatched) await vm.adopt();
    const resumed = vm.handle.resume(waitMs).catch(() => undefined);
    expect(await endReason(vm.dir, await vm.handle.ended)).toMatch(/Ceph has put it on its blocklist/);
    await resumed;
    expect(await closedAddresses(vm.dir)).toEqual([]);
    expect(eventsIn(vm.dir.path).match(/RESUME/g)).toHaveLength(1);
  });

  test.skipIf(findSwtpm() === undefined)("the last state of the TPM reaches the image through QEMU", async () => {
    const vm = await Vm.start(withNvramBehind({ ...pc, tpm: true }), bootDisk("login: "));
    await vm.run();
    vm.handle.close();
    // As after a last command of the guest, which then shuts down while no daemon runs.
    const tpm = { path: join(vm.dir.path, "tpm") };
    const stateFile = join(tpm.path, ownPath(tpm, "tpm2-00.permall"));
    const state = Buffer.concat([readFileSync(stateFile), Buffer.from("last")]);
    writeFileSync(stateFile, state);
    const qmp = await QmpClient.connect(vm.dir, "qmp.sock", waitMs, () => undefined);
    // The register of ACPI that switches the machine off.
    await qmp.execute("human-monitor-command", { "command-line": "o /h 0x604 0x2000" }, waitMs);
    qmp.close();
    await eventually(() => eventsIn(vm.dir.path).includes("SHUTDOWN"), waitMs, "the guest has shut down");

    await vm.adopt();
    expect(await vm.handle.ended).toMatchObject({ how: "guest-shutdown" });
    const stored = (await vm.opened.content()).subarray(mebibyte + nvramOffsets.tpm).subarray(0, tpmBytes);
    expect(latestTpmRecord(stored)?.state.equals(state)).toBe(true);
  });

  test("disks are added, enlarged and freed without a new address, wherever a daemon has ended", async () => {
    let spec = pc;
    const vm = await Vm.start(spec, bootDisk("login: "));
    const addresses = await vm.run();
    vm.handle.close();
    const client = await QmpClient.connect(vm.dir, "qmp.sock", waitMs, () => undefined);
    onTestFinished(() => client.close());
    const qmp = new Qmp((...call) => client.ask(...call));
    const io = (node: string, command: string) =>
      qmp.must("human-monitor-command", { "command-line": `qemu-io ${node} "${command}"` });
    /** The last sector of each disk in each of its sizes, by its position in the image. */
    const written = new Map<number, number>();

    let steps = 0;
    for (let isComplete = false; !isComplete; steps += 1) {
      const last = disksOf(spec).at(-1)!;
      spec = { ...spec, ...withLargerRange(spec, last, last.diskMib + 1) };
      if (steps % 5 === 0) spec = withNewDisk(spec, { name: `disk${steps}`, diskMib: 1 });
      let left = steps;
      const ending: AskQemu = async (...call) =>
        left-- > 0 ? client.ask(...call) : { kind: "ended", text: "the daemon has ended" };
      isComplete = await new QemuDisks(vm.dir, new Qmp(ending), unlinked).fit(spec).then(
        () => left >= 0,
        () => false,
      );
      const next = new QemuDisks(vm.dir, qmp, unlinked);
      await next.finishInterruptedResize();
      expect(await next.fit(spec), `after ${steps} steps`).toBeNull();
      const newest = disksOf(spec).at(-1)!;
      await io(rangeNode(newest), `write -q -P ${steps + 1} ${newest.diskMib * mebibyte - 512} 512`);
      written.set(spec.diskMib * mebibyte - 1, steps + 1);
    }
    expect(steps).toBeGreaterThan(15);
    const content = await vm.opened.content();
    expect(new Map([...written.keys()].map((at) => [at, content[at]]))).toEqual(written);
    expect((await vm.opened.watchers()).toSorted()).toEqual(addresses);

    // A boot loader releases no disk, so the one that is deleted was never attached.
    const kept = spec;
    const added = disksOf(withNewDisk(spec, { name: "gone", diskMib: 8 })).at(-1)!;
    spec = { ...spec, diskMib: spec.diskMib + 8, disks: [...disksOf(spec), { ...added, isDetached: true }] };
    await new QemuDisks(vm.dir, qmp, unlinked).fit(spec);
    await io(rangeNode(added), "write -q -P 255 0 8M");
    expect((await vm.opened.content()).at(-1)).toBe(255);
    await new QemuDisks(vm.dir, qmp, unlinked).fit({ ...spec, disks: disksOf(kept) });
    expect((await vm.opened.content()).equals(Buffer.concat([content, Buffer.alloc(8 * mebibyte)]))).toBe(true);
  });

  test.for(["virtio", "scsi", "sata"] as const)("requests that hang are found on the bus %s", async (diskBus) => {
    const vm = await Vm.start({ ...pc, diskBus }, journalDisk());
    await vm.run();
    vm.handle.close();
    const client = await QmpClient.connect(vm.dir, "qmp.sock", waitMs, () => undefined);
    const qmp = new Qmp((...call) => client.ask(...call), Infinity);
    const watch = new StallWatch(
      queueReader(qmp, () => argumentsOf(vm.handle.identity.pid)),
      200,
    );
    onTestFinished(async () => {
      watch.close();
      client.close();
      await ceph.resume();
    });
    ceph.freeze("osd");
    await eventually(() => watch.reason?.startsWith("its disk requests have hung"), waitMs, "the stall is found");
    const rounds = roundsIn(vm.dir.path);
    await ceph.resume();
    await eventually(() => watch.reason === null && roundsIn(vm.dir.path) > rounds, waitMs, "the stall is over");
  });

  test("a driver other than QEMU is refused", async () => {
    const { uuid, dir } = new Vm();
    const spec = { ...pc, driver: "process" } as const;
    await expect(processDriver().start({ spec, uuid, generation: 1, dir })).rejects.toThrow(
      /cannot open a disk on Ceph/,
    );
    await expect(processDriver().makeVolume(spec, dir)).rejects.toThrow(/cannot open a disk on Ceph/);
  });
});
