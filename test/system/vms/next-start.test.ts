/** What belongs to one start of a real guest: a boot from its CD, and the settings with which it began (rows X9, V5). */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { lackingPackages } from "../../../src/drivers/qemu/qemu-description.ts";
import { bootDisk, bootIso } from "../support/boot-disk.ts";
import { pageWith, startWebCommand } from "../support/browser.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { efiPrograms, efiVolume } from "../support/efi-volume.ts";
import { eventually } from "../support/eventually.ts";
import { processesIn } from "../support/own-processes.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const waitMs = 90_000;
const waits = "--wait --timeout 90s";
let cluster: Cluster;

const reason = missingForQemu(...efiPrograms) ?? lackingPackages().map((it) => `${it} is not installed`)[0];
if (reason !== undefined) process.stdout.write(`no VM boots from a CD: ${reason}\n`);

const json = (line: string) => cluster.node("n1").json(line.split(" "));

async function importImage(name: string, content: Buffer, ready = "FROM-DISK"): Promise<void> {
  writeFileSync(join(run.directory, name), content);
  await json(`image import ${join(run.directory, name)} --name ${name} --memory 32 --ready ${ready}`);
}

/** The catalogue of `bootIso`, with UEFI as its platform, and the volume in the place of the boot loader. */
function efiIso(volume: Buffer): Buffer {
  const iso = Buffer.concat([bootIso("").subarray(0, 21 * 2_048), volume]);
  const catalog = iso.subarray(20 * 2_048);
  catalog.writeUInt16LE(0xef01, 0);
  catalog.writeUInt16LE((0x20000 - 0xaa55 - 0xef01) % 0x10000, 28);
  catalog.writeUInt16LE(volume.length / 512, 38);
  iso.writeUInt32LE(iso.length / 2_048, 16 * 2_048 + 80);
  return iso;
}

async function qemuOf(name: string): Promise<{ readonly argv: readonly string[]; readonly console: string }> {
  const { uuid, ownerName } = await cluster.vm(name);
  const { dataDir } = cluster.node(ownerName);
  const isIt = (argv: readonly string[]) => argv[0]?.includes("qemu-system") && argv.includes(uuid);
  const argv = processesIn(dataDir).find(({ commandLine }) => isIt(commandLine))!.commandLine;
  return { argv, console: readFileSync(join(dataDir, "vms", uuid, "console.log"), "latin1") };
}

function booted(name: string): Promise<string> {
  return eventually(async () => /FROM-(DISK|CD)/.exec((await qemuOf(name)).console)?.[1], waitMs, `${name} boots`);
}

