/** The time that a guest has to shut down before it is killed. */

import type { Name, NodeId, VmRecord } from "../records.ts";

/** For a VM without the setting. */
export const defaultStopTimeoutMs = 10_000;

/** For a new VM that boots from a disk or a CD. An operating system stops its services and unmounts its disks. */
export const systemStopTimeoutMs = 180_000;

/** Stops the VM. After `graceMs` the guest is stopped by force. */
export interface StopCommand {
  readonly kind: "vm-stop";
  readonly name: Name;
  readonly force: boolean;
  readonly graceMs?: number;
  /** The leader asks for the stop in the shutdown of the cluster that began at this entry. */
  readonly shutdown?: number;
}

/** The owner reports how an orderly stop has ended. It changes nothing that the specification tracks. */
export interface StopReport {
  readonly kind: "stop-report";
  readonly name: Name;
  readonly uuid: string;
  readonly node: NodeId;
  /** Absent: the guest has shut down in time. */
  readonly killedAfterMs?: number;
}

/** Returns the time that the guest has for the requested stop; undefined if its worker chooses. */
export function stopTimeoutOf({ graceMs, spec }: VmRecord): number | undefined {
  return graceMs ?? spec.stopTimeoutMs;
}

/**
 * Returns the VM for a stop that names no time, so that the grace period of an earlier restart does not replace its
 * setting. Rows without the setting keep the form that they have at the frozen levels.
 */
export function withoutGrace(vm: VmRecord): VmRecord {
  const { graceMs: _, ...kept } = vm;
  return vm.spec.stopTimeoutMs === undefined ? vm : kept;
}

/** Returns how long the start of the VM may have to wait for the shutdown of its former guest. */
export function shutdownBeforeStartMs(vm: VmRecord): number {
  const { observed, observedGeneration, generation, graceMs = 0, spec } = vm;
  const mayRun = observed === "starting" || observed === "running" || observed === "paused";
  if (!mayRun || observedGeneration === generation || spec.stopTimeoutMs === undefined) return 0;
  return Math.max(graceMs, spec.stopTimeoutMs);
}
