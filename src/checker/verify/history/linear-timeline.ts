/**
 * Invocations and returns of the operations on one key, ordered by time. Operations can be removed from the lists and
 * put back in constant time (Lowe, "Testing for linearizability", 2017, section 3; Porcupine). Operations that never
 * returned have their own list, because many of them are skipped for a long time.
 */

import type { HistoryOperation } from "./history-operation.ts";

/** Position of the sentinel of each list, before the first and after the last event. */
const front = 0;

interface Event {
  readonly time: number;
  /** Number of the operation for an invocation, and -1 - number for a return. */
  readonly entry: number;
}

/** An operation, of which only the times count here. */
export interface TimedOperation {
  readonly source: Pick<HistoryOperation, "invokedAt" | "returnedAt">;
}

export class Timeline {
  readonly #answered: LinkedEvents;
  readonly #unknown: LinkedEvents;

  constructor(operations: readonly TimedOperation[]) {
    const answered: Event[] = [];
    const unknown: Event[] = [];
    operations.forEach(({ source: { invokedAt, returnedAt } }, number) => {
      const invocation = { time: invokedAt, entry: number };
      if (returnedAt === null) unknown.push(invocation);
      else answered.push(invocation, { time: returnedAt, entry: -1 - number });
    });
    this.#answered = new LinkedEvents(answered, operations.length);
    this.#unknown = new LinkedEvents(unknown, operations.length);
  }

  /**
   * Calls `visit` for each completed operation that can be next: those that were invoked before the first remaining
   * return.
   */
  available(visit: (operation: number) => void): void {
    this.#answered.eachUntilReturn(Number.POSITIVE_INFINITY, visit);
  }

  /** Does the same for the operations that never returned. */
  underWay(visit: (operation: number) => void): void {
    this.#unknown.eachUntilReturn(this.#answered.firstReturn(), visit);
  }

  lift(operation: number, isAnswered: boolean): void {
    (isAnswered ? this.#answered : this.#unknown).lift(operation);
  }

  /** Undoes the latest `lift` that was not undone yet. */
  putBack(operation: number, isAnswered: boolean): void {
    (isAnswered ? this.#answered : this.#unknown).putBack(operation);
  }
}

class LinkedEvents {
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #entries: Int32Array;
  readonly #times: Float64Array;
  /** Positions by operation; `front` if the operation is not in the list. */
  readonly #invocation: Int32Array;
  readonly #return: Int32Array;

  /**
   * At equal times, invocations come before returns. So operations that only touch each other count as concurrent,
   * because clocks are coarse.
   */
  constructor(events: Event[], operations: number) {
    events.sort((a, b) => a.time - b.time || Math.sign(b.entry + 0.5) - Math.sign(a.entry + 0.5));
    const size = events.length + 1;
    this.#next = Int32Array.from({ length: size }, (_, at) => (at + 1) % size);
    this.#previous = Int32Array.from({ length: size }, (_, at) => (at + size - 1) % size);
    this.#entries = new Int32Array(size);
    this.#times = new Float64Array(size);
    this.#invocation = new Int32Array(operations);
    this.#return = new Int32Array(operations);
    events.forEach(({ time, entry }, before) => {
      const at = before + 1;
      this.#entries[at] = entry;
      this.#times[at] = time;
      if (entry >= 0) this.#invocation[entry] = at;
      else this.#return[-1 - entry] = at;
    });
  }

  eachUntilReturn(end: number, visit: (operation: number) => void): void {
    for (let at = this.#next[front] as number; at !== front; at = this.#next[at] as number) {
      const entry = this.#entries[at] as number;
      if (entry < 0 || (this.#times[at] as number) > end) return;
      visit(entry);
    }
  }

  firstReturn(): number {
    let at = this.#next[front] as number;
    while (at !== front && (this.#entries[at] as number) >= 0) at = this.#next[at] as number;
    return at === front ? Number.POSITIVE_INFINITY : (this.#times[at] as number);
  }

  lift(operation: number): void {
    this.#unlink(this.#invocation[operation] as number);
    const returned = this.#return[operation] as number;
    if (returned !== front) this.#unlink(returned);
  }

  putBack(operation: number): void {
    const returned = this.#return[operation] as number;
    if (returned !== front) this.#link(returned);
    this.#link(this.#invocation[operation] as number);
  }

  #unlink(at: number): void {
    const next = this.#next[at] as number;
    const previous = this.#previous[at] as number;
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  #link(at: number): void {
    this.#next[this.#previous[at] as number] = at;
    this.#previous[this.#next[at] as number] = at;
  }
}
