/** The section with what the export lacks, and with what the check could not decide. */

import { findingSummary } from "../../../checker/verify/report/report.ts";
import type { Verdict } from "../../../checker/verify/verdict.ts";
import { asSentence, counted, digits } from "../../../web/sentence.ts";
import { clusterForm, type ExportGap } from "../../../audit/records.ts";
import { isViolation, unnamedGaps } from "./conclusion.ts";
import type { Findings } from "./findings.ts";
import { type Content, list, type Markup, markup, omission, paragraph, row, section, table } from "./markup.ts";
import { timeText, type Wording } from "./wording.ts";

const mostWarnings = 100;

export function gapSection(findings: Findings, wording: Wording): Markup {
  const { summary, checked, verdict } = findings;
  const { gaps } = summary;
  const none =
    checked.head.form === clusterForm
      ? "The export names no gap in its events or traces."
      : "An export of trace files does not name its gaps. The last steps of a node may be missing unnoticed.";
  const found = unnamedGaps(summary, verdict).map((gap): ExportGap => ({ of: "lines", ...gap }));
  const rows = [...gaps.items, ...found].map((gap) =>
    row(missingText(gap, verdict, wording), asSentence(wording.text(gap.reason))),
  );
  return section(
    "gaps",
    "Gaps",
    rows.length === 0 && paragraph(none),
    gaps.omitted > 0 &&
      omission(
        markup`The page leaves out ${counted(gaps.omitted, "gap")}. ${wording.search('"kind":"gap"')} shows all.`,
      ),
    rows.length > 0 && table("gaps", ["Missing", "Reason"], rows),
    checkText(findings, wording),
  );
}

function missingText(gap: ExportGap, { gaps = [] }: Verdict, wording: Wording): Content {
  switch (gap.of) {
    case "lines": {
      if (gaps.some(({ node, fromSeq }) => node === gap.node && fromSeq === gap.fromSeq))
        return markup`The last <b>steps of ${wording.node(gap.node)}</b> before its restart at line ${gap.fromSeq}`;
      if (gap.fromSeq === 1 && gap.toSeq === null) return markup`<b>All steps of ${wording.node(gap.node)}</b>`;
      const end = gap.toSeq === null ? "on, if there are any" : `to ${digits(gap.toSeq)}`;
      return markup`The <b>steps of ${wording.node(gap.node)}</b> from line ${gap.fromSeq} ${end}`;
    }
    case "events": {
      const limit = (timeMs: number | null): Content => (timeMs === null ? "an unknown time" : timeText(timeMs));
      return markup`The <b>events</b> from ${limit(gap.fromMs)} until ${limit(gap.toMs)} (UTC)`;
    }
    case "checkpoint":
      return markup`The <b>checkpoint</b>, which has the state of the cluster before the first step`;
  }
}

function checkText({ verdict }: Findings, wording: Wording): Content {
  const { warnings } = verdict;
  const stop = verdict.kind === "accepted" || isViolation(verdict) ? [] : [findingSummary(verdict)];
  const texts = [...stop, ...warnings.slice(0, mostWarnings)];
  if (texts.length === 0) return false;
  const names = verdict.nodes.map(({ name }) => name);
  return [
    markup`<h3>Effect on the check</h3>`,
    list(texts.map((text) => asSentence(wording.text(text), names))),
    warnings.length > mostWarnings &&
      omission(
        `The page leaves out ${counted(warnings.length - mostWarnings, "warning")}. `,
        markup`${wording.command("blixard", "trace", "check-export", "FILE", "--unpack", "DIR")} and
          ${wording.command("blixard", "verify", "DIR")} show all.`,
      ),
  ];
}
