/** Files with histories: one operation per line, as JSON. */

import { writeFileSync } from "node:fs";
import { TraceFault } from "../../src/trace/fault.ts";
import { LineFile } from "../../src/trace/reading/line-file.ts";
import type { HistoryOperation } from "../../src/checker/verify/history/history-operation.ts";
import { operationProblem } from "./history-schema.ts";

/** Returns an operation as a line with its newline, for recorders that append. */
export function historyLine(operation: HistoryOperation): string {
  return `${JSON.stringify(operation)}\n`;
}

/** Writes a complete history. */
export function writeHistory(path: string, history: readonly HistoryOperation[]): void {
  writeFileSync(path, history.map(historyLine).join(""));
}

/**
 * Reads a history and checks each line against the schema. Throws if the last line was cut off: it may contain a write
 * that a later read returned, and without it the history would be rejected wrongly.
 */
export function readHistory(path: string): HistoryOperation[] {
  const file = new LineFile(path);
  try {
    const history: HistoryOperation[] = [];
    for (let line = file.next(); line !== undefined; line = file.next())
      history.push(parseOperation(line, path, file.number));
    if (file.tornBytes > 0)
      throw new TraceFault(
        "TRACE_TORN_TAIL",
        path,
        file.number + 1,
        `the last line was cut off after ${file.tornBytes} bytes`,
      );
    if (history.length === 0) throw new TraceFault("TRACE_EMPTY", path, 0, "the history holds no operation");
    return history;
  } finally {
    file.close();
  }
}

function parseOperation(line: string, path: string, number: number): HistoryOperation {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch (error) {
    throw new TraceFault("TRACE_INVALID", path, number, `this is not valid JSON: ${(error as Error).message}`);
  }
  const problem = operationProblem(value);
  if (problem !== null) throw new TraceFault("TRACE_INVALID", path, number, problem);
  return value as HistoryOperation;
}
