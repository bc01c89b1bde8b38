/**
 * Trace lines state what the node acts on after a step, and not the input of the step. Each test breaks the code
 * between the two, so that a copy of the input would hide the bug.
 */

import { describe, expect, test } from "vitest";
import { encodeEnvelope } from "../../../../src/core/state-machine/envelope.ts";
import type { Command } from "../../../../src/core/state-machine/model/commands.ts";
import { newestLevel } from "../../../../src/core/state-machine/model/level.ts";
import type { Name } from "../../../../src/core/state-machine/model/records.ts";
import { mostShards } from "../../../../src/core/state-machine/model/kv/shard-layout.ts";
import type { ReplicatedState } from "../../../../src/core/state-machine/state/state.ts";
import type { Table } from "../../../../src/core/state-machine/tables/table.ts";
import { type Entry, makeEntry } from "../../../../src/base/entry.ts";
import type {
  Configuration,
  PlacedConfiguration,
  ConfigurationChange,
} from "../../../../src/core/raft/configuration.ts";
import { ShardLines } from "../../../../src/core/member/shard-lines.ts";
import { isVmCommand } from "../../../../src/core/member/traced.ts";
import type { Line } from "../../../conformance/sample-files.ts";
import { GroupLogs, keyIn, put } from "../state-machine/group-logs.ts";
import { create, worker } from "../state-machine/state-log.ts";
import { addPool, reportedPool } from "../state-machine/decisions/ceph-cluster.ts";
import { configurationEntry, entry, group, member, TestMember, voters } from "../raft/member.ts";
import { OneNode } from "./one-node.ts";

function lastLine(node: OneNode, event: string): Line {
  node.flushTrace();
  return node.trace.lines.findLast((line) => line.event === event) as unknown as Line;
}

function leader(level = newestLevel): OneNode {
  const node = new OneNode();
  node.becomeLeader();
  node.propose(1, { kind: "cluster-init", clusterId: "c", level });
  return node;
}

describe("a leader that records other members than its entry has, lists those that it has recorded", () => {
  function recordOnly({ groupMember: { raft } }: OneNode, configuration: Configuration): void {
    const recorded = [...raft.configurations];
    const push = ({ index }: PlacedConfiguration) => Array.prototype.push.call(recorded, { index, configuration });
    raft.configurations = Object.assign(recorded, { push });
  }

  const change = (node: OneNode, wanted: ConfigurationChange): void =>
    node.handle({ kind: "change", id: 9, change: wanted, timeMs: 5 });

  test("Bootstrap", () => {
    const node = new OneNode();
    recordOnly(node, voters("a", "x"));
    node.handle({ kind: "bootstrap", member: member("a"), timeMs: 1 });
    expect(lastLine(node, "Bootstrap")["voters"]).toEqual(["a", "x"]);
  });

  test("ChangeConfiguration", () => {
    const node = leader();
    recordOnly(node, { ...voters("a", "x"), learners: [member("y")] });
    change(node, { kind: "add-learner", member: member("b") });
    expect(lastLine(node, "ChangeConfiguration")).toMatchObject({ voters: ["a", "x"], learners: ["y"] });
  });

  test("EnterJoint", () => {
    const node = leader();
    change(node, { kind: "add-learner", member: member("b") });
    const { currentTerm: term, log } = node.groupMember.raft;
    const answer = { kind: "AppendEntriesResponse", group, from: "b", to: "a", term, round: 0, promiseMs: 0 } as const;
    node.handle({ kind: "receive", message: { ...answer, success: true, matchIndex: log.lastIndex } });
    recordOnly(node, { ...voters("a", "x"), learners: [member("y")] });
    change(node, { kind: "replace", leaving: ["a"], entering: ["b"] });
    expect(lastLine(node, "EnterJoint")).toMatchObject({ voters: ["a", "x"], learners: ["y"] });
  });
});

test("a follower that installs a snapshot at another entry states that entry", () => {
  const a = new TestMember("a", { currentTerm: 2 });
  a.receive({ kind: "InstallSnapshotRequest", from: "b", term: 2, lastIncludedIndex: 9, round: 0 });
  const reset = a.raft.log.reset.bind(a.raft.log);
  a.raft.log.reset = () => reset(8, 1);
  Object.defineProperty(a.raft, "commitIndex", { get: () => a.raft.log.startIndex, set: () => {} });
  const snapshot = { index: 9, term: 2, configuration: voters("a", "b"), configurationIndex: 1 };
  expect(a.step({ kind: "snapshot-fetched", snapshot })[0]).toMatchObject({
    event: { event: "InstallSnapshot", index: 8, snapshotTerm: 1 },
  });
});

