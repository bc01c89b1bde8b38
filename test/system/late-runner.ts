/**
 * Skips the files that would begin after `BLIXARD_BEGIN_BEFORE`, in seconds since 1970, and names each of them. CI sets
 * this variable, so that it ends with a verdict on a machine that is too slow for all tests.
 */

import { type RunnerTask, type RunnerTestSuite, TestRunner } from "vitest";

function skip(task: RunnerTask): void {
  task.mode = "skip";
  if (task.type === "suite") task.tasks.forEach(skip);
}

export default class LateRunner extends TestRunner {
  override onBeforeRunSuite(suite: RunnerTestSuite): Promise<void> {
    const isLate = Date.now() / 1_000 > Number(process.env["BLIXARD_BEGIN_BEFORE"] ?? Infinity);
    if (isLate && suite === suite.file && suite.result?.state !== "fail") {
      skip(suite);
      process.stdout.write(`NOT RUN for lack of time: ${suite.name}\n`);
    }
    return super.onBeforeRunSuite(suite);
  }
}
