/**
 * `npm run chaos -- --damage`: searches for lost data in sequences with consecutive seeds. Sequences with the same
 * number of workers share a cluster, until one of them leaves it changed.
 */

import { appendFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { damagePlan, setupText, stepText } from "./damage-plan.ts";
import { DamageRound, type Verdict } from "./damage-round.ts";
import { DamageSite } from "./damage-site.ts";

export interface SearchFlags {
  /** The seed of the first sequence. */
  readonly seed: number;
  /** No sequence begins after this time. The first one always does. */
  readonly minutes: number;
  readonly json: boolean;
}

export interface SequenceReport extends Verdict {
  readonly seed: number;
  readonly problem: string | null;
}

export interface SearchReport {
  readonly seconds: number;
  readonly sequences: readonly SequenceReport[];
  readonly problems: readonly string[];
}

/** Returns the exit status. */
export async function runDamageSearch({ seed, minutes, json }: SearchFlags): Promise<number> {
  const began = performance.now();
  const search = new DamageSearch((line) => void process.stderr.write(line));
  const sequences: SequenceReport[] = [];
  do sequences.push(await search.play(seed + sequences.length));
  while (performance.now() - began < minutes * 60_000);
  await search.close();
  const problems = sequences.flatMap(({ problem }) => problem ?? []);
  const report = { seconds: Math.round((performance.now() - began) / 1_000), sequences, problems };
  process.stdout.write(json ? `${JSON.stringify(report)}\n` : textOf(report));
  return problems.length === 0 ? 0 : 1;
}

export class DamageSearch {
  readonly #print: (line: string) => void;
  /** The site of the last sequence, if another one can use it. */
  #site: DamageSite | null = null;

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  async play(seed: number, plan = damagePlan(seed)): Promise<SequenceReport> {
    if (this.#site?.nodes.length !== plan.setup.workers) await this.close();
    const site = this.#site ?? new DamageSite();
    this.#site = site;
    const log = this.#logOf(seed, site);
    log(setupText(plan.setup));
    const round = new DamageRound(site, plan, log);
    let verdict: Verdict = { steps: plan.steps.length, boots: 0, loss: null, excuse: null };
    let failure: string | null;
    try {
      if (site.nodes.length === 0) await site.form(plan.setup.workers);
      verdict = await round.run();
      failure = verdict.excuse === null ? verdict.loss : null;
    } catch (error) {
      failure = `the sequence could not be played: ${(error as Error).stack}`;
    }
    if (failure === null) {
      if (!(await round.tidyUp().catch(() => false))) await this.close();
      return { seed, ...verdict, problem: null };
    }
    this.#site = null;
    await site.close();
    const problem = [
      `seed ${seed}: ${failure}`,
      setupText(plan.setup),
      ...plan.steps.slice(0, verdict.steps).map((step, index) => `${index + 1}. ${stepText(step)}`),
      `To repeat it: npm run chaos -- --damage --minutes 0 --seed ${seed}`,
      `Its data and steps-${seed}.txt are kept in ${site.directory}`,
    ].join("\n  ");
    this.#print(`${problem}\n`);
    return { seed, ...verdict, problem };
  }

  async close(): Promise<void> {
    if (this.#site === null) return;
    await this.#site.close();
    rmSync(this.#site.directory, { recursive: true, force: true });
    this.#site = null;
  }

  /** The file also gets the output of the commands. */
  #logOf(seed: number, { directory }: DamageSite): (text: string) => void {
    const began = performance.now();
    return (text) => {
      const seconds = ((performance.now() - began) / 1_000).toFixed(1).padStart(6);
      const entry = `${seconds} s  ${text.replaceAll(`${directory}/`, "")}`;
      appendFileSync(join(directory, `steps-${seed}.txt`), `${entry}\n`);
      this.#print(`seed ${seed} ${entry.split("\n")[0]}\n`);
    };
  }
}

function textOf({ seconds, sequences, problems }: SearchReport): string {
  const sum = (field: "steps" | "boots"): number => sequences.reduce((all, sequence) => all + sequence[field], 0);
  return [
    `${sequences.length} sequences with ${sum("steps")} steps and ${sum("boots")} boots in ${seconds} s`,
    ...sequences.flatMap(({ seed, excuse }) => (excuse === null ? [] : `seed ${seed}: not noticed: ${excuse}`)),
    problems.length === 0 ? "no other data was lost" : `BROKEN:\n${problems.join("\n")}`,
    "",
  ].join("\n");
}
