/** Dry run of `vm migrate`: evaluates the command with each worker as the target. */

import { type Decision, isRefusal } from "../../model/decision.ts";
import { levelOf, volumeLevel } from "../../model/level.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { copyInSync } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase, Text } from "../../texts/phrase.ts";
import { type Worded, worded } from "../../texts/wording.ts";
import { decideLiveMigration } from "./live-migration.ts";
import { decideMigrate } from "./migration.ts";
import { evaluateWorkers, needOf, placeElsewhere } from "../placement/placement.ts";
import { type Guest, guestFieldOf, lastingObstacle, obstructingJob, refusalText } from "./planned-move.ts";

/** An empty text means that the command would be accepted. */
type Refusals = Worded<"refusal" | "liveRefusal">;

export interface MigrationTarget extends Refusals {
  readonly name: string;
  readonly freeMemoryMib: number;
  readonly hasCopy: boolean;
}

/** The top-level refusals apply to all targets. */
export interface MigrationPlan extends Refusals {
  readonly targets: readonly MigrationTarget[];
}

const mostTargets = 50;

export function planMigration(state: ReplicatedState, vm: VmRecord, guest: Guest): MigrationPlan {
  const copy = copyInSync(state, vm)?.node;
  const { able, unfit } = evaluateWorkers(state, needOf(vm), vm.owner);
  const ranked = new Set([...(copy === undefined ? [] : [copy]), ...[...able, ...unfit].map(({ node }) => node)]);
  const others = [...ranked].filter((node) => node !== vm.owner).slice(0, mostTargets - 1);
  const targets = [...others, vm.owner].map((node) => {
    const placed = placeElsewhere(state, vm, node);
    const freeMemoryMib = isRefusal(placed) ? 0 : Math.max(0, placed.placement.score);
    const name = state.workers.get(node)?.name ?? node;
    return { name, freeMemoryMib, hasCopy: node === copy, ...refusalsOf(state, vm, node, guest) };
  });
  // With the VM's own worker as the target, only the checks that do not depend on the target apply.
  return { ...refusalsOf(state, vm, vm.owner, guest), targets };
}

function refusalsOf(state: ReplicatedState, vm: VmRecord, to: NodeId, guest: Guest): Refusals {
  const level = levelOf(state);
  const index = state.lastIndex + 1;
  const { name } = vm.spec;
  const live = { ...(level >= volumeLevel && { disk: true as const }), ...guestFieldOf(guest) };
  const why = (decision: Decision, isLive: boolean): Text => {
    if (decision.accepted) return (isLive ? (lastingObstacle(vm, guest) ?? obstructingJob(vm, guest)) : null) ?? "";
    const [wording, , , , reason] = decision.message;
    if (wording === "no-room-there") return reason as Phrase;
    return isLive ? refusalText(state, vm, decision) : decision.message;
  };
  const cold = decideMigrate(state, { kind: "vm-migrate", name, to }, index);
  const carried = decideLiveMigration(state, { kind: "vm-carry", name, to, ...live }, index);
  return { ...worded("refusal", why(cold, false), level), ...worded("liveRefusal", why(carried, true), level) };
}
