import type { Verdict } from "../../../checker/verify/verdict.ts";
import type { CheckedExport } from "../../../audit/records.ts";
import type { ExportSummary } from "./export-summary.ts";

/** The result of checking the lines of an export against the specification. */
export interface SpecificationCheck {
  readonly verdict: Verdict;
  /** The hash of the specification that was used. */
  readonly specification: string;
}

/** All that the page says about an export whose hashes, schema and signature are right. */
export interface Findings extends SpecificationCheck {
  /** The path of the export, as the user gave it. */
  readonly file: string;
  readonly checked: CheckedExport;
  readonly summary: ExportSummary;
  /** The release of blixard that has checked the export, and when. */
  readonly release: string;
  readonly nowMs: number;
}
