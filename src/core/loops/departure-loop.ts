/** Carries out the decisions of `Departures`: submits the moves that this worker begins for its own VMs. */

import type { Guest } from "../state-machine/decisions/migrations/planned-move.ts";
import type { Command } from "../state-machine/model/commands.ts";
import type { NodeId, VmRecord } from "../state-machine/model/records.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import { Departures, type DrainProgress } from "../worker/departures.ts";
import type { LogRequests } from "./log-requests.ts";
import { OwnSession } from "./own-session.ts";
import type { Clock, ShellLog } from "./ports.ts";
import { spawn, type Task, tried } from "./task.ts";

export interface DepartureLoopOptions {
  readonly self: NodeId;
  readonly state: () => ReplicatedState;
  readonly requests: Pick<LogRequests, "submit">;
  /** Unique id of the session with which commands are submitted. */
  readonly sessionId: string;
  /** Without a lease, the applied state may be outdated. */
  readonly mayRun: () => boolean;
  readonly guestOf: (vm: VmRecord) => Guest;
  readonly isReachable: (node: NodeId) => boolean;
  readonly clock: Clock;
  readonly log: ShellLog;
}

const everyMs = 200;
const submitTimeoutMs = 5_000;

export class DepartureLoop {
  readonly #options: DepartureLoopOptions;
  readonly #departures: Departures;
  readonly #session: OwnSession;
  #nextMs = -Infinity;
  #last: { readonly progress: DrainProgress; readonly index: number } | null = null;

  constructor(options: DepartureLoopOptions) {
    this.#options = options;
    this.#departures = new Departures(options.self);
    this.#session = new OwnSession(options.requests, options.sessionId);
  }

  /** Returns how far the drain of this worker is, if that was examined at entry `index` or later. */
  progressSince(index: number): DrainProgress {
    return this.#last !== null && this.#last.index >= index ? this.#last.progress : { kind: "moving" };
  }

  /** Must be called periodically. */
  passTime(): void {
    const { state: replicated, mayRun, guestOf, isReachable, clock } = this.#options;
    const nowMs = clock();
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + everyMs;
    this.#last = null;
    if (!mayRun()) return;
    const state = replicated();
    const { commands, progress } = this.#departures.step({ state, nowMs, guestOf, isReachable });
    this.#last = { progress, index: state.lastIndex };
    if (commands.length > 0) spawn(this.#submit(commands));
  }

  /** Does not retry: a refused or lost command is derived from the state again. */
  *#submit(commands: readonly Command[]): Task<void> {
    const { log, clock } = this.#options;
    this.#nextMs = Infinity;
    for (const command of commands) {
      const reply = yield* tried(this.#session.submit(command, submitTimeoutMs));
      if (reply === undefined) break;
      if (!reply.ok) log.info("a move was refused", { step: command.kind, code: reply.code, reason: reply.message });
    }
    this.#nextMs = clock() + everyMs;
  }
}
