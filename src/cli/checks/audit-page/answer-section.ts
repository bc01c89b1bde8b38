/** The first section: short answers to the questions of an auditor. Each links to its evidence. */

import { formatDuration } from "../../../client/values/duration.ts";
import { authorText, counted, listed } from "../../../web/sentence.ts";
import { clusterForm } from "../../../audit/records.ts";
import { hasAllRoles } from "./access-sections.ts";
import { periodText } from "./export-section.ts";
import type { Findings } from "./findings.ts";
import { type Content, type Markup, markup, section } from "./markup.ts";
import { recoveryAnswer } from "./recovery-section.ts";
import { isSilent } from "./vm-lives.ts";
import { countsText, titleOf } from "./vm-section.ts";
import type { Wording } from "./wording.ts";

export function answerSection(findings: Findings, wording: Wording): Markup {
  const { head } = findings.checked;
  const answers: readonly (readonly [question: string, id: string, answer: Content])[] = [
    ["Which period?", "export", head.form === clusterForm ? [periodText(head), "."] : "The export does not say."],
    ["Which VMs?", "vms", countsText(findings.summary.vms.lives)],
    ["Who deleted VMs?", "vms", deletionAnswer(findings)],
    ["Did a node fail?", "failovers", failureAnswer(findings, wording)],
    ["Could we have recovered?", "recovery", recoveryAnswer(findings)],
    ["Who had access?", "roles", roleAnswer(findings)],
    ["Who was refused?", "refusals", refusalAnswer(findings)],
  ];
  const items = answers.map(
    ([question, id, answer]) => markup`<dt>${question}</dt><dd>${answer} <a href="#${id}">Details</a></dd>`,
  );
  return section("answers", "Answers", markup`<dl>${items}</dl>`);
}

const distinct = (names: readonly string[]): readonly string[] => [...new Set(names)];

function deletionAnswer({ summary }: Findings): Content {
  const deletions = summary.vms.lives.flatMap((life) => {
    if (life.kind !== "vm" || life.deleted === undefined) return [];
    const { by } = life.deleteRequest ?? life.deleted;
    return [`${titleOf(life)} by ${authorText(by) || "an unknown user"}`];
  });
  return deletions.length === 0 ? "The export shows no deletion." : `Deleted: ${listed(deletions)}.`;
}

function failureAnswer({ summary: { failovers, vms } }: Findings, wording: Wording): Content {
  const { all, longestMs } = failovers;
  const nodes = distinct(all.items.map(({ failure }) => wording.node(failure.node)));
  const lost = vms.lives.filter(({ openRun }) => openRun !== undefined && isSilent(openRun)).map(titleOf);
  return [
    all.total === 0
      ? "The export shows no failure."
      : markup`<b>${counted(all.total, "failure")}</b>, of ${listed(nodes)}.`,
    longestMs !== undefined && ` The longest restart on another node took ${formatDuration(longestMs)}.`,
    lost.length > 0 && markup` <b>Nothing is known about ${listed(lost)}</b> since the loss of a node.`,
  ];
}

function roleAnswer(findings: Findings): Content {
  if (hasAllRoles(findings) === undefined) return "The export does not say.";
  const { items, omitted } = findings.summary.roles;
  const groups = ["admin", "operator", "viewer", "unknown"].flatMap((wanted) => {
    const users = distinct(items.filter(({ role }) => role === wanted).map(({ user }) => user));
    return users.length === 0
      ? []
      : [`${wanted === "unknown" ? "With an unknown role" : `As ${wanted}`}: ${listed(users)}. `];
  });
  const mayLack = omitted > 0 || hasAllRoles(findings) === false;
  return [groups, "Root on a node is always an admin.", mayLack && " The list may be incomplete."];
}

function refusalAnswer({ summary: { refusals, refusedRequests } }: Findings): Content {
  if (refusedRequests === 0) return "The export shows no refused request.";
  const users = distinct(refusals.items.map(({ by }) => authorText(by)));
  const which = refusals.omitted > 0 && "the latest ";
  return markup`<b>${counted(refusedRequests, "request")}</b>, ${which}by ${listed(users)}.`;
}
