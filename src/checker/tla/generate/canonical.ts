/**
 * Lets equal large tables be one object. Each node of a trace computes the same tables from the same entries. Once they
 * share the object, comparing them costs nothing, and a `Tally` for one node serves all others.
 */

import { equal } from "../values/equality.ts";
import { LargeFunction } from "../values/mapping.ts";
import type { Value } from "../values/value-kinds.ts";
import { fewestTallied } from "./tally.ts";

/** By hash, the oldest first. Versions of one table share most of their memory. */
const recent = new Map<number, LargeFunction>();
const mostRecent = 1_024;

/** Returns a value that is equal to `value`. */
export function canonical(value: Value): Value {
  if (!(value instanceof LargeFunction) || value.size < fewestTallied) return value;
  const known = recent.get(value.hash);
  if (known !== undefined && equal(known, value)) return known;
  recent.set(value.hash, value);
  if (recent.size > mostRecent) recent.delete(recent.keys().next().value!);
  return value;
}
