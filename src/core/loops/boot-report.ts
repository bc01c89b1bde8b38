/** Tells a cluster that is shut down that this machine has booted again, and is ready for guests (row W15). */

import { briefMs } from "../../base/time-limits.ts";
import type { NodeId } from "../state-machine/model/records.ts";
import { awaitedMachines } from "../state-machine/state/shutdown.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { LogRequests } from "./log-requests.ts";
import { OwnSession } from "./own-session.ts";
import { spawn, type Task, tried } from "./task.ts";

export interface BootReportOptions {
  readonly self: NodeId;
  readonly state: () => ReplicatedState;
  readonly requests: Pick<LogRequests, "submit">;
  readonly sessionId: string;
  /** Identifies this boot of the machine. A restart of the daemon does not change it. */
  readonly boot: string;
  readonly hasLease: () => boolean;
}

export class BootReport {
  readonly #options: BootReportOptions;
  readonly #session: OwnSession;
  #isSubmitting = false;

  constructor(options: BootReportOptions) {
    this.#options = options;
    this.#session = new OwnSession(options.requests, options.sessionId);
  }

  /** Must be called periodically. */
  passTime(): void {
    const { self, state, boot, hasLease } = this.#options;
    const isAwaited = awaitedMachines(state()).some((one) => one.node === self && one.boot !== boot);
    if (isAwaited && !this.#isSubmitting && (hasLease() || !state().workers.has(self))) spawn(this.#submit());
  }

  *#submit(): Task<void> {
    const { self: node, boot } = this.#options;
    this.#isSubmitting = true;
    yield* tried(this.#session.submit({ kind: "boot-report", node, boot }, briefMs));
    this.#isSubmitting = false;
  }
}
