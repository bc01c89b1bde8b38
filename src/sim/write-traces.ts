/**
 * Writes the traces of a run to files like those of daemons: one directory for each node, one file for each
 * incarnation.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { groupBy } from "../base/lists.ts";
import type { SimulationResult } from "./simulate.ts";

/** Writes `directory/<name>/trace-<incarnation>-0001.jsonl` and returns the paths. */
export function writeTraces(result: SimulationResult, directory: string): readonly string[] {
  const paths: string[] = [];
  for (const { name, lines } of result.lines) {
    const home = join(directory, name);
    mkdirSync(home, { recursive: true });
    for (const [incarnation, part] of groupBy(lines, (line) => line.incarnation)) {
      const path = join(home, `trace-${String(incarnation).padStart(6, "0")}-0001.jsonl`);
      writeFileSync(path, part.map((line) => `${JSON.stringify(line)}\n`).join(""));
      paths.push(path);
    }
  }
  return paths;
}
