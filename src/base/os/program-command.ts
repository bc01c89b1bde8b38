import { fileURLToPath } from "node:url";

import { moduleBeside } from "./module-beside.ts";
import { withOrdinaryOomScore } from "./oom-score.ts";

/** Returns the command that runs the module `name` as a program; see `moduleBeside`. */
export function programCommand(beside: string, name: string): readonly string[] {
  return withOrdinaryOomScore([process.execPath, "--v8-pool-size=1", fileURLToPath(moduleBeside(beside, name))]);
}

/** Returns the command that starts this program. */
export function thisProgram(): readonly string[] {
  return [process.execPath, ...process.execArgv, process.argv[1] ?? ""];
}
