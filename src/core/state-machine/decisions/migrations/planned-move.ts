/**
 * How a workload leaves a worker in a drain, and how it returns (row W12). The worker carries these plans out, and a
 * dry run prints them. A dry run of the real command decides whether a VM can migrate live.
 */

import { titleOf } from "../../../../base/workload-name.ts";
import type { VmCommand } from "../../model/commands.ts";
import { isRefusal, type Refused } from "../../model/decision.ts";
import type { Drain } from "../../model/placement/drain-record.ts";
import { levelOf } from "../../model/level.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { backupKey } from "../../model/disks/schedule-record.ts";
import { isTask } from "../../model/vms/task-state.ts";
import { copyKey } from "../../model/disks/volume-record.ts";
import { withRows } from "../../state/forecast.ts";
import { copyInSync, replicaOf } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase, Text } from "../../texts/phrase.ts";
import { standardText } from "../../texts/wording.ts";
import { isExpired } from "../failover/lease.ts";
import { decideLiveMigration } from "./live-migration.ts";
import { decideMigrate } from "./migration.ts";
import { evaluateWorkers, placeElsewhere } from "../placement/placement.ts";
import { isTestGuest } from "../../model/cluster/validation-record.ts";

export type MoveCommand = Extract<VmCommand, { kind: "vm-carry" | "vm-migrate" }>;
type Carry = Extract<VmCommand, { kind: "vm-carry" }>;

/** Why a live migration would fail on the owner. The text follows the name of the VM. */
export interface MoveObstacle {
  /** Whether the obstacle is temporary. */
  readonly passes: boolean;
  readonly text: string;
  /** The job that is in the way, such as "snapshot by alice". */
  readonly job?: string;
}

/** What only the owner knows about a live migration of its VM. */
export interface MoveFacts {
  readonly obstacle?: MoveObstacle | undefined;
  readonly layout?: Carry["layout"] | undefined;
}

/** What the owner says about the process of a VM. Null: it does not know yet. Undefined: it was not asked. */
export type Guest = (NonNullable<Carry["guest"]> & MoveFacts) | null | undefined;

/** Returns the fields of a command that begins a live migration. */
export function guestFieldOf(guest: Guest): Pick<Carry, "guest" | "layout"> {
  if (guest == null) return guest === null ? { guest } : {};
  const { obstacle: _, layout, ...seen } = guest;
  return { guest: seen, ...(layout && { layout }) };
}

/** Returns a sentence that says why the VM cannot move live before its next start, or null. */
export function lastingObstacle({ spec }: VmRecord, guest: Guest): string | null {
  return guest?.obstacle?.passes === false ? `${titleOf(spec.name)} ${guest.obstacle.text}` : null;
}

/** Returns a sentence that names the job which refuses a live migration now, or null. */
export function obstructingJob({ spec }: VmRecord, guest: Guest): string | null {
  const job = guest?.obstacle?.job;
  return job === undefined ? null : `${titleOf(spec.name)} is busy with another job: ${job}`;
}

export interface PlannedMove {
  /**
   * `offline`: the workload moves, and has no process. `stay`: it has no process, or ends by itself. `shutdown`: it
   * runs until its machine shuts down. `blocked`: it blocks the drain.
   */
  readonly action: "live" | "restart" | "offline" | "stay" | "shutdown" | "blocked";
  readonly to?: NodeId;
  /** A sentence that names the workload: why it does not move live. Empty if it does, or has no process. */
  readonly reason: string;
  /** A sentence that names the workload: what must happen first. */
  readonly waits?: string;
  /** Absent if the move cannot begin now. */
  readonly command?: MoveCommand;
}

export interface MoveOptions {
  readonly guest?: Guest;
  /**
   * The move does not wait until the replica is in sync, although the whole disk must then be sent. Nor does it wait
   * for a scheduled backup, which the worker ends (`core/loops/backup-loop.ts`).
   */
  readonly isUrgent?: boolean;
  /** Live migrations go to these workers only if no other one can take the VM. */
  readonly avoids?: (node: NodeId) => boolean;
  /** A VM that restarts goes to these workers only if no other one can take it. */
  readonly avoidsRestartOn?: (node: NodeId) => boolean;
}

