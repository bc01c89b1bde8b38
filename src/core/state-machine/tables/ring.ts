/** A queue in a ring buffer. It creates no garbage once it has reached its maximum length. */

const initialCapacity = 64;

export class Ring<T> {
  readonly #blank: T;
  /** The length is a power of two. */
  #items: T[];
  #first = 0;
  #length = 0;

  /** `blank` fills the unused slots. */
  constructor(blank: T) {
    this.#blank = blank;
    this.#items = new Array<T>(initialCapacity).fill(blank);
  }

  get length(): number {
    return this.#length;
  }

  /** Returns the item at `index`, counted from the oldest, which is 0. */
  at(index: number): T {
    return this.#items[(this.#first + index) & (this.#items.length - 1)] as T;
  }

  push(item: T): void {
    if (this.#length === this.#items.length) this.#grow();
    this.#items[(this.#first + this.#length) & (this.#items.length - 1)] = item;
    this.#length += 1;
  }

  /** Removes and returns the oldest item. */
  shift(): T {
    const oldest = this.at(0);
    this.#items[this.#first] = this.#blank;
    this.#first = (this.#first + 1) & (this.#items.length - 1);
    this.#length -= 1;
    return oldest;
  }

  #grow(): void {
    const capacity = this.#items.length;
    const grown = new Array<T>(capacity * 2).fill(this.#blank);
    for (let index = 0; index < this.#length; index += 1) grown[index] = this.at(index);
    this.#items = grown;
    this.#first = 0;
  }
}
