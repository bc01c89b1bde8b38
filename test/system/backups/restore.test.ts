/** What a restored or cloned VM keeps of its original, and `vm restore --in-place` (row D6). */

import { closeSync, openSync, readdirSync, readFileSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { bootDisk } from "../support/boot-disk.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const lacksQemu = missingForQemu() !== null;
const waitMs = 180_000;
const mib = 2 ** 20;
let cluster: Cluster;

const cli = (line: string) => cluster.node("n1").cli(line.split(" "));
const json = (line: string): Promise<Json> => cluster.node("n1").json(line.split(" "));
const at = (name: string): string => join(run.directory, name);
function file(name: string, content: string | Buffer): string {
  writeFileSync(at(name), content);
  return at(name);
}

async function pathOf(vm: string, name: string, node?: string): Promise<string> {
  const { uuid, ownerName } = await cluster.vm(vm);
  return join(cluster.node(node ?? ownerName).dataDir, "vms", uuid, name);
}

/** Starts and stops a VM. Returns the settings that its guest has got for cloud-init. */
async function boot(vm: string): Promise<string> {
  await json(`vm start ${vm} --wait`);
  await json(`vm stop ${vm} --force --wait`);
  return readFileSync(await pathOf(vm, "seed.iso"), "latin1");
}

beforeAll(async () => {
  if (lacksQemu) return;
  cluster = await run.cluster(2, steadyVms);
  await cluster.work();
  await json(`image import ${file("pc.raw", bootDisk("\r\npc login: "))} --name pc --memory 32`);
});

test.skipIf(lacksQemu)(
  "a restored guest keeps its identity wherever it goes, and a clone is a new machine",
  async () => {
    const userData = file("user-data", "#cloud-config\nruncmd: [mkfs]\n");
    const { uuid } = (await json(`vm create db --image pc --user-data ${userData} --node n1 --no-start`)).vm;
    const identity = (seed: string) => seed.match(/(instance-id|local-hostname): .*|"macaddress":"[^"]*"|mkfs/gm);
    const original = identity(await boot("db"));
    expect(original).toEqual(expect.arrayContaining([`instance-id: "${uuid}"`, 'local-hostname: "db"', "mkfs"]));
    await json(`vm backup db ${at("db.vmbackup")}`);
    const { stderr } = succeeded(await cli(`vm restore ${at("db.vmbackup")} --name second --node n1`));
    expect(stderr).toContain("its guest keeps the host name db and its SSH host keys");
    expect((await cluster.vm("second")).hiddenSettings).toEqual(["user-data"]);

    await json("vm rename second renamed");
    await json(`vm set renamed --meta-data ${file("meta-data", "zone: a\n")}`);
    await json(`vm backup renamed ${at("renamed.vmbackup")}`);
    await json(`vm restore ${at("renamed.vmbackup")} --name third --node n1`);
    await json("vm migrate third --to n2 --wait");
    expect(identity(await boot("third"))).toEqual(original);

    const { vm, leftOut } = await json("vm clone third twin");
    expect(leftOut).toMatchObject([{ setting: "hostname" }, { setting: "user-data" }]);
    const seed = await boot("twin");
    expect(identity(seed)?.filter((line) => !line.includes("macaddress"))).toEqual([
      `instance-id: "${vm.uuid}"`,
      'local-hostname: "twin"',
    ]);
    expect(seed).toContain('zone: "a"');
    expect((await json("vm clone db again --run-user-data")).vm.hiddenSettings).toEqual(["user-data"]);

    expectRefusal(await cli(`vm restore ${at("db.vmbackup")} --in-place --name twin`), 6, "CONFLICT", /first boot/);
    // The guest of this backup may have configured other MAC addresses.
    await json(`vm restore ${at("renamed.vmbackup")} --in-place --name db`);
    const replaced = await boot("db");
    expect([identity(replaced), replaced.includes("blixard-network")]).toEqual([original, true]);
  },
);

test.skipIf(lacksQemu)("only one VM has the machine ID of a guest, or the command warns", async () => {
  const machineIdOf = async (vm: string) => /blixard-machine-id: "(\w+)"/.exec(await boot(vm))?.[1];
  await json("vm create mail --image pc --node n1 --no-start");
  expect(await machineIdOf("mail")).toBeUndefined();
  await json(`vm backup mail ${at("mail.vmbackup")}`);
  const restore = `vm restore ${at("mail.vmbackup")} --node n1 --name`;
  expect(succeeded(await cli("vm clone mail mail-clone")).stderr).toContain("a machine ID of its own");
  await json(`${restore} mail-beside`);
  await json(`vm set mail-beside --meta-data ${file("rack", "rack: 7\n")}`);
  await json("vm delete mail --wait");
  await json(`${restore} mail-instead`);
  await json(`${restore} mail-again`);
  expect(await machineIdOf("mail-instead")).toBeUndefined();
  const ids = [await machineIdOf("mail-clone"), await machineIdOf("mail-beside"), await machineIdOf("mail-again")];
  expect(new Set([undefined, ...ids]).size).toBe(4);
  expect((await cluster.vm("mail-clone")).hiddenSettings ?? []).toEqual([]);

  await json(`vm backup mail-beside ${at("beside.vmbackup")}`);
  await json(`vm restore ${at("beside.vmbackup")} --in-place --name mail-instead`);
  expect([undefined, ...ids]).not.toContain(await machineIdOf("mail-instead"));

  const description = file("100.conf", "name: foreign\nmemory: 32\nvirtio0: local:100/pc.raw\n");
  await json(`vm import ${description} --disk virtio0=${at("pc.raw")} --node n1`);
  expect(succeeded(await cli("vm clone foreign foreign-clone")).stderr).toContain("has the identity of the original");
  const names = ["mail-clone", "mail-beside", "mail-instead", "mail-again", "foreign", "foreign-clone"];
  await json(`vm delete ${names.join(" ")} --wait`);
});

test.skipIf(lacksQemu)("a copy beside its original lacks what only one VM can have, and says so", async () => {
  const port = (await freeAddress()).split(":")[1];
  const own = `--publish ${port}:80 --health http:80/ --device 0000:01:00.0 --label app=www --apart app=www`;
  await json(`vm create www --image pc ${own} --node n1 --no-start`);
  await json(`vm backup www ${at("www.vmbackup")}`);
  const lacking = async (line: string) => (await json(line)).leftOut.map(({ setting }: Json) => setting);
  expect(await lacking("vm clone www on-n2")).toEqual(["device"]);
  const all = ["label", "placement", "publish", "health", "device"];
  expect(await lacking("vm clone www crowded")).toEqual(all);
  const restore = `vm restore ${at("www.vmbackup")} --name`;
  expect(await lacking(`${restore} quiet --no-publish`)).toEqual(all);
  expectRefusal(await cli(`${restore} loud --publish`), 6, "NO_CAPACITY", new RegExp(`${port}`));
  expect(succeeded(await cli(`${restore} told`)).stderr).toMatch(
    new RegExp(`left out the published ports .*${port}:80: .*\n.*left out the health check of port 80`),
  );
});

test.skipIf(lacksQemu)(
  "--in-place replaces all disks, keeps the former ones, and fills the replica again",
  async () => {
    const port = (await freeAddress()).split(":")[1];
    await json(`vm create shop --image pc --volume data=2 --volume logs=2 --publish ${port}:80 --node n2 --no-start`);
    await boot("shop");
    const volume = await pathOf("shop", "disk.raw");
    const offsetOf = async (disk: string): Promise<number> =>
      (await cluster.vm("shop")).disks.find(({ name }: Json) => name === disk).offsetMib * mib;
    const write = async (disk: string, text: string): Promise<void> => {
      const descriptor = openSync(volume, "r+");
      writeSync(descriptor, text, (await offsetOf(disk)) + mib);
      closeSync(descriptor);
    };
    const read = async (disk: string): Promise<string> =>
      readFileSync(volume)
        .subarray((await offsetOf(disk)) + mib)
        .toString("latin1", 0, 4)
        .replaceAll("\0", "");
    await write("data", "good");
    await write("logs", "kept");
    // The backup has this disk in its former range, because the VM has not started since.
    await json("vm resize shop --volume data --disk 3");
    const backup = (await json(`vm backup shop ${at("shop.vmbackup")}`)).file;
    await json("volume detach shop logs");
    await json("volume delete shop logs --yes");
    await json("vm set shop --volume data=4 --volume later=2");
    await json("vm start shop --wait");
    expectRefusal(await cli(`vm restore ${backup} --in-place`), 6, "WRONG_STATE", /must be stopped/);
    await json("vm stop shop --force --wait");
    await write("data", "evil");
    await write("later", "news");
    await json("vm set shop --replicas 2");
    const isInSync = async (): Promise<boolean> => (await cluster.vm("shop")).secondCopy.state === "in-sync";
    await eventually(isInSync, waitMs, "the replica is filled");
    const before = await cluster.vm("shop");
    const content = readFileSync(volume);

    // This restore ends when it has sent a part of the disks.
    const lastPiece = readFileSync(backup).lastIndexOf("28b52ffd", "hex"); // the magic number of zstd
    const broken = readFileSync(backup).fill(0xff, lastPiece + 8, lastPiece + 16);
    expectRefusal(
      await cli(`vm restore ${file("broken", broken)} --in-place`),
      1,
      "BACKUP_DAMAGED",
      /content is wrong/,
    );
    const isClean = (): boolean => !readdirSync(join(volume, "../..")).some((name) => name.endsWith(".incoming"));
    await eventually(isClean, waitMs, "the worker deletes what has arrived");
    expect(await cluster.vm("shop")).toMatchObject({ disks: before.disks, secondCopy: { state: "in-sync" } });
    expect([readFileSync(volume).equals(content), (await json("snapshot list shop")).snapshots]).toEqual([true, []]);

    const restored = succeeded(await cli(`vm restore ${backup} --in-place --json`));
    expect(restored.stderr).toMatch(
      /disk data keeps its 4 MiB[^]*disk later is not in the backup, and keeps its content/,
    );
    expect(restored.json.vm).toMatchObject({ uuid: before.uuid, publish: before.publish, desired: "stopped" });
    expect([await read("data"), await read("logs"), await read("later")]).toEqual(["good", "kept", "news"]);
    await eventually(isInSync, waitMs, "the replica is filled again");
    expect(readFileSync(await pathOf("shop", "disk.raw", "n1")).equals(readFileSync(volume))).toBe(true);

    await json(`snapshot restore shop ${restored.json.former}`);
    await boot("shop");
    expect([await read("data"), await read("logs"), await read("later")]).toEqual(["evil", "kept", "news"]);
    expect((await json(`vm restore ${backup} --in-place --start --wait`)).vm.observed).toBe("running");
    expect(await read("data")).toBe("good");
    await json("vm stop shop --force --wait");
  },
);
