import { assignedVariable, namedVariable, realVariable, unchangedParts, type Free, type Variable } from "./assigned.ts";
import { inOrder } from "./bounds.ts";
import { compileGuard, type Run } from "./compile-action.ts";
import { asSet, compileExpression, placed } from "./compile.ts";
import { sameValue } from "./compile-language.ts";
import type { Procedure } from "./compile-procedure.ts";
import { equal } from "../values/equality.ts";
import { settled } from "../values/lazy-function.ts";
import type { Labels } from "./labels.ts";
import { choicesFrom } from "./logged-choice.ts";
import type { Level } from "./mentions.ts";
import type { Registers } from "./registers.ts";
import type { Operator, Scope } from "./scope.ts";
import type { Expression, OperatorDefinition } from "../parse/syntax.ts";
import type { Value } from "../values/value-kinds.ts";
import type { SourceLocation } from "../values/fault.ts";
import type { Watch } from "./watch.ts";

/** Options and shared state for the compilation of one action. */
export interface ActionPlan {
  /** "next" assigns primed variables. "state" assigns the variables themselves, to find initial states. */
  readonly mode: Level;
  readonly free?: Free;
  /** Records failed conjuncts, or null. */
  readonly watch: Watch | null;
  /** Records which action each branch belongs to, or null. */
  readonly labels: Labels | null;
  /** Gets the places of the branches that the search is in (`branch-trail.ts`). */
  readonly trail?: SourceLocation[] | undefined;
  /** The action is known to have no errors, so an arm of a CASE is compiled only when it is first taken. */
  readonly isLazy?: boolean;
  /** The operators whose bodies are being inlined, to detect recursion. */
  readonly inlining: readonly OperatorDefinition[];
  /** Recursive actions that are already compiled, for each instance, by the variables that they get as arguments. */
  readonly procedures: Map<Operator, Map<string, Procedure>>;
}

type Apply = Extract<Expression, { kind: "apply" }>;

function target(node: Expression, scope: Scope, { mode, free }: ActionPlan): Variable | undefined {
  return mode === "next" ? assignedVariable(node, scope, free) : namedVariable(node, scope);
}

/** Compiles `x' = e` and `x' \in S`. Returns undefined if the left side is not a variable. */
export function compileAssignment(node: Apply, scope: Scope, then: Run, plan: ActionPlan): Run | undefined {
  const [left, right] = node.args;
  if (left === undefined || right === undefined) return undefined;
  const variable = target(left, scope, plan);
  if (variable === undefined) return undefined;
  if (node.name === "=") return compileSetting(node, right, variable.index, scope, then, plan);
  return compileChoosing(node, right, variable.index, scope, then, plan);
}

/** Assigns the variable for the rest of the search, or compares the value if the variable already has one. */
function compileSetting(
  node: Expression,
  value: Expression,
  index: number,
  scope: Scope,
  then: Run,
  plan: ActionPlan,
): Run {
  const code = compileExpression(value, scope);
  const { registers } = scope.compilation;
  const next = plan.mode === "next";
  const { watch } = plan;
  const probe = watch?.probe(node, scope);
  return (frame) => {
    const cells = next ? registers.next : registers.now;
    const known = cells[index];
    const wanted = settled(code(frame));
    if (known !== undefined) {
      if (sameValue(known, wanted, node.at)) return then(frame);
      return watch !== null && probe !== undefined && watch.failed(probe, frame);
    }
    cells[index] = wanted;
    const stop = then(frame);
    cells[index] = undefined;
    return stop;
  };
}

function compileChoosing(
  node: Expression,
  set: Expression,
  index: number,
  scope: Scope,
  then: Run,
  plan: ActionPlan,
): Run {
  const code = compileExpression(set, scope);
  const { registers } = scope.compilation;
  const next = plan.mode === "next";
  const { watch } = plan;
  const probe = watch?.probe(node, scope);
  return (frame) => {
    const cells = next ? registers.next : registers.now;
    const known = cells[index];
    const from = asSet(code(frame), set.at);
    if (known !== undefined) {
      if (from.contains(known)) return then(frame);
      return watch !== null && probe !== undefined && watch.failed(probe, frame);
    }
    const choices =
      registers.logged === undefined ? from : placed(set.at, () => choicesFrom(from, index, plan.mode, registers));
    if (choices !== from && choices.isEmpty) return watch !== null && probe !== undefined && watch.failed(probe, frame);
    for (const element of inOrder(choices, set.at)) {
      cells[index] = element;
      const stop = then(frame);
      cells[index] = undefined;
      if (stop) return true;
    }
    return false;
  };
}

/** Compiles `UNCHANGED e`: every variable in `e` keeps its value. */
export function compileKept(
  node: Extract<Expression, { kind: "unchanged" }>,
  scope: Scope,
  then: Run,
  plan: ActionPlan,
): Run {
  const { registers } = scope.compilation;
  const parts = unchangedParts(node.body, scope, plan.free).map((part) => ({
    ...part,
    variable: realVariable(part.node, part.scope, plan.free),
  }));
  let rest = then;
  for (let end = parts.length; end > 0;) {
    const { node: part, scope: home, variable } = parts[end - 1]!;
    if (variable !== undefined && plan.watch === null) {
      // Up to 30 consecutive variables are handled by one step of the search.
      let from = end - 1;
      while (from > 0 && end - from < 30 && parts[from - 1]!.variable !== undefined) from -= 1;
      rest = keepAll(
        parts.slice(from, end).map((one) => one.variable!.index),
        registers,
        rest,
      );
      end = from;
      continue;
    }
    const unchanged: Expression = { kind: "unchanged", body: part, at: part.at };
    const there = home.within(scope.layout);
    const mapped = namedVariable(part, home, plan.free);
    if (variable !== undefined) rest = keepWatched(variable.index, unchanged, there, rest, plan);
    else if (mapped !== undefined) rest = compileSetting(unchanged, part, mapped.index, there, rest, plan);
    else rest = compileGuard(unchanged, there, rest, plan);
    end -= 1;
  }
  return rest;
}

function keepAll(indices: readonly number[], registers: Registers, rest: Run): Run {
  return (frame) => {
    const { now, next } = registers;
    let free = 0;
    for (let i = 0; i < indices.length; i++) {
      const index = indices[i]!;
      const known = next[index];
      if (known === undefined) free |= 1 << i;
      else if (known !== now[index] && !equal(known, now[index] as Value)) return false;
    }
    for (let i = 0; i < indices.length; i++) if ((free & (1 << i)) !== 0) next[indices[i]!] = now[indices[i]!];
    const stop = rest(frame);
    for (let i = 0; i < indices.length; i++) if ((free & (1 << i)) !== 0) next[indices[i]!] = undefined;
    return stop;
  };
}

/** Compiles `UNCHANGED x` for one variable, so that a watch can report which variable failed. */
function keepWatched(index: number, node: Expression, scope: Scope, rest: Run, { watch }: ActionPlan): Run {
  const { registers } = scope.compilation;
  const probe = watch?.probe(node, scope);
  return (frame) => {
    const { now, next } = registers;
    const known = next[index];
    if (known !== undefined) {
      if (equal(known, now[index] as Value)) return rest(frame);
      return watch !== null && probe !== undefined && watch.failed(probe, frame);
    }
    next[index] = now[index];
    const stop = rest(frame);
    next[index] = undefined;
    return stop;
  };
}
