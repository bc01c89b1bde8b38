/** The outcome of a mutant, which the searches in the simulator and with real daemons have in common. */

import type { Verdict } from "../../../src/checker/verify/verdict.ts";
import { Chance } from "../../../src/sim/world/chance.ts";
import type { Mutant } from "./mutation.ts";

/** The gravest comes first. */
export const harmKinds = [
  "runs twice",
  "loses data",
  "changed without an entry",
  "ignores a request",
  "needless kill",
  "stays down",
] as const;

export type HarmKind = (typeof harmKinds)[number];

/**
 * What a judge has seen in a run, without its traces. `unknown`: the run has gone wrong in a way that it cannot name.
 */
export interface Symptom {
  readonly kind: HarmKind | "crash" | "unknown";
  readonly text: string;
}

/** A lost guest may only follow from a crash of its daemon, so the crash counts as graver. */
const symptomKinds = [...harmKinds.slice(0, 3), "crash", ...harmKinds.slice(3), "unknown"];

export function gravest(symptoms: readonly Symptom[]): Symptom | undefined {
  return symptoms.toSorted((a, b) => symptomKinds.indexOf(a.kind) - symptomKinds.indexOf(b.kind))[0];
}

/** A run with a symptom, and what `verify` has said about it. */
export interface Finding extends Symptom {
  readonly run: string;
  /** Absent unless `verify` has rejected the traces. */
  readonly rejectedBy?: string | undefined;
  /** The row of `spec/README.md` that says why no line shows this harm. */
  readonly listedAs?: string | undefined;
}

export function lawOf(verdict: Verdict): string | undefined {
  return verdict.kind === "rejected" ? (verdict.explanation?.law ?? verdict.law ?? verdict.code) : undefined;
}

/** The first three have done harm. `listed` and `survived`: `verify` accepts it, with and without a known reason. */
const outcomes = ["survived", "listed", "rejected", "crashed", "unknown", "no harm found"] as const;

export type Outcome = (typeof outcomes)[number];

export function outcomeOf({ kind, rejectedBy, listedAs }: Finding): Outcome {
  if (kind === "crash") return "crashed";
  if (kind === "unknown") return "unknown";
  if (rejectedBy !== undefined) return "rejected";
  return listedAs === undefined ? "survived" : "listed";
}

export interface Trial {
  readonly mutant: Mutant;
  readonly outcome: Outcome;
  /** The one that has decided the outcome. */
  readonly finding: Finding | undefined;
}

export function trialOf(mutant: Mutant, findings: readonly Finding[]): Trial {
  const [finding] = findings.toSorted((a, b) => outcomes.indexOf(outcomeOf(a)) - outcomes.indexOf(outcomeOf(b)));
  return { mutant, finding, outcome: finding === undefined ? "no harm found" : outcomeOf(finding) };
}

export function trialText({ mutant, finding }: Trial): string {
  const seen = finding === undefined ? "" : `\n  run "${finding.run}", ${finding.kind}: ${finding.text}`;
  return `line ${mutant.line} of ${mutant.name}${seen}`;
}

/** Prints the survivors, or each trial as JSON, and then the counts. Returns the exit status. */
export async function report(trials: AsyncIterable<Trial>, mutants: number, asJson: boolean): Promise<number> {
  const counts: Record<string, number> = Object.fromEntries(outcomes.map((outcome) => [outcome, 0]));
  const count = (name: string): void => void (counts[name] = (counts[name] ?? 0) + 1);
  for await (const trial of trials) {
    const { mutant, finding, outcome } = trial;
    count(outcome);
    if (outcome !== "rejected" && finding?.rejectedBy !== undefined) count(`${outcome}, of these rejected`);
    if (asJson) console.log(JSON.stringify({ ...mutant, ...finding, outcome }));
    else if (outcome === "survived") console.log(`SURVIVED: ${trialText(trial)}`);
  }
  console.log(JSON.stringify({ mutants, ...counts }));
  return counts["survived"] === 0 ? 0 : 1;
}

/** The place of an item depends only on the seed and its name, so a change of the code moves few others. */
export function shuffled<Item>(items: readonly Item[], seed: number, nameOf: (item: Item) => string): Item[] {
  const keyed = items.map((item) => ({ item, key: new Chance(seed).stream(nameOf(item)).below(2 ** 30) }));
  return keyed.sort((a, b) => a.key - b.key).map(({ item }) => item);
}
