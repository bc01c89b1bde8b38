/** Elections and leadership when durable writes are slower than the election timeout. */

import { describe, expect, test } from "vitest";
import { electionTimeMs } from "../../../../src/core/raft/election-time.ts";
import type { Effect, RaftEvent } from "../../../../src/core/raft/event.ts";
import type { RaftMessage } from "../../../../src/core/raft/message.ts";
import { noLatency, withWrite } from "../../../../src/core/raft/latency-peak.ts";
import { hasLeaderContact } from "../../../../src/core/raft/pre-vote.ts";
import { seededRandom } from "../../../../src/core/raft/random.ts";
import {
  defaultRaftOptions,
  emptyRestoredState,
  type RaftState,
  restoreRaft,
} from "../../../../src/core/raft/state.ts";
import { step } from "../../../../src/core/raft/step.ts";
import { entry, group, logOf, sent, TestMember, voters } from "./member.ts";

const stepMs = 5;

interface Core {
  readonly raft: RaftState;
  writeMs: number;
  isDead: boolean;
  /** The latest change that no write has taken yet. */
  waiting: number | null;
  write: { readonly sequence: number; readonly endMs: number } | null;
}

/** Cores in virtual time. Each writes one batch at a time, as the loop of a daemon does. */
class Cores {
  nowMs = 0;
  readonly nodes: readonly Core[];
  readonly #mail: RaftMessage[] = [];

  constructor(writesMs: readonly number[], seed: number) {
    const ids = writesMs.map((_, at) => `n${at}`);
    const applied = { index: 1, term: 1, configurationIndex: 1, configuration: voters(...ids) };
    const stored = { ...emptyRestoredState, currentTerm: 1, startIndex: 1, startTerm: 1, applied };
    this.nodes = ids.map((id, at) => ({
      raft: restoreRaft(group, id, defaultRaftOptions, seededRandom(seed * 7 + at), stored, 0),
      writeMs: writesMs[at]!,
      isDead: false,
      waiting: null,
      write: null,
    }));
  }

  get leader() {
    return this.nodes.find(({ raft, isDead }) => !isDead && raft.role === "Leader");
  }

  get hasCommitted(): boolean {
    const raft = this.leader?.raft;
    return raft !== undefined && raft.commitIndex >= raft.termStartIndex;
  }

  give(node: Core, event: RaftEvent): void {
    if (node.isDead) return;
    for (const effect of step(node.raft, event, this.nowMs)) {
      if (effect.kind === "send") this.#mail.push(effect.message);
      if (effect.kind === "persist") node.waiting = effect.sequence;
    }
  }

  /** Returns the time until `isDone`, or Infinity. */
  run(withinMs: number, isDone = () => false): number {
    for (const beganMs = this.nowMs; this.nowMs - beganMs < withinMs; this.nowMs += stepMs) {
      if (isDone()) return this.nowMs - beganMs;
      for (const message of this.#mail.splice(0))
        this.give(this.nodes[Number(message.to.slice(1))]!, { kind: "receive", message });
      for (const node of this.nodes) this.#pass(node);
    }
    return Infinity;
  }

  /** Proposes an entry every 100 ms. */
  write(forMs: number): void {
    for (let ms = 0; ms < forMs; ms += 100) {
      const proposals = [{ id: ms, kind: "command", payload: new Uint8Array(1) }] as const;
      if (this.leader !== undefined) this.give(this.leader, { kind: "propose", proposals, timeMs: 0 });
      this.run(100);
    }
  }

  #pass(node: Core): void {
    if (node.write !== null && node.write.endMs <= this.nowMs) {
      this.give(node, { kind: "persisted", sequence: node.write.sequence });
      node.write = null;
    }
    this.give(node, { kind: "tick" });
    if (node.write !== null || node.waiting === null) return;
    node.write = { sequence: node.waiting, endMs: this.nowMs + node.writeMs };
    node.waiting = null;
  }
}

const seeds = Array.from({ length: 10 }, (_, at) => at + 1);

