/**
 * Begins the moves of this worker's own VMs: away from it in a live drain, and back to the workers that they have left
 * in one (row W12). The worker does this and not the leader, because a live migration needs what only it knows about a
 * guest. Everything follows from the replicated state, except the count of failed attempts.
 */

import { backoffMs } from "../../base/backoff.ts";
import { titleOf } from "../../base/workload-name.ts";
import { drainMigrationsAtOnce } from "../state-machine/decisions/migrations/migration.ts";
import { isReturning } from "../state-machine/decisions/migrations/origin.ts";
import { planDeparture, planReturn } from "../state-machine/decisions/migrations/planned-move.ts";
import type { Guest, MoveCommand, PlannedMove } from "../state-machine/decisions/migrations/planned-move.ts";
import { type Drain, drainOf, type ReturnRefusal } from "../state-machine/model/placement/drain-record.ts";
import { levelOf } from "../state-machine/model/level.ts";
import type { NodeId, VmRecord } from "../state-machine/model/records.ts";
import { runningRound } from "../state-machine/model/cluster/round-record.ts";
import { isOver } from "../state-machine/model/vms/task-state.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import { textOf } from "../state-machine/texts/wording.ts";
import { isShutDown } from "../state-machine/state/shutdown.ts";

export interface DepartureView {
  readonly state: ReplicatedState;
  readonly nowMs: number;
  readonly guestOf: (vm: VmRecord) => Guest;
  /** Whether this daemon has a connection to that one. */
  readonly isReachable: (node: NodeId) => boolean;
}

/** `over`: nothing is left that the drain must move. `blocked`: nothing moves, and a workload cannot leave. */
export type DrainProgress =
  | { readonly kind: "over" | "moving" }
  | { readonly kind: "blocked"; readonly reason: string };

export interface DepartureStep {
  readonly commands: readonly (MoveCommand | ReturnRefusal)[];
  readonly progress: DrainProgress;
}

interface Attempts {
  readonly count: number;
  readonly targets: readonly NodeId[];
  /** End of the pause after the last attempt; null until that attempt is seen to have failed. */
  nextMs: number | null;
}

/** More concurrent migrations would each get less bandwidth, and so resend more dirty memory. */
const liveAtOnce = 2;
const pause = { firstMs: 1_000, lastMs: 60_000 };
/** Maximum number of attempts to return a VM. A drain retries without a limit. */
const returnAttempts = 5;

export class Departures {
  readonly #self: NodeId;
  /** By the uuid of the VM, while it has a reason to leave. */
  #attempts = new Map<string, Attempts>();

  constructor(self: NodeId) {
    this.#self = self;
  }

