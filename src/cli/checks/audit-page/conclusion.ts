/** Decides what the page may claim. The first sentence never says more than was checked. */

import { asSentence, counted } from "../../../web/sentence.ts";
import type { TraceGap } from "../../../trace/transfer/trace-period.ts";
import { invariantTable } from "../../../checker/verify/invariant-table.ts";
import { invariantWords } from "../../../checker/verify/explanations/invariant-words.ts";
import { overdueTexts } from "../../../checker/verify/overdue-guests.ts";
import type { Verdict } from "../../../checker/verify/verdict.ts";
import { exportWarnings } from "../../../audit/export-warnings.ts";
import { clusterForm } from "../../../audit/records.ts";
import type { Findings } from "./findings.ts";

export interface Conclusion {
  /** `limited`: no violation was found, but there is a caveat in `reservations`. */
  readonly tone: "good" | "limited" | "bad";
  readonly title: string;
  readonly sentence: string;
  readonly reservations: readonly Reservation[];
}

export interface Reservation {
  readonly text: string;
  /** The id of the section with the details. */
  readonly section: string;
  /** The caveat limits only what the page shows, not what was checked. */
  readonly isMinor?: true;
}

export function isViolation(verdict: Verdict): boolean {
  return verdict.kind === "rejected" && (verdict.code === "TRACE_REFUSED" || verdict.code === "INVARIANT_VIOLATED");
}

/**
 * Returns the number of steps that were really checked. After a gap, the specification allows any step of a node until
 * the node resumes. `StepsAreSound` counts only the other steps.
 */
export function checkedSteps(verdict: Verdict): number {
  return (verdict.kind === "undecided" ? verdict.exercised?.["StepsAreSound"] : undefined) ?? verdict.steps;
}

/**
 * Returns the gaps that the check has found, and that the export does not name. An export of a former release names
 * none.
 */
export function unnamedGaps({ gaps }: Findings["summary"], verdict: Verdict): readonly TraceGap[] {
  return (verdict.gaps ?? []).filter(
    ({ node, fromSeq }) =>
      !gaps.items.some((gap) => gap.of === "lines" && gap.node === node && gap.fromSeq === fromSeq),
  );
}

/** Whether the time is in the export's period. An export also contains acknowledgements from outside its period. */
export function isInPeriod(timeMs: number, { checked: { head } }: Pick<Findings, "checked">): boolean {
  return head.form !== clusterForm || (timeMs >= (head.period.fromMs ?? 0) && timeMs < head.period.toMs);
}

/** Whether the period has the report of a violation by the cluster itself, or its acknowledgement. */
export function hasReportedViolation(read: Pick<Findings, "checked" | "summary">): boolean {
  const { reportedViolations, acknowledgements } = read.summary;
  return reportedViolations > 0 || acknowledgements.items.some(({ timeMs }) => isInPeriod(timeMs, read));
}

export function conclusionOf(findings: Findings): Conclusion {
  const { verdict, checked } = findings;
  const reservations = reservationsOf(findings);
  const steps = counted(checkedSteps(verdict), "recorded step");
  if (verdict.kind === "rejected") {
    if (!isViolation(verdict)) {
      const why =
        checked.head.group !== null && verdict.code === "TRACE_GAP"
          ? "it needs the lines of all groups, and this export has only those of one"
          : "the traces in this export are incomplete or invalid";
      const sentence = `The check stopped after ${steps}, because ${why}.`;
      return { tone: "bad", title: "No verdict", sentence, reservations };
    }
    const invariant = verdict.explanation?.law ?? verdict.law;
    const which =
      invariant !== undefined && invariantTable.has(invariant)
        ? `the invariant “${invariantWords(invariant)}”`
        : "the specification";
    const sentence = `A recorded step violates ${which}, and the steps after it were not checked.`;
    return { tone: "bad", title: "Violation found", sentence, reservations };
  }
  if (hasReportedViolation(findings)) {
    const sentence = `This check found no violation in ${steps}, but the cluster itself has reported one.`;
    return { tone: "bad", title: "Violation reported by the cluster", sentence, reservations };
  }
  if (verdict.kind === "undecided" || verdict.gaps !== undefined) {
    const sentence = `No violation was found in ${steps}, but other steps could not be checked.`;
    return { tone: "limited", title: "Only partly checked", sentence, reservations };
  }
  if (verdict.steps === 0) {
    const sentence = "This export has no step after its checkpoint, so nothing was checked against the specification.";
    return { tone: "limited", title: "Nothing to check", sentence, reservations };
  }
  const origin = checked.signer?.isTrusted === true ? "The expected cluster has signed this export, and the" : "The";
  const which = verdict.from === undefined ? "in the file" : "after the file's checkpoint";
  const claim = `${origin} specification allows ${verdict.steps === 1 ? "the" : "all"} ${steps} ${which}`;
  if (reservations.every(({ isMinor }) => isMinor))
    return { tone: "good", title: "No violation found", sentence: `${claim}.`, reservations };
  const sentence = `${claim}, with the reservations below.`;
  return { tone: "limited", title: "No violation found, with reservations", sentence, reservations };
}

function reservationsOf({ checked, summary, verdict, specification }: Findings): readonly Reservation[] {
  const { head, signer } = checked;
  const reservations: Reservation[] = [];
  const add = (section: string, text: string): void => void reservations.push({ section, text });
  const addMinor = (text: string): void => void reservations.push({ section: "export", text, isMinor: true });
  for (const text of overdueTexts(verdict)) add("laws", asSentence(text));
  if (signer === null) add("export", "The export is not signed. Anyone could have written or changed it.");
  else if (!signer.isTrusted)
    add("export", "The signer was not checked, because --signer was not given. Anyone could have signed this export.");
  for (const warning of exportWarnings(checked)) add("export", warning);
  const traceGaps = summary.gaps.total - summary.eventGaps + unnamedGaps(summary, verdict).length;
  if (summary.eventGaps > 0)
    add("gaps", `The events have ${counted(summary.eventGaps, "gap")}, so the page may lack changes and failovers.`);
  if (traceGaps > 0) add("gaps", `The traces have ${counted(traceGaps, "gap")}. The missing steps were not checked.`);
  else if (verdict.warnings.length > 0) add("gaps", `The check gave ${counted(verdict.warnings.length, "warning")}.`);
  if (head.group !== null) add("export", `The export has only the steps of the group ${head.group}.`);
  if (head.form !== clusterForm)
    add("export", "The export has only traces: it names no period and no users, and does not say what it lacks.");
  else if (head.specification !== specification)
    add("export", `The check used another specification than that of blixard ${head.release}, which made the export.`);
  if (head.redacted) addMinor("The export is redacted: pseudonyms replace names and addresses, and texts are removed.");
  if (head.form === clusterForm && head.sourceAddresses === "omitted")
    addMinor("The export has no source addresses, because only an admin may export them.");
  return reservations;
}
