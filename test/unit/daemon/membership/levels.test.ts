/** The effect of a level on peers and entries. `level-raise.test.ts` raises a level. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { makeEntry } from "../../../../src/base/entry.ts";
import type { Command } from "../../../../src/core/state-machine/model/commands.ts";
import { encodeEnvelope } from "../../../../src/core/state-machine/envelope.ts";
import { formatOf } from "../../../../src/daemon/host/node-storage.ts";
import { promiseOf } from "../../../../src/daemon/host/task-promise.ts";
import { oneTimeEnvelope } from "../../../../src/daemon/requests/one-time-envelope.ts";
import { LevelRaise, type LevelTask } from "../../../../src/core/loops/level-raise.ts";
import { Levels, type LevelsOptions } from "../../../../src/daemon/membership/levels.ts";
import { makeLog } from "../../../../src/daemon/host/log.ts";
import type { Requests } from "../../../../src/daemon/requests/requests.ts";
import type { RaftMessage } from "../../../../src/core/raft/message.ts";
import { levelIn } from "../../../../src/core/member/entry-level.ts";
import { obstacleTo } from "../../../../src/core/member/raise-rules.ts";
import type { ProgramLevels } from "../../../../src/transport/messages.generated.ts";
import { StateLog } from "../../core/state-machine/state-log.ts";
import { TestMember, logOf, voters } from "../../core/raft/member.ts";
import { LoneNode } from "../../core/member/lone-node.ts";

const entry = (command: Command, index = 1) =>
  makeEntry(index, 1, 0, "command", encodeEnvelope({ client: "c", sequence: 1, acknowledged: 1, command }));

test("only the command that raises the level, or starts a cluster at one, has a level", () => {
  expect(levelIn(entry({ kind: "cluster-level", level: 2 }))).toBe(2);
  expect(levelIn(entry({ kind: "cluster-init", clusterId: "c" }))).toBe(1);
  expect(levelIn(entry({ kind: "cluster-init", clusterId: "c", level: 2 }))).toBe(2);
  expect(levelIn(entry({ kind: "kv-put", key: "/a", value: '{"kind":"cluster-level","level":2}' }))).toBeNull();
  expect(levelIn(makeEntry(1, 1, 0, "noop", new Uint8Array(0)))).toBeNull();
});

test.each([
  // The level of the receiver's program, the level that the entry sets, and whether it is sent.
  [1, null, true],
  [null, null, true],
  [1, 2, false],
  [null, 2, false],
  [2, 2, true],
  [2, 3, false],
  [3, 3, true],
])("to a program of level %s, an entry that raises the level to %s is sent: %s", (most, level, isSent) => {
  const levels = new Levels({
    config: { newestLevel: 3 },
    groupMember: new LoneNode().groupMember,
    trace: { useSchema: () => undefined },
    transport: () => ({ contact: () => ({ program: most === null ? null : { most } }) }),
  } as unknown as LevelsOptions);
  const command: Command =
    level === null ? { kind: "kv-put", key: "/a", value: "1" } : { kind: "cluster-level", level };
  const message = { kind: "AppendEntriesRequest", to: "b", entries: [entry(command)] };
  expect(levels.maySend(message as unknown as RaftMessage)).toBe(isSent);
});

test("learners and standbys must support the level, removed nodes need not, and the refusal names the member", () => {
  const member = (name: string) => ({ id: name, name, address: "127.0.0.1:1" });
  const configuration = {
    voters: [member("n1"), member("n2")],
    learners: [{ ...member("n3"), standby: true as const }],
  };
  const program = (most: number): ProgramLevels => ({ least: 1, most, version: "", level: 1, sinceMs: 0, held: 0 });
  const up = { program: program(2), lostMs: 0 };
  const check = (n3: { program: ProgramLevels | null; lostMs: number | null }, without: readonly string[] = []) =>
    obstacleTo(2, configuration, without, (id) => (id === "n3" ? n3 : up));
  expect(check(up)).toBeNull();
  expect(check({ program: null, lostMs: 0 })).toBe(
    "n3 runs a version that supports level 1 only; install the new one there",
  );
  expect(check({ program: null, lostMs: 0 }, ["n3"])).toBe(
    "n3 runs a version that supports level 1 only; stop it first",
  );
  expect(check({ program: program(2), lostMs: 5 })).toBe(
    "n3 is offline; start it, or continue without it: --finish --without n3",
  );
  expect(check({ program: null, lostMs: null }, ["n3"])).toBeNull();
});

/**
 * Makes a single leader whose program supports levels up to 2. `fence` is called when its own data must refuse older
 * programs.
 */
