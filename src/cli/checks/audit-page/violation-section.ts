/** The section with the violation that this check has found, and with those that the cluster has reported. */

import { invariantTable } from "../../../checker/verify/invariant-table.ts";
import { invariantWords } from "../../../checker/verify/explanations/invariant-words.ts";
import { findingSummary } from "../../../checker/verify/report/report.ts";
import type { RejectedVerdict } from "../../../checker/verify/verdict.ts";
import { counted } from "../../../web/sentence.ts";
import type { ExportAcknowledgement, ExportEvent } from "../../../audit/records.ts";
import { checkedSteps, isInPeriod, isViolation } from "./conclusion.ts";
import type { Findings } from "./findings.ts";
import { code, type Content, joined, type Markup, markup, omission, paragraph, row, section, table } from "./markup.ts";
import { momentText, quiet, timeText, type Wording } from "./wording.ts";

const mostLinesOfOne = 5;

export function violationSection(findings: Findings, wording: Wording): Markup {
  const { verdict, summary } = findings;
  const { alarms, acknowledgements, hasEvents } = summary;
  const none = hasEvents
    ? "The export has no report of a violation by the cluster's own check, and no acknowledgement of one."
    : "The export has no events, so it does not show whether the cluster's own check has reported a violation.";
  return section(
    "violations",
    "Violations",
    verdict.kind === "rejected" && isViolation(verdict)
      ? foundText(verdict, findings, wording)
      : paragraph(`This check found none in the ${counted(checkedSteps(verdict), "step")} that it checked.`),
    alarms.total + acknowledgements.total === 0 && paragraph(none),
    alarms.total > 0 && alarmsTable(findings, wording),
    acknowledgements.total > 0 && acknowledgementsTable(findings, wording),
  );
}

function foundText(verdict: RejectedVerdict, { summary }: Findings, wording: Wording): Content {
  const { event, steps } = verdict;
  const acknowledgement = summary.acknowledgements.items.find(({ lines }) =>
    lines.some(({ node, seq }) => node === event?.node && seq === event.seq),
  );
  return [
    paragraph(
      markup`<b>This check found a violation${event && ` in line ${event.seq} of ${wording.node(event.node)}`}.</b> `,
      `The specification allows the ${counted(steps, "step")} before it.`,
    ),
    markup`<blockquote>${verdict.explanation?.sentence ?? findingSummary(verdict)}</blockquote>`,
    paragraph(
      acknowledgement === undefined
        ? "The export has no acknowledgement of this line."
        : markup`It was acknowledged by ${wording.user(acknowledgement)} at ${timeText(acknowledgement.timeMs)} UTC.`,
      markup` For the technical report, run
        ${wording.command("blixard", "trace", "check-export", "FILE", "--unpack", "DIR")} and
        ${code("blixard verify DIR")}.`,
    ),
  ];
}

function invariantText(invariant: string): string {
  return invariantTable.has(invariant) ? `“${invariantWords(invariant)}”` : invariant;
}

function alarmsTable({ summary: { alarms } }: Findings, wording: Wording): Content {
  const textOf = (event: ExportEvent): Content => {
    if (event.kind !== "trace") return wording.sentence(event);
    const outcome = event.what === "acknowledged" ? markup`Acknowledged by ${wording.user(event)}` : "Violated";
    return markup`${outcome}: ${invariantText(event.subject)}${event.text !== "" && `, ${wording.text(event.text)}`}`;
  };
  const rows = alarms.items.map((event) => row(momentText(event), wording.node(event.node), textOf(event)));
  return [
    markup`<h3>Reported by the cluster</h3>`,
    alarms.omitted > 0 &&
      omission(
        `The page leaves out the first ${counted(alarms.omitted, "report")}. `,
        markup`${wording.search('"kind":"trace"')} and ${wording.search('"what":"ended-twice"')} show all.`,
      ),
    table("alarms", ["Time (UTC)", "Node", "Report"], rows),
  ];
}

function acknowledgementsTable(findings: Findings, wording: Wording): Content {
  const { acknowledgements } = findings.summary;
  const linesText = ({ lines }: ExportAcknowledgement): Content => {
    const shown = lines
      .slice(0, mostLinesOfOne)
      .map(({ law, node, seq }) => `${invariantText(law)} in line ${seq} of ${wording.node(node)}`);
    const rest = lines.length - shown.length;
    return joined(rest === 0 ? shown : [...shown, `and ${rest} more`], markup`<br>`);
  };
  const rows = acknowledgements.items.map((one) => {
    const outside = !isInPeriod(one.timeMs, findings) && markup`<br>${quiet("outside of the period")}`;
    return row([timeText(one.timeMs), outside], wording.user(one), linesText(one), one.text);
  });
  const isCut =
    acknowledgements.omitted > 0 || acknowledgements.items.some(({ lines }) => lines.length > mostLinesOfOne);
  return [
    markup`<h3>Acknowledged by an admin</h3>`,
    paragraph(
      "An acknowledgement does not undo a violation. It lets the cluster's own check continue, and that check skips ",
      "the steps between the violation and the acknowledgement.",
    ),
    isCut &&
      omission(markup`The page does not have all details. ${wording.search('"kind":"acknowledgement"')} shows them.`),
    table("acknowledgements", ["Time (UTC)", "User", "Violation", "Explanation by the user"], rows),
  ];
}
