/** Bugs in elections and quorums. `planted-bugs.ts` explains these tests. */

import { expect } from "vitest";
import { eventually } from "../support/eventually.ts";
import { catchesUp, command, keysAt, leads, statusWhen, storedAt } from "./node-steps.ts";
import { usePlantedBugs } from "./planted-bugs.ts";
import { earlyElections, waitMs } from "./planted-cluster.ts";

const plantedBug = usePlantedBugs();

plantedBug("half of the votes win an election", {
  patches: [{ file: "core/raft/configuration.js", right: ".length > set.length", wrong: ".length >= set.length" }],
  law: "OneLeaderPerTerm",
  rejectedAt: ["Timeout"],
  says: /n2 starts an election in term \d+, but no quorum has granted it a pre-vote/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({}, {});
    await n2.kill9();
    await n1.kill9();
    await cluster.start(n2, { hasBug: true, elections: earlyElections });
    // Its status says "learner" if the kill came before it had stored that its promotion is committed.
    await eventually(() => n2.log.includes('"role":"Leader"'), waitMs, "n2 becomes the leader");
  },
});

plantedBug("voters prefer the candidate with the shorter log", {
  patches: [{ file: "core/raft/log.js", right: "lastIndex >= this.lastIndex", wrong: "lastIndex <= this.lastIndex" }],
  law: "OneLeaderPerTerm",
  rejectedAt: ["HandlePreVoteRequest"],
  says: /n2 answers a pre-vote request of n3, but it grants it to a node whose term or log is behind/,
  async provoke(cluster) {
    const [n1, n2, n3] = await cluster.form({}, {}, {});
    await n3.kill9();
    await command(n1, "kv", "put", "/acknowledged", "1");
    await n2.kill9();
    await n1.kill9();
    await Promise.all([n2, n3].map((node) => cluster.start(node, { hasBug: true, elections: earlyElections })));
    // n2 retires if it notices that its new leader lacks a committed entry, so n3 may lead only for a moment.
    await eventually(() => n3.log.includes('"role":"Leader"'), waitMs, "n3 becomes the leader");
    await n2.kill9();
    await n3.kill9();
    const { entries } = await storedAt(n3);
    const acknowledged = (await storedAt(n1)).entries.at(-1)!;
    expect(entries.find(({ index }) => index === acknowledged.index)?.term).not.toBe(acknowledged.term);
  },
});

plantedBug("a healthy leader votes for a node that disrupts it", {
  patches: [{ file: "core/raft/pre-vote.js", right: "return true;", wrong: "return false;" }],
  law: "OneLeaderPerTerm",
  rejectedAt: ["HandlePreVoteRequest"],
  says: /n1 answers a pre-vote request of n2, but it leads/,
  async provoke(cluster) {
    const slowHeartbeat = ["--heartbeat", "1s", "--election-timeout", "60s", "--disk-stall-bound", "60s"];
    const [n1, n2] = await cluster.form({ hasBug: true, elections: slowHeartbeat }, {});
    const { term: before } = await n1.groupStatus();
    await n2.kill9();
    await cluster.start(n2, { elections: ["--heartbeat", "50ms", "--election-timeout", "200ms"] });
    await statusWhen(n1, "has lost its term", ({ term }) => term > before);
  },
});

plantedBug("a learner campaigns", {
  patches: [
    {
      file: "core/raft/state.js",
      right: "if (isVoter(configuration, state.self))",
      wrong: "if (members(configuration).some(({ id }) => id === state.self))",
    },
  ],
  law: "OneLeaderPerTerm",
  rejectedAt: ["BecomePreCandidate"],
  says: /n2 asks for pre-votes in term \d+, but it is not a voter/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({}, { hasBug: true, isLearner: true, elections: earlyElections });
    await n1.kill9();
    await eventually(() => n2.log.includes('"role":"PreCandidate"'), waitMs, "n2 campaigns");
  },
});

