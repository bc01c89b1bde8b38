import { equal } from "./equality.ts";
import type { Value } from "./value-kinds.ts";

/** Assigns numbers to values. Equal values get the same number and are stored as one object. */
export class ValueTable {
  readonly #values: Value[] = [];
  readonly #plain = new Map<Value, number>();
  #slots = new Int32Array(1024);
  #hashes = new Int32Array(512);

  /** Returns the number of `value`, and assigns one to a new value. */
  number(value: Value): number {
    return typeof value === "object" ? this.#numberOf(value, value.hash) : this.#plainNumber(value);
  }

  /** Returns the value with this number. */
  at(number: number): Value {
    return this.#values[number]!;
  }

  #plainNumber(value: Value): number {
    let number = this.#plain.get(value);
    if (number === undefined) this.#plain.set(value, (number = this.#push(value, 0)));
    return number;
  }

  #numberOf(value: Value, hash: number): number {
    if (this.#values.length >= this.#hashes.length) this.#grow();
    const mask = this.#slots.length - 1;
    let slot = hash & mask;
    for (; ; slot = (slot + 1) & mask) {
      const number = this.#slots[slot]! - 1;
      if (number < 0) break;
      const known = this.#values[number]!;
      if (known === value || (this.#hashes[number] === hash && equal(known, value))) return number;
    }
    const number = this.#push(value, hash);
    this.#slots[slot] = number + 1;
    return number;
  }

  #push(value: Value, hash: number): number {
    if (this.#values.length >= this.#hashes.length) this.#grow();
    const number = this.#values.push(value) - 1;
    this.#hashes[number] = hash;
    return number;
  }

  #grow(): void {
    this.#slots = new Int32Array(this.#slots.length * 2);
    const hashes = new Int32Array(this.#slots.length / 2);
    hashes.set(this.#hashes);
    this.#hashes = hashes;
    const mask = this.#slots.length - 1;
    for (let number = 0; number < this.#values.length; number++) {
      if (typeof this.#values[number] !== "object") continue;
      let slot = hashes[number]! & mask;
      while (this.#slots[slot] !== 0) slot = (slot + 1) & mask;
      this.#slots[slot] = number + 1;
    }
  }
}
