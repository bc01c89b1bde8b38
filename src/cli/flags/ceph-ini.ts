/**
 * The syntax that `ceph.conf` and keyrings share. Any line may contain a key, so no error quotes one.
 * See "Configuring Ceph" in Ceph's documentation.
 */

import { UserError } from "../../base/errors.ts";

export interface IniEntry {
  readonly section: string;
  /** With underscores, for which Ceph also accepts spaces and dashes. */
  readonly name: string;
  readonly value: string;
  readonly line: number;
}

/** Returns the entries in the order of the file. Errors call it `file`, and advise `next`. */
export function parseCephIni(text: string, file: string, next: string): readonly IniEntry[] {
  const entries: IniEntry[] = [];
  let section: string | undefined;
  for (const { content, line } of joinedLines(text)) {
    if (content === "" || /^[#;]/.test(content)) continue;
    const heading = /^\[([^\]]+)\]\s*(?:[#;].*)?$/.exec(content)?.[1];
    const equals = content.indexOf("=");
    if (heading !== undefined) section = heading.trim();
    else if (section !== undefined && equals > 0 && !content.startsWith("[")) {
      const name = content.slice(0, equals).trim().replaceAll(/\s+|-/g, "_");
      entries.push({ section, name, value: valueIn(content.slice(equals + 1).trim()), line });
    } else {
      const expected = section === undefined ? "a section such as [global]" : "a section or NAME = VALUE";
      throw new UserError("INVALID_ARGUMENT", `line ${line} of ${file} is not ${expected}`, { next });
    }
  }
  return entries;
}

/** A backslash at the end of a line continues it, unless the line is a comment. */
function joinedLines(text: string): readonly { readonly content: string; readonly line: number }[] {
  const lines: { content: string; line: number }[] = [];
  let isContinued = false;
  for (const [at, part] of text.split("\n").entries()) {
    if (!isContinued) lines.push({ content: "", line: at + 1 });
    const last = lines.at(-1) as { content: string };
    const unescaped = part.replaceAll(/\\./g, "");
    isContinued = unescaped.endsWith("\\") && !/[#;]/.test(unescaped);
    last.content += isContinued ? part.slice(0, -1) : part;
  }
  return lines.map(({ content, line }) => ({ content: content.trim(), line }));
}

/** Removes the quotes, the comment and the backslashes before special characters. */
function valueIn(text: string): string {
  const quote = /^["']/.exec(text)?.[0];
  let value = "";
  for (let at = quote === undefined ? 0 : 1; at < text.length; at++) {
    const character = text.charAt(at);
    if (quote === undefined ? "#;".includes(character) : character === quote) break;
    value += character === "\\" ? text.charAt(++at) : character;
  }
  return value.trim();
}
