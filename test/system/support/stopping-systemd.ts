/** Plays the systemd of a machine that shuts down. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Returns an environment in which a daemon takes each stop for the shutdown of its machine. */
export function underStoppingSystemd(directory: string): Record<string, string> {
  const bin = join(directory, "bin");
  mkdirSync(bin);
  writeFileSync(join(bin, "systemctl"), "#!/bin/sh\necho stopping\n", { mode: 0o755 });
  writeFileSync(join(bin, "systemd-notify"), "#!/bin/sh\n", { mode: 0o755 });
  return { PATH: `${bin}:${process.env["PATH"]}`, NOTIFY_SOCKET: join(bin, "socket") };
}
