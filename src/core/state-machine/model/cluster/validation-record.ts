/**
 * A run of `cluster validate` (row O13). The command drives the checks. The state admits one run at a time and knows
 * what it has created, so the leader can delete that without the command (`core/worker/duties/validation-duty.ts`).
 *
 *     begin ─► renew … ─► end, by the command or by the leader ─► the leader deletes the test guests ─► clear
 */

import {
  isCount,
  isIdentifier,
  isMessage,
  isName,
  isOneOf,
  isShape,
  isTrue,
  shape,
  type Shape,
} from "../check-value.ts";
import type { Name, NodeId } from "../names.ts";

export interface ValidationRecord {
  /** A random id. */
  readonly run: string;
  /** The last entry with which the command has shown that it is alive. */
  readonly renewedIndex: number;
  /** The worker that the operator has named. Test guests may enter it also if it is drained. */
  readonly worker?: NodeId;
  /** That worker is about to lose its power, so it takes only test guests. */
  readonly cutsPower?: true;
  /** The private network of the test guests. Its number identifies it. */
  readonly network?: { readonly name: Name; readonly number: number };
  readonly isOver?: true;
}

/** The field of a specification that makes its VM a test guest. No later command can add or remove it. */
export interface TestGuestMarker {
  readonly run: string;
  /** The only worker that may get its replica. */
  readonly replica?: NodeId;
}

/** What only the worker of a test guest can observe. */
export interface Measurements {
  /** How long the last live migration has paused the guest. */
  readonly pauseMs?: number;
  /** The number of failed attempts to fill the replica, and the last error. */
  readonly replica?: { readonly failures: number; readonly error: string };
  readonly fence?: FenceMeasurement;
  readonly freeze?: FreezeOutcome;
}

/** `unavailable`: the guest has no freezer. `killed`: it has ended instead. `missed`: it has run on. */
const freezeOutcomes = ["thawed", "unavailable", "killed", "missed"] as const;
export type FreezeOutcome = (typeof freezeOutcomes)[number];

export interface FenceMeasurement {
  /** `survived`: the daemon had to kill the guest. `disturbed`: the guest has ended for another reason. */
  readonly outcome: "killed" | "survived" | "disturbed";
  /** How long after its deadline the process was last seen alive. */
  readonly lateMs: number;
  readonly killBudgetMs: number;
}

export interface Trial extends Measurements {
  /** The worker does not extend the deadline of this test guest (`core/worker/vms/fence-test.ts`). */
  readonly testsFence?: true;
  /**
   * It does that once with the permission to freeze the guest, and then thaws it (`core/worker/vms/freeze-test.ts`).
   */
  readonly testsFreeze?: true;
}

const outcomes = ["passed", "warning", "failed", "interrupted", "abandoned"] as const;
export type ValidationOutcome = (typeof outcomes)[number];

export type ValidationCommand = { readonly run: string } & (
  | { readonly kind: "validation-begin"; readonly network?: Name; readonly worker?: NodeId; readonly cutsPower?: true }
  | { readonly kind: "validation-renew" }
  | { readonly kind: "validation-fence"; readonly uuid: string; readonly freezes?: true }
  | { readonly kind: "validation-measure"; readonly uuid: string; readonly measured: Measurements }
  | {
      readonly kind: "validation-end";
      readonly outcome: ValidationOutcome;
      readonly summary: string;
      readonly isIncomplete?: true;
    }
  | { readonly kind: "validation-clear" }
);

export const isTestGuestMarker = isShape(shape({ run: isIdentifier }, { replica: isIdentifier }));

const isFence = isShape(
  shape({ outcome: isOneOf("killed", "survived", "disturbed"), lateMs: isCount(0), killBudgetMs: isCount(0) }),
);
const isReplicaFailure = isShape(shape({ failures: isCount(1), error: isMessage }));
const areMeasurements = isShape(
  shape({}, { pauseMs: isCount(0), replica: isReplicaFailure, fence: isFence, freeze: isOneOf(...freezeOutcomes) }),
);
const common = { kind: isMessage, run: isIdentifier };

export const validationShapes: ReadonlyMap<string, Shape> = new Map([
  ["validation-begin", shape(common, { network: isName, worker: isIdentifier, cutsPower: isTrue })],
  ["validation-renew", shape(common)],
  ["validation-fence", shape({ ...common, uuid: isIdentifier }, { freezes: isTrue })],
  ["validation-measure", shape({ ...common, uuid: isIdentifier, measured: areMeasurements })],
  ["validation-end", shape({ ...common, outcome: isOneOf(...outcomes), summary: isMessage }, { isIncomplete: isTrue })],
  ["validation-clear", shape(common)],
]);

export function isTestGuest({ spec }: { readonly spec: { readonly validation?: TestGuestMarker } }): boolean {
  return spec.validation !== undefined;
}
