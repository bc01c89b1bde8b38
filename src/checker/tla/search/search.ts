import { present } from "../../../base/assert.ts";
import { checksOf, type Checks, type Named } from "./checks.ts";
import type { Configuration } from "../parse/configuration.ts";
import { TlaError } from "../values/fault.ts";
import { FoundStates } from "./found-states.ts";
import { Possibilities } from "./possibilities.ts";
import type { Moment } from "../session.ts";
import type { SharedStates } from "./shared-states.ts";
import type { StateGraph } from "./state-graph.ts";
import { StepLog } from "./step-log.ts";
import type { Specification, State } from "../specification.ts";
import { Verdicts } from "./verdicts.ts";

export type Violation =
  | { readonly kind: "invariant" | "property"; readonly name: string; readonly trace: readonly State[] }
  | { readonly kind: "postcondition" | "impossible"; readonly name: string; readonly trace: readonly State[] }
  | { readonly kind: "deadlock"; readonly trace: readonly State[] }
  /** After the last state of the trace, the behaviour goes on with the state at `back`, and so for ever. */
  | { readonly kind: "liveness"; readonly name: string; readonly trace: readonly State[]; readonly back: number }
  | { readonly kind: "error"; readonly error: TlaError; readonly trace: readonly State[] };

/** The progress of a search, counted as TLC does. */
export interface ModelProgress {
  /** The number of states found, including duplicates. */
  readonly generated: number;
  readonly distinct: number;
  /** The length of the longest shortest path, including the initial state. */
  readonly depth: number;
  /** The number of states that are found but not yet explored. */
  readonly waiting: number;
}

/** Watches a search. All that is evaluated between two calls of `expands` belongs to the expansion of that state. */
export interface SearchObserver {
  expands(state: State, level: number): void;
  /** Reports a state that satisfies the constraints, before its invariants are checked. */
  finds(before: State | undefined, after: State): void;
  /** Reports that nothing is evaluated for the expanded state any more. */
  ends(): void;
}

/** Explores all reachable states breadth first, level by level, so that a counterexample has the minimum length. */
export class Search {
  readonly checks: Checks;
  readonly possibilities: Possibilities;
  readonly #specification: Specification;
  readonly #configuration: Configuration;
  readonly #states: FoundStates;
  readonly #steps: StepLog | undefined;
  readonly #constraints: readonly Verdicts[];
  readonly #invariants: readonly { readonly name: string; readonly verdicts: Verdicts }[];
  /** If all `parts` are true, so is the property. They read fewer variables than the whole. */
  readonly #properties: readonly (Named & { readonly parts: readonly Verdicts[] })[];
  #generated = 0;
  #ownDistinct = 0;
  #depth = 0;
  /** The states of the current level. `#index` is that of the next one to explore. */
  #level: Int32Array | readonly number[] = [];
  #index = 0;
  #next: number[] = [];
  readonly #before: Int32Array;
  readonly #after: Int32Array;
  #inHand: State | undefined;
  #origin: State | undefined;
  /** TLC evaluates temporal formulas for a state when it has expanded it, and specifications rely on that. */
  readonly #moments: Moment[] | undefined;
  observer: SearchObserver | undefined;

