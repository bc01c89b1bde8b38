import { describe, expect, test } from "vitest";
import type { Configuration, ConfigurationChange } from "../../../../src/core/raft/configuration.ts";
import { committedConfiguration, configurationInForce } from "../../../../src/core/raft/state.ts";
import { configurationEntry, entry, kinds, logOf, member, sent, TestMember, voters } from "./member.ts";

const three = voters("a", "b", "c");

function leader(configuration: Configuration = three, options = {}): TestMember {
  const a = new TestMember("a", { currentTerm: 1, entries: logOf(configuration) }, options);
  a.lead(...configuration.voters.map(({ id }) => id).filter((id) => id !== "a"));
  return a;
}

const change = (a: TestMember, what: ConfigurationChange) => a.step({ kind: "change", id: 9, change: what, timeMs: 0 });
const refusal = (code: string) => [
  expect.objectContaining({ kind: "refused", refusal: expect.objectContaining({ code }) }),
];

describe("configuration changes", () => {
  test("wait until the leader has committed in its own term (2015)", () => {
    const a = leader();
    expect(change(a, { kind: "add-learner", member: member("d") })).toEqual(refusal("CHANGE_PENDING"));
    a.acknowledge("b", 2);
    expect(kinds(change(a, { kind: "add-learner", member: member("d") }))).toContain("accepted");
  });

  test("wait for that also if the configuration is known to be committed", () => {
    const applied = { index: 1, term: 1, configuration: three, configurationIndex: 1 };
    const a = new TestMember("a", { currentTerm: 1, entries: logOf(three), applied });
    a.lead("b", "c");
    expect(change(a, { kind: "remove", id: "c" })).toEqual(refusal("CHANGE_PENDING"));
  });

  test("keep the learners that they do not name, and check each member that enters", () => {
    const a = leader({ voters: three.voters, learners: [member("d")] });
    for (const id of ["b", "d"]) a.acknowledge(id, 2);
    expect(change(a, { kind: "replace", leaving: ["c"], entering: ["d", "x"] })).toEqual(refusal("NOT_FOUND"));
    change(a, { kind: "remove", id: "c" });
    expect(configurationInForce(a.raft).configuration.learners).toEqual([member("d")]);
  });

  test("are in force at a follower when it has their entry, and remove it when that is committed", () => {
    const c = new TestMember("c", { currentTerm: 1, entries: logOf(three) });
    const append = { kind: "AppendEntriesRequest", from: "a", term: 1, prevLogTerm: 1, round: 0 } as const;
    const entries = [configurationEntry(2, 1, voters("a", "b"))];
    const appended = c.receive({ ...append, prevLogIndex: 1, entries, leaderCommit: 1 });
    expect(appended).toContainEqual({ kind: "configuration", index: 2, configuration: voters("a", "b") });
    expect(kinds(appended)).not.toContain("removed");
    const committed = c.receive({ ...append, prevLogIndex: 2, entries: [], leaderCommit: 2 });
    expect(committed).toContainEqual({ kind: "removed", configurationIndex: 2 });
  });

  test("are made one at a time, and take effect when appended", () => {
    const a = leader();
    a.acknowledge("b", 2);
    change(a, { kind: "remove", id: "c" });
    expect(configurationInForce(a.raft)).toMatchObject({ index: 3, configuration: voters("a", "b") });
    expect(committedConfiguration(a.raft).index).toBe(1);
    expect(change(a, { kind: "add-learner", member: member("d") })).toEqual(refusal("CHANGE_PENDING"));
  });

  test.for([
    ["a member's id", { kind: "add-learner", member: { id: "b", name: "x", address: "x:1" } }, "ALREADY_EXISTS"],
    ["a member's address", { kind: "add-learner", member: { id: "x", name: "x", address: "b:1" } }, "CONFLICT"],
    ["a member's name", { kind: "add-learner", member: { id: "x", name: "b", address: "x:1" } }, "CONFLICT"],
    ["a voter to promote", { kind: "promote", id: "b" }, "ALREADY_EXISTS"],
    ["a stranger to promote", { kind: "promote", id: "x" }, "NOT_FOUND"],
    ["a stranger to remove", { kind: "remove", id: "x" }, "NOT_FOUND"],
    ["a learner to demote", { kind: "demote", id: "x" }, "NOT_FOUND"],
  ] as const)("refuse %s", ([, what, code]) => {
    const a = leader();
    a.acknowledge("b", 2);
    expect(change(a, what)).toEqual(refusal(code));
  });

  test("do not remove the last voter", () => {
    expect(change(leader(voters("a")), { kind: "remove", id: "a" })).toEqual(refusal("CONFLICT"));
  });

  test("make a voter a learner, unless it is the last voter", () => {
    expect(change(leader(voters("a")), { kind: "demote", id: "a" })).toEqual(refusal("CONFLICT"));
    const a = leader();
    a.acknowledge("b", 2);
    expect(kinds(change(a, { kind: "demote", id: "c" }))).toContain("accepted");
    expect(configurationInForce(a.raft).configuration).toEqual({ ...voters("a", "b"), learners: [member("c")] });
  });

  test("promote a learner only when it has caught up", () => {
    const a = leader({ voters: three.voters, learners: [member("d")] }, { maxPromoteLag: 1 });
    a.acknowledge("b", 2);
    a.propose(1, 2);
    expect(change(a, { kind: "promote", id: "d" })).toEqual(refusal("WRONG_STATE"));
    a.acknowledge("d", 3);
    expect(kinds(change(a, { kind: "promote", id: "d" }))).toContain("accepted");
  });
});

