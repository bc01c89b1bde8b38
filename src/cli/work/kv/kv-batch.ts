/** `kv batch`: reads operations from a file, and shows the result of each. */

import { createReadStream } from "node:fs";
import { UserError, exitStatus, isErrorCode } from "../../../base/errors.ts";
import { decodeText } from "../../../base/os/text-file.ts";
import type { KvBatchOperation, KvBatchResponse } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import type { Answer } from "../../terminal/answer.ts";
import { failureOf } from "../../session/failure.ts";
import { detailOf } from "../../../client/session/user-error.ts";
import type { Paint } from "../../terminal/paint.ts";
import { shortened } from "../../../client/values/printable.ts";
import { formatBytes } from "../../../client/values/size.ts";
import { renderTable } from "../../views/table.ts";

type Operation = Init<KvBatchOperation>;
type Fields = Readonly<Record<string, unknown>>;

/** Maximum size of a batch that the cluster accepts. */
const mostOperations = 1_024;
const mostBytes = 2 * 1024 * 1024;
/** A batch never needs a larger file: JSON may write a byte as six characters, and UTF-16 a character as two bytes. */
const mostFileBytes = 32 * 1024 * 1024;

/**
 * Reads the operations from a file of JSON lines; `-` is stdin. `UserError INVALID_ARGUMENT` names the first invalid
 * line.
 */
export async function readOperations(path: string): Promise<readonly Operation[]> {
  const name = path === "-" ? "stdin" : path;
  const lines = (await readBounded(path, name)).split("\n");
  const count = lines.filter((line) => line.trim() !== "").length;
  if (count === 0)
    throw new UserError("INVALID_ARGUMENT", `${name} contains no operation`, {
      next: 'Give lines like {"op":"put","key":"/a","value":"1"}.',
    });
  if (count > mostOperations) {
    const [given, most] = [count, mostOperations].map((number) => number.toLocaleString("en"));
    throw new UserError("INVALID_ARGUMENT", `${name} contains ${given} operations; a batch has at most ${most}`, {
      next: splitAdvice,
    });
  }
  const operations = lines.flatMap((line, at) => (line.trim() === "" ? [] : [operationOf(line, at + 1)]));
  if (operations.reduce((sum, operation) => sum + textBytes(operation), 0) > mostBytes) throw tooLarge(name);
  return operations;
}

const splitAdvice =
  "Nothing was written. Split the operations into several batches; each of them is written or refused on its own.";

function tooLarge(name: string): UserError {
  return new UserError(
    "MESSAGE_TOO_LARGE",
    `${name} is too large: a batch has at most ${formatBytes(mostBytes)} of keys and values`,
    { next: splitAdvice },
  );
}

function textBytes({ operation }: Operation): number {
  return Object.values(operation?.value ?? {}).reduce<number>(
    (sum, value) => sum + (typeof value === "string" ? Buffer.byteLength(value) : 0),
    0,
  );
}

async function readBounded(path: string, name: string): Promise<string> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for await (const part of path === "-" ? process.stdin : createReadStream(path)) {
    parts.push(part as Buffer);
    bytes += (part as Buffer).length;
    if (bytes > mostFileBytes) throw tooLarge(name);
  }
  return decodeText(Buffer.concat(parts), name);
}

const fieldsOf: Readonly<Record<string, readonly string[]>> = {
  put: ["key", "value"],
  "put-if-absent": ["key", "value"],
  cas: ["key", "value", "ifVersion", "ifValue"],
  delete: ["key", "ifVersion"],
};

function operationOf(line: string, number: number): Operation {
  const wrong = (what: string): UserError => {
    return new UserError("INVALID_ARGUMENT", `operation in line ${number}: ${what}`, {
      next: "See `blixard kv batch --help`.",
    });
  };
  const fields = parsed(line, wrong);
  const { op, ...rest } = fields;
  const known = typeof op === "string" && Object.hasOwn(fieldsOf, op) ? fieldsOf[op] : undefined;
  if (known === undefined) throw wrong(`"op" must be one of ${Object.keys(fieldsOf).join(", ")}`);
  const stranger = Object.keys(rest).find((field) => !known.includes(field));
  if (stranger !== undefined) throw wrong(`${op as string} takes no ${JSON.stringify(stranger)}`);
  const text = (field: string): string => {
    const value = rest[field];
    if (typeof value !== "string") throw wrong(`${JSON.stringify(field)} must be text`);
    if (loneSurrogate.test(value))
      throw wrong(
        `${JSON.stringify(field)} contains half of a character: ${JSON.stringify(loneSurrogate.exec(value)?.[0])}`,
      );
    return value;
  };
  const version = (): { ifVersion?: number } => {
    const { ifVersion } = rest;
    if (ifVersion === undefined) return {};
    if (Number.isSafeInteger(ifVersion) && (ifVersion as number) >= 0) return { ifVersion: ifVersion as number };
    throw wrong('"ifVersion" must be a whole number');
  };
  switch (op) {
    case "put":
      return { operation: { kind: "put", value: { key: text("key"), value: text("value") } } };
    case "put-if-absent":
      return { operation: { kind: "putIfAbsent", value: { key: text("key"), value: text("value") } } };
    case "cas": {
      const byValue = rest["ifValue"] === undefined ? {} : { ifValue: text("ifValue") };
      return {
        operation: {
          kind: "compareAndSwap",
          value: { key: text("key"), value: text("value"), ...version(), ...byValue },
        },
      };
    }
    default:
      return { operation: { kind: "delete", value: { key: text("key"), ...version() } } };
  }
}

/** JSON can express half of a surrogate pair with an escape. UTF-8 cannot, so it would be stored as U+FFFD. */
const loneSurrogate = /\p{Surrogate}/u;

function parsed(line: string, wrong: (what: string) => UserError): Fields {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch (error) {
    throw wrong(`it is not JSON: ${(error as Error).message}`);
  }
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Fields;
  throw wrong("it is not a JSON object");
}

/** Returns the answer, the exit status, and the text on stderr after a refusal. */
export function batchOutcome(
  operations: readonly Operation[],
  { index, results, refusal }: KvBatchResponse,
): { answer: Answer; exit: number; complaint: string } {
  const items = results.map((result, at) => ({ key: operations[at]?.operation?.value.key ?? "", ...result }));
  const text = (paint: Paint): string =>
    renderTable(
      [
        { heading: "KEY", cell: ({ key }) => shortened(key, 60) },
        { heading: "RESULT", cell: ({ outcome }) => outcome },
        { heading: "VERSION", cell: ({ version }) => (version === 0 ? "-" : version), right: true },
        { heading: "WHY", cell: ({ code, message }) => (code === "" ? "" : `${code}: ${shortened(message, 100)}`) },
      ],
      items,
      paint,
    );
  const json = {
    index,
    written: refusal === null,
    results: items.map(({ key, outcome, version, code, message }) => ({
      key,
      outcome,
      version: version || null,
      code: code || null,
      message: message || null,
    })),
  };
  if (refusal === null) return { answer: { json, text }, exit: exitStatus.ok, complaint: "" };
  const code = isErrorCode(refusal.code) ? refusal.code : "FAILED";
  const error = new UserError(code, refusal.message, { node: refusal.node, group: refusal.group });
  const answer = {
    json: { ...json, error: detailOf(error) },
    text: (paint: Paint) => (items.length === 0 ? null : text(paint)),
  };
  return { answer, exit: error.exit, complaint: failureOf(error, "blixard kv batch").text };
}
