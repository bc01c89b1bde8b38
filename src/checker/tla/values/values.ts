import { FiniteSet } from "./finite-set.ts";
import { interned } from "./hashing.ts";
import { functionOver, merge, recordOf } from "./mapping.ts";
import { Sequence } from "./sequence.ts";
import { FunctionValue, SetValue, type Value } from "./value-kinds.ts";

// Functions to make, read, compare and print values, for code outside of `src/checker/tla`.
export { compare, equal } from "./equality.ts";
export { imagesAt } from "./mapping.ts";
export { printValue } from "./value-print.ts";
export { fromJson, toJson } from "./value-json.ts";
export { FunctionValue, ModelValue, SetValue, type Value } from "./value-kinds.ts";

/** Makes a set of these elements. */
export function setOf(elements: Iterable<Value>): SetValue {
  return FiniteSet.of(Array.from(elements, (element) => (typeof element === "string" ? interned(element) : element)));
}

/** Makes a sequence of these elements. */
export function sequenceOf(elements: Iterable<Value>): FunctionValue {
  return Sequence.of([...elements]);
}

/** Makes a record with these fields. */
export function record(fields: Readonly<Record<string, Value>>): FunctionValue {
  return recordOf(fields);
}

/** Makes a function from pairs of argument and value. If an argument occurs twice, the last pair counts. */
export function functionFrom(pairs: Iterable<readonly [Value, Value]>): FunctionValue {
  let result: FunctionValue = Sequence.empty;
  for (const [key, value] of pairs) result = merge(functionOver(FiniteSet.of([key]), [value]), result);
  return result;
}
