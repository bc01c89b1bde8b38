/** Finds what a user means by a flag or an argument that a command does not have. It runs nothing. */

import type { Command } from "@oclif/core";
import { nearest } from "../../base/nearest.ts";
import { commandText } from "../../client/values/printable.ts";
import { flagSynonyms } from "./foreign-words.ts";

/** The flag that a surplus argument is probably meant for, by the id of the command. */
const flagOfArgument: Readonly<Record<string, string>> = {
  "backup:list": "schedule",
  "backup:run": "vm",
  "cluster:replace": "with",
  "cluster:validate": "worker",
  "image:pull": "node",
  "pool:add": "node",
  "pool:remove": "node",
  "service:migrate": "to",
  "user:add": "role",
  "user:set": "role",
  "vm:migrate": "to",
  "vm:resize": "disk",
  "vm:restore": "name",
  "vm:wait": "for",
  "volume:create": "size",
  "worker:register": "node",
};

/** The command that takes the surplus argument. */
const commandOfArgument: Readonly<Record<string, string>> = {
  "node:status": "worker status",
  "service:list": "service status",
  "task:list": "task status",
  "vm:list": "vm status",
  "worker:list": "worker status",
};

/** The words that the parser of oclif has refused. */
interface Refused {
  readonly flags?: readonly unknown[];
  readonly args?: readonly unknown[];
}

/** Returns a question such as "Did you mean `--memory`?", or null. `argv` are the words after the command. */
export function intendedUsage(command: Command.Class, argv: readonly string[], thrown: unknown): string | null {
  if (!(thrown instanceof Error) || !("parse" in thrown)) return null;
  const { flags = [], args = [] } = thrown as Refused;
  const [surplus] = args;
  const meant =
    flags.length > 0
      ? (withDashes(command, argv, flags.map(String)) ?? otherFlags(command, flags.map(String)))
      : typeof surplus === "string" && args.length === 1
        ? withSurplus(command, argv, surplus)
        : null;
  return meant === null ? null : `Did you mean ${meant}?`;
}

const lineOf = (name: string, words: readonly string[]): string =>
  `\`blixard ${name.replace(":", " ")} ${commandText(words)}\``;

const flagsOf = ({ baseFlags, flags }: Command.Class) => ({ ...baseFlags, ...flags });

function withSurplus({ id }: Command.Class, argv: readonly string[], word: string): string | null {
  const other = commandOfArgument[id];
  if (other !== undefined) return lineOf(other, [word]);
  const flag = flagOfArgument[id];
  if (flag === undefined || argv.includes(`--${flag}`)) return null;
  return lineOf(id, argv.toSpliced(argv.lastIndexOf(word), 0, `--${flag}`));
}

/** Puts `--` before a program whose own flags the parser has taken for those of the command. */
function withDashes(command: Command.Class, argv: readonly string[], unknown: readonly string[]): string | null {
  if (!String(command.usage).includes("-- ") || argv.includes("--")) return null;
  const flags = Object.entries(flagsOf(command));
  const takesValue = (word = ""): boolean =>
    flags.some(([name, { type, char }]) => type === "option" && (word === `--${name}` || word === `-${char}`));
  const firstUnknown = argv.findIndex((word) => unknown.includes(word));
  const positions = [...argv.keys()].filter((at) => !argv[at]?.startsWith("-") && !takesValue(argv[at - 1]));
  const program = positions[Object.keys(command.args ?? {}).length];
  return program === undefined || program > firstUnknown ? null : lineOf(command.id, argv.toSpliced(program, 0, "--"));
}

function otherFlags(command: Command.Class, unknown: readonly string[]): string | null {
  const known = Object.entries(flagsOf(command)).flatMap(([name, { hidden }]) => (hidden === true ? [] : name));
  const guesses = unknown.flatMap((typed) => {
    const word = typed.replace(/^-+/, "").replace(/=.*/s, "");
    const synonyms = flagSynonyms.filter((group) => group.includes(word)).flat();
    const guess = [word, ...synonyms].find((name) => known.includes(name)) ?? nearest(word, known);
    return guess === null ? [] : `\`--${guess}\``;
  });
  return guesses.length === 0 ? null : [...new Set(guesses)].join(" and ");
}
