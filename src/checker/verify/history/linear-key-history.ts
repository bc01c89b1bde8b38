/** Prepares the operations on one key for the search: numbers the values and sorts by time. */

import type { HistoryOperation } from "./history-operation.ts";
import { absent, type ModelOperation, unnamed } from "./linear-model.ts";

export interface KeyOperation extends ModelOperation {
  readonly source: HistoryOperation;
  /** Number in order of invocation. Completed operations and those with an unknown outcome are numbered separately. */
  readonly number: number;
  /** Index in the log. Known only for completed writes, whose index belongs to no other operation. */
  readonly entryIndex: number | undefined;
  /** Operations with an unknown outcome that have the same class are interchangeable. The earliest is used first. */
  readonly unknownClass: number;
  /** The class to use when none of the remaining operations refers to the value that this one writes. */
  readonly forgottenClass: number;
}

export interface KeyHistory {
  readonly key: string;
  /** In order of invocation. */
  readonly operations: readonly KeyOperation[];
  readonly completed: number;
  readonly unknown: number;
  /** All value numbers are below this. */
  readonly values: number;
  /** True if the history contains no delete, so that versions only increase. */
  readonly growsOnly: boolean;
}

/**
 * Selects and prepares the operations on one key. A get without a result has no effect and is ignored. A stale get is
 * ignored as well, because it need not be linearizable.
 */
export function keyHistory(key: string, sources: readonly HistoryOperation[]): KeyHistory {
  const relevant = sources.filter(
    ({ operation, result }) => operation.kind !== "get" || (result !== null && operation.stale !== true),
  );
  const inOrder = [...relevant].sort((a, b) => a.invokedAt - b.invokedAt);
  const values = numberNamedValues(inOrder);
  const classes = new Map<string, number>();
  let completed = 0;
  let unknown = 0;
  const operations = inOrder.map((source): KeyOperation => {
    const model = modelOperation(source, values);
    const { result } = source;
    const isRead = source.operation.kind === "get";
    return {
      ...model,
      source,
      number: result === null ? unknown++ : completed++,
      entryIndex: result === null || isRead ? undefined : result.index,
      unknownClass: result === null ? classOf(model, classes) : -1,
      forgottenClass: result === null ? classOf({ ...model, value: Math.min(model.value, unnamed) }, classes) : -1,
    };
  });
  return {
    key,
    operations,
    completed,
    unknown,
    values: values.size + 2,
    growsOnly: !inOrder.some(({ operation }) => operation.kind === "delete"),
  };
}

/** Numbers the values that occur in results or conditions. All others need not be distinguished. */
function numberNamedValues(sources: readonly HistoryOperation[]): ReadonlyMap<string, number> {
  const values = new Map<string, number>();
  const name = (value: string | undefined): void => {
    if (value !== undefined && !values.has(value)) values.set(value, values.size + 2);
  };
  for (const { operation, result } of sources) {
    if (operation.kind === "cas") name(operation.ifValue);
    if (result?.kind === "found") name(result.value);
  }
  return values;
}

function modelOperation({ operation, result }: HistoryOperation, values: ReadonlyMap<string, number>): ModelOperation {
  const numbered = (value: string): number => values.get(value) ?? unnamed;
  return {
    kind: operation.kind,
    value: "value" in operation ? numbered(operation.value) : absent,
    ifVersion: "ifVersion" in operation ? operation.ifVersion : undefined,
    ifValue: "ifValue" in operation && operation.ifValue !== undefined ? numbered(operation.ifValue) : undefined,
    result,
    found: result?.kind === "found" ? numbered(result.value) : absent,
  };
}

function classOf({ kind, value, ifVersion, ifValue }: ModelOperation, classes: Map<string, number>): number {
  const name = `${kind} ${value} ${ifVersion ?? ""} ${ifValue ?? ""}`;
  const found = classes.get(name);
  if (found !== undefined) return found;
  classes.set(name, classes.size);
  return classes.size - 1;
}
