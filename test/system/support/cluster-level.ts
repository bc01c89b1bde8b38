/** What the tests of a level raise ask a cluster. */

import { newestLevel } from "../../../src/core/state-machine/model/level.ts";
import { formerBuild, level1Commit } from "../../upgrade/former-build.ts";
import type { Cluster } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import type { LaunchOptions, TestNode } from "./test-node.ts";

/** Returns the level at each running node. */
export async function levels({ live }: Cluster): Promise<readonly number[]> {
  return Promise.all(live.map(async (node) => (await node.json(["node", "status"])).level as number));
}

/** Waits for a leader that is connected to all members and knows that their programs support the next level. */
export function readyLeader(cluster: Cluster): Promise<TestNode> {
  return eventually(
    async () => {
      const leader = await cluster.leader();
      const { members } = await leader.groupStatus();
      return (
        members.every(
          ({ id, lostMs, program }) => id === leader.id || (lostMs === 0 && program?.most === newestLevel),
        ) && leader
      );
    },
    90_000,
    "the leader is connected to all members",
  );
}

export function allAt(cluster: Cluster, level: number): Promise<unknown> {
  const areThere = async (): Promise<boolean> => (await levels(cluster)).every((one) => one === level);
  return eventually(areThere, 60_000, `all nodes are at level ${level}`);
}

/** Stops all nodes, and then starts them with another program, as an upgrade across 0.6.0 needs. */
export async function replaceAll({ nodes, live }: Cluster, launchOptions: LaunchOptions): Promise<void> {
  await Promise.all(live.map((node) => node.stop()));
  for (const node of nodes) node.launchOptions = launchOptions;
  await Promise.all(nodes.map((node) => node.start()));
}

/** Only the first releases form a cluster without keys. Returns it stopped. */
export async function formWithoutKeys(cluster: Cluster, size: number): Promise<Cluster> {
  const { directory, missing } = await formerBuild(level1Commit);
  if (directory === undefined) throw new Error(missing);
  await cluster.form(size, { program: directory });
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  for (const node of cluster.nodes) node.launchOptions = {};
  return cluster;
}
