/** The section with each invariant, and how often the checked steps could have broken it. */

import { invariantTable } from "../../../checker/verify/invariant-table.ts";
import { invariantWords, stepWords } from "../../../checker/verify/explanations/invariant-words.ts";
import { overdueTexts, unconfirmedInvariants } from "../../../checker/verify/overdue-guests.ts";
import type { Exercised, Verdict } from "../../../checker/verify/verdict.ts";
import { asSentence, counted, digits } from "../../../web/sentence.ts";
import type { Findings } from "./findings.ts";
import { code, type Content, type Markup, markup, paragraph, row, section, table } from "./markup.ts";
import { quiet } from "./wording.ts";

/** Each topic explains the terms that its invariants use. */
const topics = {
  vms: [
    "Virtual machines",
    "Before a node starts, moves or deletes a VM, a majority of the nodes must have stored that decision as an entry " +
      "of their log. The entry is then committed, and each node applies it. After its restart, a node " +
      "is in doubt whether the process of a VM still runs.",
  ],
  disks: ["Disks", "A disk can have a replica on another node. A resync makes the two copies equal."],
  images: [
    "Disks in Ceph",
    "Every worker can open a disk in Ceph, which is called an image. Before a process writes it, Ceph blocks " +
      "(fences) the former writers, and an entry admits the new one. After a recovery, an admin confirms the pool.",
  ],
  agreement: [
    "Agreement between the nodes",
    "The nodes elect a leader for a numbered term. The leader puts all decisions into one order, the log. A read is " +
      "stale if it misses a decision that was already committed.",
  ],
  shards: ["Shards", "A cluster can divide its key-value store into shards. A batch changes several keys at once."],
} as const;

function topicOf(invariant: string): keyof typeof topics {
  const { isOfShards = false, isAboutVms = false, needs } = invariantTable.get(invariant) ?? {};
  if (isOfShards || needs === "shardSteps") return "shards";
  if (needs === "disks" || needs === "images") return needs;
  return isAboutVms ? "vms" : "agreement";
}

export function invariantSection({ verdict }: Findings): Markup {
  const exercised = verdict.kind === "rejected" ? undefined : verdict.exercised;
  if (exercised === undefined)
    return section("laws", "Invariants", paragraph("The check did not reach the end, so it confirms no invariant."));
  const invariants = Object.keys(exercised);
  const held = invariants.filter((invariant) => exercised[invariant] !== 0).length;
  return section(
    "laws",
    "Invariants",
    paragraph(
      markup`<b>The checked steps exercised ${held} of ${counted(invariants.length, "invariant")}.</b> `,
      "A step exercises an invariant if it could have broken it. About an invariant that was not exercised, this export shows ",
      "nothing. Each node counts separately, so a change that three nodes apply counts three times.",
    ),
    table("laws", ["Invariant", "Result", "Name in the specification"], topicRows(exercised, verdict)),
  );
}

function topicRows(exercised: Exercised, verdict: Verdict): Content {
  return Object.entries(topics).map(([topic, [title, terms]]) => {
    const invariants = Object.entries(exercised).filter(([invariant]) => topicOf(invariant) === topic);
    const sorted = [...invariants.filter(([, count]) => count > 0), ...invariants.filter(([, count]) => count === 0)];
    const rows = sorted.map((entry) => invariantRow(entry, verdict));
    const heading = markup`<tr><th colspan="3" scope="rowgroup"><h3>${title}</h3>${paragraph(terms)}</th></tr>`;
    return invariants.length > 0 && markup`<tbody>${heading}${rows}</tbody>`;
  });
}

function invariantRow([invariant, count]: readonly [string, number], verdict: Verdict): Markup {
  const words = invariantWords(invariant).replace(/^./, (first) => first.toUpperCase());
  const [one, several] = stepWords(invariant);
  if (unconfirmedInvariants(verdict).includes(invariant)) {
    const reasons = overdueTexts(verdict).map((text) => asSentence(text));
    return row(words, markup`<b>not confirmed.</b> ${reasons.join(" ")}`, quiet(code(invariant)));
  }
  if (count === 0) return row(quiet(words), quiet("not exercised"), quiet(code(invariant)));
  return row(
    words,
    markup`<b class="held">held</b> in ${digits(count)} ${count === 1 ? one : several}`,
    quiet(code(invariant)),
  );
}
