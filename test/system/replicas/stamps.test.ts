/**
 * Files and pools that go back in time, or are other ones, under real guests (row D2). This is a sample of
 * `test/proofs/simulation/stamp-table.ts`. The guests count in their second sector, so each moment of a disk differs.
 */

import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { journalDisk, journalOn } from "../support/boot-disk.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { waits, writeAt } from "../support/marked-disk.ts";
import { endProcessesIn } from "../support/own-processes.ts";
import { filesIn, poolPath } from "../support/pool-files.ts";
import type { Json } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
let cluster: Cluster;
let uuid: string;
const saved = join(run.directory, "saved");

const give = (line: string, ...more: string[]) => cluster.node("n1").cli([...line.split(" "), ...more]);
const must = (line: string, ...more: string[]) => cluster.node("n1").json([...line.split(" "), ...more]);
const until = (holds: () => boolean | Promise<boolean>, what: string) => eventually(holds, 120_000, what);
const vm = (): Promise<Json> => cluster.vm("db", cluster.node("n1"));
const copy = (...args: string[]) => execFileSync("cp", args);

const directoryOn = (name: string): string => filesIn(join(run.directory, `pool-${name}`), cluster.node(name), uuid);
const diskOn = (name: string): string => join(directoryOn(name), "disk.raw");
const roundsIn = (path: string): number => journalOn(readFileSync(path)).reduce((sum, { rounds }) => sum + rounds, 0);
const snapshotsOn = (name: string): readonly string[] => {
  const folder = join(directoryOn(name), "snapshots");
  return (existsSync(folder) ? readdirSync(folder) : [])
    .filter((it) => it.endsWith(".raw"))
    .map((it) => join(folder, it));
};

async function create(replicas = 2): Promise<void> {
  const { vms } = await must("vm list --consistent");
  if (vms.length > 0) await must("vm delete db --yes", ...waits);
  const flags = "--image counting --memory 16 --disk 2 --offline --node n1 --boot-deadline 3m --storage fast";
  uuid = (await must(`vm create db ${flags} --replicas ${replicas}`, ...waits)).vm.uuid;
}

/** Saves what a worker has of the running VM, and lets the guest write on. */
async function save(name: string): Promise<void> {
  rmSync(saved, { recursive: true, force: true });
  copy("-a", directoryOn(name), saved);
  const rounds = roundsIn(join(saved, "disk.raw"));
  await until(() => roundsIn(diskOn("n1")) > rounds + 3, "the guest has written more");
}

function rollBack(name: string): void {
  renameSync(directoryOn(name), join(run.directory, `former-${name}-${uuid}`));
  renameSync(saved, directoryOn(name));
}

/** Returns the last count of the guest. */
async function stop(): Promise<number> {
  await must("vm kill db", ...waits);
  return roundsIn(diskOn((await vm()).ownerName));
}

async function expectNamed(worker: string, kind: string, text: RegExp): Promise<void> {
  await until(async () => (await vm()).damages !== undefined, "the damage is recorded");
  expect((await vm()).damages[0]).toMatchObject({ worker, kind, detail: expect.stringMatching(text) });
  expect((await give("vm status db")).stdout).toMatch(text);
  const finding = kind === "unverified" ? "could not be verified" : "was found damaged";
  expect((await give("cluster health --members")).stderr).toContain(`a disk of VM db ${finding}`);
  const isIncident = ({ kind: found, text: said }: Json): boolean => found === "disk-damaged" && text.test(said);
  await until(async () => (await must("notify list")).incidents.some(isIncident), "the incident has begun");
}

async function expectEqualCopies(): Promise<void> {
  await until(async () => (await vm()).secondCopy.state === "in-sync", "the copy is in sync");
  await must("vm pause db", ...waits);
  expect(readFileSync(diskOn("n1")).equals(readFileSync(diskOn("n2")))).toBe(true);
}