/** Returns whether the VM has a process, or is about to get one. */
export function isUp({ desired, observed, generation, observedGeneration, waiting }: VmRecord): boolean {
  const hasEnded = observedGeneration === generation && (observed === "stopped" || observed === "failed");
  return (desired === "running" || desired === "paused") && !hasEnded && waiting === undefined;
}

/** Plans the move of a workload whose worker is in this drain. */
export function planDeparture(
  state: ReplicatedState,
  vm: VmRecord,
  { by, fallback }: Pick<Drain, "by" | "fallback">,
  options: MoveOptions = {},
): PlannedMove {
  const title = titleOf(vm.spec.name);
  if (isTask(vm) || isTestGuest(vm)) {
    const reason = `${title} is not moved`;
    if (by === "shutdown") return { action: "shutdown", reason };
    return { action: "stay", reason, waits: `${reason}; the drain waits until it ends or is cancelled` };
  }
  if (vm.migration !== undefined) return moveUnderWay(vm);
  if (!isUp(vm) && by !== "operator") {
    const isEnding = vm.waiting === undefined && vm.observedGeneration !== vm.generation;
    return { action: "stay", reason: "", ...(isEnding && { waits: `${title} has not ended yet` }) };
  }
  if (!isUp(vm)) return planCold(state, vm, "", options);
  if (fallback === undefined) return planCold(state, vm, "", options);
  const live = planLive(state, vm, undefined, { ...options, isUrgent: by === "shutdown" });
  if (live.action === "live" || fallback === "stop") return live;
  return fallback === "shutdown" ? { ...live, action: "shutdown" } : planCold(state, vm, live.reason, options);
}

/** Plans the return of a workload to `node`. No guest is restarted for it. */
export function planReturn(state: ReplicatedState, vm: VmRecord, node: NodeId, options: MoveOptions): PlannedMove {
  const title = titleOf(vm.spec.name);
  if (vm.migration !== undefined) return moveUnderWay(vm);
  const origin = state.workers.get(node)?.name ?? node;
  if (isExpired(state, node)) return { action: "stay", reason: "", waits: `${title} waits until ${origin} answers` };
  if (isUp(vm)) return planLive(state, vm, node, options);
  if (vm.observedGeneration !== vm.generation && vm.waiting === undefined)
    return { action: "stay", reason: "", waits: `${title} has not ended yet` };
  // A migration would start the VM.
  if (vm.desired === "running") return { action: "blocked", reason: `${title} should run, but does not` };
  return planCold(state, vm, "", {}, node);
}

function moveUnderWay({ spec, migration }: VmRecord): PlannedMove {
  const action = migration?.live === true ? "live" : migration?.restart === true ? "restart" : "offline";
  const to = migration?.disk?.to ?? migration?.to ?? undefined;
  return { action, reason: "", waits: `${titleOf(spec.name)} is moving`, ...(to !== undefined && { to }) };
}

/** Plans a live migration to `to`, or to the best worker. The result is `live` or `blocked`. */
export function planLive(
  real: ReplicatedState,
  vm: VmRecord,
  to: NodeId | undefined,
  options: MoveOptions,
): PlannedMove {
  const { state, waits } = whenReady(real, vm, options);
  const obstacle = lastingObstacle(vm, options.guest);
  const guest = guestFieldOf(options.guest ?? undefined);
  const attempt = (node: NodeId | undefined): PlannedMove => {
    const place = node === undefined ? {} : { to: node };
    const command: MoveCommand = { kind: "vm-carry", name: vm.spec.name, disk: true, ...place, ...guest };
    const decision = decideLiveMigration(state, command, real.lastIndex + 1);
    if (!decision.accepted)
      return { action: "blocked", reason: standardText(refusalText(state, vm, decision), levelOf(state)) };
    if (obstacle !== null) return { action: "blocked", reason: obstacle };
    const target = decision.writes.find((write) => write.table === "vm")?.record?.migration?.to ?? vm.owner;
    return { action: "live", to: target, reason: "", ...(waits === null ? { command } : { waits }) };
  };
  return to === undefined ? bestOf(state, vm, attempt, options.avoids) : attempt(to);
}

