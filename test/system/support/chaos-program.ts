/** Runs the program of `npm run chaos` for a test. BLIXARD_SEED repeats a run. */

import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { seed } from "../../seeds.ts";

const program = fileURLToPath(new URL("../../chaos/chaos.ts", import.meta.url));

/** Runs the chaos test with these arguments, and returns its report. */
export async function chaos<Report>(args: readonly string[]): Promise<Report> {
  const argv = [program, "--seed", String(seed), "--json", ...args];
  const child = spawn(process.execPath, argv, { stdio: ["ignore", "pipe", "pipe"] });
  let stdout = "";
  let stderr = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
  const status = await new Promise((resolve) => child.once("close", resolve));
  // The cause comes first, because the summary of CI shows only the first lines.
  const cause = /^\w*Error\b.*/m.exec(stderr) ?? /"problems":.*/.exec(stdout);
  expect(status, `${cause?.[0] ?? ""}\n${stderr}\n${stdout}`).toBe(0);
  return JSON.parse(stdout) as Report;
}
