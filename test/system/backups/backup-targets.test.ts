/**
 * Targets that clusters share, and values that users type (row D10). The daemons and the commands run in this process.
 */

import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type Daemon, startDaemon } from "../../../src/daemon/daemon.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { bootIso } from "../support/boot-disk.ts";
import { freeAddress } from "../support/free-port.ts";
import { type Json } from "../support/program.ts";
import { removeWithProcesses } from "../support/own-processes.ts";

const root = fs.mkdtempSync(join(tmpdir(), "blixard-targets-"));
/** A time of the day in UTC that does not come during the test. */
const farOff = `--at ${new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16)} --zone UTC`;
const backupCommand = [process.execPath, join(import.meta.dirname, "../../../dist/client/backup/backup-program.js")];
let [north, south] = [] as unknown as [Daemon, Daemon];

const cli = (daemon: Daemon, line: string) => blixard(...line.split(" "), "--addr", daemon.address, "--json");

async function json(daemon: Daemon, line: string): Promise<Json> {
  const { exit, stdout, stderr } = await cli(daemon, line);
  expect(exit, `${line}: ${stderr}`).toBe(0);
  return JSON.parse(stdout);
}

async function found(name: string): Promise<Daemon> {
  const lease = { workerLeaseMs: 600_000, failoverAfterMs: 720_000 };
  const dataDir = join(root, name);
  const daemon = await startDaemon({
    name,
    listen: "127.0.0.1:0",
    dataDir,
    logLevel: "error",
    backupCommand,
    ...lease,
  });
  await json(daemon, "cluster init");
  await json(daemon, "worker register");
  return daemon;
}

/** Creates a VM and a schedule for it, and runs that once. */
async function backUp(daemon: Daemon, vm: string, schedule: string, flags = ""): Promise<Json> {
  const created = await json(daemon, `vm create ${vm} --driver process --description ${daemon.address} --no-start`);
  await json(daemon, `backup schedule ${schedule} --vms ${vm} ${farOff} --to ${root} --local${flags}`);
  await json(daemon, `backup run ${schedule} --wait`);
  return created.vm;
}

beforeAll(async () => {
  north = await found("north");
  south = await found("south");
});
afterAll(async () => {
  await Promise.all([north.stop(), south.stop()]);
  await removeWithProcesses(root);
});

test("a restore takes the VM of its own cluster, also after a new name and after its deletion", async () => {
  await backUp(north, "db", "nightly", " --cluster");
  const other = await backUp(south, "db", "nightly", " --cluster");
  const expectFrom = async ({ address }: Daemon, line: string) =>
    expect(JSON.stringify(await json(north, line))).toContain(address);
  await expectFrom(north, "vm restore db --at latest --name first");
  await expectFrom(south, `vm restore db --source ${other.uuid} --name second`);
  await json(north, "vm rename db renamed");
  await expectFrom(north, "vm restore renamed --at latest --name third");
  await json(north, "vm delete renamed --wait");
  await expectFrom(north, "vm restore db --at latest");

  const nodeFlags = ["--data-dir", join(root, "r1"), "--id", "r1", "--address", "127.0.0.1:1", "--json"];
  const restore = (...flags: string[]) =>
    blixard("cluster", "restore", "--from", `${root}/nightly`, ...nodeFlags, ...flags);
  const { clusterId } = await json(north, "node status");
  const source = `${clusterId.slice(0, 8)}-1`;
  expect(await restore()).toMatchObject({ exit: 6, stdout: expect.stringContaining(`--source ${source} (state of`) });
  expect(JSON.parse((await restore("--source", source)).stdout)).toMatchObject({ restored: { clusterId } });
});

