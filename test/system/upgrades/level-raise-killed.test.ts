/**
 * kill -9 of the leader and of members at each step of a raise. The level either rises or stays, and nothing else
 * changes.
 */

import { rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { newestLevel, workingLevel } from "../../../src/core/state-machine/model/level.ts";
import { formerBuild, level1Commit } from "../../upgrade/former-build.ts";
import { allAt, levels, readyLeader } from "../support/cluster-level.ts";
import { eventually, within } from "../support/eventually.ts";
import { type Outcome, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { LaunchOptions, TestNode } from "../support/test-node.ts";
import { WriteStream } from "../support/write-stream.ts";

const run = useRun();
const former = await formerBuild();
const killer = fileURLToPath(new URL("../support/kill-at-log-line.mjs", import.meta.url));

/** Messages in the log of a daemon by step. */
const steps = {
  begun: "raising the level of the cluster",
  fenced: "older programs refuse this data directory from now on",
  confirmed: "all members keep older programs out",
  raised: "the level of the cluster was raised",
} as const;

const newer: LaunchOptions = { environment: { BLIXARD_RAISE_LEVEL_AFTER: "1h", NODE_OPTIONS: `--import=${killer}` } };

/** Asks `asked` to raise the level, kills each of `nodes` at `step`, and restarts them. */
async function raiseAndKill(step: keyof typeof steps, nodes: readonly TestNode[], asked: TestNode): Promise<Outcome> {
  for (const { dataDir } of nodes) writeFileSync(`${dataDir}.kill-at`, steps[step]);
  const outcome = asked.cli(["cluster", "upgrade", "--finish"]);
  for (const node of nodes) {
    const { signal } = await within(node.ended, 60_000, `${node.name} is killed when it logs "${steps[step]}"`);
    expect(signal).toBe("SIGKILL");
  }
  await outcome;
  for (const node of nodes) await node.start();
  return outcome;
}

// Simulated nodes crash at the same steps:
// `test/proofs/simulation/second-level.test.ts`.
test.skipIf(former.missing !== undefined)(
  "nodes are killed at each step of a raise, and no acknowledged write is lost",
  async () => {
    const cluster = await run.cluster(3, { program: former.directory ?? "" });
    for (const node of cluster.nodes) {
      node.launchOptions = newer;
      await node.restart();
    }
    const stream = new WriteStream("raised", cluster.nodes, { lanes: 2, pauseMs: 20 });

    // A paused member is asked for its fence and is killed before it can write it.
    const leader = await readyLeader(cluster);
    const [last, asked] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
    last.pause();
    const refused = asked.cli(["cluster", "upgrade", "--finish"]);
    await eventually(() => leader.log.includes(steps.begun), 60_000, `${leader.name} begins to raise the level`);
    await last.kill9();
    expect((await refused).stderr).toMatch(new RegExp(`${last.name} (is offline|did not confirm)`));
    await last.start();

    for (const step of ["begun", "fenced", "confirmed"] as const) {
      // Only the last node has not yet written its fence.
      const present = await readyLeader(cluster);
      const killed = step === "fenced" ? last : present;
      const other = cluster.nodes.find((node) => node !== killed)!;
      expect((await raiseAndKill(step, [killed], other)).status, step).not.toBe(0);
      await stream.more(20);
      expect(await levels(cluster)).toEqual([9, 9, 9]);
    }

    const successor = await readyLeader(cluster);
    const [member, other] = cluster.nodes.filter((node) => node !== successor) as [TestNode, TestNode];
    await raiseAndKill("raised", [successor, member], other);
    await stream.more(20);
    await cluster.leader();
    expect(succeeded(await other.cli(["cluster", "upgrade", "--finish", "--json"])).json).toMatchObject({
      level: newestLevel,
    });
    await eventually(
      async () => (await levels(cluster)).every((level) => level === newestLevel),
      60_000,
      "all nodes are at the newest level",
    );
    await stream.stop();
    await cluster.converged();
    for (const node of cluster.nodes) await stream.check(node);
  },
);

test("nodes are killed at each step of the raise at their start, and the data of 0.1.0 is whole", async ({ skip }) => {
  const { directory: program = "", missing } = await formerBuild(level1Commit);
  skip(missing !== undefined, missing);
  await run.stopClusters();
  const cluster = await run.cluster(3, { program });
  await cluster.any.json(["kv", "put", "/kept", "yes"]);
  for (const node of cluster.nodes) await node.kill9();
  for (const line of Object.values(steps)) {
    for (const { dataDir } of cluster.nodes) writeFileSync(`${dataDir}.kill-at`, line);
    for (const node of cluster.nodes) {
      node.launchOptions = newer;
      node.launch();
    }
    await within(
      Promise.race(cluster.nodes.map(({ ended }) => ended)),
      60_000,
      `a node is killed when it logs "${line}"`,
    );
    await Promise.all(cluster.live.map((node) => node.kill9()));
    for (const { dataDir } of cluster.nodes) rmSync(`${dataDir}.kill-at`, { force: true });
  }
  await cluster.revive();
  await allAt(cluster, workingLevel);
  await cluster.converged();
  for (const node of cluster.nodes) expect((await node.json(["kv", "get", "/kept", "--consistent"])).value).toBe("yes");
});
