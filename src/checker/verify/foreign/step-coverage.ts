/** Counts what the steps of another system have exercised. */

import type { NamedAction, NamedActions } from "../../tla/named-actions.ts";
import type { Specification, State } from "../../tla/specification.ts";
import { equal, type Value } from "../../tla/values/values.ts";
import { variablesOf } from "../coverage.ts";
import type { Formulas } from "../invariants.ts";
import type { Exercised } from "../verdict.ts";
import { attempt } from "./attempt.ts";

/** If a line has several explanations, it counts for everything that one of them exercises. */
export class StepCoverage {
  readonly #specification: Specification;
  readonly #invariants: readonly { name: string; variables: readonly number[]; steps: number; lastStep: number }[];
  /** The actions that no step has taken so far, each with the definition of its steps. */
  readonly #untaken = new Map<NamedAction, string>();

  constructor(specification: Specification, formulas: Formulas, actions: NamedActions) {
    const rules = {
      ...formulas,
      conjunctsOfStep: (name: string) => specification.conjunctsOfStep(name),
      readSet: (name: string) => specification.readSet(name),
    };
    const names = new Set([...formulas.invariants, ...formulas.properties].map(({ name }) => name));
    this.#specification = specification;
    this.#invariants = [...names].map((name) => {
      const variables = [...variablesOf(name, rules)].map((variable) => specification.variables.indexOf(variable));
      return { name, variables, steps: 0, lastStep: -1 };
    });
    for (const action of actions.all.values()) if (action.isMain) this.#untaken.set(action, actions.only(action));
  }

  get exercised(): Exercised {
    return Object.fromEntries(this.#invariants.map(({ name, steps }) => [name, steps]));
  }

  get untaken(): readonly string[] {
    return [...this.#untaken.keys()].map(({ name }) => name);
  }

  /** Counts an explanation of the step with this number. */
  addChange(step: number, before: State, after: State): void {
    const differs = (index: number): boolean => !equal(before.values[index] as Value, after.values[index] as Value);
    for (const invariant of this.#invariants) {
      if (invariant.lastStep === step || !invariant.variables.some(differs)) continue;
      invariant.lastStep = step;
      invariant.steps++;
    }
  }

  addAction(action: NamedAction): void {
    this.#untaken.delete(action);
  }

  /** Finds the action of a step that has no name. `args` are those of the next-state relation. */
  inferAction(before: State, after: State, args: readonly Value[]): void {
    for (const [action, definition] of this.#untaken)
      if (attempt(() => this.#specification.isStep(before, after, definition, args)) === true)
        this.#untaken.delete(action);
  }
}
