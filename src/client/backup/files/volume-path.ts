/** A file or directory of a backup as users write it: `vg-root:/etc`. */

import { posix } from "node:path";
import { refuse } from "../../backups/schedule-values.ts";

export interface VolumePath {
  readonly volume: string;
  /** Absolute, and without `..` or a slash at its end. */
  readonly path: string;
}

export function parseVolumePath(text: string): VolumePath {
  const [, volume, path = ""] = /^([^:/]+)(?::(.*))?$/s.exec(text) ?? [];
  if (volume !== undefined) return { volume, path: posix.resolve("/", path) };
  throw refuse(
    text,
    "a volume with a path",
    "Give one such as root.1:/etc. Without it, the command lists the volumes.",
  );
}
