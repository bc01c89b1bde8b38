/** Explains a line that `Calls.tla` refuses: the entry for a user's request is not what the user has asked for. */

import type { TraceLine } from "../../../trace/event.ts";
import type { BrokenInvariant } from "../verdict.ts";
import { type Facts, field } from "./state-facts.ts";

type CallLine = Extract<TraceLine, { readonly event: "ServeCall" }>;

export function otherEntry(line: CallLine, facts: Facts): BrokenInvariant {
  const { node, index, call, workload, workers = [], newName, start, cpus, memoryMib } = line;
  const asked = wordsOf(call, workload, { worker: workers.join(" or "), newName, start, cpus, memoryMib });
  return {
    law: "NoVmChangeWithoutCommit",
    facts: `${node} has taken the request ${asked}, and its entry ${index} ${entryText(line, facts)}`,
  };
}

function entryText({ node, index, start, cpus, memoryMib }: CallLine, facts: Facts): string {
  const at = index - facts.skipped;
  if (at > Number(facts.at("applied", node))) return "is not applied";
  const command = field(facts.entry(node, at), "command");
  if (command === undefined) return "does something else";
  const size = field(command, "size");
  const shown = {
    worker: field(command, "node"),
    newName: field(command, "newName"),
    start: start === undefined ? undefined : field(command, "start"),
    cpus: cpus && field(size, "cpus"),
    memoryMib: memoryMib && field(size, "memoryMib"),
  };
  return `is ${wordsOf(String(field(command, "op")), String(field(command, "vm")), shown)}`;
}

/** For example: migrate `web` (worker n2). */
function wordsOf(verb: string, workload: string | undefined, values: Readonly<Record<string, unknown>>): string {
  const named = Object.entries(values).filter(([, value]) => value !== undefined && value !== "");
  const details = named.map(([name, value]) => `${name} ${String(value)}`).join(", ");
  return [verb, workload && `\`${workload}\``, details && `(${details})`].filter(Boolean).join(" ");
}
