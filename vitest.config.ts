import { statSync } from "node:fs";
import { join, relative } from "node:path";
import { BaseSequencer, type Reporter, type TestSpecification } from "vitest/node";
import { defineConfig } from "vitest/config";
import { builtModule, builtModules } from "./test/built-modules.ts";
import { FileLog } from "./test/ci/file-log.ts";
import { readParts, tablePath } from "./test/ci/parts.js";
import { seed } from "./test/seeds.ts";
import { SkipLog } from "./test/skips/skip-log.ts";
import { clusterTests, slowTests, tiers } from "./test/tiers.ts";

/** These files replace modules, or change settings of the whole process, so each one gets its own. */
const isolated = [
  "test/unit/daemon/services/projects/reworded-views.test.ts",
  "test/unit/trace/writer-disk.test.ts",
  "test/unit/drivers/disks/pools/volume-relocation.test.ts",
  "test/unit/transport/socket-owner-errors.test.ts",
  "test/unit/client/importers/disk-image-full.test.ts",
  "test/unit/drivers/qemu/disks/disk-errors.test.ts",
  "test/unit/drivers/qemu/disks/qemu-view.test.ts",
  "test/unit/daemon/host/v8-flags.test.ts",
  "test/unit/daemon/notifier.test.ts",
  "test/unit/drivers/disks/snapshots/unexamined-volume.test.ts",
  "test/unit/daemon/mail-recipients.test.ts",
  "test/unit/log-store/log/log.test.ts",
];

/** Tests that compute. */
const computing = {
  // Ten times the duration of the longest test on an idle machine. The limit is only for tests that hang.
  testTimeout: 180_000,
  hookTimeout: 180_000,
  // Simulations and checks of traces create many objects with a short life. With V8's default of 16 MB for young
  // objects they need a fifth more time.
  execArgv: ["--max-semi-space-size=64"],
};

/** Node.js loads the sources itself. Vitest would translate each module, and call a getter for each imported name. */
const native = { experimental: { viteModuleRunner: false, nodeLoader: false } };

/** Tests with real daemons. The set-up builds the program, and verifies the traces of all clusters at the end. */
const withDaemons = {
  globalSetup: ["test/system/support/build-once.ts"],
  // Each command and each wait has its own deadline.
  testTimeout: 1_200_000,
  hookTimeout: 420_000,
};

/**
 * The name of a project begins with that of its tier. Projects run in this order. A process that several files share
 * ends if the next file belongs to another project, and loading the program again takes seconds.
 */
const projects = [
  { name: "quick-clusters", include: clusterTests, ...withDaemons },
  { name: "quick-isolated", include: isolated, ...computing, isolate: true },
  { name: "quick", include: tiers.quick.files, exclude: [...clusterTests, ...isolated], ...computing, ...native },
  // With more files at once, idle daemons and needless elections take the processors from the tests.
  { name: "system", include: tiers.system.files, ...withDaemons, maxWorkers: 3, sequence: { groupOrder: 3 } },
  {
    name: "proofs",
    include: tiers.proofs.files,
    ...computing,
    globalSetup: ["test/system/support/build-once.ts"],
    maxWorkers: 2,
    sequence: { groupOrder: 1 },
  },
  {
    name: "slow",
    include: slowTests.files,
    ...withDaemons,
    hookTimeout: 1_200_000,
    // One process has the states of 100 simulated daemons.
    execArgv: [...computing.execArgv, "--max-old-space-size=12288"],
    maxWorkers: 1,
    sequence: { groupOrder: 2 },
  },
];

// If this names a file, each process of Node.js parses all its certificates at the start, which takes 40 ms. No
// test needs them.
delete process.env["NODE_EXTRA_CA_CERTS"];

// Processes and threads of tests share what Node.js has compiled, with the types removed.
process.env["NODE_COMPILE_CACHE"] ??= join(import.meta.dirname, "node_modules/.cache/compiled");

