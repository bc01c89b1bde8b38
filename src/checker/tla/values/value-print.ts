import { Fault } from "./fault.ts";
import { Interval } from "./finite-set.ts";
import { DescribedSet } from "./lazy-set.ts";
import { isRecord } from "./mapping.ts";
import { LazyFunction } from "./lazy-function.ts";
import { longSize } from "./run-list.ts";
import { Sequence } from "./sequence.ts";
import { FunctionValue, ModelValue, type Value } from "./value-kinds.ts";

/** A larger set is not enumerated only to print it. */
const mostPrinted = 1_000_000;
const identifier = /^[A-Za-z0-9_]*[A-Za-z][A-Za-z0-9_]*$/;

/** Prints `value` in TLA+ syntax on one line. Equal values give the same text. */
export function printValue(value: Value): string {
  if (typeof value === "string") return quote(value);
  if (typeof value === "boolean") return value ? "TRUE" : "FALSE";
  if (typeof value === "number") return String(value);
  if (value instanceof ModelValue) return value.name;
  if (value instanceof FunctionValue) return printFunction(value);
  if (value instanceof Interval && value.size > 3) return `${value.low}..${value.high}`;
  if (value instanceof DescribedSet && !value.finite) return value.describe();
  if (value instanceof DescribedSet && !value.isBuilt && value.bound > mostPrinted)
    return `a set of up to ${value.bound} elements`;
  return `{${value.elements().map(printValue).join(", ")}}`;
}

function quote(text: string): string {
  const special: Readonly<Record<string, string>> = {
    "\n": "\\n",
    "\t": "\\t",
    "\r": "\\r",
    "\f": "\\f",
    '"': '\\"',
    "\\": "\\\\",
  };
  return `"${text.replace(/["\\\n\t\r\f]/g, (letter) => special[letter]!)}"`;
}

function printFunction(value: FunctionValue): string {
  if (value instanceof LazyFunction)
    return value.domain().finite ? printFunction(value.whole()) : "a function whose domain has no enumeration";
  if (value instanceof Sequence && value.size >= longSize) return printRuns(value);
  if (value instanceof Sequence) return value.size === 0 ? "<<>>" : `<<${value.toArray().map(printValue).join(", ")}>>`;
  const keys = value.keys();
  if (isRecord(value) && keys.every((key) => identifier.test(key as string))) {
    return `[${keys.map((key) => `${key as string} |-> ${printValue(value.get(key)!)}`).join(", ")}]`;
  }
  return `(${keys.map((key) => `${printValue(key)} :> ${printValue(value.get(key)!)}`).join(" @@ ")})`;
}

/** A run of a long sequence is printed as a function from this size on. */
const fewestInRun = 8;

function printRuns(sequence: Sequence): string {
  const parts: string[] = [];
  let listed: string[] = [];
  const endList = (): void => {
    if (listed.length > 0) parts.push(`<<${listed.join(", ")}>>`);
    listed = [];
  };
  for (const [count, element] of sequence.runs()) {
    const text = printValue(element);
    if (count < fewestInRun) listed.push(...Array.from({ length: count }, () => text));
    else {
      endList();
      parts.push(`[i \\in 1..${count} |-> ${text}]`);
    }
  }
  endList();
  return parts.length === 1 ? parts[0]! : `(${parts.join(" \\o ")})`;
}

/** Prints `value` for a message, truncated to `limit` characters. */
export function printShort(value: Value, limit = 200): string {
  let text: string;
  try {
    text = printValue(value);
  } catch (error) {
    if (!(error instanceof Fault)) throw error;
    text = "a value that cannot be printed";
  }
  return text.length <= limit ? text : `${text.slice(0, limit)}…`;
}
