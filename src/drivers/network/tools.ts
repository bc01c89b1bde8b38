/** Runs the programs that configure the network of the kernel. */

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";

import { hangMs } from "../../base/time-limits.ts";

export const toolPath = `${process.env["PATH"] ?? ""}:/usr/sbin:/sbin`;

export function isInstalled(program: string): boolean {
  return toolPath.split(":").some((path) => existsSync(join(path, program)));
}

/** The program is missing, or has refused, as it does for a table or a device that does not exist. */
export class ToolError extends Error {}

/** Returns the output of the command. Its error contains the first line that the command has complained with. */
export function runTool([program = "", ...args]: readonly string[], input = ""): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { timeout: hangMs, env: { PATH: toolPath, LANG: "C" }, maxBuffer: 256 * 1024 * 1024 };
    const child = execFile(program, args, options, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout);
      const isAbsent = (error as NodeJS.ErrnoException).code === "ENOENT";
      const complaint = stderr.trim().split("\n")[0] || `${program} has failed`;
      reject(new ToolError(isAbsent ? `the program ${program} is not installed` : complaint));
    });
    child.stdin?.on("error", () => undefined); // the program has ended early, which is reported above
    child.stdin?.end(input);
  });
}
