/** On the leader of a shard: gives it the members and settings that `meta` wants, opens it, and deletes moved keys. */

import { UserError } from "../../../base/errors.ts";
import { GrowingPauses } from "../../../base/backoff.ts";
import { missedFinishes } from "../../state-machine/batch-steps.ts";
import type { Command } from "../../state-machine/model/commands.ts";
import { groupName } from "../../state-machine/model/kv/shard-layout.ts";
import type { ShardRecord } from "../../state-machine/model/kv/shard-record.ts";
import { shareOf } from "../../state-machine/state/shards.ts";
import type { Member } from "../../raft/configuration.ts";
import { configurationInForce } from "../../raft/state.ts";
import { nextKeepingStep, upkeepOf, waitsForAllMs, type KeepingStep } from "../keeping-step.ts";
import type { MemberStep } from "../member-step.ts";
import { OwnSession } from "../own-session.ts";
import type { Clock, Pending, ShellLog } from "../ports.ts";
import { spawn, wait, type Task } from "../task.ts";
import type { Group, GroupRequests, Groups } from "./local-groups.ts";

const stepWithinMs = 5_000;
const foundingPauseMs = 5;

export interface ShardKeepingParts {
  readonly groups: Groups;
  readonly clock: Clock;
  readonly log: ShellLog;
  readonly newId: () => string;
  readonly addMember: (requests: GroupRequests, member: Member, timeoutMs: number) => Pending<unknown>;
}

export class ShardKeeping {
  readonly #parts: ShardKeepingParts;
  readonly #busy = new WeakSet<Group>();
  readonly #sessions = new WeakMap<Group, OwnSession>();
  /** By the receiver and kind of a command, and its shard. Other fields may differ in each attempt. */
  readonly #refusals = new GrowingPauses(50, 30_000);

  constructor(parts: ShardKeepingParts) {
    this.#parts = parts;
  }

  /** Runs periodically. It includes `meta`, which must delete the keys that the first shard has taken. */
  maintain(): void {
    const { groups } = this.#parts;
    for (const group of [groups.meta, ...groups.shards])
      if (!this.#busy.has(group) && group.groupMember.raft.role === "Leader") spawn(this.#attempt(group));
  }

  *#attempt(group: Group): Task<void> {
    this.#busy.add(group);
    try {
      yield* this.#keep(group);
    } catch (error) {
      this.#parts.log.debug("shard not kept yet", { group: groupName(group.id), error: String(error) });
    }
    this.#busy.delete(group);
  }

  *#keep(group: Group): Task<void> {
    const { groups, clock } = this.#parts;
    const beganMs = clock();
    while (group.groupMember.raft.role === "Leader" && groups.get(group.id) === group) {
      const record = this.#recordOf(group);
      const isLate = clock() - beganMs > waitsForAllMs;
      const step =
        record === undefined ? null : nextKeepingStep(group.groupMember, groups.meta.groupMember, record, isLate);
      const upkeep = step === null ? upkeepOf(groups.meta.groupMember.state, group.groupMember.state) : null;
      if (record !== undefined && step !== null) yield* this.#carryOut(group, record, step);
      else if (upkeep !== null) yield* this.#submit(group, upkeep);
      else if (record?.founder == null) return;
      // Keep checking while the shard is being founded, because writers wait for it.
      else yield* wait(group.requests.nextChange(foundingPauseMs));
    }
  }

  #recordOf({ id }: Group): ShardRecord | undefined {
    const record = this.#parts.groups.meta.groupMember.state.shards.get(groupName(id));
    return record?.group === id ? record : undefined;
  }

  #carryOut(group: Group, record: ShardRecord, step: KeepingStep): Task<void> {
    if (step.kind === "open") return this.#open(group, record);
    return step.kind === "settle" ? this.#settle(group, record) : this.#change(group, record, step);
  }

  *#settle({ groupMember: { raft }, requests }: Group, { shard, changedIndex }: ShardRecord): Task<void> {
    const { index } = configurationInForce(raft);
    // A leader that was deposed may not know the latest configuration.
    yield* wait(requests.linearize(stepWithinMs));
    if (configurationInForce(raft).index !== index) return;
    yield* this.#submit(this.#parts.groups.meta, { kind: "shard-settle", shard, since: changedIndex });
  }

  *#change(group: Group, record: ShardRecord, step: MemberStep): Task<void> {
    const { groups, log, addMember } = this.#parts;
    const { requests, groupMember } = group;
    // An outdated row might name a node that has stopped the group.
    yield* wait(groups.meta.requests.linearize(stepWithinMs));
    if (this.#recordOf(group)?.changedIndex !== record.changedIndex || groupMember.raft.role !== "Leader") return;
    if (step.kind === "add-learner") yield* wait(addMember(requests, step.member, stepWithinMs));
    else if (step.kind === "transfer") yield* wait(requests.transfer(step.to, stepWithinMs));
    else yield* wait(requests.change(step, stepWithinMs));
    const member = "member" in step ? step.member.id : "to" in step ? step.to : "id" in step ? step.id : null;
    log.info("members changed", { group: groupName(group.id), change: step.kind, member });
  }

  /** A recovered shard first gets the batches that it has lost. */
  *#open(group: Group, { shard, source }: ShardRecord): Task<void> {
    const { groups, log } = this.#parts;
    const { groupMember } = group;
    const missed = source === undefined ? [] : missedFinishes(groups.meta.groupMember.state, groupMember.state);
    for (const finish of missed) yield* this.#submit(group, finish);
    const parted = shareOf(groupMember.state)?.parted ?? 0;
    // Nothing has written keys since, unless the shard is open already. Then `meta` ignores the index.
    yield* this.#submit(groups.meta, {
      kind: "shard-open",
      shard,
      group: group.id,
      parted,
      opened: groupMember.appliedIndex,
    });
    log.info("shard opened", { group: groupName(group.id), keys: groupMember.state.kv.size });
  }

  *#submit(group: Group, command: Command): Task<void> {
    const session = this.#sessions.get(group) ?? new OwnSession(group.requests, this.#parts.newId());
    this.#sessions.set(group, session);
    const { clock } = this.#parts;
    const key = `${group.id} ${command.kind} ${"shard" in command ? command.shard : ""}`;
    if (this.#refusals.isPaused(key, clock())) throw new UserError("CONFLICT", `${command.kind} was refused recently`);
    const reply = yield* session.submit(command, stepWithinMs);
    if (reply.ok) return;
    this.#refusals.begin(key, clock());
    throw new UserError(reply.code, reply.message);
  }
}
