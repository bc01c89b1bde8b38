import { behind } from "./assigned.ts";
import { resolve, type Apply } from "./compile-apply.ts";
import { operatorCode } from "./compile-operator.ts";
import { makeOperator, type Operator, type Scope } from "./scope.ts";
import { SetValue, type Value } from "../values/value-kinds.ts";
import type { Expression } from "../parse/syntax.ts";
import { visitParts } from "../parse/walk.ts";

type Quantifier = Extract<Expression, { kind: "quantifier" }>;

/**
 * A predicate `\A x \in S : P` or `\A x, y \in S : P` with a constant S. It is true if P is true for every element, or
 * for every pair. If P uses a variable only as `v[x]`, `v[y]`, `v'[x]` or `v'[y]`, changes of v at other elements do
 * not affect P for x and y.
 */
export interface Pointwise {
  readonly elements: readonly Value[];
  /** The number of bound names: 1 or 2. */
  readonly names: number;
  /** Variables that P reads only at the bound elements. */
  readonly at: ReadonlySet<string>;
  /** All other variables that P reads. */
  readonly whole: ReadonlySet<string>;
  /** Whether P uses the bound names only to index the variables in `at`, and reads no other variable. */
  readonly readsOnlyImages: boolean;
  /** P, with the bound names as parameters. */
  readonly operator: Operator;
}

/** Analyses an operator without arguments. Returns undefined if it has another form. */
export function pointwise(operator: Operator): Pointwise | undefined {
  return pointwiseIn(operator.definition.body, operator.home);
}

function pointwiseIn(body: Expression, home: Scope): Pointwise | undefined {
  const target = behind(body, home);
  if (target !== undefined) return pointwiseIn(target.node, target.scope);
  if (body.kind !== "quantifier" || !body.every) return undefined;
  const names = body.bounds.flatMap((bound) => bound.names);
  const elements = constantSet(body, home);
  if (elements === undefined || names.length > 2) return undefined;
  const reads = new Reads(names);
  reads.note(body.body, home, new Set());
  if (!reads.known) return undefined;
  for (const name of reads.whole) reads.at.delete(name);
  return {
    elements,
    names: names.length,
    at: reads.at,
    whole: reads.whole,
    readsOnlyImages: !reads.usesName && reads.whole.size === 0,
    operator: operatorOf(body.body, names, home),
  };
}

/** Returns the elements of S if all bounds use the same constant set. */
function constantSet({ bounds }: Quantifier, scope: Scope): readonly Value[] | undefined {
  let found: Value | undefined;
  for (const { set, tuple } of bounds) {
    if (tuple || set.kind !== "apply" || set.path.length > 0) return undefined;
    const binding = scope.lookup(set.name);
    if (binding?.kind !== "constant" || (found !== undefined && found !== binding.value)) return undefined;
    found = binding.value;
  }
  return found instanceof SetValue && found.finite ? found.elements() : undefined;
}

function operatorOf(body: Expression, names: readonly string[], home: Scope): Operator {
  const parameters = names.map((name) => ({ name, arity: 0 }));
  return makeOperator({ kind: "operator", name: "LAMBDA", parameters, body, local: true, at: body.at }, home);
}

/** Collects which variables an expression reads, and how. */
class Reads {
  readonly at = new Set<string>();
  readonly whole = new Set<string>();
  /** False if the expression has a part that this analysis does not support. */
  known = true;
  /** Whether a bound name occurs other than as the index of a variable. */
  usesName = false;
  readonly #names: readonly string[];

  constructor(names: readonly string[]) {
    this.#names = names;
  }

  note(node: Expression, scope: Scope, hidden: ReadonlySet<string>): void {
    const variable = this.#variableAtName(node, scope, hidden);
    if (variable !== undefined) {
      this.at.add(variable);
      return;
    }
    switch (node.kind) {
      case "prime":
        if (variableOf(node.body, scope, hidden) === undefined) this.known = false;
        break;
      case "apply":
        if (this.#names.includes(node.name)) this.usesName = true;
        else if (!hidden.has(node.name)) this.#noteName(node, scope);
        break;
      case "let":
        if (node.definitions.some(({ kind }) => kind === "instance")) this.known = false;
        break;
      case "unchanged":
      case "enabled":
      case "temporal":
      case "step":
      case "fairness":
      case "lambda":
      case "unsupported":
        this.known = false;
        return;
      default:
    }
    visitParts(node, (part, bound) => {
      if (bound.some((name) => this.#names.includes(name))) this.known = false;
      this.note(part, scope, bound.length === 0 ? hidden : new Set([...hidden, ...bound]));
    });
  }

  /** Returns the variable v if `node` is `v[x]` or `v'[x]`, where x is one of the names. */
  #variableAtName(node: Expression, scope: Scope, hidden: ReadonlySet<string>): string | undefined {
    if (node.kind !== "call" || node.args.length !== 1) return undefined;
    const [key] = node.args;
    if (key?.kind !== "apply" || key.path.length > 0 || key.args.length > 0 || !this.#names.includes(key.name))
      return undefined;
    return variableOf(node.fn.kind === "prime" ? node.fn.body : node.fn, scope, hidden);
  }

  #noteName(node: Apply, scope: Scope): void {
    if (node.path.length > 0) {
      this.known = false;
      return;
    }
    // Operators of the language itself have no binding.
    if (scope.lookup(node.name) === undefined) return;
    const binding = resolve(node, scope);
    if (binding.kind === "variable") this.whole.add(binding.name);
    else if (binding.kind === "operator") for (const name of variablesOf(binding.operator)) this.whole.add(name);
    else if (binding.kind !== "constant" && binding.kind !== "builtin") this.known = false;
  }
}

function variableOf(node: Expression, scope: Scope, hidden: ReadonlySet<string>): string | undefined {
  if (node.kind !== "apply" || node.path.length > 0 || node.args.length > 0 || hidden.has(node.name)) return undefined;
  const binding = scope.lookup(node.name);
  return binding?.kind === "variable" ? binding.name : undefined;
}

/** Returns the variables that the operator reads, directly or through other operators. */
function variablesOf(operator: Operator): ReadonlySet<string> {
  operatorCode(operator);
  const seen = new Set<Operator>([operator]);
  for (const one of seen) for (const other of one.dependencies.operators) seen.add(other);
  return new Set([...seen].flatMap(({ dependencies }) => [...dependencies.variables]));
}
