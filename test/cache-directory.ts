import { homedir } from "node:os";
import { join } from "node:path";

/** Returns a directory for what the tests keep between runs and checkouts. It may not exist yet. */
export function cacheDirectory(name: string): string {
  return join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "blixard", name);
}
