/** On the leader of a shard: gives it the members and settings that `meta` wants, opens it, and deletes moved keys. */

import { missedFinishes } from "../../machine/batch-steps.ts";
import type { Command } from "../../machine/model/commands.ts";
import { groupName } from "../../machine/model/shard-layout.ts";
import type { ShardRecord } from "../../machine/model/shard-record.ts";
import { shareOf } from "../../machine/state/shards.ts";
import { configurationInForce } from "../../raft/state.ts";
import { nextKeepingStep, upkeepOf, waitsForAllMs } from "../../shell/keeping-step.ts";
import type { MemberStep } from "../../shell/member-step.ts";
import { OwnSession } from "../../shell/own-session.ts";
import type { Clock } from "../../shell/ports.ts";
import type { Log } from "../host/log.ts";
import { promiseOf } from "../host/task-promise.ts";
import { addMember } from "../membership/add-member.ts";
import type { Group, Groups } from "./groups.ts";

const stepWithinMs = 5_000;
const foundingPauseMs = 5;

type Step = () => Promise<unknown>;

export interface ShardKeepingParts {
  readonly groups: Groups;
  readonly clock: Clock;
  readonly log: Log;
  readonly newId: () => string;
}

export class ShardKeeping {
  readonly #parts: ShardKeepingParts;
  readonly #busy = new WeakSet<Group>();
  readonly #sessions = new WeakMap<Group, OwnSession>();

  constructor(parts: ShardKeepingParts) {
    this.#parts = parts;
  }

  /** Runs periodically. `meta` has a part in this, too: it deletes the keys that the first shard has taken. */
  maintain(): void {
    const { groups, log } = this.#parts;
    for (const group of [groups.meta, ...groups.shards]) {
      if (this.#busy.has(group) || group.replica.raft.role !== "Leader") continue;
      this.#busy.add(group);
      this.#keep(group)
        .catch((error: unknown) =>
          log.debug("shard not kept yet", { group: groupName(group.id), error: String(error) }),
        )
        .finally(() => this.#busy.delete(group));
    }
  }

  async #keep(group: Group): Promise<void> {
    const { groups, clock } = this.#parts;
    const beganMs = clock();
    while (group.replica.raft.role === "Leader" && groups.get(group.id) === group) {
      const record = this.#recordOf(group);
      const step = record === undefined ? null : this.#forMembers(group, record, clock() - beganMs > waitsForAllMs);
      const upkeep = step === null ? upkeepOf(groups.meta.replica.machine, group.replica.machine) : null;
      if (step !== null) await step();
      else if (upkeep !== null) await this.#submit(group, upkeep);
      else if (record?.founder == null) return;
      // Writers wait for a founding.
      else await group.requests.nextChange(foundingPauseMs);
    }
  }

  #recordOf({ id }: Group): ShardRecord | undefined {
    const record = this.#parts.groups.meta.replica.machine.shards.get(groupName(id));
    return record?.group === id ? record : undefined;
  }

  #forMembers(group: Group, record: ShardRecord, isLate: boolean): Step | null {
    const { meta } = this.#parts.groups;
    const { raft } = group.replica;
    const { index } = configurationInForce(raft);
    const step = nextKeepingStep(group.replica, meta.replica, record, isLate);
    if (step === null) return null;
    if (step.kind === "open") return () => this.#open(group, record);
    if (step.kind !== "settle") return () => this.#change(group, record, step);
    return async () => {
      // A leader that was deposed may not know the latest configuration.
      await group.requests.linearize(stepWithinMs);
      if (configurationInForce(raft).index !== index) return;
      await this.#submit(meta, { kind: "shard-settle", shard: record.shard, since: record.changedIndex });
    };
  }

  async #change(group: Group, record: ShardRecord, step: MemberStep): Promise<void> {
    const { groups, log } = this.#parts;
    const { requests, replica } = group;
    // An outdated row might name a node that has stopped the group.
    await groups.meta.requests.linearize(stepWithinMs);
    if (this.#recordOf(group)?.changedIndex !== record.changedIndex || replica.raft.role !== "Leader") return;
    if (step.kind === "add-learner") await addMember(requests, step.member, stepWithinMs);
    else if (step.kind === "transfer") await requests.transfer(step.to, stepWithinMs);
    else await requests.change(step, stepWithinMs);
    const member = "member" in step ? step.member.id : "to" in step ? step.to : "id" in step ? step.id : null;
    log.info("members changed", { group: groupName(group.id), change: step.kind, member });
  }

  /** A recovered shard first gets the batches that it has lost. */
  async #open(group: Group, { shard, source }: ShardRecord): Promise<void> {
    const { groups, log } = this.#parts;
    const { replica } = group;
    const missed = source === undefined ? [] : missedFinishes(groups.meta.replica.machine, replica.machine);
    for (const finish of missed) await this.#submit(group, finish);
    const parted = shareOf(replica.machine)?.parted ?? 0;
    // Nothing has written keys since, unless the shard is open already. Then `meta` ignores the index.
    await this.#submit(groups.meta, {
      kind: "shard-open",
      shard,
      group: group.id,
      parted,
      opened: replica.appliedIndex,
    });
    log.info("shard opened", { group: groupName(group.id), keys: replica.machine.kv.size });
  }

  async #submit(group: Group, command: Command): Promise<void> {
    const session = this.#sessions.get(group) ?? new OwnSession(group.requests, this.#parts.newId());
    this.#sessions.set(group, session);
    const reply = await promiseOf(session.submit(command, stepWithinMs));
    if (!reply.ok) throw new Error(reply.message);
  }
}
