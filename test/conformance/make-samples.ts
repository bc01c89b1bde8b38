/**
 * Functions for the scripts that make the samples of `traces/`: correct runs, and versions of them with one false
 * statement each. Check the results before you commit them.
 */

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, join, relative } from "node:path";
import type { SimulationResult } from "../../src/sim/simulation.ts";
import { writeTraces } from "../../src/sim/write-traces.ts";
import { verifyTraces } from "../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../src/checker/verify/load-specification.ts";
import { type Files, load } from "./sample-files.ts";
import { samplePath } from "../samples/sample-path.ts";

/** A change of a correct run that only the specification can detect, with the name and description of the sample. */
export interface Damage {
  readonly name: string;
  readonly about: string;
  readonly change: (files: Files) => void;
}

/**
 * Applies each damage to the run in `source` and writes a sample of `test/samples/rejected`. Prints all verdicts.
 * Throws if a sample is not rejected.
 */
export async function damage(source: string, damages: readonly Damage[]): Promise<void> {
  for (const { name, about, change } of damages) {
    const files = load(source);
    change(files);
    const directory = samplePath("rejected", name);
    write(directory, files);
    await writeVerdict(directory, about);
  }
}

/**
 * Writes a simulated run as a sample of `test/samples/accepted`, which replaces one with the same name. Returns its
 * directory.
 */
export function keep(name: string, result: SimulationResult, about: string): string {
  if (result.problems.length > 0) throw new Error(result.problems.join("\n"));
  const directory = samplePath("accepted", name);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  writeTraces(result, directory);
  writeFileSync(join(directory, "verdict.json"), `${JSON.stringify({ verdict: "accepted", about }, null, 2)}\n`);
  return directory;
}

/** Writes the lines to a new directory. */
export function write(directory: string, files: Files): void {
  rmSync(directory, { recursive: true, force: true });
  for (const [path, lines] of files) {
    mkdirSync(join(directory, path, ".."), { recursive: true });
    writeFileSync(join(directory, path), lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
  }
}

/** Writes the verdict of a damaged sample to a file. Throws if the sample is not rejected. */
export async function writeVerdict(directory: string, about: string): Promise<void> {
  const verdict = await verifyTraces({ paths: [directory], specDirectory: ownSpecDirectory() });
  if (verdict.kind !== "rejected") throw new Error(`${directory}: the verdict is ${verdict.kind}`);
  const { code, event, law, file, line, what } = verdict;
  const expected = {
    verdict: "rejected",
    about,
    code,
    at: `${relative(directory, file)}:${line}`,
    event: event?.event,
    law,
  };
  writeFileSync(join(directory, "verdict.json"), `${JSON.stringify(expected, null, 2)}\n`);
  console.log(
    `${basename(directory)}\n  ${about}\n  ${code} ${expected.at} ${expected.event ?? ""} ${law ?? ""}: ${what}\n  ${verdict.differences[0]?.conjunct ?? ""}`,
  );
}
