/** On the leader of `meta`: submits what `shard-plan.ts` chooses. */

import { GrowingPauses } from "../../../base/backoff.ts";
import type { NodeId } from "../../state-machine/model/records.ts";
import { shardName } from "../../state-machine/model/kv/shard-layout.ts";
import type { ShardCommand } from "../../state-machine/model/kv/shard-record.ts";
import { holdersOf, listShards, wantedLayout } from "../../state-machine/state/shards.ts";
import { isMember } from "../../raft/configuration.ts";
import { committedConfiguration } from "../../raft/state.ts";
import { OwnSession } from "../own-session.ts";
import type { ShellLog } from "../ports.ts";
import { nextShardCommand } from "../shard-plan.ts";
import { spawn, type Task } from "../task.ts";
import type { Group } from "./local-groups.ts";

const submitWithinMs = 5_000;
/** A member that is still there so long after it left its shards was not removed, and may join shards again. */
const retiredForMs = 60_000;

export class ShardPlanning {
  readonly #meta: Group;
  readonly #log: ShellLog;
  readonly #newId: () => string;
  readonly #vacatedMs = new Map<NodeId, number>();
  /** By the text of the command. */
  readonly #refusals = new GrowingPauses(50, 30_000);
  #isBusy = false;

  constructor(meta: Group, log: ShellLog, newId: () => string) {
    this.#meta = meta;
    this.#log = log;
    this.#newId = newId;
  }

  /** Runs periodically. A command that fails is planned again, after a growing pause if it was refused. */
  maintain(): void {
    const { groupMember } = this.#meta;
    const { raft, state } = groupMember;
    if (raft.role !== "Leader") return this.#vacatedMs.clear();
    if (this.#isBusy || raft.log.termAt(groupMember.appliedIndex) !== raft.currentTerm) return;
    const { configuration } = committedConfiguration(raft);
    const silentMs = (id: NodeId): number => raft.nowMs - (raft.progress.get(id)?.heardMs ?? raft.nowMs);
    const command =
      nextShardCommand({ meta: state, configuration, leader: raft.self, silentMs }) ?? this.#endRetiring();
    if (command === null || this.#refusals.isPaused(JSON.stringify(command), this.#meta.clock())) return;
    spawn(this.#submit(command));
  }

  *#submit(command: ShardCommand): Task<void> {
    this.#isBusy = true;
    const about = { command: command.kind, ...("shard" in command ? { group: shardName(command.shard) } : {}) };
    try {
      const reply = yield* new OwnSession(this.#meta.requests, this.#newId()).submit(command, submitWithinMs);
      if (reply.ok) this.#log.info("shards planned", about);
      else {
        const pauseMs = this.#refusals.begin(JSON.stringify(command), this.#meta.clock());
        this.#log.debug("shards not planned yet", { ...about, refusal: reply.message, pauseMs });
      }
    } catch (error) {
      this.#log.debug("shards not planned yet", { ...about, error: String(error) });
    }
    this.#isBusy = false;
  }

  #endRetiring(): ShardCommand | null {
    const { raft, state } = this.#meta.groupMember;
    for (const node of wantedLayout(state).retiring) {
      if (listShards(state).some((shard) => holdersOf(shard).includes(node))) continue;
      const sinceMs = this.#vacatedMs.get(node) ?? raft.nowMs;
      this.#vacatedMs.set(node, sinceMs);
      if (isMember(committedConfiguration(raft).configuration, node) && raft.nowMs - sinceMs < retiredForMs) continue;
      this.#vacatedMs.delete(node);
      return { kind: "shard-retire", node, isRetiring: false };
    }
    return null;
  }
}
