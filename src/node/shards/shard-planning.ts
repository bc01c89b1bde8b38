/** On the leader of `meta`: submits what `shard-plan.ts` chooses. */

import type { NodeId } from "../../machine/model/records.ts";
import { shardName } from "../../machine/model/shard-layout.ts";
import type { ShardCommand } from "../../machine/model/shard-record.ts";
import { holdersOf, listShards, wantedLayout } from "../../machine/state/shards.ts";
import { isMember } from "../../raft/configuration.ts";
import { committedConfiguration } from "../../raft/state.ts";
import type { Log } from "../host/log.ts";
import { oneTimeEnvelope } from "../requests/one-time-envelope.ts";
import type { Group } from "./groups.ts";
import { nextShardCommand } from "../../shell/shard-plan.ts";

const submitWithinMs = 5_000;
/** A member that is still there so long after it left its shards was not removed, and may join shards again. */
const retiredForMs = 60_000;

export class ShardPlanning {
  readonly #meta: Group;
  readonly #log: Log;
  readonly #vacatedMs = new Map<NodeId, number>();
  #isBusy = false;

  constructor(meta: Group, log: Log) {
    this.#meta = meta;
    this.#log = log;
  }

  /** Runs periodically. A command that fails is planned again. */
  maintain(): void {
    const { replica, requests } = this.#meta;
    const { raft, machine } = replica;
    if (raft.role !== "Leader") return this.#vacatedMs.clear();
    if (this.#isBusy || raft.log.termAt(replica.appliedIndex) !== raft.currentTerm) return;
    const { configuration } = committedConfiguration(raft);
    const silentMs = (id: NodeId): number => raft.nowMs - (raft.progress.get(id)?.heardMs ?? raft.nowMs);
    const command =
      nextShardCommand({ meta: machine, configuration, leader: raft.self, silentMs }) ?? this.#endRetiring();
    if (command === null) return;
    this.#isBusy = true;
    const about = { command: command.kind, ...("shard" in command ? { group: shardName(command.shard) } : {}) };
    requests
      .execute(oneTimeEnvelope(command), submitWithinMs)
      .then(
        () => this.#log.info("shards planned", about),
        (error: unknown) => this.#log.debug("shards not planned yet", { ...about, error: String(error) }),
      )
      .finally(() => (this.#isBusy = false));
  }

  #endRetiring(): ShardCommand | null {
    const { raft, machine } = this.#meta.replica;
    for (const node of wantedLayout(machine).retiring) {
      if (listShards(machine).some((shard) => holdersOf(shard).includes(node))) continue;
      const sinceMs = this.#vacatedMs.get(node) ?? raft.nowMs;
      this.#vacatedMs.set(node, sinceMs);
      if (isMember(committedConfiguration(raft).configuration, node) && raft.nowMs - sinceMs < retiredForMs) continue;
      this.#vacatedMs.delete(node);
      return { kind: "shard-retire", node, isRetiring: false };
    }
    return null;
  }
}
