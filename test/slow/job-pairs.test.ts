/**
 * All ordered pairs of commands for one VM with real QEMU (row W17). The second command begins when the job of the
 * first is visible. Each may be refused, but no write of the guest is lost, what succeeds has happened, and nothing is
 * left.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { vmJson } from "../../src/cli/views/vms/vm-view.ts";
import { continues, type Journal, journalDisk, journalOn } from "../system/support/boot-disk.ts";
import { type Cluster, steadyVms } from "../system/support/cluster.ts";
import { eventually } from "../system/support/eventually.ts";
import { diskOf, mib } from "../system/support/marked-disk.ts";
import { endProcessesIn } from "../system/support/own-processes.ts";
import type { Json, Outcome } from "../system/support/program.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";
import { useRun } from "../system/support/run.ts";

const run = useRun();
const limitMs = 120_000;
const data = Buffer.alloc(2 * mib, createHash("sha512").update("the data of the guest").digest());
const canMount = process.getuid?.() === 0 && spawnSync("losetup", ["--find"]).status === 0;
const missing = missingForQemu("qemu-nbd", "mkfs.ext4", "mkfs.btrfs") ?? (canMount ? null : "root and loop devices");

/** A running VM has one copy, so that a live migration sends its disk. A stopped one has two, which must agree. */
const commandsOf = {
  running: ["backup", "snapshot", "resize", "live", "cold", "restart", "delete"],
  stopped: ["backup", "snapshot", "resize", "rollback", "restore", "cold", "start", "delete"],
} as const;
type State = keyof typeof commandsOf;
type Command = (typeof commandsOf)[State][number];

/** Returns the journal disk with a guest that sleeps nine ticks in each round. With one, it takes much of a core. */
function calmDisk(): Buffer {
  const disk = journalDisk();
  const jump = (from: number, to: number): void => {
    disk[from] = 0xe9;
    disk.writeInt16LE(to - from - 3, from + 1);
  };
  const pause = disk.indexOf(Buffer.from("f4ebe6", "hex"));
  jump(pause, 0x100);
  disk.fill(0xf4, 0x100, 0x109);
  jump(0x109, pause + 3 - 0x1a);
  return disk;
}

/** Returns the journal of a disk whose data is intact. */
function journalIn(path: string): Journal {
  const disk = readFileSync(path);
  expect(disk.subarray(mib, mib + data.length).equals(data), `the data in ${path}`).toBe(true);
  return journalOn(disk);
}

