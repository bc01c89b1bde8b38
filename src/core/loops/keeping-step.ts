/** What the leader of a shard does next, so that it has the members and settings that `meta` wants. */

import { treeLimitOf } from "../state-machine/decisions/kv/tree-limit.ts";
import type { Command } from "../state-machine/model/commands.ts";
import { levelOf } from "../state-machine/model/level.ts";
import type { ShardRecord } from "../state-machine/model/kv/shard-record.ts";
import { layoutOf, shareOf } from "../state-machine/state/shards.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import { isVoter, members } from "../raft/configuration.ts";
import { lagOf } from "../raft/learner-rotation.ts";
import { committedConfiguration, configurationInForce } from "../raft/state.ts";
import type { GroupMember } from "../member/group-member.ts";
import { hasOnlyWanted, nextMemberStep, type MemberStep } from "./member-step.ts";
import { heardWithinMs } from "./voter-plan.ts";

/** After this time a majority of the voters is enough to open a shard. */
export const waitsForAllMs = 2_000;

export type KeepingStep = MemberStep | { readonly kind: "open" } | { readonly kind: "settle" };

/** `isLate`: the leader has waited `waitsForAllMs`. */
export function nextKeepingStep(
  shard: GroupMember,
  meta: GroupMember,
  record: ShardRecord,
  isLate: boolean,
): KeepingStep | null {
  const { raft, appliedIndex } = shard;
  const { configuration, index } = configurationInForce(raft);
  if (index > raft.commitIndex || raft.log.termAt(appliedIndex) !== raft.currentTerm) return null;
  const voting = record.voters.filter((id) => isVoter(configuration, id)).length;
  if (record.founder !== null && (isLate ? 2 * voting > record.voters.length : voting === record.voters.length))
    return { kind: "open" };
  const all = members(committedConfiguration(meta.raft).configuration);
  const step = nextMemberStep({
    configuration,
    wanted: record,
    self: raft.self,
    memberOf: (id) => all.find((member) => member.id === id),
    isHeard: (id) => raft.nowMs - (raft.progress.get(id)?.heardMs ?? raft.nowMs) < heardWithinMs,
    hasCaughtUp: (id) => lagOf(raft, id) <= raft.options.maxPromoteLag,
  });
  if (step !== null) return step;
  const isSettled = record.founder === null && record.leaving.length > 0 && hasOnlyWanted(configuration, record);
  return isSettled ? { kind: "settle" } : null;
}

/** Returns the next command that makes a group follow `meta`, or null. */
export function upkeepOf(meta: ReplicatedState, state: ReplicatedState): Command | null {
  const share = shareOf(state);
  if (share === undefined) return null;
  // The shard can follow without asking its members, because all of them support the level of `meta`.
  if (levelOf(state) < levelOf(meta)) return { kind: "cluster-level", level: levelOf(state) + 1 };
  if (treeLimitOf(state) !== treeLimitOf(meta)) return { kind: "tree-limit", limitMib: treeLimitOf(meta) / 2 ** 20 };
  const count = Math.min(share.count, layoutOf(meta).count);
  return count > share.dropped ? { kind: "shard-drop", count } : null;
}
