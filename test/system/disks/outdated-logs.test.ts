/** The log knows less than the disks: after a recovery (row O7), and after a rollback of a data directory (row D2). */

import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { journalDisk, journalOn } from "../support/boot-disk.ts";
import { shortLeases, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { diskOf, waits } from "../support/marked-disk.ts";
import { endProcessesIn } from "../support/own-processes.ts";
import { filesIn, poolPath } from "../support/pool-files.ts";
import { type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { guestsIn } from "../support/running-guests.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
// The traces go back in time with their data directories.
run.isVerified = false;
const waitMs = 120_000;
const must = (node: TestNode, line: string, ...more: string[]) => node.json([...line.split(" "), ...more]);

async function turnOff(node: TestNode): Promise<void> {
  await node.kill9();
  await endProcessesIn(node.dataDir);
}

function saveDataDirectory({ dataDir }: TestNode): void {
  execFileSync("cp", ["-a", dataDir, `${dataDir}.saved`]);
}

function restoreDataDirectory({ dataDir }: TestNode): void {
  rmSync(dataDir, { recursive: true });
  renameSync(`${dataDir}.saved`, dataDir);
}

test.skipIf(missingForQemu("qemu-nbd") !== null)(
  "the recovered node does not start its VM from before a failover, but waits for the newer disk",
  async () => {
    const cluster = await run.cluster(3, { flags: shortLeases().flags });
    const [n1, n2, n3] = cluster.nodes as [TestNode, TestNode, TestNode];
    await must(n1, "cluster transfer n1");
    for (const node of [n2, n3]) await must(node, "worker register");
    writeFileSync(join(run.directory, "counting.raw"), journalDisk());
    await must(n2, `image import ${join(run.directory, "counting.raw")} --name counting --memory 16`);
    const flags = "--image counting --memory 16 --offline --node n2 --boot-deadline 3m --replicas 2";
    const { uuid } = (await must(n1, `vm create db ${flags}`, ...waits)).vm;
    const roundsOn = (node: TestNode): number =>
      journalOn(readFileSync(diskOf(node, uuid))).reduce((sum, { rounds }) => sum + rounds, 0);
    const runsOn = (asked: TestNode, name: string) => async (): Promise<boolean> => {
      const { ownerName, observed } = await cluster.vm("db", asked);
      return ownerName === name && observed === "running";
    };
    await turnOff(n2);
    const old = roundsOn(n2);
    await eventually(runsOn(n1, "n3"), waitMs, "db has failed over");
    await eventually(() => roundsOn(n3) > old + 3, waitMs, "the guest has written there");
    // Only its stored state tells n3 later that its last entry about db is committed. Without that, an operator must
    // choose the disk. A backup waits until the state is stored.
    await must(n3, "cluster backup", join(run.directory, "n3.backup"));
    await n3.stop();
    await endProcessesIn(n3.dataDir);
    await turnOff(n1);
    const newest = roundsOn(n3);

    succeeded(await run.cli(["cluster", "recover", "--data-dir", n2.dataDir, "--yes"]));
    await n2.start();
    const waitsForN3 = async (): Promise<Json> => {
      const status = await must(n2, "vm status db");
      return status.observed === "waiting" && status;
    };
    expect((await eventually(waitsForN3, waitMs, "db waits")).advice).toMatch(/may have a newer disk: n3/);
    expect(guestsIn(run.directory, "db")).toEqual([]);

    await n3.start();
    const isRetired = async () => (await n3.ask((it) => it.cluster.nodeStatus({ evenIfRetired: true }))).retired;
    await eventually(isRetired, waitMs, "n3 has learned of the recovery");
    const { token } = await must(n2, "cluster token n3");
    succeeded(await n3.process(["cluster", "join", n2.address, "--token", token, "--keep-disks"]));
    succeeded(await n3.process(["worker", "register"]));
    await eventually(runsOn(n2, "n3"), waitMs, "db runs from the brought disk");
    expect([roundsOn(n2), roundsOn(n3) >= newest]).toEqual([old, true]);
    expect((await cluster.vm("db", n2)).damages).toBeUndefined();
    await run.stopClusters();
    const former = readdirSync(join(n3.dataDir, "former")).map((id) => join(n3.dataDir, "former", id, "traces"));
    succeeded(await run.cli(["verify", n1.traces, n2.traces, n3.traces, ...former]));
  },
);

// After a kill, the stored state is older than the first stamp, so the next daemon finds its record only in the log.
test.each(["stop", "kill9"] as const)(
  "the data directory of a single machine, saved after %s, goes back without its pool: the newer disk is used, and named",
  async (end) => {
    const cluster = await run.cluster(1, steadyVms);
    const n1 = cluster.any;
    await cluster.work();
    const pool = poolPath(run.directory, `pool-${end}`);
    await must(n1, `pool add fast ${pool}`);
    const { uuid } = (await must(n1, "vm create db --driver process --disk 4 --storage fast --no-start")).vm;
    // A backup waits until the state is stored.
    await must(n1, "cluster backup", join(run.directory, `${end}.backup`));
    await must(n1, "vm start db", ...waits);
    await must(n1, "vm stop db", ...waits);
    await n1[end]();
    saveDataDirectory(n1);
    await n1.start();
    await must(n1, "vm start db", ...waits);
    const disk = join(filesIn(pool, n1, uuid), "disk.raw");
    writeFileSync(disk, "newer", { flag: "r+" });
    await must(n1, "vm stop db", ...waits);
    await n1.stop();
    restoreDataDirectory(n1);
    await n1.start();
    const isNamed = async () => /newer than the log/.test((await n1.cli(["cluster", "health"])).stderr);
    await eventually(isNamed, waitMs, "health names the rollback before the disk is used");
    await must(n1, "vm start db", ...waits);
    expect(readFileSync(disk, "latin1")).toMatch(/^newer/);
    expect((await n1.cli(["cluster", "health"])).stderr).toMatch(/so the data directory went back in time/);
  },
);

test.skipIf(missingForQemu("qemu-nbd") !== null)(
  "all data directories go back to before a failover: the VM goes on with the newer disk",
  async () => {
    const cluster = await run.cluster(3, { flags: shortLeases().flags });
    const [n1, n2, n3] = cluster.nodes as [TestNode, TestNode, TestNode];
    const onAll = (act: (node: TestNode) => unknown) => Promise.all(cluster.nodes.map(act));
    const pools = new Map([n2, n3].map((node) => [node, poolPath(run.directory, `pool-${node.name}`)]));
    for (const [node, pool] of pools) {
      await must(node, "worker register");
      await must(node, `pool add fast ${pool}`);
    }
    writeFileSync(join(run.directory, "counting.raw"), journalDisk());
    await must(n2, `image import ${join(run.directory, "counting.raw")} --name counting --memory 16`);
    const flags = "--image counting --memory 16 --offline --node n2 --boot-deadline 3m --replicas 2 --storage fast";
    const { uuid } = (await must(n1, `vm create db ${flags}`, ...waits)).vm;
    const diskOn = (node: TestNode): Buffer => readFileSync(join(filesIn(pools.get(node)!, node, uuid), "disk.raw"));
    const roundsOn = (node: TestNode): number => journalOn(diskOn(node)).reduce((sum, { rounds }) => sum + rounds, 0);
    await onAll(turnOff);
    await onAll(saveDataDirectory);
    const old = roundsOn(n2);
    await Promise.all([n1.start(), n3.start()]);
    await eventually(() => roundsOn(n3) > old + 3, waitMs, "the guest has written after its failover");
    await Promise.all([n1, n3].map(turnOff));
    const newest = roundsOn(n3);

    await onAll(restoreDataDirectory);
    // The quorum needs n3, so it answers when n2 asks for its stamp.
    await Promise.all([n2.start(), n3.start()]);
    await n1.start();
    const isRepaired = async (): Promise<boolean> => {
      const { ownerName, observed, secondCopy } = await cluster.vm("db", n1);
      return ownerName === "n3" && observed === "running" && secondCopy.state === "in-sync";
    };
    await eventually(isRepaired, waitMs, "db runs on n3 with two copies");
    await must(n1, "vm pause db", ...waits);
    expect([roundsOn(n3) >= newest, diskOn(n2).equals(diskOn(n3))]).toEqual([true, true]);
    expect((await n1.cli(["cluster", "health"])).stderr).toMatch(/so the data directory went back in time/);
  },
);
