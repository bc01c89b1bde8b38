/**
 * The commands of docs/how-to/recovery.md on five machines, which are network namespaces (row O7). The three voters are
 * lost. The VMs on the other two keep every flushed write, and none runs twice when the lost machines return.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readFileSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { bootDisk } from "../support/boot-disk.ts";
import { eventually } from "../support/eventually.ts";
import { makeNetwork } from "../support/machine-network.ts";
import { killIfThere } from "../support/own-processes.ts";
import { type Json, type Outcome, expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { guestsIn } from "../support/running-guests.ts";
import { story } from "../support/story.ts";

const run = useRun();
const hasNamespaces = process.getuid?.() === 0 && spawnSync("unshare", ["--net", "ip", "link"]).status === 0;
const reason = hasNamespaces ? missingForQemu("qemu-nbd") : "network namespaces cannot be made";
if (reason !== null) process.stdout.write(`no cluster of machines is recovered: ${reason}\n`);

const manual = readFileSync(join(import.meta.dirname, "../../../docs/how-to/recovery.md"), "utf8");
const names = ["n1", "n2", "n3", "n4", "n5"] as const;
const voters = names.slice(0, 3);
const spaceOf = (name: string): string => `blixard-keep-${process.pid}-${name}`;
const dataOf = (name: string): string => join(run.directory, name);
const waitMs = 240_000;
let removeNetwork: (() => void) | undefined;

function on(name: string, line: string, ...more: readonly string[]): Promise<Outcome> {
  const environment = { BLIXARD_FIND_DAEMON: "", BLIXARD_CHECK_AFTER: "1h", XDG_CONFIG_HOME: run.directory };
  const under = ["ip", "netns", "exec", spaceOf(name)];
  return run.cli([...line.split(" "), ...more], { under, environment });
}
const json = async (name: string, line: string): Promise<Json> => succeeded(await on(name, `${line} --json`)).json;
const tokenAt = async (seed: string, name: string): Promise<string> =>
  (await json(seed, `cluster token ${name}`)).token;

/** Runs a command of the manual, with other words in place of some, and with the data directory of the machine. */
function typed(name: string, command: string, words: Record<string, string> = {}, ...more: readonly string[]) {
  expect(manual).toContain(`$ blixard ${command}\n`);
  const replaced = command.split(" ").map((word) => ({ ...words, "/var/lib/blixard": dataOf(name) })[word] ?? word);
  const flags = /^(init|join)/.test(command) ? ["--data-dir", dataOf(name)] : [];
  return on(name, replaced.join(" "), ...flags, ...more);
}

const diskOf = (vm: string): string => (["two", "copy"].includes(vm) ? "/dev/vda" : "disk.raw");
const write = async (at: string, vm: string, text: string) =>
  succeeded(
    await on(at, `vm exec ${vm} --no-stdin -- sh -c`, `printf ${text} | dd of=${diskOf(vm)} conv=notrunc,fsync`),
  );
const read = async (at: string, vm: string): Promise<string> =>
  succeeded(await on(at, `vm exec ${vm} --no-stdin -- head -c 8 ${diskOf(vm)}`)).stdout;
const setLink = (name: string, state: "up" | "down") =>
  execFileSync("ip", ["-n", spaceOf(name), "link", "set", "eth0", state]);

function turnOff(name: string): void {
  setLink(name, "down");
  const pids = execFileSync("ip", ["netns", "pids", spaceOf(name)], { encoding: "utf8" })
    .split("\n")
    .filter(Boolean);
  for (const pid of pids) killIfThere(Number(pid), "SIGKILL");
}

beforeAll(() => {
  if (reason === null)
    removeNetwork = makeNetwork(Object.fromEntries(names.map((name, at) => [spaceOf(name), `192.0.2.${at + 1}`])));
});
afterAll(() => removeNetwork?.());

const step = story("a cluster of five machines loses its three voters", { skip: reason !== null });

step("the machines form a cluster, and their VMs write", async () => {
  succeeded(await on("n1", `init --id n1 --listen 192.0.2.1 --no-web --data-dir ${dataOf("n1")}`));
  await json("n1", "cluster voters 3");
  for (const name of names.slice(1)) {
    const witness = name === "n5" ? "" : " --witness";
    succeeded(await on(name, `join ${await tokenAt("n1", name)}${witness} --data-dir ${dataOf(name)}`));
  }
  await json("n5", "worker register --cpus 9 --label disk=ssd");
  await json("n1", "vm create two --memory 96 --disk 8 --replicas 2 --node n5 --wait");
  await json("n1", "vm create copy --memory 96 --disk 8 --replicas 2 --node n1 --wait");
  for (const name of ["n2", "n4"]) await json(name, "worker register");
  for (const [vm, node] of [
    ["one", "n5"],
    ["own", "n4"],
    ["moved", "n1"],
    ["grown", "n5"],
  ])
    await json("n1", `vm create ${vm} --driver process --disk 8 --node ${node} --wait`);
  await json("n1", "vm create web --driver process --node n1 --wait");
  const areInSync = async () => (await json("n1", "volume list --filter state=in-sync")).volumes.length === 2;
  await eventually(areInSync, waitMs, "both copies are in sync");
  for (const vm of ["one", "own", "two", "copy", "moved", "grown"]) await write("n1", vm, "earlier.");
  for (const line of ["vm stop one --wait", "snapshot create one kept", "vm start one --wait"]) await json("n1", line);
  await json("n1", "cluster wait --caught-up");
});

