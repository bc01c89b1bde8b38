/** Bugs in what a node writes to its disk, and reads from it. `planted-bugs.ts` explains these tests. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { eventually } from "../support/eventually.ts";
import { SlowDisk } from "../support/slow-disk.ts";
import type { TestNode } from "../support/test-node.ts";
import { catchesUp, command, keysAt, killBeforeRows, leads, statusWhen, storedAt, writeRows } from "./node-steps.ts";
import { usePlantedBugs } from "./planted-bugs.ts";
import { earlyElections, waitMs } from "./planted-cluster.ts";

const plantedBug = usePlantedBugs();

/**
 * A new member syncs the directory of its history on its main thread. A disk that hangs then would freeze the daemon.
 */
async function hasMadeHistory(node: TestNode): Promise<void> {
  await eventually(() => existsSync(join(node.dataDir, "history")), waitMs, `${node.name} has made its history`);
  await node.groupStatus();
}

plantedBug("a follower acknowledges entries before they are durable", {
  patches: [
    {
      file: "core/raft/state.js",
      right: "if (last === undefined)",
      wrong: 'if (last === undefined || message.kind === "AppendEntriesResponse")',
    },
  ],
  law: "LeaderHasCommitted",
  rejectedAt: ["HandleAppendEntriesResponse"],
  says: /n2 sends an acknowledgement before its write is on its disk/,
  needs: ["gcc"],
  async provoke(cluster) {
    const disk = new SlowDisk(cluster.directory);
    const [n1, n2] = await cluster.form({}, { hasBug: true, environment: disk.environment });
    await hasMadeHistory(n2);
    disk.hangExcept(n1.pid);
    await command(n1, "kv", "put", "/acknowledged", "1");
    // If the trace of n2 ended before the commit, verify would report that its last lines may be missing.
    const { commitIndex: committed } = await n1.groupStatus();
    await statusWhen(n2, "knows of the commit", ({ commitIndex }) => commitIndex >= committed);
    await n2.kill9();
  },
});

plantedBug("a voter sends its vote before it is durable", {
  patches: [
    {
      file: "core/raft/state.js",
      right: "if (last === undefined)",
      wrong: 'if (last === undefined || message.kind === "RequestVoteResponse")',
    },
  ],
  law: "OneLeaderPerTerm",
  rejectedAt: ["HandleRequestVoteResponse"],
  says: /n2 sends a vote before its write is on its disk: n1 counts a vote of n2/,
  needs: ["gcc"],
  async provoke(cluster) {
    const disk = new SlowDisk(cluster.directory);
    const [n1, n2] = await cluster.form({}, {});
    // Without a leader, n2 would not make it.
    await hasMadeHistory(n2);
    await n1.kill9();
    await n2.kill9();
    await cluster.start(n2, { hasBug: true, elections: earlyElections, environment: disk.environment });
    await hasMadeHistory(n2);
    disk.hangExcept(process.pid);
    await cluster.start(n1, { elections: earlyElections });
    const { lastLogIndex: appended } = await leads(n1);
    // If the trace of n2 ended before the vote was counted, verify would report that its last lines may be missing.
    await statusWhen(n2, "has the entry of the new leader", ({ lastLogIndex }) => lastLogIndex >= appended);
    await n2.kill9();
  },
});

plantedBug("a leader counts its own entries before they are durable", {
  patches: [{ file: "core/raft/commit.js", right: "? state.durableIndex : 0", wrong: "? state.log.lastIndex : 0" }],
  law: "LeaderHasCommitted",
  rejectedAt: ["AdvanceCommitIndex"],
  says: /n1 commits entry \d+, which .*; it is not on the disk of n1 yet/,
  needs: ["gcc"],
  async provoke(cluster) {
    const disk = new SlowDisk(cluster.directory);
    const [n1, n2] = await cluster.form({ hasBug: true, environment: disk.environment }, {});
    await hasMadeHistory(n1);
    disk.hangExcept(n2.pid);
    await command(n1, "kv", "put", "/acknowledged", "1");
    await n1.kill9();
  },
});

plantedBug("a node does not store its vote", {
  patches: [{ file: "core/raft/state.js", right: "votedFor: state.votedFor", wrong: "votedFor: null" }],
  law: "DurableVoteIsKept",
  rejectedAt: ["Restart"],
  says: /n1 had voted for n1, and has voted for nobody after a restart/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true });
    const { term } = await leads(n1);
    await n1.stop();
    expect((await storedAt(n1)).hardState).toEqual({ currentTerm: term, votedFor: null });
    await n1.start();
  },
});

plantedBug("a node stores a new term only together with a vote", {
  patches: [
    {
      file: "core/member/pending-write.js",
      right: "effect.hardState !== null",
      wrong: "effect.hardState?.votedFor != null",
    },
  ],
  law: "DurableTermNeverFalls",
  rejectedAt: ["Restart"],
  says: /n2 had term \d+, and has \d+ after a restart/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({}, { hasBug: true });
    const { term } = await n2.groupStatus();
    await n2.stop();
    await n1.kill9();
    await cluster.start(n2, {});
    expect((await n2.groupStatus()).term).toBeLessThan(term);
  },
});

plantedBug("a restart drops the log after the rows", {
  patches: [
    {
      file: "core/member/group-member.js",
      right: "startTerm: logStart.term, entries,",
      wrong: "startTerm: logStart.term, entries: entries.filter(({ index }) => index <= applied.index),",
    },
  ],
  law: "CommittedAgrees",
  rejectedAt: ["Restart"],
  says: /n1 had \d+ entries on its disk, and has \d+ after a restart/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ elections: earlyElections });
    await writeRows(n1);
    const put = async (name: string): Promise<number> => (await command(n1, "kv", "put", `/${name}`, "1")).index;
    await killBeforeRows(n1, put);
    const acknowledged = (await storedAt(n1)).entries.at(-1)!;
    await cluster.start(n1, { hasBug: true });
    expect((await n1.groupStatus()).lastLogIndex).toBeLessThan(acknowledged.index);
  },
});

plantedBug("the deletion of a row does not reach the disk", {
  patches: [{ file: "core/member/changed-rows.js", right: "row.isGone && !row.isStored", wrong: "row.isGone" }],
  law: "VmsAgree",
  rejectedAt: ["RestoreRows"],
  says: /at entry \d+ the state of n1 is not that of the nodes which applied it before/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true, elections: earlyElections });
    await command(n1, "kv", "put", "/deleted", "1");
    await writeRows(n1);
    await command(n1, "kv", "delete", "/deleted");
    await writeRows(n1);
    expect(await keysAt(n1)).toEqual([]);
    await n1.restart();
    expect(await keysAt(n1)).toEqual(["/deleted"]);
  },
});

plantedBug("a follower applies entries with the time of its own clock", {
  patches: [{ file: "core/member/group-member.js", right: "timeMs: entry.timeMs", wrong: "timeMs: Date.now() + 1" }],
  law: "VmsAgree",
  rejectedAt: ["Apply"],
  says: /at entry \d+ the state of n2 is not that of the nodes which applied it before/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({}, { hasBug: true });
    await command(n1, "kv", "put", "/key", "1");
    const differs = async (): Promise<boolean> => {
      const [one, other] = await Promise.all([n1.groupStatus(), catchesUp(n2, n1)]);
      return one.appliedIndex === other.appliedIndex && one.digest !== other.digest;
    };
    await eventually(differs, waitMs, "n1 and n2 have different states after the same entry");
  },
});
