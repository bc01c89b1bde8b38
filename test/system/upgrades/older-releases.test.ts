/**
 * The way up from releases before 0.6.0, with their real daemons: the wait for the working level, the raise at the
 * start, and who refuses what. `release-data.test.ts` has their stored data.
 */

import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { workingLevel } from "../../../src/core/state-machine/model/level.ts";
import { formatOf } from "../../../src/daemon/host/node-storage.ts";
import { withStorage } from "../../../src/daemon/host/offline.ts";
import { formerBuild, level1Commit, level5Commit, level6Commit } from "../../upgrade/former-build.ts";
import { level7Commit, level8Commit, level9Commit } from "../../upgrade/former-build.ts";
import { countingDisk, countsOn } from "../support/boot-disk.ts";
import { allAt, formWithoutKeys, levels, replaceAll } from "../support/cluster-level.ts";
import { steadyLeader, steadyVms } from "../support/cluster.ts";
import { eventually, within } from "../support/eventually.ts";
import { isAlive } from "../support/own-processes.ts";
import { expectRefusal, programFileIn, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();
const waitMs = 90_000;
const { missing } = await formerBuild(level1Commit);
const buildOf = async (commit: string): Promise<string> => (await formerBuild(commit)).directory!;
const wordsOf = (line: string): string[] => line.replace("--wait", "--wait --timeout 3m").split(" ");
/** With the commands of the release that the node runs. */
const give = (node: TestNode, line: string) => node.json(wordsOf(line));
/** With the present commands. */
const present = (node: TestNode, line: string) => run.cli([...wordsOf(line), "--addr", node.address]);

async function createGuest(node: TestNode, flags: string): Promise<void> {
  const file = join(run.directory, "counting.raw");
  writeFileSync(file, countingDisk());
  await give(node, `image import ${file} --name counting --memory 32`);
  await give(node, `vm create pc --image counting ${flags} --wait`);
}

async function expectCounting(node: TestNode, uuid: string): Promise<void> {
  const counts = () => countsOn(readFileSync(join(node.dataDir, "vms", uuid, "disk.raw")));
  const { rounds } = counts();
  await eventually(() => counts().rounds > rounds + 2, waitMs, `the guest counts on ${node.name}`);
  expect(counts().differences).toBe(0);
}

/** Runs the script of the Debian package before an upgrade, as if it had installed the program of this node. */
function preinst({ address, launchOptions }: TestNode) {
  const bin = join(run.directory, "bin");
  mkdirSync(bin, { recursive: true });
  const command = `#!/bin/sh\nBLIXARD_ADDR=${address} exec ${programFileIn(launchOptions.program)} "$@"\n`;
  writeFileSync(join(bin, "blixard"), command, { mode: 0o755 });
  const script = readFileSync(new URL("../../../share/debian/preinst", import.meta.url), "utf8");
  const args = ["-c", script.replace("/usr/lib/blixard/current/node", process.execPath), "preinst", "upgrade"];
  return spawnSync("sh", args, { encoding: "utf8", env: { ...process.env, PATH: `${bin}:${process.env["PATH"]}` } });
}

describe.skipIf(missing !== undefined || missingForQemu() !== null)("a guest keeps running", () => {
  test.for([level5Commit, level6Commit, level7Commit, level8Commit])(
    "on a single node of %s, which raises its level without a command",
    async (commit) => {
      const cluster = await run.cluster(1, { program: await buildOf(commit) });
      const node = cluster.any;
      await cluster.work();
      await createGuest(node, "--failover lease");
      const { pid, uuid } = await cluster.vmWithPid("pc");
      if (commit !== level5Commit) expect(preinst(node).status).toBe(0);

      succeeded(await present(node, "node stop --for-restart"));
      await within(node.ended, waitMs, "the former daemon has ended");
      node.launchOptions = {};
      await node.start();
      expect((await cluster.vmWithPid("pc")).pid).toBe(pid);
      expect(await levels(cluster)).toEqual([workingLevel]);
      const leaseFile = join(node.dataDir, "vms", uuid, "lease");
      const lease = readFileSync(leaseFile, "utf8");
      await eventually(() => readFileSync(leaseFile, "utf8") !== lease, waitMs, "the lease of the guest is renewed");
      await expectCounting(node, uuid);
      await give(node, "vm stop pc --force --wait");
      expect(isAlive(pid)).toBe(false);
    },
  );

  test("if it is pinned while all nodes of 0.2.0 stop; it moves live, and gets new devices at its next start", async () => {
    const cluster = await run.cluster(2, { ...steadyVms, program: await buildOf(level5Commit) });
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    await cluster.work();
    await createGuest(n1, "--node n1");
    await replaceAll(cluster, steadyVms);
    await cluster.workersAreHealthy();
    const { uuid } = await cluster.vmWithPid("pc");
    await give(n1, "vm migrate pc --to n2 --live --wait");
    await expectCounting(n2, uuid);
    const guest = () => eventually(async () => (await cluster.vm("pc")).guest, waitMs, "QEMU describes its guest");
    expect(await guest()).not.toHaveProperty("extras");
    await give(n1, "vm restart pc --force --wait");
    expect(await guest()).toMatchObject({ extras: ["balloon", "cdrom", "tablet"] });
  });
});

describe.skipIf(missing !== undefined)("a cluster of an older release", () => {
  test.for([level1Commit, level8Commit])(
    "of %s gets no change from present commands, but can be backed up and stopped",
    async (commit) => {
      const node = (await run.cluster(1, { program: await buildOf(commit) })).any;
      const { appliedIndex } = await node.groupStatus();
      for (const line of ["kv put /a 1", "vm create web --driver process", "cluster prefer n1"])
        expectRefusal(
          await present(node, line),
          1,
          "NOT_IMPLEMENTED",
          /too old for changes[^]*Install blixard 0\.6\.0/,
        );
      expect((await node.groupStatus()).appliedIndex).toBe(appliedIndex);
      expect(succeeded(await present(node, "cluster upgrade")).stdout).toContain("The cluster is at level");
      succeeded(await present(node, `cluster backup ${join(run.directory, `${commit}.backup`)}`));
      succeeded(await present(node, "node stop"));
    },
  );

  test("is refused by the package and by the daemon, until 0.6.0 has raised it", async () => {
    const old = { ...steadyLeader, program: await buildOf(level8Commit) };
    const cluster = await run.cluster(2, old);
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    await give(n1, "kv put /kept yes");
    expect(preinst(n2)).toMatchObject({ status: 1, stderr: expect.stringMatching(/at level 8[^]*install 0\.6\.0/) });

    await n2.stop();
    expect(preinst(n2).status).toBe(0);
    n2.launchOptions = steadyLeader;
    n2.launch();
    expect((await within(n2.ended, waitMs, "the daemon refuses the cluster")).status).toBe(6);
    expect(n2.log).toMatch(/n1 runs an older release at level 8.*install 0\.6\.0/);
    expect(await withStorage(n2.dataDir, async ({ format }) => format)).toBe(formatOf(8));
    n2.launchOptions = old;
    await n2.start();
    await cluster.converged();

    await replaceAll(cluster, { ...steadyLeader, program: await buildOf(level9Commit) });
    expect(preinst(n2).status).toBe(1);
    await eventually(() => give(n1, "cluster upgrade --finish"), waitMs, "the level is raised");
    await allAt(cluster, workingLevel);
    expect(preinst(n2).status).toBe(0);
    n2.launchOptions = steadyLeader;
    await n2.restart();
    expect((await give(n2, "kv get /kept --consistent")).value).toBe("yes");
  });

  test("waits for a member that is off, and says so; that member catches up later", async () => {
    const cluster = await run.cluster(3, { ...steadyVms, program: await buildOf(level7Commit) });
    const [n1, n2, n3] = cluster.nodes as [TestNode, TestNode, TestNode];
    await cluster.work();
    await give(n1, "vm create web --driver process --node n1 --failover never --wait");
    const { pid } = await cluster.vmWithPid("web");
    await give(n1, "kv put /kept yes");
    for (const node of cluster.nodes) {
      await node.stop();
      node.launchOptions = steadyVms;
    }
    await Promise.all([n1.start(), n2.start()]);
    const advice = /at level 7.*n3 is offline.*--finish --without n3/;
    expectRefusal(await n2.cli(wordsOf("kv put /new no --timeout 1m")), 6, "WRONG_STATE", advice);
    await eventually(() => advice.test(n1.log), waitMs, "the log says why the node waits");
    expect(n1.log).not.toContain("VM adopted");
    expect(await give(n1, `cluster backup ${join(run.directory, "waiting.backup")}`)).toMatchObject({ level: 7 });
    expect(await give(n1, "cluster upgrade")).toMatchObject({ level: 7 });

    await give(n2, "cluster upgrade --finish --without n3");
    expect((await cluster.vmWithPid("web", n1)).pid).toBe(pid);
    await n3.start();
    expect((await give(n3, "kv get /kept --consistent")).value).toBe("yes");
    await cluster.workersAreHealthy();
  });

  test("has started a VM from one of two copies of unknown order: a move keeps the other one as a snapshot", async () => {
    const cluster = await run.cluster(3, { ...steadyLeader, program: await buildOf(level6Commit) });
    const [n1, , n3] = cluster.nodes as [TestNode, TestNode, TestNode];
    await cluster.work();
    const { uuid } = (await give(n1, "vm create db --driver process --disk 1 --failover lease --node n1 --wait")).vm;
    for (const { name, dataDir } of cluster.nodes) {
      await give(n1, `vm migrate db --to ${name} --wait`);
      writeFileSync(join(dataDir, "vms", uuid, "disk.raw"), name, { flag: "r+" });
    }
    await give(n1, "vm stop db --wait");
    await n3.stop();
    await eventually(() => give(n1, "worker drain n3 --dead --assert off --yes"), 120_000, "n3 is off");
    expect((await give(n1, "vm start db --accept-data-loss --wait")).vm.ownerName).toBe("n2");
    await give(n1, "vm stop db --wait");
    await n3.start();
    await replaceAll(cluster, steadyLeader);
    await allAt(cluster, workingLevel);

    await give(n1, "vm migrate db --to n1 --wait");
    const directory = join(n1.dataDir, "vms", uuid);
    const [kept = ""] = readdirSync(join(directory, "snapshots")).filter((name) => !name.endsWith(".json"));
    const firstBytes = (file: string): string => readFileSync(join(directory, file), "latin1").slice(0, 2);
    expect(["disk.raw", `snapshots/${kept}`].map(firstBytes)).toEqual(["n2", "n1"]);
    expect(JSON.stringify(await give(n1, "snapshot list db"))).toMatch(/passed-over-\d+/);
  });

  test("has no keys, so it exports its events, and says that it cannot sign", async () => {
    const node = await (await formWithoutKeys(await run.cluster(0), 1)).nodes[0]!.start();
    const { stdout } = succeeded(await present(node, "trace export --audit plain.jsonl"));
    expect(stdout).toMatch(/: [1-9]\d* events.*\nThe export is not signed: the cluster has no keys/);
    const check = (...flags: readonly string[]) => run.cli(["trace", "check-export", "plain.jsonl", ...flags]);
    expect(succeeded(await check()).stdout).toContain("Nobody vouches for this file");
    expectRefusal(await check("--signer", `sha256:${"0".repeat(64)}`), 8, "EXPORT_UNSIGNED");
  });
});