step("a recovery is refused while the voters answer, or cannot be asked", async () => {
  succeeded(await typed("n4", "node stop"));
  const recover = (...more: string[]) => typed("n4", "cluster recover --data-dir /var/lib/blixard", {}, ...more);
  expect(await recover("--yes")).toMatchObject({
    status: 6,
    stderr: expect.stringContaining("the quorum is not lost: n1, n2, n3 answer"),
  });
  renameSync(join(dataOf("n4"), "tls"), join(run.directory, "tls"));
  expect(await recover("--yes")).toMatchObject({
    status: 6,
    stdout: expect.stringMatching(/n1 +voter +\S+ +could not ask: this directory has no TLS key/),
    stderr: expect.stringMatching(/could not ask n1, n2, n3[^]*--assume-lost n1/),
  });
  // With the flags, only the confirmation is missing.
  const assumed = await recover("--assume-lost", "n1", "--assume-lost", "n2");
  expect(assumed).toMatchObject({ status: 2, stderr: expect.stringContaining("Give --yes") });
  renameSync(join(run.directory, "tls"), join(dataOf("n4"), "tls"));
});

step("the other guards find a machine that is on, too", async () => {
  const readdress = await on("n4", `cluster readdress n2=192.0.2.9:7100 --data-dir ${dataOf("n4")}`);
  expectRefusal(readdress, 6, "WRONG_STATE", /it runs at 192\.0\.2\.2:7100/);
  const dead = await on("n1", "worker drain n4 --dead --assert off --confirm n4");
  expectRefusal(dead, 6, "WRONG_STATE", /the machine of n4 is not off/);
});

step("while n4 is off, a VM moves, one grows and one is created; then the voters are lost", async () => {
  await json("n1", "vm migrate moved --to n5 --wait");
  const image = join(run.directory, "late.raw");
  writeFileSync(image, bootDisk("login: "));
  await json("n5", `image import ${image} --name late`);
  await json("n1", "vm resize grown --disk 16");
  await json("n1", "vm create late --driver process --disk 8 --node n5 --wait");
  for (const vm of ["one", "two", "copy", "moved", "grown", "late"]) await write("n1", vm, "flushed!");
  await json("n1", "cluster wait --caught-up --timeout 3s").catch(() => null);
  for (const name of voters) turnOff(name);
  succeeded(await typed("n5", "node stop"));
});

step("the recovery says where the disks are", async () => {
  const { stdout, stderr } = succeeded(await typed("n4", "cluster recover --data-dir /var/lib/blixard", {}, "--yes"));
  expect(stdout).toMatch(/n1 +voter +\S+ +does not answer/);
  expect(stderr).toMatch(/the former n5 has the disks of grown, one, two: .*join TOKEN --keep-disks/);
  succeeded(await typed("n4", "init"));
  expect((await json("n4", "vm status one")).advice).toMatch(/former workers.*n5.*--keep-disks/);
});

step("a former member joins only with --keep-disks, which shuts down its pinned VMs", async () => {
  const token = succeeded(await typed("n4", "cluster token n5")).stdout.trim();
  const refused = await on("n5", `join ${token} --data-dir ${dataOf("n5")}`);
  expectRefusal(refused, 6, "WRONG_EPOCH", /Repeat the command with --keep-disks/);
  expect(existsSync(join(dataOf("n5"), "lock.pid"))).toBe(false);
  expect(guestsIn(run.directory, "one")).toEqual(["n5"]);
  const { stderr } = succeeded(await typed("n5", "join TOKEN --keep-disks", { TOKEN: token }));
  expect(stderr).toMatch(/VM one ended[^]*it has disks of copy, moved, one, two[^]*without a VM: grown, late/);
  const again = succeeded(await typed("n5", "join TOKEN --keep-disks", { TOKEN: token }, "--json"));
  expect(again.json).toMatchObject({ changed: false, worker: { name: "n5", cpus: 9, labels: ["disk=ssd"] } });
});

