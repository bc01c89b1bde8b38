/** Reports what a simulated QEMU shows, like `vm/qemu/qemu-observer.ts`. A daemon that is down misses it. */

import type { QemuObservation } from "../../machine/model/vms/observation.ts";
import type { Process } from "./host.ts";
import type { SimulatedNode } from "./node.ts";

export class GuestObserver {
  readonly #node: SimulatedNode;
  /** The processes to which a daemon has connected: its incarnation, and whether the guest has last run. */
  readonly #connected = new WeakMap<Process, { readonly incarnation: number; runs: boolean }>();

  constructor(node: SimulatedNode) {
    this.#node = node;
  }

  /** Must be called when the daemon has launched or adopted the process. */
  connect(process: Process): void {
    const status = runStateOf(process);
    this.#connected.set(process, { incarnation: this.#node.incarnation, runs: status === "running" });
    this.#report(process, { event: "ObserveGuest", cause: "connection", status });
  }

  /** Must be called when the guest may have stopped or continued. */
  noteRunState(process: Process): void {
    const connection = this.#connected.get(process);
    const status = runStateOf(process);
    if (connection === undefined || connection.runs === (status === "running")) return;
    connection.runs = !connection.runs;
    this.#report(process, { event: "ObserveGuest", cause: connection.runs ? "RESUME" : "STOP", status });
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
