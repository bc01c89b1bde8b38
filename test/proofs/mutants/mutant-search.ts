/**
 * Finds out whether a mutant does harm, and whether `verify` then rejects the traces.
 *
 * Each run is first played without a mutant, which shows the mutants that it reaches. A mutant is tried in some of the
 * runs that reach it. The hosts say whether a run has gone wrong. Only then does the unchanged checker get the traces.
 */

import { join } from "node:path";
import { verifyLines } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { bundledWith } from "../simulation/planted-sources.ts";
import type * as Runs from "./mutant-runs.ts";
import { modulesIn, mutate, type Mutant, sources } from "./mutation.ts";
import { type Finding, lawOf, outcomeOf, type Trial, trialOf } from "./trial.ts";
import { withUnseenKind } from "./unseen-kinds.ts";

/** The shells and ports through which a worker or a leader acts on guests, leases and disks. */
const shells = [
  "copy-stamps",
  "deadline-lines",
  "departure-loop",
  "destruction-line",
  "duty-loop",
  "executor",
  "job-grants",
  "leader-readings",
  "lease-loop",
  "own-stamps",
  "request-lines",
  "vm-commands",
  "volume-writers",
];

interface HonestRun {
  readonly name: string;
  readonly reached: ReadonlySet<number>;
  readonly calls: number;
}

/** A mutant that asks its switches so many times more often than the honest run is taken for an endless loop. */
const mostCallsFactor = 10;

export class MutantSearch {
  readonly mutants: readonly Mutant[];
  readonly #runs: typeof Runs;
  readonly #honest = new Map<string, HonestRun>();

  private constructor(mutants: readonly Mutant[], runs: typeof Runs) {
    this.mutants = mutants;
    this.#runs = runs;
  }

  static async build(): Promise<MutantSearch> {
    const files = [
      ...modulesIn("core/worker"),
      ...modulesIn("core/loops/ceph"),
      ...shells.map((name) => `core/loops/${name}.ts`),
    ];
    const { mutants, texts } = mutate(files, new URL("mutant-switch.ts", import.meta.url));
    const byPath = new Map([...texts].map(([file, text]) => [join(sources, file), text]));
    return new MutantSearch(mutants, await bundledWith("test/proofs/mutants/mutant-runs.ts", byPath));
  }

  runNames(seeds: readonly number[]): readonly string[] {
    return this.#runs.runNames(seeds);
  }

  /** Returns those of the runs in which the mutant would make a difference. */
  reaching(mutant: Mutant, runs: readonly string[]): readonly string[] {
    return runs.filter((run) => this.#honestRun(run).reached.has(mutant.id));
  }

  /** Shows each run with a symptom to `verify`. Ends early after a survivor, or after two rejected harms. */
  async judge(mutant: Mutant, runs: readonly string[]): Promise<Trial> {
    const findings: Finding[] = [];
    for (const run of runs) {
      const { symptom, lines } = this.play(mutant, run);
      if (symptom === undefined) continue;
      const rejectedBy = lawOf(await verifyLines(lines, { specDirectory: ownSpecDirectory() }));
      findings.push(withUnseenKind(mutant, { ...symptom, run, rejectedBy }));
      const outcomes = findings.map(outcomeOf);
      if (outcomes.includes("survived") || outcomes.filter((outcome) => outcome === "rejected").length === 2) break;
    }
    return trialOf(mutant, findings);
  }

  play(mutant: Mutant, run: string): Runs.RunOutcome {
    return this.#runs.runWithMutant(run, mutant.id, this.#honestRun(run).calls * mostCallsFactor);
  }

  playHonestly(run: string): Runs.RunOutcome["lines"] {
    return this.#runs.runWithMutant(run, null).lines;
  }

  /** Throws if the hosts find fault with a run that has no mutant. */
  #honestRun(name: string): HonestRun {
    const known = this.#honest.get(name);
    if (known !== undefined) return known;
    const { symptom, reached, calls } = this.#runs.runWithMutant(name, null);
    if (symptom !== undefined) throw new Error(`the run "${name}" fails without a mutant: ${symptom.text}`);
    this.#honest.set(name, { name, reached, calls });
    return { name, reached, calls };
  }
}
