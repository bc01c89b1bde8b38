/** The progress and the answer of `cluster validate`. */

import { type CheckResult, overallOutcome, subjectText, summaryOf } from "../../../client/validation/results.ts";
import type { RunObserver } from "../../../client/validation/validation-run.ts";
import { formatDuration } from "../../../client/values/duration.ts";
import { printable } from "../../../client/values/printable.ts";
import type { Answer } from "../../terminal/answer.ts";
import { notify } from "../../terminal/output.ts";
import type { Paint } from "../../terminal/paint.ts";

const tones = { passed: "good", warning: "warning", failed: "bad", skipped: "quiet" } as const;
const conclusions = { passed: "has passed", warning: "has found no failure", failed: "has failed" } as const;

/** A terminal also shows the check in progress. The answer has the details. */
export function validationProgress(): RunObserver {
  return {
    begins: (subject) => void (process.stderr.isTTY && notify(`${subjectText(subject)} …`, true)),
    ends: (result) =>
      notify(`${subjectText(result)}: ${result.outcome}${result.check === "cleanup" ? `: ${result.text}` : ""}`),
    instruct: (text) => notify(`>>> ${text}`),
  };
}

export function eraseProgress(): void {
  notify("", true);
}

/** Problems come last, where they stay on the screen. */
export function validationAnswer(checks: readonly CheckResult[], tookMs: number): Answer {
  const outcome = overallOutcome(checks);
  const sorted = ["passed", "skipped", "warning", "failed"].flatMap((one) =>
    checks.filter((check) => check.outcome === one),
  );
  const width = Math.max(0, ...checks.map((check) => subjectText(check).length));
  const linesOf = (check: CheckResult, paint: Paint): readonly string[] => [
    `${paint(tones[check.outcome], check.outcome.padEnd(7))}  ${printable(`${subjectText(check).padEnd(width)}  ${check.text}`)}`,
    ...(check.next === undefined ? [] : [`${" ".repeat(width + 11)}next: ${printable(check.next)}`]),
  ];
  const conclusion = printable(
    `The validation ${conclusions[outcome]} after ${formatDuration(tookMs)}: ${summaryOf(checks)}.`,
  );
  return {
    json: { ok: outcome !== "failed", outcome, tookMs, checks },
    text: (paint) => [...sorted.flatMap((check) => linesOf(check, paint)), "", conclusion].join("\n"),
  };
}
