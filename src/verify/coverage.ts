/** Counts, for each invariant, the accepted steps that could have broken it. */

import type { State } from "../tla/search/state.ts";
import type { TraceLine } from "../trace/event.ts";
import { Facts } from "./explanations/state-facts.ts";
import type { TraceSpecification } from "./trace-specification.ts";
import type { Exercised } from "./verdict.ts";
import { type LawEntry, lawTable } from "./law-table.ts";
import { changes } from "./step-tests.ts";

/** Counts an accepted line. `before` is undefined for the first line of a group. */
export type StepCounter = (line: TraceLine, before: State | undefined, after: State | undefined) => void;

interface Rule extends Pick<LawEntry, "events" | "counts"> {
  readonly law: string;
}

export class Coverage {
  readonly #counts = new Map<string, number>();

  get exercised(): Exercised {
    return Object.fromEntries(this.#counts);
  }

  /** Returns whether one of the specifications checks this invariant. */
  has(law: string): boolean {
    return this.#counts.has(law);
  }

  /** Does nothing if no specification checks this invariant. */
  add(law: string, steps: number): void {
    const count = this.#counts.get(law);
    if (count !== undefined) this.#counts.set(law, count + steps);
  }

  /**
   * Adds the invariants of a specification, and returns the counter of its steps. `isOfShards`: it is `ShardsTrace`.
   */
  counterFor(specification: TraceSpecification, isOfShards = false): StepCounter {
    const laws = lawsOf(specification);
    for (const law of laws) if (!this.has(law)) this.#counts.set(law, 0);
    const rules = laws.flatMap((law) => ruleOf(law, specification, isOfShards) ?? []);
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
function lawsOf(specification: TraceSpecification): readonly string[] {
  const listed = [...specification.invariants, ...specification.properties].map(({ name }) => name);
  const isChecked = ([law, { needs }]: readonly [string, LawEntry]): boolean =>
    listed.includes(law) || (needs !== undefined && specification.variables.includes(needs));
  return [...new Set([...[...lawTable].filter(isChecked).map(([law]) => law), ...listed])];
}

function ruleOf(law: string, specification: TraceSpecification, isOfShards: boolean): Rule | undefined {
  const entry = lawTable.get(law);
  if (entry !== undefined) return (entry.isOfShards ?? false) === isOfShards ? { law, ...entry } : undefined;
  // Only a step that changes a variable of an invariant can break it. The `v` of a property `[A]_v` is no part of the
  // invariant.
  const definitions = [...specification.invariants, ...specification.properties]
    .filter(({ name }) => name === law)
    .flatMap(({ definition }) => {
      const conjuncts = specification.conjunctsOfStep?.(definition) ?? [];
      return conjuncts.length === 0 ? [definition] : conjuncts;
    });
  const variables = new Set(definitions.flatMap((definition) => [...specification.readSet(definition)]));
  return { law, counts: changes(...variables) };
}

/** The specification allows any line of a node whose state it does not know. */
function isUnknown({ node }: TraceLine, state: State): boolean {
  return new Facts(state).at("role", node) === "Unknown";
}
