/** Says how an export was changed in transit, where its bytes show that. */

import { parseJson } from "../../base/json.ts";
import { TraceFault } from "../fault.ts";
import { FileBeginning, quoted } from "../reading/file-forms.ts";
import type { LineFile, TextChange } from "../reading/line-file.ts";

export const copyAgain = "Copy the original again, in binary mode or in an archive.";

/** `undo` is a filter that restores the original. */
const changes: Readonly<Record<TextChange, { readonly what: string; readonly undo: string }>> = {
  "byte-order-mark": { what: "it begins with a byte order mark", undo: "tail -c +4" },
  crlf: { what: "it has the line ends of Windows (CRLF)", undo: "tr -d '\\r'" },
  cr: { what: "its line ends are carriage returns (CR)", undo: "tr '\\r' '\\n'" },
  "empty-line": { what: "it has empty lines", undo: "awk NF" },
  "no-last-newline": { what: "its last line end is missing", undo: "awk NF" },
};

/** Returns the error for a file that is no export, or one in another encoding. Its first line must have been read. */
export function otherThanExport({ path, beginning: bytes }: LineFile): TraceFault | undefined {
  const fault = (what: string, next: string): TraceFault => new TraceFault("TRACE_INVALID", path, 0, what, next);
  const beginning = new FileBeginning(path, bytes);
  const form = beginning.otherForm;
  if (form !== undefined) return fault(`this file is ${form.what}, and cannot be read as an export`, form.next);
  if (beginning.isExport || beginning.isBlank) return undefined;
  if (beginning.isTrace)
    return fault("this is the trace of a node, not an export", "Check the traces of all nodes with `blixard verify`.");
  return fault("this file is not an export", "Name a file that `trace export --audit` wrote.");
}

/** Returns the error for a change that was found in the bytes that were read so far. */
export function changedExport({ path, change }: LineFile): TraceFault | undefined {
  if (change === undefined) return undefined;
  const { what, undo } = changes[change];
  const next = `${copyAgain} Or undo this change with \`${undo} < ${quoted(path)} > NEW\`, and check the new file.`;
  return new TraceFault("TRACE_INVALID", path, 0, `the export was changed in transit: ${what}`, next);
}

/** Describes a line that does not have the exact form of a record. */
export function otherThanRecord(text: string): string {
  const how = changeOfRecord(text);
  return how === undefined ? "this line is not a record of an export" : `the export was changed in transit: ${how}`;
}

function changeOfRecord(text: string): string | undefined {
  if (!text.includes('"prevHash"')) return undefined;
  if (text !== text.trim()) return "this line has white space before or after its record";
  if (isJson(text)) return "this record was formatted again, or its fields were changed";
  return text.endsWith("}") ? undefined : "this line was wrapped or shortened";
}

const isJson = (text: string): boolean => parseJson(text) !== undefined;
