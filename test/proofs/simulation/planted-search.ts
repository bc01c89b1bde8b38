/** Searches for a seed that shows a planted bug, and checks the same runs without the bug. */

import { conditionsOf } from "./planted-conditions.ts";
import type { Conditions } from "./planted-conditions.ts";
import { notice } from "./planted-check.ts";
import type { Detection } from "./planted-check.ts";
import type { Known } from "./planted-known.ts";
import { checksFor, runMistake } from "./planted-mistakes.ts";

export interface Search {
  readonly name: string;
  /** Undefined if no check detected the bug. */
  readonly caught?: Detection & { readonly seed: number; readonly seconds?: number };
  readonly seeds: number;
  readonly cpuSeconds: number;
  /** What was detected instead, in the last run with any error. */
  readonly instead: string | null;
}

export interface SearchBounds {
  readonly firstSeed: number;
  /** Durations to try with the first seed before a run of full length. */
  readonly seconds: readonly number[];
  readonly seeds: number;
  readonly cpuSeconds: number;
}

/**
 * Returns the limits for a search that begins with the known seed. Another change may have moved the bug to a different
 * run, so the following seeds are tried too.
 */
export function quickBounds(known?: Pick<Known, "seed" | "seconds">): SearchBounds {
  const { seed = 1, seconds } = known ?? {};
  return { firstSeed: seed, seconds: seconds === undefined ? [] : [seconds], seeds: 40, cpuSeconds: 30 };
}

/** Ends with the first run in which one of the expected checks detects the bug. */
export async function search(name: string, bounds: SearchBounds, control: Control): Promise<Search> {
  const caughtBy = checksFor(name);
  const conditions = conditionsOf(name);
  const began = process.cpuUsage();
  let instead: string | null = null;
  for (const seconds of bounds.seconds) {
    const shorter = { ...conditions, seconds };
    control.add(shorter, bounds.firstSeed);
    const found = await tryBug(shorter, bounds.firstSeed, name);
    if (typeof found !== "object" || found === null || !caughtBy.includes(found.by)) continue;
    const { user, system } = process.cpuUsage(began);
    return {
      name,
      caught: { ...found, seed: bounds.firstSeed, seconds },
      seeds: 1,
      cpuSeconds: (user + system) / 1e6,
      instead,
    };
  }
  for (let seeds = 1; ; seeds += 1) {
    const seed = bounds.firstSeed + seeds - 1;
    control.add(conditions, seed);
    const found = await tryBug(conditions, seed, name);
    const { user, system } = process.cpuUsage(began);
    const cpuSeconds = (user + system) / 1e6;
    if (typeof found === "object" && found !== null && caughtBy.includes(found.by))
      return { name, caught: { ...found, seed }, seeds, cpuSeconds, instead };
    if (found !== null)
      instead =
        typeof found === "string" ? `seed ${seed}: ${found}` : `seed ${seed}: caught by ${found.by} (${found.detail})`;
    if (seeds >= bounds.seeds || cpuSeconds >= bounds.cpuSeconds) return { name, seeds, cpuSeconds, instead };
  }
}

async function tryBug(conditions: Conditions, seed: number, name: string | null): Promise<Detection | string | null> {
  try {
    const { noticed, besides } = await notice(await runMistake(conditions, seed, name));
    return noticed ?? (besides === null ? null : `only ${besides}`);
  } catch (error) {
    return `the check itself failed: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`;
  }
}

/** The runs to repeat without a planted bug. Each combination of conditions and seed is included once. */
export class Control {
  readonly #runs = new Map<string, { readonly conditions: Conditions; readonly seed: number }>();

  add(conditions: Conditions, seed: number): void {
    this.#runs.set(JSON.stringify([conditions, seed]), { conditions, seed });
  }

  get size(): number {
    return this.#runs.size;
  }

  /** Returns the errors found without a planted bug. There must be none. */
  async findings(): Promise<readonly string[]> {
    const findings: string[] = [];
    for (const { conditions, seed } of this.#runs.values()) {
      const found = await tryBug(conditions, seed, null);
      if (found === null) continue;
      findings.push(
        `seed ${seed} of ${JSON.stringify(conditions)}: ${typeof found === "string" ? found : `${found.by}: ${found.detail}`}`,
      );
    }
    return findings;
  }
}
