/** Builds one program whose daemon has all mutants of the drivers, the gate and the ports of the worker. */

import { execFile } from "node:child_process";
import { cpSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { modulesIn, mutate, type Mutant } from "../../proofs/mutants/mutation.ts";
import { programUnderTest } from "../support/program.ts";

/** `directory` must be empty. */
export async function buildMutatedProgram(directory: string): Promise<readonly Mutant[]> {
  const files = [...modulesIn("drivers"), ...modulesIn("daemon/worker")];
  const { mutants, texts } = mutate(files, new URL("daemon-switch.ts", import.meta.url));
  const filter = (path: string): boolean => !/\.(?:map|d\.ts)$/.test(path);
  for (const name of ["package.json", "tsconfig.json", "bin", "dist", "src"])
    cpSync(join(programUnderTest, name), join(directory, name), { recursive: true, filter });
  for (const name of ["node_modules", "share", "spec"])
    symlinkSync(join(programUnderTest, name), join(directory, name));
  for (const [file, text] of texts) writeFileSync(join(directory, "src", file), text);

  const dist = join(directory, "dist");
  const { bundle } = await import(pathToFileURL(join(programUnderTest, "bin/build/bundle.js")).href);
  await bundle(directory, dist, { daemon: ["daemon/daemon.js"] });
  await promisify(execFile)(process.execPath, [
    join(directory, "bin/build/code-cache.js"),
    "daemon",
    directory,
    dist,
    dist,
  ]);
  return mutants;
}
