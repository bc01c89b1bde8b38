/**
 * What a worker reports about the snapshots that it stores. The files decide which snapshots exist; this summary lets
 * the cluster count their disk space, wait for them in a drain, and name them while the worker does not answer.
 */

import { type Check, isCount, isIdentifier, isListOf, isName, isShape, shape } from "../check-value.ts";

export interface ReportedSnapshot {
  /** UUID of the VM. */
  readonly uuid: string;
  readonly name: string;
  readonly usedMib: number;
}

export interface WorkerSnapshots {
  readonly count: number;
  readonly usedMib: number;
  /** The first `reportedLimit` of them, by UUID and name. Absent if there is none. */
  readonly first?: readonly ReportedSnapshot[];
}

/** Keeps the row of a worker small. When these snapshots have left, a drain sees the next ones. */
const reportedLimit = 200;

const isReported = isShape(shape({ uuid: isIdentifier, name: isName, usedMib: isCount(0) }));

export const isWorkerSnapshots: Check = isShape(
  shape({ count: isCount(0), usedMib: isCount(0) }, { first: isListOf(isReported, reportedLimit) }),
);

/** Returns the report about these snapshots, which are in order. */
export function summaryOf(all: readonly ReportedSnapshot[]): WorkerSnapshots {
  const usedMib = all.reduce((sum, one) => sum + one.usedMib, 0);
  return copyOfSnapshots({ count: all.length, usedMib, first: all.slice(0, reportedLimit) });
}

/** Returns a copy whose fields are in a fixed order. */
export function copyOfSnapshots({ count, usedMib, first = [] }: WorkerSnapshots): WorkerSnapshots {
  const named = first.map((one) => ({ uuid: one.uuid, name: one.name, usedMib: one.usedMib }));
  return { count, usedMib, ...(named.length === 0 ? {} : { first: named }) };
}

/** A worker without a report counts as one without snapshots. */
export function isSameSnapshots(one = summaryOf([]), other = summaryOf([])): boolean {
  return JSON.stringify(copyOfSnapshots(one)) === JSON.stringify(copyOfSnapshots(other));
}
