/** Reports to the operator how full the budget of the traces is, and which files were removed. */

import { unreachable } from "../../base/assert.ts";
import type { ArchiveLimits } from "../../trace/archive/archive-plan.ts";
import type { RemovalRules } from "../../trace/writing/removal.ts";
import type { UpkeepReport } from "../../trace/writing/upkeep.ts";
import type { TraceBudget } from "../../transport/messages.generated.ts";
import type { TraceFull } from "./config.ts";
import type { Log } from "./log.ts";

/** Percentages of the budget at which a warning is logged. */
const steps = [50, 80];

export class TraceNotices {
  /** Number of the last line of this node that need not be kept, because it was checked. */
  checkedSeq = 0;
  /** The percentage that the cluster does not know yet; 100: unchecked lines were removed. */
  unreported: number | null = null;
  /** How long checked lines are kept, and the budget of the copies of other nodes. A reload changes it. */
  keeping: ArchiveLimits = { retentionMs: Infinity, archiveBytes: Infinity };
  #mostBytes: number;
  #whenFull: TraceFull;
  readonly #log: Log;
  /** The highest step that was reported. */
  #reported = 0;
  #bytesPerDay = 0;

  constructor(mostBytes: number, whenFull: TraceFull, log: Log) {
    this.#mostBytes = mostBytes;
    this.#whenFull = whenFull;
    this.#log = log;
  }

  /** Changes the limits. They apply when the next file is closed. */
  limitTo(mostBytes: number, whenFull: TraceFull): void {
    this.#mostBytes = mostBytes;
    this.#whenFull = whenFull;
  }

  /** What may be removed at present; null: nothing, also if the disk becomes full. */
  get rules(): RemovalRules | null {
    if (this.#whenFull === "stop") return null;
    return { mostBytes: this.#mostBytes, checkedSeq: this.checkedSeq, retentionMs: this.keeping.retentionMs };
  }

  get status(): TraceBudget {
    const { retentionMs, archiveBytes } = this.keeping;
    return {
      bytesPerDay: this.#bytesPerDay,
      ownBytes: this.rules?.mostBytes ?? 0,
      archiveBytes,
      retentionMs,
    };
  }

  receive(report: UpkeepReport): void {
    switch (report.kind) {
      case "failure":
        return this.#log.warn(`trace files were not ${report.task}`, { path: report.path, reason: report.reason });
      case "use":
        this.#bytesPerDay = report.bytesPerDay ?? 0;
        return this.#checkSteps(report.bytes);
      case "removed":
        return this.#noteRemoved(report.files, report.unchecked);
      default:
        return unreachable(report);
    }
  }

  /** Reports each step once, until the traces are smaller again. */
  #checkSteps(bytes: number): void {
    const percent = Math.floor((bytes / this.#mostBytes) * 100);
    const step = steps.findLast((least) => percent >= least) ?? 0;
    // While files are being removed, the traces stay just below their budget.
    if (this.#reported === 100 && step === steps.at(-1)) return;
    if (step > this.#reported) {
      const then = this.#whenFull === "remove" ? "the oldest files will be removed" : "the disk will become full";
      this.#log.warn(`the traces have used ${step}% of their budget; at 100% ${then}`, {
        bytes,
        budget: this.#mostBytes,
      });
      this.unreported = step;
    }
    this.#reported = step;
  }

  #noteRemoved(files: readonly string[], unchecked: number): void {
    if (unchecked === 0) return this.#log.info("trace files that were checked are removed", { files });
    this.#log.warn("the oldest trace files were removed before they were checked", { files, unchecked });
    // If the traces are not checked, files are removed continuously. Only the first removal is reported.
    if (this.#reported < 100) this.unreported = 100;
    this.#reported = 100;
  }
}
