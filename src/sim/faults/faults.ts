/**
 * Injects faults by swarm testing: every seed enables a different mix of faults at different rates, so that rare
 * combinations occur (Groce et al. 2012). Each fault is drawn as a step of a scenario, which contains all its details.
 * The steps of a run form its schedule; played again with the same seed, they give the same run.
 */

import { drawStep, drawConditions } from "./fault-draw.ts";
import { momentKinds, type FaultKind } from "./fault-kinds.ts";
import { goodLinks } from "../world/network.ts";
import { newStage, playStep, type Stage } from "./scenario-play.ts";
import type { ScenarioStep } from "./scenario-step.ts";
import type { SimulationParts } from "../simulation-parts.ts";
import type { Chance } from "../world/chance.ts";
import type { DiskQuality } from "../world/world.ts";

export const goodDisk: DiskQuality = { minWriteMs: 0.5, maxWriteMs: 4, stallChance: 0, stallMs: 0 };

/** Whether ordinary writes take long enough to disturb an election. */
export const isOverloaded = ({ maxWriteMs }: DiskQuality): boolean => maxWriteMs >= 300;

/**
 * Mean time between two faults of any kind, in milliseconds. Each seed draws from this range, so that some clusters
 * work well and others hardly make progress.
 */
const anyFaultMs = { least: 700, most: 5_000 };
/** The rate of each kind differs from the average by up to this factor. */
const skew = 3;

/** A step of the schedule with the kind of its fault. */
export interface ScheduledFault {
  readonly kind: FaultKind;
  readonly step: ScenarioStep;
}

export interface FaultOptions {
  readonly kinds: readonly FaultKind[];
  /** Multiplies the mean times between faults. */
  readonly pace: number;
}

export class Faults {
  /** All injected faults, in order. */
  readonly schedule: ScheduledFault[] = [];
  readonly #parts: SimulationParts;
  readonly #options: FaultOptions;
  readonly #chance: Chance;
  readonly #stage: Stage;
  #startedMs = 0;
  #stopped = false;

  constructor(parts: SimulationParts, options: FaultOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#chance = parts.world.chance.stream("faults");
    this.#stage = newStage(parts);
  }

  start(): void {
    const { kinds, pace } = this.#options;
    this.#startedMs = this.#parts.world.scheduler.nowMs;
    const rates = new Map<FaultKind, number>();
    for (const kind of kinds) {
      const step = drawConditions(kind, this.#chance);
      if (step !== undefined) this.#applyStep(kind, step);
      const meanMs = momentKinds[kind];
      if (meanMs !== undefined) rates.set(kind, this.#logarithmic(1, skew) / meanMs);
    }
    const total = [...rates.values()].reduce((sum, rate) => sum + rate, 0);
    const meanMs = this.#logarithmic(anyFaultMs.least, anyFaultMs.most) * pace;
    for (const [kind, rate] of rates) this.#again(kind, (meanMs * total) / rate);
  }

  #logarithmic(least: number, most: number): number {
    return Math.exp(this.#chance.between(Math.log(least), Math.log(most)));
  }

  /**
   * Schedules the next fault. Times are whole milliseconds after the start, so that a scenario can state them exactly.
   */
  #again(kind: FaultKind, meanMs: number): void {
    const { scheduler } = this.#parts.world;
    const atMs = Math.ceil(scheduler.nowMs - this.#startedMs + this.#chance.exponential(meanMs));
    scheduler.at(this.#startedMs + atMs, () => {
      if (this.#stopped) return;
      for (const step of drawStep(kind, this.#parts, this.#chance))
        this.#applyStep(kind, { ...step, at: atMs / 1_000 });
      this.#again(kind, meanMs);
    });
  }

  #applyStep(kind: FaultKind, step: ScenarioStep): void {
    this.schedule.push({ kind, step });
    playStep(this.#stage, step, kind);
  }

  stop(): void {
    this.#stopped = true;
  }
}

/**
 * Ends all faults: links, disks and clocks work again, stopped nodes start, and paused nodes continue. Overloaded disks
 * stay slow, because the cluster must work on them.
 */
export function healAll({ world }: SimulationParts): void {
  world.network.heal();
  world.network.quality = goodLinks;
  if (!isOverloaded(world.disk)) world.disk = goodDisk;
  world.launchCrashChance = 0;
  world.upgrade?.calm();
  for (const node of world.nodes.values()) {
    node.onWrite = null;
    node.onPoint = null;
    node.trouble = null;
    node.clock.setRate(1, 0);
    node.resume();
    if (node.incarnation > 0) node.start();
  }
}
