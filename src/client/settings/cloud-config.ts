/**
 * Checks YAML for cloud-init before it is stored. A guest reports a mistake only in its log, and then starts without
 * all settings of the file.
 */

import { type CST, isMap, type YAMLError } from "yaml";
import { UserError } from "../../base/errors.ts";
import { lineAt } from "../../base/nesting.ts";
import { parseYaml } from "./yaml-document.ts";

/** Throws `INVALID_ARGUMENT` with the line of the first mistake. `file` names the text in the message. */
export function checkCloudConfig(text: string, file: string): void {
  // cloud-init reads YAML 1.1, and takes the last one of equal keys.
  const { document, syntax } = parseYaml(text, { name: file, version: "1.1", uniqueKeys: false });
  const { errors, contents } = document;
  const refuse = (offset: number, why: string, next: string): never => {
    const message = `${file}, line ${lineAt(text, offset)}: cloud-init would ignore the whole file: ${why}`;
    throw new UserError("INVALID_ARGUMENT", message, { next });
  };
  const tabs = text.includes("\t") ? syntax.flatMap(tabsIn) : [];
  if (tabs.length > 0) refuse(Math.min(...tabs), "there is a tab", "Use spaces, or put the text in quotes.");
  const [error] = errors;
  if (error !== undefined && mayBeTolerated(error, text)) return;
  if (error !== undefined) refuse(error.pos[0], `it is not valid YAML (${error.message})`, "Correct this line.");
  if (contents !== null && !isMap(contents) && contents.range[0] < contents.range[1])
    refuse(contents.range[0], "it has no settings with names", "Write each setting as `name: value`.");
}

/**
 * The parser of cloud-init needs no space before a comment, and no indentation of lines in brackets or quotes. After
 * such an error, further errors of our parser are unreliable.
 */
function mayBeTolerated({ message, pos }: YAMLError, text: string): boolean {
  const [, closing] = /(?:sufficiently indented and end with a|Missing closing) (.)/.exec(message) ?? [];
  return closing === undefined ? message.startsWith("Comments must be separated") : text.includes(closing, pos[0]);
}

/**
 * Returns the positions of tabs below a token. YAML allows them between words, but the parser of cloud-init takes them
 * only in comments, in quotes, and in blocks of text.
 */
function tabsIn(token: unknown): readonly number[] {
  if (typeof token !== "object" || token === null) return [];
  const { type, source, offset } = token as CST.SourceToken | CST.FlowScalar;
  const isPlain = type === "space" || type === "scalar";
  return isPlain && source.includes("\t") ? [offset + source.indexOf("\t")] : Object.values(token).flatMap(tabsIn);
}
