import { resolve } from "./compile-apply.ts";
import { behind } from "./assigned.ts";
import { mentions } from "./mentions.ts";
import { makeOperator, type Binding, type Operator, type Scope } from "./scope.ts";
import type { Definition, Expression } from "../parse/syntax.ts";
import { visitPartsIn } from "./surroundings.ts";
import { textAt, TlaError } from "../values/fault.ts";
import { Sequence } from "../values/sequence.ts";
import { SetValue, type Value } from "../values/value-kinds.ts";

/** A temporal formula in which only predicates are negated. */
export type Temporal =
  | {
      readonly kind: "predicate";
      /** The name under which the predicate is registered. */
      readonly name: string;
      readonly negated: boolean;
      /** Whether it is about a step, not only about its first state. */
      readonly ofStep: boolean;
    }
  | { readonly kind: "and" | "or"; readonly parts: readonly Temporal[] }
  | { readonly kind: "always" | "eventually"; readonly body: Temporal };

/** What the conversion of a formula needs from the specification. */
export interface TemporalContext {
  /** Registers a predicate. Returns its name. */
  register(predicate: Operator): string;
  /** Evaluates an expression without variables. */
  constant(expression: Operator): Value;
}

type Kind<K extends Expression["kind"]> = Extract<Expression, { kind: K }>;

/** Whether `node` has a temporal operator, directly or through definitions. */
export function isTemporal(
  node: Expression,
  scope: Scope,
  hidden: ReadonlySet<string> = new Set(),
  seen = new Set<Expression>(),
): boolean {
  if (node.kind === "temporal" || node.kind === "fairness" || node.kind === "unbounded") return true;
  if (node.kind === "apply") {
    const name = node.path[0]?.name ?? node.name;
    const isKnown = !hidden.has(name) && scope.lookup(name) !== undefined;
    if (isKnown && standsForTemporal(resolve(node, scope), seen)) return true;
  }
  let found = false;
  visitPartsIn(node, scope, hidden, (part, inner, names) => {
    found ||= isTemporal(part, inner, names, seen);
  });
  return found;
}

function standsForTemporal(binding: Binding, seen: Set<Expression>): boolean {
  if (binding.kind === "alias") return isTemporal(binding.expression, binding.scope, new Set(), seen);
  if (binding.kind !== "operator") return false;
  const { definition, home } = binding.operator;
  if (seen.has(definition.body)) return false;
  seen.add(definition.body);
  return isTemporal(definition.body, home, new Set(definition.parameters.map(({ name }) => name)), seen);
}

/** Converts `node`, or its negation if `positive` is false. Throws for operators that cannot be checked. */
export function temporal(node: Expression, scope: Scope, positive: boolean, context: TemporalContext): Temporal {
  if (!isTemporal(node, scope)) return predicate(node, scope, positive, context);
  const part = (inner: Expression, sign = positive, at = scope): Temporal => temporal(inner, at, sign, context);
  switch (node.kind) {
    case "junction":
      return { kind: node.and === positive ? "and" : "or", parts: node.items.map((item) => part(item)) };
    case "temporal":
      return ofOperator(node, part, positive);
    case "fairness":
      return fairness(node, part, positive);
    case "apply":
      return ofName(node, scope, positive, context);
    case "quantifier": {
      const scopes = node.bounds.reduce<Scope[]>(
        (all, bound) => all.flatMap((at) => bindings(bound, at, context)),
        [scope],
      );
      return { kind: node.every === positive ? "and" : "or", parts: scopes.map((at) => part(node.body, positive, at)) };
    }
    case "if": {
      const yes = junction("and", [part(node.test, true), part(node.yes)]);
      return junction("or", [yes, junction("and", [part(node.test, false), part(node.no)])]);
    }
    case "let":
      return part(node.body, positive, withDefinitions(node.definitions, scope));
    default:
      throw new TlaError(`the temporal formula ${textAt(node.at)} cannot be checked`, node.at);
  }
}

function junction(kind: "and" | "or", parts: readonly Temporal[]): Temporal {
  return { kind, parts };
}