// Guests of tests send nothing outside. Only tests with a network of their own give them access.
process.env["BLIXARD_ISOLATE_GUESTS"] = "1";

// A command without --addr must not find the daemon of another test.
process.env["BLIXARD_FIND_DAEMON"] = "no";

// All processes of a run use the same seed.
if (process.env["BLIXARD_SEED"] === "new") process.stderr.write(`To repeat this run, set BLIXARD_SEED=${seed}\n`);
process.env["BLIXARD_SEED"] = String(seed);

/** `.ci/run` collects the skipped tests in one file, and the counts and times of the test files in another. */
const skipLogPath = process.env["BLIXARD_SKIP_LOG"];
const fileLogPath = process.env["BLIXARD_FILE_LOG"];
const logs = [
  ...(skipLogPath === undefined ? [] : [new SkipLog(skipLogPath)]),
  ...(fileLogPath === undefined ? [] : [new FileLog(fileLogPath)]),
];

const costs = new Map<string, number>(
  readParts(join(import.meta.dirname, tablePath)).flatMap(({ tests }) => Object.entries<number>(tests)),
);

/** Files of `npm test` have no cost of their own, so their size stands for it. */
function expectedCost({ moduleId }: TestSpecification): number {
  return costs.get(relative(import.meta.dirname, moduleId)) ?? statSync(moduleId).size / 1_000;
}

/** In each project the slowest files run first, so that all processors are busy until the end. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ project }: TestSpecification): number => projects.findIndex(({ name }) => name === project.name);
    return files.toSorted((one, other) => rank(one) - rank(other) || expectedCost(other) - expectedCost(one));
  }
}

/** Ends the output of `npm test` with the commands for the tests that it does not run. */
const otherTiers: Reporter = {
  onInit() {
    if (process.env["npm_lifecycle_event"] !== "test") return;
    const others = [tiers.system, tiers.proofs, slowTests];
    const lines = others.map(({ command, content }) => `  ${command.padEnd(21)}${content}\n`);
    process.once("exit", () => process.stdout.write(`\nOther tests:\n${lines.join("")}`));
  },
};

/** Prints the cause of a failure at once. The details come at the end, which an interrupted run does not reach. */
const earlyFailures: Reporter = {
  onTestCaseResult(test) {
    const { state, errors = [] } = test.result();
    if (state === "failed") printFailure(`${test.module.relativeModuleId} > ${test.fullName}`, errors);
  },
  // Errors of hooks and imports.
  onTestModuleEnd(module) {
    const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
    if (errors.length > 0) printFailure(module.relativeModuleId, errors);
  },
};

function printFailure(place: string, errors: readonly { readonly message: string; readonly stack?: string }[]): void {
  const causes = errors.map(
    ({ message, stack = "" }) => `${message.slice(0, 2_000)}\n${/^ +at .*\/test\/.*/m.exec(stack)?.[0] ?? ""}`,
  );
  process.stdout.write(`FAILED ${place}\n${causes.join("\n")}\n`);
}

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    environment: "node",
    setupFiles: ["test/seed-setup.ts", ...(fileLogPath === undefined ? [] : ["test/ci/processor-time.ts"])],
    // Tests that pass print nothing. Failed tests print where their data is.
    reporters: ["default", earlyFailures, otherTiers, ...logs],
    teardownTimeout: 600_000,
    projects: projects.map((project) => ({
      extends: true as const,
      // Unit tests read the sources, so that they need no build. With BLIXARD_UNDER_TEST, nothing is built.
      plugins: "globalSetup" in project && process.env["BLIXARD_UNDER_TEST"] === undefined ? [builtModules] : [],
      test: {
        server: { deps: { external: [builtModule] } },
        // Files share a process, which loads and compiles the program once. This halves the time of most files.
        isolate: false,
        // Tests with daemons wait for more than half of the time, so five files are needed to use two processors.
        maxWorkers: 5,
        ...project,
        include: [...project.include],
      },
    })),
  },
});
