/** Bugs in the changes of members. `planted-bugs.ts` explains these tests. */

import { expect } from "vitest";
import { configurationOf } from "../../../src/core/raft/configuration.ts";
import { eventually, within } from "../support/eventually.ts";
import {
  catchesUp,
  command,
  registerWorkers,
  startStubbornService,
  statusWhen,
  storedAt,
  stubbornProcesses,
  votersAt,
} from "./node-steps.ts";
import { usePlantedBugs } from "./planted-bugs.ts";
import { waitMs } from "./planted-cluster.ts";

const plantedBug = usePlantedBugs();

/** Without this, a daemon ends a moment after its removal, and most bugs of a removed node have no time to happen. */
const ignoredRemoval = { file: "daemon/running-daemon.js", right: "|| this.#isLeaving", wrong: "|| !this.#isLeaving" };

plantedBug("a follower ignores an entry that removes a member", {
  patches: [
    {
      file: "core/raft/append-entries.js",
      right: 'entry.kind === "configuration"',
      wrong:
        'entry.kind === "configuration" && configurationOf(entry).voters.length >= configurationInForce(state).configuration.voters.length',
    },
  ],
  law: "MembershipAgreedAfterRemove",
  rejectedAt: ["HandleAppendEntriesRequest"],
  says: /n2 does not use the members of the last configuration in its log/,
  async provoke(cluster) {
    const [n1, n2, n3] = await cluster.form({}, { hasBug: true }, {});
    await n3.stop();
    await command(n1, "cluster", "remove", "n3");
    await catchesUp(n2, n1);
    expect(await votersAt(n1)).toEqual(["n1", "n2"]);
    expect(await votersAt(n2)).toEqual(["n1", "n2", "n3"]);
  },
});

plantedBug("a leader removes another member than it was asked to", {
  patches: [
    {
      file: "core/raft/next-configuration.js",
      right: "voters.filter(({ id }) => !leaving.includes(id))",
      wrong: "voters.filter(({ id }) => leaving.length === 0 || leaving.includes(id))",
    },
  ],
  law: "MembershipAgreedAfterRemove",
  rejectedAt: ["ChangeConfiguration"],
  says: /n1 was asked to remove n2, and appends the voters n2,/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({ hasBug: true }, {});
    await n1.cli(["cluster", "remove", "n2", "--timeout", "10s"]);
    await eventually(async () => (await votersAt(n2)).join() === "n2", waitMs, "n2 is the only voter");
    await n1.ended;
  },
});

plantedBug("a follower takes the name in a removal for that of another member", {
  patches: [
    {
      file: "daemon/membership/membership.js",
      right: "member.id === node || member.name === node",
      wrong: 'member.id === node || member.name === node.replace("n3", "n2")',
    },
  ],
  law: "MembershipAgreedAfterRemove",
  rejectedAt: ["ChangeConfiguration"],
  says: /n1 was asked to remove n3, and appends the voters n1, and the learners n3/,
  async provoke(cluster) {
    const [n1, n2, n3] = await cluster.form({}, { isLearner: true }, { isLearner: true, hasBug: true });
    await command(n3, "cluster", "remove", "n3");
    expect((await n1.groupStatus()).members.map(({ name }) => name)).toEqual(["n1", "n3"]);
    await n2.kill9();
  },
});

plantedBug("a leader goes on leading after its removal", {
  patches: [
    {
      file: "core/raft/commit.js",
      right: "committed.index > 0 && !isVoter(",
      wrong: "committed.index === 0 && !isVoter(",
    },
    ignoredRemoval,
  ],
  law: "MembershipAgreedAfterRemove",
  rejectedAt: ["ClientRequest", "ReadIndex", "AdvanceCommitIndex", "Removed"],
  says: /n1 still leads, although it has committed a configuration in which it does not vote/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true }, {});
    await command(n1, "cluster", "remove", "n1");
    expect(await votersAt(n1)).toEqual(["n2"]);
    const { configurationIndex } = await n1.groupStatus();
    // The write has no answer if n2 has closed its connections to n1 already.
    const hasAppended = async (): Promise<boolean> => {
      await n1.cli(["kv", "put", "/after", "1", "--timeout", "2s"]);
      const { role, lastLogIndex } = await n1.groupStatus();
      return role === "leader" && lastLogIndex > configurationIndex;
    };
    await eventually(hasAppended, waitMs, "n1 appends an entry after its removal");
  },
});

plantedBug("a learner takes every change of the members for its removal", {
  patches: [
    {
      file: "core/raft/commit.js",
      right: "&& !isMember(committed.configuration, state.self)",
      wrong: "&& !isVoter(committed.configuration, state.self)",
    },
  ],
  law: "MembershipAgreedAfterRemove",
  rejectedAt: ["Removed"],
  says: /n2 counts itself as removed by entry \d+, which does not remove it/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({}, { hasBug: true, isLearner: true });
    await command(n1, "cluster", "prefer", "n1");
    await within(n2.ended, waitMs, "n2 ends");
    expect(n2.log).toContain("this node was removed from the cluster");
    expect((await n1.groupStatus()).members.map(({ name }) => name)).toContain("n2");
  },
});

plantedBug("a leader replaces a voter without a joint configuration", {
  patches: [
    {
      file: "core/raft/next-configuration.js",
      right: "{ ...next, outgoing: configuration.voters }",
      wrong: "{ ...next }",
    },
  ],
  law: "MembershipAgreedAfterRemove",
  rejectedAt: ["ChangeConfiguration"],
  says: /n1 changes the members at entry \d+, but one entry may change only one member/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({ hasBug: true }, {}, { isLearner: true });
    await command(n1, "cluster", "replace", "n2", "--with", "n3");
    await n1.kill9();
    if (n2.isUp) await n2.kill9();
    const changes = (await storedAt(n1)).entries.filter(({ kind }) => kind === "configuration").map(configurationOf);
    expect(changes.at(-1)?.voters.map(({ name }) => name)).toEqual(["n1", "n3"]);
    expect(changes.filter(({ outgoing }) => outgoing !== undefined)).toEqual([]);
  },
});

// Three guards prevent this, so it needs three bugs.
plantedBug("a node leaves with a service, goes on after its removal, and starts the service", {
  patches: [
    {
      file: "daemon/membership/member-changes.js",
      right: "refuseOccupied(groupMember.state, resolve(id))",
      wrong: "resolve(id)",
    },
    ignoredRemoval,
    { file: "daemon/daemon.js", right: " && !node.groupMember.isRemoved", wrong: "" },
  ],
  law: "MembershipAgreedAfterRemove",
  rejectedAt: ["LaunchVm"],
  says: /n1 lets `service\/stubborn` run after its removal/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true }, {}, { isLearner: true });
    await registerWorkers(n1);
    const first = await startStubbornService(n1);
    // The new process starts when this one has ended.
    await command(n1, "service", "restart", "stubborn", "--grace", "10m");
    await command(n1, "cluster", "replace", "n1", "--with", "n3");
    await statusWhen(n1, "has stepped down", ({ role }) => role !== "leader");
    expect(await votersAt(n1)).toEqual(["n2", "n3"]);
    process.kill(first, "SIGKILL");
    await eventually(() => stubbornProcesses(n1).some((pid) => pid !== first), waitMs, "n1 starts the service");
  },
});
