/**
 * A property of definitions that depends on the same property of the definitions that they call, such as "reads a
 * variable". With recursion, the answer is the least fixed point over the call graph.
 *
 * A definition that is being examined counts as false for the time being. A result of true is final at once. A result
 * of false that rests on such an assumption is final only after a round in which no definition has become true.
 */
export class FixedPoint<Key extends object> {
  readonly #known = new WeakMap<Key, boolean>();
  /** The definitions that this round assumes to be false. It is empty between two questions. */
  readonly #assumed = new Set<Key>();
  #usedAssumptions = 0;
  #foundTrue = 0;

  /** `compute` examines the body of `key`, and calls this method for the definitions in it. */
  of(key: Key, compute: () => boolean): boolean {
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    if (this.#assumed.size > 0) return this.#visit(key, compute);
    try {
      for (;;) {
        const foundTrue = this.#foundTrue;
        if (this.#visit(key, compute)) return true;
        if (this.#foundTrue === foundTrue) break;
        this.#assumed.clear();
      }
      for (const other of this.#assumed) this.#known.set(other, false);
      return false;
    } finally {
      this.#assumed.clear();
    }
  }

  #visit(key: Key, compute: () => boolean): boolean {
    if (this.#assumed.has(key)) {
      this.#usedAssumptions += 1;
      return false;
    }
    this.#assumed.add(key);
    const usedAssumptions = this.#usedAssumptions;
    const result = compute();
    if (result) this.#foundTrue += 1;
    if (result || this.#usedAssumptions === usedAssumptions) this.#known.set(key, result);
    return result;
  }
}
