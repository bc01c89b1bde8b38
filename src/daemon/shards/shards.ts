/** The shards of a daemon: `core/loops/shards` with the ports of Node.js, and what backups and stops need. */

import { randomUUID } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { UserError } from "../../base/errors.ts";
import type { NodeId } from "../../core/state-machine/model/records.ts";
import { groupName } from "../../core/state-machine/model/kv/shard-layout.ts";
import type { ShardRecord, ShareRecord } from "../../core/state-machine/model/kv/shard-record.ts";
import { layoutOf, shareOf } from "../../core/state-machine/state/shards.ts";
import type { GroupId } from "../../core/raft/message.ts";
import type { KeyGroups } from "../../core/loops/shards/key-groups.ts";
import { ShardDuties, type DutyQuestion, type ShardPorts } from "../../core/loops/shards/shard-duties.ts";
import type { Survivor } from "../../core/loops/shards/shard-recovery.ts";
import type { Storage } from "../../log-store/storage.ts";
import { promiseOf } from "../host/task-promise.ts";
import { addMember } from "../membership/add-member.ts";
import type { Groups } from "./groups.ts";

/** What a daemon asks another one about a shard. */
export type ShardQuestion = DutyQuestion | { readonly progress: "consistent" | "stale" };

/** How far one member has applied a shard. */
export interface ShardProgress {
  readonly index: number;
  readonly share: ShareRecord;
}

export interface ShardsParts extends Pick<
  ShardPorts,
  "self" | "loop" | "trace" | "log" | "clock" | "epoch" | "isConnected"
> {
  readonly groups: Groups;
  readonly storage: Storage;
  readonly ask: (member: NodeId, group: GroupId, question: ShardQuestion, timeoutMs: number) => Promise<unknown>;
}

export class Shards {
  readonly groups: Groups;
  readonly keys: KeyGroups;
  readonly #parts: ShardsParts;
  readonly #duties: ShardDuties;

  constructor(parts: ShardsParts) {
    const { groups, storage } = parts;
    this.#parts = parts;
    this.groups = groups;
    this.#duties = new ShardDuties({
      ...parts,
      addMember,
      nextTurn,
      newId: randomUUID,
      start: promiseOf,
      knownLayout: layoutOf,
      soon: (work) => queueMicrotask(work),
      readLog: async (id) => (await storage.load(() => {}, id))[0],
      isLeader: () => groups.meta.groupMember.raft.role === "Leader",
    });
    this.keys = this.#duties.keys;
    groups.meta.requests.onWake(() => this.#duties.wake());
  }

  /** Runs periodically. */
  maintain(): void {
    this.#duties.maintain();
  }

  /** Answers another daemon. */
  answer(group: GroupId, question: ShardQuestion, timeoutMs: number): Promise<unknown> {
    if ("progress" in question) return this.#progress(group, question.progress === "consistent", timeoutMs);
    return promiseOf(this.#duties.answer(group, question, timeoutMs));
  }

  async #progress(id: GroupId, isConsistent: boolean, timeoutMs: number): Promise<ShardProgress> {
    const group = this.groups.get(id);
    if (isConsistent) await group?.requests.linearize(0.9 * timeoutMs);
    const share = group && shareOf(group.groupMember.state);
    if (group !== undefined && share !== undefined) return { index: group.groupMember.appliedIndex, share };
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
    return promiseOf(this.#duties.survivors(record, timeoutMs));
  }

  /** Lets other nodes lead all groups, before this one stops. */
  async handOver(): Promise<void> {
    this.stop();
    const led = [this.groups.meta, ...this.groups.shards].filter(
      ({ groupMember: { raft } }) => raft.role === "Leader" && raft.progress.size > 0,
    );
    await Promise.all(
      led.map(({ groupMember, requests }) =>
        requests.transferLeadership(groupMember.raft.options.electionTimeoutMs * 2),
      ),
    );
  }

  stop(): void {
    this.#duties.stop();
  }
}
