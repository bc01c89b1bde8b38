/** Reads JSON objects that follow each other: one on each line, in an array, or formatted over several lines. */

import { type Data, type PlacedData, SyntaxFault } from "./data.ts";
import { exact, mostDepth } from "./edn.ts";

const piece = /"(?:[^"\\\n]|\\.)*"|[[\]{}"\n]|[^[\]{}"\n]+/g;
/** Strings, and integers that a JavaScript number may not hold exactly. */
const stringOrLongInteger = /"(?:[^"\\]|\\.)*"|-?\d{16,}(?![\d.eE])/g;
const integerMarker = "\u0000integer ";

/** Returns the objects in `text`. Throws `SyntaxFault`. */
export function* readJsonObjects(text: string): Generator<PlacedData, void> {
  let line = 1;
  let depth = 0;
  let begin = { at: 0, line: 0 };
  for (const { 0: part, index } of text.matchAll(piece)) {
    if (part === "\n") line += 1;
    else if (part === '"') throw new SyntaxFault(line, 'the " has no end on its line');
    else if (depth > 0) {
      if ((part === "{" || part === "[") && ++depth > mostDepth)
        throw new SyntaxFault(line, `values are nested more than ${mostDepth} times`);
      if ((part === "}" || part === "]") && --depth === 0)
        yield { line: begin.line, value: parsed(text.slice(begin.at, index + 1), begin.line) };
    } else if (part === "{") {
      depth = 1;
      begin = { at: index, line };
    } else if (!/^(?:[[\]]|[\s,]*)$/.test(part))
      throw new SyntaxFault(line, `${part.slice(0, 40)} is not a JSON object`);
  }
  if (depth > 0) throw new SyntaxFault(begin.line, "the object has no end");
}

function parsed(text: string, line: number): Data {
  const marked = text.replaceAll(stringOrLongInteger, (found) =>
    found.startsWith('"') ? found : JSON.stringify(integerMarker + found),
  );
  try {
    return dataOf(JSON.parse(marked));
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    const at = Number(/position (\d+)/.exec(error.message)?.[1] ?? 0);
    throw new SyntaxFault(
      line + marked.slice(0, at).split("\n").length - 1,
      `this is not valid JSON: ${error.message}`,
    );
  }
}

function dataOf(value: unknown): Data {
  if (typeof value === "string")
    return value.startsWith(integerMarker) ? exact(value.slice(integerMarker.length)) : value;
  if (typeof value !== "object" || value === null) return value as Data;
  if (Array.isArray(value)) return { kind: "list", items: value.map(dataOf) };
  return { kind: "map", entries: Object.entries(value).map(([key, inside]) => [key, dataOf(inside)]) };
}
