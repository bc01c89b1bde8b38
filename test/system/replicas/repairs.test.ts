/** An admin repairs files, pools and data directories by hand, and no command then loses a disk (row D2). */

import { execFileSync } from "node:child_process";
import { chmodSync, chownSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { truncateSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { formerBuild, level8Commit } from "../../upgrade/former-build.ts";
import { type Cluster, shortLeases, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { importMarkedImage, isGood, mib, waits, writeAt } from "../support/marked-disk.ts";
import { endProcessesIn } from "../support/own-processes.ts";
import { filesIn, poolPath } from "../support/pool-files.ts";
import { blixard, type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
// Some traces go back in time with their data directories. The other clusters are verified by their tests.
run.isVerified = false;
const former = await formerBuild(level8Commit);
const lacksQemu = missingForQemu("qemu-nbd") !== null;

let cluster: Cluster;
let uuid: string;
const give = (line: string, ...more: string[]) => cluster.node("n1").cli([...line.split(" "), ...more]);
const must = (line: string, ...more: string[]) => cluster.node("n1").json([...line.split(" "), ...more]);
const until = (holds: () => unknown, what: string) => eventually(holds, 120_000, what);
const vm = (name = "db"): Promise<Json> => cluster.vm(name, cluster.node("n1"));
const copy = (...args: string[]) => execFileSync("cp", args);
const touch = (path: string): void => utimesSync(path, new Date(), new Date());

const poolOf = (node: TestNode): string => poolPath(run.directory, `pool-${node.address.replace(/\W/g, "-")}`);
const directoryOn = (name: string, id = uuid): string => filesIn(poolOf(cluster.node(name)), cluster.node(name), id);
const diskOn = (name: string, id = uuid): string => join(directoryOn(name, id), "disk.raw");
const textAt = (path: string, atMib: number): string =>
  readFileSync(path).toString("latin1", atMib * mib, atMib * mib + 5);

const stampOn = (name: string): string => readFileSync(join(directoryOn(name), "disk.raw.stamp.json"), "utf8");

function snapshotsOn(name: string): readonly string[] {
  const folder = join(directoryOn(name), "snapshots");
  return (existsSync(folder) ? readdirSync(folder) : [])
    .filter((it) => it.endsWith(".raw"))
    .map((it) => join(folder, it));
}

async function begin(size: number, workers: readonly string[], options: object): Promise<void> {
  cluster = await run.cluster(size, options);
  for (const node of workers.map((name) => cluster.node(name))) {
    await node.json(["worker", "register", "--cpus", "8", "--memory", "1024", "--disk", "4096"]);
    await must(`pool add fast ${poolOf(node)} --node ${node.name}`);
  }
  const importer = { any: cluster.node(workers[0]!) } as Cluster;
  await importMarkedImage(importer, run.directory);
}

/** Creates a stopped VM whose first disk has 8 MiB and the marker. */
async function create(flags: string, node = "n1"): Promise<void> {
  for (const { name } of (await must("vm list --consistent")).vms) await must(`vm delete ${name} --yes`, ...waits);
  const common = `--image marked --memory 16 --offline --boot-deadline 3m --storage fast --node ${node}`;
  uuid = (await must(`vm create db ${common} ${flags}`, ...waits)).vm.uuid;
  await stop();
}

const stop = (): Promise<Json> => must("vm kill db", ...waits);

/** Starts and stops the VM. Meanwhile `text` reaches the files on these workers, as a write of the guest would. */
async function write(text: string, atMib: number, ...workers: readonly string[]): Promise<void> {
  await must("vm start db", ...waits);
  if (workers.length > 1) await isInSync();
  for (const name of workers) writeAt(diskOn(name), atMib * mib, text);
  await stop();
}

const isInSync = () => until(async () => (await vm()).secondCopy.state === "in-sync", "the replica is in sync");
const isNamed = (text: RegExp) =>
  until(async () => text.test((await give("vm status db")).stdout), `status says ${text}`);

/** Runs the first command that the text advises, and which begins with these words. */
function follow(text: string, words: string): Promise<Json> {
  const [, command = ""] = new RegExp(`\`blixard (${words}[^\`]*)\``).exec(text) ?? [];
  expect(command, text).not.toBe("");
  return must(command);
}

/** Returns whether the first disk has the marker in the place where the VM has that disk. */
async function hasItsFirstDisk(name = "db", worker = "n1"): Promise<boolean> {
  const { uuid: id } = await vm(name);
  const note = JSON.parse(readFileSync(join(directoryOn(worker, id), "disk.raw.layout.json"), "utf8"));
  const offset = (note.present.layout.disks?.[0].offsetMib ?? 0) * mib;
  const first = join(run.directory, "first.raw");
  writeFileSync(first, readFileSync(diskOn(worker, id)).subarray(offset, offset + 8 * mib));
  return isGood(first);
}

async function turnOff(node: TestNode): Promise<void> {
  await node.kill9();
  await endProcessesIn(node.dataDir);
}

describe.skipIf(lacksQemu)("one machine", () => {
  beforeAll(() => begin(1, ["n1"], steadyVms));

  async function loseEntriesOf(change: () => Promise<unknown>): Promise<void> {
    const n1 = cluster.node("n1");
    await n1.stop();
    copy("-a", n1.dataDir, `${n1.dataDir}.saved`);
    await n1.start();
    await change();
    await n1.stop();
    rmSync(n1.dataDir, { recursive: true });
    renameSync(`${n1.dataDir}.saved`, n1.dataDir);
    await n1.start();
  }

  test.for(["at once", "after another resize"])(
    "the log loses a resize: the VM gets its real disks %s",
    async (when) => {
      await create("--volume data=8");
      await loseEntriesOf(async () => {
        await must("vm resize db --volume root --disk 16");
        await write("newer", 16 + 12, "n1");
      });
      if (when !== "at once") await must("vm resize db --volume root --disk 20");
      await must("vm start db", ...waits);
      await stop();
      await must("vm resize db --volume root --disk 24");
      await must("vm start db", ...waits);
      expect([await hasItsFirstDisk(), textAt(diskOn("n1"), 28)]).toEqual([true, "newer"]);
      expect((await give("events")).stdout).toContain("it gets the disks that its file has");
    },
  );

  test("an enlarged file is noticed at rest, stays as it is, and the advice leads to a working VM", async () => {
    await create("--volume data=8");
    await must("snapshot create db before");
    truncateSync(diskOn("n1"), 40 * mib);
    await isNamed(/another program has enlarged the disk/);
    expect((await give("vm backup db", join(run.directory, "none.vmbackup"))).stderr).toContain("has enlarged");
    await must("vm resize db --volume root --disk 20");
    const before = readFileSync(diskOn("n1"));
    const { stderr } = await give("vm start db", ...waits);
    expect(readFileSync(diskOn("n1")).equals(before)).toBe(true);
    expect((await give("vm status db")).stdout).toMatch(/^enlarged .*`blixard vm resize db/m);
    await follow(stderr, "vm resize");
    await must("vm start db", ...waits);
    expect(await hasItsFirstDisk()).toBe(true);
    for (const text of [(await give("vm status db")).stdout, (await give("cluster health --members")).stderr]) {
      expect(text).toContain("the VM has the new space now");
      expect(text).not.toMatch(/vm resize|damage/);
    }

    // An enlarged snapshot is restored without what was appended.
    await stop();
    truncateSync(snapshotsOn("n1")[0]!, 40 * mib);
    await must("snapshot restore db before --yes");
    await must("vm start db", ...waits);
    expect(await hasItsFirstDisk()).toBe(true);
  });

  test("an enlarged file with data that no disk can take becomes a snapshot, if the operator accepts that", async () => {
    await create("--volume data=8");
    await must("vm resize db --volume root --disk 20");
    truncateSync(diskOn("n1"), 36 * mib);
    writeAt(diskOn("n1"), 30 * mib, "alien");
    await follow((await give("vm start db", ...waits)).stderr, "vm start");
    await until(async () => (await vm()).observed === "running", "the VM runs");
    expect([await hasItsFirstDisk(), ...snapshotsOn("n1").map((path) => textAt(path, 30))]).toEqual([true, "alien"]);
  });
});

describe.skipIf(lacksQemu || former.missing !== undefined)("with release 0.5.0", () => {
  const old = { ...steadyVms, program: former.directory ?? "" };
  const switchTo = async (options: object): Promise<void> => {
    cluster.node("n1").launchOptions = options;
    await cluster.node("n1").restart();
  };
  beforeAll(() => begin(1, ["n1"], old));

  test("its backup of an enlarged file can be restored, as a new VM and in place", async () => {
    await create("--volume data=8");
    truncateSync(diskOn("n1"), 40 * mib);
    writeAt(diskOn("n1"), 30 * mib, "later");
    const file = join(run.directory, "enlarged.vmbackup");
    const options = { program: old.program, environment: { BLIXARD_ADDR: cluster.any.address } };
    succeeded(await blixard(["vm", "backup", "db", file], options));
    await switchTo(steadyVms);
    const restored = (await must("vm restore", file, "--name", "again", "--start", ...waits)).vm;
    expect([await hasItsFirstDisk("again"), textAt(diskOn("n1", restored.uuid), 30)]).toEqual([true, "later"]);
    await must("vm restore", file, "--in-place", "--yes", "--start", ...waits);
    expect([await hasItsFirstDisk(), textAt(diskOn("n1"), 30)]).toEqual([true, "later"]);
  });
});

describe.skipIf(lacksQemu)("with a replica", () => {
  // The VM is on n2, and its replica on n3.
  beforeAll(() => begin(3, ["n2", "n3"], { flags: shortLeases().flags }));

  async function createWithReplica(flags = ""): Promise<void> {
    await cluster.revive();
    await cluster.workersAreHealthy();
    await create(`--replicas 2${flags}`, "n2");
    await isInSync();
  }

  async function loseOwner(): Promise<void> {
    await turnOff(cluster.node("n2"));
    await until(async () => (await must("worker status n2")).health === "failed", "n2 has failed");
  }

  test.for(["backup", "snapshot"])("the restore of a %s over a missing file keeps the replica", async (kind) => {
    await createWithReplica();
    const file = join(run.directory, "night.vmbackup");
    await (kind === "backup" ? must("vm backup db", file) : must("snapshot create db night"));
    await write("newer", 6, "n2", "n3");
    rmSync(diskOn("n2"));
    const restore = kind === "backup" ? `vm restore ${file} --in-place --yes` : "snapshot restore db night --yes";
    const { stdout, stderr } = succeeded(await give(restore));
    expect(stdout + stderr).toContain("its former file was missing, so no snapshot has it");
    await until(() => readFileSync(diskOn("n2")).equals(readFileSync(diskOn("n3"))), "the replica is filled again");
    expect(snapshotsOn("n3").map((path) => textAt(path, 6))).toEqual(["newer"]);
  });

  async function saveAndWrite(): Promise<() => void> {
    const saved = `${directoryOn("n2")}.saved`;
    copy("-a", directoryOn("n2"), saved);
    await write("newer", 6, "n2", "n3");
    return () => {
      renameSync(directoryOn("n2"), `${saved}.lost`);
      renameSync(saved, directoryOn("n2"));
    };
  }

  test("the pool of a stopped VM goes back: the patrol names that, and no command gives up the replica", async () => {
    await createWithReplica();
    (await saveAndWrite())();
    expect((await give("vm set db --replicas 1")).stderr).toContain("may be the only good one");
    await isNamed(/went back in time/);
    expect((await vm()).secondCopy.state).toBe("in-sync");
  });

  test("the pool goes back after `volume forget`: the worker of the copy asks again, and keeps it", async () => {
    await createWithReplica();
    const rollBack = await saveAndWrite();
    await must("vm set db --replicas 1");
    await cluster.node("n3").stop();
    await must("volume forget db n3 --yes");
    rollBack();
    await cluster.node("n3").start();
    await until(async () => /n3 +only/.test((await give("volume list")).stdout), "the copy is recorded again");
    expect((await give("volume forget db n3 --yes")).stderr).toContain("may be the only good one");
    expect(textAt(diskOn("n3"), 6)).toBe("newer");
  });

  async function overwriteReplica(): Promise<() => void> {
    const saved = join(run.directory, "monday.raw");
    copy(diskOn("n3"), saved);
    await write("newer", 6, "n2", "n3");
    return () => void copy(saved, diskOn("n3"));
  }

  test("the patrol repairs an overwritten replica, and finds a touched one equal", async () => {
    await createWithReplica();
    await until(() => stampOn("n3").includes("isSealed"), "the replica is at rest");
    const before = stampOn("n3");
    touch(diskOn("n3"));
    await until(() => stampOn("n3") !== before, "the replica has a new stamp");
    expect([(await vm()).damages, snapshotsOn("n3")]).toEqual([undefined, []]);
    (await overwriteReplica())();
    await isNamed(/another program has changed/);
    await until(() => textAt(diskOn("n3"), 6) === "newer", "the replica is filled again");
  });

  test.for(["the patrol", "the start"])(
    "no VM starts by itself from a replica that %s finds in doubt",
    async (finder) => {
      await createWithReplica();
      const overwrite = await overwriteReplica();
      await loseOwner();
      overwrite();
      if (finder === "the patrol")
        await until(async () => (await vm()).secondCopy.state === "behind", "it is excluded");
      await must("vm start db");
      await isNamed(/no comparison has shown that it still has the data/);
      await isNamed(/--accept-data-loss/);
      expect((await vm()).observed).not.toMatch(/starting|running/);
      await must("vm start db --accept-data-loss", ...waits);
      expect(await vm()).toMatchObject({ ownerName: "n3", observed: "running", damages: [{ kind: "unverified" }] });
      await cluster.revive();
      const files = () => [diskOn("n2"), ...snapshotsOn("n2")].map((path) => textAt(path, 6));
      if (finder === "the start") await isInSync();
      expect(files()).toContain("newer");
    },
  );

  /**
   * Leaves the files as a power cut and the replay of ZFS do: the note is of another boot, and the time is new. That
   * time is no evidence on any file system, because the boot seems to precede the note, as with a wrong clock.
   */
  function cutPower(name: string): void {
    const path = join(directoryOn(name), "disk.raw.stamp.json");
    const note = JSON.parse(readFileSync(path, "utf8"));
    writeFileSync(path, JSON.stringify({ ...note, file: { ...note.file, boot: "former" } }));
    touch(diskOn(name));
  }

  test("a new time after a power cut is no damage, and does not delay a failover", async () => {
    await createWithReplica();
    await must("vm start db", ...waits);
    await turnOff(cluster.node("n3"));
    await until(async () => (await vm()).secondCopy.state === "behind", "the replica is excluded");
    cutPower("n3");
    await cluster.revive();
    await isInSync();
    await Promise.all(["n2", "n3"].map((name) => turnOff(cluster.node(name))));
    for (const name of ["n2", "n3"]) cutPower(name);
    await cluster.node("n3").start();
    const runsOnN3 = async () => (await vm()).ownerName === "n3" && (await vm()).observed === "running";
    await until(runsOnN3, "the VM has failed over");
    await cluster.revive();
    await isInSync();
    expect([(await vm()).damages, snapshotsOn("n2"), snapshotsOn("n3")]).toEqual([undefined, [], []]);
  });

  test.for([
    { differing: 1, kept: [] },
    { differing: 6, kept: ["newer"] },
  ])("after a replay, $differing of 8 MiB differ: the replica is kept as $kept", async ({ differing, kept }) => {
    await createWithReplica(" --failover never");
    await must("vm start db", ...waits);
    await isInSync();
    for (const name of ["n2", "n3"]) writeAt(diskOn(name), 6 * mib, "newer");
    await until(() => JSON.parse(stampOn("n2")).stamp.tick > 0, "the stamp has advanced under the guest");
    await turnOff(cluster.node("n2"));
    for (let at = 7 - differing; at < 7; at += 1) writeAt(diskOn("n2"), at * mib, "older");
    cutPower("n2");
    await cluster.revive();
    await must("vm start db", ...waits);
    await until(() => textAt(diskOn("n3"), 6) === "older", "the replica is filled again");
    expect(snapshotsOn("n3").map((path) => textAt(path, 6))).toEqual(kept);
    expect((await vm()).damages?.length ?? 0).toBe(kept.length);
  });

  test("the server of an excluded replica notes its closing time, so a later write is named and kept", async () => {
    await createWithReplica();
    await must("vm start db", ...waits);
    const n3 = cluster.node("n3");
    for (const isWritten of [false, true]) {
      await isInSync();
      await n3.stop();
      const entry = join(n3.dataDir, "vms", uuid, "users/server-1");
      await until(async () => (await vm()).secondCopy.state === "behind", "the replica is excluded");
      await until(() => readFileSync(entry, "utf8").includes(uuid), "its server has ended");
      if (isWritten) writeAt(diskOn("n3"), 6 * mib, "other");
      await n3.start();
      await isInSync();
      expect(snapshotsOn("n3").map((path) => textAt(path, 6))).toEqual(isWritten ? ["other"] : []);
      expect((await vm()).damages?.length ?? 0).toBe(Number(isWritten));
    }
    expect(textAt(diskOn("n3"), 6)).not.toBe("other");
  });

  test("a live migration keeps an older copy that another program has written", async () => {
    await createWithReplica();
    await must("vm set db --replicas 1");
    await until(async () => (await vm()).secondCopy === undefined, "the replica is an older copy");
    writeAt(diskOn("n3"), 6 * mib, "other");
    await must("vm start db", ...waits);
    await must("vm migrate db --to n3 --live", ...waits);
    expect(snapshotsOn("n3").map((path) => textAt(path, 6))).toEqual(["other"]);
  });

  test("`vm delete` is refused while a file of the VM has the stamp of another one", async () => {
    await createWithReplica();
    const flags = "--image marked --memory 16 --offline --storage fast --node n2";
    const web = (await must(`vm create web ${flags}`, ...waits)).vm.uuid;
    await must("vm kill web", ...waits);
    for (const name of ["n2", "n3"]) {
      const files = [diskOn(name), `${diskOn(name)}.stamp.json`];
      copy("-a", diskOn("n2", web), `${diskOn("n2", web)}.stamp.json`, directoryOn(name));
      expect((await give("vm delete db --yes")).stderr).toContain(`its disk on ${name} has the stamp of VM web`);
      for (const file of files) rmSync(file);
    }
    await must("vm delete db --yes", ...waits);
  });

  test("many requests for the status at once do not block the pool", async () => {
    await createWithReplica();
    const n2 = cluster.node("n2");
    await Promise.all(Array.from({ length: 40 }, () => n2.ask((client) => client.vm.get({ name: "db" }))));
    await must("vm start db --wait --timeout 2m");
  });

  test("chmod and chown cost no comparison", async () => {
    await createWithReplica();
    await write("newer", 6, "n2", "n3");
    await until(() => existsSync(join(cluster.node("n2").dataDir, "vms", uuid, "equal.json")), "the files are equal");
    for (const disk of ["n2", "n3"].map((name) => diskOn(name))) {
      chmodSync(disk, statSync(disk).mode);
      chownSync(disk, statSync(disk).uid, statSync(disk).gid);
    }
    const exclusions = async () => (await give("events --limit 1000")).stdout.split("copy-excluded").length;
    const before = await exclusions();
    await must("vm start db", ...waits);
    expect(await exclusions()).toBe(before);
  });

  test("a start that waits for a comparison says so, with its progress", async () => {
    await createWithReplica(" --disk 600");
    await must("vm start db", ...waits);
    for (const name of ["n2", "n3"]) writeAt(diskOn(name), 8 * mib, "x".repeat(500 * mib));
    await stop();
    touch(diskOn("n2"));
    await must("vm start db");
    let isShown = false;
    while (!isShown && (await vm()).observed !== "running")
      isShown = /comparing its disk with the copy on n3, \d+ %/.test((await give("vm status db")).stdout);
    expect(isShown).toBe(true);
    await until(async () => (await vm()).observed === "running", "the VM runs");
    expect([(await vm()).damages, snapshotsOn("n3")]).toEqual([undefined, []]);
  });

  test("the traces have the steps of the gate, and are accepted", async () => {
    await must("vm delete db --yes", ...waits);
    succeeded(await cluster.verifyTraces());
    const { traces } = cluster.node("n3");
    const lines = execFileSync("sh", ["-c", 'zcat -f "$0"/trace-* | grep DestroyData', traces], { encoding: "utf8" });
    for (const ground of ["superseded", "kept", "discarded"]) expect(lines).toContain(`"ground":"${ground}"`);
  });
});
