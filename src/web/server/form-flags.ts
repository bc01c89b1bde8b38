/** Reads the fields of a dialog with the parsers of the command that the dialog shows. */

import { type Interfaces, Parser } from "@oclif/core";
import type { Fields } from "./fields.ts";

type FlagTable = Interfaces.FlagInput;

/**
 * Each field has the name of its flag. An empty one is left out, any other sets a switch, and the values of a repeated
 * flag have blanks or commas between them. A flag that names a file is never read: the page must not read the
 * files of this machine.
 */
export async function flagsIn<Table extends FlagTable>(fields: Fields, table: Table) {
  const argv = Object.entries(table).flatMap(([name, flag]) => {
    const text = fields.text(name).trim();
    if (text === "" || (flag.type === "option" && flag.helpValue === "FILE")) return [];
    if (flag.type === "boolean") return [`--${name}`];
    return (flag.multiple ? text.split(/[\s,]+/).filter(Boolean) : [text]).map((word) => `--${name}=${word}`);
  });
  const { flags } = await Parser.parse(argv, { flags: table });
  return flags as Interfaces.InferredFlags<Table>;
}
