/** A place for scripts that stand in for QEMU. If only root could reach them, the VMs would not be confined. */

import { chmodSync, mkdirSync } from "node:fs";
import { join } from "node:path";

/** Makes the directory `name` in that of a run. Every user can reach it. */
export function programDirectory(runDirectory: string, name = "bin"): string {
  const path = join(runDirectory, name);
  mkdirSync(path, { recursive: true });
  chmodSync(runDirectory, 0o711);
  chmodSync(path, 0o755);
  return path;
}
