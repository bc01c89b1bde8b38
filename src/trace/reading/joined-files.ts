/** Detects concatenated trace files, as from `cat`. Readers would attribute the whole file to its first node. */

import { TraceFault } from "../fault.ts";
import { FileBeginning, quoted } from "./file-forms.ts";
import { LineFile } from "./line-file.ts";

const headerPattern = /"event":\s*"Header"/;
/** An awk program that splits such a file. `$8` is the node of a line; each header begins a new file for its node. */
const splitProgram = `-F '"' '/"event":"Header"/ { f[$8] = "split/" NR ".jsonl" } { print > f[$8] }'`;

/** Throws `TraceFault` if the file has the header of another file after its own. */
export function checkNotJoined(path: string): void {
  // An archive and an export have several headers, too. They get errors of their own.
  const { isTrace, otherForm } = new FileBeginning(path);
  if (!isTrace || otherForm !== undefined) return;
  const file = new LineFile(path);
  const headers: { readonly node: string | undefined; readonly seq: string | undefined; readonly number: number }[] =
    [];
  try {
    for (let text = file.next(); text !== undefined; text = file.next())
      if (headerPattern.test(text)) headers.push({ ...stampOf(text), number: file.number });
  } catch (error) {
    // The check of the run reports a line that is too long.
    if (!(error instanceof TraceFault)) throw error;
  } finally {
    file.close();
  }
  const second = headers.find(({ node, seq }) => node !== headers[0]?.node || seq !== headers[0]?.seq);
  if (second === undefined) return;
  const whose = headers.some(({ node }) => node !== headers[0]?.node) ? "several nodes" : "one node";
  const what = `this file is concatenated from trace files of ${whose}: a Header may only be the first line`;
  const next = `Name the original files, or split it with \`mkdir split && gzip -dcf ${quoted(path)} | awk ${splitProgram}\`.`;
  throw new TraceFault("TRACE_INVALID", path, second.number, what, next);
}

/** The header may follow a line that was cut off. */
function stampOf(text: string): { readonly node: string | undefined; readonly seq: string | undefined } {
  const last = (pattern: RegExp): string | undefined => [...text.matchAll(pattern)].at(-1)?.[1];
  return { node: last(/"node":\s*"([^"]*)"/g), seq: last(/"seq":\s*(\d+)/g) };
}