function raiseOf(fence: (task: LevelTask) => Promise<void>): {
  readonly raise: LevelRaise;
  readonly proposed: unknown[];
} {
  const node = new LoneNode();
  node.groupMember.handle({ kind: "bootstrap", member: { id: "a", name: "a", address: "a:1" }, timeMs: 1 }, node.nowMs);
  node.becomeLeader();
  const proposed: unknown[] = [];
  const options = {
    self: "a",
    groupMember: node.groupMember,
    config: { newestLevel: 2, raiseLevelAfterMs: 0 },
    log: makeLog("a", "error", () => undefined),
    requests: {
      attemptHere: (question: unknown) => (proposed.push(question), Promise.resolve({ kind: "late" })),
    } as unknown as Requests,
    envelopeOf: oneTimeEnvelope,
    program: () => ({ most: 2 }),
    carryOut: fence,
  };
  return { raise: new LevelRaise(options as unknown as ConstructorParameters<typeof LevelRaise>[0]), proposed };
}

const question = { kind: "raise-level", level: 2, without: [] } as const;

test("the level is proposed only after the data is fenced against older programs, and members do not change meanwhile", async () => {
  let fenced = (): void => undefined;
  const { raise, proposed } = raiseOf(() => new Promise((done) => (fenced = done)));
  expect(raise.refusalOfChange).toBeNull();
  const raised = promiseOf(raise.answer(question, 1_000));
  expect(raise.refusalOfChange).toMatchObject({ code: "CHANGE_PENDING" });
  expect(await promiseOf(raise.answer(question, 1_000))).toMatchObject({
    kind: "refused",
    refusal: { code: "CHANGE_PENDING" },
  });
  await new Promise((done) => setImmediate(done));
  expect(proposed).toEqual([]);
  fenced();
  await raised;
  expect(proposed).toMatchObject([{ kind: "submit", envelope: { command: { kind: "cluster-level", level: 2 } } }]);
  expect(raise.refusalOfChange).toBeNull();
});

test("the level is not raised if the disk fails", async () => {
  const { raise, proposed } = raiseOf(() => Promise.reject(new Error("no space left")));
  expect(await promiseOf(raise.answer(question, 1_000))).toMatchObject({
    kind: "refused",
    refusal: { code: "WRONG_STATE", message: expect.stringContaining("no space left") },
  });
  expect(proposed).toEqual([]);
  expect(raise.refusalOfChange).toBeNull();
});

test("a leader does not raise the level above the one that its own program supports", async () => {
  const { raise, proposed } = raiseOf(() => Promise.resolve());
  expect(await promiseOf(raise.answer({ ...question, level: 3 }, 1_000))).toMatchObject({
    kind: "refused",
    refusal: { message: expect.stringContaining("a runs a version that supports level 2 only") },
  });
  expect(proposed).toEqual([]);
});

test("a leader that is left out by request fences its data, too", async () => {
  let fences = 0;
  const { raise, proposed } = raiseOf(() => Promise.resolve(void (fences += 1)));
  await promiseOf(raise.answer({ ...question, without: ["a"] }, 1_000));
  expect([fences, proposed.length]).toEqual([1, 1]);
});

/**
 * Makes the levels of node `a`, whose program supports level 3 and whose data has the format of the cluster's level.
 * `most` has the newest levels of the members `b` and `c`.
 */
function levelsAt(level: number, most: Record<string, number> = {}, leader: string | null = null, newestLevel = 3) {
  const { raft } = new TestMember("a", { entries: logOf(voters("a", "b", "c")) });
  raft.leader = leader;
  const storage = { format: formatOf(level), setFormat: async (format: number) => void (storage.format = format) };
  const levels = new Levels({
    self: "a",
    config: { newestLevel },
    storage,
    log: { info: () => undefined },
    groupMember: { raft, state: StateLog.started(level).state },
    trace: { useSchema: () => undefined },
    transport: () => ({ contact: (id: string) => ({ program: id in most ? { most: most[id] } : null }) }),
  } as unknown as LevelsOptions);
  return { levels, storage };
}

test("a program is refused only below the level of the cluster", () => {
  const { levels } = levelsAt(2);
  expect(levels.refusalOf(2)).toBeNull();
  expect(levels.refusalOf(1)).toMatch(/^the cluster is at level 2; this node knows 1\./);
});

test("an entry that raises the level is received after the fence, if the program supports it", async () => {
  const { levels, storage } = levelsAt(1);
  const mayReceive = async (level: number): Promise<boolean> => {
    const message = { kind: "AppendEntriesRequest", entries: [entry({ kind: "cluster-level", level })] };
    const may = levels.mayReceive(message as unknown as RaftMessage);
    await nextTurn();
    return may;
  };
  expect([await mayReceive(4), storage.format]).toEqual([false, formatOf(1)]);
  expect([await mayReceive(2), await mayReceive(2), storage.format]).toEqual([false, true, formatOf(2)]);
  expect([await mayReceive(3), await mayReceive(3)]).toEqual([false, true]);
  await levels.fence(2);
  expect(storage.format).toBe(formatOf(3));
});

