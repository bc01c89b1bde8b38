/** Everything that a node does for shards. In a cluster without shards it does nothing. */

import { UserError } from "../../../base/errors.ts";
import type { Envelope, Reply } from "../../state-machine/model/commands.ts";
import type { NodeId } from "../../state-machine/model/records.ts";
import { groupName, type Layout } from "../../state-machine/model/kv/shard-layout.ts";
import type { ShardRecord } from "../../state-machine/model/kv/shard-record.ts";
import { listShards } from "../../state-machine/state/shards.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import { members } from "../../raft/configuration.ts";
import type { GroupId } from "../../raft/message.ts";
import { committedConfiguration } from "../../raft/state.ts";
import { BatchDriver } from "../batch-driver.ts";
import { OwnSession } from "../own-session.ts";
import type { Pending } from "../ports.ts";
import { wait, type Task } from "../task.ts";
import { Founder, type FounderParts } from "./founder.ts";
import { KeyGroups } from "./key-groups.ts";
import { ShardCalls, type TreeCall, type TreeResult } from "./shard-calls.ts";
import { ShardKeeping, type ShardKeepingParts } from "./shard-keeping.ts";
import { ShardPlanning } from "./shard-planning.ts";
import { remainsOf, survivorsOf, type ReadLog, type Remains, type Survivor } from "./shard-recovery.ts";

/** What a node asks another one about a shard. */
export type DutyQuestion = TreeCall | { readonly remains: true };

export interface ShardPorts extends Omit<FounderParts, "calls" | "founded">, ShardKeepingParts {
  readonly isConnected: (member: NodeId) => boolean;
  /** Gives the result of `answer` at that member, or fails with a `UserError`. */
  readonly ask: (member: NodeId, group: GroupId, question: DutyQuestion, timeoutMs: number) => Pending<unknown>;
  readonly readLog: ReadLog;
  /** Starts a task. */
  readonly start: <Value>(task: Task<Value>) => Pending<Value>;
  /** Runs `work` directly after the present event. */
  readonly soon: (work: () => void) => void;
  /** Whether this node leads `meta`. Batches stay safe if a former leader still believes it. */
  readonly isLeader: () => boolean;
  /** The layout by which requests are routed. It may be outdated. */
  readonly knownLayout: (meta: ReplicatedState) => Layout;
}

export class ShardDuties {
  readonly keys: KeyGroups;
  readonly #ports: ShardPorts;
  readonly #planning: ShardPlanning;
  readonly #keeping: ShardKeeping;
  readonly #founder: Founder;
  readonly #batches: BatchDriver;
  /** The sessions of the batch driver, by the name of the group. */
  readonly #sessions = new Map<string, { readonly id: GroupId; readonly session: OwnSession }>();
  #rows: readonly ShardRecord[] = [];

  constructor(ports: ShardPorts) {
    const { groups, clock, log, newId, ask, start, isLeader } = ports;
    const { groupMember, requests } = groups.meta;
    const calls = new ShardCalls({ ...ports, call: (...asked) => ask(...asked) as Pending<TreeResult> });
    this.#ports = ports;
    this.keys = new KeyGroups(groups.meta, calls, ports.knownLayout);
    this.#planning = new ShardPlanning(groups.meta, log, newId);
    this.#keeping = new ShardKeeping(ports);
    this.#founder = new Founder({ ...ports, calls, founded: () => this.#keeping.maintain() });
    this.#batches = new BatchDriver({
      isLeader,
      clock,
      state: () => groupMember.state,
      submit: (group, command, timeoutMs) => start(this.#sessionOf(group).submit(command, timeoutMs)),
      nextChange: (ms) => requests.nextChange(ms),
    });
  }

  #sessionOf(id: GroupId): OwnSession {
    const known = this.#sessions.get(groupName(id));
    if (known?.id === id) return known.session;
    const { groups, start, newId } = this.#ports;
    const submit = (envelope: Envelope, timeoutMs: number) => start(this.submitToShard(id, envelope, timeoutMs));
    const session = new OwnSession(id === groups.meta.id ? groups.meta.requests : { submit }, newId());
    this.#sessions.set(groupName(id), { id, session });
    return session;
  }

  /** Makes one attempt at the group with this id, which a recovery may have replaced. */
  *submitToShard(id: GroupId, envelope: Envelope, timeoutMs: number): Task<Reply> {
    const record = this.#ports.groups.meta.groupMember.state.shards.get(groupName(id));
    if (record?.group !== id) throw new UserError("UNREACHABLE", "the group was given up", { group: groupName(id) });
    return yield* this.keys.calls.attempt(record.shard, { kind: "submit", envelope }, timeoutMs);
  }

  /** Call it periodically. */
  maintain(): void {
    if (this.#ports.groups.meta.groupMember.state.layout.size === 0) return;
    this.#follow();
    this.#planning.maintain();
    this.#keeping.maintain();
    this.#batches.wake();
  }

  /** Call it when `meta` has applied entries or has a new leader. */
  wake(): void {
    const { state } = this.#ports.groups.meta.groupMember;
    if (state.shards.size === 0) return;
    const rows = listShards(state);
    const isChanged = rows.length !== this.#rows.length || rows.some((row, at) => row !== this.#rows[at]);
    this.#rows = rows;
    // Deferred, because the member of `meta` is in the middle of a step.
    if (isChanged) this.#ports.soon(() => this.#follow());
    this.#batches.wake();
  }

  #follow(): void {
    this.#ports.groups.follow(this.#founder.founding);
    this.#founder.maintain();
  }

  /** Answers another node. */
  answer(group: GroupId, question: DutyQuestion, timeoutMs: number): Task<unknown> {
    if ("remains" in question) return remainsOf(this.#ports.groups, this.#ports.readLog, group);
    return this.keys.calls.answer(group, question, timeoutMs);
  }

  /** Returns the members that have something of the shard, the best first. */
  survivors(record: ShardRecord, timeoutMs: number): Task<readonly Survivor[]> {
    const { self, groups, ask } = this.#ports;
    const question = { remains: true } as const;
    return survivorsOf(
      record,
      members(committedConfiguration(groups.meta.groupMember.raft).configuration),
      (member, group) =>
        (member === self
          ? this.answer(group, question, timeoutMs)
          : wait(ask(member, group, question, timeoutMs))) as Task<Remains | null>,
    );
  }

  stop(): void {
    this.#founder.stop();
    this.#ports.groups.stop();
  }
}
