/**
 * Runs the unit tests `BLIXARD_RECORDED`, and writes each entry that they apply to the file `BLIXARD_RECORDING`, as
 * JSON lines. `make-level-logs.ts` uses it.
 */

import { defineConfig } from "vitest/config";

const wrapped: readonly (readonly [RegExp, readonly string[]])[] = [
  [/\/src\/core\/state-machine\/apply\.ts$/, ["apply"]],
  [/\/src\/core\/state-machine\/state\/group-events\.ts$/, ["applyMembers", "applyLeader", "applyRecovery"]],
];

/** Inserts a call of `globalThis.recordEntry` into each function that applies an entry. */
const recorder = {
  name: "record-entries",
  enforce: "pre" as const,
  transform(code: string, path: string): string | null {
    const names = wrapped.find(([file]) => file.test(path))?.[1];
    if (names === undefined) return null;
    const wrap = (text: string, name: string): string =>
      `${text.replace(`export function ${name}(`, `function ${name}Unrecorded(`)}
export function ${name}(state, ...rest) {
  globalThis.recordEntry(state, "${name}", ...rest);
  return ${name}Unrecorded(state, ...rest);
}`;
    return names.reduce(wrap, code);
  },
};

export default defineConfig({
  plugins: [recorder],
  test: {
    include: [process.env["BLIXARD_RECORDED"] ?? "test/unit/core/state-machine/*.test.ts"],
    exclude: [],
    setupFiles: [new URL("recording-setup.ts", import.meta.url).pathname],
    maxWorkers: 1,
    testTimeout: 180_000,
  },
});
