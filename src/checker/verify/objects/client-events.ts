/**
 * Reads what clients have done from the three forms in which histories are saved: the EDN of Jepsen, lines of its log,
 * as Porcupine reads them, and JSON.
 */

import {
  type Data,
  type DataMap,
  type PlacedData,
  SyntaxFault,
  dataText,
  fieldOf,
  isList,
  isMap,
  nameOf,
} from "./data.ts";
import { readEdn } from "./edn.ts";
import { readJsonObjects } from "./json-values.ts";
import type { ObjectOperation } from "./object-operation.ts";

/** An event of a client. `fail` means that the operation had no effect, `info` that its outcome is unknown. */
export interface ClientEvent {
  readonly type: "invoke" | "ok" | "fail" | "info";
  readonly process: string;
  readonly f: string;
  readonly value: Data;
  readonly key: string | undefined;
  /** Undefined if the event has no time. */
  readonly time: number | undefined;
  readonly line: number;
}

/** A history has either events, or operations with their times. */
export type ClientRecord = ClientEvent | Unnumbered;

export type Unnumbered = Omit<ObjectOperation, "number">;

const logLine = /\bjepsen\.util\s+(?:-\s+)?(\d+)\s+:(invoke|ok|fail|info)\s+:(\S+)[^\S\n]*(.*)$/;
const jsonBegin = /^[\s,[]*\{\s*(?:"(?:[^"\\]|\\.)*"\s*:|\}\s*$)/;

/** Returns the records in the order of the file. Throws `SyntaxFault`. */
export function* readRecords(text: string): Generator<ClientRecord, void> {
  if (text.split("\n", 1000).some((line) => logLine.test(line))) {
    yield* readLog(text);
    return;
  }
  for (const placed of jsonBegin.test(text) ? readJsonObjects(text) : readEdn(text)) yield* recordsIn(placed);
}

/** Other lines of the log are of no interest. */
function* readLog(text: string): Generator<ClientRecord, void> {
  for (const [at, content] of text.split("\n").entries()) {
    const [, process = "", type = "", f = "", rest = ""] = logLine.exec(content) ?? [];
    if (process === "") continue;
    const line = at + 1;
    const [value = { value: null }] = readEdn(rest, line);
    const event = { process, f, value: value.value, key: undefined, time: undefined, line };
    // In these logs, a compare-and-swap fails if the comparison does. Other failures have a reason instead of values.
    const isCompared = type === "fail" && f === "cas" && isList(value.value);
    yield isCompared ? { ...event, type: "ok", value: false } : { ...event, type: type as ClientEvent["type"] };
  }
}

/** Returns the records in a value: a map, or a list of them, also within the map of a whole test. */
function* recordsIn({ value, line }: PlacedData): Generator<ClientRecord, void> {
  if (typeof value === "object" && value?.kind === "tagged") return yield* recordsIn({ value: value.value, line });
  if (isList(value)) {
    for (const item of value.items) yield* recordsIn({ value: item, line });
    return;
  }
  if (!isMap(value)) throw new SyntaxFault(line, `${dataText(value).slice(0, 40)} is not an operation`);
  const history = fieldOf(value, "history");
  if (history !== undefined && fieldOf(value, "process") === undefined) yield* recordsIn({ value: history, line });
  else yield* recordOf(value, line);
}

function* recordOf(map: DataMap, line: number): Generator<ClientRecord, void> {
  const client = fieldOf(map, "process") ?? fieldOf(map, "client");
  if (client === undefined) throw new SyntaxFault(line, "the operation has no process");
  // The nemesis of Jepsen causes faults. It is no client.
  if (nameOf(client) === "nemesis") return;
  const process = nameOf(client) ?? dataText(client);
  const f = nameOf(fieldOf(map, "f"));
  if (f === undefined) throw new SyntaxFault(line, "the operation has no name in the field f");
  const keyed = fieldOf(map, "key");
  const common = { process, f, line };
  const value = fieldOf(map, "value") ?? null;
  const key = keyed === undefined ? undefined : (nameOf(keyed) ?? dataText(keyed));
  const type = nameOf(fieldOf(map, "type"));
  if (type === undefined) yield operationOf(map, { ...common, key: key ?? "", input: value });
  else if (type === "invoke" || type === "ok" || type === "fail" || type === "info")
    yield { ...common, type, value, key, time: timeOf(map, "time", line) };
  else throw new SyntaxFault(line, `the type is ${type}, and must be invoke, ok, fail or info`);
}

/** Reads an operation with the fields `start`, `end` and `result`. */
function operationOf(
  map: DataMap,
  common: Pick<ObjectOperation, "process" | "f" | "line" | "key" | "input">,
): Unnumbered {
  const { line } = common;
  const invokedAt = timeOf(map, "start", line);
  if (invokedAt === undefined)
    throw new SyntaxFault(line, "the operation has neither a type (invoke, ok, fail or info) nor a start");
  const returnedAt = timeOf(map, "end", line) ?? null;
  if (returnedAt !== null && returnedAt < invokedAt) throw new SyntaxFault(line, "the operation ends before its start");
  const output = returnedAt === null ? undefined : (fieldOf(map, "result") ?? null);
  return { ...common, output, invokedAt, returnedAt };
}

function timeOf(map: DataMap, name: string, line: number): number | undefined {
  const time = fieldOf(map, name) ?? undefined;
  if (time === undefined) return undefined;
  if (typeof time !== "number" && typeof time !== "bigint")
    throw new SyntaxFault(line, `the field ${name} must be a number`);
  return Number(time);
}
