/** Every command that reads all VMs, with 20,000 of them (row X2). They are stopped, and have replicas. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { bootDisk } from "../system/support/boot-disk.ts";
import { newId } from "../system/support/every-call.ts";
import { type Json, type Outcome, expectRefusal, succeeded } from "../system/support/program.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";
import { useRun } from "../system/support/run.ts";
import type { TestNode } from "../system/support/test-node.ts";

const count = 20_000;
const nameOf = (at: number): string => `shop-frontend-${String(at).padStart(5, "0")}`;
const last = nameOf(count - 1);

const run = useRun();
// The other tests check the same kinds of lines, in far less time.
run.isVerified = false;
const target = join(run.directory, "target");
const flags = "--heartbeat 1s --election-timeout 5s --worker-lease 100m --failover-after 120m".split(" ");
let node: TestNode;

const outcome = (line: string): Promise<Outcome> => node.cli([...line.split(" "), "--json", "--timeout", "200s"]);
const json = async (line: string): Promise<Json> => succeeded(await outcome(line)).json;

/** The worker of the replicas is a learner. It is stopped, so that only one daemon applies the entries. */
async function formCluster(): Promise<void> {
  const cluster = await run.cluster(1, { flags });
  node = cluster.any;
  const other = await cluster.make("n2");
  other.launchOptions = { flags };
  await other.start();
  const { token } = await json("cluster token n2");
  await other.json(["cluster", "join", node.address, "--token", token, "--learner", "--timeout", "200s"]);
  await cluster.work("--cpus", "64", "--memory", "1024", "--disk", "1000000", "--timeout", "200s");
  await cluster.workersAreHealthy();
  await other.stop();
}

async function createVms(): Promise<void> {
  writeFileSync(join(run.directory, "disk.raw"), bootDisk("login: "));
  await json(`image import ${join(run.directory, "disk.raw")} --name loader`);
  await json("project create shop");
  const settings = { driver: "qemu", image: "loader", node: "n1", replicas: 2, failover: "never", project: "shop" };
  let next = 0;
  const create = () =>
    node.ask(async ({ vm }) => {
      while (next < count) await vm.create({ ...newId(), ...settings, name: nameOf(next++) }, { timeoutMs: 200_000 });
    });
  await Promise.all(Array.from({ length: 250 }, create));
}

/** Commands that must succeed, with a number in their answer and its value. */
const counted: readonly (readonly [string, (answer: Json) => unknown, unknown])[] = [
  ["vm list", ({ vms }) => new Set(vms.map(({ name }: Json) => name)).size, count],
  ["volume list", ({ volumes }) => volumes.length, 2 * count],
  ["service list", ({ services }) => services.length, 0],
  ["task list", ({ tasks }) => tasks.length, 0],
  ["reservation list", ({ reservations }) => reservations.length, 0],
  ["top", ({ vms }) => vms.length, 0],
  ["worker list", ({ workers }) => workers.find(({ name }: Json) => name === "n1").vms, count],
  ["worker status n1", ({ vms }) => vms, count],
  ["project list", ({ projects }) => projects[0].used.vms, count],
  ["network list", ({ networks }) => networks.length, 0],
  ["image list --filter name=loader", ({ images }) => images[0].vms.length, count],
  ["image inspect loader", ({ vms }) => vms.length, count],
  ["vm plan next --image loader --prefer-apart app=db", ({ fits }) => fits, true],
  ["cluster upgrade", ({ members }) => members.length, 2],
];

const refused: readonly (readonly [string, string, RegExp])[] = [
  ["image remove loader", "WRONG_STATE", /19997 more/],
  ["project delete shop", "WRONG_STATE", /shop/],
  ["worker remove n1", "WRONG_STATE", /20000 VMs/],
  // The command reads the pinned VMs before the cluster refuses it.
  ["worker drain n1 --dead --assert off --confirm n1", "WRONG_STATE", /lease|answers/],
  ["node stop --safely", "WRONG_STATE", /only voter/],
];

describe.skipIf(missingForQemu("qemu-nbd") !== null)("with 20,000 VMs", () => {
  beforeAll(() => formCluster().then(createVms), 1_200_000);

  test.each(counted)("%s", async (line, figure, expected) => {
    expect(figure(await json(line))).toBe(expected);
  });

  test.each(refused)("%s is refused", async (line, code, message) => {
    expectRefusal(await outcome(line), 6, code, message);
  });

  test("export, and apply of a part of it", async () => {
    const { vms } = await json("export");
    expect(Object.keys(vms)).toHaveLength(count);
    writeFileSync(join(run.directory, "part.yaml"), JSON.stringify({ vms: { [last]: vms[last] } }));
    expect(await json(`apply ${join(run.directory, "part.yaml")}`)).toMatchObject({ changes: [{ action: "none" }] });
  });

  test("cluster health", async () => {
    const { json: answer } = await outcome("cluster health");
    expect(answer).toMatchObject({ health: "degraded", groups: [{ answering: 1 }] });
  });

  test("cluster backup and cluster restore", async () => {
    await json(`cluster backup ${join(run.directory, "state")}`);
    const restore = "cluster restore state --data-dir r1 --id r1 --address 127.0.0.1:1 --json";
    expect(succeeded(await run.cli(restore.split(" "))).json).toMatchObject({ restored: { name: "r1" } });
  });

  test("worker drain", async () => {
    expect(await json("worker drain n2")).toMatchObject({ worker: { name: "n2" } });
    expect(await json("worker undrain n2")).toMatchObject({ worker: { admin: "active" } });
  });

  test("backup run, list, prune and test, and vm restore", async () => {
    mkdirSync(join(target, "all"), { recursive: true });
    await json(`backup schedule all --vms all --at 02:00 --to ${target} --local --keep 3`);
    await json("backup run all");
    expect((await json("backup list")).backups).toHaveLength(count);
    expect(await json("backup prune all --deleted --dry-run")).toMatchObject({ files: [] });
    for (const line of [`backup test ${last}`, `vm restore ${last} --at latest --name restored`])
      expectRefusal(await outcome(line), 3, "NOT_FOUND");
    await json("backup remove all");
  });
});
