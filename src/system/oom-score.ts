/**
 * The unit of the daemon lowers its OOM score, so that the kernel kills other processes first when memory runs out.
 * Children inherit the score. That is right for guards and watchdogs, and wrong for all that may use much memory.
 */

import { readFileSync } from "node:fs";

const scoreFile = "/proc/self/oom_score_adj";

/** Returns a command that runs `command` in the same process, without the protection that this process has. */
export function withOrdinaryOomScore(command: readonly string[], ownScore = readScore()): readonly string[] {
  return ownScore < 0 ? ["/bin/sh", "-c", `echo 0 >${scoreFile}; exec "$@"`, "sh", ...command] : command;
}

function readScore(): number {
  try {
    return Number(readFileSync(scoreFile, "latin1"));
  } catch {
    return 0; // this system has no such setting
  }
}
