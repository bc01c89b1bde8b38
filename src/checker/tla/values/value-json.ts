import { Fault } from "./fault.ts";
import { internedJson } from "./hashing.ts";
import { functionOf, mostFields, recordShape, SmallFunction, type Shape } from "./mapping.ts";
import { Sequence } from "./sequence.ts";
import { FunctionValue, ModelValue, SetValue, type Value } from "./value-kinds.ts";

/** The record shape for objects whose keys are written in a certain order. */
interface Layout {
  readonly shape: Shape;
  /** `indexes[i]` is the field for key i. */
  readonly indexes: readonly number[];
}

const layouts = new Map<string, Layout>();

/** The latest layouts by number of keys. Nearly all objects have one of them. */
const recent: (Layout & { readonly keys: readonly string[] })[][] = [];
const mostRecent = 8;

function layoutOf(keys: readonly string[]): Layout {
  const candidates = (recent[keys.length] ??= []);
  for (const candidate of candidates) if (sameKeys(candidate.keys, keys)) return candidate;
  const layout = { ...knownLayout(keys), keys };
  candidates.unshift(layout);
  if (candidates.length > mostRecent) candidates.pop();
  return layout;
}

function sameKeys(a: readonly string[], b: readonly string[]): boolean {
  // Compare from the end, because all trace lines begin with the same keys.
  for (let i = a.length - 1; i >= 0; i--) if (a[i] !== b[i]) return false;
  return true;
}

function knownLayout(keys: readonly string[]): Layout {
  const name = keys.join("\u0000");
  let layout = layouts.get(name);
  if (layout === undefined) {
    const order = [...keys].sort();
    // Objects that are used as tables have new keys each time, so the number of cached layouts is limited.
    if (layouts.size > 4096) layouts.clear();
    layouts.set(name, (layout = { shape: recordShape(order), indexes: keys.map((key) => order.indexOf(key)) }));
  }
  return layout;
}

/**
 * Converts JSON as TLC's Json module does: objects become records, arrays become sequences; strings, booleans and
 * integers stay as they are. TLA+ has neither null nor fractions, so both are errors.
 */
export function fromJson(json: unknown): Value {
  switch (typeof json) {
    case "string":
      return internedJson(json);
    case "boolean":
      return json;
    case "number":
      if (!Number.isSafeInteger(json)) throw new Fault(`${json} is not an integer that TLA+ can hold`);
      return json === 0 ? 0 : json;
    case "object":
      if (json === null) throw new Fault("null has no counterpart in TLA+");
      if (json instanceof ModelValue) return json;
      return Array.isArray(json)
        ? Sequence.of(json.map(fromJson))
        : fromObject(json as Readonly<Record<string, unknown>>);
    default:
      throw new Fault(`${typeof json} is not JSON`);
  }
}

function fromObject(json: Readonly<Record<string, unknown>>): Value {
  const keys = Object.keys(json);
  if (keys.length === 0) return Sequence.empty;
  if (keys.length > mostFields) {
    const order = keys.sort();
    return functionOf(
      order,
      order.map((key) => fromJson(json[key])),
    );
  }
  const { shape, indexes } = layoutOf(keys);
  // oxlint-disable-next-line unicorn/no-new-array
  const values = new Array<Value>(keys.length);
  let at = 0;
  // V8 reads the properties of this loop without a lookup.
  for (const key in json) values[indexes[at++]!] = fromJson(json[key]);
  return new SmallFunction(shape, values);
}

/**
 * Converts `value` to JSON. Records and functions become objects, sequences and sets become arrays, model values become
 * their names.
 */
export function toJson(value: Value): unknown {
  if (typeof value !== "object") return value;
  if (value instanceof ModelValue) return value.name;
  if (value instanceof SetValue) return value.elements().map(toJson);
  if (value instanceof Sequence) return value.toArray().map(toJson);
  const entries = value.keys().map((key): [string, unknown] => [jsonKey(key), toJson(value.get(key)!)]);
  return Object.fromEntries(entries);
}

function jsonKey(key: Value): string {
  if (typeof key === "object" && (key instanceof FunctionValue || key instanceof SetValue))
    return JSON.stringify(toJson(key));
  return key instanceof ModelValue ? key.name : String(key);
}
