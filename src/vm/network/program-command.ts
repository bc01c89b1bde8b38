import { createRequire } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";

/** Returns the command that runs a program of this folder. From the sources, it needs `tsx`. */
export function programCommand(name: string): readonly string[] {
  const here = import.meta.url;
  const isSource = here.endsWith(".ts");
  const loader = isSource ? ["--import", pathToFileURL(createRequire(here).resolve("tsx")).href] : [];
  const file = fileURLToPath(new URL(`./${name}.${isSource ? "ts" : "js"}`, here));
  return [process.execPath, "--v8-pool-size=1", ...loader, file];
}
