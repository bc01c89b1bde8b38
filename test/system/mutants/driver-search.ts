/**
 * Draws mutants of the real drivers, the gate and the ports of the worker by a seed, and tries them with real daemons.
 *
 * Each scenario is first played without a mutant, which shows the mutants that it reaches. A mutant then plays one
 * scenario that reaches it. Real runs differ in their timing, so a mutant that has made no difference does not count.
 */

import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Mutant } from "../../proofs/mutants/mutation.ts";
import { shuffled, type Trial, trialOf } from "../../proofs/mutants/trial.ts";
import { withUnseenKind } from "../../proofs/mutants/unseen-kinds.ts";
import { DriverRun } from "./driver-run.ts";
import { buildMutatedProgram } from "./mutated-program.ts";

export interface DriverPlan {
  readonly seed: number;
  readonly count: number;
  /** How many runs take place at once. They wait most of their time. */
  readonly jobs: number;
  readonly scenarios: readonly string[];
  /** Only mutants whose name contains one of these texts. */
  readonly only?: readonly string[] | undefined;
}

/**
 * The sample takes from these parts in turns, so that small ones such as the gate are not left out. A file belongs to
 * the first part that matches.
 */
const parts = [
  /^drivers\/disks\/(?:permits\/|volumes\/disk-gate)/,
  /^drivers\/disks\//,
  /^drivers\/qemu\//,
  /^drivers\//,
  /^daemon\/worker\//,
];

/** After more runs that fail without their mutant, the search ends. */
const mostFailures = 5;

/** Returns the mutants in the order in which a sample takes them. */
function inTurns(mutants: readonly Mutant[], seed: number): Mutant[] {
  const drawn = shuffled(mutants, seed, ({ name }) => `mutants ${name}`);
  const byPart = Map.groupBy(drawn, ({ file }) => parts.findIndex((part) => part.test(file)));
  const placed = [...byPart].flatMap(([part, all]) => all.map((mutant, turn) => ({ mutant, turn, part })));
  return placed.sort((a, b) => a.turn - b.turn || a.part - b.part).map(({ mutant }) => mutant);
}

export class DriverSearch {
  readonly mutants: readonly Mutant[];
  /** The runs that have gone wrong before their mutant has acted. The fault lies with the product, or the harness. */
  readonly failures: string[] = [];
  readonly #program: string;

  private constructor(program: string, mutants: readonly Mutant[]) {
    this.#program = program;
    this.mutants = mutants;
  }

  static async build(): Promise<DriverSearch> {
    const program = realpathSync(mkdtempSync(join(tmpdir(), "blixard-mutants-")));
    return new DriverSearch(program, await buildMutatedProgram(program));
  }

  close(): void {
    rmSync(this.#program, { recursive: true });
  }

  async *trials({ seed, count, jobs, scenarios, only }: DriverPlan): AsyncGenerator<Trial> {
    const reached = new Map<string, ReadonlySet<number>>();
    for (const scenario of scenarios) reached.set(scenario, await this.#playHonestly(scenario));
    const reaching = ({ id }: Mutant): readonly string[] => scenarios.filter((name) => reached.get(name)!.has(id));
    const chosen = this.mutants.filter(({ name }) => only?.some((part) => name.includes(part)) ?? true);
    const reachable = chosen.filter((mutant) => reaching(mutant).length > 0);
    const waiting = inTurns(reachable, seed);
    const running = new Map<Mutant, Promise<readonly [Mutant, Trial | undefined]>>();
    for (let done = 0; ;) {
      if (this.failures.length > mostFailures) waiting.length = 0;
      for (const mutant of waiting.splice(0, Math.min(jobs, count - done) - running.size)) {
        const [scenario] = shuffled(reaching(mutant), seed, (name) => `${mutant.name} ${name}`);
        const trial = this.#try(mutant, scenario!).catch((error: Error) => void this.failures.push(error.message));
        running.set(mutant, Promise.all([mutant, trial]));
      }
      if (running.size === 0) return;
      const [mutant, trial] = await Promise.race(running.values());
      running.delete(mutant);
      if (trial === undefined) continue;
      done += 1;
      yield trial;
    }
  }

  /** Returns the switches that the scenario reaches. Throws if the judge or `verify` finds fault with it. */
  async #playHonestly(scenario: string): Promise<ReadonlySet<number>> {
    const run = await DriverRun.play(this.#program, scenario, null);
    const { kind } = await run.verdict();
    if (run.finding !== undefined || kind !== "accepted")
      throw new Error(`"${scenario}" fails without a mutant, in ${run.directory}: ${run.finding?.text ?? kind}`);
    run.remove();
    return run.reached;
  }

  /** Returns undefined if the mutant has made no difference. The files of a survivor stay. */
  async #try(mutant: Mutant, scenario: string): Promise<Trial | undefined> {
    const run = await DriverRun.play(this.#program, scenario, mutant);
    const { finding, directory } = run;
    const isReached = run.reached.has(mutant.id);
    if (!isReached && finding !== undefined)
      throw new Error(`"${scenario}" fails before its mutant acts, in ${directory}: ${finding.text}`);
    const trial = trialOf(mutant, finding === undefined ? [] : [withUnseenKind(mutant, finding)]);
    if (trial.outcome === "survived") process.stderr.write(`the files of a survivor are in ${directory}\n`);
    else run.remove();
    return isReached ? trial : undefined;
  }
}
