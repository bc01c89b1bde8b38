/**
 * The unit of the daemon lowers its OOM score, so that the kernel kills other processes first when memory runs out.
 * Children inherit the score. That is right for guards and watchdogs, and wrong for all that may use much memory.
 */

import { readOptionalText } from "./open-file.ts";

const scoreFile = "/proc/self/oom_score_adj";

/** Returns a command that runs `command` in the same process, without the protection that this process has. */
export function withOrdinaryOomScore(
  command: readonly string[],
  ownScore = Number(readOptionalText(scoreFile)),
): readonly string[] {
  return ownScore < 0 ? ["/bin/sh", "-c", `echo 0 >${scoreFile}; exec "$@"`, "sh", ...command] : command;
}
