import { join } from "node:path";

/**
 * Returns the path of `accepted/NAME` or `rejected/NAME`. Rejected samples are not in `traces`, so that
 * `blixard verify traces/` passes.
 */
export function samplePath(...parts: readonly string[]): string {
  const path = join(...parts);
  return join(import.meta.dirname, path.startsWith("rejected") ? "." : "../../traces", path);
}
