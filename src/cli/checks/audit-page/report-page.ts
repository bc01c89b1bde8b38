/** Puts the sections together. The page has no script and loads nothing. */

import type { UserError } from "../../../base/errors.ts";
import { counted } from "../../../web/sentence.ts";
import { refusalSection, roleSection } from "./access-sections.ts";
import { answerSection } from "./answer-section.ts";
import { type Conclusion, conclusionOf } from "./conclusion.ts";
import { exportSection } from "./export-section.ts";
import { failoverSection } from "./failover-section.ts";
import type { Findings } from "./findings.ts";
import { gapSection } from "./gap-section.ts";
import { invariantSection } from "./invariant-section.ts";
import { code, type Content, list, type Markup, markup, omission, paragraph, section, table } from "./markup.ts";
import { recoverySection } from "./recovery-section.ts";
import { reportStyle } from "./report-style.ts";
import { violationSection } from "./violation-section.ts";
import { vmSection } from "./vm-section.ts";
import { eventTitles, Wording } from "./wording.ts";

export const pageBeginning = "<!doctype html>";

const contents = [
  ["violations", "Violations"],
  ["gaps", "Gaps"],
  ["vms", "Virtual machines"],
  ["failovers", "Failovers"],
  ["recovery", "Recovery"],
  ["roles", "Users and roles"],
  ["refusals", "Refused requests"],
  ["changes", "Other changes"],
  ["export", "The export"],
  ["limits", "What this page does not prove"],
  ["laws", "Invariants"],
] as const;

const terms = markup`<p>The cluster runs virtual machines (VMs) on several computers, its <i>nodes</i>. Each node
  records its decisions as <i>steps</i>, one in each line of its <i>trace</i>. The <i>specification</i> says formally
  which steps are allowed, and which <i>invariants</i> must always hold. The check has replayed the steps against it. The
  cluster also records <i>events</i>, which say what happened when, and at whose request.</p>`;

export function reportPage(findings: Findings): string {
  const wording = new Wording(findings);
  return pageOf(findings.file, conclusionOf(findings), [
    answerSection(findings, wording),
    markup`<nav>${contents.map(([id, title]) => markup`<a href="#${id}">${title}</a> `)}</nav>`,
    terms,
    violationSection(findings, wording),
    gapSection(findings, wording),
    vmSection(findings, wording),
    failoverSection(findings, wording),
    recoverySection(findings, wording),
    roleSection(findings, wording),
    refusalSection(findings, wording),
    changeSection(findings, wording),
    exportSection(findings, wording),
    limitSection(findings),
    invariantSection(findings),
  ]);
}

/** The content of a refused export may be forged, so the page shows none of it. */
export function refusalPage(file: string, { code: errorCode, message, place }: UserError): string {
  const sentence = "This file is not valid evidence: its hashes, its format or its signature did not pass the check.";
  return pageOf(file, { tone: "bad", title: "Export refused", sentence, reservations: [] }, [
    section(
      "reason",
      "Reason",
      markup`<blockquote>${message} (${code(errorCode)})</blockquote>`,
      place.next !== undefined && paragraph(place.next),
      paragraph("The page shows nothing of the file's content, and says nothing about the cluster."),
    ),
  ]);
}

/** Stands in place of the report until the check has ended, so that no older report is taken for its result. */
export function unfinishedPage(file: string): string {
  const sentence = "The check is still running, or has ended without a result. See the output of the command.";
  return pageOf(file, { tone: "limited", title: "No verdict", sentence, reservations: [] }, []);
}

function pageOf(file: string, { tone, title, sentence, reservations }: Conclusion, sections: Content): string {
  const items = reservations.map(({ text, section: id }) => markup`${text} <a href="#${id}">Details</a>`);
  const page = markup`<html lang="en"><head><meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
    <title>Audit report on ${file}: ${title}</title><style>${{ html: reportStyle }}</style></head><body>
    <p class="quiet">Audit report on ${file}, an export of a blixard cluster</p>
    <header class="${tone}"><h1>${title}</h1><p id="verdict">${sentence}</p>${items.length > 0 && list(items)}</header>
    ${sections}</body></html>`;
  return `${pageBeginning}${page.html}\n`;
}

function changeSection({ summary }: Findings, wording: Wording): Markup {
  const { otherChanges, logins, hasEvents } = summary;
  if (!hasEvents) return section("changes", "Other changes", paragraph("The export has no events."));
  const omitted = [
    ...(otherChanges.omitted > 0 ? [`the first ${counted(otherChanges.omitted, "change")}`] : []),
    ...(logins > 0 ? [`${counted(logins, "event")} about logins`] : []),
  ];
  return section(
    "changes",
    "Other changes",
    paragraph(
      otherChanges.total === 0
        ? "The export shows no change of members, and no other request of a user."
        : "These are the changes of members, and the accepted requests of users that are about no VM above.",
    ),
    omitted.length > 0 &&
      omission(
        markup`The page leaves out ${omitted.join(" and ")}. ${wording.search('"kind":"event"')} shows all events.`,
      ),
    otherChanges.total > 0 &&
      table(
        "events",
        eventTitles,
        otherChanges.items.map((event) => wording.eventRow(event)),
      ),
  );
}

function limitSection({ verdict, summary, checked }: Findings): Markup {
  return section(
    "limits",
    "What this page does not prove",
    list([
      "The check trusts that each node records what it does. It cannot find a node that acts without recording it.",
      checked.signer !== null &&
        "A signature shows that a node of the cluster made the file, and that nobody has changed it since. Whoever " +
          "controls a node or the cluster's authority can sign a false export.",
      verdict.from !== undefined &&
        "The check began at a checkpoint: the state of the cluster that an earlier check has written down. It trusts " +
          "this state, and has not checked the steps before it.",
      summary.hasEvents &&
        "Only the traces were checked against the specification. Users, addresses and times come from the events, " +
          "and the times depend on the clock of the leader. Steps have no time, so the checked ones can reach " +
          "beyond the period.",
      "The specification does not cover what happens inside a VM, the content of disks, backups, or who may do what.",
      "This page is not signed. If you did not create it yourself, check the export again.",
    ]),
  );
}
