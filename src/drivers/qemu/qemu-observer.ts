/**
 * Reports what QEMU itself shows, for the trace (`spec/Observations.tla`): its events STOP and RESUME, its run state
 * after a connection, and its block graph. Nothing here decides, and no pause or kill waits for it.
 *
 * A RESUME is reported at once, so it precedes the answers to all later commands. A STOP does not say why the guest has
 * stopped, so its report waits for the answer to `query-status`. If a RESUME comes first, that answer would be about a
 * later moment. The STOP is then reported with an unknown state, and the order of the reports stays that of the events.
 */

import type { QemuObservation, RunStateObservation } from "../../core/state-machine/model/vms/observation.ts";
import type { Pause, PauseReasons } from "../../core/state-machine/model/vms/pause-reasons.ts";
import { isDriverPause, ShownPauses } from "../../core/state-machine/model/vms/shown-pauses.ts";
import { ignore } from "../../base/os/expected-errors.ts";
import type { RunDir } from "../driver.ts";
import { type Qmp, QmpError } from "./qmp-commands.ts";
import { readLinkGraph } from "./links/link-graph.ts";

const unknown = "unknown";
/** What a trace accepts as a run state. */
const word = /^[a-z][a-z-]{0,31}$/;

export class QemuObserver {
  readonly #dir: RunDir;
  readonly #qmp: Qmp;
  #listener: ((observation: QemuObservation) => void) | undefined;
  /** The reports that wait for the run state, oldest first. */
  readonly #waiting = new Set<Pick<RunStateObservation, "cause">>();
  readonly #reasons: PauseReasons;
  readonly #shown: ShownPauses;
  /** Whether a STOP event will come before the guest stands still. */
  #runs = false;

  constructor(dir: RunDir, qmp: Qmp, reasons: PauseReasons) {
    this.#dir = dir;
    this.#qmp = qmp;
    this.#reasons = reasons;
    this.#shown = new ShownPauses(reasons);
    reasons.onAdd = (reason) => {
      if (!this.#runs && isDriverPause(reason)) this.#reportRunState("driver");
    };
  }

  listen(listener: (observation: QemuObservation) => void): void {
    this.#listener = listener;
    this.noteConnection();
  }

  /** Must be called when events may have been missed. A question that is open is repeated on the new connection. */
  noteConnection(): void {
    if (this.#waiting.values().every(({ cause }) => cause === "driver")) this.#reportRunState("connection");
  }

  /** Must be called with every event of QEMU. */
  noteEvent(event: string): void {
    if (event === "STOP") this.#reportRunState("STOP");
    if (event !== "RESUME") return;
    for (const { cause } of this.#waiting) this.#send(cause, unknown);
    this.#waiting.clear();
    this.#send("RESUME", "running");
  }

  /** Must be called after each change of the graph, and after the last round of a resync. The guest is paused. */
  async reportLink(unsentBytes?: number): Promise<void> {
    if (this.#listener === undefined) return;
    const graph = await readLinkGraph(this.#dir, this.#qmp);
    this.#listener({ event: "ObserveLink", ...graph, ...(unsentBytes !== undefined && { unsentBytes }) });
  }

  #reportRunState(cause: RunStateObservation["cause"]): void {
    if (this.#listener === undefined) return;
    this.#runs = false;
    const report = { cause };
    const asked = this.#reasons.present;
    this.#waiting.add(report);
    const send = (status: string): void => {
      if (this.#waiting.delete(report)) this.#send(cause, word.test(status) ? status : unknown, asked);
    };
    void this.#qmp
      .cleanUp(async (patient) => send(await patient.runState()))
      .catch(ignore(QmpError))
      .then(() => send(unknown));
  }

  #send(cause: RunStateObservation["cause"], status: string, asked: readonly Pause[] = []): void {
    this.#runs = status === "running";
    const fields = this.#shown.next(status, asked);
    if (cause !== "driver" || Object.keys(fields).length > 0)
      this.#listener?.({ event: "ObserveGuest", cause, status, ...fields });
  }
}
