/**
 * Keys that each batch sets to one value behave like a single key, and a listing of them like a read of it. So the
 * check of linearizability finds half of a batch: it is a value that nobody has written.
 */

import type { HistoryOperation } from "../../../src/checker/verify/history/history-operation.ts";

const key = "the keys of the batches";

/** There must be only one writer, so that the earlier operations give the version. */
export function writtenTogether(
  client: string,
  value: string,
  invokedAt: number,
  returnedAt: number,
  earlier: readonly HistoryOperation[],
): HistoryOperation {
  const version = earlier.filter(({ operation }) => operation.kind === "put").length + 1;
  return {
    client,
    operation: { kind: "put", key, value },
    invokedAt,
    returnedAt,
    result: { kind: "written", version },
  };
}

/** `count`: the number of keys in each batch. */
export function listedTogether(
  client: string,
  items: readonly { readonly value: string; readonly version: number }[],
  count: number,
  invokedAt: number,
  returnedAt: number,
): HistoryOperation {
  const values = new Set(Array.from({ length: count }, (_, at) => items[at]?.value ?? "nothing"));
  const [first] = items;
  const result = first && ({ kind: "found", value: [...values].join(" and "), version: first.version } as const);
  return { client, operation: { kind: "get", key }, invokedAt, returnedAt, result: result ?? { kind: "absent" } };
}
