/**
 * Checks whether a history of operations on objects is linearizable. Each object is checked separately (Herlihy and
 * Wing 1990, theorem 1).
 */

import { groupBy } from "../../../base/lists.ts";
import type { SearchBounds } from "../history/linear-search.ts";
import type { ObjectHistory } from "./object-history.ts";
import type { ObjectModel } from "./object-models.ts";
import type { ObjectOperation } from "./object-operation.ts";
import { type ObjectOutcome, type Pause, searchObject } from "./object-search.ts";

export interface ObjectVerdict {
  readonly kind: ObjectOutcome["kind"] | "stopped";
  readonly model: string;
  readonly operations: number;
  /** Number of operations with an unknown outcome. */
  readonly unknown: number;
  /** Number of operations that were tried, over all orders. */
  readonly steps: number;
  readonly objects: readonly CheckedObject[];
}

/** The verdict on one object. */
export interface CheckedObject {
  /** Empty if the history has only one. */
  readonly key: string;
  readonly kind: ObjectOutcome["kind"];
  readonly operations: readonly ObjectOperation[];
  /**
   * The order that was found, or the longest one before the first impossible result. An operation with an unknown
   * outcome that is not in it had no effect.
   */
  readonly order: readonly ObjectOperation[];
  /** Describes the object after this order. */
  readonly after: string;
  readonly violation?: ObjectViolation;
}

export interface ObjectViolation {
  /** The first operation whose result is impossible. */
  readonly culprit: ObjectOperation;
  /** False if a limit prevented the check from confirming that all earlier results can be explained. */
  readonly isFirst: boolean;
  /** The operations that had returned when `culprit` did, and are not in the order. */
  readonly unplaced: readonly ObjectOperation[];
}

/** These limits allow some seconds and 256 MiB for each object. */
const defaultBounds: SearchBounds = { stepsBound: 4_000_000, memoryBound: 256 * 1024 * 1024 };
const stepsOfExplanation = 200_000;
const msBetweenPauses = 50;

export interface ObjectCheckOptions {
  readonly bounds?: Partial<SearchBounds>;
  /** Stops the check. The verdict then covers only the objects before. */
  readonly signal?: AbortSignal;
}

export async function checkObjects(
  { model, operations }: ObjectHistory,
  { bounds = {}, signal }: ObjectCheckOptions = {},
): Promise<ObjectVerdict> {
  const within = { ...defaultBounds, ...bounds };
  const pause = pauses(signal);
  const objects: CheckedObject[] = [];
  let steps = 0;
  let isStopped = false;
  for (const [key, own] of groupBy(operations, (operation) => operation.key)) {
    try {
      const outcome = await searchObject(own, model, within, pause);
      steps += outcome.steps;
      const found = {
        key,
        kind: outcome.kind,
        operations: own,
        order: outcome.order,
        after: model.describe(outcome.state),
      };
      objects.push(outcome.kind === "violated" ? { ...found, ...(await explained(own, model, within, pause)) } : found);
      await pause();
    } catch (error) {
      if (signal?.aborted !== true) throw error;
      isStopped = true;
      break;
    }
  }
  const unknown = operations.filter(({ returnedAt }) => returnedAt === null).length;
  const has = (kind: CheckedObject["kind"]): boolean => objects.some((object) => object.kind === kind);
  const worst = has("violated") ? "violated" : isStopped ? "stopped" : has("undecided") ? "undecided" : "linearizable";
  return { kind: worst, model: model.name, operations: operations.length, unknown, steps, objects };
}

/** Lets the event loop handle signals now and then. */
function pauses(signal: AbortSignal | undefined): Pause {
  let lastMs = performance.now();
  return async () => {
    if (performance.now() - lastMs < msBetweenPauses) return;
    await new Promise((resolve) => setImmediate(resolve));
    signal?.throwIfAborted();
    lastMs = performance.now();
  };
}

/**
 * Finds the first impossible result. If a whole history has an order, so does each beginning of it, in which the
 * results of operations in progress are unknown. So a binary search finds the shortest beginning without an order.
 */
async function explained(
  operations: readonly ObjectOperation[],
  model: ObjectModel,
  bounds: SearchBounds,
  pause: Pause,
): Promise<Pick<CheckedObject, "order" | "after" | "violation">> {
  const returned = operations.filter(({ returnedAt }) => returnedAt !== null);
  returned.sort((a, b) => (a.returnedAt ?? 0) - (b.returnedAt ?? 0));
  const within = { ...bounds, stepsBound: stepsOfExplanation };
  let possible = 0;
  let impossible = returned.length;
  let isFirst = true;
  let outcome = await searchObject(operations, model, within, pause);
  while (impossible - possible > 1) {
    const middle = Math.floor((possible + impossible) / 2);
    const found = await searchObject(beginning(operations, returned[middle - 1]), model, within, pause);
    if (found.kind === "violated") {
      impossible = middle;
      outcome = found;
    } else {
      possible = middle;
      isFirst &&= found.kind === "linearizable";
    }
  }
  const culprit = returned[impossible - 1] as ObjectOperation;
  const placed = new Set(outcome.order.map(({ number }) => number));
  const unplaced = returned.slice(0, impossible).filter(({ number }) => !placed.has(number));
  return { order: outcome.order, after: model.describe(outcome.state), violation: { culprit, isFirst, unplaced } };
}

/** Returns the history as it was known when `last` had returned. */
function beginning(operations: readonly ObjectOperation[], last: ObjectOperation | undefined): ObjectOperation[] {
  const end = last?.returnedAt ?? Number.NEGATIVE_INFINITY;
  return operations
    .filter(({ invokedAt }) => invokedAt <= end)
    .map((operation) =>
      operation.returnedAt !== null && operation.returnedAt <= end
        ? operation
        : { ...operation, output: undefined, returnedAt: null },
    );
}
