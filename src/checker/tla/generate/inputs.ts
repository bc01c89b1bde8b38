/** Finds everything on which the body of a quantifier or of a similar expression depends, besides its element. */

import type { Expression, OperatorDefinition } from "../parse/syntax.ts";
import { argumentsOf, nameOf, visitParts } from "../parse/walk.ts";
import type { Context } from "./context.ts";

/** The names that are bound inside of the body. `elements` are those that stand for the element itself. */
interface Scope {
  readonly context: Context;
  readonly inner: ReadonlySet<string>;
  readonly elements: ReadonlySet<string>;
}

/**
 * Returns code for a function that gives the `Inputs` of `body`, or undefined if they cannot be known. `element` is the
 * bound name; `others` are further names that the caller sets.
 */
export function inputsOf(
  body: Expression,
  element: string,
  context: Context,
  others: readonly string[] = [],
): string | undefined {
  const found = new FoundInputs();
  const text = context.source.arrow(0, () => {
    found.visit(body, { context, inner: new Set([element, ...others]), elements: new Set([element]) });
    return `{wholes:[${[...found.wholes].join(",")}],tables:[${[...found.tables].join(",")}]}`;
  });
  return found.areKnown ? text : undefined;
}

/** Operators that are called more deeply are not followed, so that the analysis of a recursion ends. */
const mostCalls = 200;

class FoundInputs {
  readonly wholes = new Set<string>();
  readonly tables = new Set<string>();
  areKnown = true;
  #calls = 0;

  visit(node: Expression, scope: Scope): void {
    if (!this.areKnown || node.kind === "literal") return;
    const table = tableIn(node, scope);
    if (table !== undefined) return void this.tables.add(scope.context.value(table));
    if (isOuter(node, scope)) return void this.wholes.add(scope.context.value(node));
    if (isOpaque(node)) return void (this.areKnown = false);
    if (node.kind === "apply" && !scope.inner.has(node.name) && this.#follow(node, scope)) return;
    visitParts(node, (part, bound) => this.visit(part, inside(scope, bound)));
  }

  /** Visits the definition of an operator, and its arguments. Returns false if the operator has no definition. */
  #follow(node: Extract<Expression, { kind: "apply" }>, scope: Scope): boolean {
    const meaning = scope.context.meaningOf(node);
    if (meaning === undefined || meaning.kind === "builtin") return false;
    const callee =
      meaning.kind === "global"
        ? { definition: meaning.operator.definition, context: scope.context.inside(meaning.operator) }
        : meaning.kind === "operator"
          ? meaning.defined
          : undefined;
    if (callee === undefined || callee.definition.announced !== undefined || ++this.#calls > mostCalls)
      this.areKnown = false;
    else this.#visitCall(callee.definition, callee.context, node.args, scope);
    return true;
  }

  #visitCall(definition: OperatorDefinition, home: Context, args: readonly Expression[], caller: Scope): void {
    let context = home;
    const inner = new Set<string>();
    const elements = new Set<string>();
    for (const [index, { name }] of definition.parameters.entries()) {
      const node = args[index];
      if (node !== undefined && isOuter(node, caller)) {
        context = context.with(name, { kind: "defined", node, context: caller.context, isOfStep: false });
        continue;
      }
      inner.add(name);
      if (isElement(node, caller)) elements.add(name);
      else if (node !== undefined) this.visit(node, caller);
    }
    this.visit(definition.body, { context, inner, elements });
  }
}

function inside(scope: Scope, bound: readonly string[]): Scope {
  if (bound.length === 0) return scope;
  const elements = new Set([...scope.elements].filter((name) => !bound.includes(name)));
  return { ...scope, inner: new Set([...scope.inner, ...bound]), elements };
}

const isElement = (node: Expression | undefined, { elements }: Scope): boolean => elements.has(nameOf(node) ?? "");

/** Returns T if `node` is `T[x]`, `x \in T` or `x \in DOMAIN T` for the element x. */
function tableIn(node: Expression, scope: Scope): Expression | undefined {
  if (node.kind === "call")
    return node.args.length === 1 && isElement(node.args[0], scope) && isOuter(node.fn, scope) ? node.fn : undefined;
  const [element, set] = [...argumentsOf(node, "\\in"), ...argumentsOf(node, "\\notin")];
  if (set === undefined || !isElement(element, scope)) return undefined;
  const [table = set] = argumentsOf(set, "DOMAIN");
  return isOuter(table, scope) ? table : undefined;
}

/** Whether `node` is a value from outside of the body, or a part of such a value. */
function isOuter(node: Expression, scope: Scope): boolean {
  if (node.kind === "literal") return true;
  if (node.kind === "field") return isOuter(node.record, scope);
  if (node.kind === "call") return [node.fn, ...node.args].every((part) => isOuter(part, scope));
  if (node.kind === "prime") return isOuter(node.body, scope) && scope.context.variableOf(node.body) !== undefined;
  const name = nameOf(node);
  const meaning = name === undefined || scope.inner.has(name) ? undefined : scope.context.meaningOf(node);
  if (meaning?.kind === "global") return meaning.operator.definition.parameters.length === 0;
  return ["value", "parameter", "defined", "variable", "constant"].includes(meaning?.kind ?? "");
}

/** Whether `node` may read values that its parts do not show. */
function isOpaque(node: Expression): boolean {
  if (node.kind === "apply") return node.path.length > 0 || node.name === "\\cdot";
  if (node.kind === "let") return node.definitions.some(({ kind }) => kind === "instance");
  return ["prime", "unchanged", "enabled", "step", "temporal", "fairness", "unsupported"].includes(node.kind);
}
