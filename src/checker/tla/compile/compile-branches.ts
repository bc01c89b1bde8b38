import { compileBounds, inOrder, type CompiledBound } from "./bounds.ts";
import { compileAction, compileGuard, type Run } from "./compile-action.ts";
import type { ActionPlan } from "./compile-assign.ts";
import { compileExpression, placed } from "./compile.ts";
import { choicesFrom, variableSetTo } from "./logged-choice.ts";
import { mentions, mentionsName } from "./mentions.ts";
import type { Frame } from "./registers.ts";
import type { Scope } from "./scope.ts";
import type { Expression } from "../parse/syntax.ts";
import type { SetValue, Value } from "../values/value-kinds.ts";

type Quantifier = Extract<Expression, { kind: "quantifier" }>;

interface Parts {
  /** Leading conjuncts that do not depend on the bound names. They are tested once, before the search branches. */
  readonly before: readonly Expression[];
  /** The e of a conjunct `x = e` that comes next, where x is the only bound name. Then no search for x is needed. */
  readonly value: Expression | undefined;
  readonly body: Expression;
}

function partsOf(node: Quantifier, scope: Scope, plan: ActionPlan): Parts {
  const names = new Set(node.bounds.flatMap((bound) => bound.names));
  const items = node.body.kind === "junction" && node.body.and ? node.body.items : [node.body];
  const free = (item: Expression): boolean => !mentionsName(item, names) && !mentions(item, scope, plan.mode, names);
  const end = items.findIndex((item) => !free(item));
  if (end < 0 || node.bounds.length === 0) return { before: [], value: undefined, body: node.body };
  const rest = items.slice(end);
  const body: Expression = end === 0 ? node.body : { ...node.body, kind: "junction", and: true, items: rest };
  return { before: items.slice(0, end), value: soleValue(node, rest[0], free), body };
}

function soleValue(
  node: Quantifier,
  first: Expression | undefined,
  free: (item: Expression) => boolean,
): Expression | undefined {
  const [bound] = node.bounds;
  if (node.bounds.length !== 1 || bound === undefined || bound.tuple) return undefined;
  if (first?.kind !== "apply" || first.name !== "=" || first.path.length > 0) return undefined;
  const [left, right] = first.args;
  const isName = (side: Expression | undefined): boolean =>
    side?.kind === "apply" && side.name === bound.names[0] && side.args.length === 0;
  if (right !== undefined && isName(left) && free(right)) return right;
  return left !== undefined && isName(right) && free(left) ? left : undefined;
}

/** Compiles `\E x \in S : A` to one branch for each element, in order. */
export function compileSome(node: Quantifier, scope: Scope, then: Run, plan: ActionPlan): Run {
  const { before, value, body } = partsOf(node, scope, plan);
  const inside = scope.inside();
  const bounds = compileBounds(node.bounds, scope, inside).map((bound, index) =>
    withLoggedChoice(bound, node, index, inside, plan),
  );
  const branch = compileAction(body, inside, then, plan);
  const [only] = bounds;
  const search =
    value !== undefined && only !== undefined
      ? oneValue(only, compileExpression(value, scope), branch)
      : eachBinding(bounds, branch);
  const { watch } = plan;
  const probe = watch?.isThorough === true ? watch.probe(node, scope) : undefined;
  if (before.length === 0 && probe === undefined) return search;
  const guarded = before.reduceRight<Run>((next, item) => compileGuard(item, scope, next, plan), search);
  return (frame) => {
    // By the semantics of `\E`, the guard is not evaluated if a set is empty.
    for (const bound of bounds) if (bound.set(frame).isEmpty) return probe !== undefined && watch!.failed(probe, frame);
    return guarded(frame);
  };
}

/** Narrows the set of the bound at `index` to the logged value, if the body assigns its name to a variable. */
function withLoggedChoice(
  bound: CompiledBound,
  { bounds, body }: Quantifier,
  index: number,
  inside: Scope,
  { mode }: ActionPlan,
): CompiledBound {
  const { names, tuple } = bounds[index]!;
  const name = tuple ? undefined : inside.lookup(names[0]!);
  if (name === undefined) return bound;
  const { registers } = inside.compilation;
  let target: { readonly variable: number | undefined } | undefined;
  const set = (frame: Frame): SetValue => {
    const all = bound.set(frame);
    if (registers.logged === undefined) return all;
    const { variable } = (target ??= { variable: variableSetTo(name, body, inside, mode) });
    return placed(bound.at, () => choicesFrom(all, variable, mode, registers));
  };
  return { ...bound, set };
}

function oneValue(bound: CompiledBound, value: (frame: Frame) => Value, branch: Run): Run {
  return (frame) => {
    const set = bound.set(frame);
    if (set.isEmpty) return false;
    const element = value(frame);
    if (!set.contains(element)) return false;
    bound.bind(frame, element);
    return branch(frame);
  };
}

function eachBinding(bounds: readonly CompiledBound[], branch: Run): Run {
  const nested = (frame: Frame, sets: readonly SetValue[], index: number): boolean => {
    const bound = bounds[index];
    const set = sets[index];
    if (bound === undefined || set === undefined) return branch(frame);
    for (const element of inOrder(set, bound.at)) {
      bound.bind(frame, element);
      if (nested(frame, sets, index + 1)) return true;
    }
    return false;
  };
  const [only] = bounds;
  if (bounds.length === 1 && only !== undefined) {
    return (frame) => {
      for (const element of inOrder(only.set(frame), only.at)) {
        only.bind(frame, element);
        if (branch(frame)) return true;
      }
      return false;
    };
  }
  return (frame) =>
    nested(
      frame,
      bounds.map((bound) => bound.set(frame)),
      0,
    );
}

/** The state that the branch of one element of `\A x \in S : A` passes to the next element. */
interface Iteration {
  readonly outer: Frame;
  readonly bindings: readonly (readonly Value[])[];
  readonly index: number;
}

/**
 * Compiles `\A x \in S : A` as the conjunction of A for all elements. Each element has its own copy of the frame,
 * because all are in use at the same time.
 */
export function compileEvery(node: Quantifier, scope: Scope, then: Run, plan: ActionPlan): Run {
  const inside = scope.inside();
  const bounds = compileBounds(node.bounds, scope, inside);
  const slot = inside.layout.allocate();
  const step = (iteration: Iteration): boolean => {
    const binding = iteration.bindings[iteration.index];
    if (binding === undefined) return then(iteration.outer);
    const frame = iteration.outer.slice();
    bounds.forEach((bound, index) => bound.bind(frame, binding[index]!));
    frame[slot] = iteration;
    return body(frame);
  };
  const body = compileAction(
    node.body,
    inside,
    (frame) => {
      const iteration = frame[slot] as Iteration;
      return step({ ...iteration, index: iteration.index + 1 });
    },
    plan,
  );
  return (frame) => {
    let bindings: Value[][] = [[]];
    for (const bound of bounds) {
      const elements = placed(bound.at, () => bound.set(frame).elements());
      bindings = bindings.flatMap((binding) => elements.map((element) => [...binding, element]));
    }
    return step({ outer: frame, bindings, index: 0 });
  };
}
