/** Writes one backup in a child process, so that the daemon neither compresses data nor waits for a target. */

import type { BackupJob, BackupOutcome } from "../../../core/retention/job.ts";
import { ChildProgram } from "../../host/child-program.ts";

const textLimit = 1_000;

export class BackupProcess {
  /** Null while the process works. */
  outcome: BackupOutcome | null = null;
  readonly #child: ChildProgram;

  /** The process has failed if it reports no progress for `silenceMs`, as with a share that hangs. */
  constructor(command: readonly string[], job: BackupJob, silenceMs: number) {
    const failure = `it made no progress for ${Math.round(silenceMs / 60_000)} minutes; check the target`;
    const silence = { ms: silenceMs, act: () => this.#end({ failure }) };
    this.#child = new ChildProgram(command, { hasLowPriority: true, silence });
    this.#child.send(job);
    void this.#child
      .answer<BackupOutcome>()
      .then(({ value, how }) => this.#end(value ? storableOutcome(value) : { failure: `its process ${how}` }));
  }

  kill(): void {
    this.#child.kill();
  }

  #end(outcome: BackupOutcome): void {
    this.outcome ??= outcome;
    this.kill();
  }
}

function storableOutcome({ failure, note, ...rest }: BackupOutcome): BackupOutcome {
  return {
    ...rest,
    ...(failure !== undefined && { failure: storable(failure) }),
    ...(note !== undefined && { note: storable(note) }),
  };
}

/** Truncates the text and replaces lone surrogates, so that the log accepts it. */
function storable(text: string): string {
  return Buffer.from(text.slice(0, textLimit)).toString();
}
