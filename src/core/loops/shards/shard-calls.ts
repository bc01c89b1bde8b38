/** Routes a request to a group: to its member on this node, or to one of its members. */

import { UserError, type ErrorCode } from "../../../base/errors.ts";
import { regionOf } from "../../state-machine/decisions/cluster/region.ts";
import type { Reply } from "../../state-machine/model/commands.ts";
import type { NodeId } from "../../state-machine/model/records.ts";
import { groupName, shardName } from "../../state-machine/model/kv/shard-layout.ts";
import type { ShardRecord } from "../../state-machine/model/kv/shard-record.ts";
import { getShard, holdersOf, shareOf } from "../../state-machine/state/shards.ts";
import { isMember } from "../../raft/configuration.ts";
import type { GroupId } from "../../raft/message.ts";
import { configurationInForce } from "../../raft/state.ts";
import type { Clock, Pending } from "../ports.ts";
import { tried, wait, type Task } from "../task.ts";
import type { Group, Groups } from "./local-groups.ts";
import { answerTree, type TreeAnswer, type TreeQuestion } from "./tree-questions.ts";

export interface TreeCall {
  readonly question: TreeQuestion;
  readonly atLeast: number;
}

/** An answer, with what the member knows about its group. */
export interface TreeResult {
  readonly answer: unknown;
  readonly index: number;
  readonly leader: NodeId | null;
}

export interface ShardCallsParts {
  readonly self: NodeId;
  readonly groups: Groups;
  readonly clock: Clock;
  readonly isConnected: (member: NodeId) => boolean;
  readonly call: (member: NodeId, group: GroupId, call: TreeCall, timeoutMs: number) => Pending<TreeResult>;
}

/** What this node has learned about a group from answers. */
interface Known {
  readonly group: GroupId;
  /** The last write that this daemon has confirmed. Its later reads see it (row P3). */
  written: number;
  /** An index that the group has applied, and when that was seen. */
  index: number;
  seenMs: number;
  /** The member to ask next. */
  target: NodeId | null;
  /** The member in the region of this node has failed at this time. */
  nearFailedMs: number;
}

/** A member that does not answer within this time may be stopped or cut off, so another one is asked. */
const attemptMs = 2_000;
/** Time for the answer of a member to come back. */
const wayBackMs = 100;
const indexLastsMs = 10_000;

const passing: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "UNREACHABLE",
  "OUTCOME_UNKNOWN",
  "TIMEOUT",
  "NO_LEADER",
  "NO_QUORUM",
  "CHANGE_PENDING",
]);

/** Returns whether the same question may succeed a moment later. */
export function mayPass(error: unknown): error is UserError {
  return error instanceof UserError && passing.has(error.code);
}

/** Each repetition of a write is appended again and adds to the load of a slow leader, so writes wait longer. */
export function limitOf({ kind }: Pick<TreeQuestion, "kind">, local: Group | undefined, timeoutMs: number): number {
  const least = Math.min(timeoutMs, attemptMs);
  if (kind !== "submit") return least;
  if (local === undefined) return Math.max(least, 0.6 * timeoutMs);
  return local.groupMember.raft.leader === null ? least : timeoutMs;
}

export class ShardCalls {
  readonly #parts: ShardCallsParts;
  readonly #known = new Map<number, Known>();

  constructor(parts: ShardCallsParts) {
    this.#parts = parts;
  }

  #recordOf(shard: number): ShardRecord | undefined {
    return getShard(this.#parts.groups.meta.groupMember.state, shard);
  }

  /** Returns the open shard if this node has its keys. */
  local(shard: number): Group | undefined {
    if (shard === 0) return this.#parts.groups.meta;
    const record = this.#recordOf(shard);
    const group = record?.founder === null && record.group !== null ? this.#usable(record.group) : undefined;
    // A node that leaves may not learn that it was removed.
    return record?.leaving.includes(this.#parts.self) === true && group?.groupMember.raft.leader === null
      ? undefined
      : group;
  }

  #usable(id: GroupId): Group | undefined {
    const group = this.#parts.groups.get(id);
    if (group === undefined || shareOf(group.groupMember.state) === undefined) return undefined;
    return isMember(configurationInForce(group.groupMember.raft).configuration, this.#parts.self) ? group : undefined;
  }

  #knownOf({ shard, group, indexes, preferred }: ShardRecord): Known {
    const known = this.#known.get(shard);
    if (known?.group === group) return known;
    const never = -Infinity;
    const index = indexes?.opened ?? 0;
    const fresh = { group: group ?? "", written: 0, index, seenMs: never, target: preferred, nearFailedMs: never };
    this.#known.set(shard, fresh);
    return fresh;
  }

