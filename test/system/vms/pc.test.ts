/**
 * UEFI variables, a TPM and a CD stay with their VM (row X9). The guest is the shell of the firmware, which starts
 * because the disk has no boot loader for UEFI. `test/slow/pc.test.ts` has a real Debian.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect } from "vitest";
import { latestTpmRecord, nvramOffsets, tpmBytes, variablesBytes } from "../../../src/base/nvram-format.ts";
import { lackingPackages } from "../../../src/drivers/qemu/qemu-description.ts";
import { connectIn } from "../../../src/drivers/run-directory.ts";
import { bootDisk, bootIso } from "../support/boot-disk.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { guestsIn } from "../support/evidence.ts";
import { endProcessesIn, processesIn } from "../support/own-processes.ts";
import { succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { ownPath } from "../../../src/drivers/confinement/confined-directory.ts";

const run = useRun();
const waitMs = 600_000;
const waits = ["--wait", "--timeout", "10m"];
const guid = "11111111-2222-3333-4444-555555555555";
let cluster: Cluster;
let uuid: string;

const reason = missingForQemu("qemu-nbd", "prlimit") ?? lackingPackages().map((it) => `${it} is not installed`)[0];
if (reason !== undefined) process.stdout.write(`no VM gets UEFI and a TPM: ${reason}\n`);

const fileOn = ({ dataDir }: TestNode, name: string): string => join(dataDir, "vms", uuid, name);
const tpmFileOn = (node: TestNode): Buffer =>
  readFileSync(fileOn(node, join("tpm", ownPath({ path: fileOn(node, "tpm") }, "tpm2-00.permall"))));
const nvramOn = (node: TestNode): Buffer => readFileSync(fileOn(node, "disk.raw")).subarray(0, 4 * 2 ** 20);
const tpmOn = (node: TestNode) => latestTpmRecord(nvramOn(node).subarray(nvramOffsets.tpm).subarray(0, tpmBytes));
const exclusions = async (): Promise<number> =>
  succeeded(await cluster.any.cli(["events"])).stdout.split("falls behind").length;

async function places(): Promise<{ owner: TestNode; keeper: TestNode }> {
  await eventually(async () => (await cluster.vm("pc")).secondCopy.state === "in-sync", waitMs, "the copy is in sync");
  const { ownerName, secondCopy } = await cluster.vm("pc");
  return { owner: cluster.node(ownerName), keeper: cluster.node(secondCopy.worker) };
}

/** Types a command of the shell, and returns what it prints. This needs no daemon. */
async function shell(node: TestNode, command: string): Promise<string> {
  const text = (): string => readFileSync(fileOn(node, "console.log"), "latin1");
  const serial = connectIn({ path: fileOn(node, "") }, "serial.sock").resume();
  const marker = `end${text().length}`;
  const from = text().length;
  serial.write(`${command}\recho ${marker}\r`);
  // The shell shows each typed character by itself.
  await eventually(() => text().includes(`\n${marker}`, from), waitMs, `the shell has run ${command}`);
  serial.destroy();
  return text().slice(from);
}

async function booted(node: TestNode): Promise<void> {
  const hasPrompt = (): boolean => readFileSync(fileOn(node, "console.log"), "latin1").includes("Shell> ");
  await eventually(hasPrompt, waitMs, "the shell starts");
}

const setVariable = (node: TestNode, name: string) => shell(node, `setvar ${name} -guid ${guid} -nv -bs =C0FFEE`);

async function expectVariables(node: TestNode, ...names: readonly string[]): Promise<void> {
  for (const name of names) expect(await shell(node, `setvar ${name} -guid ${guid}`)).toContain("C0 FF EE");
}

/** Both files get the present state of the TPM. */
async function expectTpmInBoth(): Promise<void> {
  const { owner, keeper } = await places();
  const hasIt = (node: TestNode) => tpmOn(node)?.state.equals(tpmFileOn(owner));
  await eventually(() => hasIt(owner) && hasIt(keeper), waitMs, "both copies have the state of the TPM");
  expect(nvramOn(keeper).equals(nvramOn(owner))).toBe(true);
}

/** The seeds of the TPM are random, and never change. So most of two states of one TPM is equal. */
function expectSameTpm(one: Buffer, other: Buffer): void {
  const fresh = [...one.keys()].filter((at) => at % 32 === 0 && !other.includes(one.subarray(at, at + 32)));
  expect(fresh.length).toBeLessThan(10);
}