describe("elections", () => {
  test.each([
    [[400, 400, 400]],
    [[2_000, 2_000, 2_000]],
    [[2_000, 2_000]],
    [[2_000]],
    [[2_000, 2_000, 2_000, 2_000, 2_000]],
    [[5, 2_000, 2_000]],
    [[5, 5, 700, 2_000, 2_000]],
    [[200, 900, 2_000]],
  ])("with writes of %j ms, a leader commits an entry within a lease", (writesMs) => {
    for (const seed of seeds) {
      const cores = new Cores(writesMs, seed);
      expect(
        cores.run(17_000, () => cores.hasCommitted),
        `seed ${seed}`,
      ).toBeLessThan(Infinity);
    }
  });

  test("a leader keeps followers whose disks become slow", () => {
    const cores = new Cores([5, 5, 5], 1);
    cores.run(2_000);
    const { raft } = cores.leader!;
    const { currentTerm, commitIndex } = raft;
    for (const node of cores.nodes) node.writeMs = 2_000;
    cores.write(30_000);
    expect([raft.role, raft.currentTerm]).toEqual(["Leader", currentTerm]);
    expect(raft.commitIndex).toBeGreaterThan(commitIndex + 200);
  });

  test("slow disks do not delay the moment at which followers notice a silent leader", () => {
    for (const seed of seeds) {
      const cores = new Cores([2_000, 2_000, 2_000], seed);
      cores.run(20_000);
      cores.leader!.isDead = true;
      const hasCandidate = () => cores.nodes.some(({ raft }) => raft.role === "Candidate");
      expect(cores.run(10_000, hasCandidate), `seed ${seed}`).toBeLessThanOrEqual(600 + 3 * stepMs);
    }
  });

  test("the timeouts shrink again when the disks are fast", () => {
    const cores = new Cores([2_000, 2_000, 2_000], 1);
    cores.run(20_000);
    expect(Math.min(...cores.nodes.map(({ raft }) => electionTimeMs(raft)))).toBeGreaterThan(4_000);
    for (const node of cores.nodes) node.writeMs = 5;
    cores.write(60_000);
    expect(cores.nodes.map(({ raft }) => electionTimeMs(raft))).toEqual([300, 300, 300]);
  });

  test("the timeout grows with failed elections up to a limit, and not with failed pre-votes", () => {
    const a = new TestMember("a", { currentTerm: 1, entries: logOf(voters("a", "b", "c")) });
    for (let round = 0; round < 10; round++) a.wait(600);
    const timesMs = [electionTimeMs(a.raft)];
    for (let round = 0; round < 7; round++) {
      a.wait(5_000);
      a.receive({ kind: "PreVoteResponse", from: "b", term: a.raft.currentTerm + 1, voteGranted: true });
      a.persist();
      timesMs.push(electionTimeMs(a.raft));
    }
    expect(timesMs).toEqual([300, 300, 300, 600, 1_200, 2_400, 2_400, 2_400]);
    a.nowMs += 5_000;
    a.lead("b");
    a.acknowledge("b", a.raft.log.lastIndex);
    expect(electionTimeMs(a.raft)).toBe(300);
  });
});

describe("a follower with a slow write", () => {
  const request = { kind: "AppendEntriesRequest", from: "a", term: 1, prevLogTerm: 1, leaderCommit: 1 } as const;
  const heartbeat = { ...request, prevLogIndex: 2, entries: [], round: 7 };
  const answers = (effects: readonly Effect[]) => sent(effects, "AppendEntriesResponse");

  function writing(): TestMember {
    const b = new TestMember("b", { currentTerm: 1, entries: logOf(voters("a", "b", "c")) }, { clockDriftPpm: 100 });
    b.receive({ ...request, prevLogIndex: 1, entries: [], round: 0 });
    b.receive({ ...request, prevLogIndex: 1, entries: [entry(2, 1)], round: 0 });
    return b;
  }

  test("confirms the round at once, and the entry only when it is durable", () => {
    const b = writing();
    expect(answers(b.receive(heartbeat))).toEqual([]);
    b.nowMs += 200;
    expect(answers(b.receive(heartbeat))).toMatchObject([{ success: true, matchIndex: 1, round: 7 }]);
    expect(answers(b.persist()).at(-1)).toMatchObject({ success: true, matchIndex: 2 });
  });

  test("repeats nothing to the leader of another term", () => {
    const b = writing();
    b.nowMs += 200;
    expect(answers(b.receive({ ...heartbeat, from: "c", term: 2 }))).toEqual([]);
    expect(answers(b.receive({ ...heartbeat, from: "c", term: 2 }))).toEqual([]);
  });

  test("is silent when its disk has stalled", () => {
    const b = writing();
    b.nowMs += 1_000;
    b.step({ kind: "disk-stalled" });
    expect(answers(b.receive(heartbeat))).toEqual([]);
  });

  test("promises the configured time, neither more nor less", () => {
    const b = writing();
    b.nowMs += 2_000;
    b.persist();
    expect(electionTimeMs(b.raft)).toBeGreaterThan(4_000);
    expect(answers(b.receive(heartbeat))).toMatchObject([{ promiseMs: 300 }]);
    const hasContactAfter = (ms: number): boolean => hasLeaderContact({ ...b.raft, nowMs: b.nowMs + ms });
    expect([hasContactAfter(299), hasContactAfter(300)]).toEqual([true, false]);
  });
});

test("an idle node remembers that its disk is slow, and a frozen one does not take its pause for a write", () => {
  const peak = withWrite(noLatency, 2_000, 2_000);
  expect(withWrite(peak, 5, 3_600_000).ms).toBe(1_000);
  expect(withWrite(peak, 600_000, 602_000).ms).toBe(2_500);
});
