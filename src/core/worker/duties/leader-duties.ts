/**
 * The duties of the leader for workers (rows W4 to W9): it acknowledges renewals of leases, declares leases expired
 * that are not renewed, moves VMs to other workers, and rolls back starts that are not confirmed. `step` receives an
 * event and returns effects, which must be carried out in their order. Everything that must survive is in the
 * replicated state, so the next leader continues.
 */

import { unreachable } from "../../../base/assert.ts";
import { GrowingPauses } from "../../../base/backoff.ts";
import { validateCommand } from "../../state-machine/apply.ts";
import type { Reply } from "../../state-machine/model/commands.ts";
import { type Expiry, type FailoverPolicy, type Health, LeaseBook } from "./lease-book.ts";
import { pendingReturns } from "../../state-machine/decisions/disks/brought-disk.ts";
import { reassignOf } from "../../state-machine/decisions/failover/failover-order.ts";
import { pendingMigrations } from "../../state-machine/decisions/migrations/migration.ts";
import { Pace } from "./pace.ts";
import type { NodeId } from "../../state-machine/model/records.ts";
import { type Lapse, ReservationBook } from "./reservation-book.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import type {
  CommandAnswer,
  DutyAnswer,
  DutyCommand,
  DutyEffect,
  DutyEvent,
  PendingRenewal,
  GroupMemberView,
  Submission,
} from "./duty-event.ts";
import { log } from "../record-effect.ts";
import { shutdownRefusal } from "../../state-machine/decisions/cluster/cluster-shutdown.ts";
import { isShutDown, shutdownOf } from "../../state-machine/state/shutdown.ts";
import { ShutdownDuty } from "./shutdown-duty.ts";
import { ValidationDuty } from "./validation-duty.ts";

export interface LeaderDutiesOptions {
  readonly policy: FailoverPolicy;
  /** Time after which the leader tries again to place a VM for which there was no capacity. */
  readonly noCapacityPauseMs: number;
}

/** The pauses before a command that the state has refused is submitted again. */
const refusalPause = { firstMs: 100, lastMs: 300_000 };

export class LeaderDuties {
  readonly #noCapacityPauseMs: number;
  readonly #leases: LeaseBook;
  readonly #reservations: ReservationBook;
  /**
   * Workers and VMs for which no other command is submitted before this time. Infinity means that a command is in
   * progress.
   */
  readonly #busyUntilMs = new Map<string, number>();
  /** By kind and subject, so that a refused move does not delay a failover. */
  readonly #refusals = new GrowingPauses(refusalPause.firstMs, refusalPause.lastMs);
  readonly #shutdown = new ShutdownDuty();
  readonly #validation = new ValidationDuty();
  #pass = 0;

  constructor({ policy, noCapacityPauseMs }: LeaderDutiesOptions) {
    const pace = new Pace(policy.movesPerMinute);
    this.#noCapacityPauseMs = noCapacityPauseMs;
    this.#leases = new LeaseBook(policy, pace);
    this.#reservations = new ReservationBook(pace);
  }