describe.skipIf(missingForQemu("qemu-nbd") !== null)("stamps", () => {
  beforeAll(async () => {
    cluster = await run.cluster(3, steadyVms);
    for (const name of ["n1", "n2"]) {
      await cluster.node(name).json(["worker", "register", "--cpus", "8", "--memory", "1024", "--disk", "1024"]);
      await must(`pool add fast ${poolPath(run.directory, `pool-${name}`)} --node ${name}`);
    }
    // Incidents need a target. Nothing answers at this address.
    await must(`notify add ops --webhook http://${(await cluster.make("nobody")).address}/`);
    writeFileSync(join(run.directory, "counting.raw"), journalDisk());
    await must(`image import ${join(run.directory, "counting.raw")} --name counting --memory 16`);
  });

  test("a copy whose former disk comes back is not in sync, and no move starts from it", async () => {
    await create();
    await save("n2");
    const rounds = await stop();
    rollBack("n2");
    await must("vm migrate db --to n2", ...waits);
    expect(roundsIn(diskOn("n2"))).toBeGreaterThanOrEqual(rounds);
    await expectNamed("n2", "outdated", /went back in time/);
    await must("vm start db", ...waits);
    await expectEqualCopies();
  });

  test("a copy that goes back while nothing uses it is noticed, and filled again", async () => {
    await create();
    await save("n2");
    await stop();
    rollBack("n2");
    await expectNamed("n2", "outdated", /went back in time/);
    await until(() => readFileSync(diskOn("n1")).equals(readFileSync(diskOn("n2"))), "the copy is repaired");
    expect(snapshotsOn("n2")).toEqual([]);
  });

  test("a copy that goes back to an earlier moment of the run is compared whole", async () => {
    await create();
    await save("n2");
    const tickOf = (directory: string): number =>
      JSON.parse(readFileSync(join(directory, "disk.raw.stamp.json"), "utf8")).stamp.tick;
    await until(() => tickOf(directoryOn("n2")) > tickOf(saved) + 2, "the run has gone on");
    // This stands for a block that the guest has written only before the minutes that QEMU remembers.
    writeAt(join(saved, "disk.raw"), 1_500_000, "an earlier content");
    const n2 = cluster.node("n2");
    await n2.kill9();
    await endProcessesIn(n2.dataDir);
    await until(async () => (await vm()).secondCopy.state === "behind", "the copy is excluded");
    rollBack("n2");
    await n2.start();
    await expectEqualCopies();
    await expectNamed("n2", "outdated", /went back in time/);
  });

  test("another file in the place of a copy that is behind is named, and kept", async () => {
    await create();
    const n2 = cluster.node("n2");
    await n2.kill9();
    await endProcessesIn(n2.dataDir);
    await until(async () => (await vm()).secondCopy.state === "behind", "the copy is excluded");
    await until(() => Date.now() - statSync(diskOn("n2")).mtimeMs > 3_000, "a new time is not that of the run");
    const other = `${diskOn("n2")}.tmp`;
    copy(diskOn("n2"), other);
    writeAt(other, 1_500_000, "another content");
    renameSync(other, diskOn("n2"));
    await n2.start();
    await expectEqualCopies();
    await expectNamed("n2", "unverified", /copied or replaced the disk/);
    expect(snapshotsOn("n2").map((path) => readFileSync(path).includes("another content"))).toEqual([true]);
  });

  const older = join(saved, "disk.raw");
  const replacements: Record<string, (disk: string) => void> = {
    "cp -a and mv": (disk) => (copy("-a", older, `${disk}.tmp`), renameSync(`${disk}.tmp`, disk)),
    "cp and mv": (disk) => (copy(older, `${disk}.tmp`), renameSync(`${disk}.tmp`, disk)),
    "cp -p in place": (disk) => copy("-p", older, disk),
  };

  test.for(Object.entries(replacements))(
    "an older file replaces the disk by %s: the copy is kept",
    async ([, replace]) => {
      await create();
      await save("n1");
      await stop();
      const rounds = roundsIn(diskOn("n2"));
      replace(diskOn("n1"));
      await must("vm start db", ...waits);
      await expectNamed("n1", "changed", /while the VM was stopped; the second copy becomes a snapshot/);
      await expectEqualCopies();
      expect(snapshotsOn("n2").map(roundsIn)).toEqual([rounds]);
    },
  );

  test("files that were only copied, or moved to another pool, cost no snapshot and no alarm", async () => {
    await create();
    await must("vm pause db", ...waits);
    await stop();
    for (const disk of ["n1", "n2"].map(diskOn)) {
      copy(disk, `${disk}.tmp`);
      renameSync(`${disk}.tmp`, disk);
    }
    await must("vm start db", ...waits);
    await expectEqualCopies();
    expect([...snapshotsOn("n1"), ...snapshotsOn("n2")]).toEqual([]);
    await stop();
    await must("vm migrate db --storage default", ...waits);
    await must("vm start db", ...waits);
    await until(async () => (await vm()).secondCopy.state === "in-sync", "the copy is in sync");
    expect((await vm()).damages).toBeUndefined();
  });

  test("the pool of the VM goes back: no backup is made of it, and the VM starts from its copy", async () => {
    await create();
    await save("n1");
    await stop();
    const rounds = roundsIn(diskOn("n2"));
    rollBack("n1");
    expect((await give("vm backup db", join(run.directory, "db.vmbackup"))).stderr).toMatch(/went back in time/);
    await must("vm start db", ...waits);
    await until(async () => (await vm()).ownerName === "n2" && (await vm()).observed === "running", "db runs on n2");
    expect(roundsIn(diskOn("n2"))).toBeGreaterThanOrEqual(rounds);
    await expectNamed("n1", "outdated", /went back in time/);
    await expectEqualCopies();
  });

  test("a rollback to a snapshot keeps the copy if the pool of the VM went back before", async () => {
    await create();
    await must("snapshot create db one");
    await save("n1");
    await stop();
    const rounds = roundsIn(diskOn("n2"));
    rollBack("n1");
    await must("snapshot restore db one --yes");
    await until(() => readFileSync(diskOn("n1")).equals(readFileSync(diskOn("n2"))), "the copy is filled again");
    expect(snapshotsOn("n2").map(roundsIn)).toEqual([rounds]);
  });

  test("a copy without its stamp is kept before it is filled again", async () => {
    await create();
    await stop();
    const rounds = roundsIn(diskOn("n2"));
    rmSync(join(directoryOn("n2"), "disk.raw.stamp.json"));
    await must("vm start db", ...waits);
    await expectNamed("n2", "foreign", /has no stamp/);
    await expectEqualCopies();
    expect(snapshotsOn("n2").map(roundsIn)).toEqual([rounds]);
  });

  test("a VM whose only disk went back starts when an operator accepts that, or restores a snapshot", async () => {
    await create(1);
    await must("snapshot create db one");
    for (const repair of ["vm start db --accept-data-loss", "snapshot restore db one --yes"]) {
      await save("n1");
      await stop();
      rmSync(join(run.directory, `former-n1-${uuid}`), { recursive: true, force: true });
      rollBack("n1");
      expect((await give("vm start db", ...waits)).stderr).toMatch(/went back in time.*--accept-data-loss/s);
      if (repair.startsWith("snapshot")) await must("vm stop db", ...waits);
      await must(repair);
      await must("vm start db", ...waits);
    }
    await expectNamed("n1", "outdated", /went back in time/);
  });
});
