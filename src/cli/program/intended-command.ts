/** Finds the command that a user means by words that other programs have for it, or by a typing error. */

import { nearest } from "../../base/nearest.ts";
import { commandMeanings, programMeanings, relatedTopics, verbSynonyms } from "./foreign-words.ts";
import { registry } from "./registry.ts";

const commands = Object.keys(registry).map((id) => id.replace(":", " "));
const topics = [...new Set(commands.filter((command) => command.includes(" ")).map((one) => one.replace(/ .*/, "")))];

function entryOf<Value>(table: Readonly<Record<string, Value>>, key: string): Value | undefined {
  return Object.hasOwn(table, key) ? table[key] : undefined;
}

/** Returns the commands that the words may mean, without `blixard`. A verb without a topic refers to VMs. */
export function intendedCommands(words: readonly string[]): readonly string[] {
  const [program = "", ...rest] = words;
  const own = entryOf(programMeanings, program);
  if (own === undefined) return commandsFor(words);
  return entryOf(own, rest.slice(0, 2).join(" ")) ?? entryOf(own, rest[0] ?? "") ?? commandsFor(rest);
}

function commandsFor([first = "", second]: readonly string[]): readonly string[] {
  const typed = second === undefined ? first : `${first} ${second}`;
  const known = entryOf(commandMeanings, typed) ?? inTopic(first, second ?? "");
  if (known !== undefined) return known;
  const verb = first === "vm" ? (second ?? "") : first;
  const isOtherTopic = first !== "vm" && topics.includes(first) && second !== undefined;
  const meant = isOtherTopic ? undefined : (withoutTopic(verb, first === "vm" ? undefined : second) ?? listOf(first));
  if (meant !== undefined) return meant;
  const guess = nearest(typed, commands) ?? (isOtherTopic ? null : mistyped(first, second));
  if (guess !== null) return [guess];
  return first === "snapshot" ? (commandMeanings["snapshot"] ?? []) : [];
}

/** Looks for the verb or a synonym in the topic, and then in related topics. The topic may be a plural. */
function inTopic(typed: string, verb: string): readonly string[] | undefined {
  const topic = topics.includes(typed) ? typed : typed.replace(/s$/, "");
  const verbs = [verb, ...(verbSynonyms.find((group) => group.includes(verb)) ?? [])];
  const found = [topic, ...(entryOf(relatedTopics, topic) ?? [])]
    .flatMap((one) => verbs.map((other) => `${one} ${other}`))
    .find((command) => commands.includes(command));
  if (found === "vm delete" && verb === "destroy") return commandMeanings["destroy"];
  return found === undefined ? undefined : [found];
}

/** Understands `list images`, `dominfo`, `stop`, `net-list` and `cluster:health`. */
function withoutTopic(verb: string, next: string | undefined): readonly string[] | undefined {
  const [, prefix = "", suffix = ""] = /^(\w+)[-:](.+)$/.exec(verb) ?? [];
  return inTopic(next ?? "", verb) ?? entryOf(commandMeanings, verb) ?? inTopic("vm", verb) ?? inTopic(prefix, suffix);
}

/** A plural, or another word for a topic, asks for a list. */
function listOf(word: string): readonly string[] | undefined {
  return topics.includes(word) ? undefined : inTopic(word, "list");
}

/** A command of one word, or a verb for VMs, may be followed by its argument. */
function mistyped(first: string, second: string | undefined): string | null {
  if (first === "vm") return null;
  return (second === undefined ? null : nearest(first, commands)) ?? nearest(`vm ${first}`, commands);
}
