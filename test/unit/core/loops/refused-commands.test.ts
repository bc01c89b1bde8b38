/** The duties for shards repeat a refused command after growing pauses, because each refusal is an entry of the log. */

import { expect, test } from "vitest";
import type { Reply } from "../../../../src/core/state-machine/model/commands.ts";
import { BatchDriver } from "../../../../src/core/loops/batch-driver.ts";
import type { Pending, ShellLog } from "../../../../src/core/loops/ports.ts";
import type { Group, Groups } from "../../../../src/core/loops/shards/local-groups.ts";
import { ShardKeeping } from "../../../../src/core/loops/shards/shard-keeping.ts";
import { ShardPlanning } from "../../../../src/core/loops/shards/shard-planning.ts";
import { StateLog } from "../state-machine/state-log.ts";
import { keyIn, put, ShardedLogs } from "../state-machine/sharded-logs.ts";

const ignore = (): void => undefined;
const log: ShellLog = { debug: ignore, info: ignore, warn: ignore, error: ignore };
const refusal: Reply = { ok: false, index: 1, code: "CONFLICT", message: "refused" };

/** Virtual time, and a log that refuses every command. */
class Refuser {
  nowMs = 0;
  /** The times of the submissions, by the kind of command. */
  readonly times = new Map<string, number[]>();
  #waiting: (() => void)[] = [];

  readonly clock = (): number => this.nowMs;

  later<Value>(value: Value): Pending<Value> {
    // oxlint-disable-next-line unicorn/no-thenable -- this is what a port returns
    return { then: (done) => void this.#waiting.push(() => done(value)) } as Pending<Value>;
  }

  refuse(kind: string): Pending<Reply> {
    this.times.set(kind, [...(this.times.get(kind) ?? []), this.nowMs]);
    return this.later(refusal);
  }

  /** Calls `tick` every 50 ms for a minute. */
  run(tick: () => void): void {
    for (; this.nowMs < 60_000; this.nowMs += 50) {
      for (const done of this.#waiting.splice(0)) done();
      tick();
    }
  }

  /** The leader of a group with this state. */
  leaderOf(id: string, { state }: StateLog): Group {
    const configurations = [{ index: 0, configuration: { voters: [{ id: "n1", name: "n1" }], learners: [] } }];
    const raft = { role: "Leader", self: "n1", currentTerm: 1, commitIndex: 1, nowMs: 0, configurations };
    return {
      id,
      clock: this.clock,
      groupMember: {
        state: state,
        appliedIndex: 1,
        raft: { ...raft, progress: new Map(), log: { termAt: () => 1 } },
      },
      requests: { submit: ({ command }: { command: { kind: string } }) => this.refuse(command.kind) },
    } as unknown as Group;
  }

  expectGrowingPauses(kind: string): void {
    const times = this.times.get(kind) ?? [];
    const pauses = times.slice(1).map((ms, at) => ms - (times[at] ?? 0));
    expect(pauses).toEqual(pauses.toSorted((one, other) => one - other));
    expect(times.length).toBeGreaterThan(5);
    expect(times.length).toBeLessThan(25);
  }
}

test("the plan of a shard", () => {
  const refuser = new Refuser();
  const meta = StateLog.started(5);
  meta.accept({ kind: "shards-set", count: 2, voters: 3 });
  const planning = new ShardPlanning(refuser.leaderOf("meta", meta), log, () => "id");
  refuser.run(() => planning.maintain());
  refuser.expectGrowingPauses("shard-plan");
});

test("the upkeep of a shard", () => {
  const refuser = new Refuser();
  const all = new ShardedLogs().split(2);
  all.meta.accept({ kind: "tree-limit", limitMib: 77 });
  const shard = refuser.leaderOf("shard-1-9999", all.logs[1]!);
  const meta = { groupMember: { state: all.meta.state, raft: { role: "Follower" } } };
  const groups = { meta, shards: [shard], get: () => shard } as unknown as Groups;
  const addMember = (): Pending<null> => refuser.later(null);
  const keeping = new ShardKeeping({ groups, clock: refuser.clock, log, newId: () => "id", addMember });
  refuser.run(() => keeping.maintain());
  refuser.expectGrowingPauses("tree-limit");
});

test("the steps of a batch", () => {
  const refuser = new Refuser();
  const all = new ShardedLogs().split(2);
  const operations = [put(keyIn(1, 2)), put(keyIn(1, 1))];
  all.meta.accept({ kind: "batch-begin", asked: { client: "c", sequence: 1 }, operations });
  const driver = new BatchDriver({
    state: () => all.meta.state,
    isLeader: () => true,
    clock: refuser.clock,
    submit: (group, { kind }) => refuser.refuse(`${group} ${kind}`),
    nextChange: () => refuser.later(undefined),
  });
  refuser.run(() => driver.wake());
  for (const kind of [`${all.group(1)} batch-lock`, `${all.group(2)} batch-lock`, "meta batch-decide"])
    refuser.expectGrowingPauses(kind);
});
