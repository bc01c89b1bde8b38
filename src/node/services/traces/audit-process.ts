/** The process that writes one export beside the daemon, which so neither parses nor merges lines. */

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { getPriority, setPriority } from "node:os";
import { createInterface } from "node:readline";
import type { ExportJob, ExportNote } from "../../../audit/export-job.ts";
import { UserError } from "../../../base/errors.ts";

/** Lower than the priority of the daemon and of guests. */
const niceness = 10;
const textLimit = 1_000;

export class AuditProcess {
  /** Resolves when the process has ended: to null if it has written the whole export. */
  readonly ended: Promise<UserError | null>;
  readonly #child: ChildProcessWithoutNullStreams;
  #warnings: string[] = [];
  #failure: UserError | null = null;
  /** The last lines that are no notes, such as a stack trace. */
  #printed = "";

  constructor([program = "", ...args]: readonly string[], job: ExportJob) {
    // The process ends when its stdin is closed, so also if the daemon is killed.
    const child = spawn(program, args, { stdio: "pipe" });
    this.#child = child;
    this.ended = new Promise((resolve) => {
      child.once("error", ({ message }) => resolve(failed(`did not start: ${message}`)));
      child.once("close", (status, signal) => {
        const how = `ended with ${signal ?? `status ${status}`}${this.#printed && `: ${this.#printed.trim()}`}`;
        resolve(status === 0 ? null : (this.#failure ?? failed(how)));
      });
    });
    if (child.pid === undefined) return;
    createInterface(child.stderr).on("line", (line) => this.#receive(line));
    child.stdin.on("error", () => undefined).write(`${JSON.stringify(job)}\n`);
    setPriority(child.pid, Math.max(niceness, getPriority()));
  }

  /** The bytes of the export. The process waits while nobody reads them. */
  get output(): AsyncIterable<Buffer> | readonly Buffer[] {
    return this.#child.pid === undefined ? [] : this.#child.stdout;
  }

  /** Returns the warnings since the last call. */
  takeWarnings(): readonly string[] {
    return this.#warnings.splice(0);
  }

  kill(): void {
    this.#child.kill("SIGKILL");
    // A process with unread output is not reported as closed.
    if (this.#child.pid !== undefined) this.#child.stdout.resume();
  }

  #receive(line: string): void {
    const note = parsed(line);
    if (note?.kind === "warning") this.#warnings.push(note.text);
    else if (note?.kind === "failure")
      this.#failure = new UserError(note.code, note.message, note.next === undefined ? {} : { next: note.next });
    else this.#printed = `${this.#printed}\n${line}`.slice(-textLimit);
  }
}

function failed(how: string): UserError {
  return new UserError("FAILED", `the process that writes the export ${how}`, {
    next: "Try again, or ask another member with --addr.",
  });
}

function parsed(line: string): ExportNote | undefined {
  try {
    return JSON.parse(line) as ExportNote;
  } catch {
    return undefined;
  }
}
