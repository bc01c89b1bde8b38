/** Nodes from the past do no harm: former members, rollbacks, and one that missed a new authority (rows O7, M7). */

import { cpSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { type Cluster, shortLeases, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import { guestsIn } from "../support/running-guests.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();
/** `join` writes its note about the node there. */
const ownHome = { environment: { XDG_CONFIG_HOME: run.directory } };
// A rollback loses lines of a trace. The tests check the others themselves.
run.isVerified = false;
const waitMs = 120_000;

async function formed(options = steadyLeader): Promise<readonly [Cluster, TestNode, TestNode, TestNode]> {
  const cluster = await run.cluster(3, options);
  const [n1, n2, n3] = cluster.nodes as [TestNode, TestNode, TestNode];
  await n1.json(["cluster", "transfer", "n1"]);
  return [cluster, n1, n2, n3];
}

const retirementOf = (node: TestNode): Promise<Json> =>
  eventually(
    async () => (await node.ask((client) => client.cluster.nodeStatus({ evenIfRetired: true }))).retired,
    waitMs,
    `${node.name} has retired`,
  );

/** Stops the node, and returns a function that puts its data directory back to this time. */
async function snapshotOf(node: TestNode): Promise<() => Promise<void>> {
  await node.stop();
  cpSync(node.dataDir, `${node.dataDir}.snapshot`, { recursive: true, filter: (path) => !path.endsWith(".sock") });
  await node.start();
  return async () => {
    if (node.isUp) await node.stop();
    rmSync(node.dataDir, { recursive: true });
    renameSync(`${node.dataDir}.snapshot`, node.dataDir);
  };
}

const write = (node: TestNode, text: string) =>
  node.cli(["vm", "exec", "db", "--no-stdin", "--", "sh", "-c", `printf ${text} | dd of=disk.raw conv=notrunc,fsync`]);
const read = async (node: TestNode): Promise<string> =>
  succeeded(await node.cli(["vm", "exec", "db", "--no-stdin", "--", "head", "-c", "3", "disk.raw"])).stdout;

async function joinWithDisks(node: TestNode, seed: TestNode): Promise<Json> {
  const { token } = await seed.json(["cluster", "token", node.name]);
  const joined = await node.process(["cluster", "join", seed.address, "--token", token, "--keep-disks", "--json"]);
  succeeded(await node.process(["worker", "register"]));
  return succeeded(joined).json;
}

async function removeFailed(node: TestNode, at: TestNode): Promise<void> {
  const remove = async () => succeeded(await at.cli(["cluster", "remove", node.name, "--keep-disks"]));
  await eventually(remove, waitMs, `${node.name} has failed, and is removed`);
}

test("former members end their VMs with a lease, keep all data, and ignore a trial recovery", async () => {
  const [cluster, n1, n2, n3] = await formed({
    flags: [...steadyLeader.flags!, "--worker-lease", "10m", "--failover-after", "12m"],
  });
  await cluster.work();
  await n1.json(["vm", "create", "leased", "--driver", "process", "--node", "n1", "--wait"]);
  await n1.json(["vm", "create", "bound", "--driver", "process", "--disk", "8", "--node", "n1", "--wait"]);
  await cluster.converged();

  await n3.stop();
  const trial = await cluster.make("n3", `${n3.dataDir}.trial`);
  cpSync(n3.dataDir, trial.dataDir, { recursive: true });
  for (const node of [n1, n2]) await node.stop();
  succeeded(await run.cli(["cluster", "readdress", `n3=${trial.address}`, "--data-dir", trial.dataDir]));
  succeeded(await run.cli(["cluster", "recover", "--data-dir", trial.dataDir, "--yes"]));
  await Promise.all([trial, n1, n2].map((node) => node.start()));
  await n1.json(["kv", "put", "/beside-trial", "yes"]);
  await trial.stop();

  for (const node of [n1, n2]) await node.stop();
  succeeded(await run.cli(["cluster", "recover", "--data-dir", n3.dataDir, "--yes"]));
  await n3.start();
  await Promise.all([n1, n2].map((node) => node.start()));
  for (const node of [n1, n2]) expect(await retirementOf(node)).toMatchObject({ cause: "superseded" });
  expect(["leased", "bound"].map((vm) => guestsIn(dirname(n1.dataDir), vm))).toEqual([[], ["n1"]]);
  expectRefusal(await n1.cli(["kv", "put", "/late", "x"]), 6, "WRONG_EPOCH", /recovered without n1/);

  // The mark lasts without the recovered node, and `cluster recover` removes it.
  await n3.stop();
  await n2.restart();
  expect(await retirementOf(n2)).toMatchObject({ cause: "superseded" });
  await n2.stop();
  const again = succeeded(await run.cli(["cluster", "recover", "--data-dir", n2.dataDir, "--yes"]));
  expect(again.stdout).toMatch(/n1 +voter +\S+ +answers, but takes no part/);
  await n2.start();
  expect(await n2.json(["kv", "get", "/beside-trial", "--consistent"])).toMatchObject({ value: "yes" });
});

test("a former member retires also without a quorum, when only its log has the keys of the others", async () => {
  const cluster = await run.cluster(1, steadyLeader);
  const n1 = cluster.any;
  // The rows follow the log with a delay, which grows on a slow disk.
  const rows = join(n1.dataDir, "blixard.db");
  await n1.stop();
  const earlyRows = readFileSync(rows);
  await n1.start();
  const n2 = await (await cluster.make("n2")).start();
  await cluster.join(n2, n1);
  await n1.json(["cluster", "wait", "--formed", "2", "--leader"]);
  for (const node of [n1, n2]) await node.stop();
  writeFileSync(rows, earlyRows);

  succeeded(await run.cli(["cluster", "recover", "--data-dir", n2.dataDir, "--yes"]));
  await Promise.all([n2, n1].map((node) => node.start()));
  expect(await retirementOf(n1)).toMatchObject({ cause: "superseded" });
});

test("verify rejects former members that went on while the recovered node was off", async () => {
  const [, n1, n2, n3] = await formed();
  for (const node of [n1, n2, n3]) await node.stop();
  succeeded(await run.cli(["cluster", "recover", "--data-dir", n3.dataDir, "--yes"]));
  await Promise.all([n1, n2].map((node) => node.start()));
  await n1.json(["kv", "put", "/second-cluster", "yes"]);
  for (const node of [n1, n2]) await node.stop();
  const { status, stdout, stderr } = await run.cli(["verify", n1.traces, n2.traces, n3.traces]);
  expect([status, stdout + stderr]).toEqual([8, expect.stringMatching(/two epochs run at once: .* commits entries/)]);
});

test("a join is refused in another cluster, before its token is used", async () => {
  const one = await run.cluster(1, steadyLeader);
  const other = await run.cluster(0);
  const stranger = await (await other.make("n9")).start();
  await stranger.json(["cluster", "init"]);
  const { token } = await one.any.json(["cluster", "token", "n9"]);
  const byDaemon = ["cluster", "join", one.any.address, "--token", token, "--keep-disks"];
  const byMachine = ["join", token, "--keep-disks", "--no-qemu", "--data-dir", stranger.dataDir];
  expectRefusal(await stranger.cli(byDaemon), 6, "ALREADY_EXISTS", /another cluster/);
  expectRefusal(await run.cli(byMachine, ownHome), 6, "ALREADY_EXISTS", /another cluster[^]*another --data-dir/);
  await stranger.stop();
  expectRefusal(await run.cli(byMachine, ownHome), 6, "ALREADY_EXISTS", /another cluster/);
  expect(readdirSync(stranger.dataDir).filter((name) => ["former", "lock.pid"].includes(name))).toEqual([]);
  // The advice works, with the same token.
  const fresh = await (await other.make("n9", `${stranger.dataDir}.new`)).start();
  await fresh.json(byDaemon);
  const namesake = await (await other.make("n9", `${stranger.dataDir}.namesake`)).start();
  const again = [...byDaemon.slice(0, 4), (await one.any.json(["cluster", "token", "n9"])).token];
  expectRefusal(await namesake.cli(again), 6, "CONFLICT", /the name n9 belongs to[^]*cluster remove n9/);
  await one.any.json(["cluster", "remove", "n9"]);
  await namesake.json(again);
  await one.any.stop();
  expectRefusal(await run.cli(byMachine, ownHome), 7, "UNREACHABLE", /not known whether this node is of their cluster/);
});

/** `db` has written on n3 since the time to which n3 is put back. */
async function withRolledBackWorker(): Promise<readonly [Cluster, TestNode, TestNode]> {
  const [cluster, n1, , n3] = await formed(shortLeases());
  await cluster.work();
  await n1.json(["vm", "create", "db", "--driver", "process", "--disk", "8", "--node", "n3", "--wait"]);
  succeeded(await write(n1, "old"));
  await n1.json(["vm", "stop", "db", "--wait"]);
  const rollBack = await snapshotOf(n3);
  await n1.json(["vm", "start", "db", "--wait"]);
  succeeded(await write(n1, "new"));
  await cluster.converged();
  await n3.stop();
  succeeded(await run.cli(["node", "end-vms", "--data-dir", n3.dataDir, "--force"]));
  await rollBack();
  return [cluster, n1, n3];
}

async function expectExplicitStart(cluster: Cluster, n1: TestNode, n3: TestNode): Promise<void> {
  const advice = async () =>
    /no former worker has rejoined.*older copy on n3/.test((await cluster.vm("db", n1)).advice);
  await eventually(advice, waitMs, "the VM waits for an operator");
  expect(guestsIn(dirname(n3.dataDir), "db")).toEqual([]);
  await n1.json(["vm", "start", "db", "--accept-data-loss", "--wait"]);
  expect(await read(n1)).toBe("old");
}

test("a node that was rolled back retires, and its disk waits for an explicit start", async () => {
  const [cluster, n1, n3] = await withRolledBackWorker();
  await n3.start();
  expect(await retirementOf(n3)).toMatchObject({ cause: "rolled-back" });

  const health = await n1.cli(["cluster", "health"]);
  expect(health.status).toBe(1);
  expect(health.stdout).toMatch(
    /n3 .* failed .*was rolled back.*cluster remove n3 --keep-disks.*join TOKEN --keep-disks/,
  );
  expect(health.stderr).toContain("2 of 3 voters answer");
  const { token } = await n1.json(["cluster", "token", "n4"]);
  const early = await n3.cli(["cluster", "join", n1.address, "--token", token, "--keep-disks"]);
  expectRefusal(early, 6, "WRONG_STATE", /cluster remove n3 --keep-disks/);

  expectRefusal(await n1.cli(["cluster", "remove", "n3"]), 6, "WRONG_STATE", /holds 1 VM/);
  await removeFailed(n3, n1);
  await joinWithDisks(n3, n1);
  await expectExplicitStart(cluster, n1, n3);
});

test("so does a disk whose node has forgotten a start, if no leader has seen that", async () => {
  const [cluster, n1, n3] = await withRolledBackWorker();
  await removeFailed(n3, n1);
  const { token } = await n1.json(["cluster", "token", "n3"]);
  succeeded(await run.cli(["join", token, "--keep-disks", "--no-qemu", "--data-dir", n3.dataDir], ownHome));
  await expectExplicitStart(cluster, n1, n3);
  succeeded(await n3.process(["node", "stop"]));
});

test("a removed node brings its disk back, also after an interrupted join", async () => {
  const [cluster, n1, , n3] = await formed(shortLeases());
  await cluster.work();
  await n1.json(["vm", "create", "db", "--driver", "process", "--disk", "8", "--node", "n3", "--wait"]);
  succeeded(await write(n1, "new"));
  expectRefusal(await n1.cli(["cluster", "remove", "n3", "--keep-disks"]), 6, "WRONG_STATE", /still has its lease/);
  const formerId = n3.id;
  await n3.kill9();
  await removeFailed(n3, n1);

  const { token } = await n1.json(["cluster", "token", "n3"]);
  const joinLine = (secret: string) => ["join", secret, "--no-qemu", "--data-dir", n3.dataDir, "--json"];
  expectRefusal(await run.cli(joinLine(token), ownHome), 6, "REMOVED", /--keep-disks/);
  // The cluster refuses this token when the former node has been set aside.
  const wrong = await run.cli([...joinLine(token.replace(/\..../, ".xxx")), "--keep-disks"], ownHome);
  expect(wrong.stderr).toContain("Make another with `blixard cluster token n3`");
  expect(existsSync(join(n3.dataDir, "former", formerId, "log"))).toBe(true);
  expect(succeeded(await run.cli([...joinLine(token), "--keep-disks"], ownHome)).json).toMatchObject({
    address: n3.address,
  });
  await eventually(async () => (await read(n1)) === "new", waitMs, "the VM has started by itself");
  succeeded(await n3.process(["node", "stop"]));
  await run.stopClusters();
  const traces = [...cluster.nodes.map((node) => node.traces), join(n3.dataDir, "former", formerId, "traces")];
  succeeded(await run.cli(["verify", ...traces]));
});

test("after a restore, a daemon that runs joins with its disk", async () => {
  const [cluster, n1, n2, n3] = await formed(shortLeases());
  await n2.json(["worker", "register"]);
  await n1.json(["vm", "create", "db", "--driver", "process", "--disk", "8", "--node", "n2", "--wait"]);
  const file = join(run.directory, "cluster.backup");
  await n1.json(["cluster", "backup", file]);
  succeeded(await write(n1, "new"));
  for (const node of [n1, n3]) await node.stop();
  const r1 = await cluster.make("r1");
  r1.launchOptions = n1.launchOptions;
  succeeded(
    await run.cli(["cluster", "restore", file, "--data-dir", r1.dataDir, "--id", "r1", "--address", r1.address]),
  );
  await r1.start();
  const { token } = await r1.json(["cluster", "token", "n2"]);
  expectRefusal(await n2.cli(["cluster", "join", r1.address, "--token", token]), 6, "WRONG_EPOCH", /--keep-disks/);
  expect((await joinWithDisks(n2, r1)).nodeId).not.toBe(n2.id);
  await eventually(async () => (await read(r1)) === "new", waitMs, "the VM has started by itself");
  expect(guestsIn(dirname(n2.dataDir), "db")).toEqual(["n2"]);
});

test("the only node with lost writes names a rollback as the likely cause, and keeps them", async () => {
  const [cluster, n1, n2, n3] = await formed();
  const rollBack = await snapshotOf(n3);
  await cluster.converged();
  await n2.stop();
  await n1.json(["kv", "put", "/row", "precious"]);
  await rollBack();
  await n1.stop();
  await Promise.all([n2, n3].map((node) => node.start()));
  await n2.json(["kv", "put", "/later", "yes"]);
  await n1.start();
  expect((await retirementOf(n1)).message).toMatch(
    /Probably another voter was rolled back.*Keep the data directory of n1/,
  );
  expect(n1.log).not.toContain("this is a bug");
  await run.stopClusters();
  const { status, stdout, stderr } = await run.cli(["verify", n1.traces, n2.traces, n3.traces]);
  expect([status, stdout + stderr]).toEqual([8, expect.stringMatching(/rolled back[^]*keep the data directory of n1/)]);
  succeeded(await run.cli(["cluster", "recover", "--data-dir", n1.dataDir, "--yes"]));
  await n1.start();
  expect(await n1.json(["kv", "get", "/row", "--consistent"])).toMatchObject({ value: "precious" });
});

test("a node that was off during a join and a new authority follows the new leader", async () => {
  const [cluster, n1, , n3] = await formed();
  await n3.stop();
  const n4 = await cluster.make("n4");
  n4.launchOptions = steadyLeader;
  await cluster.join(await n4.start(), n1);
  await n1.json(["cluster", "rotate-ca"]);
  await eventually(() => n1.json(["cluster", "rotate-ca", "--finish"]), waitMs, "the former authority is removed");
  await n1.json(["cluster", "prefer", "n4"]);
  await n1.json(["cluster", "transfer", "n4"]);
  await n3.start();
  await n3.json(["kv", "put", "/back", "yes", "--timeout", "2m"]);
  expect((await cluster.leader()).name).toBe("n4");
});
