/**
 * Virtual time. The task with the earliest time runs next; tasks with equal times run in the order in which they were
 * scheduled.
 */

/** A scheduled task. */
export interface Task {
  readonly atMs: number;
  readonly order: number;
  run: (() => void) | null;
}

/** A binary heap ordered by time and order of scheduling, so that a run depends only on its inputs. */
export class Scheduler {
  #nowMs = 0;
  #order = 0;
  #heap: Task[] = [];

  get nowMs(): number {
    return this.#nowMs;
  }

  /** Schedules `run` after `delayMs` of virtual time. */
  after(delayMs: number, run: () => void): Task {
    return this.at(this.#nowMs + Math.max(0, delayMs), run);
  }

  /** Schedules `run` at a time that is not in the past. */
  at(atMs: number, run: () => void): Task {
    const task: Task = { atMs, order: this.#order++, run };
    this.#push(task);
    return task;
  }

  /** Cancels a task. */
  cancel(task: Task): void {
    task.run = null;
  }

  /** Runs tasks until the time `untilMs`, or until `stop` returns true. */
  runUntil(untilMs: number, stop: () => boolean = () => false): void {
    for (;;) {
      const first = this.#heap[0];
      if (first === undefined || first.atMs > untilMs) break;
      this.#pop();
      this.#nowMs = first.atMs;
      if (first.run === null) continue;
      first.run();
      if (stop()) return;
    }
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }

  #push(task: Task): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(task);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const other = heap[parent] as Task;
      if (!isBefore(task, other)) break;
      heap[at] = other;
      at = parent;
    }
    heap[at] = task;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Task;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      const left = at * 2 + 1;
      if (left >= heap.length) break;
      const right = left + 1;
      const child = right < heap.length && isBefore(heap[right] as Task, heap[left] as Task) ? right : left;
      if (!isBefore(heap[child] as Task, last)) break;
      heap[at] = heap[child] as Task;
      at = child;
    }
    heap[at] = last;
  }
}

function isBefore(a: Task, b: Task): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
