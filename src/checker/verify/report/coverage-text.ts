/** Formats what an accepted verdict has exercised. */

import { counted } from "../../../base/counted.ts";
import { invariantTable } from "../invariant-table.ts";
import { invariantWords, stepWords } from "../explanations/invariant-words.ts";
import { unconfirmedInvariants } from "../overdue-guests.ts";
import { unexercisedBy } from "../unexercised.ts";
import type { AcceptedVerdict, Race } from "../verdict.ts";

const width = 120;
const mostBranches = 20;

/** Returns a line for each main invariant, and one for all the rest. Another specification has only main invariants. */
export function mainInvariantsText(verdict: AcceptedVerdict): string[] {
  const all = Object.entries(verdict.exercised);
  const chosen = all.filter(([invariant]) => invariantTable.get(invariant)?.isMain === true);
  const main = chosen.length === 0 ? all : chosen;
  const others = all.filter((entry) => !main.includes(entry) && entry[1] > 0);
  const { laws, actions } = unexercisedBy(verdict);
  const held = others.length === 0 ? "" : `${counted(others.length, "other invariant")} held; `;
  const absent = `${counted(laws.length, "invariant")} and ${counted(actions.length, "action")} never came up`;
  return [
    ...main.map(([invariant, count]) => `  ${invariantText(invariant, count, verdict)}`),
    `  ${held}${absent} (see --details)`,
  ];
}

/** Returns a line for each invariant of another system, and the actions that never came up. */
export function foreignCoverageText(verdict: AcceptedVerdict, hasDetails: boolean): string[] {
  const { order, races = [], untaken = [], untakenBranches = [] } = verdict.foreign ?? {};
  const raced = races.map(({ law }) => law);
  const invariants = Object.entries(verdict.exercised).flatMap(([invariant, count]) => {
    const steps = counted(count, "step");
    const held = order === undefined ? `held in ${steps}` : `holds in the order found (${steps})`;
    if (raced.includes(invariant)) return [];
    return `  ${invariant}: ${count === 0 ? "not exercised (no step changed its variables)" : held}`;
  });
  const branches = untakenBranches.filter(({ within }) => !untaken.includes(within));
  const shown = hasDetails ? branches : branches.slice(0, mostBranches);
  return [
    ...invariants,
    ...races.flatMap(raceText),
    ...(untaken.length === 0 ? ["  all actions came up"] : wrapped("  actions that never came up: ", untaken)),
    ...(branches.length === 0 ? [] : ["  branches that no step has taken:"]),
    ...shown.map(({ at, kind, within, text }) => `    ${at}  in ${within}: ${kind} ${text}`),
    ...(shown.length < branches.length ? [`    and ${branches.length - shown.length} more (see --details)`] : []),
  ];
}

function raceText({ law, excerpt, stateAfter }: Race): string[] {
  const short = (text: string): string => (text.length > 2 * width ? `${text.slice(0, 2 * width)} …` : text);
  return [
    `  ${law}: not confirmed. The clocks also allow an order that breaks it, which ends with:`,
    ...excerpt.map(({ file, line, text }) => `    ${file}:${line}  ${short(text)}`),
    ...stateAfter.map(({ name, value }) => `    /\\ ${name} = ${short(value)}`),
  ];
}

/** Returns a line for each invariant, and the actions that never came up. */
export function allInvariantsText(verdict: AcceptedVerdict): string[] {
  const all = Object.entries(verdict.exercised);
  const column = Math.max(0, ...all.map(([invariant]) => invariant.length));
  const row = (invariant: string, text: string): string => `    ${invariant.padEnd(column)}  ${text}`;
  const invariantRow = ([invariant, count]: readonly [string, number]): string =>
    row(invariant, invariantText(invariant, count, verdict));
  const unconfirmed = all.filter(([invariant]) => unconfirmedInvariants(verdict).includes(invariant));
  const held = all.filter((entry) => entry[1] > 0 && !unconfirmed.includes(entry)).map(invariantRow);
  const { laws, actions } = unexercisedBy(verdict);
  const absent = laws.map((invariant) => row(invariant, `${invariantWords(invariant)}: ${stepsText(invariant, 0)}`));
  return [
    ...section("invariants that are not confirmed", unconfirmed.map(invariantRow)),
    ...section(`invariants that held (${counted(verdict.evaluations, "evaluation")})`, held),
    ...section("invariants that never came up", absent),
    ...section("actions that never came up", wrapped("    ", actions)),
  ];
}

function invariantText(invariant: string, count: number, verdict: AcceptedVerdict): string {
  if (unconfirmedInvariants(verdict).includes(invariant))
    return `${invariantWords(invariant)}: not confirmed (see the warning)`;
  const steps = stepsText(invariant, count);
  return `${invariantWords(invariant)}: ${count === 0 ? `not exercised (${steps})` : `held in ${steps}`}`;
}

function stepsText(invariant: string, count: number): string {
  return counted(count, ...stepWords(invariant));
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