test("neither the broken target of another schedule nor a stray file hinders a restore", async () => {
  await backUp(south, "web", "good");
  fs.symlinkSync("loop", join(root, "good", "loop"));
  fs.writeFileSync(join(root, "good", "web.2099-01-01T00-00-00Z.00000001.00000001.vmbackup"), "no backup");
  fs.writeFileSync(join(root, "broken"), "no folder");
  await json(south, `backup schedule broken --cluster ${farOff} --to ${root} --local`);
  expect(await cli(south, "vm restore web --at latest --name web2")).toMatchObject({
    exit: 0,
    stderr: expect.stringContaining("the target of schedule broken was not searched"),
  });
  expect((await cli(south, "backup list --files")).exit).toBe(1);
});

test("`latest` fails if a newer good backup cannot be read, and names the time of the older one", async () => {
  await backUp(north, "twice", "seldom");
  await delay(1_100);
  await json(north, `backup schedule often --vms twice ${farOff} --to ${root} --local`);
  await json(north, "backup run often --wait");
  fs.renameSync(join(root, "often"), join(root, "unmounted"));
  const { exit, stdout } = await cli(north, "vm restore twice --at latest --name older");
  const { message, next } = JSON.parse(stdout).error;
  expect([exit, message]).toEqual([6, expect.stringContaining("by schedule often, cannot be read here")]);
  await json(north, `vm restore twice ${/--at \S+\d/.exec(next)![0]} --name older`);
  await json(north, "vm restore twice --schedule seldom --name chosen");
  for (const at of ["1M", "3m"]) expect((await cli(north, `vm restore twice --at ${at} --name never`)).exit).toBe(2);
  for (const name of ["often", "seldom"]) await json(north, `backup remove ${name}`);
});

test("an older backup that vanishes is a failure and breaks its chain; pruning is no loss", async () => {
  await json(north, "vm create long --driver process --disk 2 --wait");
  await json(north, "vm stop long --wait");
  await json(north, `backup schedule long --vms long ${farOff} --to ${root} --local`);
  const night = async () => {
    await cli(north, "backup run long --wait");
    return (await json(north, "backup list --schedule long")).backups[0];
  };
  const names: string[] = [];
  for (let count = 0; count < 9; count++) names.push(basename((await night()).lastGood.file));
  fs.rmSync(join(root, "long", names[0]!));
  const lost = await night();
  expect(lost).toMatchObject({ state: "done", problem: "failed", why: expect.stringContaining(`such as ${names[0]}`) });
  expect((await json(north, "cluster health --members")).warnings.join()).toContain("vanished from the target");
  const { files } = await json(north, "backup list --files --schedule long");
  const broken = files.flatMap(({ file, lacks }: Json) => (lacks === names[0] ? basename(file) : []));
  expect(broken.sort()).toEqual(names.slice(1, 7).sort());
  expect(await night()).toMatchObject({ problem: null });

  for (let count = 0; count < 4; count++) await night();
  expect((await json(north, "backup prune long --keep 1 --yes")).files.length).toBeGreaterThan(0);
  expect(await night()).toMatchObject({ problem: null });
  await json(north, "backup remove long");
});

test("a schedule says what it has understood, and refuses an ambiguous zone", async () => {
  const schedule = (zone: string) => cli(south, `backup schedule typed --cluster --at 2pm --zone ${zone} --to ${root}`);
  expect(await schedule("BST")).toMatchObject({ exit: 2, stdout: expect.stringContaining("Asia/Dhaka") });
  expect((await schedule("JST")).stderr).toContain(
    `it runs at 14:00 in JST (Asia/Tokyo, UTC+09:00 at the next run), writes to ${root}/typed, and keeps all`,
  );
  await json(south, "backup remove typed");
});

test("an installer with a disk of a few MiB gets a warning", async () => {
  fs.writeFileSync(join(root, "setup.iso"), bootIso("setup"));
  await json(south, `image import ${join(root, "setup.iso")} --name setup`);
  const notes = async (size: string) => (await cli(south, `vm plan box --image setup --disk ${size}`)).stderr;
  expect(await notes("20")).toContain("warning: the disk of VM box has 20 MiB");
  expect(await notes("20GB")).toBe("20GB is read as 20480 MiB\n");
});

