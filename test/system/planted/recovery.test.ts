/** Bugs in `cluster recover`. `planted-bugs.ts` explains these tests. */

import { expect } from "vitest";
import type { Json } from "../support/program.ts";
import type { TestNode } from "../support/test-node.ts";
import { command, keysAt, killBeforeRows, registerWorkers, votersAt, writeRows } from "./node-steps.ts";
import { usePlantedBugs } from "./planted-bugs.ts";
import { type PlantedCluster, earlyElections } from "./planted-cluster.ts";

const plantedBug = usePlantedBugs();

function recover(cluster: PlantedCluster, node: TestNode): Promise<Json> {
  return cluster.commandWithBug(["cluster", "recover", "--data-dir", node.dataDir, "--yes"]);
}

async function vmsAt(node: TestNode): Promise<readonly string[]> {
  const { vms } = await command(node, "vm", "list", "--consistent");
  return vms.map(({ name }: Json) => name);
}

plantedBug("a recovery skips the log after the rows", {
  patches: [{ file: "core/member/recovery-state.js", right: "entry.index <= applied.index", wrong: "entry.index > 0" }],
  law: "RecoveryKeepsCommitted",
  rejectedAt: ["Recover"],
  says: /the cluster that n2 recovers lacks committed entries that were on its disk/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({}, { isLearner: true });
    await registerWorkers(n1);
    const create = async (name: string): Promise<number> => {
      await command(n1, "vm", "create", name, "--driver", "process", "--memory", "16", "--no-start");
      return (await command(n2, "vm", "status", name, "--consistent")).changedIndex;
    };
    await writeRows(n2);
    const name = await killBeforeRows(n2, create);
    await n1.kill9();
    await recover(cluster, n2);
    await cluster.start(n2, { elections: earlyElections });
    expect(await vmsAt(n2)).not.toContain(name);
  },
});

plantedBug("a recovery keeps the lost members as voters", {
  patches: [
    {
      file: "daemon/host/offline.js",
      right: "stagedSnapshot: token, hardState, applied }",
      wrong: "stagedSnapshot: token, hardState, applied: { ...applied, configuration: recoverable.configuration } }",
    },
  ],
  law: "MembershipAgreedAfterRemove",
  rejectedAt: ["Restart"],
  says: /n1 does not use the members of the last configuration in its log/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({}, {});
    await n2.kill9();
    await n1.kill9();
    await recover(cluster, n1);
    await cluster.start(n1, {});
    expect(await votersAt(n1)).toEqual(["n1", "n2"]);
  },
});

plantedBug("a recovery does not store the keys", {
  patches: [
    {
      file: "core/member/recovery-state.js",
      right: "if (value !== null)",
      wrong: 'if (value !== null && table !== "kv")',
    },
  ],
  law: "VmsAgree",
  rejectedAt: ["RestoreRows"],
  says: /at entry \d+ the state of n1 is not that of the nodes which applied it before/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({}, {});
    await command(n1, "kv", "put", "/acknowledged", "1");
    await n2.kill9();
    await n1.kill9();
    await recover(cluster, n1);
    await cluster.start(n1, {});
    expect(await keysAt(n1)).toEqual([]);
  },
});

plantedBug("a recovery begins no new epoch", {
  patches: [{ file: "daemon/host/offline.js", right: "Math.max(epoch + 1,", wrong: "Math.min(epoch," }],
  law: "CommittedAgrees",
  rejectedAt: ["Recover"],
  says: /n1 begins the group meta at entry \d+, but a recovery must begin a new epoch/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({}, {});
    await n2.kill9();
    await n1.kill9();
    expect(await recover(cluster, n1)).toMatchObject({ recovered: { epoch: 1 } });
  },
});

plantedBug("a recovery goes on although the quorum answers", {
  patches: [
    {
      file: "cli/views/cluster/recovery-view.js",
      right: "up.length + unasked.length + own <= voters / 2",
      wrong: "unasked.length + own <= voters / 2",
    },
  ],
  law: "OneEpochAtATime",
  rejectedAt: ["AdvanceCommitIndex"],
  says: /n1 commits entries in epoch 1 after .*, although n2 has ended that epoch/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({ elections: earlyElections }, { isLearner: true });
    await n2.stop();
    await recover(cluster, n2);
    // Only the header of a trace file has a time, and a restart begins a file.
    await n1.kill9();
    await n1.start();
    await command(n1, "kv", "put", "/former", "1");
    await n1.kill9();
    await cluster.start(n2, { elections: earlyElections });
    await command(n2, "kv", "put", "/recovered", "1");
    expect(await keysAt(n2)).toEqual(["/recovered"]);
  },
});
