import { behind, type Located } from "./assigned.ts";
import { isLiveness } from "./temporal-logic.ts";
import { mentions } from "./mentions.ts";
import type { Operator, Scope } from "./scope.ts";
import { formOf, isTemporal } from "./temporal.ts";
import { anonymous, type Constants, instantiations, unfolded } from "./unfolding.ts";
import type { Expression } from "../parse/syntax.ts";
import { argumentsOf, nameOf } from "../parse/walk.ts";

/** The conjuncts of a temporal formula, by their kind. */
export interface FormulaParts {
  /** Predicates on the initial state. */
  readonly initial: readonly Operator[];
  /** `[]P`: predicates on every state. */
  readonly always: readonly Operator[];
  /** `[][A]_v`: predicates on every step, which is an A step or leaves v unchanged. */
  readonly steps: readonly Operator[];
  /** The action A of each `[][A]_v`. */
  readonly actions: readonly Operator[];
  /** Fairness, and other formulas whose form shows that no finite behaviour can violate them. */
  readonly liveness: readonly Operator[];
  /** All other formulas, such as `[](P => []Q)`. They may say anything, and may be impossible to check. */
  readonly others: readonly Operator[];
}

type Collected = Record<keyof FormulaParts, Operator[]>;

/**
 * Splits a definition at its conjunctions, also behind names, operators with arguments, instances, and quantifiers over
 * constants. A conjunct gets a kind only if it has the form of that kind.
 */
export function split(operator: Operator, constants: Constants): FormulaParts {
  const parts: Collected = { initial: [], always: [], steps: [], actions: [], liveness: [], others: [] };
  const collect = (node: Expression, scope: Scope, depth: number): void => {
    if (!isTemporal(node, scope)) return void parts.initial.push(anonymous(node, scope));
    // A conjunction and a name are opened first, so that a report can quote each fairness condition.
    const isOpenedFirst = (node.kind === "junction" && node.and) || behind(node, scope) !== undefined;
    const form = isOpenedFirst ? undefined : formOf(node, scope);
    if (form !== undefined && isLiveness(form)) return void parts.liveness.push(anonymous(node, scope));
    const inner = conjunctsOf(node, scope, constants, depth);
    if (inner !== undefined) return inner.forEach((one) => collect(one.node, one.scope, depth + 1));
    const body = node.kind === "temporal" && node.operator === "[]" ? node.args[0] : undefined;
    if (body === undefined || isTemporal(body, scope)) parts.others.push(anonymous(node, scope));
    else collectAlways(body, scope, parts);
  };
  collect(operator.definition.body, operator.home, 0);
  if (parts.initial.length > 1) parts.initial = [conjunction(parts.initial, operator)];
  return parts;
}

/** Returns formulas whose conjunction is `node`, or undefined if it cannot be taken apart. */
function conjunctsOf(node: Expression, scope: Scope, constants: Constants, depth: number): Located[] | undefined {
  if (node.kind === "junction" && node.and) return node.items.map((item) => ({ node: item, scope }));
  if (node.kind === "quantifier" && node.every)
    return instantiations(node.bounds, scope, constants).map((inner) => ({ node: node.body, scope: inner }));
  const [condition, consequence] = argumentsOf(node, "=>");
  if (condition !== undefined && consequence !== undefined) {
    const value = constants(anonymous(condition, scope));
    return typeof value !== "boolean" ? undefined : value ? [{ node: consequence, scope }] : [];
  }
  const target = unfolded(node, scope, constants, depth);
  return target && [target];
}

/** Combines several predicates, which may come from different modules, into one. */
function conjunction(operators: readonly Operator[], from: Operator): Operator {
  const scope = from.home.inside();
  const { at } = from.definition;
  const items = operators.map((operator, index): Expression => {
    const name = ` part ${index}`;
    scope.names.set(name, { kind: "operator", operator });
    return { kind: "apply", path: [], name, args: [], at: operator.definition.at };
  });
  return anonymous({ kind: "junction", and: true, items, at }, scope);
}

function collectAlways(body: Expression, scope: Scope, parts: Collected): void {
  const target = behind(body, scope);
  if (body.kind === "step" && body.stutter) {
    parts.steps.push(anonymous(body, scope));
    parts.actions.push(argumentBehind(body.action, scope));
  } else if (target !== undefined) {
    collectAlways(target.node, target.scope, parts);
  } else if (mentions(body, scope, "next")) {
    parts.steps.push(anonymous(body, scope));
  } else {
    parts.always.push(anonymous(body, scope));
  }
}

/** Follows parameters to their argument, so that a line can name the actions in it. */
function argumentBehind(node: Expression, scope: Scope): Operator {
  const target = scope.lookup(nameOf(node) ?? "")?.kind === "alias" ? behind(node, scope) : undefined;
  return target === undefined ? anonymous(node, scope) : argumentBehind(target.node, target.scope);
}

/** Returns the conjuncts of A if the operator is `[A]_v`, also behind names. If all of them are true, so is `[A]_v`. */
export function conjunctsOfStep(operator: Operator): readonly Operator[] {
  const { body } = operator.definition;
  return conjunctsBehind(body, operator.home);
}

function conjunctsBehind(node: Expression, scope: Scope): readonly Operator[] {
  const target = behind(node, scope);
  if (target !== undefined) return conjunctsBehind(target.node, target.scope);
  return node.kind === "step" && node.stutter ? conjunctsOfAction(node.action, scope) : [];
}

function conjunctsOfAction(node: Expression, scope: Scope): readonly Operator[] {
  if (node.kind === "junction" && node.and) return node.items.flatMap((item) => conjunctsOfAction(item, scope));
  const target = behind(node, scope);
  return target === undefined ? [anonymous(node, scope)] : conjunctsOfAction(target.node, target.scope);
}
