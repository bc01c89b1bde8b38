/**
 * The shutdown of the whole cluster (row W15). It is part of the row of the cluster, so it outlives all machines.
 *
 *     cluster-shutdown ─► stopping ─► stopped ─► starting ─► (no record)
 *                                  │          │           │
 *                all guests have ended        │           all that can start are up
 *                                             all machines have booted again, or cluster-startup
 *
 * The leader stops and starts the VMs with `vm-stop` and `vm-start`. The entry that stops a VM also marks it, so the
 * startup knows which ones ran.
 */

import { isCount, isIdentifier, isListOf, isMessage, isName, isOneOf, isShape } from "../check-value.ts";
import { type Shape, shape } from "../check-value.ts";
import type { Name, NodeId } from "../names.ts";

const phases = ["stopping", "stopped", "starting"] as const;
export type ShutdownPhase = (typeof phases)[number];

export interface ShutdownMachine {
  readonly node: NodeId;
  readonly name: Name;
  /** Identifies the boot in which the machine was asked to shut down. */
  readonly boot: string;
}

export interface ShutdownRecord {
  readonly phase: ShutdownPhase;
  /** Index of the entry that began the shutdown, or in `starting` the startup. */
  readonly sinceIndex: number;
  /** The machines that have not booted again. One that was dead before the shutdown is not awaited. */
  readonly awaited: readonly ShutdownMachine[];
}

/** The leader ends a phase. */
export interface ShutdownStep {
  readonly kind: "shutdown-step";
  readonly since: number;
  readonly from: ShutdownPhase;
}

export type ClusterShutdownCommand =
  | { readonly kind: "cluster-shutdown"; readonly machines: readonly ShutdownMachine[] }
  | { readonly kind: "cluster-startup" }
  /** A machine says that it is ready for guests in this boot. */
  | { readonly kind: "boot-report"; readonly node: NodeId; readonly boot: string }
  | ShutdownStep;

const kind = isMessage;
const isMachines = isListOf(isShape(shape({ node: isIdentifier, name: isName, boot: isMessage })), 10_000);

export const shutdownShapes: ReadonlyMap<string, Shape> = new Map([
  ["cluster-shutdown", shape({ kind, machines: isMachines })],
  ["cluster-startup", shape({ kind })],
  ["boot-report", shape({ kind, node: isIdentifier, boot: isMessage })],
  ["shutdown-step", shape({ kind, since: isCount(1), from: isOneOf(...phases) })],
]);