/** Returns a forecast of the state in which nothing delays the live migration, and the reason for the delay. */
function whenReady(state: ReplicatedState, vm: VmRecord, { guest, isUrgent = false }: MoveOptions) {
  const { uuid, generation, spec } = vm;
  const copy = replicaOf(state, uuid);
  const isFilling = !isUrgent && copy !== undefined && copy.state !== "in-sync" && !isExpired(state, copy.node);
  const isStarting = vm.desired === "running" && (vm.observed !== "running" || vm.observedGeneration !== generation);
  const hasBackup = state.schedules.keys().some((name) => state.backups.get(backupKey(name, uuid))?.turn !== undefined);
  const [, what] =
    (
      [
        [isStarting, "has not started yet"],
        [isFilling, "waits until its replica is in sync"],
        [hasBackup && !isUrgent, "waits for the end of its backup"],
        [guest?.obstacle?.passes === true, guest?.obstacle?.text],
        [guest === null, "waits until its worker has described its guest"],
      ] as const
    ).find(([holds]) => holds) ?? [];
  if (what === undefined) return { state, waits: null };
  const started: VmRecord = { ...vm, observed: "running", observedGeneration: generation };
  const vms = withRows(state.vms, new Map(isStarting ? [[spec.name, started]] : []));
  const filled = isFilling ? [[copyKey(uuid, copy.node), { ...copy, state: "in-sync" }] as const] : [];
  const copies = withRows(state.copies, new Map(filled));
  return { state: { ...state, vms, copies }, waits: `${titleOf(spec.name)} ${what}` };
}

/** Plans a move that stops the VM if it runs. `reason` says why it does not move live. */
function planCold(
  state: ReplicatedState,
  vm: VmRecord,
  reason: string,
  options: MoveOptions,
  to?: NodeId,
): PlannedMove {
  const attempt = (node: NodeId | undefined): PlannedMove => {
    const command: MoveCommand = { kind: "vm-migrate", name: vm.spec.name, ...(node !== undefined && { to: node }) };
    const decision = decideMigrate(state, command, state.lastIndex + 1);
    const placed = decision.accepted ? placeElsewhere(state, vm, node) : decision;
    if (isRefusal(placed)) return { action: "blocked", reason: standardText(placed.message, levelOf(state)) };
    return { action: isUp(vm) ? "restart" : "offline", to: placed.placement.node, reason, command };
  };
  // The worker of a copy in sync is the only one to which no disk must be sent.
  if (to !== undefined || copyInSync(state, vm) !== undefined) return attempt(to);
  return bestOf(state, vm, attempt, options.avoidsRestartOn);
}

/** Returns the move to the worker that the scheduler chooses, or to the next best if that one should be avoided. */
function bestOf(
  state: ReplicatedState,
  vm: VmRecord,
  attempt: (node: NodeId | undefined) => PlannedMove,
  avoids: (node: NodeId) => boolean = () => false,
): PlannedMove {
  const first = attempt(undefined);
  if (first.to === undefined || !avoids(first.to)) return first;
  for (const { node } of evaluateWorkers(state, { ...vm.spec, diskMib: 0 }, vm.owner).able) {
    const other = avoids(node) ? undefined : attempt(node);
    if (other?.to !== undefined) return other;
  }
  return first;
}

/** Returns the reason of a refusal, without the advice for users of `vm migrate`. */
export function refusalText(state: ReplicatedState, { spec, desired }: VmRecord, { message }: Refused): Text {
  const title = titleOf(spec.name);
  const text = (value: unknown): string => standardText(value as Phrase, levelOf(state));
  const [wording, , first, second] = message;
  if (wording === "vm-not-live-movable") return `${title} ${text(first)}`;
  if (wording === "guest-not-continued") return `${title} cannot move live: worker ${text(first)} ${text(second)}`;
  return desired === "paused" ? `${title} is paused, and only a running VM moves live` : message;
}
