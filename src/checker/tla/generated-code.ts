import type { Pointwise } from "./compile/pointwise.ts";
import type { Operator } from "./compile/scope.ts";
import type { Generated, Use } from "./generate/context.ts";
import { Program } from "./generate/program.ts";
import type { Loaded } from "./load.ts";
import { State } from "./search/state.ts";
import { useTextOrder } from "./values/equality.ts";
import type { Value } from "./values/value-kinds.ts";

/**
 * The definitions of a specification as generated code; see `Program`. Where a result is false or undefined, the caller
 * must ask the `Specification`.
 */
export class GeneratedCode {
  readonly #loaded: Loaded;
  readonly #readSet: (definition: string) => ReadonlySet<string>;
  readonly #steps: Program;
  readonly #invariants: Program;

  constructor(loaded: Loaded, readSet: (definition: string) => ReadonlySet<string>) {
    const { registers, variables } = loaded.compilation;
    this.#loaded = loaded;
    this.#readSet = readSet;
    this.#steps = new Program(registers, variables.length);
    this.#invariants = new Program(registers, variables.length, true);
  }

  /**
   * Returns a function that finds the next state of an action, if there is exactly one. If it is certain that there is
   * none, the function returns `none`.
   */
  step<None = never>(
    action: string,
    arity: number,
    none?: None,
  ): (state: State, args: readonly Value[]) => State | None | undefined {
    const code = this.#linked(this.#steps, this.#loaded.find(action, arity), "action");
    return (state, args) => {
      const run = code();
      const values = run === undefined ? undefined : this.#steps.successor(run, args, state.values);
      return values === false ? none : values && new State(state.table, values);
    };
  }

  /** Returns a function that confirms a predicate on states. */
  invariant(definition: string): (state: State) => boolean {
    const code = this.#linked(this.#invariants, this.#loaded.find(definition, 0), "value");
    const { variables } = this.#loaded.compilation;
    const indexes = [...this.#readSet(definition)].map((name) => variables.indexOf(name));
    let holds: ((values: readonly Value[]) => boolean) | undefined;
    return (state) => {
      const run = code();
      return run !== undefined && (holds ??= this.#invariants.predicate(run, indexes))(state.values);
    };
  }

  /** Returns a function that confirms a predicate over two states, or the body of a predicate for some elements. */
  law(invariant: string | Pointwise): (elements: readonly Value[], state: State, after?: State) => boolean {
    const code = this.#linked(
      this.#steps,
      typeof invariant === "string" ? this.#loaded.step(invariant) : invariant.operator,
      "value",
    );
    return (elements, state, after) => {
      const run = code();
      return run !== undefined && this.#steps.evaluate(run, elements, state.values, after?.values) === true;
    };
  }

  /**
   * Generated code evaluates in another order and keeps results, so it is not used once an operator has had an effect.
   * Nor does it make the further checks that TLC makes in models.
   */
  #linked(program: Program, operator: Operator, use: Use): () => Generated | undefined {
    const { session, textOrder } = this.#loaded;
    let code: Generated | undefined;
    return () => {
      if (session.effects > 0 || textOrder !== undefined || operator.home.frame !== null) return undefined;
      useTextOrder(undefined);
      return (code ??= program.link(operator, use));
    };
  }
}
