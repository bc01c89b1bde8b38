/** The simulated runs in which mutants are tried. This is the entry of the bundle that has the mutants. */

import { simulate, type SimulationOptions } from "../../../src/sim/simulate.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { pinnedVms } from "../simulation/pinned-vms.ts";
import { cephBySeed } from "../simulation/ceph-runs.ts";
import { movingDisks } from "../simulation/moving-disks.ts";
import { outages } from "../simulation/outages.ts";
import { copiesBySeed } from "../simulation/replicas.ts";
import { runWithSlowVms } from "../simulation/slow-vms.ts";
import { play, stories } from "../simulation/stories.ts";
import { calmDays } from "./calm-days.ts";
import { HostWatch, whileWatching } from "./host-watch.ts";
import { EndlessLoop, MutantSwitch, setSwitch } from "./mutant-switch.ts";
import { gravest, type Symptom } from "./trial.ts";

const withClients = (options: Partial<SimulationOptions>) => (seed: number) =>
  simulate({ ...movingDisks, seed, nodes: 3, seconds: 15, faults: [], clients: 2, thinkMs: 150, ...options });

const workloads: Readonly<Record<string, (seed: number) => unknown>> = {
  calm: calmDays,
  failovers: withClients({ faults: ["pause", "isolate-leader", "one-way", "crash", "guest-ends"], seconds: 25 }),
  moves: withClients({ faults: ["loss", "crash", "launch-crash"], moveShare: 0.85, slowVmsMs: 100 }),
  programs: withClients({ faults: ["pause", "crash", "guest-ends"], programShare: 0.95 }),
  pinned: withClients({ clients: 0, seconds: 40, script: (parts) => pinnedVms(parts, 20_000) }),
  outages: withClients({ clients: 0, seconds: 90, freezes: true, script: (parts) => outages(parts, 60_000) }),
  impatient: runWithSlowVms,
  replicas: (seed) => copiesBySeed(seed, {}, { untilMs: 30_000, deathShare: 0.3 }),
  "replica-moves": (seed) => copiesBySeed(seed, {}, { untilMs: 20_000, deathShare: 0, movesLive: true }),
  ceph: (seed) => cephBySeed(seed, 30_000),
};

/** The other stories have no worker, or a level or an operator for which the watch of the hosts is not made. */
const storyNames = ["requests", "kills", "task", "live-migrations", "copies", "stamps", "ceph-writers"] as const;

/** Returns the names of the stories, and of each workload with these seeds. */
export function runNames(seeds: readonly number[]): readonly string[] {
  return [...storyNames, ...seeds.flatMap((seed) => Object.keys(workloads).map((name) => `${name} ${seed}`))];
}

export interface RunOutcome {
  /** The gravest one. */
  readonly symptom: Symptom | undefined;
  readonly reached: ReadonlySet<number>;
  readonly calls: number;
  readonly lines: readonly (readonly TraceLine[])[];
}

export function runWithMutant(run: string, mutant: number | null, mostCalls?: number): RunOutcome {
  const [name = "", seed] = run.split(" ");
  const switches = new MutantSwitch(mutant, mostCalls);
  const watch = new HostWatch();
  const symptoms: Symptom[] = [];
  setSwitch(switches);
  try {
    whileWatching(watch, () =>
      seed === undefined ? play(stories[name as (typeof storyNames)[number]]) : workloads[name]!(Number(seed)),
    );
  } catch (error) {
    symptoms.push({ kind: error instanceof EndlessLoop ? "crash" : "unknown", text: String(error) });
  }
  const nodes = [...(watch.world?.nodes.values() ?? [])].filter(({ incarnation }) => incarnation > 0);
  for (const node of nodes) node.flush();
  const { reached, calls } = switches;
  const lines = nodes.map(({ trace }) => trace.lines);
  // An error of a daemon ends the run. Other problems have no kind, such as a move that never ends.
  const kind = nodes.some(({ state }) => state === "broken") ? "crash" : "unknown";
  const problems = (watch.world?.problems ?? []).map((text): Symptom => ({ kind, text }));
  return { symptom: gravest([...watch.harms, ...problems, ...symptoms]), reached, calls, lines };
}
