/** Runs before each test file, and gives its processor time to `FileTimes`. */

import { readFileSync } from "node:fs";
import { afterAll } from "vitest";

declare module "vitest" {
  interface TaskMeta {
    processorMs?: number;
  }
}

/** Returns the time of this process and of the children that have ended. Guests that outlive their daemon are missing. */
function processorMs(): number {
  const stat = readFileSync("/proc/self/stat", "utf8");
  // proc(5): fields 14 to 17, in hundredths of a second. Field 3 follows the name.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return fields.slice(14 - 3, 18 - 3).reduce((sum, ticks) => sum + Number(ticks) * 10, 0);
}

const beforeMs = processorMs();

// The first hook runs last, when the daemons of the file have ended. Vitest requires a pattern as the first parameter.
// eslint-disable-next-line no-empty-pattern
afterAll(({}, file) => {
  file.meta.processorMs = processorMs() - beforeMs;
});
