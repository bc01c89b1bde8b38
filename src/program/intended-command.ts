/** Finds the command that a user means by words that other programs have for it, or by a typing error. */

import { nearest } from "../client/values/nearest.ts";
import { registry } from "./registry.ts";

const commands = Object.keys(registry).map((id) => id.replace(":", " "));

/** Verbs with the same meaning. */
const synonyms: readonly (readonly string[])[] = [
  ["list", "ls", "ps"],
  ["delete", "remove", "rm", "del", "destroy"],
  ["create", "add", "new", "launch"],
  ["migrate", "move", "mv"],
  ["status", "inspect", "show", "info"],
  ["stop", "shutdown"],
  ["restart", "reboot"],
];

const elsewhere: Readonly<Record<string, readonly string[]>> = {
  status: ["cluster status", "vm status"],
  "vm snapshot": ["snapshot create", "snapshot list"],
  "vm snapshots": ["snapshot list"],
  "vm volume": ["volume create", "volume list"],
  "cluster list": ["cluster members"],
  "cluster ls": ["cluster members"],
  images: ["image list"],
};

/** Returns the commands that the words may mean, without `blixard`. A verb without a topic refers to VMs. */
export function intendedCommands([first = "", second]: readonly string[]): readonly string[] {
  const typed = second === undefined ? first : `${first} ${second}`;
  const known = [typed, first].find((words) => Object.hasOwn(elsewhere, words));
  if (known !== undefined) return elsewhere[known] ?? [];
  const isTopic = commands.some((command) => command.startsWith(`${first} `));
  const guess =
    (isTopic ? withVerb(first, second ?? "") : (withVerb(second ?? "", first) ?? withVerb("vm", first))) ??
    nearest(typed, commands);
  return guess === null ? [] : [guess];
}

function withVerb(topic: string, verb: string): string | undefined {
  const verbs = [verb, ...(synonyms.find((group) => group.includes(verb)) ?? [])];
  return verbs.map((one) => `${topic} ${one}`).find((command) => commands.includes(command));
}
