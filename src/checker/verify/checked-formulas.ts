import type { GeneratedCode } from "../tla/generated-code.ts";
import type { Specification, State } from "../tla/specification.ts";
import type { Value } from "../tla/values/values.ts";
import type { InvariantByElement } from "./invariant-by-element.ts";
import type { InvariantRules } from "./invariants.ts";

export type Confirmations = Pick<GeneratedCode, "step" | "invariant" | "law">;

/** Stands in for generated code and confirms nothing, so that the interpreter decides every step and invariant. */
const noGeneratedCode: Confirmations = {
  step: () => () => undefined,
  invariant: () => () => false,
  law: () => () => false,
};

const none: readonly Value[] = [];

/** All checks with one specification share the code that is generated for a definition. */
export function remembered<T>(make: (definition: string) => T): (definition: string) => T {
  const known = new Map<string, T>();
  return (definition) => known.get(definition) ?? (known.set(definition, make(definition)).get(definition) as T);
}

/** Evaluates invariants and properties. Generated code confirms what it can, and the interpreter decides the rest. */
export class CheckedFormulas implements InvariantRules {
  readonly generated: Confirmations;
  readonly #specification: Specification;
  readonly #invariant = remembered((name) => this.generated.invariant(name));
  readonly #property = remembered((name) => this.generated.law(name));
  readonly pointwise = remembered((name) => this.#invariantByElement(name));

  /** With `interpret`, no code is generated. */
  constructor(specification: Specification, interpret: boolean) {
    this.#specification = specification;
    this.generated = interpret ? noGeneratedCode : specification.generated();
  }

  get variables(): readonly string[] {
    return this.#specification.variables;
  }

  holds(invariant: string, state: State): boolean {
    return this.#invariant(invariant)(state) || this.#specification.holds(invariant, state);
  }

  holdsAction(property: string, before: State, after: State): boolean {
    return this.#property(property)(none, before, after) || this.#specification.holdsAction(property, before, after);
  }

  readSet(definition: string): Iterable<string> {
    return this.#specification.readSet(definition);
  }

  conjunctsOfStep(property: string): readonly string[] {
    return this.#specification.conjunctsOfStep(property);
  }

  #invariantByElement(definition: string): InvariantByElement | undefined {
    const invariant = this.#specification.pointwise(definition);
    if (invariant === undefined) return undefined;
    const generated = this.generated.law(invariant);
    return {
      ...invariant,
      holds: (elements, state, after) =>
        generated(elements, state, after) || this.#specification.holdsOf(invariant, elements, state, after),
    };
  }
}
