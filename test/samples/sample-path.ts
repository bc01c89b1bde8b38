import { join } from "node:path";

/**
 * Returns the path of `accepted/NAME`, `rejected/NAME`, `lies/NAME` or `stories/NAME`. Only accepted samples are in
 * `traces`, so that `blixard verify traces/` passes.
 */
export function samplePath(...parts: readonly string[]): string {
  const path = join(...parts);
  return join(import.meta.dirname, /^(rejected|lies|stories)/.test(path) ? "." : "../../traces", path);
}
