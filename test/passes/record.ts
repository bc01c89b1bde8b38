/**
 * The result of some test files depends only on files of the repository, and takes long to compute. While these files
 * are the same as at the last pass, a run of all tests leaves them out, except for one.
 */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import type { Reporter, TestModule } from "vitest/node";
import { Inputs } from "./inputs.ts";

/**
 * Lines "HASH FILE": with these inputs, the file has passed. Git merges it by keeping the lines of both sides, which
 * are all true.
 */
const recordFile = new URL("passed.txt", import.meta.url);

/** These files have no random cases, measure no time, and start neither daemons nor guests. */
export const recordedFiles: readonly string[] = [
  "test/conformance/levels/golden-log.test.ts",
  "test/conformance/levels/second-level.test.ts",
  "test/conformance/sample-traces.test.ts",
  "test/conformance/tla/instances.test.ts",
  "test/conformance/tla/leases.test.ts",
  "test/conformance/tla/planted-reads.test.ts",
  "test/conformance/tla/planted.test.ts",
  "test/conformance/tla/replicas.test.ts",
  "test/conformance/tla/shipped-instances.test.ts",
  "test/conformance/tla/shards.test.ts",
  "test/conformance/tla/volumes.test.ts",
  "test/conformance/verify/checkpoint.test.ts",
  "test/conformance/verify/damage.test.ts",
  "test/conformance/verify/disk-history.test.ts",
  "test/conformance/verify/linear-simulated.test.ts",
  "test/conformance/verify/lost-nodes.test.ts",
  "test/conformance/verify/read-lies.test.ts",
  "test/conformance/verify/resumption.test.ts",
  "test/conformance/verify/trace-budget.test.ts",
  "test/simulation/bound-vms.test.ts",
  "test/simulation/command-table.test.ts",
  "test/simulation/crash-at-each-persist.test.ts",
  "test/simulation/dead-drain.test.ts",
  "test/simulation/disks.test.ts",
  "test/simulation/dropped-history.test.ts",
  "test/simulation/follow.test.ts",
  "test/simulation/former-failures.test.ts",
  "test/simulation/interrupted-joins.test.ts",
  "test/simulation/known-rooms.test.ts",
  "test/simulation/late-source.test.ts",
  "test/simulation/lease-reads.test.ts",
  "test/simulation/leases.test.ts",
  "test/simulation/merges.test.ts",
  "test/simulation/migration.test.ts",
  "test/simulation/planted.test.ts",
  "test/simulation/networks.test.ts",
  "test/simulation/programs.test.ts",
  "test/simulation/reservations.test.ts",
  "test/simulation/same-seed.test.ts",
  "test/simulation/scenarios.test.ts",
  "test/simulation/schedule.test.ts",
  "test/simulation/second-copies.test.ts",
  "test/simulation/second-level.test.ts",
  "test/simulation/shard-leader-killed.test.ts",
  "test/simulation/shard-mistakes.test.ts",
  "test/simulation/shards.test.ts",
  "test/simulation/small-instance.test.ts",
  "test/unit/machine/decisions/service.test.ts",
  "test/unit/machine/decisions/volume.test.ts",
  "test/unit/node/membership/key-changes.test.ts",
  "test/unit/replica/long-life.test.ts",
  "test/unit/storage/failed-sync.test.ts",
  "test/unit/storage/gather.test.ts",
  "test/unit/storage/known-damage.test.ts",
  "test/unit/trace/redaction.test.ts",
  "test/unit/trace/writer-disk.test.ts",
  "test/unit/verify/history/linearizability-random.test.ts",
  "test/unit/verify/other-causes.test.ts",
  "test/unit/verify/threads.test.ts",
  "test/unit/verify/tla-export.test.ts",
  "test/unit/verify/verify-command.test.ts",
];

/** These take about a minute or more, so they run only if an input has changed, and with `npm run test:all`. */
const longFiles: readonly string[] = [
  "test/conformance/tla/planted.test.ts",
  "test/conformance/tla/shipped-instances.test.ts",
  "test/conformance/verify/damage.test.ts",
  "test/simulation/command-table.test.ts",
  "test/simulation/disks.test.ts",
  "test/simulation/dropped-history.test.ts",
  "test/simulation/former-failures.test.ts",
  "test/simulation/migration.test.ts",
  "test/simulation/planted.test.ts",
];

const linesIn = (file: URL): readonly string[] =>
  existsSync(file) ? readFileSync(file, "utf8").split("\n").filter(Boolean) : [];

export class Passes implements Reporter {
  /** Files that have passed with their present inputs. */
  readonly known: readonly string[];
  readonly #root: string;
  readonly #record: URL;
  readonly #hashes: ReadonlyMap<string, string>;
  #omitted: readonly string[] = [];

  constructor(root: string, files: readonly string[], record = recordFile) {
    this.#root = root;
    this.#record = record;
    this.#hashes = hashesOf(root, files);
    const lines = new Set(linesIn(record));
    this.known = files.filter((file) => lines.has(`${this.#hashes.get(file)} ${file}`));
  }

  /** Returns the known files except for one, which `seed` selects among those that do not take long. */
  omitted(seed: number): readonly string[] {
    const short = this.known.filter((file) => !longFiles.includes(file));
    const again = short[seed % short.length];
    this.#omitted = this.known.filter((file) => file !== again);
    return this.#omitted;
  }

  /** A run that is interrupted later has also shown that this file passes. */
  onTestModuleEnd(module: TestModule): void {
    if (hasPassed(module)) this.record([module.relativeModuleId]);
  }

  onTestRunEnd(): void {
    const { length } = this.#omitted;
    if (length > 0)
      process.stdout.write(
        `${length} more test files have passed with the same inputs; \`npm run test:all\` runs them\n`,
      );
  }

  /** Records that these files have passed, unless an input has changed since the start of the run. */
  record(files: readonly string[]): void {
    const unknown = files.filter((file) => this.#hashes.has(file) && !this.known.includes(file));
    if (unknown.length === 0) return;
    const now = hashesOf(this.#root, unknown);
    const passed = [...now].filter(([file, hash]) => this.#hashes.get(file) === hash);
    if (passed.length === 0) return;
    const others = linesIn(this.#record).filter((line) => !passed.some(([file]) => line.endsWith(` ${file}`)));
    const lines = [...others, ...passed.map(([file, hash]) => `${hash} ${file}`)];
    const byFile = (line: string): string => line.slice(line.indexOf(" "));
    lines.sort((one, other) => (byFile(one) < byFile(other) ? -1 : 1));
    writeFileSync(this.#record, `${lines.join("\n")}\n`);
  }
}

function hashesOf(root: string, files: readonly string[]): ReadonlyMap<string, string> {
  const inputs = new Inputs(root);
  return new Map(files.map((file) => [file, inputs.hash(file)]));
}

/** Whether every test of the file was run and has passed. */
function hasPassed(module: TestModule): boolean {
  return module.ok() && [...module.children.allTests()].every((test) => test.result().state === "passed");
}
