/**
 * What the leader does in a round of maintenance (row W14): it chooses the next machine, lets a step begin when the
 * cluster can spare the machine, and ends a round that makes no progress. The machine does the rest
 * (`maintenance-slot.ts`).
 */

import { commitIndices, stopRefusal, type SurveyedNode } from "../../state-machine/model/cluster/stop-refusal.ts";
import { drainObstacles } from "../../state-machine/decisions/migrations/drain.ts";
import { awayFrom, isReturning } from "../../state-machine/decisions/migrations/origin.ts";
import { isUp } from "../../state-machine/decisions/migrations/planned-move.ts";
import { drainOf } from "../../state-machine/model/placement/drain-record.ts";
import type { NodeId } from "../../state-machine/model/records.ts";
import { machineName, type RoundCommand, type RoundRecord } from "../../state-machine/model/cluster/round-record.ts";
import { copyInSync, getVmByUuid } from "../../state-machine/state/query.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";

/** Returns the machines that still need maintenance. One that an earlier round has left drained comes first. */
export function pendingMachines(
  state: ReplicatedState,
  { machines, done }: Pick<RoundRecord, "machines" | "done">,
  leader: NodeId | null,
): RoundRecord["machines"] {
  const rank = (node: NodeId): number =>
    drainOf(state.workers.get(node))?.by === "maintenance" ? 0 : node === leader ? 2 : 1;
  const pending = machines.filter(({ node }) => !done.includes(node) && !state.former.has(node));
  return pending.sort((one, other) => rank(one.node) - rank(other.node));
}

/** Returns whether the next step needs the status of all members. */
export function needsSurvey({ turn }: RoundRecord): boolean {
  return turn === undefined || turn.step === "drained" || turn.step === "ran";
}

export interface RoundView {
  readonly state: ReplicatedState;
  readonly round: RoundRecord;
  readonly leader: NodeId | null;
  /** Empty unless `needsSurvey`. */
  readonly survey: readonly SurveyedNode[];
}

/** Returns what the round waits for, as a sentence, or null if the leader can end the step. */
export function roundWait(view: RoundView, targets: ReadonlyMap<string, number> = new Map()): string | null {
  const { state, round, leader } = view;
  const node = round.turn?.node ?? pendingMachines(state, round, leader)[0]?.node ?? "";
  const name = machineName(round, node);
  switch (round.turn?.step) {
    case undefined:
    case "drained":
    case "ran":
      return spareProblem(view, node, targets);
    case "drain":
      return drainObstacles(state, node, 1)[0]?.reason ?? `${name} has not moved all of its VMs away yet`;
    case "run":
    case "reboot":
      return `${name} has not started its command yet`;
    case "running":
      return `the command has not ended on ${name}`;
    case "rebooting":
      return `${name} is not back from its reboot`;
    case "resync":
      return copyProblem(state);
    case "return":
      return returning(state, node) === 0 ? null : `not all VMs of ${name} have returned yet`;
  }
}

function spareProblem({ state, round, survey }: RoundView, node: NodeId, targets: ReadonlyMap<string, number>) {
  const { status = null, failure = "it is not a member" } = survey.find(({ id }) => id === node) ?? {};
  if (status === null) return `${machineName(round, node)} does not answer: ${failure}`;
  return stopRefusal(survey, node, targets)?.message ?? copyProblem(state);
}

function copyProblem(state: ReplicatedState): string | null {
  const vms = [...state.replicaHolders.keys()].flatMap((uuid) => getVmByUuid(state, uuid) ?? []);
  const [name] = vms.flatMap((vm) => (isUp(vm) && copyInSync(state, vm) === undefined ? [vm.spec.name] : [])).sort();
  return name === undefined ? null : `the replica of VM ${name} is not in sync`;
}

function returning(state: ReplicatedState, node: NodeId): number {
  return awayFrom(state, node).filter((vm) => isReturning(state, vm)).length;
}

export class RoundDuty {
  /** Since when this leader has seen no progress, and what the members had committed then. */
  #watch: { key: string; sinceMs: number; targets?: ReadonlyMap<string, number> } = { key: "", sinceMs: 0 };

  /** Returns the command to submit. A new `term` has the full time, so a time without a quorum does not count. */
  step(view: RoundView, term: number, nowMs: number): RoundCommand | null {
    const { state, round, leader, survey } = view;
    const { turn, sinceIndex, settings } = round;
    const node = turn?.node ?? pendingMachines(state, round, leader)[0]?.node;
    const fail = (reason: string): RoundCommand => {
      return { kind: "maintenance-fail", round: sinceIndex, at: turn?.sinceIndex ?? 0, reason: reason.slice(0, 2_000) };
    };
    if (node === undefined) return fail("the remaining machines were removed from the cluster");
    if (state.former.has(node)) return fail(`${machineName(round, node)} was removed from the cluster`);
    const movesVms = turn?.step === "drain" || turn?.step === "return";
    const key = [term, sinceIndex, node, turn?.sinceIndex, movesVms ? state.usage.get(node)?.vms : 0].join();
    if (key !== this.#watch.key) this.#watch = { key, sinceMs: nowMs };
    // Under load a member is always a little behind, so it must reach only what was committed at the first look.
    const waits = roundWait(view, (this.#watch.targets ??= commitIndices(survey)));
    if (waits === null) return { kind: "maintenance-step", round: sinceIndex, node, ...(turn && { from: turn.step }) };
    if (nowMs - this.#watch.sinceMs < settings.stepTimeoutMs || (movesVms && hasMove(state, node))) return null;
    return fail(`no progress for ${Math.round(settings.stepTimeoutMs / 1000)} s: ${waits}`);
  }
}

/** Returns whether a VM migrates from or to `node`. A large disk may take longer than the timeout of a step. */
function hasMove(state: ReplicatedState, node: NodeId): boolean {
  const vms = [...state.migrating].flatMap((name) => state.vms.get(name) ?? []);
  return vms.some(({ owner, migration }) => owner === node || migration?.to === node);
}