describe.skipIf(reason !== undefined)("a VM with UEFI and a TPM", () => {
  beforeAll(async () => {
    cluster = await run.cluster(3, steadyLeader);
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "256");
    const images = {
      plain: bootDisk("plain"),
      one: bootIso("one"),
      two: Buffer.concat([bootIso("two"), Buffer.alloc(2048)]),
    };
    for (const [name, data] of Object.entries(images)) {
      writeFileSync(join(run.directory, name), data);
      const ready = name === "plain" ? ["--ready", "BdsDxe: "] : [];
      await cluster.node("n1").json(["image", "import", join(run.directory, name), "--name", name, ...ready]);
    }
  });

  const step = story("keeps them in every copy of its disk");
  let firstTpm: Buffer;

  step("the firmware and the TPM write to both copies, and the disk is the image", async () => {
    const flags = ["--image", "plain", "--memory", "128", "--replicas", "2", "--offline", "--cdrom", "one"];
    const pc = ["--firmware", "uefi", "--tpm", "--disk-bus", "sata", "--boot-deadline", "10m"];
    uuid = (await cluster.any.json(["vm", "create", "pc", "--node", "n1", ...flags, ...pc, ...waits])).vm.uuid;
    const { owner } = await places();
    await booted(owner);
    await setVariable(owner, "first");
    await expectTpmInBoth();
    firstTpm = Buffer.from(tpmOn(owner)!.state);
    expect(
      readFileSync(fileOn(owner, "disk.raw"))
        .subarray(4 * 2 ** 20)
        .equals(bootDisk("plain")),
    ).toBe(true);
    expect(await cluster.vm("pc")).toMatchObject({ diskMib: 1, guest: { extras: ["balloon", "cdrom", "tablet"] } });
    expect(await shell(owner, "devtree")).toMatch(/Usb Bus|USB\(0x0/i);
  });

  step("they stay through live migrations to the copy and to a third worker, while the disk grows", async () => {
    const { owner, keeper } = await places();
    await cluster.any.json(["vm", "migrate", "pc", "--live", ...waits]);
    await setVariable(keeper, "second");
    expect(await cluster.any.json(["vm", "set", "pc", "--disk", "2"])).toMatchObject({ nextStart: [] });
    const third = cluster.nodes.find((node) => node !== owner && node !== keeper)!;
    await cluster.any.json(["vm", "migrate", "pc", "--live", "--to", third.name, ...waits]);
    await setVariable(third, "third");
    await expectTpmInBoth();
    expect(processesIn(keeper.dataDir).filter(({ commandLine }) => commandLine[0]?.endsWith("swtpm"))).toEqual([]);
  });

  step("the CD is changed and ejected while the guest runs", async () => {
    const { owner } = await places();
    const [{ pid }] = guestsIn(owner.dataDir) as unknown as [{ pid: number }];
    const [one, two] = await Promise.all(
      ["one", "two"].map(async (name) => (await owner.json(["image", "inspect", name])).manifest.iso.sha256),
    );
    const inserted = (): readonly boolean[] =>
      [one, two].map((it) => `${spawnSync("ls", ["-l", `/proc/${pid}/fd`]).stdout}`.includes(it));
    expect(inserted()).toEqual([true, false]);
    await cluster.any.json(["vm", "set", "pc", "--cdrom", "two"]);
    await eventually(() => `${inserted()}` === "false,true", waitMs, "the other CD is in the drive");
    await cluster.any.json(["vm", "set", "pc", "--unset", "cdrom"]);
    expect(inserted()).toEqual([false, false]);
  });

  step("they are there after a failover", async () => {
    const { owner, keeper } = await places();
    await owner.kill9();
    await endProcessesIn(owner.dataDir);
    await eventually(async () => (await cluster.vm("pc")).ownerName === keeper.name, waitMs, "the VM fails over");
    await keeper.json(["vm", "wait", "pc", "--timeout", "10m"]);
    await booted(keeper);
    await expectVariables(keeper, "first", "second", "third");
    expectSameTpm(firstTpm, tpmFileOn(keeper));
    await owner.start();
  });

  step("a copy that has missed a write of the firmware is repaired, also if no daemon has seen that", async () => {
    await cluster.any.json(["cluster", "failover", "--after", "15m", ...waits]);
    const { owner, keeper } = await places();
    const before = await exclusions();
    const { pid } = processesIn(keeper.dataDir).find(({ commandLine }) => commandLine[0] === "qemu-nbd")!;
    const { uid, gid } = statSync(`/proc/${pid}`);
    await owner.kill9();
    execFileSync("prlimit", ["--pid", `${pid}`, "--fsize=1:unlimited"], { uid, gid });
    await setVariable(owner, "fourth");
    execFileSync("prlimit", ["--pid", `${pid}`, "--fsize=unlimited"], { uid, gid });
    expect(nvramOn(keeper).equals(nvramOn(owner))).toBe(false);
    await owner.start();
    await eventually(async () => (await exclusions()) > before, waitMs, "the copy is excluded");
    await expectTpmInBoth();
  });

  step("the replica gets the change of the TPM at a power-off that no daemon has seen", async () => {
    const { owner, keeper } = await places();
    const before = Buffer.from(tpmOn(owner)!.state);
    await owner.kill9();
    const serial = connectIn({ path: fileOn(owner, "") }, "serial.sock").resume();
    serial.on("error", () => undefined).write("reset -s\r");
    await eventually(() => guestsIn(owner.dataDir).length === 0, waitMs, "the guest is off");
    const last = tpmFileOn(owner);
    expect(last.equals(before)).toBe(false);
    await owner.start();
    await eventually(async () => (await cluster.vm("pc")).observed === "stopped", waitMs, "the VM is stopped");
    await places();
    expect([owner, keeper].map((node) => tpmOn(node)?.state.equals(last))).toEqual([true, true]);
  });

  step("a backup has them", async () => {
    const owner = cluster.node((await cluster.vm("pc")).ownerName);
    await cluster.any.json(["vm", "backup", "pc", join(run.directory, "pc.vmbackup")]);
    await cluster.any.json(["vm", "stop", "pc", "--force", ...waits]);
    const restored = ["vm", "restore", join(run.directory, "pc.vmbackup"), "--name", "again", "--node", owner.name];
    const { vm } = await cluster.any.json(restored);
    expect(vm).toMatchObject({ firmware: "uefi", tpm: true, diskBus: "sata" });
    uuid = vm.uuid;
    expect(nvramOn(owner).includes(Buffer.from("fourth", "utf16le"))).toBe(true);
    expectSameTpm(firstTpm, tpmOn(owner)!.state);
  });

  step("`apply` says that it keeps a TPM which its file switches off", async () => {
    const { again } = (await cluster.any.json(["export"])).vms;
    const file = join(run.directory, "again.yaml");
    writeFileSync(file, JSON.stringify({ vms: { again: { ...again, tpm: false, hyperv: false } } }));
    const { stdout, stderr } = await cluster.any.cli(["apply", file, "--dry-run"]);
    expect(stdout + stderr).toContain(
      "VM again keeps its setting tpm. To remove it, run `blixard vm set again --unset tpm`",
    );
    expect(stdout + stderr).not.toContain("hyperv");
  });

  // With one copy, QEMU uses direct I/O where it can.
  step("an import from libvirt brings them along, and they are stored with one copy, too", async () => {
    const owner = cluster.node((await cluster.vm("again")).ownerName);
    const imported = tpmOn(owner)!.state;
    const os = "<os firmware='efi'><type>hvm</type><nvram>/gone/VARS.fd</nvram></os>";
    const disk = "<disk type='file'><driver type='raw'/><source file='plain'/><target dev='sda' bus='sata'/></disk>";
    const devices = `<devices>${disk}<tpm><backend type='emulator' version='2.0'/></tpm></devices>`;
    const files = {
      "VARS.fd": nvramOn(owner).subarray(nvramOffsets.uefi).subarray(0, variablesBytes),
      "tpm2-00.permall": imported,
      "old.xml": `<domain type='kvm'><name>old</name><memory unit='MiB'>128</memory>${os}${devices}</domain>`,
    };
    for (const [name, data] of Object.entries(files)) writeFileSync(join(run.directory, name), data);
    ({ uuid } = (await cluster.any.json(["vm", "import", join(run.directory, "old.xml"), "--node", owner.name])).vm);
    await cluster.any.json(["vm", "set", "old", "--boot-deadline", "10m"]);
    await cluster.any.json(["vm", "start", "old"]);
    await booted(owner);
    await expectVariables(owner, "fourth");
    await setVariable(owner, "fifth");
    expect(nvramOn(owner).includes(Buffer.from("fifth", "utf16le"))).toBe(true);
    const present = (): Buffer => tpmFileOn(owner);
    await eventually(() => tpmOn(owner)?.state.equals(present()), waitMs, "the disk has the state of the TPM");
    expect(present().equals(imported)).toBe(false);
    expectSameTpm(firstTpm, present());
  });
});
