/** Counts the starts and restarts of workloads on this worker, and measures how long they take. */

import { Registry } from "../../monitoring/metrics/registry.ts";
import type { TracedClusterStep } from "../../trace/event.ts";
import type { Request } from "../../core/worker/vms/event.ts";

interface Start {
  readonly driver: string;
  readonly sinceMs: number;
}

export class VmCount {
  readonly #registry: Registry;
  /** Starts that are not confirmed, by uuid. */
  readonly #starts = new Map<string, Start>();
  readonly #unhealthy = new Set<string>();

  constructor(registry = new Registry()) {
    this.#registry = registry;
  }

  /** Must be called for each request of the worker. The first one of a start is for the image. */
  noteRequest(request: Request, nowMs: number): void {
    if (request.kind === "bring-image")
      this.#starts.set(request.vm.uuid, { driver: request.vm.spec.driver, sinceMs: nowMs });
    else if (request.kind === "remove-directory") this.#forget(request.uuid);
    else if (request.kind === "submit") {
      const { command } = request;
      if (command.kind === "health-report" && command.health === "unhealthy") this.#unhealthy.add(command.uuid);
      else if (command.kind === "health-report") this.#unhealthy.delete(command.uuid);
      else if (command.kind === "vm-start" && command.again !== undefined) this.#countRestart(command.again.uuid);
      else if (command.kind === "vm-retry") this.#countRestart(command.uuid);
    }
  }

  /** Must be called for each line of the trace that the worker writes. */
  noteStep(step: TracedClusterStep, nowMs: number): void {
    if (step.event === "VmReady") this.#endStart(step.uuid, "running", nowMs);
    else if (step.event === "ReportVm" && step.observed === "failed") this.#endStart(step.uuid, "failed", nowMs);
  }

  #countRestart(uuid: string): void {
    const reason = this.#unhealthy.delete(uuid) ? "unhealthy" : "ended";
    this.#registry.counter("blixard_vm_restarts_total", { reason }).add();
  }

  #endStart(uuid: string, result: "running" | "failed", nowMs: number): void {
    const start = this.#starts.get(uuid);
    if (start === undefined) return;
    this.#starts.delete(uuid);
    const { driver, sinceMs } = start;
    this.#registry.counter("blixard_vm_starts_total", { driver, result }).add();
    if (result === "running")
      this.#registry.histogram("blixard_vm_start_duration_seconds", { driver }).observe((nowMs - sinceMs) / 1000);
  }

  #forget(uuid: string): void {
    this.#starts.delete(uuid);
    this.#unhealthy.delete(uuid);
  }
}
