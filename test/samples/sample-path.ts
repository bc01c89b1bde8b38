import { join } from "node:path";

/**
 * Returns the path of `accepted/NAME`, `rejected/NAME`, `lies/NAME`, `stories/NAME` or `gaps/NAME`. Only accepted
 * samples are in `traces`, so that `blixard verify traces/` passes.
 */
export function samplePath(...parts: readonly string[]): string {
  const path = join(...parts);
  return join(import.meta.dirname, /^(rejected|lies|stories|gaps)/.test(path) ? "." : "../../traces", path);
}
