import { createRequire } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";

import { withOrdinaryOomScore } from "./oom-score.ts";

/**
 * Returns the command that runs the module `name` as a program. The name has no ending and is relative to the calling
 * module, whose `import.meta.url` is `beside`. From the sources, the program needs `tsx`.
 */
export function programCommand(beside: string, name: string): readonly string[] {
  const isSource = beside.endsWith(".ts");
  const loader = isSource ? ["--import", pathToFileURL(createRequire(beside).resolve("tsx")).href] : [];
  const file = fileURLToPath(new URL(`${name}.${isSource ? "ts" : "js"}`, beside));
  return withOrdinaryOomScore([process.execPath, "--v8-pool-size=1", ...loader, file]);
}

/** Returns the command that starts this program. */
export function thisProgram(): readonly string[] {
  return [process.execPath, ...process.execArgv, process.argv[1] ?? ""];
}
