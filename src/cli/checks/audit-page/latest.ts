/** Keeps the latest items of a sequence, and counts all. */
export class Latest<T> {
  readonly #items: T[] = [];
  #limit: number;
  #total = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** The oldest first. */
  get items(): readonly T[] {
    return this.#items;
  }

  get total(): number {
    return this.#total;
  }

  get omitted(): number {
    return this.#total - this.#items.length;
  }

  add(item: T): void {
    this.#total++;
    if (this.#items.push(item) > this.#limit) this.#items.shift();
  }

  lowerLimit(limit: number): void {
    this.#limit = limit;
    this.#items.splice(0, Math.max(0, this.#items.length - limit));
  }
}
