import { Fault } from "./fault.ts";
import { equal, hashOf, sameImages } from "./equality.ts";
import { Entry, find, insert, type TrieNode } from "./hash-trie.ts";
import { functionOver } from "./mapping.ts";
import { FunctionValue, type SetValue, type Value } from "./value-kinds.ts";

/**
 * A function that computes its values on demand and caches them. It is used for recursive functions and for domains
 * that cannot be enumerated.
 */
export class LazyFunction extends FunctionValue {
  readonly #over: SetValue;
  readonly #rule: (key: Value) => Value;
  #known: TrieNode | undefined;
  #built: FunctionValue | undefined;

  constructor(over: SetValue, rule: (key: Value) => Value) {
    super();
    this.#over = over;
    this.#rule = rule;
  }

  override get(key: Value): Value | undefined {
    const hash = hashOf(key);
    const entry = find(this.#known, hash, key);
    if (entry !== undefined) return entry.value;
    if (!this.#over.contains(key)) return undefined;
    const value = this.#rule(key);
    this.#known = insert(this.#known, 0, new Entry(hash, key, value));
    return value;
  }

  /** Returns the same function with all values computed. */
  whole(): FunctionValue {
    if (!this.#over.finite) throw new Fault("a function whose domain has no enumeration has no finite form");
    this.#built ??= functionOver(
      this.#over,
      this.#over.elements().map((key) => this.get(key)!),
    );
    return this.#built;
  }

  override get size(): number {
    return this.#over.size;
  }

  override get hash(): number {
    return this.whole().hash;
  }

  override with(key: Value, value: Value): FunctionValue {
    if (this.#over.finite) return this.whole().with(key, value);
    return new LazyFunction(this.#over, (other) => (equal(other, key) ? value : this.get(other)!));
  }

  override matches(other: FunctionValue): boolean {
    return sameImages(this, other);
  }

  override domain(): SetValue {
    return this.#over;
  }

  override keys(): readonly Value[] {
    return this.#over.elements();
  }
}

/** Returns `value`; a lazy function is replaced by one with all values computed. Nested values stay as they are. */
export function settled(value: Value): Value {
  return value instanceof LazyFunction ? value.whole() : value;
}
