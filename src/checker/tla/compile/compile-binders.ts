import { countCaptured } from "./captured.ts";
import { compileBounds, compilePattern, inOrder, someBinding, someInOneSet, type CompiledBound } from "./bounds.ts";
import { compileChoice } from "./compile-choice.ts";
import { asSet, compileExpression, placed, truth } from "./compile.ts";
import { located, TlaError } from "../values/fault.ts";
import { FiniteSet, FiniteSetBuilder } from "../values/finite-set.ts";
import { LazyFunction } from "../values/lazy-function.ts";
import { ProductSet } from "../values/lazy-set.ts";
import { filterSet, isVast, LazyFilter, SetBuilder } from "../values/set-algebra.ts";
import { functionOver } from "../values/mapping.ts";
import type { Run } from "../values/run-list.ts";
import { mentionsName } from "./mentions.ts";
import { cells, statesNow, within, type Code, type Frame, type Registers } from "./registers.ts";
import { refuse, type Scope } from "./scope.ts";
import { Sequence } from "../values/sequence.ts";
import { compileStretches, isLongInterval } from "./stretches.ts";
import type { Expression } from "../parse/syntax.ts";
import type { SetValue, Value } from "../values/value-kinds.ts";
import { printShort } from "../values/value-print.ts";

type Kind<K extends Expression["kind"]> = Extract<Expression, { kind: K }>;

export function compileQuantifier(node: Kind<"quantifier">, scope: Scope): Code {
  const inside = scope.inside();
  const bounds = compileBounds(node.bounds, scope, inside);
  const body = compileExpression(node.body, inside);
  const { every } = node;
  const { at } = node.body;
  const [only] = bounds;
  if (bounds.length === 1 && only !== undefined) {
    const stretches = compileStretches(node.bounds[0]!, node.body, scope, (frame, element) => {
      only.bind(frame, element);
      return truth(body(frame), at);
    });
    const some = someInOneSet(only, body, !every, node.at, at, stretches);
    return (frame) => some(frame) !== every;
  }
  const found = someBinding(bounds, (frame) => truth(body(frame), at) !== every);
  return (frame) => placed(node.at, () => found(frame)) !== every;
}

/**
 * Compiles CHOOSE. It takes the first element in the order of `compare`, so that every evaluation gives the same one.
 */
export function compileChoose(node: Kind<"choose">, scope: Scope): Code {
  if (node.bound === null) return refuse(scope, node.at, "CHOOSE without a set");
  const inside = scope.inside();
  const bound = node.bound;
  const set = compileExpression(bound.set, scope);
  const bind = compilePattern(bound, inside);
  const body = compileExpression(node.body, inside);
  return compileChoice(node, scope, set, (frame) => {
    const from = asSet(set(frame), bound.set.at);
    for (const element of inOrder(from, node.at)) {
      bind(frame, element);
      if (truth(body(frame), node.body.at)) return element;
    }
    throw new TlaError(`CHOOSE finds no such element in ${printShort(from)}`, node.at);
  });
}

const partOfVast = "a part of a set without enumeration";

export function compileFilter(node: Kind<"filter">, scope: Scope): Code {
  const { registers } = scope.compilation;
  const inside = scope.inside();
  const set = compileExpression(node.bound.set, scope);
  const bind = compilePattern(node.bound, inside);
  const body = compileExpression(node.body, inside);
  const { at } = node.body;
  const stretches = compileStretches(node.bound, node.body, scope, (frame, element) => {
    bind(frame, element);
    return truth(body(frame), at);
  });
  let count: ((frame: Frame) => void) | undefined;
  return (frame) => {
    const from = asSet(set(frame), node.bound.set.at);
    const keep = (in_: Frame) => (element: Value) => {
      bind(in_, element);
      return truth(body(in_), at);
    };
    if (from instanceof FiniteSet) return filterSet(from, keep(frame));
    if (isLongInterval(from)) {
      const runs = stretches(frame, from);
      if (runs !== undefined) return keptElements(from.low, runs);
    }
    if (isVast(from)) {
      // The returned set runs the test after this evaluation has ended, so the test needs its own frame and states.
      const test = keep(frame.slice());
      const states = statesNow(registers, true);
      count ??= countCaptured(node.body, inside);
      count(frame);
      return new LazyFilter(from, (value) => within(registers, states, () => test(value)), partOfVast);
    }
    const builder = new FiniteSetBuilder();
    const test = keep(frame);
    for (const element of from.iterate()) if (test(element)) builder.add(element);
    return builder.finish();
  };
}

