/** Formats what an accepted verdict has exercised. */

import { counted } from "../../base/counted.ts";
import { lawTable } from "../law-table.ts";
import { lawWords, stepWords } from "../explanations/law-words.ts";
import { unconfirmedLaws } from "../overdue-guests.ts";
import { unexercisedBy } from "../unexercised.ts";
import type { AcceptedVerdict } from "../verdict.ts";

const width = 120;

/** Returns a line for each main invariant, and one for all the rest. Another specification has only main invariants. */
export function mainLawsText(verdict: AcceptedVerdict): string[] {
  const all = Object.entries(verdict.exercised);
  const chosen = all.filter(([law]) => lawTable.get(law)?.isMain === true);
  const main = chosen.length === 0 ? all : chosen;
  const others = all.filter((entry) => !main.includes(entry) && entry[1] > 0);
  const { laws, actions } = unexercisedBy(verdict);
  const held = others.length === 0 ? "" : `${counted(others.length, "other invariant")} held; `;
  const absent = `${counted(laws.length, "invariant")} and ${counted(actions.length, "action")} never came up`;
  return [...main.map(([law, count]) => `  ${lawText(law, count, verdict)}`), `  ${held}${absent} (see --details)`];
}

/** Returns a line for each invariant, and the actions that never came up. */
export function allLawsText(verdict: AcceptedVerdict): string[] {
  const all = Object.entries(verdict.exercised);
  const column = Math.max(0, ...all.map(([law]) => law.length));
  const row = (law: string, text: string): string => `    ${law.padEnd(column)}  ${text}`;
  const lawRow = ([law, count]: readonly [string, number]): string => row(law, lawText(law, count, verdict));
  const unconfirmed = all.filter(([law]) => unconfirmedLaws(verdict).includes(law));
  const held = all.filter((entry) => entry[1] > 0 && !unconfirmed.includes(entry)).map(lawRow);
  const { laws, actions } = unexercisedBy(verdict);
  const absent = laws.map((law) => row(law, `${lawWords(law)}: ${stepsText(law, 0)}`));
  return [
    ...section("invariants that are not confirmed", unconfirmed.map(lawRow)),
    ...section(`invariants that held (${counted(verdict.evaluations, "evaluation")})`, held),
    ...section("invariants that never came up", absent),
    ...section("actions that never came up", wrapped("    ", actions)),
  ];
}

function lawText(law: string, count: number, verdict: AcceptedVerdict): string {
  if (unconfirmedLaws(verdict).includes(law)) return `${lawWords(law)}: not confirmed (see the warning)`;
  const steps = stepsText(law, count);
  return `${lawWords(law)}: ${count === 0 ? `not exercised (${steps})` : `held in ${steps}`}`;
}

function stepsText(law: string, count: number): string {
  return counted(count, ...stepWords(law));
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ["", `  ${title}`, ...lines];
}

/** Returns lines with the items, separated by commas. The first begins with `head`, the others are indented as far. */
export function wrapped(head: string, items: readonly string[]): string[] {
  const lines: string[] = [];
  for (const [at, item] of items.entries()) {
    const text = at === items.length - 1 ? item : `${item},`;
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + text.length <= width) lines[lines.length - 1] = `${last} ${text}`;
    else lines.push((last === undefined ? head : " ".repeat(head.length)) + text);
  }
  return lines;
}
