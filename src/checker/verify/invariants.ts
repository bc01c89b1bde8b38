import { TlaError } from "../tla/values/fault.ts";
import type { State } from "../tla/search/state.ts";
import type { Value } from "../tla/values/values.ts";
import { ElementwiseCheck, type InvariantByElement } from "./invariant-by-element.ts";

/** The parts of a specification that the check of invariants and properties uses. */
export interface InvariantRules {
  readonly variables: readonly string[];
  holds(invariant: string, state: State): boolean;
  /** Returns the variables that a definition reads, directly or through other definitions. */
  readSet(definition: string): Iterable<string>;
  holdsAction(property: string, before: State, after: State): boolean;
  /**
   * Returns predicates over two states that together imply the property, which has the form `[A]_v`. Returns none if it
   * has another form.
   */
  conjunctsOfStep?(property: string): readonly string[];
  /** Returns the parts of an invariant, or of such a predicate, if it is quantified over a constant set. */
  pointwise?(definition: string): InvariantByElement | undefined;
}

export interface Breach {
  readonly law: string;
  /** Set if the evaluation in this state failed. */
  readonly error?: TlaError;
}

/** An invariant or a property: its name in the configuration, and the definition that is evaluated. */
export interface Formula {
  readonly name: string;
  readonly definition: string;
}

export interface Formulas {
  readonly invariants: readonly Formula[];
  readonly properties: readonly Formula[];
}

interface Invariant extends Formula {
  /** Positions of the variables that it reads. */
  readonly reads: readonly number[];
  readonly byElement: ElementwiseCheck | undefined;
}

/** One of the predicates that together imply a property. */
interface Conjunct {
  readonly definition: string;
  readonly reads: readonly number[];
  /** The values that it read when it was last true for a step that did not change them. */
  checkedValues: readonly Value[] | undefined;
  readonly byElement: ElementwiseCheck | undefined;
}

interface Property extends Formula {
  readonly conjuncts: readonly Conjunct[];
}

/** Checks the invariants and the properties of steps for each state and step. */
export class Invariants {
  evaluations = 0;
  readonly #rules: InvariantRules;
  readonly #invariants: readonly Invariant[];
  readonly #properties: readonly Property[];

  constructor(rules: InvariantRules, invariants: readonly Formula[], properties: readonly Formula[]) {
    this.#rules = rules;
    this.#invariants = invariants.map((invariant) => ({ ...invariant, ...partsOf(rules, invariant.definition) }));
    this.#properties = properties.map((invariant) => {
      const names = rules.conjunctsOfStep?.(invariant.definition) ?? [];
      return {
        ...invariant,
        conjuncts: names.map((definition) => ({ definition, ...partsOf(rules, definition), checkedValues: undefined })),
      };
    });
  }

  get invariants(): readonly string[] {
    return [...new Set(this.#invariants.map(({ name }) => name))];
  }

  get properties(): readonly string[] {
    return [...new Set(this.#properties.map(({ name }) => name))];
  }

  /**
   * Returns the first invariant or property that the step violates. `before` is a state in which all invariants hold,
   * or undefined for an initial state. An invariant is not evaluated again if the step changed none of the variables
   * that it reads.
   */
  breach(before: State | undefined, after: State): Breach | undefined {
    for (const { name, definition, reads, byElement } of this.#invariants) {
      if (before !== undefined && unchanged(reads, before, after)) continue;
      if (before !== undefined && byElement !== undefined && this.#isTrue(() => byElement.stillHolds(before, after)))
        continue;
      const breach = this.#evaluate(name, () => this.#rules.holds(definition, after));
      if (breach !== undefined) return breach;
    }
    if (before === undefined) return undefined;
    for (const { name, definition, conjuncts } of this.#properties) {
      if (conjuncts.length > 0 && this.#allHold(name, conjuncts, before, after)) continue;
      const breach = this.#evaluate(name, () => this.#rules.holdsAction(definition, before, after));
      if (breach !== undefined) return breach;
    }
    return undefined;
  }

  /**
   * Returns whether all conjuncts hold. A conjunct that held for a step which changed none of its variables also holds
   * for other such steps with the same values. If the evaluation fails, returns false, and the property itself must be
   * evaluated.
   */
  #allHold(invariant: string, conjuncts: readonly Conjunct[], before: State, after: State): boolean {
    for (const conjunct of conjuncts) {
      const { definition, reads, checkedValues, byElement } = conjunct;
      const still = unchanged(reads, before, after);
      if (
        still &&
        checkedValues !== undefined &&
        reads.every((position, index) => checkedValues[index] === after.values[position])
      )
        continue;
      const byParts = byElement !== undefined && this.#isTrue(() => byElement.holdsOfStep(before, after));
      if (!byParts && this.#evaluate(invariant, () => this.#rules.holdsAction(definition, before, after)) !== undefined)
        return false;
      if (still) conjunct.checkedValues = reads.map((index) => after.values[index] as Value);
    }
    return true;
  }

  /** Returns false if the evaluation fails, so that the whole invariant or property is evaluated. */
  #isTrue(evaluate: () => boolean): boolean {
    try {
      const result = evaluate();
      if (result) this.evaluations++;
      return result;
    } catch (error) {
      if (error instanceof TlaError) return false;
      throw error;
    }
  }

  #evaluate(invariant: string, evaluate: () => boolean): Breach | undefined {
    this.evaluations++;
    try {
      return evaluate() ? undefined : { law: invariant };
    } catch (error) {
      if (error instanceof TlaError) return { law: invariant, error };
      throw error;
    }
  }
}

function unchanged(reads: readonly number[], before: State, after: State): boolean {
  for (const index of reads) if (before.values[index] !== after.values[index]) return false;
  return true;
}

function partsOf(rules: InvariantRules, definition: string): Pick<Invariant, "reads" | "byElement"> {
  const reads = new Set(rules.readSet(definition));
  const invariant = rules.pointwise?.(definition);
  return {
    reads: rules.variables.flatMap((variable, index) => (reads.has(variable) ? [index] : [])),
    byElement:
      invariant === undefined
        ? undefined
        : new ElementwiseCheck(invariant, (variable) => rules.variables.indexOf(variable)),
  };
}
