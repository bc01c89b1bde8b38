/**
 * Looks through the parts of a temporal formula that only abbreviate: names, operators with arguments, LET, choices by
 * constants, and quantifiers over constant sets. `formula.ts` and `temporal.ts` see what is behind them.
 */

import { behind, type Located } from "./assigned.ts";
import { aliasedCall, resolve, type Apply } from "./compile-apply.ts";
import { asSet, placed, truth } from "./compile.ts";
import { makeOperator, type Operator, type Scope } from "./scope.ts";
import type { Bound, Definition, Expression, Parameter } from "../parse/syntax.ts";
import { textAt, TlaError } from "../values/fault.ts";
import { boundOf } from "../values/lazy-set.ts";
import { Sequence } from "../values/sequence.ts";
import type { Value } from "../values/value-kinds.ts";

/** Returns the value of an expression, or undefined if it is not constant. */
export type Constants = (expression: Operator) => Value | undefined;

/** Temporal formulas that are nested more deeply are taken for a recursion without an end. */
const deepest = 400;
/** Each element of a quantifier gets a formula of its own. */
const mostElements = 100_000;

/** Makes a definition whose name is its text. */
export function anonymous(body: Expression, scope: Scope): Operator {
  const { at } = body;
  return makeOperator({ kind: "operator", name: textAt(at), parameters: [], body, local: true, at }, scope);
}

/** Returns the formula for which `node` stands, if it is an abbreviation. `depth` counts the unfoldings. */
export function unfolded(node: Expression, scope: Scope, constants: Constants, depth: number): Located | undefined {
  if (depth > deepest)
    throw new TlaError("the temporal formula is nested too deeply (an unbounded recursion?)", node.at);
  const valueOf = (test: Expression): boolean | undefined => {
    const value = constants(anonymous(test, scope));
    return value === undefined ? undefined : truth(value, test.at);
  };
  switch (node.kind) {
    case "let":
      return { node: node.body, scope: withDefinitions(node.definitions, scope) };
    case "if": {
      const isTrue = valueOf(node.test);
      return isTrue === undefined ? undefined : { node: isTrue ? node.yes : node.no, scope };
    }
    case "case": {
      const [first, ...arms] = node.arms;
      if (first === undefined) return node.other === null ? undefined : { node: node.other, scope };
      return { node: { kind: "if", test: first.test, yes: first.value, no: { ...node, arms }, at: node.at }, scope };
    }
    case "apply":
      return behind(node, scope) ?? calledBody(node, scope);
    default:
      return undefined;
  }
}

function calledBody(node: Apply, scope: Scope): Located | undefined {
  if (node.path.length === 0 && scope.lookup(node.name) === undefined) return undefined;
  const withArguments = (parameters: readonly Parameter[], body: Expression, home: Scope): Located | undefined => {
    if (parameters.length !== node.args.length) return undefined;
    const inner = home.inside();
    parameters.forEach(({ name }, index) =>
      inner.names.set(name, { kind: "alias", expression: node.args[index]!, scope }),
    );
    return { node: body, scope: inner };
  };
  const binding = resolve(node, scope);
  if (binding.kind === "operator") {
    const { definition, home } = binding.operator;
    return withArguments(definition.parameters, definition.body, home);
  }
  if (binding.kind !== "alias") return undefined;
  const { expression } = binding;
  return expression.kind === "lambda"
    ? withArguments(expression.parameters, expression.body, binding.scope)
    : aliasedCall(expression, binding.scope, node, scope);
}

/** Returns a scope for each way to bind the names. Throws if a set is not constant, or cannot be enumerated. */
export function instantiations(bounds: readonly Bound[], scope: Scope, constants: Constants): readonly Scope[] {
  return bounds.reduce<readonly Scope[]>(
    (scopes, bound) =>
      scopes.flatMap((outer) => elementsOf(bound, outer, constants).map((one) => bind(bound, one, outer))),
    [scope],
  );
}

/** Returns a scope in which the names stand for any elements of their sets. They have no value in it. */
export function anyInstantiation(bounds: readonly Bound[], scope: Scope): Scope {
  return bounds.reduce((outer, bound) => bind(bound, undefined, outer), scope);
}

function elementsOf({ set, names, tuple }: Bound, scope: Scope, constants: Constants): readonly Value[] {
  const value = constants(anonymous(set, scope));
  if (value === undefined)
    throw new TlaError(`a quantifier around a temporal formula needs a constant set, not ${textAt(set.at)}`, set.at);
  const all = asSet(value, set.at);
  if (all.finite && boundOf(all) > mostElements)
    throw new TlaError(`a quantifier around a temporal formula may have at most ${mostElements} elements`, set.at);
  const elements = placed(set.at, () => all.elements());
  if (tuple && !elements.every((one) => one instanceof Sequence && one.size === names.length))
    throw new TlaError(`a set of tuples with ${names.length} items expected`, set.at);
  return elements;
}

function bind({ names, tuple }: Bound, element: Value | undefined, scope: Scope): Scope {
  const inner = scope.inside();
  const values = tuple && element instanceof Sequence ? element.toArray() : [element];
  names.forEach((name, index) => inner.names.set(name, { kind: "constant", name, value: values[index] }));
  return inner;
}

function withDefinitions(definitions: readonly Definition[], scope: Scope): Scope {
  const inner = scope.inside();
  for (const definition of definitions)
    inner.names.set(
      definition.name ?? "",
      definition.kind === "instance"
        ? { kind: "instance", definition, scope: inner }
        : { kind: "operator", operator: makeOperator(definition, inner) },
    );
  return inner;
}
