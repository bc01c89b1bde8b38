import type { Value } from "../values/value-kinds.ts";

/**
 * The variables during evaluation. `now` and `next` are indexed by variable. An entry of `next` is undefined until the
 * action assigns the variable, and again after the search has undone that step.
 */
export class Registers {
  now: (Value | undefined)[] = [];
  next: (Value | undefined)[] = [];
  /** What a line has written about the variables that the search assigns in `cells`; see `logged-choice.ts`. */
  logged: { readonly cells: readonly unknown[]; readonly values: readonly (Value | undefined)[] } | undefined;
  /** False while `now` may change during an evaluation: under a prime, and during the search for initial states. */
  stable = true;
  /** True under a prime, where variables have their next values. */
  primed = false;
  /** True while `now` is not the state in which the action began. Values cached for that state must not be used. */
  elsewhere = false;
  /** Counts the reads of variables. If an evaluation does not change it, the value depends on no variable. */
  reads = 0;
  /**
   * Counts reads of values that may change later in the same evaluation. If it changes, the result must not be cached.
   */
  unstableReads = 0;
  /** Counts random numbers. As in TLC, a definition or an argument keeps the value that it has drawn. */
  draws = 0;
}

/** The states in which an expression is evaluated. */
export type States = Pick<Registers, "now" | "next" | "stable" | "primed" | "elsewhere">;

/** Returns the current states. A search changes them in place, so what is evaluated after it needs a copy. */
export function statesNow(registers: Registers, copy: boolean): States {
  const { now, next, stable, primed, elsewhere } = registers;
  if (!copy) return { now, next, stable, primed, elsewhere };
  return { now: stable ? now : now.slice(), next: next.slice(), stable, primed, elsewhere };
}

/** Runs `work` in these states. */
export function within<T>(registers: Registers, states: States, work: () => T): T {
  const before = statesNow(registers, false);
  enter(registers, states);
  try {
    return work();
  } finally {
    enter(registers, before);
  }
}

function enter(registers: Registers, { now, next, stable, primed, elsewhere }: States): void {
  registers.now = now;
  registers.next = next;
  registers.stable = stable;
  registers.primed = primed;
  registers.elsewhere = elsewhere;
}

/** The values of names bound inside an operator, by slot. Slot 0 is the frame of the operator around it. */
export type Frame = unknown[];

/** Makes an array of `size` elements. The engine stores it compactly, because the size is known from the start. */
export function cells<T>(size: number): T[] {
  // oxlint-disable-next-line unicorn/no-new-array
  return new Array<T>(size);
}

/** Makes a frame with `size` slots. */
export function newFrame(size: number): Frame {
  return cells<unknown>(size);
}

/** A compiled expression. */
export type Code = (frame: Frame) => Value;

/** An operator that is passed to another operator. */
export type Callable = (...args: Value[]) => Value;

/** An argument that is evaluated on first use, because TLA+ defines operators by substitution. */
export class Thunk {
  readonly #code: Code;
  readonly #frame: Frame;
  #value: Value | undefined;

  constructor(code: Code, frame: Frame) {
    this.#code = code;
    this.#frame = frame;
  }

  /** Whether the value has been computed. */
  get isKnown(): boolean {
    return this.#value !== undefined;
  }

  force(registers: Registers): Value {
    if (registers.elsewhere) return this.#code(this.#frame);
    if (this.#value !== undefined) return this.#value;
    const before = registers.unstableReads;
    const value = this.#code(this.#frame);
    if (registers.unstableReads === before) this.#value = value;
    return value;
  }
}

/** The number of slots in the frames of one operator, and the layout of the enclosing operator. */
export class FrameLayout {
  readonly parent: FrameLayout | null;
  size = 1;

  constructor(parent: FrameLayout | null) {
    this.parent = parent;
  }

  allocate(): number {
    return this.size++;
  }
}
