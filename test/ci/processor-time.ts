/** Runs before each test file of `.ci/run`, and gives its processor time to `FileLog`. */

import { afterAll } from "vitest";
import { enterNewGroup, processorSeconds } from "./control-group.js";

declare module "vitest" {
  interface TaskMeta {
    processorMs?: number;
  }
}

// A process of Vitest runs one file at a time, and what the file starts inherits the group.
const group: string | undefined = enterNewGroup();
const seconds = (): number => (group === undefined ? 0 : processorSeconds(group));
const before = seconds();

// The first hook runs last, when the daemons of the file have ended. Vitest requires a pattern as the first parameter.
// eslint-disable-next-line no-empty-pattern
afterAll(({}, file) => {
  file.meta.processorMs = Math.round((seconds() - before) * 1_000);
});
