import { resolve } from "./compile-apply.ts";
import { Thunk, type Frame, type FrameLayout } from "./registers.ts";
import { outer, type Binding, type Scope } from "./scope.ts";
import type { Expression } from "../parse/syntax.ts";
import { visitPartsIn } from "./surroundings.ts";

/** What the body of a lazy function or set may read when it is evaluated later. */
interface Captured {
  state: boolean;
  next: boolean;
  /** Parameters, whose arguments may read variables when they are first used. */
  readonly parameters: { readonly steps: number; readonly slot: number }[];
}

/**
 * Returns code that counts what `node` may read later as read now. A lazy function or set whose values depend on
 * variables must not be cached as a constant, although its creation reads none.
 */
export function countCaptured(node: Expression, scope: Scope): (frame: Frame) => void {
  const { registers } = scope.compilation;
  const captured: Captured = { state: false, next: false, parameters: [] };
  const seen = new Set<unknown>();
  collect(node, scope, scope, new Set(), captured, seen);
  const { state, next, parameters } = captured;
  return (frame) => {
    if (state || parameters.some(({ steps, slot }) => isOpen(outer(frame, steps)[slot]))) registers.reads += 1;
    if (next) registers.unstableReads += 1;
  };
}

function isOpen(argument: unknown): boolean {
  return argument instanceof Thunk ? !argument.isKnown : typeof argument === "function";
}

function collect(
  node: Expression,
  scope: Scope,
  from: Scope,
  hidden: ReadonlySet<string>,
  captured: Captured,
  seen: Set<unknown>,
): void {
  if (node.kind === "prime" || node.kind === "unchanged" || node.kind === "step") captured.next = true;
  if (node.kind === "apply" && !hidden.has(node.path[0]?.name ?? node.name)) {
    const known = node.path.length > 0 || scope.lookup(node.name) !== undefined;
    if (known) collectBinding(resolve(node, scope), from, captured, seen);
  }
  visitPartsIn(node, scope, hidden, (part, inner, names) => collect(part, inner, from, names, captured, seen));
}

/** Returns the number of frames between `from` and `to`, or undefined if `to` does not enclose `from`. */
function stepsTo(from: FrameLayout, to: FrameLayout): number | undefined {
  let steps = 0;
  for (let layout: FrameLayout | null = from; layout !== null; layout = layout.parent, steps++)
    if (layout === to) return steps;
  return undefined;
}

function collectBinding(binding: Binding, from: Scope, captured: Captured, seen: Set<unknown>): void {
  switch (binding.kind) {
    case "variable":
      captured.state = true;
      return;
    case "parameter":
    case "operatorParameter": {
      const steps = stepsTo(from.layout, binding.frame);
      if (steps === undefined) captured.state = true;
      else captured.parameters.push({ steps, slot: binding.slot });
      return;
    }
    case "operator": {
      const { definition, home } = binding.operator;
      if (seen.has(binding.operator)) return;
      seen.add(binding.operator);
      const own = new Set(definition.parameters.map(({ name }) => name));
      return collect(definition.body, home, from, own, captured, seen);
    }
    case "alias":
    case "let": {
      const body = binding.kind === "let" ? binding.body : binding.expression;
      if (seen.has(body)) return;
      seen.add(body);
      return collect(body, binding.scope, from, new Set(), captured, seen);
    }
    default:
  }
}
