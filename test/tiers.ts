/** The tiers of tests. The folder of a test file decides which command runs it. */

export interface Tier {
  readonly command: string;
  readonly content: string;
  /** Patterns of its files. */
  readonly files: readonly string[];
}

const below = (...folders: readonly string[]): readonly string[] =>
  folders.map((folder) => `test/${folder}/**/*.test.ts`);

/** Tests of the first tier with real daemons. */
export const clusterTests = below("clusters");

/** The core of CI runs the first one. `test/parts.json` divides the other two. */
export const tiers = {
  quick: {
    command: "npm test",
    content: "unit and conformance tests, and a few real clusters",
    files: ["test/*.test.ts", ...below("unit", "conformance"), ...clusterTests],
  },
  system: {
    command: "npm run test:system",
    content: "the other tests with real daemons, guests and browsers",
    files: below("system"),
  },
  proofs: {
    command: "npm run test:proofs",
    content: "simulations, models and planted mistakes",
    files: below("proofs"),
  },
} as const satisfies Record<string, Tier>;

/** Tests that run alone, for a release or in the soak. */
export const slowTests: Tier = {
  command: "npm run test:slow",
  content: "a week of VMs, whole systems, moves under KVM, large states, a long partition",
  files: below("slow"),
};