  /**
   * Returns the health of a worker as this node assesses it while it is the leader. `silentMs` is the time since the
   * last renewal.
   */
  healthOf(
    state: ReplicatedState,
    node: NodeId,
    nowMs: number,
  ): { readonly health: Health; readonly silentMs: number } {
    return {
      health: this.#leases.health(state, node, nowMs),
      silentMs: Math.round(this.#leases.silentMs(state, node, nowMs)),
    };
  }

  /** Whether this node, as the leader, gives up no lease because of an outage. A shutdown is none. */
  suspendsFailovers({ raft, state }: GroupMemberView): boolean {
    if (raft.role !== "Leader" || shutdownOf(state)?.phase === "stopped") return false;
    return this.#leases.hasOutage(raft.currentTerm);
  }

  step(event: DutyEvent, groupMember: GroupMemberView, nowMs: number): readonly DutyEffect[] {
    switch (event.kind) {
      case "time":
        return this.#passTime(groupMember, nowMs);
      case "renewal-requested":
        return this.#beginRenewal(event, groupMember, nowMs);
      case "leadership-confirmed":
        return this.#renew(event.renewal, groupMember, nowMs);
      case "off-asserted":
        return this.#assertOff(event, groupMember, nowMs);
      case "submit-answered":
        return this.#endSubmission(event.submission, event.answer, nowMs);
      default:
        return unreachable(event);
    }
  }

  #passTime({ raft, appliedIndex, state }: GroupMemberView, nowMs: number): readonly DutyEffect[] {
    if (raft.role !== "Leader") return [];
    this.#leases.observe(raft.currentTerm, nowMs);
    // Until a leader has committed an entry of its term, its state may contain leases that have ended.
    if (appliedIndex < raft.termStartIndex) return [];
    for (const [name, untilMs] of this.#busyUntilMs) if (untilMs <= nowMs) this.#busyUntilMs.delete(name);
    const isBusy = (name: string): boolean => this.#busyUntilMs.has(name);
    const isRenewing = (node: NodeId): boolean => this.#leases.isRenewing(state, node, nowMs);
    const mustWait = (kind: DutyCommand["kind"]) => (name: string) =>
      isBusy(name) || this.#refusals.isPaused(`${kind} ${name}`, nowMs);
    const mustStay = (name: string): boolean => {
      const vm = state.vms.get(name);
      return isBusy(name) || (vm !== undefined && this.#isStillRefused(reassignOf(vm), state, nowMs));
    };
    const effects: DutyEffect[] = [];
    // The machines of a cluster that is shut down are off on purpose, and keep their VMs and copies.
    const keepsLease = shutdownOf(state)?.phase === "stopped" ? () => true : mustWait("lease-expire");
    for (const expiry of this.#leases.expiries(state, nowMs, keepsLease))
      effects.push(...this.#expire(expiry, "", null));
    for (const lapse of this.#reservations.lapsed(state, raft.currentTerm, nowMs, mustWait("vm-rollback"), isRenewing))
      effects.push(...this.#rollBack(lapse));
    const failovers = isShutDown(state) ? [] : this.#leases.moves(state, nowMs, mustStay);
    for (const vm of failovers) effects.push(this.#submit(reassignOf(vm)));
    const pending = [
      ...this.#shutdown.step(state, nowMs),
      ...this.#validation.step(state, raft.currentTerm, nowMs),
      ...pendingMigrations(state, this.#pass++),
      ...pendingReturns(state),
    ];
    for (const command of pending.filter((one) => shutdownRefusal(state, one) === null))
      if (!isBusy(subjectOf(command)) && !this.#isStillRefused(command, state, nowMs))
        effects.push(this.#submit(command));
    return effects;
  }

  /** A dry run ends the pause after a refusal as soon as the state would accept the command. */
  #isStillRefused(command: DutyCommand, state: ReplicatedState, nowMs: number): boolean {
    const about = subjectOf(command);
    if (!this.#refusals.isPaused(`${command.kind} ${about}`, nowMs)) return false;
    // No command of a duty depends on the time.
    if (validateCommand(state, command, 0) === undefined) return false;
    // Thousands of VMs may wait for capacity, and each dry run examines all workers.
    if (command.kind === "vm-reassign") this.#busyUntilMs.set(about, nowMs + this.#noCapacityPauseMs);
    return true;
  }

  #beginRenewal(
    { request, node, epoch }: Extract<DutyEvent, { kind: "renewal-requested" }>,
    { raft }: GroupMemberView,
    nowMs: number,
  ): readonly DutyEffect[] {
    if (raft.role !== "Leader") return [answer(request, notLeading(raft))];
    const term = raft.currentTerm;
    this.#leases.observe(term, nowMs);
    return [{ kind: "confirm-leadership", renewal: { request, node, epoch, term, receivedMs: nowMs } }];
  }

  #renew(renewal: PendingRenewal, { raft, state }: GroupMemberView, nowMs: number): readonly DutyEffect[] {
    const { request, node, epoch, term, receivedMs } = renewal;
    if (raft.role !== "Leader" || raft.currentTerm !== term) return [answer(request, notLeading(raft))];
    this.#leases.observe(term, nowMs);
    const granted = this.#leases.acknowledge(state, node, epoch, receivedMs);
    return [answer(request, { kind: "renewed", granted })];
  }

  /**
   * Declares a lease expired without waiting. Refused while the worker renews it, because its machine is then not off.
   */
  #assertOff(
    { request, node, asserted }: Extract<DutyEvent, { kind: "off-asserted" }>,
    { raft, appliedIndex, state }: GroupMemberView,
    nowMs: number,
  ): readonly DutyEffect[] {
    if (raft.role !== "Leader" || appliedIndex < raft.termStartIndex) return [answer(request, notLeading(raft))];
    this.#leases.observe(raft.currentTerm, nowMs);
    const name = state.workers.get(node)?.name ?? node;
    const lease = state.leases.get(node);
    const reply = (value: Reply): readonly DutyEffect[] => [answer(request, { kind: "replied", reply: value })];
    const refuse = (message: string): readonly DutyEffect[] =>
      reply({ ok: false, index: 0, code: "WRONG_STATE", message });
    if (lease === undefined) return refuse(`worker ${name} never had a lease, so nothing waits for it`);
    if (!lease.held) return reply({ ok: true, index: appliedIndex, value: { epoch: lease.epoch, hadEnded: true } });
    if (this.#leases.isRenewing(state, node, nowMs)) {
      const { silentMs } = this.healthOf(state, node, nowMs);
      return refuse(
        `worker ${name} is not off: it was heard ${silentMs} ms ago, or this leader began no longer ago than that`,
      );
    }
    return this.#expire(this.#leases.giveUp(state, node, nowMs), asserted, request);
  }

  #expire(expiry: Expiry, asserted: string, request: number | null): readonly DutyEffect[] {
    const { worker: node, epoch, silentMs } = expiry;
    const reason = asserted === "" ? {} : { asserted };
    return [
      { kind: "trace", step: { event: "ExpireLease", ...expiry, asserted } },
      log("warn", "a worker failed; its VMs move to others", { worker: node, epoch, silentMs, ...reason }),
      this.#submit({ kind: "lease-expire", node, epoch, ...reason }, request),
    ];
  }

  #rollBack(lapse: Lapse): readonly DutyEffect[] {
    const { vm: name, uuid, generation, waitedMs } = lapse;
    return [
      { kind: "trace", step: { event: "LapseReservation", ...lapse } },
      log("warn", "a start of a VM was not confirmed in time and is cancelled", { vm: name, generation, waitedMs }),
      this.#submit({ kind: "vm-rollback", name, uuid, generation }),
    ];
  }

  #submit(command: DutyCommand, request: number | null = null): DutyEffect {
    this.#busyUntilMs.set(subjectOf(command), Infinity);
    return { kind: "submit", submission: { command, request } };
  }

  #endSubmission({ command, request }: Submission, result: CommandAnswer, nowMs: number): readonly DutyEffect[] {
    const about = subjectOf(command);
    this.#busyUntilMs.delete(about);
    if (request !== null) return [answer(request, result)];
    if (result.kind === "refused")
      return [log("debug", "a command failed and is repeated", { about, error: result.refusal.message })];
    const { reply } = result;
    if (!reply.ok) this.#refusals.begin(`${command.kind} ${about}`, nowMs);
    if (command.kind === "lease-expire" || command.kind === "vm-rollback") return [];
    if (command.kind !== "vm-reassign") {
      // The state has changed in the meantime, so the leader decides the next step again.
      return reply.ok
        ? []
        : [log("info", "a step of a move was refused", { about, code: reply.code, reason: reply.message })];
    }
    const { name: vm, from } = command;
    if (reply.ok) return [log("info", "a VM moves to another worker", { vm, from })];
    this.#busyUntilMs.set(about, nowMs + this.#noCapacityPauseMs);
    return [log("warn", "no worker has capacity for a VM", { vm, from, code: reply.code, reason: reply.message })];
  }
}

/** Returns the worker or VM of a command. Only one command for each is in progress at a time. */
function subjectOf(command: DutyCommand): string {
  if (command.kind === "shutdown-step") return "the cluster";
  if ("run" in command) return "the validation";
  return "name" in command ? command.name : command.node;
}

function answer(request: number, value: DutyAnswer): DutyEffect {
  return { kind: "answer", request, answer: value };
}

function notLeading({ leader }: GroupMemberView["raft"]): DutyAnswer {
  return { kind: "refused", refusal: { code: "NOT_LEADER", message: "this node does not lead", leader } };
}
