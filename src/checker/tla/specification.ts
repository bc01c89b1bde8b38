import { ActionCodes, frameFor, type CompiledAction } from "./compile/action-code.ts";
import { type Branch, branchesIn } from "./compile/branch-trail.ts";
import { type Footprint, footprintOf } from "./footprint.ts";
import { operatorCode } from "./compile/compile-operator.ts";
import { truth } from "./compile/compile.ts";
import { type DataUse, dataUseOf } from "./compile/data-use.ts";
import { GeneratedCode } from "./generated-code.ts";
import { mentions } from "./compile/mentions.ts";
import { usesName } from "./compile/reach.ts";
import { isTemporal, temporal, type Temporal } from "./compile/temporal.ts";
import { useTextOrder } from "./values/equality.ts";
import { Fault, located, textAt, TlaError, type SourceLocation } from "./values/fault.ts";
import { conjunctsOfStep, split } from "./compile/formula.ts";
import { loadModules, type Loaded, type SpecificationInput } from "./load.ts";
import { Labels, type StepName } from "./compile/labels.ts";
import { NamedActions } from "./named-actions.ts";
import { newFrame, cells, type Frame } from "./compile/registers.ts";
import { pointwise, type Pointwise } from "./compile/pointwise.ts";
import type { CompiledOperator, Dependencies, Operator } from "./compile/scope.ts";
import type { Session } from "./session.ts";
import { State, VariableTable } from "./search/state.ts";
import type { Value } from "./values/value-kinds.ts";
import { printShort } from "./values/value-print.ts";
import { Watch, type Failure } from "./compile/watch.ts";

export type { SpecificationInput } from "./load.ts";
export { State } from "./search/state.ts";
export { TlaError } from "./values/fault.ts";
export type { SyntaxNode, SyntaxParser } from "./parse/syntax.ts";

/** The reasons why an action has no next state. */
export interface Explanation {
  /** True if the action has a next state after all. */
  readonly enabled: boolean;
  /** The number of branches that ended at a false conjunct. */
  readonly tried: number;
  /** The false conjuncts, the deepest first. */
  readonly failures: readonly Failure[];
  /** The error, if a branch ended in one. */
  readonly error: TlaError | undefined;
}

/** What is known about the state after a step. */
export interface Outcome {
  /** Values by the index of their variable. The search only tests them, so `x' \in Nat` needs no enumeration. */
  readonly values?: readonly (Value | undefined)[];
  /** Values as a line has written them. Of a large set, the search tries only the elements that they fit. */
  readonly logged?: readonly (Value | undefined)[];
  readonly accepts?: (after: State) => boolean;
}

/** Loads the modules and resolves all names in the root module and those that it extends. Throws `TlaError`. */
export function loadSpecification(input: SpecificationInput): Specification {
  return new Specification(loadModules(input));
}

/** The names of the parts of a temporal formula. */
export interface Formula {
  readonly initial: readonly string[];
  readonly always: readonly string[];
  /** `[A]_v` for each `[][A]_v`. */
  readonly steps: readonly string[];
  /** A for each `[][A]_v`. */
  readonly actions: readonly string[];
  /** Fairness, and other formulas that no finite behaviour can violate. */
  readonly liveness: readonly TemporalPart[];
  /** All other conjuncts. */
  readonly others: readonly TemporalPart[];
}

/** A conjunct of a formula, for `Specification.temporal`. */
export interface TemporalPart {
  readonly name: string;
  readonly text: string;
  readonly at: SourceLocation;
}

/** A loaded specification that can be evaluated. */
export class Specification {
  readonly variables: readonly string[];
  readonly #loaded: Loaded;
  readonly #table: VariableTable;
  readonly #actions: ActionCodes;
  readonly #labelled = new Map<string, { readonly labels: Labels; readonly compiled: CompiledAction }>();
  readonly #trail: SourceLocation[] = [];
  readonly #trailed = new Map<string, CompiledAction>();
  readonly #codes = new Map<string, CompiledOperator>();
  readonly #stepCodes = new Map<string, CompiledOperator>();
  readonly #formulas = new Map<string, Formula>();
  readonly #noValues: readonly (Value | undefined)[];
  #emit: () => boolean = () => false;