describe.skipIf(missing !== null).each(["ext4", "btrfs"])("on %s", (fileSystem) => {
  const mounted = join(run.directory, fileSystem);
  const jobsSeen = new Set<string>();
  const refusalsSeen = new Set<string>();
  let cluster: Cluster;

  const give = (line: string) => cluster.any.cli([...line.split(" "), "--timeout", "180s"]);
  const must = (line: string) => cluster.any.json([...line.split(" "), "--timeout", "180s"]);
  const pathOf = ({ ownerName, uuid }: { ownerName: string; uuid: string }) => diskOf(cluster.node(ownerName), uuid);
  const directories = () => cluster.nodes.flatMap(({ dataDir }) => filesIn(join(dataDir, "vms")));
  const filesIn = (path: string): string[] => (existsSync(path) ? readdirSync(path).map((one) => join(path, one)) : []);

  async function vmWithJobs(name: string): Promise<Json> {
    // An error would close the connection, which all rows share.
    const absent = (error: { code: string }) => (error.code === "NOT_FOUND" ? { vm: null } : Promise.reject(error));
    const { vm } = await cluster.any.ask((client) => client.vm.get({ name, read: { consistent: true } }).catch(absent));
    return vm === null ? null : { ...vmJson(vm), jobs: vm.jobs };
  }

  beforeAll(async () => {
    mkdirSync(mounted);
    const script = `truncate -s 3G ${fileSystem}.image; mkfs.${fileSystem} -q ${fileSystem}.image; mount -o loop ${fileSystem}.image ${fileSystem}`;
    execFileSync("sh", ["-ec", script], { cwd: run.directory, stdio: "pipe" });
    cluster = await run.cluster(0);
    for (const name of ["n1", "n2"]) {
      const node = await cluster.make(name, join(mounted, name));
      node.launchOptions = steadyVms;
      await node.start();
      await (name === "n1" ? node.json(["cluster", "init"]) : cluster.join(node));
    }
    await must("cluster wait --formed 2 --leader");
    await cluster.work("--cpus", "32", "--memory", "1024", "--disk", "1024");
    const image = join(run.directory, "journal.raw");
    writeFileSync(image, Buffer.concat([calmDisk(), data]));
    await must(`image import ${image} --name journal --memory 16 --ready login:`);
  }, limitMs);

  afterAll(async () => {
    try {
      await cluster.verifyTraces();
    } finally {
      await endProcessesIn(mounted);
      execFileSync("umount", ["--lazy", mounted]);
      // Its traces were on the file system.
      run.isVerified = false;
    }
  }, 600_000);

  /** Plays the pairs that begin with one command, on a VM of their own. */
  async function playRow(state: State, command: Command): Promise<void> {
    const db = `${state}-${command}`;
    const copy = `${db}-copy`;
    const target = join(run.directory, `${fileSystem}-${db}`);
    const base = `${target}.vmbackup`;
    const status = (name = db) => vmWithJobs(name);
    let present: { uuid: string; base: Journal } | null = null;
    let count = 0;
    mkdirSync(target);
    for (const second of commandsOf[state]) await play([command, second]);
    await deleteVm();

    async function deleteVm(): Promise<void> {
      if ((await status()) !== null) await give(`vm delete ${db} --yes`);
      await eventually(async () => (await status()) === null, limitMs, "the VM is deleted");
      const isOwn = (directory: string): boolean => present !== null && directory.includes(present.uuid);
      await eventually(() => !directories().some(isOwn), limitMs, "the workers have no file of it");
      present = null;
    }

    /** Waits until the VM does what it should and no job runs. */
    function settled() {
      const isSettled = async () => {
        const vm = await vmWithJobs(db);
        expect(vm).toMatchObject({ observed: vm.desired, jobs: [] });
        expect([vm.moving, vm.secondCopy?.state ?? "in-sync"]).toEqual([undefined, "in-sync"]);
        return vm;
      };
      return eventually(isSettled, limitMs, "the VM has settled");
    }

    async function prepare(): Promise<Journal> {
      if (present === null) {
        const flags = `--memory 16 --disk 4 --offline --boot-deadline 3m --stop-timeout 1s`;
        const { vm } = await must(
          `vm create ${db} --image journal ${flags} --replicas ${state === "running" ? 1 : 2} --wait`,
        );
        if (state === "stopped")
          for (const line of [
            `vm kill ${db} --wait`,
            `snapshot create ${db} base`,
            `vm backup ${db} ${base} --replace`,
          ])
            await must(line);
        present = { uuid: vm.uuid, base: journalIn(pathOf(await settled())) };
      }
      if (state === "running") return journalIn(pathOf(await settled()));
      // A restore must be visible, so the guest must have booted since the snapshot.
      const needsBoot = journalIn(pathOf(await settled())).length === present.base.length;
      if (needsBoot) await must(`vm start ${db} --wait`);
      if ((await settled()).desired !== "stopped") await must(`vm kill ${db} --wait`);
      return journalIn(pathOf(await settled()));
    }

    function lineOf(command: Command, id: string, vm: { ownerName: string; diskMib: number }, index: number): string {
      const other = vm.ownerName === "n1" ? "n2" : "n1";
      return {
        backup: `vm backup ${db} ${join(target, id)}.vmbackup`,
        snapshot: `snapshot create ${db} ${id}`,
        resize: `vm resize ${db} --disk ${vm.diskMib + index}`,
        rollback: `snapshot restore ${db} base --yes`,
        restore: `vm restore ${base} --in-place --yes`,
        live: `vm migrate ${db} --to ${other} --live --wait`,
        cold: `vm migrate ${db} --to ${other} --wait`,
        restart: `vm restart ${db} --force --wait`,
        start: `vm start ${db} --wait`,
        delete: `vm delete ${db} --yes`,
      }[command];
    }

    /** Returns when a job or a move of the VM is visible, or the command has ended. */
    async function begun(command: Promise<Outcome>): Promise<void> {
      let hasEnded = false;
      void command.finally(() => (hasEnded = true));
      for (const isOver = () => hasEnded; !isOver();) {
        const vm = await status();
        for (const { kind, user } of vm?.jobs ?? []) jobsSeen.add(user === "" ? kind : `${kind} by ${user}`);
        if (vm === null || vm.jobs.length > 0 || vm.moving === true) return;
      }
    }

    /** Restores a backup, or clones a snapshot, and returns its journal. */
    async function journalOfCopy(line: string): Promise<Journal> {
      await must(line);
      const journal = journalIn(pathOf(await cluster.vm(copy)));
      await must(`vm delete ${copy} --yes`);
      await eventually(async () => (await status(copy)) === null, limitMs, "the copy is deleted");
      return journal;
    }

    async function play(pair: readonly [Command, Command]): Promise<void> {
      const before = await prepare();
      const vm = await cluster.vm(db);
      const ids = pair.map(() => `s${++count}`);
      const first = give(lineOf(pair[0], ids[0]!, vm, 1));
      await begun(first);
      const outcomes = await Promise.all([first, give(lineOf(pair[1], ids[1]!, vm, 2))]);
      const story = outcomes.map(({ command, status, stderr }) => `${command}: ${status} ${stderr}`).join("\n");
      const succeeded = (...commands: Command[]): string[] =>
        ids.filter((_, at) => commands.includes(pair[at]!) && outcomes[at]!.status === 0);
      for (const [, job] of story.matchAll(/busy with another job: ([\w ]+)/g)) refusalsSeen.add(job!);
      expect(story, story).not.toMatch(/code +(?:INTERNAL|TIMEOUT|OUTCOME_UNKNOWN|UNREACHABLE)|QEMU has not ended/);
      expect(succeeded(...pair), story).not.toEqual([]);
      expect(readdirSync(target).sort(), story).toEqual(
        succeeded("backup")
          .map((id) => `${id}.vmbackup`)
          .sort(),
      );

      const isRestored = succeeded("rollback", "restore").length > 0;
      const isDeleted = succeeded("delete").length > 0;
      const after = isDeleted ? await deleteVm() : await settled();
      const copies = succeeded("backup").map((id) => `vm restore ${join(target, id)}.vmbackup --name ${copy}`);
      if (!isDeleted) copies.push(...succeeded("snapshot").map((id) => `vm clone ${db} ${copy} --snapshot ${id}`));
      for (const line of copies)
        expect(continues(await journalOfCopy(line), isRestored ? present!.base : before), `${story}\n${line}`).toBe(
          true,
        );
      for (const file of filesIn(target)) rmSync(file);
      if (isDeleted) return;

      const path = pathOf(after);
      const journal = journalIn(path);
      expect([continues(journal, present!.base), continues(journal, before)], story).toEqual([true, !isRestored]);
      if (after.observed === "running") {
        await eventually(() => !continues(journal, journalIn(path)), limitMs, "the guest goes on writing");
        await eventually(() => statSync(path).size === after.diskMib * mib, limitMs, "the disk has its size");
      } else {
        const boots = (one: Journal) => one.map(({ boot }) => boot);
        expect(boots(journalIn(diskOf(cluster.node(after.secondCopy.worker), after.uuid))), story).toEqual(
          boots(journal),
        );
      }
      await expectNothingLeft(after.uuid, story);
      for (const { snapshot } of (await must(`snapshot list ${db}`)).snapshots)
        if (snapshot !== "base") await must(`snapshot delete ${db} ${snapshot} --yes`);
    }

    async function expectNothingLeft(uuid: string, story: string): Promise<void> {
      const isClean = (): boolean => {
        const files = cluster.nodes.flatMap((node) => {
          const directory = dirname(diskOf(node, uuid));
          return [...filesIn(directory), ...filesIn(join(directory, "snapshots"))].map((file) =>
            file.slice(mounted.length),
          );
        });
        // `lease.new` is no draft: it stays beside `lease` (`src/drivers/run-directory.ts`).
        const temporary = /held|mirror|memory|incoming|\.part|\.tmp|(?<!\/lease)\.new|\/\./;
        expect(files.filter((file) => temporary.test(file))).toEqual([]);
        return true;
      };
      await eventually(isClean, limitMs, `nothing is left of ${story}`);
    }
  }

  // A backup waits 10 s for the agent that these guests lack, so several rows run at the same time.
  const rows = (["running", "stopped"] as const).flatMap((state) =>
    commandsOf[state].map((one) => [state, one] as const),
  );
  test.concurrent.for(rows)("%s: %s, then each command", { timeout: 1_800_000 }, (row) => playRow(...row));

  test("the workers have no file left, and the status and the refusals have named jobs", async () => {
    await eventually(() => (expect(directories()).toEqual([]), true), limitMs, "the workers have no file");
    const user = "by a local administrator";
    expect([...jobsSeen]).toEqual(expect.arrayContaining([`backup ${user}`, `snapshot ${user}`, `restore ${user}`]));
    expect([...refusalsSeen]).toEqual(expect.arrayContaining([`backup or clone ${user}`, `restore ${user}`]));
  });
});