test("a cluster is raised as far as its members allow, by a leader that supports the next level", () => {
  const at = (level: number, most: Record<string, number>, leader: string | null = null) =>
    levelsAt(level, most, leader, 10).levels;
  expect(at(1, { b: 10, c: 9 }).targetLevel([])).toBe(9);
  expect(at(1, { b: 10, c: 9 }).targetLevel(["c"])).toBe(10);
  expect(at(9, { b: 11, c: 11 }).targetLevel([])).toBe(10);
  expect(at(10, { b: 10, c: 10 }).targetLevel([])).toBe(10);
  expect(() => at(10, { b: 11, c: 10 }).targetLevel([])).toThrow("at level 10, the newest one");
  expect([at(9, { b: 10 }, "b").levelToHold(), at(9, {}, "a").levelToHold()]).toEqual([10, 10]);
  expect(() => at(9, { b: 9 }, "b").levelToHold()).toThrow("supports level 9 only");
});

test("below level 9, to which the leader goes at once, a hold is for level 10", () => {
  expect(levelsAt(8, {}, "a", 10).levels.levelToHold()).toBe(10);
});

/** Asks the leader `a` to hold level 2. `b` and `c` are connected, and the state is at level 1. */
function holdOf({ logged = [] as Command[], ask = (_member: string) => Promise.resolve(), role = "Leader" } = {}) {
  const { raft } = new TestMember("a", { entries: logOf(voters("a", "b", "c")) });
  const appliedIndex = raft.log.lastIndex;
  raft.log.append(logged.map((command, at) => entry(command, appliedIndex + 1 + at)));
  raft.role = "Leader";
  const raise = new LevelRaise({
    self: "a",
    groupMember: { raft, appliedIndex, state: StateLog.started(1).state },
    contact: () => ({ program: { most: 2 }, lostMs: 0 }),
    carryOut: () => Promise.resolve(void Object.assign(raft, { role })),
    ask,
  } as unknown as ConstructorParameters<typeof LevelRaise>[0]);
  return promiseOf(raise.answer({ kind: "hold-level", level: 2 }, 1_000));
}

const refusal = (code: string, message: string) => ({ refusal: { code, message: expect.stringContaining(message) } });

test("a hold succeeds only if every connected member has confirmed it", async () => {
  expect(await holdOf()).toMatchObject({ reply: { ok: true } });
  const ask = (member: string) => (member === "c" ? Promise.reject(new Error("no answer")) : Promise.resolve());
  expect(await holdOf({ ask })).toMatchObject(refusal("WRONG_STATE", "c did not confirm"));
});

test("a node that has stopped leading meanwhile leaves the hold to its successor", async () => {
  expect(await holdOf({ role: "Follower" })).toMatchObject(refusal("NOT_LEADER", "does not lead"));
});

test("a hold is refused if the raise is in the log", async () => {
  const logged: Command[] = [{ kind: "cluster-level", level: 2 }];
  expect(await holdOf({ logged })).toMatchObject(refusal("WRONG_STATE", "the raise to level 2 has begun"));
});

test("a hold is refused while the members are fenced for the raise, and after the raise", async () => {
  const fence = Promise.withResolvers<void>();
  const { raise } = raiseOf(({ kind }) => (kind === "fence" ? fence.promise : Promise.resolve()));
  const hold = (level: number) => promiseOf(raise.answer({ kind: "hold-level", level }, 1_000));
  const raised = promiseOf(raise.answer(question, 1_000));
  expect(await hold(2)).toMatchObject(refusal("WRONG_STATE", "the raise to level 2 has begun"));
  fence.resolve();
  await raised;
  expect(await hold(1)).toMatchObject(refusal("WRONG_STATE", "the raise to level 1 has begun"));
});

test("a request for the level that the cluster has succeeds without a change", async () => {
  const { raise, proposed } = raiseOf(() => Promise.resolve());
  expect(await promiseOf(raise.answer({ ...question, level: 1 }, 1_000))).toMatchObject({
    reply: { value: { changed: false } },
  });
  expect(proposed).toEqual([]);
});

test.each([
  [1, 1, true],
  [2, 2, false],
])("at level %i traces have schema %i, and a program of level 2 names a next level: %s", (level, schema, hasNext) => {
  const schemas: number[] = [];
  const trace = { useSchema: (used: number) => schemas.push(used) };
  const groupMember = { state: StateLog.started(level).state };
  const levels = new Levels({ config: { newestLevel: 2 }, groupMember, trace } as unknown as LevelsOptions);
  expect([schemas, levels.nextSummary !== ""]).toEqual([[schema], hasNext]);
});
