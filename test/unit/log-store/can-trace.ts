import { spawnSync } from "node:child_process";

/** Whether strace is installed and may trace processes and make system calls fail. */
export const canTrace =
  spawnSync("strace", ["-f", "-o", "/dev/null", "-e", "inject=fsync:delay_enter=1", "true"]).status === 0;
