/**
 * Scenarios: steps at given times, and the events that the trace must contain. They can be read and written with
 * knowledge of Raft, without TypeScript.
 */

import { UserError } from "../base/errors.ts";
import { brackets, mostNesting, tooDeepLine } from "../base/nesting.ts";
import { isScenarioStep, type ScenarioStep } from "./faults/scenario-step.ts";
import { newStage, playStep, type Stage } from "./faults/scenario-play.ts";
import type { SimulationOptions, SimulationResult } from "./simulate.ts";
import type { PlantedBug } from "./planted/planted-bug.ts";

export interface Scenario {
  readonly name: string;
  /** What the scenario shows, with the section of the paper. */
  readonly about: string;
  readonly seed: number;
  readonly nodes: number;
  readonly seconds: number;
  /** The number of clients that write all the time. With 0, only `put` steps write. */
  readonly clients: number;
  /** Mean pause of a client between two requests, 120 ms by default. */
  readonly thinkMs?: number;
  /** Share of requests about VMs, 0 by default. */
  readonly vmShare?: number;
  /** Whether the cluster starts with the first release and is upgraded. */
  readonly upgrade?: boolean;
  /** `sqlite` uses the real storage. */
  readonly storage?: StorageMode;
  /** The name of a planted bug. */
  readonly planted?: string;
  readonly steps: readonly ScenarioStep[];
  readonly expect: readonly Expectation[];
}

export const storageModes = ["memory", "sqlite"] as const;
export type StorageMode = (typeof storageModes)[number];

/** The number of trace lines with this event. `where` selects lines by their fields. */
export interface Expectation {
  readonly event: string;
  readonly where?: Readonly<Record<string, unknown>>;
  readonly atLeast?: number;
  readonly atMost?: number;
}

/**
 * Parses a scenario. Throws `UserError INVALID_ARGUMENT` if it is not valid. `source` is its origin, for the message.
 */
export function parseScenario(text: string, source: string): Scenario {
  const refuse = (what: string): never => {
    throw new UserError("INVALID_ARGUMENT", `the scenario ${source} ${what}`, {
      next: "See test/proofs/simulation/scenarios for examples.",
    });
  };
  const deepLine = tooDeepLine(text, brackets);
  if (deepLine !== null) return refuse(`is nested more than ${mostNesting} times in line ${deepLine}`);
  let document: unknown;
  try {
    document = JSON.parse(text);
  } catch (error) {
    return refuse(`is not valid JSON: ${(error as Error).message}`);
  }
  if (typeof document !== "object" || document === null) return refuse("must be an object");
  const {
    name,
    about = "",
    seed,
    nodes,
    seconds,
    clients = 0,
    steps = [],
    expect = [],
  } = document as Record<string, unknown>;
  const {
    thinkMs = 120,
    vmShare = 0,
    storage = "memory",
    planted,
    upgrade = false,
  } = document as Record<string, unknown>;
  if (typeof name !== "string" || typeof about !== "string") return refuse("needs a name");
  const numbers = { seed, nodes, seconds, clients, thinkMs, vmShare };
  for (const [field, value] of Object.entries(numbers)) {
    if (typeof value !== "number" || !(value >= 0)) return refuse(`needs ${field} as a number that is not negative`);
  }
  if (!storageModes.some((mode) => mode === storage))
    return refuse(`has an unknown storage; use one of ${storageModes.join(", ")}`);
  if (planted !== undefined && typeof planted !== "string") return refuse("needs planted as the name of a bug");
  if (typeof upgrade !== "boolean") return refuse("has an upgrade that is neither true nor false");
  if (!Array.isArray(steps) || !Array.isArray(expect)) return refuse("needs steps and expect as lists");
  for (const [at, step] of steps.entries())
    if (!isScenarioStep(step)) return refuse(`has an invalid step (number ${at + 1}): ${JSON.stringify(step)}`);
  const plain = {
    name,
    about,
    storage: storage as StorageMode,
    steps,
    expect,
    ...(upgrade ? { upgrade } : {}),
    ...(planted === undefined ? {} : { planted }),
  };
  return { ...plain, ...(numbers as Record<keyof typeof numbers, number>) };
}

/**
 * Returns the options to simulate a scenario. `missing` is called for steps that name a node that does not exist;
 * without it, such steps throw an error.
 */
export function optionsOf(
  scenario: Scenario,
  planted: PlantedBug | null = null,
  missing?: (step: ScenarioStep) => void,
): SimulationOptions {
  const { seed, nodes, seconds, clients, thinkMs = 120, vmShare = 0, upgrade = false, steps } = scenario;
  return {
    seed,
    nodes,
    seconds,
    faults: [],
    clients,
    thinkMs,
    vmShare,
    upgrade,
    planted,
    script: (parts) => {
      const stage = newStage(parts);
      const { scheduler } = parts.world;
      for (const step of steps)
        scheduler.at(scheduler.nowMs + Math.round(step.at * 1e6) / 1_000, () => playOrMiss(stage, step, missing));
    },
  };
}

function playOrMiss(stage: Stage, step: ScenarioStep, missing: ((step: ScenarioStep) => void) | undefined): void {
  try {
    playStep(stage, step);
  } catch (error) {
    if (missing === undefined || !(error instanceof UserError)) throw error;
    missing(step);
  }
}

/** Returns `result` with the unmet expectations of `scenario` as additional problems. */
export function withExpectations(scenario: Scenario, result: SimulationResult): SimulationResult {
  return {
    ...result,
    problems: [...result.problems, ...scenario.expect.flatMap((expectation) => unmet(result, expectation))],
  };
}

/** Converts a random run to a scenario that gives the same run. */
export function recordedScenario(
  options: SimulationOptions,
  result: SimulationResult,
  more: Pick<Scenario, "storage" | "planted">,
): Scenario {
  const { seed, nodes, seconds, clients = 3, thinkMs = 120, vmShare = 0.15 } = options;
  const steps = result.schedule.map(({ step }) => step);
  return {
    name: `seed-${seed}`,
    about: "",
    seed,
    nodes,
    seconds,
    clients,
    thinkMs,
    vmShare,
    ...(result.upgraded ? { upgrade: true } : {}),
    ...more,
    steps,
    expect: [],
  };
}

function unmet(result: SimulationResult, { event, where = {}, atLeast = 1, atMost = Infinity }: Expectation): string[] {
  const wanted = Object.entries(where);
  let count = 0;
  for (const { lines } of result.lines) {
    for (const line of lines) {
      const fields = line as unknown as Record<string, unknown>;
      if (
        line.event === event &&
        wanted.every(([field, value]) => JSON.stringify(fields[field]) === JSON.stringify(value))
      )
        count += 1;
    }
  }
  if (count >= atLeast && count <= atMost) return [];
  const bounds = atMost === Infinity ? `at least ${atLeast}` : `${atLeast} to ${atMost}`;
  return [`expected ${bounds} lines of ${event} ${JSON.stringify(where)}, found ${count}`];
}
