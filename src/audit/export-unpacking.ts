/** Writes the lines of an export, with their checkpoint and gaps, to a directory that `verify` can check. */

import { type TraceGap, writeTracePeriod } from "../trace/transfer/trace-period.ts";
import { Unpacking } from "../trace/exports/unpack.ts";
import { type ClusterHead, clusterForm, type ExportRecord } from "./records.ts";

export class ExportUnpacking {
  readonly #directory: string;
  readonly #lines: Unpacking;
  readonly #gaps: TraceGap[] = [];
  #head: ClusterHead | undefined;
  #checkpoint: string | undefined;

  /** Throws if `directory` is not empty. */
  constructor(directory: string, options: { readonly compress: boolean }) {
    this.#directory = directory;
    this.#lines = new Unpacking(directory, options);
  }

  add({ kind, body }: ExportRecord): void {
    if (kind === "line") this.#lines.add(body);
    else if (kind === "head" && body.form === clusterForm) this.#head = body;
    else if (kind === "checkpoint") this.#checkpoint = (this.#checkpoint ?? "") + body.text;
    else if (kind === "gap" && body.of === "lines") this.#gaps.push(body);
  }

  finish(): void {
    this.#lines.finish();
    if (this.#head === undefined) return;
    const lastClock = this.#head.lastClock ?? undefined;
    writeTracePeriod(this.#directory, { checkpoint: this.#checkpoint, lastClock, gaps: this.#gaps });
  }

  /** Removes the lines that were written. */
  discard(): void {
    this.#lines.discard();
  }
}
