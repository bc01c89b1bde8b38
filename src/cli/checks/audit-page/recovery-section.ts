/** The section that says for each VM whether it could have been recovered. Nothing unknown may look good in it. */

import type { ExportOutage, ExportProtection, KnownDuration } from "../../../audit/records.ts";
import { formatDuration } from "../../../client/values/duration.ts";
import { counted, listed } from "../../../web/sentence.ts";
import type { Findings } from "./findings.ts";
import { type Content, joined, type Markup, markup, omission, paragraph, row, section, table } from "./markup.ts";
import { quiet, timeText, type Wording } from "./wording.ts";

const titles = [
  "VM",
  "Longest without a good backup",
  "Last test that booted",
  "Lock",
  "Without a replica in sync",
  "Outages",
];
const unknown = markup`<b>unknown</b>`;
const lineBreak = markup`<br>`;

const causes: Readonly<Record<ExportOutage["cause"], string>> = {
  "node-failed": "its node was lost",
  interrupted: "it was interrupted",
  failed: "it failed",
  stopped: "it stopped",
  paused: "it was paused",
  moved: "it moved to another node",
  restarted: "it was restarted",
  frozen: "it was frozen",
};

export function recoverySection(findings: Findings, wording: Wording): Markup {
  const { protections } = findings.summary;
  const unrecorded = unrecordedVms(findings);
  const recorded = findings.checked.signer === null ? "recorded" : "recorded and signed";
  const isCut = protections.omitted > 0 || protections.items.some((one) => one.outages.length < one.outageCount);
  return section(
    "recovery",
    "Could we have recovered?",
    paragraph(
      markup`<b>Backups are ${recorded}, but not checked by the specification.</b> `,
      "The node that made the export has derived this table from the events, also from those before the period. ",
      "A good backup is one that a schedule has written and read back. Manual backups and manual tests do not count. ",
      "An outage is a time in which a VM did not run although no user had stopped or paused it. No event shows a guest ",
      "that hangs, or a backup that was lost after the last run. A disk in Ceph counts as having no replica.",
    ),
    unrecorded.length > 0 &&
      omission(markup`The export has no such record of ${listed(unrecorded)}, so all of this is ${unknown} there.`),
    isCut &&
      omission(markup`The page leaves out some VMs or outages. ${wording.search('"kind":"protection"')} has more.`),
    protections.total > 0 && table("recovery", titles, protections.items.map(protectionRow)),
  );
}

export function recoveryAnswer(findings: Findings): Content {
  const { items } = findings.summary.protections;
  const [worst] = items.toSorted((one, other) => other.withoutBackup.ms - one.withoutBackup.ms);
  if (worst === undefined) return "Unknown: the export has no record of it.";
  const without = items.filter(({ backups }) => backups === 0).map(({ name }) => name);
  const open = [
    ...items.filter(({ withoutBackup }) => !withoutBackup.isExact).map(({ name }) => name),
    ...unrecordedVms(findings),
  ];
  const outages = items.reduce((sum, { outageCount }) => sum + outageCount, 0);
  return [
    `The longest ${open.length > 0 ? "known " : ""}time without a good backup was ${formatDuration(worst.withoutBackup.ms)}, for ${worst.name}.`,
    open.length > 0 && markup` It is ${unknown} for ${listed(open)}.`,
    without.length > 0 && markup` <b>No backup</b> is recorded in the period for ${listed(without)}.`,
    ` The export shows ${counted(outages, "outage")}.`,
  ];
}

/** The VMs of former releases, and those whose events have left the history. */
function unrecordedVms({ summary: { vms, protections } }: Findings): readonly string[] {
  const recorded = new Set(protections.items.map(({ vm }) => vm));
  return vms.lives.filter(({ kind, uuid }) => kind === "vm" && !recorded.has(uuid)).map(({ name }) => name);
}

function protectionRow(protection: ExportProtection): Markup {
  const { name, backups, withoutBackup, lastTestMs, withoutReplica } = protection;
  return row(
    markup`<b>${name}</b>`,
    [durationText(withoutBackup), lineBreak, quiet(`${counted(backups, "good backup")} in the period`)],
    lastTestMs === null ? [unknown, lineBreak, quiet("none is recorded")] : timeText(lastTestMs),
    lockText(protection),
    durationText(withoutReplica),
    outagesText(protection),
  );
}

function durationText({ ms, isExact }: KnownDuration): Content {
  if (isExact) return formatDuration(ms);
  return [unknown, ms > 0 && `, at least ${formatDuration(ms)}`];
}

function lockText({ lockedUntilMs, toMs, backups, lockedBackups }: ExportProtection): Content {
  if (lockedUntilMs === null) return [unknown, lineBreak, quiet("none is recorded")];
  const when = lockedUntilMs < toMs ? markup`<b>ended</b> at` : "until";
  return markup`${when} ${timeText(lockedUntilMs)}<br>${quiet(markup`${lockedBackups} of ${backups} were locked`)}`;
}

function outagesText({ outages, outageCount, hasAllOutages }: ExportProtection): Content {
  if (outageCount === 0) return hasAllOutages ? "none" : unknown;
  const omitted = outageCount - outages.length;
  const lines = [
    ...(omitted > 0 ? [`${counted(omitted, "outage")} left out`] : []),
    ...outages.map(outageText),
    ...(hasAllOutages ? [] : [markup`others are ${unknown}`]),
  ];
  return joined(lines, lineBreak);
}

function outageText({ fromMs, toMs, cause }: ExportOutage): Markup {
  const beganEarlier = cause === "node-failed" || cause === "interrupted" || cause === "frozen";
  const start = markup`${beganEarlier && "before "}${timeText(fromMs)}`;
  if (toMs === null) return markup`${start}, ${causes[cause]}; the end is ${unknown}`;
  return markup`${start}, ${causes[cause]}; ${beganEarlier && "over "}${formatDuration(Math.max(0, toMs - fromMs))}`;
}