  constructor(loaded: Loaded) {
    this.#loaded = loaded;
    this.variables = loaded.compilation.variables;
    this.#table = new VariableTable(this.variables);
    this.#noValues = cells(this.variables.length);
    this.#actions = new ActionCodes(loaded, () => this.#emit());
  }

  /** What this evaluator accepts in the modules, and TLC does not. */
  get warnings(): readonly TlaError[] {
    return this.#loaded.warnings;
  }

  /** The names to which the configuration gives a value, and that no module has. */
  get unusedValues(): readonly string[] {
    return this.#loaded.unusedValues;
  }

  /** The state of TLC's own operators. */
  get session(): Session {
    return this.#loaded.session;
  }

  /** Evaluates a definition. `state` is needed if it reads variables, `after` if it reads next values. */
  evaluate(definition: string, args: readonly Value[] = [], state?: State, after?: State): Value {
    const { body, layout } = this.#codeOf(definition, args.length);
    const frame: Frame = newFrame(layout.size);
    for (let i = 0; i < args.length; i++) frame[i + 1] = args[i];
    return this.#inStates(state, after, () => body(frame));
  }

  /** Whether a state predicate is true. */
  holds(definition: string, state: State): boolean {
    return this.#truth(definition, this.evaluate(definition, [], state));
  }