step("no VM starts until each former worker has joined or is declared dead", async () => {
  const hasFailed = async () =>
    (await json("n4", "worker list")).workers.filter(({ health }: Json) => health === "failed").length === 2;
  await eventually(hasFailed, waitMs, "the leases of the former workers have expired");
  const drain = (name: string) => typed("n4", "worker drain n1 --dead --assert burnt --confirm n1", { n1: name });
  succeeded(await drain("n1"));
  expect((await json("n4", "vm status one")).advice).toMatch(/which may have a newer disk: n2\./);
  expect(guestsIn(run.directory, "one")).toEqual([]);
  succeeded(await drain("n2"));
});

step("the VMs go on with every flushed write, and the snapshots and images are there", async () => {
  for (const vm of ["one", "two", "copy", "moved"]) {
    const runs = async () => (await json("n4", `vm status ${vm}`)).observed === "running" && read("n4", vm);
    expect([vm, await eventually(runs, waitMs, `${vm} runs`)]).toEqual([vm, "flushed!"]);
    expect(guestsIn(run.directory, vm)).toEqual(["n5"]);
  }
  expect(await read("n4", "own")).toBe("earlier.");
  expect((await json("n4", "snapshot list one")).snapshots).toMatchObject([{ snapshot: "kept", nodeName: "n5" }]);
  expect(succeeded(await on("n4", "image list")).stdout).toMatch(/^late /m);
  const events = succeeded(await on("n4", "events --kind vm")).stdout;
  expect(events).toMatch(/copy disk-brought.*continues with its replica on n5/);
});

step("the disks that the recovered log does not know are imported", async () => {
  const { stdout } = succeeded(await typed("n4", "volume list --filter state=unknown"));
  expect(stdout).toMatch(/grown +n5 +unknown +16 MiB\nlate +n5 +unknown/);
  expect((await json("n4", "vm status grown")).observed).not.toBe("running");
  expectRefusal(await typed("n4", "volume import db n5", { db: "grown" }), 6, "ALREADY_EXISTS", /--as/);
  succeeded(await typed("n4", "volume import db n5", { db: "grown" }, "--as", "larger"));
  succeeded(await typed("n4", "volume import db n5", { db: "late" }));
  for (const vm of ["larger", "late"]) {
    await json("n4", `vm start ${vm} --wait`);
    expect(await read("n4", vm)).toBe("flushed!");
  }
  await json("n4", "vm delete late --wait");
  expect((await json("n4", "volume list --filter state=unknown")).volumes).toEqual([]);
});

step("the lost machines return, retire, and start no VM", async () => {
  await eventually(() => guestsIn(run.directory, "web").length === 1, waitMs, "web has failed over");
  for (const name of voters) setLink(name, "up");
  const start = (name: string) => on(name, `node start --daemon --config ${join(dataOf(name), "node.yaml")}`);
  for (const started of await Promise.all(voters.map(start))) succeeded(started);
  for (const name of voters) {
    const isRetired = async () => (await on(name, "node status")).stderr.includes("WRONG_EPOCH");
    await eventually(isRetired, waitMs, `${name} has learned of the recovery`);
    expectRefusal(
      await on(name, "kv put /old yes"),
      6,
      "WRONG_EPOCH",
      /recovered without n\d: n4 is in epoch[^]*--keep-disks/,
    );
  }
  for (const vm of ["one", "two", "copy", "moved", "own", "web"]) expect(guestsIn(run.directory, vm)).toHaveLength(1);
});

step("a late machine brings its old disks, which replace none", async () => {
  succeeded(await typed("n1", "join TOKEN --keep-disks", { TOKEN: await tokenAt("n4", "n1") }));
  const { volumes } = await json("n4", "volume list --filter worker=n1 --consistent");
  expect(volumes.map(({ vm, state }: Json) => `${vm} ${state}`)).toEqual(["copy only", "moved only", "two only"]);
  for (const vm of ["two", "copy", "moved"]) expect(guestsIn(run.directory, vm)).toEqual(["n5"]);
});

step("the traces of both epochs are accepted, and verify says that it has not compared them", async () => {
  for (const name of names) succeeded(await on(name, "node stop"));
  const former = ["n1", "n5"].flatMap((name) =>
    readdirSync(join(dataOf(name), "former")).map((id) => join(dataOf(name), "former", id, "traces")),
  );
  const traces = [...former, ...names.map((name) => join(dataOf(name), "traces"))];
  const { stdout, stderr } = succeeded(await run.cli(["verify", ...traces], { deadlineMs: 600_000 }));
  expect(stdout).toMatch(/^Accepted: /);
  expect(stdout + stderr).toMatch(/the epochs 1, \d+ were checked one by one, and not compared/);
});
