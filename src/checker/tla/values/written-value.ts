/**
 * Compares values that a program has written as JSON with those of a specification.
 *
 * JSON has fewer kinds of values than TLA+. An array may mean a sequence, a set, or the pairs of a function, and a
 * string may mean a model value. The specification knows which kind it has at each place, so a line need not say it: a
 * written value *fits* each value of which it is a possible spelling.
 */

import { compare } from "./equality.ts";
import { Fault } from "./fault.ts";
import { FiniteSet } from "./finite-set.ts";
import { settled } from "./lazy-function.ts";
import { boundOf, DescribedSet, FunctionSet } from "./lazy-set.ts";
import { functionOf, functionOver } from "./mapping.ts";
import { Sequence } from "./sequence.ts";
import { digitsOf, FunctionValue, ModelValue, SetValue, type Value } from "./value-kinds.ts";
import { printShort } from "./value-print.ts";

/** What `null` becomes if the configuration has no model value for it. */
export const writtenNull = ModelValue.of("null");
/** The names that specifications give to "no value". */
export const nullNames = /^(null|nil|none)$/i;

const mostReadings = 4096;
/** A set that is defined by a rule is enumerated only up to this size. */
const mostEnumerated = 100_000;

const recordParts = new WeakSet<FunctionValue>();

/** Returns a written value that fits each record with these fields, whatever other fields it has. */
export function recordPart(fields: ReadonlyMap<string, Value>): Value {
  const keys = [...fields.keys()].sort(compare);
  const part = functionOf(
    keys,
    keys.map((key) => fields.get(key)!),
  );
  recordParts.add(part);
  return part;
}

export function fits(written: Value, actual: Value): boolean {
  if (written === actual) return true;
  if (!(written instanceof FunctionValue)) {
    const name = nameOf(actual);
    return name !== undefined && (written === writtenNull ? nullNames.test(name) : nameOf(written) === name);
  }
  if (recordParts.has(written))
    return actual instanceof FunctionValue && written.keys().every((key) => fitsAt(written, actual, key));
  if (actual instanceof SetValue) return written instanceof Sequence && fitsSet(written.toArray(), actual);
  if (!(actual instanceof FunctionValue) || written.size !== actual.size) return false;
  if (written.keys().every((key) => fitsAt(written, actual, key))) return true;
  return written instanceof Sequence && fitsPairs(written.toArray(), actual);
}

function fitsAt(written: FunctionValue, actual: FunctionValue, key: Value): boolean {
  const image = imageAt(actual, key);
  return image !== undefined && fits(written.get(key)!, image);
}

/** Returns the value of `f` at a written key. A key that looks like a number or a model value may be a string. */
export function imageAt(f: FunctionValue, key: Value): Value | undefined {
  return f.get(key) ?? f.get(digitsOf(key) ?? nameOf(key) ?? String(key));
}

/** Returns the elements of `set` that `written` fits. The set may be infinite. */
export function elementsLike(written: Value, set: SetValue): readonly Value[] {
  const isPart = written instanceof FunctionValue && recordParts.has(written);
  if (!isPart && set.contains(written)) return [written];
  const isSmall = set.finite && (!(set instanceof DescribedSet) || boundOf(set) <= mostEnumerated);
  if (isPart && !isSmall)
    throw new Fault(`the other fields of ${printShort(written)} cannot be inferred from so large a set`);
  if (isPart) return set.elements().filter((element) => fits(written, element));
  if (set instanceof FunctionSet && set.from.finite) return functionsLike(written, set);
  if (set instanceof DescribedSet) {
    let tried = 0;
    for (const reading of readingsOf(written)) {
      if (set.contains(reading)) return [reading];
      if (++tried < mostReadings) continue;
      if (isSmall) break;
      throw new Fault(`${printShort(written)} has too many arrays to find out which of them are sets`);
    }
  }
  const hasOtherSpellings = typeof written === "object";
  return isSmall && hasOtherSpellings ? set.elements().filter((element) => fits(written, element)) : [];
}

/** Reads each image by itself, so that the readings of the arrays in `written` do not multiply. */
function functionsLike(written: Value, { from, to }: FunctionSet): readonly Value[] {
  if (!(written instanceof FunctionValue) || written.size !== from.size) return [];
  const byKeys = written.keys().map((key) => [key, written.get(key)!]);
  const byPairs =
    written instanceof Sequence ? [written.toArray().map((one) => (one instanceof Sequence ? one.toArray() : []))] : [];
  return [byKeys, ...byPairs].flatMap((entries) => {
    const found = entries.flatMap(([key, image, ...more]) => {
      if (key === undefined || image === undefined || more.length > 0) return [];
      const [element] = [...elementsLike(key, from), ...elementsLike(nameOf(key) ?? String(key), from)];
      const [value] = elementsLike(image, to);
      return element === undefined || value === undefined ? [] : [[element, value] as const];
    });
    if (FiniteSet.of(found.map(([key]) => key)).size !== from.size) return [];
    const images = found.toSorted(([one], [other]) => compare(one, other)).map(([, image]) => image);
    return [functionOver(FiniteSet.of(from.elements()), images)];
  });
}

function nameOf(value: Value): string | undefined {
  return value instanceof ModelValue ? value.name : typeof value === "string" ? value : undefined;
}

function fitsSet(items: readonly Value[], set: SetValue): boolean {
  if (!set.finite || items.length < set.size) return false;
  const found = items.map((item) => elementsLike(item, set));
  return found.every((elements) => elements.length > 0) && FiniteSet.of(found.flat()).size === set.size;
}

function fitsPairs(pairs: readonly Value[], f: FunctionValue): boolean {
  const keys = pairs.flatMap((pair) => {
    if (!(pair instanceof Sequence) || pair.size !== 2) return [];
    return elementsLike(pair.at(0), f.domain()).find((key) => fits(pair.at(1), settled(f.get(key)!))) ?? [];
  });
  return FiniteSet.of(keys).size === f.size;
}

/** Yields the values that result if each array in `written` is taken as a sequence or as a set. */
function* readingsOf(written: Value): Iterable<Value> {
  if (!(written instanceof FunctionValue)) return yield written;
  const keys = written.keys();
  const parts = keys.map((key) => written.get(key)!);
  for (const images of readingsOfAll(parts)) {
    if (written instanceof Sequence) yield FiniteSet.of(images);
    yield functionOf(keys, images);
  }
}

function* readingsOfAll(parts: readonly Value[], from = 0): Iterable<Value[]> {
  const at = parts.findIndex((part, index) => index >= from && part instanceof FunctionValue);
  if (at < 0) return yield [...parts];
  for (const reading of readingsOf(parts[at]!)) yield* readingsOfAll(parts.with(at, reading), at + 1);
}
