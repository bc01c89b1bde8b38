import { join } from "node:path";

/** Returns the path of `accepted/NAME`, `rejected/NAME`, `lies/NAME`, `stories/NAME` or `gaps/NAME`. */
export function samplePath(...parts: readonly string[]): string {
  return join(import.meta.dirname, ...parts);
}
