/**
 * Runs a program of blixard beside the daemon, for work that could block it. The program gets its orders as lines of
 * JSON on stdin, and ends when that is closed, so also if the daemon is killed.
 */

import { type ChildProcess, spawn, type SpawnOptions } from "node:child_process";
import { getPriority, setPriority } from "node:os";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { parseJson } from "../../base/json.ts";
import { logUnexpected, reportedElsewhere, tryOr } from "../../base/os/expected-errors.ts";

/** Lower than the priority of the daemon and of guests. */
const niceness = 10;

export interface ProgramOptions extends Pick<SpawnOptions, "cwd" | "env"> {
  readonly hasLowPriority?: boolean;
  /** `act` is called if the process prints nothing for `ms`. */
  readonly silence?: { readonly ms: number; readonly act: () => void };
}

/** It never throws: a program that cannot start prints nothing, and ends. */
export class ChildProgram {
  readonly stdout: Readable;
  readonly stderr: Readable;
  /** Resolves after the last output. `how` completes a sentence about the process: "ended with status 1". */
  readonly ended: Promise<{ readonly status: number | null; readonly how: string }>;
  #child: ChildProcess | undefined;

  constructor([program = "", ...args]: readonly string[], { hasLowPriority, silence, cwd, env }: ProgramOptions = {}) {
    this.ended = new Promise<Awaited<ChildProgram["ended"]>>((resolve, reject) => {
      this.#child = spawn(program, args, { cwd, env })
        .on("error", (error) => (this.#child?.pid === undefined ? reject(error) : logUnexpected(error)))
        .once("close", (status, signal) => resolve({ status, how: `ended with ${signal ?? `status ${status}`}` }));
    }).catch(({ message }: Error) => ({ status: null, how: `did not start: ${message}` }));
    const { pid, stdin, stdout, stderr } = this.#child ?? {};
    this.stdout = stdout ?? Readable.from([]);
    this.stderr = stderr ?? Readable.from([]);
    stdin?.on("error", reportedElsewhere);
    if (hasLowPriority && pid !== undefined)
      tryOr(() => setPriority(pid, Math.max(niceness, getPriority())), logUnexpected);
    if (silence === undefined) return;
    const timer = setTimeout(silence.act, silence.ms).unref();
    for (const output of [this.stdout, this.stderr]) output.on("data", () => timer.refresh());
    void this.ended.then(() => clearTimeout(timer));
  }

  send(order: unknown): void {
    this.#child?.stdin?.write(`${JSON.stringify(order)}\n`);
  }

  /** For a program that reads all its input before it begins. */
  endInput(): void {
    this.#child?.stdin?.end();
  }

  /** Does not wait: a process blocked on a network share exits only when that answers, but runs no more code. */
  kill(): void {
    if (this.#child?.pid !== undefined) this.#child.kill("SIGKILL");
    // A process with unread output is not reported as closed.
    this.stdout.resume();
  }

  /** Reads stderr, and logs the errors that the program has ignored (`client/backup/program-output.ts`). */
  forwardLog(): void {
    createInterface(this.stderr).on("line", (line) => {
      const { unexpected } = parseJson<{ readonly unexpected?: string }>(line) ?? {};
      if (unexpected !== undefined) logUnexpected(unexpected);
    });
  }

  /** Resolves when the process has ended, with the JSON that it has printed, if any. */
  async answer<T>(): Promise<{ readonly value: T | null | undefined; readonly how: string }> {
    let printed = "";
    this.stdout.setEncoding("utf8").on("data", (text: string) => (printed += text));
    this.forwardLog();
    const { how } = await this.ended;
    return { value: parseJson<T>(printed), how };
  }
}
