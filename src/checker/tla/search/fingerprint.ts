import { hashOf } from "../values/equality.ts";
import { hashPair, mix } from "../values/hashing.ts";
import { FunctionValue, ModelValue, type Value } from "../values/value-kinds.ts";

/**
 * A second hash that is independent of `hashOf`. Together they form a 64-bit fingerprint, which identifies states
 * across threads. Threads cannot compare the states themselves, because each has its own objects.
 */
export function secondHash(value: Value): number {
  switch (typeof value) {
    case "number":
      return mix(Math.imul(value | 0, 0x27d4eb2f) ^ Math.floor(value / 4294967296) ^ 0x165667b1);
    case "string":
      return secondOfText(value, 0x6b79);
    case "boolean":
      return value ? 0x7ed55d16 : 0x4761c23c;
    default:
      return secondOfObject(value);
  }
}

function secondOfObject(value: Exclude<Value, number | string | boolean>): number {
  if (value instanceof ModelValue) return workedOut(value);
  value.secondHash ??= workedOut(value);
  return value.secondHash;
}

function workedOut(value: Exclude<Value, number | string | boolean>): number {
  if (value instanceof ModelValue) return secondOfText(value.name, 0x3d0b);
  let sum = 0;
  if (value instanceof FunctionValue) {
    for (const key of value.keys())
      sum = (sum + mix(Math.imul(secondHash(key), 0x85ebca77) ^ (secondHash(value.get(key)!) + 0x2c1b3c6d))) | 0;
    return mix(sum ^ 0x297a2d39);
  }
  for (const element of value.elements()) sum = (sum + mix(secondHash(element) ^ 0x52dce729)) | 0;
  return mix(sum ^ 0x38495ab5);
}

function secondOfText(text: string, seed: number): number {
  let hash = seed;
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 0x1f35a7bd) + text.charCodeAt(i) + 1) | 0;
  return mix(hash);
}

/** The two halves of a fingerprint; the second is never 0. */
export interface Fingerprint {
  first: number;
  second: number;
}

/** Computes fingerprints of tuples of value numbers. The hashes of each value are cached. */
export class Fingerprints {
  #firsts: number[] = [];
  #seconds: number[] = [];
  readonly #valueAt: (number: number) => Value;

  constructor(valueAt: (number: number) => Value) {
    this.#valueAt = valueAt;
  }

  of(tuple: Int32Array, into: Fingerprint): void {
    let first = tuple.length;
    let second = 0;
    for (let i = 0; i < tuple.length; i++) {
      const number = tuple[i]!;
      if (this.#seconds[number] === undefined) this.#storeHashes(number);
      first = hashPair(first, this.#firsts[number]!);
      second = hashPair(Math.imul(second, 0x3c6ef35f) ^ i, this.#seconds[number]!);
    }
    into.first = first === 0 ? 1 : first;
    into.second = second === 0 ? 1 : second;
  }

  /** Compares the values with these numbers by their hashes, which gives the same order in every thread. */
  compare(a: number, b: number): number {
    if (this.#seconds[a] === undefined) this.#storeHashes(a);
    if (this.#seconds[b] === undefined) this.#storeHashes(b);
    return this.#firsts[a]! - this.#firsts[b]! || this.#seconds[a]! - this.#seconds[b]!;
  }

  #storeHashes(number: number): void {
    const value = this.#valueAt(number);
    // Filled in order, so that the arrays stay dense.
    while (this.#firsts.length <= number) {
      this.#firsts.push(0);
      this.#seconds.push(undefined as unknown as number);
    }
    this.#firsts[number] = hashOf(value);
    // The hash of the whole value is cached here by number, so only its parts are cached in their objects.
    this.#seconds[number] = typeof value === "object" ? workedOut(value) : secondHash(value);
  }
}
