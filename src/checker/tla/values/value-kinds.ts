import { hashText } from "./hashing.ts";

/**
 * A TLA+ value. Booleans, integers and strings are JavaScript values; the rest are immutable objects. A function with
 * domain 1..n is always a sequence, and a record is a function over strings, so equal values have the same class of
 * representation.
 */
export type Value = boolean | number | string | ModelValue | SetValue | FunctionValue;

/** A value that equals only itself. `CONSTANT Nil = Nil` in a configuration makes one. */
export class ModelValue {
  readonly name: string;
  readonly hash: number;
  static readonly #known = new Map<string, ModelValue>();

  private constructor(name: string) {
    this.name = name;
    this.hash = hashText(name, 0x51ed270b);
  }

  /** Returns the model value with this name, always the same object. */
  static of(name: string): ModelValue {
    let value = ModelValue.#known.get(name);
    if (value === undefined) ModelValue.#known.set(name, (value = new ModelValue(name)));
    return value;
  }
}

const beyondRange = " (beyond 2^53)";

/** Stands for an integer of a JSON file that is too large. It can be compared, and is refused in arithmetic. */
export function largeInteger(digits: string): ModelValue {
  return ModelValue.of(digits + beyondRange);
}

/** Returns undefined if the value is no large integer. */
export function digitsOf(value: Value): string | undefined {
  return isLargeInteger(value) ? (value as ModelValue).name.slice(0, -beyondRange.length) : undefined;
}

export function isLargeInteger(value: Value): boolean {
  return value instanceof ModelValue && value.name.endsWith(beyondRange);
}

/** A set. Sets that cannot be enumerated, such as `Nat`, only support `contains`; other operations throw a `Fault`. */
export abstract class SetValue {
  /** Data of `mapping.ts` that all functions over this set share. A separate map would burden the garbage collector. */
  shape: object | undefined = undefined;
  /** Cache of `fingerprint.ts`. */
  secondHash: number | undefined = undefined;
  /** Whether the elements can be enumerated. */
  abstract readonly finite: boolean;
  /** The number of elements. Throws a `Fault` if the set cannot be enumerated. */
  abstract readonly size: number;
  /** Equal for equal sets, independent of their representation. */
  abstract readonly hash: number;
  abstract contains(value: Value): boolean;
  /** Returns each element once, in the order of `compare`. */
  abstract elements(): readonly Value[];
  /** Iterates over the elements. Large sets need not be built if the caller stops early. */
  iterate(): Iterable<Value> {
    return this.elements();
  }
  /** Iterates over the elements in any order. An element may occur several times. */
  unordered(): Iterable<Value> {
    return this.iterate();
  }
  get isEmpty(): boolean {
    return this.finite && this.size === 0;
  }
}

/** A function. Sequences and records are functions too. */
export abstract class FunctionValue {
  /** Cache of `fingerprint.ts`. */
  secondHash: number | undefined = undefined;
  /** The number of elements of the domain. */
  abstract readonly size: number;
  abstract readonly hash: number;
  /** Returns the value at `key`, or undefined if `key` is not in the domain. */
  abstract get(key: Value): Value | undefined;
  /** Returns the function with `value` at `key`, which must be in the domain. */
  abstract with(key: Value, value: Value): FunctionValue;
  /** Whether this function equals `other`, which must have the same size and hash. */
  abstract matches(other: FunctionValue): boolean;
  abstract domain(): SetValue;
  /** Returns the elements of the domain in order. */
  abstract keys(): readonly Value[];
}
