/**
 * Guards new settings of a VM whose worker does not answer. They must neither give up the replica, which may be the
 * only one that is left, nor cancel the failover. A daemon asks before the proposal, because a worker that has just
 * died still has its lease. From level 8 on, the state machine asks again.
 */

import { isPinned } from "../../model/vms/pinning.ts";
import { isRefusal, refuse, type Refused } from "../../model/decision.ts";
import { failoverGuardLevel, levelOf } from "../../model/level.ts";
import type { VmRecord } from "../../model/records.ts";
import { wantsReplica } from "../../model/disks/volume-record.ts";
import { copyInSync, isAlive, replicaOf, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import type { CopyObjection } from "../disks/copy-guard.ts";
import { mayHaveData } from "../disks/local-volume.ts";
import { placeBeside, placeElsewhere } from "../placement/placement.ts";

/** Returns why the VM must not change from `before` to `after` if its worker is lost, or null. */
export function failoverObjection(state: ReplicatedState, before: VmRecord, after: VmRecord): CopyObjection | null {
  const problem = lostCopy(state, before, after) ?? lostFailover(state, before, after);
  return problem && { problem, advice: phrase("await-failover", before.spec.name, workerName(state, before.owner)) };
}

/** The safety check as the state machine runs it. */
export function failoverRefusal(state: ReplicatedState, before: VmRecord, after: VmRecord): Refused | null {
  if (levelOf(state) < failoverGuardLevel || isAlive(state, before.owner)) return null;
  const objection = failoverObjection(state, before, after);
  return objection && refuse("WRONG_STATE", "problem-with-advice", objection.problem, objection.advice);
}

function lostCopy(state: ReplicatedState, before: VmRecord, after: VmRecord): Phrase | null {
  const copy = replicaOf(state, before.uuid);
  if (copy === undefined || before.disk !== "made" || wantsReplica(after.spec)) return null;
  return phrase("disk-unconfirmed", before.spec.name, workerName(state, before.owner), workerName(state, copy.node));
}

function lostFailover(state: ReplicatedState, before: VmRecord, after: VmRecord): Phrase | null {
  const hasDataElsewhere = !mayHaveData(before) || copyInSync(state, before) !== undefined;
  if (isPinned(before) || !hasDataElsewhere) return null;
  const { name } = before.spec;
  const owner = workerName(state, before.owner);
  // Refuse pinning even if no worker has capacity: that may change, but only a new process unpins a VM.
  if (isPinned(after)) return phrase("failover-cancelled", name, owner, phrase("would-be-bound", owner));
  const lack = placeRefusal(state, after);
  if (lack === null || placeRefusal(state, before) !== null) return null;
  return phrase("failover-cancelled", name, owner, lack.message);
}

function placeRefusal(state: ReplicatedState, vm: VmRecord): Refused | null {
  const copy = copyInSync(state, vm);
  const placed = copy === undefined ? placeElsewhere(state, vm) : placeBeside(state, vm, copy);
  return isRefusal(placed) ? placed : null;
}
