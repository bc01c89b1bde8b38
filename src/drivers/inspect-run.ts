/** Collects what this machine knows about the process of a VM, for debugging. */

import type { VmExit } from "../core/state-machine/model/records.ts";
import { consolePath } from "./guests/console-log.ts";
import type { RunDir } from "./driver.ts";
import { processIdentity, readExit, readIdentity, readJson } from "./run-directory.ts";
import { commandLine, processState, recognize } from "./vm-process.ts";
import { readWatchdog } from "./supervision/watchdog.ts";

export interface InspectedRun {
  readonly directory: string;
  readonly console: string;
  /** The last process that was started; null if there was none. */
  readonly process: {
    readonly pid: number;
    readonly startTime: string;
    readonly generation: number;
    /** State according to proc(5), such as S for sleeping or T for stopped; null if the process has ended. */
    readonly state: string | null;
    readonly argv: readonly string[];
  } | null;
  readonly watchdog: { readonly pid: number; readonly alive: boolean } | null;
  /** The last request of the driver to the VM, and how the VM ended, if it has. */
  readonly asked: string | null;
  readonly exit: VmExit | null;
}

/** Reads the run directory and /proc. Never fails: values that cannot be read are null. */
export async function inspectRun(dir: RunDir): Promise<InspectedRun> {
  const stored = await readIdentity(dir);
  const identity = stored === null ? null : processIdentity(stored);
  const isThere = identity !== null && recognize(identity, dir) === "same";
  const watchdog = await readWatchdog(dir);
  const asked = (await readJson(dir, "asked.json"))?.["asked"];
  return {
    directory: dir.path,
    console: consolePath(dir),
    process: identity && {
      pid: identity.pid,
      startTime: identity.startTime,
      generation: identity.generation,
      state: isThere ? (processState(identity.pid)?.state ?? null) : null,
      argv: isThere ? commandLine(identity.pid) : [],
    },
    watchdog: watchdog && { pid: watchdog.pid, alive: processState(watchdog.pid)?.startTime === watchdog.startTime },
    asked: typeof asked === "string" ? asked : null,
    exit: await readExit(dir),
  };
}
