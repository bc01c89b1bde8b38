/** Shapes of the commands of batches over several shards. */

import { mostBatches } from "./model/kv/batch-record.ts";
import { isBoolean, isCount, isIdentifier, isListOf, isMessage, isOneOf, isShape, shape } from "./model/check-value.ts";
import type { Check, Shape } from "./model/check-value.ts";
import type { SpanningCommand } from "./model/commands.ts";
import { mostShards } from "./model/kv/shard-layout.ts";
import { batchLimit } from "./decisions/kv/tree.ts";
import { isWording } from "./texts/wording.ts";

const orEmpty =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.length === 0 ? null : check(value);

/** The phrases of a vote have only texts and numbers. */
const isPhrase: Check = (value) =>
  Array.isArray(value) && isWording(value[0]) && value.every((part) => ["string", "number"].includes(typeof part))
    ? null
    : "must be a phrase";

const isItem = isShape(
  shape(
    { outcome: isOneOf("written", "deleted", "withheld", "refused") },
    { version: isCount(0), code: isOneOf("ALREADY_EXISTS", "CONFLICT", "NOT_FOUND"), message: isPhrase },
  ),
);
const isVote = isShape(
  shape({ group: isIdentifier, index: isCount(1) }, { items: isListOf(isItem, batchLimit), full: isPhrase }),
);
const isAsked = isShape(
  shape({ client: isIdentifier, sequence: isCount(1) }, { opened: isCount(0), request: isCount(1) }),
);

/** `operations` checks the operations of a batch. */
export function batchShapes(operations: Check): readonly (readonly [SpanningCommand["kind"], Shape])[] {
  const about = { kind: isMessage, id: isCount(1) };
  return [
    ["batch-begin", shape({ kind: isMessage, asked: isAsked, operations })],
    ["batch-lock", shape({ ...about, asked: isAsked, operations })],
    ["batch-decide", shape({ ...about, votes: orEmpty(isListOf(isVote, mostShards)), isLate: isBoolean })],
    ["batch-finish", shape({ ...about, pending: orEmpty(isListOf(isCount(1), mostBatches)) }, { operations })],
    ["batch-end", shape({ ...about, groups: isListOf(isIdentifier, mostShards) })],
  ];
}
