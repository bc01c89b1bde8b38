/** Explains a line of consensus that states another result than its step has (`StateAsTold` in `BlixardTrace.tla`). */

import type { TraceLine } from "../../../trace/event.ts";
import type { Difference } from "../verdict.ts";
import type { Facts } from "./state-facts.ts";

const fieldWords = {
  term: "the term",
  role: "the role",
  lastLogIndex: "the last index",
  commitIndex: "the commit index",
} as const;

/** Returns the facts, or undefined if the false conjunct is another one. `step` says what the line does. */
export function misstatedResult(
  line: TraceLine,
  facts: Facts,
  step: string,
  difference: Difference,
): string | undefined {
  const match = /^(\S+'\[i\]\)?) = e\.(term|role|lastLogIndex|commitIndex)$/.exec(difference.conjunct);
  const printed = difference.values.find(({ expression }) => expression === match?.[1])?.value;
  if (match === null || printed === undefined || !("role" in line)) return undefined;
  const name = match[2] as keyof typeof fieldWords;
  const result = name.endsWith("Index") ? facts.traceIndex(Number(printed)) : printed.replaceAll('"', "");
  return `${step}, but it states ${fieldWords[name]} ${line[name]}, and this step gives ${result}`;
}