describe.skipIf(reason !== undefined)("one start of a guest", () => {
  beforeAll(async () => {
    cluster = await run.cluster(2, steadyVms);
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "256");
    await importImage("system", bootDisk("\r\nFROM-DISK"));
    await importImage("rescue", bootIso("\r\nFROM-CD"), "FROM-");
  });

  test("a BIOS boots the CD once, and neither the boot deadline nor a health check ends that guest", async () => {
    await json("vm create bios --image system --node n1 --no-start");
    expectRefusal(await cluster.any.cli(["vm", "start", "bios", "--boot", "cdrom"]), 6, "WRONG_STATE", /has no CD/);
    const health = "--restart always --health console:NEVER --health-interval 200ms --health-threshold 1";
    await json(`vm set bios --cdrom rescue --boot-deadline 1s ${health}`);
    const { vm } = await json(`vm start bios --boot cdrom ${waits}`);
    expect(await booted("bios")).toBe("CD");
    await eventually(async () => (await cluster.vm("bios")).health === "unhealthy", waitMs, "its check fails");
    for (const step of ["pause bios", "resume bios", "migrate bios --live"]) await json(`vm ${step} ${waits}`);
    await eventually(async () => (await qemuOf("bios")).console.split("FROM-CD").length > 60, waitMs, "it goes on");
    expect(await cluster.vm("bios")).toMatchObject({
      ownerName: "n2",
      observed: "running",
      generation: vm.generation + 3,
    });
    await json("vm set bios --unset health --unset boot-deadline");
    await json(`vm restart bios --force ${waits}`);
    expect(await booted("bios")).toBe("DISK");
  });

  test("a VM without --cdrom boots its installer again", async () => {
    const { vm } = await json(`vm create installed --image rescue --disk 1 --node n1 ${waits}`);
    await json(`vm stop installed --force ${waits}`);
    writeFileSync(join(cluster.node("n1").dataDir, "vms", vm.uuid, "disk.raw"), bootDisk("\r\nFROM-DISK"), {
      flag: "r+",
    });
    await json(`vm start installed ${waits}`);
    expect(await booted("installed")).toBe("DISK");
    await json(`vm restart installed --boot cdrom --force ${waits}`);
    expect(await booted("installed")).toBe("CD");
    await json(`vm delete installed ${waits}`);
  });

  test("UEFI boots the CD once, although its variables name the disk", async () => {
    await importImage("efi-system", efiVolume(run.directory, "echo FROM-DISK"));
    await importImage("efi-rescue", efiIso(efiVolume(run.directory, "echo FROM-CD")));
    await json(`vm create uefi --image efi-system --firmware uefi --memory 128 --offline --cdrom efi-rescue ${waits}`);
    expect(await booted("uefi")).toBe("DISK");
    await json(`vm restart uefi --boot cdrom --force ${waits}`);
    expect(await booted("uefi")).toBe("CD");
    await json(`vm restart uefi --force ${waits}`);
    expect(await booted("uefi")).toBe("DISK");
    await json(`vm delete uefi ${waits}`);
  });

  test("a guest with pending changes migrates live with its hardware, and gets them at its restart", async () => {
    const hardware = async (): Promise<readonly number[]> => {
      const { argv } = await qemuOf("web");
      return ["-smp", "-m"].map((option) => Number.parseInt(argv[argv.indexOf(option) + 1]!, 10));
    };
    await json(`vm create web --image system --node n1 --memory 32 ${waits}`);
    await json("vm set web --memory 64 --cpus 2 --nic-model e1000 --disk-bus sata");
    const nextStart = { cpus: 2, memoryMib: 64, nicModel: "e1000", diskBus: "sata" };
    for (const to of ["n2", "n1"]) {
      await json(`vm migrate web --live --to ${to} ${waits}`);
      expect(await hardware()).toEqual([1, 32]);
      expect(await cluster.vm("web")).toMatchObject({ ownerName: to, nextStart });
    }
    await json("worker drain n1 --monitor --timeout 90s");
    expect([(await cluster.vm("web")).ownerName, await hardware()]).toEqual(["n2", [1, 32]]);
    await json(`vm restart web --force ${waits}`);
    expect(await hardware()).toEqual([2, 64]);
    expect((await qemuOf("web")).argv.join(" ")).toMatch(/e1000/);
    await json("worker undrain n1");
  });

  describe("a guest whose disks change at its next start migrates live", () => {
    const inGuest = async (name: string, script: string): Promise<string> =>
      succeeded(
        await cluster.any.cli(["vm", "exec", name, "--timeout", "90s", "--", "sh", "-c", script]),
      ).stdout.trim();
    /** Each disk as its name, its size and its first bytes. */
    const disksOf = (name: string) =>
      inGuest(
        name,
        `echo 3 > /proc/sys/vm/drop_caches; cd /sys/block; for d in vd*; do [ -e $d ] || continue
         echo "$(cat $d/serial) $(($(cat $d/size) / 2048)) $(head -c 2 /dev/$d | tr -d '\\0')"; done | sort | xargs`,
      );
    const write = (name: string, text: string) =>
      inGuest(name, `for d in /dev/vd*; do [ ! -b $d ] || printf ${text} | dd of=$d conv=fsync; done`);

    test.for([
      { name: "bare", flags: "", changes: ["volume create bare a --size 2"], before: "", after: "a 2", totalMib: 2 },
      {
        name: "one",
        flags: " --disk 4",
        changes: ["volume create one a --size 2"],
        before: "root 4 @",
        after: "a 2 root 4 @",
        totalMib: 6,
      },
      ...[1, 2].map((replicas) => ({
        name: `grown${replicas}`,
        flags: ` --disk 4 --volume a=2 --volume b=3 --replicas ${replicas}`,
        changes: [`volume detach grown${replicas} b`, `vm resize grown${replicas} --volume a --disk 6`],
        before: "a 2 @ b 3 @ root 4 @",
        after: "a 6 @ root 4 @",
        totalMib: 13,
      })),
    ])("$name", { timeout: 4 * waitMs }, async ({ name, flags, changes, before, after, totalMib }) => {
      await json(`vm create ${name} --node n1${flags} ${waits}`);
      for (const change of changes) await json(change);
      for (const to of ["n2", "n1"]) {
        await json("cluster wait --caught-up --timeout 90s");
        await write(name, to);
        await json(`vm migrate ${name} --live --to ${to} ${waits}`);
        expect(await disksOf(name)).toBe(before.replaceAll("@", to));
      }
      await write(name, "ok");
      const status = async () => succeeded(await cluster.any.cli(["vm", "status", name])).stdout;
      await expect.poll(status, { timeout: waitMs }).toMatch(/^disk change +waits for the next start: \S/m);
      const web = await startWebCommand(run.directory, ["--addr", cluster.node("n1").address]);
      await pageWith(web.url, `/vms/${name}`, ({ page }) =>
        /waits for the next start: \S/.test(page.is === "workload" ? page.diskWarnings.join() : ""),
      ).finally(web.stop);
      await json(`vm restart ${name} ${waits}`);
      expect(await disksOf(name)).toBe(after.replaceAll("@", "ok"));
      expect(await status()).not.toContain("disk change");
      await json(`snapshot create ${name} after`);
      expect((await json(`snapshot list ${name}`)).snapshots).toMatchObject([{ bytes: totalMib * 2 ** 20 }]);
      await json(`vm delete ${name} ${waits}`);
    });

    test("on SATA, also in a drain, and with the block node of a deleted disk", async () => {
      const disks = async () => (await qemuOf("sata")).argv.join(" ").match(/(?<=id=disk-)\w+/g);
      await json(`vm create sata --image system --disk-bus sata --volume a=2 --volume b=2 --node n1 --no-start`);
      await json("volume detach sata b");
      await json(`vm start sata ${waits}`);
      for (const change of ["detach sata a", "delete sata b", "create sata c --size 2"]) await json(`volume ${change}`);
      await json("worker drain n1 --monitor --timeout 90s");
      expect([(await cluster.vm("sata")).ownerName, await disks()]).toEqual(["n2", ["root", "a"]]);
      await json(`vm restart sata --force ${waits}`);
      expect(await disks()).toEqual(["root", "c"]);
    });
  });
});
