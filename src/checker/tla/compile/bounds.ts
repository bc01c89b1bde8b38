import { asSet, compileExpression, truth } from "./compile.ts";
import { located, TlaError, type SourceLocation } from "../values/fault.ts";
import { FiniteSet, Interval } from "../values/finite-set.ts";
import type { Frame } from "./registers.ts";
import type { Stretches } from "./stretches.ts";
import type { Scope } from "./scope.ts";
import { Sequence } from "../values/sequence.ts";
import type { Bound } from "../parse/syntax.ts";
import type { SetValue, Value } from "../values/value-kinds.ts";
import { printShort } from "../values/value-print.ts";

/** A compiled bound: computes the set, and binds an element to the names. */
export interface CompiledBound {
  /** The source location of the set. */
  readonly at: SourceLocation;
  readonly set: (frame: Frame) => SetValue;
  readonly bind: (frame: Frame, element: Value) => void;
}

/**
 * Compiles bounds. The sets are compiled in `outside`, where the bound names are unknown; the names get slots in
 * `inside`.
 */
export function compileBounds(bounds: readonly Bound[], outside: Scope, inside: Scope): CompiledBound[] {
  return bounds.map((bound) => {
    const code = compileExpression(bound.set, outside);
    const { at } = bound.set;
    return { at, set: (frame) => asSet(code(frame), at), bind: compilePattern(bound, inside) };
  });
}

/** Gives the names of `bound` slots in `inside`, and returns code that binds an element to them. */
export function compilePattern(
  bound: { readonly names: readonly string[]; readonly tuple: boolean; readonly set?: { readonly at: SourceLocation } },
  inside: Scope,
): CompiledBound["bind"] {
  const slots = bound.names.map((name) => inside.bind(name));
  const [slot] = slots;
  if (!bound.tuple && slot !== undefined) {
    return (frame, element) => {
      frame[slot] = element;
    };
  }
  return (frame, element) => {
    if (!(element instanceof Sequence) || element.size !== slots.length) {
      throw new TlaError(
        `a tuple of ${slots.length} expected, but the element is ${printShort(element)}`,
        bound.set?.at,
      );
    }
    for (let i = 0; i < slots.length; i++) frame[slots[i]!] = element.at(i);
  };
}

/**
 * Tests whether `body` equals `wanted` for some element of a single set. It does the same as `someBinding`, without
 * allocation, for the most common case.
 */
export function someInOneSet(
  bound: CompiledBound,
  body: (frame: Frame) => Value,
  wanted: boolean,
  at: SourceLocation,
  bodyAt: SourceLocation,
  stretches: Stretches,
): (frame: Frame) => boolean {
  const { set, bind } = bound;
  return (frame) => {
    try {
      const from = set(frame);
      if (from instanceof FiniteSet) {
        const items = from.unordered();
        for (let i = 0; i < items.length; i++) {
          bind(frame, items[i]!);
          if (truth(body(frame), bodyAt) === wanted) return true;
        }
        return false;
      }
      if (from instanceof Interval) {
        const runs = stretches(frame, from);
        if (runs !== undefined) return runs.some(([, value]) => value === wanted);
        for (let n = from.low; n <= from.high; n++) {
          bind(frame, n);
          if (truth(body(frame), bodyAt) === wanted) return true;
        }
        return false;
      }
      return someElement(from, (element) => {
        bind(frame, element);
        return truth(body(frame), bodyAt) === wanted;
      });
    } catch (error) {
      throw located(error, at);
    }
  };
}

/** Iterates over `set` in order. Errors get the source location `at`. */
export function inOrder(set: SetValue, at: SourceLocation): Iterable<Value> {
  try {
    return set.iterate();
  } catch (error) {
    throw located(error, at);
  }
}

/** Calls `visit` for the elements, in any order, until it returns true. Returns whether it did. */
function someElement(set: SetValue, visit: (element: Value) => boolean): boolean {
  if (set instanceof FiniteSet) {
    const items = set.unordered();
    for (let i = 0; i < items.length; i++) if (visit(items[i]!)) return true;
    return false;
  }
  if (set instanceof Interval) {
    for (let n = set.low; n <= set.high; n++) if (visit(n)) return true;
    return false;
  }
  for (const element of set.unordered()) if (visit(element)) return true;
  return false;
}

/** Calls `visit` for all ways to bind the names, until it returns true. Returns whether it did. */
export function someBinding(
  bounds: readonly CompiledBound[],
  visit: (frame: Frame) => boolean,
): (frame: Frame) => boolean {
  const [only] = bounds;
  if (bounds.length === 1 && only !== undefined) {
    return (frame) =>
      someElement(only.set(frame), (element) => {
        only.bind(frame, element);
        return visit(frame);
      });
  }
  const nested = (frame: Frame, sets: readonly SetValue[], index: number): boolean => {
    const bound = bounds[index];
    if (bound === undefined) return visit(frame);
    return someElement(sets[index]!, (element) => {
      bound.bind(frame, element);
      return nested(frame, sets, index + 1);
    });
  };
  return (frame) =>
    nested(
      frame,
      bounds.map((bound) => bound.set(frame)),
      0,
    );
}
