/** Names the invariant that a line breaks if it contradicts the committed entries: about members, owners or digests. */

import { FunctionValue, type Value } from "../../tla/values/value-kinds.ts";
import type { TracedConfiguration, TraceLine } from "../../../trace/event.ts";
import { membership } from "./broken-membership.ts";
import { elements, type Facts, field } from "./state-facts.ts";
import type { BrokenInvariant } from "../verdict.ts";

type Step<Event extends string> = Extract<TraceLine, { readonly event: Event }>;

/** `conjunct` is the false conjunct of the branch that got furthest. */
export function brokenAgreement(line: TraceLine, facts: Facts, conjunct: string): BrokenInvariant | undefined {
  switch (line.event) {
    case "Apply":
      return appliedMembers(line, facts) ?? appliedOwners(line, facts);
    case "RestoreRows":
    case "ApplySnapshot":
      return rows(line, line.index, facts, conjunct);
    case "Resume":
      return members(line.node, line.configuration, facts) ?? rows(line, line.commitIndex, facts, conjunct);
    case "Removed": {
      const { node, configurationIndex: index } = line;
      const entry = facts.of("committedLog", index);
      if (isConfiguration(entry) && !membersOf(entry).includes(node)) return undefined;
      return membership(`${node} counts itself as removed by entry ${index}, which does not remove it`);
    }
    case "ChangeConfiguration":
    case "EnterJoint":
      return returning(line.node, [...line.voters, ...line.learners], facts);
    default:
      return undefined;
  }
}

const parts = ["voters", "learners", "outgoing"] as const;
const isConfiguration = (entry: Value | undefined): boolean => field(entry, "kind") === "configuration";
const nodesIn = (entry: Value | undefined, part: string): string[] => elements(field(entry, part)).map(String);
const membersOf = (entry: Value | undefined): string[] => parts.flatMap((part) => nodesIn(entry, part));
const named = (owner: Value): string => (owner === "" ? "nobody" : String(owner));

function members(
  node: string,
  told: TracedConfiguration & { readonly index: number },
  facts: Facts,
): BrokenInvariant | undefined {
  const entry = facts.entry(node, told.index);
  if (!isConfiguration(entry)) return undefined;
  for (const part of parts) {
    const said = told[part] ?? [];
    const committed = nodesIn(entry, part);
    const role = part === "outgoing" ? "former voters" : part;
    const extra = said.find((member) => !committed.includes(member));
    if (extra !== undefined)
      return membership(`${node} counts ${extra} among the ${role} at entry ${told.index}, and the entry does not`);
    const missing = committed.find((member) => !said.includes(member));
    if (missing !== undefined)
      return membership(`entry ${told.index} has ${missing} among the ${role}, and ${node} has not`);
  }
  return undefined;
}

function appliedMembers({ node, index, configurations }: Step<"Apply">, facts: Facts): BrokenInvariant | undefined {
  const last = Math.min(index, Number(facts.at("commitIndex", node)));
  for (let at = Number(facts.at("applied", node)) + 1; at <= last; at++) {
    const told = configurations.find((one) => one.index === at);
    if (told === undefined && isConfiguration(facts.entry(node, at)))
      return membership(`entry ${at} sets the members, and ${node} applies it without that`);
    const broken = told && members(node, told, facts);
    if (broken !== undefined) return broken;
  }
  return undefined;
}

/** A node that was removed never becomes a member again. */
function returning(leader: string, wanted: readonly string[], facts: Facts): BrokenInvariant | undefined {
  const latest = Number(facts.at("configurationIndex", leader));
  const present = membersOf(facts.entry(leader, latest));
  for (let index = latest - 1; index > 0; index--) {
    const back = membersOf(facts.entry(leader, index)).find((node) => wanted.includes(node) && !present.includes(node));
    if (back !== undefined) return membership(`${leader} adds ${back}, which was removed after entry ${index}`);
  }
  return undefined;
}

/** The commands by which the scheduler chooses an owner. */
const choosing = new Set(["vm-create", "vm-reassign", "vm-switch", "vm-retry", "vm-admit"]);

function appliedOwners({ node, vmChanges }: Step<"Apply">, facts: Facts): BrokenInvariant | undefined {
  for (const { index, vm, uuid, owner } of vmChanges) {
    const command = field(facts.entry(node, index), "command");
    const op = String(field(command, "op"));
    const asked = op === "vm-create" || op === "vm-hand-over" ? field(command, "node") : "";
    const earlier = vmChanges.findLast((change) => change.uuid === uuid && change.index < index);
    const kept = choosing.has(op) ? undefined : (earlier?.owner ?? facts.ownerOf(node, vm));
    const due = asked === "" ? kept : asked;
    const says = `${node} gives \`${vm}\` to ${named(owner)} at entry ${index}`;
    if (command !== undefined && due !== undefined && due !== owner)
      return { law: "NoVmChangeWithoutCommit", facts: `${says}, by which it belongs to ${named(due)}` };
    const first = field(firstOf(facts.of("outcomes", index)), "owner");
    if (first !== undefined && first !== owner)
      return { law: "VmsAgree", facts: `${says}, and the nodes which applied it before gave it to ${named(first)}` };
  }
  return undefined;
}

function firstOf(sequence: Value | undefined): Value | undefined {
  return sequence instanceof FunctionValue ? sequence.get(1) : undefined;
}

/** Returns the owner of a VM after the entry at `index`, if the variable `outcomes` covers that entry. */
function ownerAt(
  index: number,
  { vm, uuid }: { readonly vm: string; readonly uuid: string },
  facts: Facts,
): Value | undefined {
  const change = facts.lastChange(uuid, index);
  if (change !== undefined) return field(change, "owner");
  const first = facts.of("outcomes", 0);
  return Number(field(first, "upTo") ?? 0) > index ? undefined : field(field(field(first, "table"), vm), "owner");
}

/** Compares the whole state in a line with the state that results from the entries up to `index`. */
function rows(
  { node, vms, digest }: Step<"RestoreRows" | "ApplySnapshot" | "Resume">,
  index: number,
  facts: Facts,
  conjunct: string,
): BrokenInvariant | undefined {
  const invariant = "VmsAgree";
  if (conjunct.includes("EmptyDigest"))
    return { law: invariant, facts: `${node} has applied no entry, and its digest is not that of the empty state` };
  const first = facts.of("digests", index);
  // No line has applied this entry, so `outcomes` may not cover it yet.
  if (first === undefined) return undefined;
  for (const record of vms) {
    const owner = ownerAt(index, record, facts);
    if (owner !== undefined && owner !== record.owner) {
      const found = `in the state of ${node} it belongs to ${named(record.owner)}`;
      return { law: invariant, facts: `at entry ${index} \`${record.vm}\` belongs to ${named(owner)}, and ${found}` };
    }
  }
  if (first === digest) return undefined;
  return {
    law: invariant,
    facts: `at entry ${index} the state of ${node} is not that of the nodes which applied it before`,
  };
}
