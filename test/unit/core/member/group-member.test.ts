import { emptyState } from "../../../../src/core/state-machine/state/state.ts";
import { describe, expect, test } from "vitest";
import { encodeEnvelope } from "../../../../src/core/state-machine/envelope.ts";
import { newestLevel } from "../../../../src/core/state-machine/model/level.ts";
import { kvGet } from "../../../../src/core/state-machine/state/query.ts";
import { digest } from "../../../../src/core/state-machine/state/state.ts";
import { defaultRaftOptions } from "../../../../src/core/raft/state.ts";
import { create, worker } from "../state-machine/state-log.ts";
import { entry, group, member } from "../raft/member.ts";
import { OneNode } from "./one-node.ts";

describe("a group member", () => {
  test("answers a proposal with the result of its entry after the commit", () => {
    const node = new OneNode();
    node.becomeLeader();
    node.propose(1, { kind: "cluster-init", clusterId: "c" });
    node.propose(2, { kind: "kv-put", key: "/x", value: "1" });
    const replies = node.outputs.filter((output) => output.kind === "replied");
    expect(replies).toMatchObject([
      { id: 1, reply: { ok: true } },
      { id: 2, reply: { ok: true, value: { version: 1 } } },
    ]);
  });

  test("answers a read once, without waiting for another entry", () => {
    const node = new OneNode();
    node.becomeLeader();
    const index = node.groupMember.appliedIndex;
    const readable = () => node.outputs.filter((output) => output.kind === "readable");
    node.handle({ kind: "read", ids: [4] });
    expect(readable()).toEqual([{ kind: "readable", id: 4, index }]);
    node.propose(1, { kind: "cluster-init", clusterId: "c" });
    expect(readable()).toHaveLength(1);
  });

  test("reports a proposal that was applied only as answered, and no change of users for a key", () => {
    const node = new OneNode();
    node.becomeLeader();
    node.propose(1, { kind: "cluster-init", clusterId: "c" });
    node.outputs = [];
    node.propose(2, { kind: "kv-put", key: "/x", value: "1" });
    expect(node.outputs).toMatchObject([
      { kind: "replied" },
      { kind: "applied", vmsChanged: false, usersChanged: false },
    ]);
  });

  test("wakes the worker for an entry that changes only the disks of a VM", () => {
    const node = new OneNode();
    node.becomeLeader();
    node.propose(1, { kind: "cluster-init", clusterId: "c", level: newestLevel });
    node.propose(2, worker("a"));
    node.propose(3, create("db", { diskMib: 8 }), "vm");
    node.outputs = [];
    node.propose(4, { kind: "volume-grow", name: "db", diskMib: 16 });
    expect(node.outputs).toMatchObject([{ reply: { ok: true } }, { kind: "applied", vmsChanged: true }]);
  });

  test.each([1, 2])("removes old entries from its disk at level %i, and traces that from level 2 on", (level) => {
    const node = new OneNode({ keepEntries: 2 });
    node.becomeLeader();
    node.propose(1, { kind: "cluster-init", clusterId: "c", ...(level === 1 ? {} : { level }) });
    for (let id = 2; id < 9; id += 1) {
      node.propose(id, { kind: "kv-put", key: "/x", value: "1" });
      node.wait(60);
    }
    expect(node.disk.load()?.logStart.index).toBeGreaterThan(0);
    node.flushTrace();
    expect(node.trace.lines.some(({ event }) => event === "Trim")).toBe(level > 1);
  });

  test("has the same state after a restart, from the rows and the entries after them", () => {
    const node = new OneNode();
    node.becomeLeader();
    node.propose(1, { kind: "cluster-init", clusterId: "c" });
    node.wait(60);
    const rowsReach = node.disk.load()?.applied.index;
    node.propose(2, { kind: "kv-put", key: "/x", value: "1" });
    const before = { index: node.groupMember.appliedIndex, digest: digest(node.groupMember.state) };
    expect(before.index).toBeGreaterThan(rowsReach ?? 0);
    node.restart();
    expect(node.groupMember.appliedIndex).toBe(rowsReach);
    for (let times = 0; times < 3; times += 1) node.wait(700);
    expect(kvGet(node.groupMember.state, "/x")).toMatchObject({ version: 1 });
  });

  test("reports a proposal as lost if another entry has replaced it", () => {
    const node = new OneNode();
    node.becomeLeader();
    const { raft } = node.groupMember;
    const payload = encodeEnvelope({
      client: "t",
      sequence: 1,
      acknowledged: 1,
      command: { kind: "cluster-init", clusterId: "c" },
    });
    // Nothing is written: the entry stays uncommitted.
    const asked = node.groupMember.handle(
      { kind: "propose", proposals: [{ id: 7, kind: "command", payload }], timeMs: 5 },
      node.nowMs,
    );
    expect(asked.filter((output) => output.kind === "replied")).toEqual([]);
    const { lastIndex } = raft.log;
    const previous = raft.log.termAt(lastIndex - 1) ?? 0;
    const request = {
      kind: "AppendEntriesRequest",
      group,
      from: "b",
      to: "a",
      term: 9,
      prevLogIndex: lastIndex - 1,
      prevLogTerm: previous,
      entries: [entry(lastIndex, 9)],
      leaderCommit: 0,
      round: 1,
    } as const;
    expect(node.groupMember.handle({ kind: "receive", message: request }, node.nowMs)).toContainEqual({
      kind: "lost",
      id: 7,
      replaced: true,
    });
  });

  test("sends entries about a VM to its worker at once, even if learners take turns", () => {
    const node = new OneNode();
    node.becomeLeader();
    node.propose(1, { kind: "cluster-init", clusterId: "c" });
    const learners = Array.from({ length: defaultRaftOptions.learnersPerTick + 1 }, (_, at) => `l${at}`);
    for (const [at, id] of learners.entries())
      node.handle({ kind: "change", id: 100 + at, change: { kind: "add-learner", member: member(id) }, timeMs: 5 });
    const { lastIndex: matchIndex } = node.groupMember.raft.log;
    const answer = { kind: "AppendEntriesResponse", group, to: "a", term: node.groupMember.raft.currentTerm } as const;
    for (const from of learners)
      node.handle({ kind: "receive", message: { ...answer, from, success: true, matchIndex, round: 0 } });
    node.outputs = [];
    const receivers = () => node.outputs.flatMap((output) => (output.kind === "send" ? [output.message.to] : []));
    node.propose(2, { kind: "kv-put", key: "/x", value: "1" });
    expect(receivers()).toEqual([]);
    node.propose(3, worker("l5"), "vm");
    node.outputs = [];
    node.propose(4, create("web", { node: "l5" }), "vm");
    expect(node.outputs).toContainEqual(
      expect.objectContaining({ id: 4, reply: expect.objectContaining({ ok: true }) }),
    );
    expect(receivers()).toEqual(["l5"]);
  });

  test("lets voters relay entries from the level on at which all members understand it", () => {
    const relaysAt = (level: number): boolean => {
      const node = new OneNode();
      node.becomeLeader();
      node.propose(1, { kind: "cluster-init", clusterId: "c", level });
      node.wait(16);
      return node.groupMember.raft.relaysEntries;
    };
    expect([1, 3, 4].map(relaysAt)).toEqual([false, false, true]);
  });

  test("refuses a join with the id of a former member, also after a restart", () => {
    const node = new OneNode();
    node.becomeLeader();
    const add = (id: number) =>
      node.handle({ kind: "change", id, change: { kind: "add-learner", member: member("b") }, timeMs: 5 });
    add(1);
    node.handle({ kind: "change", id: 2, change: { kind: "remove", id: "b" }, timeMs: 6 });
    expect(node.outputs.filter(({ kind }) => kind === "changed")).toMatchObject([{ id: 1 }, { id: 2 }]);
    add(3);
    expect(node.outputs.at(-1)).toMatchObject({ kind: "refused", id: 3, refusal: { code: "REMOVED" } });
    node.wait(60);
    node.restart();
    for (let times = 0; times < 3; times += 1) node.wait(700);
    add(4);
    expect(node.outputs.at(-1)).toMatchObject({ kind: "refused", id: 4, refusal: { code: "REMOVED" } });
  });

  test("replaces its rows and log by a fetched snapshot", () => {
    const node = new OneNode();
    node.handle({
      kind: "receive",
      message: { kind: "InstallSnapshotRequest", group, from: "b", to: "a", term: 3, lastIncludedIndex: 5, round: 1 },
    });
    expect(node.outputs).toContainEqual({ kind: "fetch-snapshot", from: "b", atLeastIndex: 5 });
    const snapshot = {
      index: 5,
      term: 2,
      configuration: { voters: [member("b")], learners: [member("a")] },
      configurationIndex: 1,
    };
    node.disk.stage("t", []);
    const outputs = node.groupMember.install({ snapshot, state: emptyState, token: "t" }, node.nowMs);
    expect(outputs).toContainEqual({ kind: "applied", index: 5, vmsChanged: true, usersChanged: true });
    node.write();
    expect(node.disk.load()).toMatchObject({ applied: { index: 5 }, logStart: { index: 5, term: 2 } });
  });

  test("reports to waiting requests that a snapshot replaced their entries, and answers later ones", () => {
    const node = new OneNode();
    node.becomeLeader();
    const first = node.groupMember.raft.log.lastIndex + 1;
    const proposals = [1, 2, 3, 4].map((id) => {
      const command = { kind: "kv-put", key: "/x", value: "1" } as const;
      return {
        id,
        kind: "command" as const,
        payload: encodeEnvelope({ client: `t${id}`, sequence: 1, acknowledged: 1, command }),
      };
    });
    // Nothing is written: the entries stay uncommitted.
    node.groupMember.handle({ kind: "propose", proposals, timeMs: 5 }, node.nowMs);
    const index = first + 1;
    node.handle({
      kind: "receive",
      message: {
        kind: "InstallSnapshotRequest",
        group,
        from: "b",
        to: "a",
        term: 9,
        lastIncludedIndex: index,
        round: 1,
      },
    });
    const snapshot = { index, term: 8, configuration: { voters: [member("a")], learners: [] }, configurationIndex: 1 };
    node.disk.stage("t", []);
    const outputs = node.groupMember.install({ snapshot, state: emptyState, token: "t" }, node.nowMs);
    expect(outputs.filter(({ kind }) => kind === "lost")).toEqual([
      { kind: "lost", id: 1, replaced: false },
      { kind: "lost", id: 2, replaced: false },
      { kind: "lost", id: 3, replaced: true },
      { kind: "lost", id: 4, replaced: true },
    ]);
    for (let times = 0; times < 3; times += 1) node.wait(700);
    node.propose(5, { kind: "cluster-init", clusterId: "c" });
    expect(node.outputs).toContainEqual(expect.objectContaining({ kind: "replied", id: 5 }));
  });
});
