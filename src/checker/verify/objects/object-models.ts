/** Models: how an object behaves if operations take effect one after the other. */

import { type Data, dataText, isList } from "./data.ts";
import { type ObjectOperation, shortened } from "./object-operation.ts";

/** The state of an object as text. Equal states have equal texts. */
export type ObjectState = string;

export interface ObjectModel {
  readonly name: string;
  /** What the operations do, by name. */
  readonly operations: Readonly<Record<string, ObjectStep>>;
  readonly initial: ObjectState;
  /** Describes a state: `the register is 3`. */
  describe(state: ObjectState): string;
}

export interface ObjectStep {
  /** True if the operation never changes the state. Without a result, it is then of no importance. */
  readonly isRead?: boolean;
  /** True if the result is a value. Otherwise it only says that the operation has taken effect. */
  readonly hasValue?: boolean;
  /** Returns what is wrong with the input, or null. */
  readonly problem?: (input: Data) => string | null;
  /** Returns the next state, or null if the result is impossible in this state. */
  readonly next: (state: ObjectState, operation: ObjectOperation) => ObjectState | null;
}

export const modelNames = ["register", "cas-register", "key-value", "mutex", "queue"] as const;
export type ModelName = (typeof modelNames)[number];

/** Returns a model. `initial` is the first value of registers. */
export function modelOf(name: ModelName, initial: Data = null): ObjectModel {
  switch (name) {
    case "register":
      return registerOf(name, initial, { read, write });
    case "cas-register":
      return registerOf(name, initial, { read, write, cas });
    case "key-value":
      return keyValue;
    case "mutex":
      return mutex;
    case "queue":
      return queue;
  }
}

/** Returns the first model that has all of these operations. */
export function modelFor(operations: Iterable<string>): ModelName | undefined {
  const used = [...operations];
  return modelNames.find((name) => used.every((f) => Object.hasOwn(modelOf(name).operations, f)));
}

const read: ObjectStep = {
  isRead: true,
  hasValue: true,
  next: (state, { output = null }) => (dataText(output) === state ? state : null),
};

const write: ObjectStep = { next: (_state, { input }) => dataText(input) };

/** Compares with the first value and sets the second. The result is false if the comparison has failed. */
const cas: ObjectStep = {
  problem: (input) => (isList(input) && input.items.length === 2 ? null : "cas needs two values: the old and the new"),
  next: (state, { input, output }) => {
    const [expected = null, value = null] = isList(input) ? input.items : [];
    const isEqual = dataText(expected) === state;
    if (output === false) return isEqual ? null : state;
    return isEqual ? dataText(value) : null;
  },
};

function registerOf(name: ModelName, initial: Data, operations: ObjectModel["operations"]): ObjectModel {
  return { name, operations, initial: dataText(initial), describe: (state) => `the register is ${shortened(state)}` };
}

/** The value of a key is text. A key that was never written has an empty one. */
const keyValue: ObjectModel = {
  name: "key-value",
  operations: {
    get: {
      isRead: true,
      hasValue: true,
      next: (state, { output = null }) => (plainText(output) === state ? state : null),
    },
    put: { next: (_state, { input }) => plainText(input) },
    append: { next: (state, { input }) => state + plainText(input) },
  },
  initial: "",
  describe: (state) => `the value is ${shortened(JSON.stringify(state))}`,
};

function plainText(data: Data): string {
  if (data === null) return "";
  return typeof data === "string" ? data : dataText(data);
}

const mutex: ObjectModel = {
  name: "mutex",
  operations: {
    acquire: { next: (state) => (state === "free" ? "held" : null) },
    release: { next: (state) => (state === "held" ? "free" : null) },
  },
  initial: "free",
  describe: (state) => `the mutex is ${state}`,
};

/** Ends each element in the state of a queue. `dataText` escapes this character in strings. */
const end = "\n";

/** First in, first out. A `dequeue` that returns nil has found the queue empty. */
const queue: ObjectModel = {
  name: "queue",
  operations: {
    enqueue: { next: (state, { input }) => state + dataText(input) + end },
    dequeue: {
      hasValue: true,
      next: (state, { output }) => {
        const rest = state.slice(state.indexOf(end) + 1);
        if (output === undefined) return rest;
        if (output === null) return state === "" ? state : null;
        return state.startsWith(dataText(output) + end) ? rest : null;
      },
    },
  },
  initial: "",
  describe: (state) => {
    const items = state.split(end).slice(0, -1);
    const first = items.slice(0, 3).map(shortened).join(", ");
    return items.length === 0 ? "the queue is empty" : `the queue begins with ${first}`;
  },
};
