import { resolve } from "./compile-apply.ts";
import { mentions } from "./mentions.ts";
import type { Binding, Operator, Scope } from "./scope.ts";
import type { Bound, Expression } from "../parse/syntax.ts";
import { visitPartsIn } from "./surroundings.ts";
import { anonymous, anyInstantiation, type Constants, instantiations, unfolded } from "./unfolding.ts";
import { textAt, TlaError } from "../values/fault.ts";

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
  readonly constants: Constants;
}

interface Conversion extends TemporalContext {
  instantiations(bounds: readonly Bound[], scope: Scope): readonly Scope[];
}

type Kind<K extends Expression["kind"]> = Extract<Expression, { kind: K }>;

/** Whether `node` has a temporal operator, directly or through definitions. */
export function isTemporal(
  node: Expression,
  scope: Scope,
  hidden: ReadonlySet<string> = new Set(),
  seen = new Set<Expression>(),
): boolean {
  if (node.kind === "temporal" || node.kind === "fairness") return true;
  if (node.kind === "unbounded" && /^\\(AA|EE)$/.test(node.quantifier)) return true;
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

/** Converts a definition. Throws for whatever is not known to be a temporal formula that can be checked. */
export function temporal({ definition, home }: Operator, context: TemporalContext): Temporal {
  const conversion: Conversion = {
    ...context,
    instantiations: (bounds, scope) => instantiations(bounds, scope, context.constants),
  };
  return converted(definition.body, home, true, conversion, 0);
}

/**
 * Converts only the operators of a formula, and evaluates nothing: each quantifier has one element, and the predicates
 * have no names. So the sets may be infinite. Returns undefined if the form alone does not say what the formula is.
 */
export function formOf(node: Expression, scope: Scope): Temporal | undefined {
  const conversion: Conversion = {
    register: () => "",
    constants: () => undefined,
    instantiations: (bounds, outer) => [anyInstantiation(bounds, outer)],
  };
  try {
    return converted(node, scope, true, conversion, 0);
  } catch (error) {
    if (error instanceof TlaError) return undefined;
    throw error;
  }
}

/** Converts `node`, or its negation if `positive` is false. */
function converted(node: Expression, scope: Scope, positive: boolean, context: Conversion, depth: number): Temporal {
  if (!isTemporal(node, scope)) {
    const name = context.register(anonymous(node, scope));
    return { kind: "predicate", name, negated: !positive, ofStep: mentions(node, scope, "next") };
  }
  const part: Part = (inner, sign = positive, at = scope) => converted(inner, at, sign, context, depth + 1);
  const target = unfolded(node, scope, context.constants, depth);
  if (target !== undefined) return part(target.node, positive, target.scope);
  switch (node.kind) {
    case "junction":
      return { kind: node.and === positive ? "and" : "or", parts: node.items.map((item) => part(item)) };
    case "temporal":
      return ofOperator(node, part, positive);
    case "fairness":
      return fairness(node, part, positive);
    case "apply":
      return ofConnective(node, part, positive);
    case "quantifier": {
      const parts = context.instantiations(node.bounds, scope).map((at) => part(node.body, positive, at));
      return { kind: node.every === positive ? "and" : "or", parts };
    }
    case "if":
      return junction("and", [
        junction("or", [part(node.test, false), part(node.yes)]),
        junction("or", [part(node.test, true), part(node.no)]),
      ]);
    default:
      throw uncheckable(node);
  }
}

function uncheckable({ at }: Expression): TlaError {
  return new TlaError(`the temporal formula ${textAt(at)} cannot be checked`, at);
}

function junction(kind: "and" | "or", parts: readonly Temporal[]): Temporal {
  return { kind, parts };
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

function ofConnective(node: Kind<"apply">, part: Part, positive: boolean): Temporal {
  const [left, right] = node.args;
  if (node.path.length > 0 || left === undefined) throw uncheckable(node);
  if (node.name === "~") return part(left, !positive);
  if (right === undefined) throw uncheckable(node);
  switch (node.name) {
    case "/\\":
    case "\\/":
      return junction((node.name === "/\\") === positive ? "and" : "or", [part(left), part(right)]);
    case "=>":
      return junction(positive ? "or" : "and", [part(left, !positive), part(right)]);
    case "\\equiv": {
      const same = junction("and", [part(left, true), part(right, positive)]);
      return junction("or", [same, junction("and", [part(left, false), part(right, !positive)])]);
    }
    default:
      throw uncheckable(node);
  }
}
