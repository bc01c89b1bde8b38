/** Writes one export in a child process, so that the daemon neither parses nor merges trace lines. */

import { createInterface } from "node:readline";
import type { ExportJob, ExportNote } from "../../../audit/export-job.ts";
import { UserError } from "../../../base/errors.ts";
import { either, flag, withFlags } from "../../../base/flagged-text.ts";
import { parseJson } from "../../../base/json.ts";
import { ChildProgram } from "../../host/child-program.ts";

const textLimit = 1_000;

export class AuditProcess {
  /** Resolves when the process has ended: to null if it has written the whole export. */
  readonly ended: Promise<UserError | null>;
  readonly #child: ChildProgram;
  #warnings: string[] = [];
  #failure: UserError | null = null;
  /** The last lines that are no notes, such as a stack trace. */
  #printed = "";

  constructor(command: readonly string[], job: ExportJob) {
    this.#child = new ChildProgram(command, { hasLowPriority: true });
    this.#child.send(job);
    createInterface(this.#child.stderr).on("line", (line) => this.#receive(line));
    this.ended = this.#child.ended.then(({ status, how }) =>
      status === 0 ? null : (this.#failure ?? failed(`${how}${this.#printed && `: ${this.#printed.trim()}`}`)),
    );
  }

  /** The bytes of the export. The process waits while nobody reads them. */
  get output(): AsyncIterable<Buffer> {
    return this.#child.stdout;
  }

  /** Returns the warnings since the last call. */
  takeWarnings(): readonly string[] {
    return this.#warnings.splice(0);
  }

  kill(): void {
    this.#child.kill();
  }

  #receive(line: string): void {
    const note = parseJson<ExportNote>(line);
    if (note?.kind === "warning") this.#warnings.push(note.text);
    else if (note?.kind === "failure")
      this.#failure = new UserError(note.code, note.message, note.next === undefined ? {} : { next: note.next });
    else this.#printed = `${this.#printed}\n${line}`.slice(-textLimit);
  }
}

function failed(how: string): UserError {
  return new UserError("FAILED", `the process that writes the export ${how}`, {
    next: either("Try again", withFlags`ask another member with ${flag("addr")}`),
  });
}
