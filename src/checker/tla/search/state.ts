import { equal, hashOf } from "../values/equality.ts";
import { Fault } from "../values/fault.ts";
import { hashPair } from "../values/hashing.ts";
import type { Value } from "../values/value-kinds.ts";

/** The variables of a specification with their indexes. */
export class VariableTable {
  readonly names: readonly string[];
  readonly #indexes = new Map<string, number>();

  constructor(names: readonly string[]) {
    this.names = names;
    names.forEach((name, index) => this.#indexes.set(name, index));
  }

  indexOf(name: string): number {
    const index = this.#indexes.get(name);
    if (index === undefined) throw new Fault(`${name} is not a variable`);
    return index;
  }
}

/** A state: one value for each variable. Immutable. */
export class State {
  readonly table: VariableTable;
  /** The values in the order of the variables. */
  readonly values: readonly Value[];

  constructor(table: VariableTable, values: readonly Value[]) {
    this.table = table;
    this.values = values;
  }

  get variables(): readonly string[] {
    return this.table.names;
  }

  get(name: string): Value {
    return this.values[this.table.indexOf(name)]!;
  }

  get hash(): number {
    let hash = this.values.length;
    for (const value of this.values) hash = hashPair(hash, hashOf(value));
    return hash;
  }

  equals(other: State): boolean {
    if (this === other) return true;
    return this.values.every((value, index) => equal(value, other.values[index]!));
  }

  /** Returns the variables whose values differ from those in `since`. */
  changed(since: State): readonly string[] {
    return this.table.names.filter((_, index) => !equal(this.values[index]!, since.values[index]!));
  }
}
