/**
 * Runs `simulate`: each run is simulated, checked and reported. Traces are written on request, and a failed run is
 * reduced.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { notify, writeLine } from "../terminal/output.ts";
import { UserError, exitStatus } from "../../base/errors.ts";
import { type FaultKind, faultKinds } from "../../sim/faults/fault-kinds.ts";
import type { PlantedBug } from "../../sim/planted/planted-bug.ts";
import { plantedBug } from "../../sim/planted/planted-bugs.ts";
import { parseScenario, type Scenario, type StorageMode } from "../../sim/scenario.ts";
import { shardFaultKinds } from "../../sim/shards/shard-faults.ts";
import type { SimulationOptions } from "../../sim/simulation.ts";
import { writeTraces } from "../../sim/write-traces.ts";
import { readTextFileSync } from "../../base/os/text-file.ts";
import { checkedScenario, smallestScenario, writeScenario } from "./simulated-failure.ts";
import { RunsCount, runText, summaryText } from "./simulated-report.ts";
import { checkedRun, type CheckedRun, checkedShardRun, failureOf } from "./simulated-run.ts";

export interface SimulatedRuns {
  readonly seed: number;
  readonly seeds: number;
  readonly nodes: number;
  readonly seconds: number;
  readonly pace: number;
  readonly clients: number;
  readonly thinkMs: number;
  readonly storage: StorageMode;
  readonly shards?: boolean | undefined;
  readonly faults?: string | undefined;
  readonly planted?: string | undefined;
  readonly scenario?: string | undefined;
  readonly out?: string | undefined;
  /** Time limit in seconds for the reduction of a failed run; 0: do not reduce it. */
  readonly shrinkSeconds: number;
  readonly specDirectory: string;
  readonly json: boolean;
}

/** Stops at the first run that fails. Resolves to the exit status. */
export async function runSimulations(options: SimulatedRuns): Promise<number> {
  const count = new RunsCount();
  let written: string | undefined;
  const report = async (run: CheckedRun, how: SimulationOptions | undefined): Promise<boolean> => {
    count.add(run);
    writeRun(run, options);
    if (!options.json) await writeLine(runText(run));
    if (failureOf(run) === undefined) return true;
    if (how !== undefined && options.shrinkSeconds > 0) written = await writeFailure(how, run, options);
    return false;
  };
  if (options.shards === true) {
    checkShardOptions(options);
    for (const how of plannedRuns(options)) if (!(await report(await checkedShardRun(how, options), undefined))) break;
  } else if (options.scenario === undefined) {
    for (const how of plannedRuns(options)) if (!(await report(await checkedRun(how, options), how))) break;
  } else {
    await report(await playFile(options.scenario, options), undefined);
  }
  const summary = count.summary();
  if (options.json)
    await writeLine(JSON.stringify({ ...summary, ...(written === undefined ? {} : { scenario: written }) }, null, 2));
  else await writeLine(summaryText(summary));
  return summary.failedSeeds.length === 0 ? exitStatus.ok : exitStatus.verificationFailed;
}

/** The trace of a run with shards stays in memory, and has some thousand lines for each second. */
const mostShardSeconds = 120;

function checkShardOptions({ storage, nodes, seconds }: SimulatedRuns): void {
  const refuse = (what: string, next: string): never => {
    throw new UserError("INVALID_ARGUMENT", `a simulation with --shards ${what}`, { next });
  };
  if (storage !== "memory") refuse("keeps its disks in memory", "Leave out --storage.");
  if (nodes < 3) refuse("needs at least 3 nodes", "Give --nodes 3 or more.");
  if (seconds > mostShardSeconds) refuse(`lasts at most ${mostShardSeconds} seconds`, "Give --seeds for more runs.");
}

function* plannedRuns({
  seed,
  seeds,
  nodes,
  seconds,
  pace,
  clients,
  thinkMs,
  planted,
  faults,
  shards,
}: SimulatedRuns): Generator<SimulationOptions> {
  const kinds = faultsNamed(faults, shards === true ? shardFaultKinds : faultKinds);
  for (let at = 0; at < seeds; at += 1) {
    // A planted bug has state, so each run needs a new one.
    yield { seed: seed + at, nodes, seconds, pace, clients, thinkMs, faults: kinds, planted: bugNamed(planted) };
  }
}

function bugNamed(name: string | undefined): PlantedBug | null {
  return name === undefined ? null : plantedBug(name);
}

function playFile(path: string, { planted, specDirectory }: SimulatedRuns): Promise<CheckedRun> {
  const scenario: Scenario = parseScenario(readTextFileSync(path), path);
  return checkedScenario(scenario, bugNamed(planted ?? scenario.planted), specDirectory);
}

function faultsNamed(text: string | undefined, kinds: readonly FaultKind[]): "swarm" | readonly FaultKind[] {
  if (text === undefined) return "swarm";
  if (text === "none") return [];
  return text.split(",").map((word) => {
    const kind = kinds.find((known) => known === word);
    if (kind === undefined)
      throw new UserError("INVALID_ARGUMENT", `there is no fault ${word}`, {
        next: `Known are ${kinds.join(", ")}.`,
      });
    return kind;
  });
}

function writeRun({ result, verdict }: CheckedRun, { out, seeds }: SimulatedRuns): void {
  if (out === undefined) return;
  if (result.lines.every(({ lines }) => lines.length === 0))
    return notify("a run of more than an hour was judged while it ran: its traces are not kept");
  const directory = seeds > 1 ? join(out, `seed-${result.seed}`) : out;
  writeTraces(result, directory);
  // `verify` treats a directory with this file as a separate run.
  const expected = { verdict: verdict?.kind, about: `a simulated run with seed ${result.seed}` };
  writeFileSync(join(directory, "verdict.json"), `${JSON.stringify(expected, null, 2)}\n`);
  notify(`traces of seed ${result.seed} are in ${directory}`);
}

async function writeFailure(
  how: SimulationOptions,
  run: CheckedRun,
  options: SimulatedRuns,
): Promise<string | undefined> {
  notify(
    `seed ${how.seed} failed (${failureOf(run)}); looking for a smaller scenario, for ${options.shrinkSeconds} s at most`,
  );
  const fresh = { ...how, planted: bugNamed(options.planted) };
  const scenario = await smallestScenario(fresh, run, { ...options, planted: options.planted });
  if (scenario === undefined) {
    notify("its schedule of faults does not show it again");
    return undefined;
  }
  const path = writeScenario(scenario, options.out ?? ".");
  const size = `${scenario.nodes} nodes, ${scenario.steps.length} steps, ${scenario.seconds} s`;
  notify(`${path} shows it with ${size}; play it with \`blixard simulate --scenario ${path}\``);
  return path;
}