  /** Whether a predicate over two states is true. For a property `[][A]_v`, it tests `[A]_v`. */
  holdsAction(definition: string, before: State, after: State): boolean {
    let code = this.#stepCodes.get(definition);
    if (code === undefined) this.#stepCodes.set(definition, (code = operatorCode(this.#loaded.step(definition))));
    const { body, layout } = code;
    return this.#truth(
      definition,
      this.#inStates(before, after, () => body(newFrame(layout.size))),
    );
  }

  /** Returns up to `most` initial states. A state that satisfies `definition` in several ways occurs several times. */
  initialStates(
    definition: string,
    most = Number.POSITIVE_INFINITY,
    outcome?: Omit<Outcome, "values">,
  ): readonly State[] {
    const action = this.#actions.get(definition, 0, "state");
    const { registers } = this.#loaded.compilation;
    const states: State[] = [];
    const values = cells<Value | undefined>(this.variables.length);
    this.#inStates(undefined, undefined, () => {
      registers.now = values;
      registers.next = cells<Value | undefined>(values.length);
      registers.stable = false;
      registers.logged = outcome?.logged && { cells: values, values: outcome.logged };
      this.#emit = () => {
        const state = this.#stateOf(values, definition, "");
        if (outcome?.accepts?.(state) !== false) states.push(state);
        return states.length >= most;
      };
      return action.run(newFrame(action.layout.size));
    });
    return states;
  }

  /**
   * Returns up to `most` states to which `action` with `args` may lead from `state`. A state may occur more than once.
   */
  successors(
    state: State,
    action: string,
    args: readonly Value[] = [],
    most = Number.POSITIVE_INFINITY,
    outcome?: Outcome,
  ): readonly State[] {
    return this.#search(state, this.#actions.get(action, args.length, "next"), action, args, most, outcome);
  }

  /** Returns the actions that the next-state relation `relation` calls. */
  namedActions(relation: string): NamedActions {
    return new NamedActions(this.#loaded, relation);
  }

  /** Whether `action` leads from `before` to `after`. Variables that the specification assigns need no search. */
  isStep(before: State, after: State, action: string, args: readonly Value[] = []): boolean {
    const compiled = this.#actions.get(action, args.length, "next");
    return this.#inStates(before, after, () => {
      const { registers } = this.#loaded.compilation;
      registers.logged = { cells: registers.next, values: after.values };
      this.#emit = () => true;
      return compiled.run(frameFor(compiled, args));
    });
  }

  /** Returns the places of the branches by which `action` leads from `before` to `after`, in any of `most` ways. */
  branchesOfStep(before: State, after: State, action: string, args: readonly Value[], most: number): SourceLocation[] {
    const trail = this.#trail;
    let compiled = this.#trailed.get(action);
    if (compiled === undefined)
      this.#trailed.set(action, (compiled = this.#actions.compile(action, args.length, "next", { trail })));
    const { compilation } = this.#loaded;
    const taken: SourceLocation[] = [];
    let ways = 0;
    try {
      this.#inStates(before, after, () => {
        compilation.registers.logged = { cells: compilation.registers.next, values: after.values };
        compilation.trail = trail;
        this.#emit = () => {
          for (const place of trail) taken.push(place);
          return ++ways >= most;
        };
        return compiled.run(frameFor(compiled, args));
      });
    } finally {
      compilation.trail = undefined;
      trail.length = 0;
    }
    return taken;
  }

  /** Returns the branches in a definition and in those that it uses. Constants are computed once, and have none. */
  branches(definition: string): readonly Branch[] {
    const isConstant = ({ definition: { parameters, body }, home }: Operator): boolean =>
      parameters.length === 0 && !mentions(body, home, "state");
    const operators = new Set([this.#loaded.find(definition)]);
    for (const operator of operators) {
      operatorCode(operator);
      // The branches of a local definition are in the text around it.
      for (const other of operator.dependencies.operators)
        if (other.home.frame !== null || !isConstant(other)) operators.add(other);
    }
    return [...operators].filter(({ home }) => home.frame === null).flatMap(branchesIn);
  }

  footprint(definition: string): Footprint<number> {
    return footprintOf(this.#loaded.find(definition));
  }

  /** Returns which of the actions in `action` leads from `before` to `after`, or undefined if none does. */
  nameStep(before: State, after: State, action: string): StepName | undefined {
    let known = this.#labelled.get(action);
    if (known === undefined) {
      const labels = new Labels();
      this.#labelled.set(action, (known = { labels, compiled: this.#actions.compile(action, 0, "next", { labels }) }));
    }
    const { labels, compiled } = known;
    const fallback = this.locationOf(action) ?? this.#loaded.at;
    let name: StepName | undefined;
    this.#emit = () => {
      name = labels.current ?? { name: undefined, args: [], at: labels.location ?? fallback };
      return true;
    };
    this.#inStates(before, after, () => compiled.run(frameFor(compiled, [])));
    labels.current = undefined;
    labels.location = undefined;
    return name;
  }

  /** Runs `action` again and reports the conjunct at which each branch ended. For `isThorough`, see `Watch`. */
  explain(
    state: State,
    action: string,
    args: readonly Value[] = [],
    { isThorough = false, ...outcome }: Outcome & { readonly isThorough?: boolean } = {},
  ): Explanation {
    const watch = new Watch(isThorough);
    const compiled = this.#actions.compile(action, args.length, "next", { watch });
    let states: readonly State[] = [];
    let error: TlaError | undefined;
    try {
      states = this.#search(state, compiled, action, args, Number.POSITIVE_INFINITY, outcome);
    } catch (thrown) {
      if (!(thrown instanceof TlaError)) throw thrown;
      error = thrown;
    }
    return { enabled: states.length > 0, tried: watch.tried, failures: watch.report(), error };
  }

  /** Returns where a definition that has been used stands in the text. */
  locationOf(definition: string): SourceLocation | undefined {
    return this.#loaded.operators.get(definition)?.definition.at;
  }

  arityOf(definition: string): number {
    return this.#loaded.find(definition).definition.parameters.length;
  }

  /** Returns the variables that a definition reads, directly or through other definitions. */
  readSet(definition: string): ReadonlySet<string> {
    const found = new Set<string>();
    for (const { variables } of this.#reachable(definition)) for (const name of variables) found.add(name);
    return found;
  }

  /** Whether `definition` uses the definition or built-in operator `other` in any way. */
  uses(definition: string, other: string): boolean {
    return usesName(this.#loaded.find(definition), other);
  }

  /** Says how these definitions use the data of JSON files. */
  dataUse(definitions: readonly string[]): DataUse {
    return dataUseOf(definitions.map((name) => this.#loaded.find(name)));
  }

  /** Whether a definition refers to the next state. */
  isAction(definition: string): boolean {
    const {
      definition: { body, parameters },
      home,
    } = this.#loaded.find(definition);
    return mentions(body, home, "next", new Set(parameters.map(({ name }) => name)));
  }

  /** Whether there is a definition with this name and this number of parameters. */
  defines(name: string, arity = 0): boolean {
    try {
      this.#loaded.find(name, arity);
      return true;
    } catch (error) {
      if (error instanceof TlaError) return false;
      throw error;
    }
  }

  /** Returns an error for each part of a definition, or of those that it uses, that cannot be evaluated. */
  refusals(definition: string): readonly TlaError[] {
    return this.#reachable(definition).flatMap(({ refusals }) =>
      refusals.map(({ what, at }) => new TlaError(`${what} is not supported`, at)),
    );
  }

  /** Returns the first ASSUME that is false, as an error with its source location. */
  violatedAssumption(): TlaError | undefined {
    for (const { operator, at } of this.#loaded.assumptions) {
      const { body, layout } = operatorCode(operator);
      const value = this.#inStates(undefined, undefined, () => body(newFrame(layout.size)));
      if (value !== true) return new TlaError("the assumption is false", at);
    }
    return undefined;
  }

  /** Splits a temporal formula at its conjunctions. The parts get names that can be used like those of definitions. */
  formula(definition: string): Formula {
    let formula = this.#formulas.get(definition);
    if (formula !== undefined) return formula;
    const parts = split(this.#loaded.find(definition, 0), (operator) => this.#constant(operator));
    const register = (kind: string, operators: readonly Operator[]): string[] =>
      operators.map((operator, index) => this.#loaded.register(`${definition} ${kind} ${index + 1}`, operator));
    const withTexts = (kind: string, operators: readonly Operator[]): TemporalPart[] =>
      register(kind, operators).map((name, index) => {
        const { at } = operators[index]!.definition;
        return { name, text: textAt(at), at };
      });
    formula = {
      initial: register("initial", parts.initial),
      always: register("always", parts.always),
      steps: register("step", parts.steps),
      actions: register("action", parts.actions),
      liveness: withTexts("liveness", parts.liveness),
      others: withTexts("other", parts.others),
    };
    this.#formulas.set(definition, formula);
    return formula;
  }

  /** Converts a temporal formula. Its predicates get names. Throws if it cannot be checked. */
  temporal(definition: string): Temporal {
    let count = 0;
    return temporal(this.#loaded.find(definition, 0), {
      register: (operator) => {
        const name = this.#loaded.register(`${definition} predicate ${++count}`, operator);
        const [refusal] = this.refusals(name);
        if (refusal !== undefined) throw refusal;
        return name;
      },
      constants: (operator) => this.#constant(operator),
    });
  }

  /**
   * Splits `[A]_v` into predicates over two states that together imply it, and returns their names. The list is empty
   * for other definitions.
   */
  conjunctsOfStep(definition: string): readonly string[] {
    return conjunctsOfStep(this.#loaded.step(definition)).map((operator, index) =>
      this.#loaded.register(`${definition} conjunct ${index + 1}`, operator),
    );
  }

  /** Analyses a predicate over all elements of a constant set. Returns undefined for other predicates. */
  pointwise(definition: string): Pointwise | undefined {
    return pointwise(this.#loaded.step(definition));
  }

  /** Evaluates such a predicate for the given elements only. */
  holdsOf(invariant: Pointwise, elements: readonly Value[], state: State, after?: State): boolean {
    const { body, layout } = operatorCode(invariant.operator);
    const frame = newFrame(layout.size);
    for (let i = 0; i < elements.length; i++) frame[i + 1] = elements[i];
    return this.#inStates(state, after, () => truth(body(frame), invariant.operator.definition.at));
  }

  /** Returns fast evaluations of definitions, for the check of a long trace. */
  generated(): GeneratedCode {
    return new GeneratedCode(this.#loaded, (definition) => this.readSet(definition));
  }

  /** Makes a state. `values` must contain every variable. */
  state(values: ReadonlyMap<string, Value>): State {
    return new State(
      this.#table,
      this.variables.map((name) => {
        const value = values.get(name);
        if (value === undefined) throw new TlaError(`the state has no value for ${name}`, undefined);
        return value;
      }),
    );
  }

  /** Returns the value of an expression, or undefined if it depends on the state or on the search. */
  #constant(operator: Operator): Value | undefined {
    const { definition, home } = operator;
    if (isTemporal(definition.body, home) || mentions(definition.body, home, "state")) return undefined;
    if (usesName(operator, "TLCGet")) return undefined;
    const { body, layout } = operatorCode(operator);
    return this.#inStates(undefined, undefined, () => body(newFrame(layout.size)));
  }

  #codeOf(definition: string, arity: number): CompiledOperator {
    if (arity > 0) return operatorCode(this.#loaded.find(definition, arity));
    let code = this.#codes.get(definition);
    if (code === undefined) this.#codes.set(definition, (code = operatorCode(this.#loaded.find(definition, 0))));
    return code;
  }

  #search(
    state: State,
    compiled: CompiledAction,
    action: string,
    args: readonly Value[],
    most: number,
    outcome: Outcome | undefined,
  ): readonly State[] {
    const states: State[] = [];
    const { registers } = this.#loaded.compilation;
    this.#inStates(state, undefined, () => {
      registers.next = outcome?.values?.slice() ?? cells<Value | undefined>(this.variables.length);
      registers.logged = outcome?.logged && { cells: registers.next, values: outcome.logged };
      this.#emit = () => {
        const after = this.#stateOf(registers.next, action, "'");
        if (outcome?.accepts?.(after) !== false) states.push(after);
        return states.length >= most;
      };
      return compiled.run(frameFor(compiled, args));
    });
    return states;
  }

  #stateOf(values: readonly (Value | undefined)[], action: string, prime: string): State {
    let given = 0;
    while (given < this.variables.length && values[given] !== undefined) given += 1;
    const missing = this.variables[given];
    if (missing !== undefined)
      throw new TlaError(`${action} gives no value to ${missing}${prime}`, this.locationOf(action));
    return new State(this.#table, values.slice() as Value[]);
  }

  /** Runs `evaluate` with the registers set to these states, and clears them afterwards. */
  #inStates<T>(before: State | undefined, after: State | undefined, evaluate: () => T): T {
    const { registers } = this.#loaded.compilation;
    useTextOrder(this.#loaded.textOrder);
    // A search assigns only variables without a value, and has its own array for them.
    registers.now = (before?.values ?? this.#noValues) as Value[];
    registers.next = (after?.values ?? this.#noValues) as Value[];
    registers.logged = undefined;
    registers.stable = true;
    registers.primed = false;
    registers.elsewhere = false;
    try {
      return evaluate();
    } catch (error) {
      throw error instanceof Fault
        ? new TlaError(error.message, undefined)
        : error instanceof RangeError
          ? located(error, this.#loaded.at)
          : error;
    }
  }

  #truth(definition: string, value: Value): boolean {
    if (typeof value === "boolean") return value;
    throw new TlaError(`${definition} is ${printShort(value)}, not TRUE or FALSE`, this.locationOf(definition));
  }

  #reachable(definition: string): readonly Dependencies[] {
    const { parameters } = this.#loaded.find(definition).definition;
    const start = this.#loaded.find(definition, parameters.length);
    operatorCode(start);
    const seen = new Set<Operator>([start]);
    for (const operator of seen) for (const other of operator.dependencies.operators) seen.add(other);
    return [...seen].map((operator) => operator.dependencies);
  }
}
