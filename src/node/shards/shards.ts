/** Everything that a daemon does for shards. In a cluster without shards it does nothing. */

import { randomUUID } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import type { Envelope, Reply } from "../../machine/model/commands.ts";
import type { NodeId } from "../../machine/model/records.ts";
import { groupName } from "../../machine/model/shard-layout.ts";
import type { ShardRecord, ShareRecord } from "../../machine/model/shard-record.ts";
import { listShards, shareOf } from "../../machine/state/shards.ts";
import { members } from "../../raft/configuration.ts";
import type { GroupId } from "../../raft/message.ts";
import { committedConfiguration } from "../../raft/state.ts";
import { BatchDriver } from "../../shell/batch-driver.ts";
import { OwnSession } from "../../shell/own-session.ts";
import type { Clock } from "../../shell/ports.ts";
import { promiseOf } from "../host/task-promise.ts";
import { Founder, type FounderParts } from "./founder.ts";
import type { Groups } from "./groups.ts";
import { KeyGroups } from "./key-groups.ts";
import { ShardCalls, type TreeCall, type TreeResult } from "./shard-calls.ts";
import { ShardKeeping } from "./shard-keeping.ts";
import { ShardPlanning } from "./shard-planning.ts";
import { remainsOf, survivorsOf, type Remains, type Survivor } from "./shard-recovery.ts";

/** What a daemon asks another one about a shard. */
export type ShardQuestion = TreeCall | { readonly remains: true } | { readonly progress: "consistent" | "stale" };

/** How far one member has applied a shard. */
export interface ShardProgress {
  readonly index: number;
  readonly share: ShareRecord;
}

export interface ShardsParts extends Omit<FounderParts, "calls" | "founded"> {
  readonly clock: Clock;
  readonly isConnected: (member: NodeId) => boolean;
  readonly ask: (member: NodeId, group: GroupId, question: ShardQuestion, timeoutMs: number) => Promise<unknown>;
}

export class Shards {
  readonly groups: Groups;
  readonly keys: KeyGroups;
  readonly #parts: ShardsParts;
  readonly #planning: ShardPlanning;
  readonly #keeping: ShardKeeping;
  readonly #founder: Founder;
  readonly #batches: BatchDriver;
  /** The sessions of the batch driver, by the name of the group. */
  readonly #sessions = new Map<string, { readonly id: GroupId; readonly session: OwnSession }>();
  #rows: readonly ShardRecord[] = [];

  constructor(parts: ShardsParts) {
    const { groups, clock, log, ask } = parts;
    const { replica, requests } = groups.meta;
    const calls = new ShardCalls({ ...parts, call: (...asked) => ask(...asked) as Promise<TreeResult> });
    this.#parts = parts;
    this.groups = groups;
    this.keys = new KeyGroups(groups.meta, calls, clock);
    this.#planning = new ShardPlanning(groups.meta, log);
    this.#keeping = new ShardKeeping({ ...parts, newId: randomUUID });
    this.#founder = new Founder({ ...parts, calls, founded: () => this.#keeping.maintain() });
    this.#batches = new BatchDriver({
      machine: () => replica.machine,
      isLeader: () => replica.raft.role === "Leader",
      clock,
      submit: (group, command, timeoutMs) => promiseOf(this.#sessionOf(group).submit(command, timeoutMs)),
      nextChange: (ms) => requests.nextChange(ms),
    });
    requests.onWake(() => this.#wake());
  }

  #sessionOf(id: GroupId): OwnSession {
    const known = this.#sessions.get(groupName(id));
    if (known?.id === id) return known.session;
    const { meta } = this.groups;
    const submit = async (envelope: Envelope, timeoutMs: number): Promise<Reply> => {
      const record = meta.replica.machine.shards.get(groupName(id));
      if (record?.group !== id) throw new UserError("UNREACHABLE", "the group was given up", { group: groupName(id) });
      return this.keys.calls.attempt(record.shard, { kind: "submit", envelope }, timeoutMs);
    };
    const session = new OwnSession(id === meta.id ? meta.requests : { submit }, randomUUID());
    this.#sessions.set(groupName(id), { id, session });
    return session;
  }

  /** Runs periodically. */
  maintain(): void {
    if (this.groups.meta.replica.machine.layout.size === 0) return;
    this.#follow();
    this.#planning.maintain();
    this.#keeping.maintain();
    this.#batches.wake();
  }

  #wake(): void {
    const { machine } = this.groups.meta.replica;
    if (machine.shards.size === 0) return;
    const rows = listShards(machine);
    const isChanged = rows.length !== this.#rows.length || rows.some((row, at) => row !== this.#rows[at]);
    this.#rows = rows;
    // The replica of `meta` is in the middle of a step.
    if (isChanged) queueMicrotask(() => this.#follow());
    this.#batches.wake();
  }

  #follow(): void {
    this.groups.follow(this.#founder.founding);
    this.#founder.maintain();
  }

  /** Answers another daemon. */
  answer(group: GroupId, question: ShardQuestion, timeoutMs: number): Promise<unknown> {
    if ("remains" in question) return remainsOf(this.groups, this.#parts.storage, group);
    if ("progress" in question) return this.#progress(group, question.progress === "consistent", timeoutMs);
    return this.keys.calls.answer(group, question, timeoutMs);
  }

  async #progress(id: GroupId, isConsistent: boolean, timeoutMs: number): Promise<ShardProgress> {
    const group = this.groups.get(id);
    if (isConsistent) await group?.requests.linearize(0.9 * timeoutMs);
    const share = group && shareOf(group.replica.machine);
    if (group !== undefined && share !== undefined) return { index: group.replica.appliedIndex, share };
    throw new UserError("UNREACHABLE", `node ${this.#parts.self} does not have it`, { group: groupName(id) });
  }

  /** With `isConsistent`, the member first applies all that is committed. */
  progressAt(member: NodeId, group: GroupId, isConsistent: boolean, timeoutMs: number): Promise<ShardProgress> {
    const { self, ask } = this.#parts;
    if (member === self) return this.#progress(group, isConsistent, timeoutMs);
    return ask(member, group, { progress: isConsistent ? "consistent" : "stale" }, timeoutMs) as Promise<ShardProgress>;
  }

  /** Returns the members that have something of the shard, the best first. */
  survivors(record: ShardRecord, timeoutMs: number): Promise<readonly Survivor[]> {
    const { self, ask } = this.#parts;
    const question = { remains: true } as const;
    return survivorsOf(
      record,
      members(committedConfiguration(this.groups.meta.replica.raft).configuration),
      (member, group) =>
        (member === self
          ? this.answer(group, question, timeoutMs)
          : ask(member, group, question, timeoutMs)) as Promise<Remains | null>,
    );
  }

  /** Lets other nodes lead all groups, before this one stops. */
  async handOver(): Promise<void> {
    this.stop();
    const led = [this.groups.meta, ...this.groups.shards].filter(
      ({ replica: { raft } }) => raft.role === "Leader" && raft.progress.size > 0,
    );
    await Promise.all(
      led.map(({ replica, requests }) => requests.transferLeadership(replica.raft.options.electionTimeoutMs * 2)),
    );
  }

  stop(): void {
    this.#founder.stop();
    this.groups.stop();
  }
}
