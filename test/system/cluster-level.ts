/** What the tests of a level raise ask a cluster. */

import type { Cluster } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import type { TestNode } from "./test-node.ts";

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
        members.every(({ id, lostMs, program }) => id === leader.id || (lostMs === 0 && (program?.most ?? 1) > 1)) &&
        leader
      );
    },
    90_000,
    "the leader is connected to all members",
  );
}
