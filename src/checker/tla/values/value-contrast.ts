/** Says where two values differ, for values that are too large to compare by eye. */

import { equal } from "./equality.ts";
import { FiniteSet } from "./finite-set.ts";
import { settled } from "./lazy-function.ts";
import { Sequence } from "./sequence.ts";
import { FunctionValue, SetValue, type Value } from "./value-kinds.ts";
import { printShort } from "./value-print.ts";
import { elementsLike, fits, imageAt } from "./written-value.ts";

const mostPlaces = 5;
const longestValue = 100;

/** Returns the first places at which the two sides of an equation differ. `right` may be as a line has written it. */
export function contrast(left: Value, right: Value, isWritten = false): readonly string[] {
  const places = differences(left, right, "", isWritten)
    .take(mostPlaces + 1)
    .toArray();
  return places.length > mostPlaces ? [...places.slice(0, mostPlaces), "and at more places"] : places;
}

function* differences(left: Value, right: Value, path: string, isWritten: boolean): Generator<string> {
  if (isWritten ? fits(right, left) : equal(left, right)) return;
  const at = path === "" ? "" : `at ${path}: `;
  const text = (value: Value): string => printShort(value, longestValue);
  const items = right instanceof SetValue && right.finite ? right.elements() : undefined;
  const elements = items ?? (isWritten && right instanceof Sequence ? right.toArray() : undefined);
  if (left instanceof SetValue && left.finite && elements !== undefined) {
    const found = elements.map((one) => (isWritten ? elementsLike(one, left) : left.contains(one) ? [one] : []));
    const shared = FiniteSet.of(found.flat());
    for (const one of left.elements()) if (!shared.contains(one)) yield `${at}only the left has ${text(one)}`;
    for (const [index, one] of elements.entries())
      if (found[index]?.length === 0) yield `${at}only the right has ${text(one)}`;
  } else if (left instanceof FunctionValue && right instanceof FunctionValue) {
    const inner = (key: Value): string =>
      typeof key === "string" && /^\w+$/.test(key) ? `${path}.${key}` : `${path}[${text(key)}]`;
    const keys = new Set(isWritten ? right.keys().map(text) : []);
    for (const key of right.keys()) {
      const one = isWritten ? imageAt(left, key) : left.get(key);
      if (one === undefined) yield `only the right has ${inner(key)} = ${text(settled(right.get(key)!))}`;
      else yield* differences(settled(one), settled(right.get(key)!), inner(key), isWritten);
    }
    for (const key of left.keys())
      if (right.get(key) === undefined && !keys.has(String(key)))
        yield `only the left has ${inner(key)} = ${text(settled(left.get(key)!))}`;
  } else yield `${at}${text(left)} on the left, ${text(right)} on the right`;
}