/** Returns the integers from `first` on for which `runs` has TRUE. */
function keptElements(first: number, runs: readonly Run[]): SetValue {
  const builder = new FiniteSetBuilder();
  let start = first;
  for (const [count, isKept] of runs) {
    if (isKept === true) for (let n = start; n < start + count; n++) builder.add(n);
    start += count;
  }
  return builder.finish();
}

export function compileMap(node: Kind<"map">, scope: Scope): Code {
  const inside = scope.inside();
  const bounds = compileBounds(node.bounds, scope, inside);
  const body = compileExpression(node.body, inside);
  let builder = new SetBuilder();
  const run = someBinding(bounds, (frame) => {
    const mine = builder;
    const value = body(frame);
    builder = mine;
    builder.add(value);
    return false;
  });
  return (frame) => {
    const before = builder;
    builder = new SetBuilder();
    try {
      run(frame);
      return builder.finish();
    } catch (error) {
      throw located(error, node.at);
    } finally {
      builder = before;
    }
  };
}

/**
 * Compiles `[x \in S |-> e]`. If the function is recursive or S cannot be enumerated, its values are computed on
 * demand.
 */
export function compileFunction(node: Kind<"function">, scope: Scope): Code {
  const inside = scope.inside();
  const recursive = node.self !== null && mentionsName(node.body, new Set([node.self]));
  const self = node.self === null || !recursive ? undefined : inside.bind(node.self, true);
  const { registers } = scope.compilation;
  const bounds = compileBounds(node.bounds, scope, inside);
  const body = compileExpression(node.body, inside);
  let count: ((frame: Frame) => void) | undefined;
  const lazily = (domain: SetValue, bind: CompiledBound["bind"], frame: Frame): LazyFunction => {
    count ??= countCaptured(node.body, inside);
    count(frame);
    return lazyFunction(domain, bind, body, self, frame, registers);
  };
  const [only] = bounds;
  if (bounds.length === 1 && only !== undefined) {
    const valueAt = (frame: Frame, element: number): Value => {
      only.bind(frame, element);
      return body(frame);
    };
    const stretches = recursive ? undefined : compileStretches(node.bounds[0]!, node.body, scope, valueAt);
    return (frame) => {
      const domain = only.set(frame);
      if (self !== undefined || !domain.finite) return lazily(domain, only.bind, frame);
      const runs = isLongInterval(domain) && domain.low === 1 ? stretches?.(frame, domain) : undefined;
      if (runs !== undefined) return Sequence.ofRuns(runs);
      const keys = placed(node.at, () => domain.elements());
      const values = cells<Value>(keys.length);
      for (let i = 0; i < keys.length; i++) {
        only.bind(frame, keys[i]!);
        values[i] = body(frame);
      }
      return functionOver(domain, values);
    };
  }
  const bind = bindAll(bounds);
  return (frame) => {
    const domain = new ProductSet(bounds.map((bound) => bound.set(frame)));
    if (self !== undefined || !domain.finite) return lazily(domain, bind, frame);
    const set = FiniteSet.of(placed(node.at, () => domain.iterate()));
    const values: Value[] = [];
    for (const key of set.elements()) {
      bind(frame, key);
      values.push(body(frame));
    }
    return functionOver(set, values);
  };
}

function bindAll(bounds: readonly CompiledBound[]): CompiledBound["bind"] {
  return (frame, element) => {
    const tuple = element as Sequence;
    bounds.forEach((bound, index) => bound.bind(frame, tuple.at(index)));
  };
}

/** Makes a function whose values are computed on demand, always in the states that are current at its creation. */
function lazyFunction(
  domain: SetValue,
  bind: CompiledBound["bind"],
  body: Code,
  self: number | undefined,
  frame: Frame,
  registers: Registers,
): LazyFunction {
  const base = frame.slice();
  const states = statesNow(registers, false);
  const fn: LazyFunction = new LazyFunction(domain, (key) => {
    // Each value needs its own frame: a recursive function computes another value before this one is complete.
    const own = base.slice();
    if (self !== undefined) own[self] = fn;
    bind(own, key);
    return within(registers, states, () => body(own));
  });
  if (!states.stable && domain.finite) fn.whole();
  return fn;
}