  /** The search records its steps if a temporal property needs them. With `liveness`, all of these do. */
  constructor(specification: Specification, configuration: Configuration, liveness = false) {
    this.#specification = specification;
    this.#configuration = configuration;
    this.checks = checksOf(specification, configuration);
    this.possibilities = new Possibilities(specification, configuration.possibilities);
    this.#states = new FoundStates(specification, configuration);
    this.#constraints = configuration.constraints.map((name) => new Verdicts(specification, name, "state"));
    this.#invariants = this.checks.invariants.map(({ name, definition }) => ({
      name,
      verdicts: new Verdicts(specification, definition, "state"),
    }));
    this.#properties = this.checks.steps.map((property) => ({
      ...property,
      parts: specification
        .conjunctsOfStep(property.definition)
        .map((part) => new Verdicts(specification, part, "step")),
    }));
    this.#before = new Int32Array(specification.variables.length);
    this.#after = new Int32Array(specification.variables.length);
    const { temporal, assumed } = this.checks;
    if (temporal.some(({ isLiveness }) => liveness || !isLiveness)) {
      this.#steps = new StepLog(specification.variables.length, this.#states.isReduced);
      if ([...temporal, ...assumed].some(({ name }) => specification.uses(name, "TLCGet"))) this.#moments = [];
    }
    specification.session.statistics = () => {
      const { generated, distinct, waiting, depth } = this.progress();
      return { generated, distinct, queue: waiting, diameter: Math.max(depth, 1) };
    };
  }

  /** Whether `graph` is available at the end. */
  get hasGraph(): boolean {
    return this.#steps !== undefined;
  }

  /** The number of states of this level and the next one that are not yet explored. */
  get waiting(): number {
    return this.#level.length - this.#index + this.#next.length;
  }

  progress(): ModelProgress {
    // If a search ends early, it has found states one level beyond those that it explored.
    const depth = this.#depth + Math.sign(this.#next.length);
    return { generated: this.#generated, distinct: this.#ownDistinct, depth, waiting: this.waiting };
  }

  /** Finds the initial states. `descend` then starts the first level. */
  begin(): Violation | undefined {
    const { init } = this.checks;
    if (init === undefined) return undefined;
    return this.#guarded(-1, () => {
      this.#see(0);
      for (const state of this.#specification.initialStates(init)) {
        this.#generated += 1;
        this.#states.numbers(state, undefined, this.#before, this.#after);
        const violation = this.#found(state, undefined, -1);
        if (violation !== undefined) return violation;
      }
      if (this.#ownDistinct > 0) return undefined;
      const reason = this.#generated === 0 ? "" : " that satisfies the constraints";
      throw new TlaError(`the specification has no initial state${reason}`, this.#specification.locationOf(init));
    });
  }

  /** Whether all states of the level are explored. */
  get levelDone(): boolean {
    return this.#index >= this.#level.length;
  }

  /** Starts the next level. */
  descend(): void {
    this.#level = this.#next;
    this.#next = [];
    this.#index = 0;
    if (this.#level.length > 0) this.#depth += 1;
  }

  /** Sets the level of the state that unprimed variables refer to in the next evaluations. */
  #see(level: number): void {
    this.#specification.session.level = level;
  }

  /**
   * Shares the found states with `count` searches at the same point. This search continues with every `count`-th state.
   */
  share(states: SharedStates, index: number, count: number): void {
    this.#states.share(states);
    this.#next = this.#next.filter((_, position) => position % count === index);
    if (index === 0) return;
    this.#generated = 0;
    this.#ownDistinct = 0;
  }

  /** Explores up to `count` states of the current level. */
  expand(count: number): Violation | undefined {
    const end = Math.min(this.#level.length, this.#index + count);
    while (this.#index < end) {
      const violation = this.#expandOne(this.#level[this.#index++]!);
      this.#moments?.push(this.#specification.session.moment());
      this.observer?.ends();
      if (violation !== undefined || this.#specification.session.exit) return violation;
    }
    return undefined;
  }

  #expandOne(index: number): Violation | undefined {
    const { next } = this.checks;
    this.#states.read(index, this.#before);
    // Every state may repeat for ever.
    this.#steps?.add(index, index, this.#before);
    if (next === undefined) return undefined;
    return this.#guarded(index, () => {
      const state = this.#states.stateOf(this.#before, this.#origin!);
      this.#see(this.#depth);
      this.observer?.expands(state, this.#depth);
      const successors = this.#specification.successors(state, next);
      if (successors.length === 0 && this.#configuration.checkDeadlock)
        return { kind: "deadlock", trace: this.#trace(index) };
      for (const successor of successors) {
        this.#generated += 1;
        this.#states.numbers(successor, state, this.#before, this.#after);
        const violation = this.#found(successor, state, index) ?? this.#stepViolation(state, successor, index);
        if (violation !== undefined) return violation;
      }
      return undefined;
    });
  }

  /**
   * Returns all states with the steps between them. States that were not explored only repeat. With `isEarly`, the
   * search may still explore them, and they have no steps.
   */
  graph(isEarly = false): StateGraph {
    const steps = present(this.#steps, "a search for liveness records its steps");
    const { targets, sources } = steps;
    const { size } = this.#states;
    const firstToRepeat = isEarly ? size : steps.starts.length - 1;
    for (let index = firstToRepeat; index < size; index++) {
      this.#states.read(index, this.#before);
      steps.add(index, index, this.#before);
    }
    const starts = Array.from({ length: size + 1 }, (_, index) => steps.starts[index] ?? targets.length);
    const initial: number[] = [];
    while (initial.length < size && this.#states.parentOf(initial.length) < 0) initial.push(initial.length);
    const endOf = (step: number): State =>
      steps.readEnd(step, this.#after)
        ? this.#states.stateOf(this.#after, this.#origin!)
        : this.#stateAt(targets[step]!);
    const levels = new Int32Array(size);
    for (let index = 0; index < size; index++) levels[index] = (levels[this.#states.parentOf(index)] ?? 0) + 1;
    const moments = this.#moments ?? [];
    return {
      size,
      initial,
      starts,
      targets,
      sources,
      levels,
      moments,
      stateAt: (index) => this.#stateAt(index),
      endOf,
    };
  }

  /** Returns the states at `indexes`. With VIEW or SYMMETRY, each is replaced by one that follows the one before. */
  pathThrough(indexes: readonly number[]): State[] {
    const { next } = this.checks;
    const path: State[] = [];
    for (const index of indexes) {
      const before = this.#states.isReduced ? path.at(-1) : undefined;
      this.#see(path.length);
      const successors = before === undefined || next === undefined ? [] : this.#specification.successors(before, next);
      this.#see(path.length + 1);
      const fitting = successors.find((state) => {
        this.#states.numbers(state, undefined, this.#before, this.#after);
        return this.#states.find(this.#after, state) === index;
      });
      path.push(fitting ?? this.#stateAt(index));
    }
    return path;
  }

  #stateAt(index: number): State {
    this.#states.read(index, this.#before);
    return this.#states.stateOf(this.#before, this.#origin!);
  }

  #guarded(from: number, run: () => Violation | undefined): Violation | undefined {
    this.#inHand = undefined;
    try {
      return run();
    } catch (error) {
      if (!(error instanceof TlaError)) throw error;
      const last = this.#inHand === undefined ? [] : [this.#inHand];
      return { kind: "error", error, trace: [...this.#trace(from), ...last] };
    }
  }

  #stepViolation(before: State, after: State, index: number): Violation | undefined {
    this.#see(this.#depth);
    for (const { name, definition, parts } of this.#properties) {
      this.#inHand = after;
      if (parts.length > 0 && this.#allHold(parts, before, after)) continue;
      if (!this.#specification.holdsAction(definition, before, after))
        return { kind: "property", name, trace: [...this.#trace(index), after] };
    }
    return undefined;
  }

  /** Returns whether all parts hold. An error counts as false, because the whole property may evaluate without it. */
  #allHold(parts: readonly Verdicts[], before: State, after: State): boolean {
    try {
      for (const part of parts) if (!part.holds(before, this.#before, after, this.#after)) return false;
      return true;
    } catch (error) {
      if (error instanceof TlaError) return false;
      throw error;
    }
  }

  /**
   * Adds a state if it is new and satisfies the constraints. As in TLC, a state outside the constraints is checked but
   * not explored.
   */
  #found(state: State, before: State | undefined, parent: number): Violation | undefined {
    const states = this.#states;
    const after = this.#after;
    this.#origin ??= state;
    this.#inHand = state;
    const isAllowed = this.#isAllowed(state, before);
    if (isAllowed) this.possibilities.count(before, state, this.#depth + 1);
    if (isAllowed) this.observer?.finds(before, state);
    this.#see(this.#depth + 1);
    const known = isAllowed ? states.find(after, state) : -1;
    if (known >= 0) {
      if (before !== undefined) this.#steps?.add(parent, known, after);
      return undefined;
    }
    if (isAllowed && states.add(after, parent)) {
      this.#ownDistinct += 1;
      this.#next.push(states.size - 1);
      if (before !== undefined) this.#steps?.add(parent, states.size - 1, after);
    }
    const broken = this.#violated(state, before);
    if (broken === undefined) return undefined;
    return { ...broken, trace: [...this.#trace(parent), state] };
  }

  #isAllowed(state: State, before: State | undefined): boolean {
    this.#see(this.#depth + 1);
    for (const constraint of this.#constraints) if (!constraint.holds(state, this.#after)) return false;
    if (before === undefined) return true;
    this.#see(this.#depth);
    return this.#configuration.actionConstraints.every((name) => this.#specification.holdsAction(name, before, state));
  }

  /**
   * Checks the invariants. One that reads only variables is evaluated only if one of them has changed since the
   * previous state.
   */
  #violated(
    state: State,
    before: State | undefined,
  ): { readonly kind: "invariant" | "property"; readonly name: string } | undefined {
    for (const { name, verdicts } of this.#invariants) {
      if (before !== undefined && verdicts.isPure && this.#areUnchanged(verdicts.reads)) continue;
      if (!verdicts.holds(state, this.#after)) return { kind: "invariant", name };
    }
    if (before !== undefined) return undefined;
    const initial = this.checks.initials.find(({ definition }) => !this.#specification.holds(definition, state));
    return initial === undefined ? undefined : { kind: "property", name: initial.name };
  }

  #areUnchanged(indexes: readonly number[]): boolean {
    for (const index of indexes) if (this.#after[index] !== this.#before[index]) return false;
    return true;
  }

  #trace(index: number): State[] {
    const trace: State[] = [];
    const numbers = new Int32Array(this.#before.length);
    for (let at = index; at >= 0; at = this.#states.parentOf(at)) {
      this.#states.read(at, numbers);
      trace.unshift(this.#states.stateOf(numbers, this.#origin!));
    }
    return trace;
  }
}
