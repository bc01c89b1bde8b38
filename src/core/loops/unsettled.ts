/** Requests without an outcome, for which callers can wait. */

interface Waiter {
  readonly ids: Set<number>;
  readonly done: () => void;
}

export class Unsettled {
  readonly #ids = new Set<number>();
  readonly #waiters = new Set<Waiter>();

  get size(): number {
    return this.#ids.size;
  }

  add(id: number): void {
    this.#ids.add(id);
  }

  /** Ignores an id that was not added. */
  settle(id: number): void {
    if (!this.#ids.delete(id)) return;
    for (const waiter of this.#waiters) {
      if (!waiter.ids.delete(id) || waiter.ids.size > 0) continue;
      this.#waiters.delete(waiter);
      waiter.done();
    }
  }

  /** Calls `done` when the present requests are settled, at once if there are none. Later ones do not delay it. */
  whenSettled(done: () => void): void {
    if (this.#ids.size === 0) done();
    else this.#waiters.add({ ids: new Set(this.#ids), done });
  }
}
