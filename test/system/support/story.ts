/** A test that consists of named steps, of which each needs the state that the previous one has left. */

import { test } from "vitest";
import { within } from "./eventually.ts";

interface StoryOptions {
  readonly skip?: boolean;
  /** The time limit of each step. The default is that of a test with daemons. */
  readonly stepMs?: number;
}

/** Adds a step to a story. `deadlineMs` replaces `stepMs` for this step. */
type AddStep = (name: string, work: () => unknown, deadlineMs?: number) => void;

export interface Steps extends AddStep {
  /** Leaves the step out if the condition holds. It then counts as a skipped test of its own. */
  skipIf(condition: boolean): AddStep;
}

/**
 * Registers one test, and returns the function that adds its steps. They run in the order of these calls. The first
 * error ends the test and names its step. With BLIXARD_FIGURES=1 the test prints the time of each step.
 */
export function story(title: string, { skip = false, stepMs = 1_200_000 }: StoryOptions = {}): Steps {
  const steps: (() => Promise<void>)[] = [];
  test(title, { skip, timeout: 0 }, async () => {
    for (const step of steps) await step();
  });
  const add: AddStep = (name, work, deadlineMs = stepMs) => void steps.push(() => runStep(name, work, deadlineMs));
  const omit: AddStep = (name, work) => test(`${title}: ${name}`, { skip: true }, work);
  return Object.assign(add, { skipIf: (condition: boolean) => (condition ? omit : add) });
}

async function runStep(name: string, work: () => unknown, deadlineMs: number): Promise<void> {
  const startMs = performance.now();
  try {
    await within(Promise.resolve(work()), deadlineMs, "the step ends");
  } catch (error) {
    // Vitest prints the difference of a failed assertion only if it gets the original error.
    if (error instanceof Error) Object.defineProperty(error, "message", { value: `step "${name}": ${error.message}` });
    throw error;
  }
  if (process.env["BLIXARD_FIGURES"] === "1")
    process.stdout.write(`${((performance.now() - startMs) / 1000).toFixed(1)} s: ${name}\n`);
}
