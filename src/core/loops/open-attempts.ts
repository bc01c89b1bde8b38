/**
 * Table of pending attempts by id. It is an array in which the id determines the position. A Map that fills and empties
 * with every batch would reallocate its table each time.
 */

const initialCapacity = 64;
/** Ids start again after this number, because larger numbers would be separate objects in V8. */
const idsInAll = 2 ** 30;

export class OpenAttempts<Item extends { readonly id: number }> {
  /** Its length is a power of two, and at most half of it is used. */
  #slots: (Item | undefined)[] = new Array<Item | undefined>(initialCapacity).fill(undefined);
  #size = 0;
  #latestId = 0;

  get size(): number {
    return this.#size;
  }

  /** Returns an unused id. The item must be added before the next id is requested. */
  nextId(): number {
    do this.#latestId = (this.#latestId % idsInAll) + 1;
    while (this.#slots[this.#slotOf(this.#latestId)] !== undefined);
    return this.#latestId;
  }

  add(item: Item): void {
    this.#slots[this.#slotOf(item.id)] = item;
    this.#size += 1;
    if (this.#size * 2 > this.#slots.length) this.#grow();
  }

  /** Removes and returns the item with this id; undefined if there is none. */
  remove(id: number): Item | undefined {
    const slot = this.#slotOf(id);
    const item = this.#slots[slot];
    if (item?.id !== id) return undefined;
    this.#slots[slot] = undefined;
    this.#size -= 1;
    return item;
  }

  /** Returns all items, in no particular order. */
  all(): readonly Item[] {
    return this.#slots.filter((item) => item !== undefined);
  }

  #slotOf(id: number): number {
    return id & (this.#slots.length - 1);
  }

  /**
   * Doubles the table. Ids with different positions in the smaller table have different positions in the larger one,
   * too.
   */
  #grow(): void {
    const items = this.all();
    this.#slots = new Array<Item | undefined>(this.#slots.length * 2).fill(undefined);
    for (const item of items) this.#slots[this.#slotOf(item.id)] = item;
  }
}
