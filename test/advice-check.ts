/** Holds advice to the registry of commands. */

import { findCommand } from "../src/cli/program/program.ts";
import { registry } from "../src/cli/program/registry.ts";

const flagsOfAll = ["--help", "--version"];

/** Returns the flags of a command, with their dashes. */
export async function flagsOf(id: string): Promise<readonly string[]> {
  const { flags = {}, baseFlags = {} } = (await registry[id]!()).default;
  const own = Object.entries({ ...baseFlags, ...flags }).flatMap(([name, flag]) => [
    `--${name}`,
    ...("allowNo" in flag && flag.allowNo ? [`--no-${name}`] : []),
  ]);
  return [...own, ...flagsOfAll];
}

/** A flag that ends in "…" is computed in part. */
export function flagsIn(text: string): readonly string[] {
  return [...text.matchAll(/(?<![\w-])--[a-z][a-z\d-]*…?/g)]
    .map(([flag]) => flag)
    .filter((flag) => !flag.endsWith("…"));
}

const topics = new Set(Object.keys(registry).map((id) => id.split(":")[0]!));

/** Returns the commands that a text quotes, with or without the name of the program. */
export function quotedCommands(text: string): readonly string[] {
  const quotes = [...text.matchAll(/`([^`]+)`/g)].map(([, quote]) => quote!.split(" -- ")[0]!);
  return quotes.flatMap((quote) => {
    const [first = "", ...rest] = quote.split(" ");
    if (first === "blixard") return rest.length === 0 ? [] : rest.join(" ");
    // `node bin/setup.js` is a command of Node.js.
    return topics.has(first) && rest.length > 0 && !quote.endsWith(".js") ? quote : [];
  });
}

/** Returns what the registry lacks of the commands that a text quotes. "…" stands for a computed part. */
export async function unknownInQuotes(text: string): Promise<readonly string[]> {
  const unknown: string[] = [];
  for (const line of quotedCommands(text)) {
    const words = line.split(" ");
    const { id } = findCommand(words);
    const isOpen = words.slice(0, 2).some((word) => word.includes("…") || flagsOfAll.includes(word));
    if (id === null && !isOpen) unknown.push(line);
    if (id === null) continue;
    const known = await flagsOf(id);
    unknown.push(...flagsIn(line).flatMap((flag) => (known.includes(flag) ? [] : `${id} ${flag}`)));
  }
  return unknown;
}

/** Returns the flags outside of quotes. They are meant for the command that has printed the text. */
export function bareFlags(text: string): readonly string[] {
  return flagsIn(text.replaceAll(/`[^`]*`/g, ""));
}

/** Returns what the command `id` advises in this text, although it does not exist. */
export async function unknownAdvice(id: string, text: string): Promise<readonly string[]> {
  const known = await flagsOf(id);
  return [...(await unknownInQuotes(text)), ...bareFlags(text).filter((flag) => !known.includes(flag))];
}
