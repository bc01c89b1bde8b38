/** Reads a file with a history of operations on objects. */

import { TraceFault } from "../../../trace/fault.ts";
import { readTextFileSync } from "../../../base/os/text-file.ts";
import { type ClientEvent, type ClientRecord, type Unnumbered, readRecords } from "./client-events.ts";
import { type Data, SyntaxFault, dataText, isList } from "./data.ts";
import { type ModelName, modelFor, modelNames, modelOf, type ObjectModel } from "./object-models.ts";
import { done, type ObjectOperation } from "./object-operation.ts";

export interface ObjectHistory {
  readonly model: ObjectModel;
  readonly operations: readonly ObjectOperation[];
}

export interface ModelChoice {
  /** Default: the first model that has all operations of the history. */
  readonly name?: ModelName | undefined;
  /** The first value of registers. Default: nil. */
  readonly initial?: Data;
}

/** The file is read into one string, whose length V8 limits. */
const historyLimitMib = 500;

/** Throws `TraceFault`, which names the line, if the file is not a history of this model. */
export function readObjectHistory(path: string, choice: ModelChoice = {}): ObjectHistory {
  try {
    return objectHistory(readTextFileSync(path, historyLimitMib), choice);
  } catch (error) {
    if (error instanceof SyntaxFault) throw new TraceFault("TRACE_INVALID", path, error.line, error.message);
    if (error instanceof EmptyHistory) throw new TraceFault("TRACE_EMPTY", path, 0, error.message);
    throw error;
  }
}

class EmptyHistory extends Error {}

/** Does the same for a text. Throws `SyntaxFault`. */
export function objectHistory(text: string, { name, initial = null }: ModelChoice = {}): ObjectHistory {
  const records = [...readRecords(text)];
  const operations = records.filter((record) => !isEvent(record)) as Unnumbered[];
  const events = records.filter(isEvent);
  const [event] = events;
  if (event !== undefined && operations.length > 0)
    throw new SyntaxFault(event.line, "the history has events and whole operations; it must have one of them");
  const all = event === undefined ? operations : operationsOf(events);
  if (all.length === 0) throw new EmptyHistory("the history holds no operation of a client");
  const chosen = name ?? modelFor(new Set(all.map(({ f }) => f)));
  if (chosen === undefined)
    throw new SyntaxFault(
      all[0]?.line ?? 1,
      `no model has all of the operations ${[...new Set(all.map(({ f }) => f))].join(", ")}; the models are ${modelNames.join(", ")}`,
    );
  const model = modelOf(chosen, initial);
  return { model, operations: all.map((operation, number) => ({ number, ...modelled(operation, model) })) };
}

const isEvent = (record: ClientRecord): record is ClientEvent => "type" in record;

/** Checks the operation against the model. */
function modelled(operation: Unnumbered, model: ObjectModel): Unnumbered {
  const { f, input, output, line } = operation;
  const step = Object.hasOwn(model.operations, f) ? model.operations[f] : undefined;
  if (step === undefined) {
    const names = Object.keys(model.operations).join(", ");
    throw new SyntaxFault(line, `the model ${model.name} has no operation ${f}, only ${names}`);
  }
  const problem = step.problem?.(input) ?? null;
  if (problem !== null) throw new SyntaxFault(line, problem);
  return output === undefined || output === false || step.hasValue === true
    ? operation
    : { ...operation, output: done };
}

/** Joins each invocation with the event that ends it. */
function operationsOf(events: readonly ClientEvent[]): Unnumbered[] {
  const keyed = areKeyed(events) ? events.map(withKey) : events;
  const open = new Map<string, ClientEvent & { readonly at: number }>();
  const operations: Unnumbered[] = [];
  const finish = (invoked: ClientEvent & { readonly at: number }, output?: Data, returnedAt: number | null = null) =>
    operations.push({
      process: invoked.process,
      f: invoked.f,
      key: invoked.key ?? "",
      input: invoked.value,
      output,
      invokedAt: invoked.at,
      returnedAt,
      line: invoked.line,
    });
  for (const event of inTime(keyed)) {
    const { type, process, f, line } = event;
    const invoked = open.get(process);
    if (type === "invoke") {
      if (invoked !== undefined)
        throw new SyntaxFault(
          line,
          `process ${process} invokes ${f} before its ${invoked.f} of line ${invoked.line} has ended`,
        );
      open.set(process, event);
      continue;
    }
    if (invoked === undefined && type === "info") continue;
    if (invoked?.f !== f) throw new SyntaxFault(line, `process ${process} ends ${f}, which it has not invoked`);
    open.delete(process);
    if (type === "ok") finish(invoked, event.value, event.at);
    if (type === "info") finish(invoked);
  }
  for (const invoked of open.values()) finish(invoked);
  return operations;
}

/**
 * Gives each event a time `at`. This is its index in the file, or its timestamp if the timestamps are out of order, for
 * example because the files of several clients were joined.
 */
function inTime(events: readonly ClientEvent[]): readonly (ClientEvent & { readonly at: number })[] {
  const timed = events.map((event) => ({ ...event, at: event.time ?? Number.NaN }));
  const isInOrder = timed.every(({ at }, index) => !(at < (timed[index - 1]?.at ?? at)));
  if (isInOrder || timed.some(({ time }) => time === undefined)) return events.map((event, at) => ({ ...event, at }));
  return timed.sort((a, b) => a.at - b.at);
}

/**
 * Returns whether the values of all operations are pairs of a key and the value itself, as in tests of Jepsen with
 * independent keys. There, also a read is invoked with a pair.
 */
function areKeyed(events: readonly ClientEvent[]): boolean {
  const invoked = events.filter(({ type }) => type === "invoke");
  return invoked.every(({ f, key, value }) => {
    if (key !== undefined || !isPair(value)) return false;
    return f !== "cas" || isPair(value.items[1] ?? null);
  });
}

const isPair = (value: Data): value is Extract<Data, { readonly kind: "list" | "set" }> =>
  isList(value) && value.items.length === 2;

function withKey(event: ClientEvent): ClientEvent {
  if (!isPair(event.value)) return event;
  const [key = null, value = null] = event.value.items;
  return { ...event, key: dataText(key), value };
}
