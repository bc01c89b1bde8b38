/**
 * The resources of one test file. At the end, all its processes are stopped. Its data is removed if the tests passed;
 * otherwise it is kept, and its directory is printed.
 */

import { mkdtempSync, readFileSync, readdirSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type RunnerTask, afterAll, afterEach, inject } from "vitest";
import { Cluster } from "./cluster.ts";
import type { LaunchOptions } from "./test-node.ts";
import { endProcessesIn, guardProcessesIn } from "./own-processes.ts";
import { type Outcome, type ProgramOptions, blixard } from "./program.ts";

export class Run {
  readonly directory = realpathSync(mkdtempSync(join(tmpdir(), "blixard-e2e-")));
  readonly #clusters: Cluster[] = [];
  failed = false;
  /** Whether the traces of its clusters are checked after all tests. */
  isVerified = true;

  /** Starts daemons n1 … and forms a cluster. With 0, no daemon is started. */
  async cluster(size: number, launchOptions: LaunchOptions = {}): Promise<Cluster> {
    const at = this.#clusters.length;
    const cluster = new Cluster(at === 0 ? this.directory : mkdtempSync(join(this.directory, "cluster-")));
    this.#clusters.push(cluster);
    return size === 0 ? cluster : cluster.form(size, launchOptions);
  }

  /** Stops the daemons of all clusters so far. Their data and traces stay until the end of the run. */
  async stopClusters(): Promise<void> {
    await Promise.all(this.#clusters.flatMap(({ live }) => live.map((node) => node.stop())));
  }

  /** Runs a command that needs no cluster of this run. */
  cli(args: readonly string[], options: ProgramOptions = {}): Promise<Outcome> {
    return blixard(args, { directory: this.directory, ...options });
  }

  /**
   * Stops everything. The traces are kept, because `build-once.ts` verifies them together with those of all other
   * tests.
   */
  async end(): Promise<void> {
    const isGood = !this.failed;
    this.failed = true;
    try {
      if (isGood && this.isVerified) for (const cluster of this.#clusters) await cluster.leaveTraces(inject("traces"));
      this.failed = !isGood;
    } finally {
      await endProcessesIn(this.directory);
      if (this.failed) this.#printLocation();
      else rmSync(this.directory, { recursive: true, force: true });
    }
  }

  #printLocation(): void {
    process.stderr.write(`\nThe data of this run is kept in ${this.directory}\n`);
    for (const file of readdirSync(this.directory).filter((name) => name.endsWith(".log"))) {
      const tail = readFileSync(join(this.directory, file), "utf8").trimEnd().split("\n").slice(-6);
      process.stderr.write(`${file}:\n  ${tail.map((line) => line.slice(0, 300)).join("\n  ")}\n`);
    }
  }
}

/** Makes the run of the calling test file. */
export function useRun(): Run {
  const run = new Run();
  const lastWill = guardProcessesIn(run.directory);
  afterEach(({ task }) => {
    if (task.result?.state === "fail") run.failed = true;
  });
  // Vitest requires a pattern as the first parameter.
  // eslint-disable-next-line no-empty-pattern
  afterAll(({}, file) => {
    // No `afterEach` follows a `beforeAll` that fails.
    if (hasFailure(file)) run.failed = true;
    // If `end` fails, the guard stays and kills the remaining processes after this one has ended.
    return run.end().then(lastWill);
  });
  return run;
}

function hasFailure(task: Readonly<RunnerTask>): boolean {
  return task.result?.state === "fail" || ("tasks" in task && task.tasks.some(hasFailure));
}

/**
 * Makes the run of a file in which each test has its own clusters. Their daemons stop after the test, because idle ones
 * take processor time, and write trace lines that must be verified.
 */
export function useRunWithClusterPerTest(): Run {
  const run = useRun();
  // After a failure, a daemon may be paused.
  afterEach(({ task }) => (run.failed || task.result?.state === "fail" ? undefined : run.stopClusters()));
  return run;
}
