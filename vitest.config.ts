import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { Passes, recordedFiles } from "./test/passes/record.ts";

/**
 * These files run first, each in its own process. The first two need minutes of processor time: in a shared process
 * they would be slower, and as the last ones they would leave the other processor idle. The others change settings or
 * modules of Node.js for the whole process.
 */
const alone = [
  "test/conformance/tla/shipped-instances.test.ts",
  "test/simulation/planted.test.ts",
  "test/unit/trace/writer-disk.test.ts",
  "test/unit/transport/socket-owner-errors.test.ts",
  "test/unit/cli/work/disk-image-full.test.ts",
  "test/unit/vm/qemu/qemu-hold.test.ts",
  "test/unit/node/host/v8-flags.test.ts",
];
// Ten times the duration of the longest test on an idle machine. The limit is only for tests that hang.
const patience = { testTimeout: 180_000, hookTimeout: 180_000 };
/**
 * Simulations and checks of traces create many objects with a short life. With V8's default of 16 MB for young objects
 * they need a fifth more time.
 */
const moreYoungMemory = { execArgv: ["--max-semi-space-size=64"] };

/** End-to-end tests wait for more than half of the time, so five files are needed to use two processors fully. */
const maxWorkers = 5;

/** The slowest files. Those of a project run first, in this order, so that both processors are busy until the end. */
const longest = [
  "tla/shipped-instances",
  "simulation/planted",
  "e2e/several-machines",
  "e2e/networks",
  "e2e/large-state",
  "e2e/output",
  "e2e/package",
  "e2e/web",
  "e2e/chaos",
  "e2e/former-commands",
  "e2e/failover",
  "e2e/bound-vms",
  "e2e/bridge",
  "e2e/disk-moves",
  "e2e/migration",
  "e2e/machine-restart",
  "e2e/vm-backup",
  "e2e/scheduled-backups",
  "e2e/follower-killed",
  "e2e/leader-killed",
  "e2e/compressed-traces",
  "e2e/restart",
  "e2e/recovery",
  "e2e/vm-life",
  "e2e/demo",
  "e2e/completion",
  "e2e/minority",
  "e2e/bad-start",
  "e2e/disks",
  "simulation/command-table",
  "simulation/seeds",
  "simulation/migration",
  "simulation/disks",
  "vm/qemu",
  "storage/durability",
  "membership/level-raise",
  "trace/compression",
].map((name) => `/${name}.test.ts`);

/** These files need minutes, and run only with `npm run upgrades`. */
const onlyForUpgrades = ["test/e2e/level-raise-killed.test.ts", "test/e2e/keys-killed.test.ts"];

// If this names a file, each process of Node.js parses all its certificates at the start, which takes 40 ms. No
// test needs them.
delete process.env["NODE_EXTRA_CA_CERTS"];

// Guests of tests send nothing outside. Only tests with a network of their own give them access.
process.env["BLIXARD_ISOLATE_GUESTS"] = "1";

const words = process.argv
  .slice(2)
  .filter((word) => !word.startsWith("--shard="))
  .join(" ");
/** Only `npm test` and `npm run test:all` read and change the record of passes, not a run of a few files. */
const isWhole = words === "run" || words === "run test/";
// Vitest evaluates this file once for each project.
const shared = globalThis as { passes?: Passes };
const passes = isWhole ? [(shared.passes ??= new Passes(import.meta.dirname, recordedFiles))] : [];
const seed = Number(process.env["BLIXARD_NEW_SEEDS"] ?? process.env["BLIXARD_SEED"] ?? process.pid);
/** Files that `npm test` need not run. */
const omitted = words === "run" ? passes.flatMap((record) => record.omitted(seed)) : [];

/** Tests with whole operating systems need minutes and root, and run only with `npm run test:images`. */
const images = {
  extends: true as const,
  test: {
    name: "images",
    include: ["test/images/**/*.test.ts"],
    globalSetup: ["test/e2e/build-once.ts"],
    testTimeout: 1_200_000,
    hookTimeout: 1_200_000,
    maxWorkers: 1,
  },
};

/**
 * Order of the projects. They are one group, so that no processor waits for the last file of a project. The many short
 * files of `rooms` come last. A process that several files share ends if the next file belongs to another project, and
 * loading the program again takes seconds, so projects are not mixed.
 */
const projectOrder = ["alone", "e2e", "rooms"];

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ project, moduleId }: TestSpecification): number => {
      const place = longest.findIndex((name) => moduleId.endsWith(name));
      return projectOrder.indexOf(project.name) * 1_000 + (place < 0 ? longest.length : place);
    };
    return (await super.sort(files)).sort((one, other) => rank(one) - rank(other));
  }
}

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    environment: "node",
    // Tests that pass print nothing. Failed tests print where their data is.
    reporters: ["default", ...passes],
    // At the end, all traces of the end-to-end tests are verified.
    teardownTimeout: 600_000,
    projects: [
      ...(process.env["BLIXARD_IMAGES"] === "all" ? [images] : []),
      {
        extends: true,
        test: {
          name: "rooms",
          include: ["test/**/*.test.ts"],
          exclude: ["test/e2e/**", "test/images/**", ...alone, ...omitted],
          ...patience,
          ...moreYoungMemory,
          // Files share a process, which loads and compiles the program once. This halves the time of most files.
          isolate: false,
          maxWorkers,
        },
      },
      {
        extends: true,
        test: {
          name: "alone",
          include: alone,
          exclude: [...omitted],
          ...patience,
          ...moreYoungMemory,
          maxWorkers,
        },
      },
      {
        extends: true,
        test: {
          name: "e2e",
          include: ["test/e2e/**/*.test.ts"],
          exclude: process.env["BLIXARD_UPGRADES"] === "all" ? [] : onlyForUpgrades,
          globalSetup: ["test/e2e/build-once.ts"],
          // Each command and each wait has its own deadline. The longest test runs every command in turn, which
          // takes over seven minutes beside the other tests on two slow processors.
          testTimeout: 1_200_000,
          hookTimeout: 420_000,
          // As above: loading a file in a process of its own takes most of a second.
          isolate: false,
          maxWorkers,
        },
      },
    ],
  },
});
