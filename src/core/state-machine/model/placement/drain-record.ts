/** How a worker is drained, and which VMs return to it afterwards (row W12). From level 6 on. */

import type { Name, NodeId } from "../names.ts";

/** What a live drain does with a running VM that cannot move live. With `stop`, such a VM blocks the drain. */
export type Fallback = "restart" | "shutdown" | "stop";

/** The present drain of a worker, or its last one if the worker is active. */
export interface Drain {
  /** Identifies the drain. */
  readonly sinceIndex: number;
  /**
   * Only the drain of an operator empties the worker. The others prepare a short absence of the machine, so stopped
   * VMs, replicas and snapshots stay.
   */
  readonly by: "operator" | "maintenance" | "shutdown";
  /** Absent: no VM moves live. */
  readonly fallback?: Fallback;
  /** Index of the last entry that has asked for the return of the VMs. */
  readonly returnIndex?: number;
}

/** The worker that a VM has left during the drain `drain`. */
export interface Origin {
  readonly node: NodeId;
  readonly drain: number;
  /** Why the VM has not returned when entry `returnIndex` asked for it. */
  readonly stays?: { readonly returnIndex: number; readonly reason: string };
}

/** The leader sends `drained` when no VM is left on the worker. */
export interface AdminCommand {
  readonly kind: "worker-admin";
  readonly node: NodeId;
  readonly admin: "active" | "draining" | "drained";
  /** With `draining`: VMs move live if they can. */
  readonly live?: true;
  /** With `active`: the VMs that have left during the last drain return. */
  readonly returns?: true;
}

/** The owner `node` reports that a VM cannot return to its origin. */
export interface ReturnRefusal {
  readonly kind: "return-give-up";
  readonly name: Name;
  readonly uuid: string;
  readonly node: NodeId;
  readonly reason: string;
}

interface DrainedWorker {
  readonly admin: AdminCommand["admin"];
  readonly drain?: Drain;
}

/** Returns the drain that is in force. One that began below level 6 has no record. */
export function drainOf(worker: DrainedWorker | undefined): Drain | undefined {
  return worker?.admin === "active" ? undefined : worker?.drain;
}

/** Returns whether the worker is drained for a short absence of its machine. */
export function isDrainedBriefly(worker: DrainedWorker | undefined): boolean {
  return (drainOf(worker)?.by ?? "operator") !== "operator";
}

/** Returns whether the worker is drained so that everything leaves it. */
export function isEmptied(worker: DrainedWorker | undefined): boolean {
  return worker?.admin !== "active" && !isDrainedBriefly(worker);
}
