/** An error of a join or a recovery names a next step, and that step works (row O7). */

import { cpSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();
// Some nodes here never join, and others are of two epochs.
run.isVerified = false;

const tokenOf = async (member: TestNode, name: string): Promise<string> =>
  (await member.json(["cluster", "token", name])).token;
const joinAt = (seed: string, token: string, ...more: string[]) => ["cluster", "join", seed, "--token", token, ...more];
const recover = (dataDir: string, ...more: string[]) =>
  run.cli(["cluster", "recover", "--data-dir", dataDir, "--yes", "--json", ...more]);

test("a daemon joins after it has followed the advice about its seed, its token and its address", async () => {
  const cluster = await run.cluster(1, steadyLeader);
  const other = await run.cluster(0);
  const n1 = cluster.any;
  const n2 = await cluster.make("n2");
  const n9 = await other.make("n9");
  const token = await tokenOf(n1, "n2");
  const nobody = await freeAddress();
  await Promise.all([n2.start(), n9.start()]);
  const refuses = async (args: string[], status: number, code: string, text: RegExp) =>
    expectRefusal(await n2.cli(args), status, code, text);

  await refuses(joinAt(nobody, token, "--timeout", "5s"), 7, "UNREACHABLE", /Join at another member/);
  await refuses(joinAt(n9.address, token), 4, "NOT_INITIALIZED", /is not in a cluster yet[^]*Join at a member/);
  await n9.json(["cluster", "init"]);
  await refuses(joinAt(n9.address, token), 6, "CONFLICT", /not in the cluster that[^]*Give the address of a member/);
  await refuses(joinAt(n1.address, "abc"), 2, "INVALID_ARGUMENT", /malformed[^]*Copy all of it/);
  const withoutPin = token.split(".").slice(0, 2).join(".");
  await refuses(joinAt(n1.address, withoutPin), 6, "CONFLICT", /encrypted connection only[^]*Join with a new token/);

  await n2.stop();
  n2.launchOptions = { flags: ["--advertise", n1.address] };
  await n2.start();
  await refuses(
    joinAt(n1.address, token),
    6,
    "CONFLICT",
    /not the joining node[^]*--advertise set to an address of its own/,
  );
  await n2.stop();
  n2.launchOptions = { flags: ["--advertise", n9.address] };
  await n2.start();
  expect((await n2.cli(joinAt(n1.address, token))).stderr).toMatch(/--advertise/);
  await n2.stop();
  n2.launchOptions = { flags: ["--advertise", nobody] };
  await n2.start();
  await refuses(joinAt(n1.address, token), 7, "UNREACHABLE", /n1 cannot connect to the joining node[^]*--advertise/);
  await n2.stop();
  n2.launchOptions = {};
  await n2.start();

  await n2.json(joinAt(n1.address, token, "--learner"));
  await refuses(joinAt(n1.address, token), 6, "WRONG_STATE", /joined as a standby[^]*`blixard cluster promote n2`/);
  await n2.json(["cluster", "promote", "n2"]);
  const isMember = () => refuses(joinAt(n1.address, token), 6, "ALREADY_EXISTS", /already[^]*cluster status/);
  await eventually(() => isMember().then(() => true), 60_000, "n2 knows that it votes");
  await n2.json(["cluster", "status"]);

  const n3 = await (await cluster.make("n3")).start();
  const late = joinAt(n1.address, await tokenOf(n1, "n3"));
  await n2.stop();
  // Whichever of the daemons and the command notices the end of the time first gives the error.
  const { status, stderr } = await n3.cli([...late, "--timeout", "3s"]);
  expect([status === 0, stderr]).toEqual([false, expect.stringMatching(/\n +next +\S/)]);
  await n2.start();
  await eventually(() => n1.json(["kv", "put", "/quorum", "yes"]), 120_000, "the cluster has its quorum again");
  await n3.json(late);
});

test("a machine joins after it has followed the advice about its token and its seed", async () => {
  const cluster = await run.cluster(1, steadyLeader);
  const n1 = cluster.any;
  const n2 = await cluster.make("n2");
  const token = await tokenOf(n1, "n2");
  const joinWith = (...args: string[]) =>
    run.cli(["join", ...args, "--no-qemu", "--data-dir", n2.dataDir, "--listen", n2.address]);

  expectRefusal(await joinWith(), 2, "INVALID_ARGUMENT", /no token is given[^]*cluster token NAME/);
  expectRefusal(await joinWith(token.slice(0, token.lastIndexOf("."))), 2, "INVALID_ARGUMENT", /Copy all of it/);
  expectRefusal(await joinWith(token, "--id", "n3"), 2, "INVALID_ARGUMENT", /named n2, not n3[^]*Leave out --id/);
  await n1.stop();
  expectRefusal(await joinWith(token), 7, "UNREACHABLE", /no member of the cluster can be reached/);
  await n1.start();
  succeeded(await joinWith(token));
  succeeded(await n2.process(["node", "stop"]));

  await n1.stop();
  expectRefusal(await joinWith(token), 7, "UNREACHABLE", /no member answers[^]*Start one of these members/);
  await n1.start();
  succeeded(await joinWith(token));
  succeeded(await n2.process(["node", "stop"]));
});

test("a cluster is recovered and joined after the advice about directories, members and epochs", async () => {
  const cluster = await run.cluster(3, steadyLeader);
  const [n1, n2, n3] = cluster.nodes as [TestNode, TestNode, TestNode];
  const formerToken = await tokenOf(n1, "n3");
  const fresh = await (await cluster.make("n4")).start();
  await fresh.stop();

  expectRefusal(await run.cli(["cluster", "recover"]), 2, "INVALID_ARGUMENT", /Give --data-dir/);
  expectRefusal(await n1.cli(["cluster", "recover", "--group", "meta"]), 2, "INVALID_ARGUMENT", /give --data-dir/);
  expectRefusal(await recover(join(run.directory, "nowhere")), 3, "NOT_FOUND", /Name the --data-dir/);
  expectRefusal(await recover(fresh.dataDir), 4, "NOT_INITIALIZED", /`blixard cluster init`/);
  await fresh.start();
  await fresh.json(["cluster", "init"]);
  await fresh.stop();

  expectRefusal(await recover(n3.dataDir), 6, "DATA_DIR_LOCKED", /\n +next +\S/);
  await n3.stop();
  expectRefusal(await recover(n3.dataDir), 6, "WRONG_STATE", /not lost[^]*Start the daemon of this node instead/);
  await n3.start();
  await n3.json(["kv", "put", "/works", "yes"]);
  await cluster.converged();

  for (const node of [n1, n2, n3]) await node.stop();
  expectRefusal(await recover(n3.dataDir, "--assume-lost", "n7"), 3, "NOT_FOUND", /other members are n[12], n[12]/);
  const foreign = await recover(n3.dataDir, "--shards-from", fresh.dataDir);
  expectRefusal(foreign, 6, "DATA_DIR_FOREIGN", /Leave it out of --shards-from/);
  succeeded(await recover(n3.dataDir, "--assume-lost", "n1"));

  // The former members form a cluster of their own while n3 is off.
  await Promise.all([n1, n2].map((node) => node.start()));
  const backwards = await run.cli(["join", formerToken, "--no-qemu", "--data-dir", n3.dataDir]);
  expectRefusal(backwards, 6, "WRONG_EPOCH", /Nothing is wrong with this machine[^]*--keep-disks` on n[12]/);
  await n2.stop();
  await n1.stop();
  await n3.start();
  succeeded(await run.cli(["join", await tokenOf(n3, "n1"), "--keep-disks", "--no-qemu", "--data-dir", n1.dataDir]));
  expect(succeeded(await n1.process(["kv", "get", "/works", "--consistent"])).stdout).toContain("yes");
  succeeded(await n1.process(["node", "stop"]));
});

test("a backup is restored after the advice about its source and its directory", async () => {
  const cluster = await run.cluster(1, steadyLeader);
  const n1 = cluster.any;
  const r1 = await cluster.make("r1");
  const file = join(run.directory, "advice.backup");
  const cut = join(run.directory, "cut.backup");
  await n1.json(["cluster", "backup", file]);
  await n1.stop();
  cpSync(file, cut);
  truncateSync(cut, 20);
  const restore = (dataDir: string, ...source: string[]) =>
    run.cli(["cluster", "restore", ...source, "--data-dir", dataDir, "--id", "r1", "--address", r1.address]);

  expectRefusal(await restore(r1.dataDir), 2, "INVALID_ARGUMENT", /Give `cluster restore FILE`/);
  expectRefusal(await restore(r1.dataDir, cut), 1, "BACKUP_DAMAGED", /\n +next +\S/);
  expectRefusal(await restore(n1.dataDir, file), 6, "DATA_DIR_FOREIGN", /Name an empty or a new directory/);
  succeeded(await restore(r1.dataDir, file));
  await r1.start();
  await r1.json(["kv", "put", "/works", "yes"]);
});