test("a shard that locks only some keys of a batch lists only their slots", () => {
  const shard = GroupLogs.withShards(1).shards[0]!;
  const [locked = "", forgotten = ""] = [1, 2].map((slot) => keyIn(slot, mostShards));
  const locks = shard.state.locks as Table<number>;
  const set = locks.set.bind(locks);
  locks.set = (key, id) => set(key, key === forgotten ? id + 1 : id);
  const operations = [put(locked, "1"), put(forgotten, "1")];
  const command = { kind: "batch-lock", id: 99, asked: { client: "c", sequence: 1 }, operations } as const;
  const payload = encodeEnvelope({ client: "c2", sequence: 1, acknowledged: 1, command });
  const applied = shard.append(payload);
  const line = new ShardLines().lineOf(shard.state, makeEntry(shard.index, 1, 0, "command", payload), applied);
  expect(line).toMatchObject({ event: "LockKeys", slots: [1] });
});

describe("a follower", () => {
  function follower(level = newestLevel): OneNode {
    const node = leader(level);
    append(node, [configurationEntry(4, 3, voters("a", "b", "c"))], 4);
    return node;
  }

  function append(node: OneNode, entries: readonly Entry[], leaderCommit: number): void {
    const { index, term } = entries[0]!;
    const previous = { prevLogIndex: index - 1, prevLogTerm: node.groupMember.raft.log.termAt(index - 1)! };
    const message = { kind: "AppendEntriesRequest", group, from: "b", to: "a", term, round: 0 } as const;
    node.handle({ kind: "receive", message: { ...message, ...previous, entries, leaderCommit } });
  }

  const removal = configurationEntry(5, 3, voters("a", "b"));

  test("states the members when entries change them, and only then", () => {
    const node = follower();
    append(node, [removal], 4);
    expect(lastLine(node, "HandleAppendEntriesRequest")["members"]).toEqual({
      index: 5,
      voters: ["a", "b"],
      learners: [],
    });
    append(node, [entry(6, 3)], 4);
    expect(lastLine(node, "HandleAppendEntriesRequest")).not.toHaveProperty("members");
  });

  test("states the former members when a new leader replaces the change", () => {
    const node = follower();
    append(node, [removal], 4);
    append(node, [entry(5, 4)], 4);
    expect(lastLine(node, "HandleAppendEntriesRequest")["members"]).toMatchObject({
      index: 4,
      voters: ["a", "b", "c"],
    });
  });

  test.each([7, newestLevel])("that ignores a removal does not list it as applied, at level %i", (level) => {
    const node = follower(level);
    const { raft } = node.groupMember;
    raft.configurations = Object.assign([...raft.configurations], { push: () => 0 });
    append(node, [removal], 5);
    expect(lastLine(node, "HandleAppendEntriesRequest")).not.toHaveProperty("members");
    expect(lastLine(node, "Apply")).toMatchObject({ index: 5, configurations: [] });
  });

  test("that keeps a conflicting entry lists its own entry", () => {
    const node = follower();
    append(node, [entry(5, 3)], 4);
    const { log } = node.groupMember.raft;
    const termAt = log.termAt.bind(log);
    const entryAt = log.entryAt(5);
    Object.assign(log, { termAt: (index: number) => (index === 5 ? 4 : termAt(index)), entryAt: () => entryAt });
    append(node, [entry(5, 4)], 4);
    expect(lastLine(node, "HandleAppendEntriesRequest")["entries"]).toEqual([{ kind: "command", term: 3, count: 1 }]);
  });

  test("that does not record its vote has not granted it", () => {
    const node = follower();
    Object.defineProperty(node.groupMember.raft, "votedFor", { get: () => null, set: () => {} });
    const asked = { kind: "RequestVoteRequest", group, from: "c", to: "a", term: 9, transfer: true } as const;
    node.handle({ kind: "receive", message: { ...asked, lastLogIndex: 9, lastLogTerm: 8 } });
    expect(lastLine(node, "HandleRequestVoteRequest")["granted"]).toBe(false);
  });

  test("knows of its removal before its worker is woken, and after a restart", () => {
    const node = follower();
    expect(node.groupMember.isRemoved).toBe(false);
    append(node, [configurationEntry(5, 3, voters("b", "c"))], 5);
    expect(node.groupMember.isRemoved).toBe(true);
    node.wait(5_000);
    expect(node.restart().isRemoved).toBe(true);
  });

  test("knows of its removal by a notice", () => {
    const node = follower();
    const notice = { kind: "RemovedNotice", group, from: "b", to: "a", term: 3, wasMember: true } as const;
    node.handle({ kind: "receive", message: { ...notice, configurationIndex: 9 } });
    expect(node.groupMember.isRemoved).toBe(true);
  });
});

