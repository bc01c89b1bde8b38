/**
 * Values as JSON that can be read back. `toJson` does not distinguish sets from sequences; these records do. Each
 * distinct value has one record, and other values refer to it by number. Equal values result in equal text.
 */

import { functionOf } from "./mapping.ts";
import { Sequence } from "./sequence.ts";
import { ModelValue, SetValue, type Value } from "./value-kinds.ts";
import { ValueTable } from "./value-table.ts";
import { FiniteSet } from "./finite-set.ts";

/** A plain value, or the number of a record. */
export type ValueReference = boolean | number | string | readonly [number];

/** The elements of a sequence. Equal elements that follow each other are stored once, with their number. */
type Run = readonly [count: number, element: ValueReference];

export type ValueRecord =
  | { readonly model: string }
  | { readonly set: readonly ValueReference[] }
  | { readonly sequence: readonly Run[] }
  | { readonly function: readonly (readonly [ValueReference, ValueReference])[] };

export class ValueWriter {
  readonly records: ValueRecord[] = [];
  readonly #table = new ValueTable();
  /** `#references[n]` is the record of value n in the table. */
  readonly #references: (readonly [number] | undefined)[] = [];

  /** Adds the records of `value` if they do not exist yet. */
  add(value: Value): ValueReference {
    if (typeof value !== "object") return value;
    const number = this.#table.number(value);
    return (this.#references[number] ??= [this.records.push(this.#recordOf(value)) - 1]);
  }

  #recordOf(value: Value & object): ValueRecord {
    if (value instanceof ModelValue) return { model: value.name };
    if (value instanceof SetValue) return { set: value.elements().map((element) => this.add(element)) };
    if (value instanceof Sequence)
      return { sequence: value.runs().map(([count, element]) => [count, this.add(element)]) };
    return { function: value.keys().map((key) => [this.add(key), this.add(value.get(key) as Value)]) };
  }
}

/** Returns a function that finds the value of a reference. Equal parts of the values are the same objects. */
export function readValues(records: readonly ValueRecord[]): (reference: ValueReference) => Value {
  const values: Value[] = [];
  const valueOf = (reference: ValueReference): Value =>
    typeof reference === "object" ? (values[reference[0]] as Value) : reference;
  for (const record of records) values.push(read(record, valueOf));
  return valueOf;
}

function read(record: ValueRecord, valueOf: (reference: ValueReference) => Value): Value {
  if ("model" in record) return ModelValue.of(record.model);
  if ("set" in record) return FiniteSet.of(record.set.map(valueOf));
  if ("function" in record) {
    return functionOf(
      record.function.map(([key]) => valueOf(key)),
      record.function.map(([, value]) => valueOf(value)),
    );
  }
  return Sequence.ofRuns(record.sequence.map(([count, element]) => [count, valueOf(element)]));
}
