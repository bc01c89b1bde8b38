/** The process that writes one backup beside the daemon, which so neither compresses nor waits for a target. */

import { type ChildProcess, spawn } from "node:child_process";
import { getPriority, setPriority } from "node:os";
import type { BackupJob, BackupOutcome } from "../../schedule/job.ts";

/** Lower than the priority of the daemon and of guests. */
const niceness = 10;
const textLimit = 1_000;

export class BackupProcess {
  /** Null while the process works. */
  outcome: BackupOutcome | null = null;
  #child: ChildProcess | undefined;

  /** The process has failed if it reports no progress for `silenceMs`, as with a share that hangs. */
  constructor(command: readonly string[], job: BackupJob, silenceMs: number) {
    try {
      this.#run(command, job, silenceMs);
    } catch (error) {
      this.#end({ failure: `its process did not start: ${(error as Error).message}` });
    }
  }

  /** Does not wait: a process that hangs in a share ends only when the share answers, but it does nothing more. */
  kill(): void {
    this.#child?.kill("SIGKILL");
  }

  #run([program = "", ...args]: readonly string[], job: BackupJob, silenceMs: number): void {
    // The process ends when its stdin is closed, so also if the daemon is killed.
    const child = spawn(program, args, { stdio: "pipe" });
    this.#child = child;
    const failure = `it made no progress for ${Math.round(silenceMs / 60_000)} minutes; check the target`;
    const silence = setTimeout(() => this.#end({ failure }), silenceMs).unref();
    let printed = "";
    child.once("error", ({ message }) => this.#end({ failure: `its process did not start: ${message}` }));
    child.once("close", (status, signal) => {
      clearTimeout(silence);
      this.#end(outcomeIn(printed) ?? { failure: `its process ended with ${signal ?? `status ${status}`}` });
    });
    child.stdout.setEncoding("utf8").on("data", (text: string) => (printed += text));
    child.stderr.on("data", () => silence.refresh());
    child.stdin.on("error", () => undefined).write(`${JSON.stringify(job)}\n`);
    if (child.pid !== undefined) setPriority(child.pid, Math.max(niceness, getPriority()));
  }

  #end(outcome: BackupOutcome): void {
    this.outcome ??= outcome;
    this.kill();
  }
}

function outcomeIn(printed: string): BackupOutcome | null {
  try {
    const { good, failure, note, effort } = JSON.parse(printed) as BackupOutcome;
    return {
      ...(good !== undefined && { good }),
      ...(failure !== undefined && { failure: storable(failure) }),
      ...(effort !== undefined && { effort }),
      ...(note !== undefined && { note: storable(note) }),
    };
  } catch {
    return null;
  }
}

/** The log refuses long texts, and halves of characters. */
function storable(text: string): string {
  return Buffer.from(text.slice(0, textLimit)).toString();
}
