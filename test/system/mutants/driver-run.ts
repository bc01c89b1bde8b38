/** Plays one scenario with one mutant on sealed machines, and shows its traces to the unchanged `verify`. */

import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { writeWhole } from "../../../src/base/os/whole-file.ts";
import type { Verdict } from "../../../src/checker/verify/verdict.ts";
import type { Mutant } from "../../proofs/mutants/mutation.ts";
import { type Finding, gravest, lawOf, type Symptom } from "../../proofs/mutants/trial.ts";
import { afterFailedCommand } from "../../proofs/mutants/unseen-kinds.ts";
import { blixard } from "../support/program.ts";
import { mutantFile, reachedFile } from "./daemon-switch.ts";
import { GuestJudge, SymptomFound } from "./guest-judge.ts";
import { type Scenario, scenarios, Stage } from "./scenarios.ts";
import { SealedSite } from "./sealed-site.ts";

/** After a harm, the daemons get this time to notice it, and to write their lines. */
const goesOnMs = 2_000;

export class DriverRun {
  finding: Finding | undefined;
  /** The switches that have made a difference, or would have if there is no mutant. */
  reached: ReadonlySet<number> = new Set();
  readonly #scenario: Scenario;
  readonly #site: SealedSite;

  private constructor(program: string, name: string) {
    this.#scenario = scenarios[name]!;
    this.#site = new SealedSite(program, this.#scenario.leases);
  }

  /** Throws if the run fails before the mutant is on. */
  static async play(program: string, name: string, mutant: Mutant | null): Promise<DriverRun> {
    const run = new DriverRun(program, name);
    const symptom = await run.#observe(mutant).finally(() => run.#site.close());
    const path = join(run.directory, reachedFile);
    if (existsSync(path)) run.reached = new Set(readFileSync(path, "utf8").trim().split("\n").map(Number));
    if (symptom !== undefined) run.finding = { ...symptom, run: name, rejectedBy: lawOf(await run.verdict()) };
    return run;
  }

  get directory(): string {
    return this.#site.directory;
  }

  async verdict(): Promise<Verdict> {
    const traces = this.#site.nodes.map((node) => node.traces);
    const { json, command, stderr } = await blixard(["verify", ...traces, "--json"]);
    if (json?.kind === undefined) throw new Error(`${command} has no verdict: ${stderr}`);
    return json as Verdict;
  }

  remove(): void {
    rmSync(this.directory, { recursive: true });
  }

  async #observe(mutant: Mutant | null): Promise<Symptom | undefined> {
    await this.#site.form(this.#scenario.workers);
    const judge = new GuestJudge(this.#site);
    const stage = new Stage(this.#site, judge);
    try {
      await this.#scenario.prepare?.(stage).catch((cause: unknown) => {
        const problems = JSON.stringify([...judge.symptoms, ...stage.refusals]);
        throw new Error(`the run in ${this.directory} fails before its mutant is on: ${problems}`, { cause });
      });
      await writeWhole(join(this.directory, mutantFile), JSON.stringify(mutant?.id ?? null), "volatile");
      await this.#scenario.play(stage).catch(async (error: Error) => {
        if (!(error instanceof SymptomFound)) stage.refusals.push(error.message);
        await delay(goesOnMs);
      });
      const after = stage.refusals.length > 0 ? `, ${afterFailedCommand}` : "";
      const symptoms = judge.symptoms.map(({ kind, text }) => ({ kind, text: text + after }));
      return gravest([...symptoms, ...this.#crashes(), ...stage.refusals.map(unknownSymptom)]);
    } finally {
      judge.close();
    }
  }

  /** Each scenario starts the daemons again that it ends. */
  #crashes(): readonly Symptom[] {
    const ended = this.#site.nodes.filter(({ isUp }) => !isUp);
    return ended.map(({ name, log }) => ({ kind: "crash", text: `${name} has ended: ${log.slice(-300)}` }));
  }
}

function unknownSymptom(text: string): Symptom {
  return { kind: "unknown", text };
}