function predicate(node: Expression, scope: Scope, positive: boolean, context: TemporalContext): Temporal {
  const { at } = node;
  const operator = makeOperator(
    { kind: "operator", name: textAt(at), parameters: [], body: node, local: true, at },
    scope,
  );
  return {
    kind: "predicate",
    name: context.register(operator),
    negated: !positive,
    ofStep: mentions(node, scope, "next"),
  };
}

type Part = (inner: Expression, sign?: boolean, at?: Scope) => Temporal;

function ofOperator({ operator, args, at }: Kind<"temporal">, part: Part, positive: boolean): Temporal {
  const [first, second] = args;
  if (first !== undefined && (operator === "[]" || operator === "<>"))
    return { kind: (operator === "[]") === positive ? "always" : "eventually", body: part(first) };
  if (first === undefined || second === undefined || operator !== "~>")
    throw new TlaError(`the temporal operator ${operator} cannot be checked`, at);
  // `P ~> Q` is `[](P => <>Q)`.
  const later: Temporal = { kind: positive ? "eventually" : "always", body: part(second) };
  const body = junction(positive ? "or" : "and", [part(first, !positive), later]);
  return { kind: positive ? "always" : "eventually", body };
}

/** `WF_v(A)` is `[]<>(~ENABLED <<A>>_v \/ <<A>>_v)`, and `SF_v(A)` is `<>[]~ENABLED <<A>>_v \/ []<><<A>>_v`. */
function fairness({ strong, action, subscript, at }: Kind<"fairness">, part: Part, positive: boolean): Temporal {
  const step: Expression = { kind: "step", stutter: false, action, subscript, at };
  const disabled = part({ kind: "enabled", body: step, at }, !positive);
  const taken = part(step);
  const [outer, inner] = positive ? (["always", "eventually"] as const) : (["eventually", "always"] as const);
  const kind = positive ? "or" : "and";
  if (!strong) return { kind: outer, body: { kind: inner, body: junction(kind, [disabled, taken]) } };
  return junction(kind, [
    { kind: inner, body: { kind: outer, body: disabled } },
    { kind: outer, body: { kind: inner, body: taken } },
  ]);
}

function ofName(node: Kind<"apply">, scope: Scope, positive: boolean, context: TemporalContext): Temporal {
  const part = (inner: Expression, sign = positive): Temporal => temporal(inner, scope, sign, context);
  const [left, right] = node.args;
  if (node.path.length === 0 && left !== undefined) {
    if (node.name === "~") return part(left, !positive);
    if (node.name === "=>" && right !== undefined)
      return junction(positive ? "or" : "and", [part(left, !positive), part(right)]);
    if (node.name === "\\equiv" && right !== undefined) {
      const same = junction("and", [part(left, true), part(right, positive)]);
      return junction("or", [same, junction("and", [part(left, false), part(right, !positive)])]);
    }
  }
  const target = behind(node, scope);
  if (target !== undefined) return temporal(target.node, target.scope, positive, context);
  const binding = node.path.length > 0 || scope.lookup(node.name) !== undefined ? resolve(node, scope) : undefined;
  if (binding?.kind !== "operator" || binding.operator.definition.parameters.length !== node.args.length)
    throw new TlaError(`the temporal formula ${textAt(node.at)} cannot be checked`, node.at);
  const { definition, home } = binding.operator;
  const inner = home.inside();
  definition.parameters.forEach(({ name }, index) =>
    inner.names.set(name, { kind: "alias", expression: node.args[index]!, scope }),
  );
  return temporal(definition.body, inner, positive, context);
}

/** Returns a scope for each element of the set of `bound`. */
function bindings(bound: Kind<"quantifier">["bounds"][number], scope: Scope, context: TemporalContext): Scope[] {
  const { at } = bound.set;
  const set = context.constant(
    makeOperator({ kind: "operator", name: textAt(at), parameters: [], body: bound.set, local: true, at }, scope),
  );
  if (!(set instanceof SetValue)) throw new TlaError("a set expected", at);
  return set.elements().map((element) => {
    const inner = scope.inside();
    const values = bound.tuple && element instanceof Sequence ? element.toArray() : [element];
    bound.names.forEach((name, index) => inner.names.set(name, { kind: "constant", name, value: values[index] }));
    return inner;
  });
}

/** Returns the scope inside a LET around a temporal formula. */
export function withDefinitions(definitions: readonly Definition[], scope: Scope): Scope {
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