  /** Returns the commands to submit. Call it again only when they are answered, and only while the lease is held. */
  step(view: DepartureView): DepartureStep {
    const { state } = view;
    if (isShutDown(state)) return { commands: [], progress: { kind: "over" } };
    const drain = drainOf(state.workers.get(this.#self));
    const plans = drain === undefined ? this.#returns(view) : this.#departures(view, drain);
    this.#attempts = new Map([...this.#attempts].filter(([uuid]) => plans.some(([vm]) => vm.uuid === uuid)));
    const commands = this.#begin(view, plans);
    // Report no VM as blocked while others move: a move may free capacity for it, or satisfy its affinity.
    const isMoving = plans.some(([, { command, waits }]) => command !== undefined || waits !== undefined);
    if (isMoving) return { commands, progress: { kind: "moving" } };
    const blocked = plans.filter(([, { action }]) => action === "blocked");
    if (drain === undefined) {
      const refusals = blocked.slice(0, drainMigrationsAtOnce).map(([vm, { reason }]) => this.#refusal(vm, reason));
      return { commands: refusals, progress: { kind: "over" } };
    }
    const reason = blocked[0]?.[1].reason;
    return { commands, progress: reason === undefined ? { kind: "over" } : { kind: "blocked", reason } };
  }

  #departures({ state, guestOf, isReachable }: DepartureView, drain: Drain): readonly Plan[] {
    const round = runningRound(state);
    // Avoid workers that are unreachable or still due for maintenance, where the VM would restart again.
    const avoidsRestartOn = (node: NodeId): boolean =>
      !isReachable(node) || (round?.machines.some((one) => one.node === node) === true && !round.done.includes(node));
    const isOwn = (vm: VmRecord): boolean => drain.by !== "operator" || vm.desired !== "stopped" || "migration" in vm;
    const vms = this.#vmsOf(state, state.active.get(this.#self) ?? []).filter((vm) => !isOver(vm) && isOwn(vm));
    return vms.flatMap((vm): readonly Plan[] => {
      if (vm.desired === "deleted") return [];
      const failed = this.#attempts.get(vm.uuid)?.targets ?? [];
      const avoids = (node: NodeId): boolean => failed.includes(node) || !isReachable(node);
      const { command, ...plan } = planDeparture(state, vm, drain, { guest: guestOf(vm), avoids, avoidsRestartOn });
      if (command === undefined) return [[vm, plan]];
      // Without live migrations, the leader begins the moves.
      return [[vm, drain.fallback === undefined ? { ...plan, waits: "" } : { ...plan, command }]];
    });
  }

  #returns({ state, guestOf }: DepartureView): readonly Plan[] {
    const vms = this.#vmsOf(state, state.displaced).filter(
      (vm) => isReturning(state, vm) && vm.startsWithCluster !== true,
    );
    return vms.slice(0, returnsExamined).map((vm): Plan => {
      const hasFailed = (this.#attempts.get(vm.uuid)?.count ?? 0) >= returnAttempts && vm.migration === undefined;
      if (!hasFailed) return [vm, planReturn(state, vm, vm.origin?.node ?? "", { guest: guestOf(vm) })];
      const why = vm.failure === null ? "its moves were refused" : textOf(vm.failure, levelOf(state));
      return [vm, { action: "blocked", reason: `${titleOf(vm.spec.name)}: ${why}` }];
    });
  }

  #vmsOf(state: ReplicatedState, names: Iterable<string>): readonly VmRecord[] {
    const vms = [...names].flatMap((name) => state.vms.get(name) ?? []).filter(({ owner }) => owner === this.#self);
    return vms.sort((one, other) => (one.spec.name < other.spec.name ? -1 : 1));
  }

  #begin({ nowMs, isReachable }: DepartureView, plans: readonly Plan[]): readonly MoveCommand[] {
    const moving = plans.filter(([vm]) => vm.migration !== undefined);
    const live = moving.filter(([vm]) => vm.migration?.live === true).length;
    const free = { "vm-carry": liveAtOnce - live, "vm-migrate": drainMigrationsAtOnce - (moving.length - live) };
    const commands: MoveCommand[] = [];
    for (const [{ uuid }, { command, to = "" }] of plans) {
      if (command === undefined || free[command.kind] <= 0 || !isReachable(to) || this.#pauses(uuid, nowMs)) continue;
      const { count = 0, targets = [] } = this.#attempts.get(uuid) ?? {};
      this.#attempts.set(uuid, {
        count: count + 1,
        targets: targets.includes(to) ? [to] : [...targets, to],
        nextMs: null,
      });
      free[command.kind] -= 1;
      commands.push(command);
    }
    return commands;
  }

  /** Returns whether the VM is in its retry backoff. If it can move again after an attempt, that attempt has failed. */
  #pauses(uuid: string, nowMs: number): boolean {
    const attempts = this.#attempts.get(uuid);
    if (attempts === undefined) return false;
    attempts.nextMs ??= nowMs + backoffMs(pause, attempts.count - 1);
    return nowMs < attempts.nextMs;
  }

  #refusal({ spec: { name }, uuid }: VmRecord, reason: string): ReturnRefusal {
    return { kind: "return-give-up", name, uuid, node: this.#self, reason: reason.slice(0, 1_000) };
  }
}

type Plan = readonly [VmRecord, PlannedMove];

/** Thousands of stopped VMs may return, and each plan examines all workers. */
const returnsExamined = 100;