  /** Makes one attempt. Throws an error for which `mayPass` is true if another attempt is worth it. */
  *attempt<Question extends TreeQuestion>(
    shard: number,
    question: Question,
    timeoutMs: number,
  ): Task<TreeAnswer<Question>> {
    if (shard === 0)
      return (yield* answerTree(this.#parts.groups.meta, question, 0, timeoutMs)) as TreeAnswer<Question>;
    const record = this.#recordOf(shard);
    if (record?.founder !== null)
      throw new UserError("CHANGE_PENDING", `${shardName(shard)} is being founded`, { group: shardName(shard) });
    const known = this.#knownOf(record);
    const group = this.local(shard);
    const limitMs = limitOf(question, group, timeoutMs);
    const answer = yield* group === undefined
      ? this.#askMember(record, known, question, limitMs)
      : this.#askHere(group, record, known, question, limitMs);
    if (question.kind === "submit") this.noteWrite(known.group, (answer as Reply).index);
    return answer as TreeAnswer<Question>;
  }

  #askHere(group: Group, record: ShardRecord, known: Known, question: TreeQuestion, ms: number): Task<unknown> {
    const answer = answerTree(group, question, known.written, ms);
    if (question.kind !== "changes" && question.kind !== "requests") return answer;
    return this.#orFromOthers(answer, record, question, ms);
  }

  *#orFromOthers(answer: Task<unknown>, record: ShardRecord, question: TreeQuestion, timeoutMs: number): Task<unknown> {
    try {
      return yield* answer;
    } catch (error) {
      return yield* this.#askOthers(error, record, question, timeoutMs, this.#parts.self);
    }
  }

  *#askMember(record: ShardRecord, known: Known, question: TreeQuestion, timeoutMs: number): Task<unknown> {
    const { self, clock, call, isConnected } = this.#parts;
    const members = holdersOf(record).filter((member) => member !== self && isConnected(member));
    const near = this.#near(members, known, question);
    const member = near ?? members.find((one) => one === known.target) ?? members[0];
    const group = groupName(known.group);
    if (member === undefined) throw new UserError("UNREACHABLE", "none of its members can be reached", { group });
    try {
      const { answer, index, leader } = yield* wait(
        call(member, known.group, { question, atLeast: known.written }, timeoutMs),
      );
      Object.assign(known, { index: Math.max(index, known.index), seenMs: clock(), target: leader ?? member });
      return answer;
    } catch (error) {
      if (!mayPass(error)) return yield* this.#askOthers(error, record, question, timeoutMs, member);
      if (member === near) known.nearFailedMs = clock();
      else if (known.target === member || !members.includes(known.target ?? ""))
        known.target = members[(members.indexOf(member) + 1) % members.length] ?? null;
      throw error;
    }
  }

  /** Returns a member in the region of this node, for a question that any member can answer. */
  #near(members: readonly NodeId[], known: Known, question: TreeQuestion): NodeId | undefined {
    const { self, clock, groups } = this.#parts;
    if (question.kind === "submit" || ("read" in question && question.read?.consistent === true)) return undefined;
    const { state } = groups.meta.groupMember;
    const region = regionOf(state, self);
    if (region === "" || clock() - known.nearFailedMs < indexLastsMs) return undefined;
    return members.find((member) => regionOf(state, member) === region);
  }

  /** A member that has just got a snapshot lacks changes that others have. Throws `error` if nobody has them. */
  *#askOthers(
    error: unknown,
    record: ShardRecord,
    question: TreeQuestion,
    timeoutMs: number,
    asked: NodeId,
  ): Task<unknown> {
    const { self, call, isConnected } = this.#parts;
    if (!(error instanceof UserError) || error.code !== "COMPACTED") throw error;
    for (const member of holdersOf(record).filter((one) => one !== self && one !== asked && isConnected(one))) {
      const result = yield* tried(wait(call(member, record.group ?? "", { question, atLeast: 0 }, timeoutMs)));
      if (result !== undefined) return result.answer;
    }
    throw error;
  }

  /** Answers the call of another daemon. */
  *answer(id: GroupId, { question, atLeast }: TreeCall, timeoutMs: number): Task<TreeResult> {
    const group = this.#usable(id);
    if (group === undefined)
      throw new UserError("UNREACHABLE", `node ${this.#parts.self} does not have it`, { group: groupName(id) });
    const answer = yield* answerTree(group, question, atLeast, Math.max(timeoutMs / 2, timeoutMs - wayBackMs));
    return { answer, index: group.groupMember.appliedIndex, leader: group.groupMember.raft.leader };
  }

  /** Lets later reads at this daemon wait for this entry of the group. */
  noteWrite(id: GroupId, index: number): void {
    const record = this.#parts.groups.meta.groupMember.state.shards.get(groupName(id));
    if (record?.group !== id) return;
    const known = this.#knownOf(record);
    known.written = Math.max(known.written, index);
  }

  /** Returns whether the group member on this node has all writes that this daemon has confirmed. */
  hasWritten(shard: number, { id, groupMember }: Group): boolean {
    const known = this.#known.get(shard);
    return known?.group !== id || known.written <= groupMember.appliedIndex;
  }

  /** Returns an index that the shard has applied. It is low if this node has not heard from the shard for long. */
  indexOf(shard: number): number {
    const record = this.#recordOf(shard);
    return this.local(shard)?.groupMember.appliedIndex ?? (record === undefined ? 0 : this.#knownOf(record).index);
  }

  /** Returns the task that asks a member if `indexOf` would be old. Undefined: it is recent. */
  refreshIndex(shard: number, timeoutMs: number): Task<unknown> | undefined {
    const record = this.#recordOf(shard);
    if (record === undefined || this.local(shard) !== undefined) return undefined;
    if (this.#parts.clock() - this.#knownOf(record).seenMs < indexLastsMs) return undefined;
    return tried(this.attempt(shard, { kind: "index" }, timeoutMs));
  }
}