describe("if a table stores another record than the entry has decided, the line has the stored one", () => {
  /** Applies the commands. From the last one on, `table` stores its records with these fields. */
  function applied(table: keyof ReplicatedState, fields: object, commands: readonly Command[]): OneNode {
    const node = leader();
    for (const [at, command] of commands.entries()) {
      const rows = node.groupMember.state[table] as Table<object>;
      const set = rows.set.bind(rows);
      if (at === commands.length - 1) rows.set = (key, record) => set(key, { ...record, ...fields });
      node.propose(at + 2, command, isVmCommand(command) ? "vm" : "command");
    }
    return node;
  }

  const lease = { kind: "lease-acquire", node: "a", epoch: 0, leaseMs: 3_000, killBudgetMs: 500 } as const;
  const project = { kind: "project-create", name: "red" as Name, limits: {} } as const;

  test.each<[string, keyof ReplicatedState, object, readonly Command[], object]>([
    ["vmChanges", "vms", { generation: 7 }, [worker("a"), create("db")], { generation: 7 }],
    ["leaseChanges", "leases", { held: false }, [lease], { held: false }],
    ["leaseTerms", "leases", { leaseMs: 9 }, [lease], { leaseMs: 9 }],
    ["roomChanges", "workers", { cpus: 1 }, [worker("a")], { vm: "", cpus: 1 }],
    ["roomChanges", "reservations", { state: "kept" }, [worker("a"), create("db")], { state: "kept" }],
    [
      "quotaChanges",
      "vms",
      { uuid: "other" },
      [project, worker("a"), create("db", { project: project.name })],
      { uuid: "other" },
    ],
  ])("%s of the table %s", (list, table, fields, commands, change) => {
    expect(lastLine(applied(table, fields, commands), "Apply")[list]).toMatchObject([change]);
  });

  test("poolChanges", () => {
    expect(lastLine(applied("cephPools", {}, [addPool]), "Apply")).toHaveProperty("poolChanges");
    expect(lastLine(applied("cephPools", { isUnconfirmed: true }, [addPool]), "Apply")).not.toHaveProperty(
      "poolChanges",
    );
  });

  test("imageChanges", () => {
    const report = { kind: "worker-report", node: "a", pools: [reportedPool(addPool.name)] } as const;
    const draft = { kind: "shared-draft", uuid: "u", pool: addPool.name, node: "a", diskMib: 8 } as const;
    const commands = [addPool, lease, worker("a", { drivers: ["qemu"] }), report, draft];
    const line = lastLine(applied("cephVolumes", { state: "used" }, commands), "Apply");
    expect(line["imageChanges"]).toMatchObject([{ op: "shared-draft", state: "used" }]);
  });

  const members = { voters: ["a"], learners: [], preferred: null };
  const founding: readonly Command[] = [
    { kind: "shards-set", count: 1 },
    { kind: "shard-plan", shard: 1, since: 0, founder: "a", ...members },
    { kind: "shard-found", shard: 1, node: "a" },
    { kind: "shard-part", count: 1, depth: 1 },
    { kind: "shard-open", shard: 1, group: "shard-1-6", parted: 7, opened: 9 },
    { kind: "shard-drop", count: 1 },
  ];
  const operations = [{ kind: "kv-put", key: "/a", value: "1" }] as const;
  const begin = { kind: "batch-begin", asked: { client: "c", sequence: 1 }, operations } as const;

  test.each<[string, keyof ReplicatedState, object, readonly Command[], object]>([
    ["PartKeys", "share", { count: 2 }, founding.slice(0, 4), { shard: 2 }],
    ["OpenShard", "shards", { group: "shard-1-5" }, founding.slice(0, 5), { child: "shard-1-5", opened: 9 }],
    ["DropKeys", "share", { dropped: 2 }, founding, { shard: 2 }],
    ["BeginBatch", "batches", { operations: [] }, [...founding, begin], { slots: [] }],
  ])("%s", (event, table, fields, commands, line) => {
    expect(lastLine(applied(table, fields, commands), event)).toMatchObject(line);
  });
});