plantedBug("a candidate does not raise its term", {
  patches: [{ file: "core/raft/role.js", right: "state.currentTerm += 1", wrong: "state.currentTerm += 0" }],
  law: "OneLeaderPerTerm",
  rejectedAt: ["Timeout"],
  says: /n1 starts an election in term \d+, but it states the term \d+, and this step gives \d+/,
  async provoke(cluster) {
    const [n1] = await cluster.form({});
    const { term } = await leads(n1);
    await n1.kill9();
    await cluster.start(n1, { hasBug: true, elections: earlyElections });
    expect(await leads(n1)).toMatchObject({ term });
  },
});

plantedBug("a leader commits what half of the voters have", {
  patches: [
    {
      // Not in `quorumValue`, where a read could show the bug before a commit does.
      file: "core/raft/commit.js",
      right: "quorumValue(configuration, (id) => matchIndexOf(state, id))",
      wrong: "Math.max(...configuration.voters.map(({ id }) => matchIndexOf(state, id)))",
    },
  ],
  law: "LeaderHasCommitted",
  rejectedAt: ["AdvanceCommitIndex"],
  says: /n1 commits entry \d+, which only n\d can be known to have/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({ hasBug: true }, {});
    await n2.kill9();
    await command(n1, "kv", "put", "/alone", "1");
  },
});

plantedBug("a follower commits every entry that it receives", {
  patches: [
    {
      file: "core/raft/append-entries.js",
      right: "Math.min(message.leaderCommit, matchIndex)",
      wrong: "Math.max(0, matchIndex)",
    },
  ],
  law: "CommittedAgrees",
  rejectedAt: ["HandleAppendEntriesRequest"],
  says: /n3 receives the entries after \d+ from n1, but it states the commit index \d+, and this step gives \d+/,
  async provoke(cluster) {
    const [n1, n2, n3] = await cluster.form({}, {}, { hasBug: true, isLearner: true });
    await catchesUp(n3, n1);
    await n2.kill9();
    const isAhead = async (): Promise<boolean> => {
      await n1.cli(["kv", "put", "/uncommitted", "1", "--timeout", "1s"]);
      return (await keysAt(n3)).includes("/uncommitted");
    };
    await eventually(isAhead, waitMs, "n3 has applied a write that has no quorum");
    expect(await keysAt(n1)).toEqual([]);
  },
});

plantedBug("a follower keeps an entry that conflicts with that of the leader", {
  patches: [
    {
      file: "core/raft/append-entries.js",
      right: "log.termAt(entry.index) !== entry.term",
      wrong: "log.termAt(entry.index) > entry.term",
    },
  ],
  law: "CommittedAgrees",
  rejectedAt: ["HandleAppendEntriesRequest"],
  says: /n1 keeps its entry \d+ of term \d+, although n\d has sent one of term \d+/,
  async provoke(cluster) {
    const [n1, n2, n3] = await cluster.form({}, {}, {});
    for (const follower of [n2, n3]) await catchesUp(follower, n1);
    for (const follower of [n2, n3]) await follower.kill9();
    const hasOwnEntry = async (): Promise<boolean> => {
      await n1.cli(["kv", "put", "/uncommitted", "1", "--timeout", "1s"]);
      const { lastLogIndex, commitIndex } = await n1.groupStatus();
      return lastLogIndex > commitIndex;
    };
    await eventually(hasOwnEntry, waitMs, "n1 has an entry without a quorum");
    await n1.kill9();
    await Promise.all([n2, n3].map((node) => cluster.start(node, { elections: earlyElections })));
    await command(n2, "kv", "put", "/committed", "1");
    await cluster.start(n1, { hasBug: true });
    await eventually(async () => (await keysAt(n1)).includes("/uncommitted"), waitMs, "n1 has applied its own entry");
  },
});

plantedBug("a leader answers a consistent read without a quorum", {
  patches: [{ file: "core/raft/read.js", right: "reached < open.round", wrong: "state.round < open.round" }],
  law: "ReadsAreFresh",
  rejectedAt: ["ServeRead"],
  says: /n1 answers a read, and only n1 can be known to take it for the leader/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({ hasBug: true }, {});
    await command(n1, "kv", "put", "/key", "1");
    n2.pause();
    await command(n1, "kv", "get", "/key", "--consistent");
    // If the trace of n2 ended before the read, verify would report that its last lines may be missing.
    n2.resume();
    await command(n1, "kv", "put", "/key", "2");
  },
});
