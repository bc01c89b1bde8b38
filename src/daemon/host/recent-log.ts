/** The last lines that this process has logged, for bug reports. The daemon cannot read its stderr back. */

import { hidden } from "../../core/state-machine/model/access/hidden-secret.ts";
import { shareableText } from "../../core/state-machine/model/access/shareable-text.ts";

const mostLines = 1_000;
const longestText = 1_000;

/** These fields have the commands of operators, and the output of health checks. */
const privateFields: ReadonlySet<string> = new Set(["command", "detail"]);

const lines: string[] = [];

export function keepLogLine(line: object): void {
  if (lines.push(JSON.stringify({ time: new Date().toISOString(), ...line }, shareable)) > mostLines) lines.shift();
}

/** Returns JSON texts, the oldest first. */
export function recentLogLines(): readonly string[] {
  return [...lines];
}

function shareable(field: string, value: unknown): unknown {
  if (privateFields.has(field)) return hidden;
  return typeof value === "string" ? shareableText(value.slice(0, 8 * longestText)).slice(0, longestText) : value;
}