test("prune keeps what is newest, needed or foreign, and deletes the backups of deleted VMs on request", async () => {
  const folder = join(root, "pruned");
  const prune = async (flags: string) =>
    (await json(north, `backup prune pruned ${flags}`)).files.map(({ vm }: Json) => vm);
  await backUp(south, "shop", "pruned", " --cluster");
  const foreign = fs.readdirSync(folder);
  await backUp(north, "shop", "pruned", " --cluster");
  const { backups } = await json(north, "backup run pruned --wait");
  expect(await prune("--dry-run")).toEqual([]);
  expect(await prune("--keep 1 --deleted --dry-run")).toEqual([null]);

  const newest = backups.find(({ vm }: Json) => vm === null).lastGood.file;
  const content = fs.readFileSync(newest);
  fs.truncateSync(newest, content.length - 10);
  expect(await prune("--keep 1")).toEqual([]);
  expect(fs.readdirSync(folder)).toHaveLength(6);
  fs.writeFileSync(newest, content);
  await json(north, "vm delete shop --wait");
  expect(await prune("--keep 1")).toEqual([null]);

  expect((await cli(north, "backup prune pruned --deleted")).stdout).toContain("must be confirmed");
  expect(await prune("--deleted --vm other --yes")).toEqual([]);
  expect(await prune("--deleted --yes")).toEqual(["shop", "shop"]);
  expect(fs.readdirSync(folder).sort()).toEqual([...foreign, basename(newest)].sort());
});

test("prune spares the backups from which a living VM was restored, unless the user names them", async () => {
  const prune = async (flags = "") =>
    (await json(north, `backup prune spared --deleted --dry-run${flags}`)).files.map(({ vm }: Json) => vm);
  await backUp(north, "mail", "spared");
  await json(north, "vm restore mail --at latest --name post");
  await json(north, "vm delete mail --wait");
  await json(north, "vm rename post letters");
  expect([await prune(), await prune(" --vm mail")]).toEqual([[], ["mail"]]);
  await json(north, "vm clone letters drafts");
  await json(north, "vm delete letters --wait");
  expect(await prune()).toEqual(["mail"]);
  // A restore below level 10 leaves only the name.
  await json(north, "vm rename drafts mail");
  expect((await cli(north, "backup prune spared --deleted --yes")).stderr).toContain("deleted VM mail keeps backups");
  expect(fs.readdirSync(join(root, "spared"))).toHaveLength(1);
});

test("a schedule says what a repeated command takes away, and a script must confirm the loss of its key", async () => {
  const schedule = `backup schedule keyed ${farOff} --to ${root} --local --encrypt --vms db`;
  await json(north, `${schedule},mail --cluster --test weekly`);
  expect((await cli(north, schedule)).stderr).toMatch(/name the VMs mail[^]*state of the cluster[^]*test its backups/);
  expect((await cli(north, schedule)).stderr).not.toContain("ceases");
  expect(await cli(north, "backup remove keyed")).toMatchObject({ exit: 2, stdout: expect.stringContaining("--yes") });
  await json(north, "backup remove keyed --yes");
});

test("the schedules of a restored cluster rest until they are resumed", async () => {
  await backUp(north, "drill", "resting");
  await json(north, `cluster backup ${root}/drill.backup`);
  const dataDir = join(root, "drill");
  const listen = await freeAddress();
  await blixard("cluster", "restore", `${root}/drill.backup`, "--data-dir", dataDir, "--id", "r1", "--address", listen);
  const restored = await startDaemon({ name: "r1", listen, dataDir, logLevel: "error" });
  onTestFinished(() => restored.stop());
  const resting = async () =>
    (await json(restored, "backup list --consistent")).schedules.find(({ name }: Json) => name === "resting").isResting;
  expect(await resting()).toBe(true);
  expect(JSON.stringify((await json(restored, "vm status drill")).troubles)).toContain("no-backup");
  await json(restored, "backup run resting --resume");
  expect(await resting()).toBeUndefined();
});
