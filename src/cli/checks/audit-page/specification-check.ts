/** Checks the unpacked lines of an export against the specification. */

import { sep } from "node:path";
import { verifyTraces } from "../../../checker/verify/check.ts";
import type { VerifyOptions } from "../../../checker/verify/check-options.ts";
import { specificationHash } from "../../../checker/verify/checkpoints/continuation.ts";
import type { Verdict } from "../../../checker/verify/verdict.ts";
import type { SpecificationCheck } from "./findings.ts";

export type CheckOptions = Pick<VerifyOptions, "specDirectory" | "signal" | "onProgress">;

/** Follows the checkpoint and the gaps that `directory` names. Throws the reason of `signal` if that stops it. */
export async function checkUnpacked(directory: string, options: CheckOptions): Promise<SpecificationCheck> {
  const verdict = await verifyTraces({ ...options, paths: [directory] });
  // An aborted check returns `accepted` for zero runs, which must not be reported.
  options.signal?.throwIfAborted();
  return {
    verdict: withoutDirectory(verdict, directory),
    specification: specificationHash(options.specDirectory, "BlixardTrace"),
  };
}

/** The directory is temporary, so its path tells the reader nothing. */
function withoutDirectory(verdict: Verdict, directory: string): Verdict {
  const relative = (text: string): string => text.replaceAll(directory + sep, "").replaceAll(directory, "the export");
  const warnings = verdict.warnings.map(relative);
  if (verdict.kind === "accepted") return { ...verdict, warnings };
  return { ...verdict, warnings, file: relative(verdict.file), what: relative(verdict.what) };
}
