/** Counts, for each invariant, the accepted steps that could have broken it. */

import type { State } from "../tla/search/state.ts";
import type { TraceLine } from "../../trace/event.ts";
import { Facts } from "./explanations/state-facts.ts";
import type { TraceSpecification } from "./trace-specification.ts";
import type { Exercised } from "./verdict.ts";
import { type InvariantEntry, invariantTable } from "./invariant-table.ts";
import { changes } from "./step-tests.ts";

/** Counts an accepted line. `before` is undefined for the first line of a group. */
export type StepCounter = (line: TraceLine, before: State | undefined, after: State | undefined) => void;

interface Rule extends Pick<InvariantEntry, "events" | "counts"> {
  readonly law: string;
}

export class Coverage {
  readonly #counts = new Map<string, number>();

  get exercised(): Exercised {
    return Object.fromEntries(this.#counts);
  }

  /** Returns whether one of the specifications checks this invariant. */
  has(invariant: string): boolean {
    return this.#counts.has(invariant);
  }

  /** Does nothing if no specification checks this invariant. */
  add(invariant: string, steps: number): void {
    const count = this.#counts.get(invariant);
    if (count !== undefined) this.#counts.set(invariant, count + steps);
  }

  /**
   * Adds the invariants of a specification, and returns the counter of its steps. `isOfShards`: it is `ShardsTrace`.
   */
  counterFor(specification: TraceSpecification, isOfShards = false): StepCounter {
    const invariants = invariantsOf(specification);
    for (const invariant of invariants) if (!this.has(invariant)) this.#counts.set(invariant, 0);
    const rules = invariants.flatMap((invariant) => ruleOf(invariant, specification, isOfShards) ?? []);
    const rulesByEvent = new Map<string, readonly Rule[]>();
    return (line, former, after) => {
      const [before] = former === undefined ? specification.initialStates() : [former];
      if (before === undefined || after === undefined || isUnknown(line, before) || isUnknown(line, after)) return;
      let chosen = rulesByEvent.get(line.event);
      if (chosen === undefined) {
        chosen = rules.filter(({ events }) => events?.includes(line.event) ?? true);
        rulesByEvent.set(line.event, chosen);
      }
      const step = { line, before, after };
      for (const { law, counts } of chosen) if (counts?.(step) ?? true) this.add(law, 1);
    };
  }
}

/** Returns the invariants that the configuration lists, and those of the table that the actions check. */
function invariantsOf(specification: TraceSpecification): readonly string[] {
  const listed = [...specification.invariants, ...specification.properties].map(({ name }) => name);
  const isChecked = ([invariant, { needs }]: readonly [string, InvariantEntry]): boolean =>
    listed.includes(invariant) || (needs !== undefined && specification.variables.includes(needs));
  return [...new Set([...[...invariantTable].filter(isChecked).map(([invariant]) => invariant), ...listed])];
}

function ruleOf(invariant: string, specification: TraceSpecification, isOfShards: boolean): Rule | undefined {
  const entry = invariantTable.get(invariant);
  if (entry !== undefined) return (entry.isOfShards ?? false) === isOfShards ? { law: invariant, ...entry } : undefined;
  return { law: invariant, counts: changes(...variablesOf(invariant, specification)) };
}

/**
 * Returns the variables of which a step must change one to break the invariant. The `v` of a property `[A]_v` is no
 * part of the invariant.
 */
export function variablesOf(
  invariant: string,
  specification: Pick<TraceSpecification, "invariants" | "properties" | "conjunctsOfStep" | "readSet">,
): ReadonlySet<string> {
  const definitions = [...specification.invariants, ...specification.properties]
    .filter(({ name }) => name === invariant)
    .flatMap(({ definition }) => {
      const conjuncts = specification.conjunctsOfStep?.(definition) ?? [];
      return conjuncts.length === 0 ? [definition] : conjuncts;
    });
  return new Set(definitions.flatMap((definition) => [...specification.readSet(definition)]));
}

/** The specification allows any line of a node whose state it does not know. */
function isUnknown({ node }: TraceLine, state: State): boolean {
  return new Facts(state).at("role", node) === "Unknown";
}
