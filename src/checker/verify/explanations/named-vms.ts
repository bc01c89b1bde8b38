/** Finds the VMs that a rejected line is about. */

import type { State } from "../../tla/search/state.ts";
import { equal, FunctionValue, fromJson, type Value } from "../../tla/values/values.ts";
import type { TraceLine } from "../../../trace/event.ts";
import { elements, Facts, field, items } from "./state-facts.ts";
import type { TraceSpecification } from "../trace-specification.ts";

type ApplyLine = Extract<TraceLine, { readonly event: "Apply" }>;

/** Returns the names of the VMs of `line`. For a step of a lease, these are the VMs that its worker runs. */
export function vmsOf(line: TraceLine, state: State | undefined): readonly string[] {
  if ("vm" in line) return [line.vm];
  const facts = state === undefined ? undefined : new Facts(state);
  return [...new Set(namesIn(line, facts))].filter((name) => name !== "");
}

function namesIn(line: TraceLine, facts: Facts | undefined): readonly string[] {
  const nameOf = (uuid: Value | undefined): readonly string[] => facts?.namesOf(line.node, uuid) ?? [];
  if (line.event === "Apply") {
    const { vmChanges, roomChanges = [], quotaChanges = [], diskChanges = [], imageChanges = [] } = line;
    const named = [...vmChanges, ...roomChanges, ...quotaChanges].map(({ vm }) => vm ?? "");
    return [...named, ...[...diskChanges, ...imageChanges].flatMap(({ uuid }) => nameOf(uuid))];
  }
  if ("vms" in line) return differingVms(line, facts);
  if ("entries" in line) return line.entries.flatMap((entry) => (entry.kind === "vm" ? entry.command.vm : []));
  if (!line.event.endsWith("Lease")) return [];
  const worker = "worker" in line ? line.worker : line.node;
  const processes = elements(facts?.variable("running")).filter((one) => field(one, "server") === worker);
  return processes.flatMap((process) => nameOf(field(process, "uuid")));
}

/** Returns the VMs in `line` whose records differ from the result of the log, or all VMs if no difference is known. */
function differingVms(
  line: Extract<TraceLine, { readonly vms: unknown }>,
  facts: Facts | undefined,
): readonly string[] {
  const index = "index" in line ? line.index : line.commitIndex;
  const differing = line.vms.filter(({ uuid, owner, desired, observed, generation }) => {
    const change = facts?.lastChange(uuid, index - facts.skipped);
    const told = { owner, generation, toDesired: desired, toObserved: observed };
    return change !== undefined && Object.entries(told).some(([name, value]) => field(change, name) !== value);
  });
  return (differing.length === 0 ? line.vms : differing).map(({ vm }) => vm);
}

/** An entry with a command about a VM or a worker. `vm` or `node` may be `""`. */
export interface CommandEntry {
  readonly index: number;
  readonly op: string;
  readonly vm: string;
  readonly node: string;
}

/**
 * Returns the first entry whose effects make `conjunct` false, by a binary search over prefixes of the line. Returns
 * undefined if the line applies no such command.
 */
export function firstWrongEntry(
  line: ApplyLine,
  state: State,
  conjunct: string,
  specification: TraceSpecification,
): CommandEntry | undefined {
  const entries = commandsOf(line, new Facts(state));
  let low = 0;
  for (let high = entries.length; low < high;) {
    const middle = Math.floor((low + high) / 2);
    const [failure] = specification.explain(state, fromJson(upTo(line, (entries[middle] as CommandEntry).index)));
    if (failure?.conjunct === conjunct) high = middle;
    else low = middle + 1;
  }
  return entries[low];
}

function commandsOf({ node, index: last }: ApplyLine, facts: Facts): readonly CommandEntry[] {
  const { skipped } = facts;
  const end = Math.min(last - skipped, Number(facts.at("commitIndex", node)));
  const entries: CommandEntry[] = [];
  for (let at = Number(facts.at("applied", node)) + 1; at <= end; at++) {
    const command = field(facts.entry(node, at), "command");
    const text = (name: string): string => String(field(command, name));
    if (command !== undefined)
      entries.push({ index: at + skipped, op: text("op"), vm: text("vm"), node: text("node") });
  }
  return entries;
}

/** Returns the line without the entries after `index`. The digest at its end is a placeholder, unless it has one. */
function upTo(line: ApplyLine, index: number): object {
  const isKept = (item: { readonly index: number }): boolean => item.index <= index;
  const fields = Object.entries(line).map(([name, value]) => [
    name,
    Array.isArray(value) ? value.filter(isKept) : value,
  ]);
  const digests = line.digests.filter(isKept);
  if (!digests.some((one) => one.index === index)) digests.push({ index, digest: "" });
  return { ...Object.fromEntries(fields), index, digests };
}

/** Returns a VM that the line gives an address or a port, and another VM that has it in `after`. */
export function duplicateClaim(
  line: ApplyLine,
  after: State,
  kind: "addresses" | "ports",
): { readonly vms: readonly [string, string]; readonly claim: string } | undefined {
  const table = new Facts(after).at("vms", line.node);
  if (!(table instanceof FunctionValue)) return undefined;
  const claimsOf = (vm: Value): readonly Value[] => items(field(field(table.get(vm), "claims"), kind));
  for (const { vm } of line.vmChanges.toReversed())
    for (const claim of claimsOf(vm)) {
      const other = table.keys().find((name) => name !== vm && claimsOf(name).some((one) => collide(one, claim)));
      if (other !== undefined) return { vms: [vm, String(other)], claim: claimText(claim) };
    }
  return undefined;
}

/** A port on 0.0.0.0 is published on all addresses. */
function collide(one: Value, other: Value): boolean {
  const isSame = (name: string): boolean => equal(field(one, name) ?? "", field(other, name) ?? "");
  const isWide = field(one, "port") !== undefined && [one, other].some((it) => field(it, "address") === "0.0.0.0");
  return ["network", "protocol", "port"].every(isSame) && (isWide || isSame("address"));
}

function claimText(claim: Value): string {
  const text = (name: string): string => String(field(claim, name));
  return field(claim, "port") === undefined
    ? `the address ${text("address")} in the network ${text("network")}`
    : `the port ${text("port")}/${text("protocol")}`;
}
