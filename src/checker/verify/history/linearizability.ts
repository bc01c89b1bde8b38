/**
 * Check of linearizability: could a single copy of the tree have given the same results to the clients? Each key is
 * checked separately, because a history is linearizable if and only if it is linearizable for each object (Herlihy and
 * Wing 1990, theorem 1).
 */

import { assert } from "../../../base/assert.ts";
import { groupBy } from "../../../base/lists.ts";
import type { HistoryOperation } from "./history-operation.ts";
import { type KeyHistory, keyHistory } from "./linear-key-history.ts";
import { type SearchBounds, type SearchOutcome, searchOrder } from "./linear-search.ts";
import type { HistoryCounts, KeyViolation, LinearizabilityVerdict, UndecidedKey } from "./linear-verdict.ts";
import { explainViolation } from "./linear-violation.ts";

/** These limits allow about two seconds and 256 MiB for each key. */
const defaultBounds: SearchBounds = { stepsBound: 4_000_000, memoryBound: 256 * 1024 * 1024 };

/** A bug can affect all keys. At most this many violations are explained, to find the earliest one. */
const keysExplained = 4;

interface CheckedKey {
  readonly history: KeyHistory;
  readonly outcome: SearchOutcome;
}

/** Checks a history. The limits apply to each key. For stale reads, see `test/histories/history-sessions.ts`. */
export function checkLinearizability(
  history: readonly HistoryOperation[],
  bounds: Partial<SearchBounds> = {},
): LinearizabilityVerdict {
  const within = { ...defaultBounds, ...bounds };
  const checked = byKey(history).map(([key, operations]): CheckedKey => {
    const ready = keyHistory(key, operations);
    return { history: ready, outcome: searchOrder(ready, within) };
  });
  const counts: HistoryCounts = {
    operations: history.length,
    unknown: history.filter(({ result }) => result === null).length,
    keys: checked.length,
    steps: checked.reduce((sum, { outcome }) => sum + outcome.steps, 0),
  };
  const violated = checked.filter(({ outcome }) => outcome.kind === "violated");
  const undecidedKeys = checked.filter(({ outcome }) => outcome.kind === "undecided").map(undecidedKey);
  const violation = earliest(violated, within);
  if (violation !== undefined) {
    const otherKeys = violated.map(({ history: { key } }) => key).filter((key) => key !== violation.key);
    return { kind: "violated", violation, otherKeys, undecidedKeys, ...counts };
  }
  if (undecidedKeys.length > 0) return { kind: "undecided", undecidedKeys, ...counts };
  return { kind: "linearizable", ...counts };
}

/** Groups the operations by key, in the order in which the keys first occur. */
function byKey(history: readonly HistoryOperation[]): [string, HistoryOperation[]][] {
  for (const operation of history) {
    assert(
      (operation.returnedAt === null) === (operation.result === null),
      "an operation has a result exactly when it has returned",
    );
    assert(
      operation.returnedAt === null || operation.returnedAt >= operation.invokedAt,
      "an operation returns after it is invoked",
    );
  }
  return [...groupBy(history, ({ operation }) => operation.key)];
}

function earliest(violated: readonly CheckedKey[], bounds: SearchBounds): KeyViolation | undefined {
  const violations = violated.slice(0, keysExplained).map(({ history }) => explainViolation(history, bounds));
  return violations.sort((a, b) => (a.culprit.returnedAt ?? 0) - (b.culprit.returnedAt ?? 0))[0];
}

function undecidedKey({ history, outcome }: CheckedKey): UndecidedKey {
  return {
    key: history.key,
    bound: outcome.bound ?? "steps",
    operations: history.operations.length,
    unknown: history.unknown,
  };
}