test("a learner that has never answered is not promoted, however short the log is", () => {
  const a = leader(voters("a"));
  a.persist();
  change(a, { kind: "add-learner", member: member("d") });
  a.persist();
  expect(committedConfiguration(a.raft).configuration.learners).toEqual([member("d")]);
  expect(change(a, { kind: "promote", id: "d" })).toEqual(refusal("WRONG_STATE"));
  a.acknowledge("d", 0);
  expect(change(a, { kind: "promote", id: "d" })).toEqual(refusal("WRONG_STATE"));
  a.acknowledge("d", 1);
  expect(kinds(change(a, { kind: "promote", id: "d" }))).toContain("accepted");
});

describe("quorums", () => {
  test("do not count learners", () => {
    const a = leader({ voters: three.voters, learners: [member("d")] });
    a.acknowledge("d", 2);
    expect(a.raft.commitIndex).toBe(0);
  });

  test("do not count a leader that removes itself, which steps down after the commit", () => {
    const a = leader();
    a.acknowledge("b", 2);
    change(a, { kind: "remove", id: "a" });
    a.persist();
    a.acknowledge("b", 3);
    expect([a.raft.role, a.raft.commitIndex]).toEqual(["Leader", 2]);
    const done = a.acknowledge("c", 3);
    expect(kinds(done).filter((kind) => kind !== "apply")).toEqual(
      expect.arrayContaining([
        "trace AdvanceCommitIndex",
        "send AppendEntriesRequest",
        "trace StepDown",
        "trace Removed",
        "removed",
      ]),
    );
  });
});

describe("a member", () => {
  test("restores the former configuration if the latest is truncated", () => {
    const without = voters("a", "b");
    const a = new TestMember("a", { currentTerm: 2, entries: [...logOf(three), configurationEntry(2, 2, without)] });
    expect(configurationInForce(a.raft).index).toBe(2);
    const request = {
      kind: "AppendEntriesRequest",
      from: "c",
      term: 3,
      prevLogIndex: 1,
      prevLogTerm: 1,
      entries: [entry(2, 3)],
      leaderCommit: 0,
      round: 1,
    } as const;
    const effects = a.receive(request);
    expect(configurationInForce(a.raft)).toEqual({ index: 1, configuration: three });
    expect(effects).toContainEqual({ kind: "configuration", configuration: three, index: 1 });
  });

  test("that commits its own demotion as the leader steps down, and stays a member", () => {
    const demoted = { voters: [member("b"), member("c")], learners: [member("a")] };
    const a = new TestMember("a", {
      currentTerm: 1,
      applied: { index: 1, term: 1, configuration: three, configurationIndex: 1 },
      entries: [...logOf(three), configurationEntry(2, 1, demoted)],
    });
    a.lead("b", "c");
    a.acknowledge("b", 3);
    const done = kinds(a.acknowledge("c", 3));
    expect([a.raft.role, a.raft.commitIndex]).toEqual(["Follower", 3]);
    expect(done).toContain("trace StepDown");
    expect(done.filter((kind) => /removed/i.test(kind))).toEqual([]);
  });

  test("that removed itself may campaign until that is committed, without its own vote (4.2.2)", () => {
    const a = new TestMember("a", {
      currentTerm: 1,
      applied: { index: 1, term: 1, configuration: voters("a", "b"), configurationIndex: 1 },
      entries: [...logOf(voters("a", "b")), configurationEntry(2, 1, voters("b"))],
    });
    expect(sent(a.wait(700), "PreVoteRequest")).toMatchObject([{ to: "b" }]);
    a.receive({ kind: "PreVoteResponse", from: "b", term: 2, voteGranted: true });
    a.persist();
    expect(a.raft.role).toBe("Candidate");
    a.receive({ kind: "RequestVoteResponse", from: "b", term: 2, voteGranted: true });
    expect(a.raft.role).toBe("Leader");
  });

  test("refuses a removed candidate, tells it so, and keeps its own term", () => {
    const a = leader();
    a.acknowledge("b", 2);
    change(a, { kind: "remove", id: "c" });
    a.persist();
    a.acknowledge("b", 3);
    const term = a.raft.currentTerm;
    const outputs = a.receive({ kind: "PreVoteRequest", from: "c", term: 9, lastLogIndex: 2, lastLogTerm: 2 });
    expect(kinds(outputs)).toEqual(["send RemovedNotice"]);
    a.receive({ kind: "RequestVoteRequest", from: "c", term: 9, lastLogIndex: 2, lastLogTerm: 2, transfer: true });
    expect(a.raft.currentTerm).toBe(term);
  });

  test("votes for an unknown candidate that may have newer entries", () => {
    const a = new TestMember("a", {
      currentTerm: 1,
      applied: { index: 1, term: 1, configuration: three, configurationIndex: 1 },
      entries: logOf(three),
    });
    const answer = a.receive({ kind: "PreVoteRequest", from: "d", term: 2, lastLogIndex: 7, lastLogTerm: 1 });
    expect(sent(answer, "PreVoteResponse")).toMatchObject([{ voteGranted: true }]);
  });
});

