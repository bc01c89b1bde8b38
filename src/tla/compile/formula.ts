import { behind } from "./assigned.ts";
import { textAt } from "../values/fault.ts";
import { mentions } from "./mentions.ts";
import { makeOperator, type Operator, type Scope } from "./scope.ts";
import { isTemporal, withDefinitions } from "./temporal.ts";
import type { Expression } from "../parse/syntax.ts";

/** The parts of a temporal formula that matter for safety, and the rest. */
export interface FormulaParts {
  /** Predicates on the initial state. */
  readonly initial: readonly Operator[];
  /** `[]P`: predicates on every state. */
  readonly always: readonly Operator[];
  /** `[][A]_v`: predicates on every step, which is an A step or leaves v unchanged. */
  readonly steps: readonly Operator[];
  /** The action A of each `[][A]_v`. */
  readonly actions: readonly Operator[];
  /** The other temporal formulas: liveness and fairness. */
  readonly liveness: readonly Operator[];
}

type Collected = Record<keyof FormulaParts, Operator[]>;

/** Splits a definition at its conjunctions, also behind the names of other definitions. */
export function split(operator: Operator): FormulaParts {
  const parts: Collected = { initial: [], always: [], steps: [], actions: [], liveness: [] };
  collect(operator.definition.body, operator.home, parts);
  if (parts.initial.length > 1) parts.initial = [conjunction(parts.initial, operator)];
  return parts;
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
  return named({ kind: "junction", and: true, items, at }, scope);
}

function named(body: Expression, scope: Scope): Operator {
  return makeOperator(
    { kind: "operator", name: textAt(body.at), parameters: [], body, local: true, at: body.at },
    scope,
  );
}

function collect(node: Expression, scope: Scope, parts: Collected): void {
  if (!isTemporal(node, scope)) {
    parts.initial.push(named(node, scope));
    return;
  }
  if (node.kind === "junction" && node.and) {
    for (const item of node.items) collect(item, scope, parts);
    return;
  }
  const target =
    node.kind === "let" ? { node: node.body, scope: withDefinitions(node.definitions, scope) } : behind(node, scope);
  if (target !== undefined) {
    collect(target.node, target.scope, parts);
    return;
  }
  const body = node.kind === "temporal" && node.operator === "[]" ? node.args[0] : undefined;
  if (body === undefined || isTemporal(body, scope)) {
    parts.liveness.push(named(node, scope));
    return;
  }
  collectAlways(body, scope, parts);
}

function collectAlways(body: Expression, scope: Scope, parts: Collected): void {
  const target = behind(body, scope);
  if (body.kind === "step" && body.stutter) {
    parts.steps.push(named(body, scope));
    parts.actions.push(named(body.action, scope));
  } else if (target !== undefined) {
    collectAlways(target.node, target.scope, parts);
  } else if (mentions(body, scope, "next")) {
    parts.steps.push(named(body, scope));
  } else {
    parts.always.push(named(body, scope));
  }
}

/** Returns the conjuncts of A if the operator is `[A]_v`, also behind names. If all of them are true, so is `[A]_v`. */
export function conjunctsOfStep(operator: Operator): readonly Operator[] {
  const { body } = operator.definition;
  return conjunctsBehind(body, operator.home);
}

function conjunctsBehind(node: Expression, scope: Scope): readonly Operator[] {
  const target = behind(node, scope);
  if (target !== undefined) return conjunctsBehind(target.node, target.scope);
  return node.kind === "step" && node.stutter ? conjuncts(node.action, scope) : [];
}

function conjuncts(node: Expression, scope: Scope): readonly Operator[] {
  if (node.kind === "junction" && node.and) return node.items.flatMap((item) => conjuncts(item, scope));
  const target = behind(node, scope);
  return target === undefined ? [named(node, scope)] : conjuncts(target.node, target.scope);
}
