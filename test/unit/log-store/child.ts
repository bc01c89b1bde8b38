/** Runs `store-in-a-loop.ts` in a child process, optionally under another program such as strace. */

import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { bundledScript } from "../../bundled-script.ts";

const script = await bundledScript(fileURLToPath(new URL("store-in-a-loop.ts", import.meta.url)));

export interface Ended {
  /** The last acknowledged write, or 0. */
  readonly acknowledged: number;
  /** The line that reports a failure. */
  readonly failure: string | undefined;
  readonly stderr: string;
}

/**
 * Starts the process with the storage in `directory`. With `gathers`, rows are always written to files. `onLine` may
 * end the process by `kill`. The promise resolves when it has ended.
 */
export function storeInALoop(
  directory: string,
  options: {
    readonly under?: readonly string[];
    readonly gathers?: boolean;
    readonly onLine?: (line: string, kill: () => void) => void;
  } = {},
): Promise<Ended> {
  const [command = process.execPath, ...rest] = [
    ...(options.under ?? []),
    process.execPath,
    script,
    directory,
    ...(options.gathers === true ? ["gathers"] : []),
  ];
  return new Promise((resolve, reject) => {
    // The child has its own process group, so that tracer and traced process end together. strace counts the calls of
    // each thread separately, so a single thread does all disk work; otherwise it would be random which call fails.
    const env = options.under === undefined ? process.env : { ...process.env, UV_THREADPOOL_SIZE: "1" };
    const child = spawn(command, rest, { stdio: ["ignore", "pipe", "pipe"], detached: true, env });
    const kill = (): void => void (child.pid !== undefined && process.kill(-child.pid, "SIGKILL"));
    let acknowledged = 0;
    let failure: string | undefined;
    let stderr = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
    const lines = createInterface({ input: child.stdout });
    lines.on("line", (line) => {
      if (/^\d+$/.test(line)) acknowledged = Number(line);
      else if (line.startsWith("failed")) failure = line;
      if (child.exitCode === null && child.signalCode === null) options.onLine?.(line, kill);
    });
    child.on("error", reject);
    child.on("close", () => resolve({ acknowledged, failure, stderr }));
  });
}
