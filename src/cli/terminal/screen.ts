/** Output that is refreshed repeatedly. At a terminal, it replaces the screen; elsewhere, it is appended. */

import type { Answer } from "./answer.ts";
import { print, write } from "./output.ts";
import { paintFor } from "./paint.ts";
import { shortened } from "../../client/values/printable.ts";

const toTheStart = "\x1b[H";
const clearLine = "\x1b[K";
const clearBelow = "\x1b[J";

export async function refresh(answer: Answer, isJson: boolean): Promise<void> {
  const { isTTY, rows, columns } = process.stdout;
  if (isJson || isTTY !== true) return print(answer, isJson);
  const text = answer.text(await paintFor(process.stdout, process.env)) ?? "";
  // Shorten the notes, because one that wraps would take two rows.
  const notes = (answer.notes ?? []).map((note) => shortened(note, columns || Infinity));
  await write(frameOf(text === "" ? [] : text.split("\n"), notes, rows || Infinity));
}

/** Returns the text that replaces the screen. Lines that do not fit are counted. */
export function frameOf(lines: readonly string[], notes: readonly string[], height: number): string {
  const space = Math.max(1, height - notes.length - 1);
  const isCut = lines.length > space;
  const shown = isCut ? [...lines.slice(0, space - 1), `… ${lines.length - space + 1} more`] : lines;
  const all = [...shown, ...notes].map((line) => `${line}${clearLine}\n`);
  return `${toTheStart}${all.join("")}${clearBelow}`;
}
