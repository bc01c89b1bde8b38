/** Operations of clients on objects such as registers and queues, from any history. */

import { type Data, dataText } from "./data.ts";

export interface ObjectOperation {
  /** Number of the operation in the history, from 0. */
  readonly number: number;
  /** The client, which performs one operation after the other. */
  readonly process: string;
  /** Name of the operation, such as `read`. */
  readonly f: string;
  /** The object, if the history has several. */
  readonly key: string;
  readonly input: Data;
  /** The result. Undefined if the outcome is unknown. */
  readonly output: Data | undefined;
  /** `invokedAt` and `returnedAt` are either indexes of events or timestamps. */
  readonly invokedAt: number;
  /** Null if the outcome is unknown. Then the operation may take effect at any later time, or never. */
  readonly returnedAt: number | null;
  /** Line in the file on which the operation begins. */
  readonly line: number;
}

/** The result of an operation that returns nothing. */
export const done: Data = { kind: "name", text: "done" };

/** Returns a text such as `write 3`, `read → 3`, `cas [1 2] → false` or `write 4 → unknown`. */
export function operationText({ f, input, output }: ObjectOperation): string {
  const asked = input === null ? f : `${f} ${shortened(dataText(input))}`;
  if (output === done) return asked;
  return `${asked} → ${output === undefined ? "unknown" : shortened(dataText(output))}`;
}

const mostCharacters = 40;

export function shortened(text: string): string {
  return text.length <= mostCharacters
    ? text
    : `${text.slice(0, mostCharacters / 2)}…${text.slice(-mostCharacters / 2)}`;
}
