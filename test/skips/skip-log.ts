/**
 * Records the skipped tests of several runs of Vitest in one file. As a program, it reads such a file, and fails if a
 * test was skipped for which `allowed-skips.ts` gives no reason.
 */

import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import type { Reporter, TestModule } from "vitest/node";
import { type AllowedSkip, allowedSkips } from "./allowed-skips.ts";

export interface Skip {
  readonly file: string;
  /** The titles of its suites, and its own. */
  readonly title: string;
  /** What the test has passed to `skip`. */
  readonly note?: string | undefined;
}

export class SkipLog implements Reporter {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /** A run without skips creates the file, too, so that a missing file means that nothing was recorded. */
  onTestRunEnd(modules: readonly TestModule[]): void {
    const lines = modules.flatMap(skipsOf).map((skip) => `${JSON.stringify(skip)}\n`);
    appendFileSync(this.#path, lines.join(""));
  }
}

function skipsOf(module: TestModule): readonly Skip[] {
  return [...module.children.allTests()].flatMap((test) => {
    const result = test.result();
    return result.state === "skipped"
      ? [{ file: module.relativeModuleId, title: test.fullName, note: result.note }]
      : [];
  });
}

export function readSkips(path: string): readonly Skip[] {
  const lines = readFileSync(path, "utf8").split("\n").filter(Boolean);
  return [...new Set(lines)].map((line) => JSON.parse(line) as Skip);
}

function reasonFor({ file, title }: Skip): AllowedSkip | undefined {
  return allowedSkips.find((allowed) => allowed.file === file && title.includes(allowed.title));
}

/** Prints each skip with its reason, and returns the exit status. */
function checkSkips(path: string): number {
  if (!existsSync(path)) {
    console.log(`error: ${path} does not exist. Run the tests with BLIXARD_SKIP_LOG=${path} first.`);
    return 1;
  }
  const skips = readSkips(path);
  for (const skip of skips) {
    const allowed = reasonFor(skip);
    const name = `${skip.file} > ${skip.title}`;
    if (allowed !== undefined) console.log(`skipped: ${name}\n  ${allowed.reason}`);
    // The summary of `.ci/run` repeats the lines that begin like this.
    else console.log(` FAIL  skipped without a listed reason: ${name}\n  ${skip.note ?? "See its condition."}`);
  }
  if (skips.every(reasonFor)) return 0;
  console.log("Give these tests what they need, or give a reason in test/skips/allowed-skips.ts.");
  return 1;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) process.exitCode = checkSkips(process.argv[2] ?? "");
