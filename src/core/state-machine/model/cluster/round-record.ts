/**
 * A round of maintenance takes the machines in turn (row W14). It is a row of the state, so it outlives the reboot of
 * the leader. The steps for one machine, and who ends each:
 *
 *     drain ─► drained ─► run ─► running ─► ran ─► reboot ─► rebooting ─► resync ─► return
 *     node     leader     node   node       leader node      node         leader    leader
 *
 * The leader ends `drained` and `ran` when the cluster can spare the machine. The node ends `run` and `reboot` with a
 * claim, and starts its command only when the state has the claim of this very process: so at most once.
 */

import { isBoolean, isCount, isIdentifier, isListOf, isMessage, isName, isOneOf, isShape } from "../check-value.ts";
import { isTrue, type Shape, shape } from "../check-value.ts";
import type { Fallback, ReturnRefusal } from "../placement/drain-record.ts";
import type { Name, NodeId } from "../names.ts";
import { type ClusterShutdownCommand } from "./shutdown-record.ts";

const steps = ["drain", "drained", "run", "running", "ran", "reboot", "rebooting", "resync", "return"] as const;
export type RoundStep = (typeof steps)[number];

export interface RoundSettings {
  /** A command for the shell of each machine. */
  readonly run?: string;
  readonly reboot: boolean;
  readonly fallback: Fallback;
  /** The round fails if a step makes no progress for so long. */
  readonly stepTimeoutMs: number;
}

export interface RoundMachine {
  readonly node: NodeId;
  readonly name: Name;
}

export interface MaintenanceSlot {
  readonly node: NodeId;
  readonly step: RoundStep;
  /** Index of the entry that began the step. */
  readonly sinceIndex: number;
  /** In `running` and `rebooting`: the daemon process that may start the command, and its machine's boot. */
  readonly claim?: { readonly process: string; readonly boot: string };
}

export interface RoundRecord {
  /** Identifies the round. */
  readonly sinceIndex: number;
  readonly settings: RoundSettings;
  readonly machines: readonly RoundMachine[];
  readonly done: readonly NodeId[];
  /** The machine in maintenance and its step. Absent between two machines; kept if the round ends early. */
  readonly turn?: MaintenanceSlot;
  readonly end?: { readonly outcome: "done" | "failed" | "stopped" | "cancelled"; readonly reason: string };
}

/** The key of the only row, which has the present round or the last one. */
export const roundKey = "round";

export type RoundCommand =
  | { readonly kind: "maintenance-begin"; readonly settings: RoundSettings; readonly machines: readonly RoundMachine[] }
  /** Ends the maintenance step `from` of `node`. Without `from`, begins the maintenance of `node`. */
  | {
      readonly kind: "maintenance-step";
      readonly round: number;
      readonly node: NodeId;
      readonly from?: RoundStep;
      readonly claim?: MaintenanceSlot["claim"];
    }
  /** `at` is the `sinceIndex` of the step that has failed, or 0 between two machines. */
  | { readonly kind: "maintenance-fail"; readonly round: number; readonly at: number; readonly reason: string }
  | { readonly kind: "maintenance-stop" };

/** A worker says that its machine shuts down, or with `isOver` that it runs again. */
export interface ShutdownCommand {
  readonly kind: "worker-shutdown";
  readonly node: NodeId;
  readonly isOver?: true;
}

export type MaintenanceCommand = RoundCommand | ShutdownCommand | ReturnRefusal | ClusterShutdownCommand;

function isScript(value: unknown): string | null {
  return isMessage(value) ?? (/^\s*$|\0/.test(value as string) ? "must be a command without a NUL character" : null);
}

const settingsShape = shape(
  {
    reboot: isBoolean,
    fallback: isOneOf("restart", "shutdown", "stop"),
    stepTimeoutMs: isCount(1_000, 7 * 86_400_000),
  },
  { run: isScript },
);
const isMachines = isListOf(isShape(shape({ node: isIdentifier, name: isName })), 10_000);
const isClaim = isShape(shape({ process: isIdentifier, boot: isMessage }));
const kind = isMessage;

export const roundShapes: readonly (readonly [string, Shape])[] = [
  ["maintenance-begin", shape({ kind, settings: isShape(settingsShape), machines: isMachines })],
  [
    "maintenance-step",
    shape({ kind, round: isCount(1), node: isIdentifier }, { from: isOneOf(...steps), claim: isClaim }),
  ],
  ["maintenance-fail", shape({ kind, round: isCount(1), at: isCount(0), reason: isMessage })],
  ["maintenance-stop", shape({ kind })],
  ["worker-shutdown", shape({ kind, node: isIdentifier }, { isOver: isTrue })],
];

/** Returns the round that is in progress. */
export function runningRound(state: {
  readonly rounds: { get(key: string): RoundRecord | undefined };
}): RoundRecord | undefined {
  const round = state.rounds.get(roundKey);
  return round?.end === undefined ? round : undefined;
}

export function machineName({ machines }: RoundRecord, node: NodeId): string {
  return machines.find((machine) => machine.node === node)?.name ?? node;
}
