/**
 * The directory of a demo, and the processes that work in it: daemons, VMs and commands. All of them end with the demo.
 */

import { execFile, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, readdirSync, readlinkSync, realpathSync, rmSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { UserError, isErrorCode } from "../../base/errors.ts";
import { parseJson } from "../../base/json.ts";
import { guestCgroupOf, removeGuestCgroup } from "../../base/os/cgroups.ts";
import { fallBack, isError, logUnexpected, recover, tryOr } from "../../base/os/expected-errors.ts";

const longestOutput = 64 * 1024 * 1024;
const pauseMs = 20;
const endPasses = 250;

/** Runs `blixard ARGS… FLAGS… --json` and resolves to what it prints; rejects with its error. */
export type RunCommand = <Result>(args: readonly string[], flags?: readonly string[]) => Promise<Result>;

export class DemoProcesses {
  readonly directory = realpathSync(mkdtempSync(join(tmpdir(), "blixard-demo-")));
  /** Whether to keep the data when the demo ends. */
  keepsData = false;
  readonly #program: string;

  /** `program` is the executable file of the program. `end` runs at every exit of this process except by SIGKILL. */
  constructor(program: string) {
    this.#program = program;
    process.once("exit", () => this.end());
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
      process.once(signal, () => process.exit(128 + constants.signals[signal]));
  }

  readonly run: RunCommand = (args, flags = []) =>
    new Promise((resolve, reject) => {
      execFile(
        this.#program,
        args.toSpliced(args.includes("--") ? args.indexOf("--") : args.length, 0, ...flags, "--json"),
        { cwd: this.directory, maxBuffer: longestOutput },
        (error, stdout, stderr) => {
          const answer = parseJson<object>(stdout) ?? null;
          if (error === null && answer !== null) resolve(answer as never);
          else reject(commandError(args, answer, stderr.trim() || stdout.trim() || String(error)));
        },
      );
    });

  /** Starts a command that runs until the demo ends. Resolves to the first line that it prints. */
  async start(args: readonly string[]): Promise<string> {
    const child = spawn(this.#program, args, { cwd: this.directory, stdio: ["ignore", "pipe", "pipe"] });
    const closed = new Promise((resolve) => child.once("close", resolve));
    let stderr = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr = (stderr + text).slice(-2_000)));
    for await (const line of createInterface(child.stdout)) return line;
    await closed;
    throw commandError(args, null, stderr.trim());
  }

  /** Ends every process of the demo. It is synchronous, because Node.js does not wait when it exits. */
  end(): void {
    killAllIn(this.directory);
    if (!this.keepsData) rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Kills the processes that work in a directory of the demo, and waits until they have ended. */
export function killAllIn(directory: string): void {
  // The guard that would remove the cgroup of a guest is killed, too.
  const cgroups = new Set<string>();
  for (let pass = 0; pass < endPasses; pass += 1) {
    const pids = readdirSync("/proc")
      .map(Number)
      .filter(
        (pid) => pid > 0 && pid !== process.pid && `${directoryOf(pid)}/`.startsWith(`${directory}/`) && isAlive(pid),
      );
    if (pids.length === 0) break;
    for (const cgroup of pids.flatMap((pid) => guestCgroupOf(pid) ?? [])) cgroups.add(cgroup);
    for (const pid of pids) kill(pid);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs);
  }
  for (const cgroup of cgroups) removeGuestCgroup(cgroup);
}

/** Returns the working directory of a process. `qemu-nbd` leaves it; its last argument names the served file. */
function directoryOf(pid: number): string {
  try {
    const directory = readlinkSync(`/proc/${pid}/cwd`);
    const words = directory === "/" ? readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0") : [];
    return words[0] === "qemu-nbd" ? (words.at(-2) ?? "").replace(/^.*file\.filename=/, "") : directory;
  } catch (error) {
    if (!isError(error, "process-ended", "denied")) logUnexpected(error);
    return "";
  }
}

/** Returns true while the process runs. A zombie does not count. */
export function isAlive(pid: number): boolean {
  return tryOr(() => !/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, "utf8")), fallBack(false, "process-ended"));
}

export function kill(pid: number): void {
  tryOr(() => process.kill(pid, "SIGKILL"), recover(false, "ESRCH"));
}

/** Returns the error of a command with its own code, which `verify` prints only on stderr. */
function commandError(args: readonly string[], answer: object | null, output: string): UserError {
  const {
    code,
    message = output,
    next = null,
  } = (answer as { error?: { code?: string; message?: string; next?: string } } | null)?.error ?? {};
  const printed = code ?? /^ {2}code {3}([A-Z_]+)/m.exec(output)?.[1] ?? "";
  return new UserError(
    isErrorCode(printed) ? printed : "FAILED",
    `blixard ${args.join(" ")}: ${message}`,
    next === null ? {} : { next },
  );
}