describe("a removal notice", () => {
  const notice = (configurationIndex: number, wasMember = false) =>
    ({ kind: "RemovedNotice", from: "b", term: 1, configurationIndex, wasMember }) as const;
  const formed = { index: 1, term: 1, configuration: three, configurationIndex: 1 };
  const removal = ["trace Removed", "removed"];

  test("from a member that knows of the removal is accepted, however little of the log is here", () => {
    for (const entries of [logOf(three), logOf(voters("a", "b"))]) {
      const c = new TestMember("c", { currentTerm: 1, entries });
      expect(kinds(c.receive(notice(5, true)))).toEqual(removal);
    }
  });

  test("from the first release is accepted if it is newer than the committed configuration with the node", () => {
    const c = new TestMember("c", { currentTerm: 1, applied: { ...formed, index: 3, configurationIndex: 3 } });
    expect(c.receive(notice(2))).toEqual([]);
    expect(kinds(c.receive(notice(5)))).toEqual(removal);
  });

  test("from the first release is ignored by a node whose join is not committed", () => {
    const joining = { ...voters("a", "b"), learners: voters("d").voters };
    for (const configuration of [three, joining]) {
      const entries = [...logOf(voters("a", "b")), configurationEntry(2, 1, configuration)];
      const joiner = new TestMember("d", { currentTerm: 1, entries });
      for (const index of [1, 5]) expect(joiner.receive(notice(index))).toEqual([]);
    }
  });

  test("is accepted by a former leader with later configurations that were never committed", () => {
    const unfinished = [voters("a", "b"), { ...three, learners: voters("d").voters }];
    for (const configuration of unfinished) {
      const entries = [...logOf(three), ...[2, 3, 4].map((index) => entry(index, 1))];
      const c = new TestMember("c", {
        currentTerm: 1,
        applied: formed,
        entries: [...entries, configurationEntry(5, 1, configuration)],
      });
      expect(kinds(c.receive(notice(3)))).toEqual(removal);
    }
  });

  test("of index 0 is a question, which only removed nodes get an answer to", () => {
    const a = leader();
    a.acknowledge("b", 2);
    for (const from of ["c", "x"]) expect(a.receive({ ...notice(0), from })).toEqual([]);
    change(a, { kind: "remove", id: "c" });
    expect(a.receive({ ...notice(0), from: "c" })).toEqual([]);
    a.persist();
    a.acknowledge("b", 3);
    expect(sent(a.receive({ ...notice(0), from: "c" }), "RemovedNotice")).toMatchObject([
      { to: "c", configurationIndex: 3, wasMember: true },
    ]);
  });
});

test("a snapshot without the node does not remove it if its join was not committed", () => {
  const joining = { ...voters("a", "b"), learners: voters("d").voters };
  const snapshot = { index: 9, term: 2, configuration: voters("a", "b"), configurationIndex: 5 };
  const fetched = (commitIndex: number) => {
    const entries = [...logOf(voters("a", "b")), configurationEntry(2, 1, joining)];
    const d = new TestMember("d", { currentTerm: 1, entries });
    const heartbeat = { prevLogIndex: 2, prevLogTerm: 1, entries: [], leaderCommit: commitIndex, round: 0 };
    d.receive({ kind: "AppendEntriesRequest", from: "a", term: 1, ...heartbeat });
    d.receive({ kind: "InstallSnapshotRequest", from: "b", term: 2, lastIncludedIndex: 9, round: 0 });
    return kinds(d.step({ kind: "snapshot-fetched", snapshot }));
  };
  expect(fetched(1)).not.toContain("removed");
  expect(fetched(2)).toContain("removed");
});
