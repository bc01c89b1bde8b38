/**
 * Check of session guarantees (Terry et al. 1994, "Session guarantees for weakly consistent replicated data"). They
 * also apply to clients that read the applied state of a node: reads from one node never go back in time, and they
 * include the writes that this node has acknowledged to the client. Linearizable reads satisfy both anyway. A node that
 * answers from an older state violates them even for stale reads.
 *
 * If a history contains indices, they are compared. Otherwise versions are compared, but only for keys that are never
 * deleted, because versions start again after a deletion.
 */

import {
  type HistoryOperation,
  operationText,
  resultText,
} from "../../src/checker/verify/history/history-operation.ts";

export type SessionGuarantee = "monotonic-reads" | "read-your-writes" | "reads-of-writes";

export interface SessionFinding {
  readonly guarantee: SessionGuarantee;
  readonly key: string;
  readonly client: string;
  /** The earlier operation of the client, or null if the value was never written. */
  readonly earlier: HistoryOperation | null;
  readonly later: HistoryOperation;
  /** Description in one sentence. */
  readonly what: string;
}

/** Returns all reads that violate a guarantee, in order of invocation. */
export function checkSessionGuarantees(history: readonly HistoryOperation[]): SessionFinding[] {
  const deleted = new Set(
    history
      .filter(({ operation, result }) => operation.kind === "delete" && result?.kind !== "refused")
      .map(({ operation }) => operation.key),
  );
  const groups = new Map<string, HistoryOperation[]>();
  for (const operation of history) {
    const group = JSON.stringify([operation.client, operation.node ?? null, operation.operation.key]);
    const operations = groups.get(group);
    if (operations === undefined) groups.set(group, [operation]);
    else operations.push(operation);
  }
  const findings = valuesFromNowhere(history);
  for (const operations of groups.values()) findings.push(...sessionFindings(operations, deleted));
  return findings.sort((a, b) => a.later.invokedAt - b.later.invokedAt);
}

/** Checks the operations of one client on one key at one node. */
function sessionFindings(operations: readonly HistoryOperation[], deleted: ReadonlySet<string>): SessionFinding[] {
  const findings: SessionFinding[] = [];
  const byReturn = operations
    .filter(({ result }) => result !== null)
    .sort((a, b) => (a.returnedAt ?? 0) - (b.returnedAt ?? 0));
  const reads = operations
    .filter(({ operation, result }) => operation.kind === "get" && result !== null)
    .sort((a, b) => a.invokedAt - b.invokedAt);
  const growsOnly = !deleted.has(operations[0]?.operation.key ?? "");
  let returned = 0;
  let byIndex: HistoryOperation | undefined;
  let byChange: HistoryOperation | undefined;
  let byVersion: HistoryOperation | undefined;
  for (const later of reads) {
    for (; returned < byReturn.length; returned += 1) {
      const earlier = byReturn[returned] as HistoryOperation;
      if ((earlier.returnedAt ?? 0) >= later.invokedAt) break;
      if (byIndex === undefined || seenIndex(earlier) > seenIndex(byIndex)) byIndex = earlier;
      if (byChange === undefined || changedIndexOf(earlier) > changedIndexOf(byChange)) byChange = earlier;
      if (byVersion === undefined || seenVersion(earlier) > seenVersion(byVersion)) byVersion = earlier;
    }
    if (byIndex !== undefined && newestIndex(later) < seenIndex(byIndex)) findings.push(wentBack(byIndex, later));
    else if (byChange !== undefined && changeFoundBy(later) < changedIndexOf(byChange))
      findings.push(wentBack(byChange, later));
    else if (growsOnly && byVersion !== undefined && seenVersion(later) < seenVersion(byVersion))
      findings.push(wentBack(byVersion, later));
  }
  return findings;
}

/** Returns the minimum index that the node had applied when it answered. */
function seenIndex({ result }: HistoryOperation): number {
  const changed = result?.kind === "found" ? (result.changedIndex ?? 0) : 0;
  return Math.max(result?.index ?? 0, changed);
}

/** Returns the maximum index that the node had applied when it answered a read. */
function newestIndex({ result }: HistoryOperation): number {
  return result?.index ?? Number.POSITIVE_INFINITY;
}

/** Returns the index of the entry that wrote or deleted the record, or 0 if it is unknown. */
function changedIndexOf({ result }: HistoryOperation): number {
  if (result?.kind === "found") return result.changedIndex ?? 0;
  return result?.kind === "written" || result?.kind === "deleted" ? (result.index ?? 0) : 0;
}

/**
 * Returns the index of the entry that wrote the record. If a read found no record, the index of the deletion is
 * unknown, and any value is possible.
 */
function changeFoundBy({ result }: HistoryOperation): number {
  return (result?.kind === "found" ? result.changedIndex : undefined) ?? Number.POSITIVE_INFINITY;
}

function seenVersion({ result }: HistoryOperation): number {
  return result?.kind === "found" || result?.kind === "written" ? result.version : 0;
}

function wentBack(earlier: HistoryOperation, later: HistoryOperation): SessionFinding {
  const guarantee = earlier.operation.kind === "get" ? "monotonic-reads" : "read-your-writes";
  const { client, node } = later;
  const { key } = later.operation;
  const what = `${key}: ${client}'s ${asked(later)}${node === undefined ? "" : ` at ${node}`} goes back behind its ${asked(earlier)}`;
  return { guarantee, key, client, earlier, later, what };
}

/** Finds reads of values that no client had requested to write before. */
function valuesFromNowhere(history: readonly HistoryOperation[]): SessionFinding[] {
  const asked = new Map<string, number>();
  for (const { operation, invokedAt } of history) {
    if (!("value" in operation)) continue;
    const name = JSON.stringify([operation.key, operation.value]);
    asked.set(name, Math.min(asked.get(name) ?? Number.POSITIVE_INFINITY, invokedAt));
  }
  return history.flatMap((later): SessionFinding[] => {
    const { client, operation, result, returnedAt } = later;
    if (result?.kind !== "found" || returnedAt === null) return [];
    const first = asked.get(JSON.stringify([operation.key, result.value]));
    if (first !== undefined && first <= returnedAt) return [];
    const what = `${operation.key}: ${client} found ${resultText(result)}, which no client had written`;
    return [{ guarantee: "reads-of-writes", key: operation.key, client, earlier: null, later, what }];
  });
}

function asked({ operation, result }: HistoryOperation): string {
  return `${operationText(operation)} → ${resultText(result)}`;
}
