/**
 * Decisions about the tree of keys: put, put-if-absent, compare-and-swap, conditional delete, and batches (rows S1,
 * S2).
 */

import { unreachable } from "../../../../base/assert.ts";
import type { BatchCommand, BatchItem, KvDeleted, KvOperation, KvWritten } from "../../model/commands.ts";
import { accept, refuse, type Decision, type Refused, type Write } from "../../model/decision.ts";
import type { KvRecord } from "../../model/records.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { UnreadPut } from "../../tables/unread-value.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { excessOfTree, isFarFromLimit } from "./tree-limit.ts";

/** Maximum number of operations in a batch, which limits the cost of applying an entry. */
export const batchLimit = 1_024;

/** Decides one operation. */
export function decideOperation(state: ReplicatedState, operation: KvOperation, index: number): Decision {
  const now = state.kv.get(operation.key);
  const refused = conditionRefused(operation, now);
  if (refused !== null) return refused;
  const record = outcomeOf(operation, now, index);
  const excess = isFarFromLimit(state, record) ? null : excessOfTree(state, [[operation.key, record]]);
  if (excess !== null) return excess;
  const formerVersion = now?.version ?? 0;
  const value: KvWritten | KvDeleted = { version: record?.version ?? formerVersion };
  return { accepted: true, value, writes: [{ table: "kv", key: now?.key ?? operation.key, record, formerVersion }] };
}

/**
 * Decides a batch: all operations are applied, or none. They are applied in order, so each sees the results of the
 * previous ones. If one is refused, nothing is written, and the refusal contains the result of each operation.
 */
export function decideBatch(state: ReplicatedState, batch: BatchCommand, index: number): Decision {
  const written = new Map<string, KvRecord | null>();
  const items: BatchItem<Phrase>[] = [];
  let firstRefused: { readonly position: number; readonly refused: Refused } | null = null;
  for (const operation of batch.operations) {
    const { key } = operation;
    const now = written.has(key) ? (written.get(key) ?? undefined) : state.kv.get(key);
    const refused = conditionRefused(operation, now);
    if (refused !== null) {
      items.push({ outcome: "refused", code: refused.code, message: refused.message });
      firstRefused ??= { position: items.length, refused };
      continue;
    }
    const record = outcomeOf(operation, now, index);
    written.set(key, record);
    items.push(
      record === null
        ? { outcome: "deleted", version: now?.version ?? 0 }
        : { outcome: "written", version: record.version },
    );
  }
  if (firstRefused === null) {
    const excess = excessOfTree(state, written);
    if (excess === null) return accept({ items }, ...writesOf(state, written));
    return { ...excess, items: items.map(() => ({ outcome: "withheld" })) };
  }
  const { position, refused } = firstRefused;
  const message = phrase("batch-refused", position, items.length, refused.message);
  const withheld = items.map((item): BatchItem<Phrase> =>
    item.outcome === "refused" ? item : { outcome: "withheld" },
  );
  return { accepted: false, code: refused.code, message, items: withheld };
}

/** Returns the rows that the operations write if their conditions are ignored. */
export function writesWithoutConditions(
  state: ReplicatedState,
  operations: readonly KvOperation[],
  index: number,
): readonly Write[] {
  const written = new Map<string, KvRecord | null>();
  for (const operation of operations) {
    const { key } = operation;
    written.set(
      key,
      outcomeOf(operation, written.has(key) ? (written.get(key) ?? undefined) : state.kv.get(key), index),
    );
  }
  return writesOf(state, written);
}

/** Returns the rows to write. A key that was absent before the batch and is absent after it needs none. */
function writesOf(state: ReplicatedState, written: ReadonlyMap<string, KvRecord | null>): readonly Write[] {
  const writes: Write[] = [];
  for (const [key, record] of written) {
    const formerVersion = state.kv.get(key)?.version ?? 0;
    if (record !== null || formerVersion > 0) writes.push({ table: "kv", key, record, formerVersion });
  }
  return writes;
}

function conditionRefused(operation: KvOperation, now: KvRecord | undefined): Refused | null {
  switch (operation.kind) {
    case "kv-put":
      return null;
    case "kv-put-if-absent":
      if (now === undefined) return null;
      return refuse("ALREADY_EXISTS", "key-exists", now.key, now.version);
    case "kv-cas":
      return (
        versionRefused(operation.key, operation.ifVersion, now) ?? valueRefused(operation.key, operation.ifValue, now)
      );
    case "kv-delete":
      if (now === undefined && operation.ifVersion === undefined)
        return refuse("NOT_FOUND", "key-missing", operation.key);
      return versionRefused(operation.key, operation.ifVersion, now);
    default:
      return unreachable(operation);
  }
}

/** `ifVersion` 0 means that the key must be absent. */
function versionRefused(key: string, ifVersion: number | undefined, now: KvRecord | undefined): Refused | null {
  if (ifVersion === undefined || ifVersion === (now?.version ?? 0)) return null;
  return refuse("CONFLICT", "key-version-differs", key, now?.version ?? 0, ifVersion);
}

function valueRefused(key: string, ifValue: string | undefined, now: KvRecord | undefined): Refused | null {
  if (ifValue === undefined || ifValue === now?.value) return null;
  if (now === undefined) return refuse("CONFLICT", "key-without-value", key);
  return refuse("CONFLICT", "key-value-differs", key, now.version);
}

function outcomeOf(operation: KvOperation, now: KvRecord | undefined, index: number): KvRecord | null {
  if (operation.kind === "kv-delete") return null;
  // Reuse the string that is stored already, so that each put does not keep its own copy.
  const key = now?.key ?? operation.key;
  const version = (now?.version ?? 0) + 1;
  const createdIndex = now?.createdIndex ?? index;
  if (operation instanceof UnreadPut) return operation.record(key, version, createdIndex, index);
  return { key, value: operation.value, version, createdIndex, changedIndex: index };
}
