/** Refuses paths that begin with a `~` that the shell has not expanded. They would name a directory `~`. */

import { type Command, Flags, Parser } from "@oclif/core";
import { UserError } from "../../base/errors.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";

/** The values that the help shows for flags with a path, and the names of arguments with a path. */
const pathValue = /^(FILE|DIR|DIRECTORY|PATH)$/;
const pathArgument = /^(file|path|directory|kernel|initrd|disk)$/;

/** Throws if `argv` gives such a path to the command. The command itself reports all other mistakes. */
export async function refuseUnexpandedPaths(command: Command.Class, argv: readonly string[]): Promise<void> {
  if (!argv.some((word) => word.includes("~"))) return;
  const defined = Object.entries({ ...command.baseFlags, ...command.flags });
  // Parse with plain copies of the flags, because the real parsers would read the files that they name.
  const flags = Object.fromEntries(
    defined.map(([name, flag]) => {
      const short = flag.char === undefined ? {} : { char: flag.char };
      if (flag.type === "boolean") return [name, Flags.boolean({ ...short, allowNo: flag.allowNo })];
      return [name, Flags.string({ ...short, multiple: true, multipleNonGreedy: true })];
    }),
  );
  const parsed = await Parser.parse([...argv], { flags, strict: false, "--": true }).catch(reportedElsewhere);
  if (parsed === undefined) return;
  for (const [name, flag] of defined)
    if (flag.type === "option" && pathValue.test(String(flag.helpValue))) refuse(`--${name}`, parsed.flags[name]);
  const names = Object.keys(command.args ?? {});
  for (const [index, word] of parsed.argv.entries())
    if (pathArgument.test(names[index] ?? names.at(-1) ?? "")) refuse("an argument", word);
}

function refuse(what: string, values: unknown): void {
  if (![values].flat().some((value) => typeof value === "string" && value.startsWith("~"))) return;
  throw new UserError("INVALID_ARGUMENT", `the path of ${what} begins with ~, which the shell has not expanded`, {
    next: "Give the absolute path, or put ./ before a name that begins with ~.",
  });
}
