/** Carries out the steps of a round of maintenance: those of the leader, and those of this machine in its slot. */

import type { SurveyedNode } from "../state-machine/model/cluster/stop-refusal.ts";
import type { Command } from "../state-machine/model/commands.ts";
import type { NodeId } from "../state-machine/model/records.ts";
import { type RoundRecord, runningRound, type MaintenanceSlot } from "../state-machine/model/cluster/round-record.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import { needsSurvey, RoundDuty } from "../worker/duties/round-duty.ts";
import { type CommandState, slotEffect } from "../worker/maintenance-slot.ts";
import type { DepartureLoop } from "./departure-loop.ts";
import type { LogRequests } from "./log-requests.ts";
import { OwnSession } from "./own-session.ts";
import type { Clock, Pending, ShellLog } from "./ports.ts";
import { spawn, type Task, tried, wait } from "./task.ts";

/** Commands of this machine that outlive its daemon. `step` is the index at which the step of the command began. */
export interface MachineCommands {
  start(step: number, script: string): void;
  stateOf(step: number): CommandState;
  isBusy(): boolean;
}

export interface RoundLoopOptions {
  readonly self: NodeId;
  readonly state: () => ReplicatedState;
  /** Returns the term while this node leads. */
  readonly leadingTerm: () => number | null;
  readonly requests: Pick<LogRequests, "submit">;
  /** Unique id of this process. */
  readonly sessionId: string;
  readonly boot: string;
  readonly settings: () => { readonly maintenanceRun: boolean; readonly rebootCommand: string | null };
  readonly hasLease: () => boolean;
  readonly departures: Pick<DepartureLoop, "progressSince">;
  readonly commands: MachineCommands;
  readonly survey: () => Pending<readonly SurveyedNode[]>;
  readonly clock: Clock;
  readonly log: ShellLog;
}

const everyMs = 250;
const surveyEveryMs = 1_000;
const submitTimeoutMs = 5_000;

export class RoundLoop {
  readonly #options: RoundLoopOptions;
  readonly #session: OwnSession;
  readonly #duty = new RoundDuty();
  #nextMs = -Infinity;
  /** The step whose command this process has started. */
  #started = 0;

  constructor(options: RoundLoopOptions) {
    this.#options = options;
    this.#session = new OwnSession(options.requests, options.sessionId);
  }

  /** True from the moment when the round asks for the reboot of this machine until that has happened. */
  get isRebooting(): boolean {
    const { self, state, boot } = this.#options;
    const slot = runningRound(state())?.turn;
    return slot?.node === self && (slot.step === "reboot" || (slot.step === "rebooting" && slot.claim?.boot === boot));
  }

  /** Must be called periodically. */
  passTime(): void {
    const round = runningRound(this.#options.state());
    if (round !== undefined && this.#options.clock() >= this.#nextMs) spawn(this.#work(round));
  }

  *#work(round: RoundRecord): Task<void> {
    const { self, state: replicated, leadingTerm, clock, survey: ask } = this.#options;
    this.#nextMs = Infinity;
    if (round.turn?.node === self) yield* this.#runSlot(round, round.turn);
    const isSurveyed = leadingTerm() !== null && needsSurvey(round);
    const survey = isSurveyed ? yield* wait(ask()) : [];
    const state = replicated();
    const term = leadingTerm();
    if (term !== null && runningRound(state) === round && isSurveyed === needsSurvey(round)) {
      const command = this.#duty.step({ state, round, leader: self, survey }, term, clock());
      if (command !== null) yield* this.#submit(command);
    }
    this.#nextMs = clock() + (isSurveyed && runningRound(replicated()) === round ? surveyEveryMs : everyMs);
  }

  *#runSlot(round: RoundRecord, slot: MaintenanceSlot): Task<void> {
    const { self, state, sessionId, boot, settings, hasLease, departures, commands, log } = this.#options;
    const isWorker = state().workers.has(self);
    const { maintenanceRun: mayRun, rebootCommand } = settings();
    const effect = slotEffect({
      round,
      turn: slot,
      mayRun,
      rebootCommand,
      own: { process: sessionId, boot },
      hasStarted: this.#started === slot.sinceIndex,
      drain: isWorker ? departures.progressSince(slot.sinceIndex) : { kind: "over" },
      isReady: !isWorker || hasLease(),
      command: () => commands.stateOf(slot.sinceIndex),
      isBusy: () => commands.isBusy(),
    });
    if (effect === null) return;
    if (effect.kind !== "start") return yield* this.#submit(effect);
    this.#started = slot.sinceIndex;
    log.info("a command of a round of maintenance starts", { step: slot.step, command: effect.script });
    commands.start(slot.sinceIndex, effect.script);
  }

  /** Does not retry: a refused or lost command is derived from the state again. */
  *#submit(command: Command): Task<void> {
    yield* tried(this.#session.submit(command, submitTimeoutMs));
  }
}
