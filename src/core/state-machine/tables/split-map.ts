/**
 * A map for very many strings, divided into parts. When a Map of V8 grows beyond half a million entries, it moves all
 * of them at once, which takes 80 ms. Here the parts grow one by one, at different times.
 */

/** Must be a power of two. */
const partCount = 128;

/** The common interface of Map and SplitMap. */
export interface TextMap<Value> {
  readonly size: number;
  get(key: string): Value | undefined;
  has(key: string): boolean;
  set(key: string, value: Value): unknown;
  delete(key: string): unknown;
  keys(): Iterable<string>;
}

export class SplitMap<Value> implements TextMap<Value> {
  readonly #parts: readonly Map<string, Value>[] = Array.from({ length: partCount }, () => new Map<string, Value>());
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: string): Value | undefined {
    return this.#partOf(key).get(key);
  }

  has(key: string): boolean {
    return this.#partOf(key).has(key);
  }

  set(key: string, value: Value): void {
    const part = this.#partOf(key);
    const before = part.size;
    part.set(key, value);
    this.#size += part.size - before;
  }

  delete(key: string): void {
    if (this.#partOf(key).delete(key)) this.#size -= 1;
  }

  /** The order is arbitrary. */
  *keys(): Generator<string> {
    for (const part of this.#parts) yield* part.keys();
  }

  /** Selects the part by the last characters, which usually differ between keys that are written together. */
  #partOf(key: string): Map<string, Value> {
    const { length } = key;
    const end = key.charCodeAt(length - 1) * 31 + key.charCodeAt(length - 2) * 17 + key.charCodeAt(length - 3) * 7;
    return this.#parts[end & (partCount - 1)] as Map<string, Value>;
  }
}
