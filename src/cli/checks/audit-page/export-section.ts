/** The section that says which export was checked, and who vouches for it. */

import { counted } from "../../../web/sentence.ts";
import { type ClusterHead, clusterForm, type ExportMember } from "../../../audit/records.ts";
import type { Findings } from "./findings.ts";
import { code, type Content, type Markup, markup, omission, row, section, table } from "./markup.ts";
import { quiet, timeText, type Wording } from "./wording.ts";

const mostMembers = 2_000;
const roles: Readonly<Record<ExportMember["role"], string>> = {
  voter: "member with a vote",
  learner: "member without a vote",
  former: "former member",
};

export function exportSection(findings: Findings, wording: Wording): Markup {
  const { checked, file, release, nowMs } = findings;
  const { head } = checked;
  const ofCluster = head.form === clusterForm ? head : undefined;
  const facts: readonly (readonly [string, Content])[] = [
    ["Period", ofCluster === undefined ? "Not stated. An export of trace files has no times." : periodText(ofCluster)],
    ["Signer", signerText(findings, wording)],
    ["Cluster", ofCluster && code(ofCluster.cluster.id)],
    ["Founded", typeof ofCluster?.foundedMs === "number" ? markup`${timeText(ofCluster.foundedMs)} UTC` : undefined],
    ["Exported", ofCluster && creationText(ofCluster, wording)],
    ["Content", `${counted(checked.events, "event")} and ${counted(checked.lines, "line")} of traces`],
    ["File", markup`${file}<br>${quiet("Its last hash is")} ${code(checked.hash)}`],
    ["Specification", specificationText(findings)],
    ["Checked", markup`${timeText(nowMs)} UTC, with blixard ${release}`],
  ];
  const items = facts.map(([name, value]) => value !== undefined && markup`<dt>${name}</dt><dd>${value}</dd>`);
  return section("export", "The export", markup`<dl>${items}</dl>`, membersTable(findings, wording));
}

export function periodText({ period: { fromMs, toMs } }: ClusterHead): Markup {
  return markup`<b>From ${fromMs === null ? "the oldest kept data" : timeText(fromMs)} until ${timeText(toMs)} UTC</b>`;
}

function creationText({ created, release }: ClusterHead, wording: Wording): Markup {
  return markup`${timeText(created.timeMs)} UTC by ${wording.user(created)}, with blixard ${release}`;
}

function signerText({ checked: { signer } }: Findings, wording: Wording): Markup {
  if (signer === null)
    return markup`<b>Nobody.</b> Only a last hash that you received separately can show that the file is unchanged.`;
  const node = [wording.node(signer.node), signer.isFormerMember === true && markup` (<b>a former member</b>)`];
  if (signer.isTrusted)
    return markup`The node ${node}, certified by the authority whose fingerprint was given with ${code("--signer")}:
      <br>${code(signer.fingerprint)}`;
  // The page does not show this fingerprint, because a reader might pass it to --signer.
  return markup`<b>Not checked.</b> The file claims that the node ${node} has signed it. Get the fingerprint of the
    cluster's authority from a source that you trust, and check again with ${code("--signer")}.`;
}

function specificationText({ checked: { head }, specification }: Findings): Markup {
  if (head.form !== clusterForm) return markup`The export names none. The check used<br>${code(specification)}`;
  if (head.specification === specification)
    return markup`The check used the one that the export names:<br>${code(specification)}`;
  return markup`<b>They differ.</b> The export names<br>${code(head.specification)}<br>and the check used
    <br>${code(specification)}<br>Check again with blixard ${head.release} to use the same one.`;
}

function membersTable({ checked: { head }, summary, verdict }: Findings, wording: Wording): Content {
  const members =
    head.form === clusterForm
      ? head.members.map(({ node, role }) => ({ node, role: roles[role] }))
      : [...summary.names.keys()].map((node) => ({ node, role: "not stated" }));
  const lines = new Map(verdict.nodes.map(({ node, lines: count }) => [node, count]));
  const rows = members
    .map((member) => ({ ...member, name: wording.node(member.node) }))
    .sort((one, other) => one.name.localeCompare(other.name, "en", { numeric: true }))
    .slice(0, mostMembers)
    .map(({ node, name, role }) => row(name, role, code(node), lines.get(node) ?? 0));
  return [
    table("members", ["Node", "Role at the export", "Id", "Lines read"], rows),
    members.length > mostMembers &&
      omission(
        `The page leaves out ${counted(members.length - mostMembers, "node")}. `,
        markup`${wording.search('"kind":"head"')} shows all.`,
      ),
  ];
}
