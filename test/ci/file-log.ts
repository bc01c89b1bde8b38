/** Writes a line of JSON for each test file that has run, from which `.ci/run` takes counts and costs. */

import { appendFileSync } from "node:fs";
import type { Reporter, TestModule } from "vitest/node";

export class FileLog implements Reporter {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  onTestModuleEnd(module: TestModule): void {
    const tests = [...module.children.allTests()];
    const count = (state: string): number => tests.filter((test) => test.result().state === state).length;
    const { collectDuration, duration } = module.diagnostic();
    const line = {
      file: module.relativeModuleId,
      passed: count("passed"),
      failed: count("failed"),
      skipped: tests.length - count("passed") - count("failed"),
      elapsedMs: Math.round(collectDuration + duration),
      processorMs: module.meta().processorMs ?? 0,
    };
    appendFileSync(this.#path, `${JSON.stringify(line)}\n`);
  }
}
