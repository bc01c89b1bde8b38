/** Counts what the steps of another system have exercised. */

import type { NamedAction } from "../../tla/named-actions.ts";
import type { Branch } from "../../tla/compile/branch-trail.ts";
import { type Specification, type State, TlaError } from "../../tla/specification.ts";
import { type SourceLocation, textAt } from "../../tla/values/fault.ts";
import { remembered } from "../checked-formulas.ts";
import { equal, type Value } from "../../tla/values/values.ts";
import { variablesOf } from "../coverage.ts";
import type { Formulas } from "../invariants.ts";
import type { Exercised, ForeignSystem, UntakenBranch } from "../verdict.ts";
import { attempt } from "./attempt.ts";

interface StepOfLine {
  readonly action?: NamedAction;
  readonly definition: string;
  readonly args: readonly Value[];
}

const mostWays = 64;
const longestText = 60;

/** If a line has several explanations, it counts for everything that one of them exercises. */
export class StepCoverage {
  readonly #specification: Specification;
  readonly #invariants: readonly { name: string; variables: readonly number[]; steps: number; lastStep: number }[];
  /** The actions that no step has taken so far, each with the definition of its steps. */
  readonly #untaken = new Map<string, string>();
  /** Those of them that are no main actions, so that a line with another name may take them. */
  readonly #parts = new Set<string>();
  readonly #followed: readonly string[];
  readonly #branches = new Map<SourceLocation, Branch>();
  /** For the definition of some steps: the places of its branches that no step has taken. */
  readonly #open = remembered((name) => new Set(this.#specification.branches(name).map(({ at }) => at)));

  /** `relation` has the steps. `required` may name further actions that are to be followed. */
  constructor(specification: Specification, formulas: Formulas, relation: string, required: readonly string[] = []) {
    const actions = specification.namedActions(relation);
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
    for (const action of actions.all.values()) {
      if (action.isMain || required.includes(action.name)) this.#untaken.set(action.name, actions.only(action));
      if (!action.isMain && required.includes(action.name)) this.#parts.add(action.name);
    }
    this.#followed = [...this.#untaken.keys()];
    // The choices of the relation among its actions are reported as actions.
    const isChoice = ({ within, calls = "" }: Branch): boolean =>
      actions.choices.has(within) && (actions.choices.has(calls) || actions.all.get(calls)?.isMain === true);
    for (const branch of specification.branches(relation)) if (!isChoice(branch)) this.#branches.set(branch.at, branch);
  }

  get exercised(): Exercised {
    return Object.fromEntries(this.#invariants.map(({ name, steps }) => [name, steps]));
  }

  get actions(): Pick<ForeignSystem, "taken" | "untaken" | "untakenBranches"> {
    const taken = this.#followed.filter((name) => !this.#untaken.has(name));
    return { taken, untaken: [...this.#untaken.keys()], untakenBranches: this.#untakenBranches() };
  }

  #untakenBranches(): readonly UntakenBranch[] {
    return [...this.#branches.values()]
      .toSorted(
        (one, other) => one.at.source.module.localeCompare(other.at.source.module) || one.at.start - other.at.start,
      )
      .map(({ at, kind, within }) => ({
        at: `${at.source.module}:${at.line}:${at.column}`,
        kind,
        within,
        text: textAt(at).replaceAll(/\s+/g, " ").slice(0, longestText),
      }));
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

  /** Counts a step of `definition` with `args`. `action` is the one that its line names. */
  addStep(before: State, after: State, { action, definition, args }: StepOfLine, ofRelation: readonly Value[]): void {
    if (action?.isMain === true) this.#untaken.delete(action.name);
    if (after === before) return;
    if (action?.isMain !== true || this.#parts.size > 0)
      for (const [name, steps] of this.#untaken) {
        if (action?.isMain === true && !this.#parts.has(name)) continue;
        if (attempt(() => this.#specification.isStep(before, after, steps, ofRelation)) !== true) continue;
        this.#untaken.delete(name);
        this.#parts.delete(name);
      }
    if (this.#branches.size > 0) this.#addBranches(before, after, definition, args);
  }

  /** Repeats the step in the interpreter, as long as its definition has a branch that no step has taken. */
  #addBranches(before: State, after: State, definition: string, args: readonly Value[]): void {
    const open = this.#open(definition);
    for (const at of open) if (!this.#branches.has(at)) open.delete(at);
    if (open.size === 0) return;
    const taken = attempt(() => this.#specification.branchesOfStep(before, after, definition, args, mostWays));
    if (!(taken instanceof TlaError)) for (const at of taken) this.#branches.delete(at);
  }
}
