/** Reports what a simulated QEMU shows, like `drivers/qemu/qemu-observer.ts`. A daemon that is down misses it. */

import type { QemuObservation, RunStateObservation } from "../../core/state-machine/model/vms/observation.ts";
import { ShownPauses } from "../../core/state-machine/model/vms/shown-pauses.ts";
import type { Process } from "./host.ts";
import type { SimulatedNode } from "./node.ts";

/** That of a daemon to a process. */
interface Connection {
  readonly incarnation: number;
  readonly shown: ShownPauses;
  /** Whether the guest ran at the last report. */
  runs: boolean;
}

export class GuestObserver {
  readonly #node: SimulatedNode;
  readonly #connected = new WeakMap<Process, Connection>();

  constructor(node: SimulatedNode) {
    this.#node = node;
  }

  /** Must be called when the daemon has launched or adopted the process. */
  connect(process: Process): void {
    const connection = { incarnation: this.#node.incarnation, shown: new ShownPauses(process.pause), runs: false };
    this.#connected.set(process, connection);
    this.#reportRunState(process, connection, "connection");
  }

  /** Must be called when the guest may have stopped or continued. */
  noteRunState(process: Process): void {
    const connection = this.#connected.get(process);
    if (connection === undefined) return;
    const runs = runStateOf(process) === "running";
    this.#reportRunState(process, connection, runs === connection.runs ? "driver" : runs ? "RESUME" : "STOP");
  }

  #reportRunState(process: Process, connection: Connection, cause: RunStateObservation["cause"]): void {
    const status = runStateOf(process);
    connection.runs = status === "running";
    const fields = connection.shown.next(status, process.pause.present);
    if (cause !== "driver" || Object.keys(fields).length > 0)
      this.#report(process, { event: "ObserveGuest", cause, status, ...fields });
  }

  /** `since` is the row of the replica that the guest writes now, if it writes one. */
  reportLink(uuid: string, since: number | undefined, unsentBytes?: number): void {
    const process = this.#node.host.processes.get(uuid);
    const graph =
      since === undefined
        ? ({ files: ["own"], threshold: 1 } as const)
        : ({ files: ["own", "replica"], threshold: 2, since } as const);
    const unsent = unsentBytes !== undefined && { unsentBytes };
    if (process !== undefined) this.#report(process, { event: "ObserveLink", ...graph, ...unsent });
  }

  #report(process: Process, observation: QemuObservation): void {
    const node = this.#node;
    node.runInIncarnation(this.#connected.get(process)?.incarnation ?? -1, () => {
      if (process.exit === null) node.parts?.executor.traceObservation(process.uuid, observation);
    });
  }
}

function runStateOf({ memory, isSuspended, pause }: Process): string {
  if (memory === null) return "inmigrate";
  if (isSuspended && pause.has("leaving")) return "postmigrate";
  if (pause.isStopped && (pause.has("disk-error") || pause.has("copy-failed"))) return "io-error";
  return isSuspended || pause.isStopped ? "paused" : "running";
}
