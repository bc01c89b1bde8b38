/** For each planted bug: a seed that shows it, the necessary duration, and the check that detects it. */

import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { Search } from "./planted-search.ts";

const path = fileURLToPath(new URL("./planted-seeds.json", import.meta.url));

export interface Known {
  readonly seed: number;
  /** Simulated time until the bug is detected. By default, the duration in its conditions. */
  readonly seconds?: number;
  readonly by: string;
}

export function knownSeeds(): Readonly<Record<string, Known>> {
  return JSON.parse(readFileSync(path, "utf8")) as Record<string, Known>;
}

/** Saves the seeds that were found. Other entries stay. */
export function recordSeeds(searches: readonly Search[], names: readonly string[]): void {
  const known = { ...knownSeeds() } as Record<string, Known>;
  for (const { name, caught } of searches) {
    if (caught !== undefined)
      known[name] = {
        seed: caught.seed,
        ...(caught.seconds === undefined ? {} : { seconds: caught.seconds }),
        by: caught.by,
      };
  }
  const lines = names.flatMap((name) =>
    known[name] === undefined
      ? []
      : [`  ${JSON.stringify(name)}: ${JSON.stringify(known[name]).replaceAll(/([:,])/g, "$1 ")}`],
  );
  writeFileSync(path, `{\n${lines.join(",\n")}\n}\n`);
}
