/** Generates code for expressions. The interpreter evaluates the kinds that are rare in specifications of traces. */

import { binaries, unaries } from "../compile/compile-language.ts";
import { mentions } from "../compile/mentions.ts";
import { commonSubject } from "../compile/compile-switch.ts";
import type { ExceptUpdate, Expression } from "../parse/syntax.ts";
import { argumentsOf } from "../parse/walk.ts";
import { FiniteSet } from "../values/finite-set.ts";
import { interned } from "../values/hashing.ts";
import { fieldNumber, mostFields, recordShape } from "../values/mapping.ts";
import { Sequence } from "../values/sequence.ts";
import { setOf } from "../values/set-algebra.ts";
import type { Value } from "../values/value-kinds.ts";
import { binderValue, quantifierTest, subsetTest, unionValue } from "./binders.ts";
import type { Context } from "./context.ts";
import { interpreted } from "./interpreted.ts";
import { areInOrder, nameValue, withDefinitions } from "./names.ts";
import * as runtime from "./runtime.ts";

type Kind<K extends Expression["kind"]> = Extract<Expression, { kind: K }>;

export function valueOf(node: Expression, context: Context): string {
  return booleanOf(node, context) ?? otherValue(node, context);
}

export function testOf(node: Expression, context: Context): string {
  return booleanOf(node, context) ?? context.source.call(runtime.truth, otherValue(node, context));
}

/** Returns undefined unless `node` is a boolean by its form. */
function booleanOf(node: Expression, context: Context): string | undefined {
  if (node.kind === "junction") return `(${node.items.map((item) => context.test(item)).join(node.and ? "&&" : "||")})`;
  if (node.kind === "quantifier") return quantifierTest(node, context);
  if (node.kind !== "apply" || node.path.length > 0) return undefined;
  const [left, right] = node.args;
  if (left === undefined || node.args.length > 2) return undefined;
  if (right === undefined) return node.name === "~" ? `(!${context.test(left)})` : undefined;
  switch (node.name) {
    case "=":
      return equality(left, right, context);
    case "#":
      return `(!${equality(left, right, context)})`;
    case "\\in":
      return membership(context.value(left), left, right, context);
    case "\\notin":
      return `(!${membership(context.value(left), left, right, context)})`;
    case "\\subseteq":
      return subsetTest(left, right, context);
    case "=>":
      return `(!${context.test(left)}||${context.test(right)})`;
    case "/\\":
    case "\\/":
      return context.test({ kind: "junction", and: node.name === "/\\", items: node.args, at: node.at });
    default:
      return undefined;
  }
}

const textOf = (node: Expression): string | undefined =>
  node.kind === "literal" && typeof node.value === "string" ? node.value : undefined;

function equality(left: Expression, right: Expression, context: Context): string {
  const test = textOf(right) === undefined ? runtime.isEqual : runtime.isText;
  return context.source.call(test, context.value(left), context.value(right));
}

/** `element` is the code for `left`. The usual sets are not built. */
function membership(element: string, left: Expression, right: Expression, context: Context): string {
  const { source } = context;
  const [f] = argumentsOf(right, "DOMAIN");
  const name = textOf(left);
  if (f !== undefined && name !== undefined)
    return source.call(runtime.hasField, context.value(f), fieldNumber(name), element);
  if (f !== undefined) return source.call(runtime.isKey, element, context.value(f));
  const range = context.argumentsOfBuiltin(right, "..");
  if (range.length === 2) return source.call(runtime.isBetween, element, ...range.map((end) => context.value(end)));
  const sets = argumentsOf(right, "\\");
  if (sets.length === 2) return source.call(runtime.isInDifference, element, ...sets.map((set) => context.value(set)));
  const isNamedOrListed = context.meaningOf(right)?.kind === "global" || right.kind === "set";
  if (isNamedOrListed && context.localsIn(right).length === 0 && !mentions(right, context.scope, "state"))
    return `(${source.kept()}??=new ${source.constant(runtime.Members)}(${context.value(right)})).has(${element})`;
  return source.call(runtime.isIn, element, context.value(right));
}

function otherValue(node: Expression, context: Context): string {
  const { source } = context;
  switch (node.kind) {
    case "literal":
      return `(${JSON.stringify(node.value)})`;
    case "apply":
      return languageValue(node, context) ?? nameValue(node, context);
    case "field":
      return source.call(runtime.field, context.value(node.record), fieldNumber(node.name), JSON.stringify(node.name));
    case "call": {
      const key = node.args.length === 1 ? context.value(node.args[0]!) : tuple(node.args, context);
      return source.call(runtime.image, context.value(node.fn), key);
    }
    case "if":
      return `(${context.test(node.test)}?${context.value(node.yes)}:${context.value(node.no)})`;
    case "case":
      return cases(node, context, (arm) => context.value(arm));
    case "let":
      if (!areInOrder(node.definitions)) return interpreted(node, context);
      return withDefinitions(node.definitions, node, "value", context, (inner) => inner.value(node.body));
    case "prime": {
      const index = context.variableOf(node.body);
      return index === undefined
        ? interpreted(node, context)
        : `(${context.registers}.next[${index}]??${context.unsupported})`;
    }
    case "tuple":
      return tuple(node.items, context);
    case "set":
      return set(node, context);
    case "record":
      return record(node, context);
    case "except":
      return node.updates.reduce((f, update) => updated(f, update, 0, context), context.value(node.fn));
    default:
      return binderValue(node, context) ?? interpreted(node, context);
  }
}

function languageValue(node: Kind<"apply">, context: Context): string | undefined {
  const { name, args, path, at } = node;
  const table = args.length === 1 ? unaries : args.length === 2 ? binaries : {};
  if (path.length > 0 || !Object.hasOwn(table, name)) return undefined;
  const operation = (...operands: readonly string[]): string =>
    context.source.call(table[name]!, ...operands, context.source.constant(at));
  if (name === "UNION") return unionValue(args[0]!, context, operation);
  return operation(...args.map((arg) => context.value(arg)));
}

/** Returns code for a CASE. `arm` returns the code for one of its arms. */
export function cases(node: Kind<"case">, context: Context, arm: (node: Expression) => string): string {
  const { source } = context;
  const common = commonSubject(node);
  const number = source.variable();
  const arms = node.arms.map(
    ({ test, value }, index) => `${common === undefined ? context.test(test) : `${number}===${index}`}?${arm(value)}:`,
  );
  const all = `${arms.join("")}${node.other === null ? context.unsupported : arm(node.other)}`;
  if (common === undefined) return `(${all})`;
  const found = source.call(runtime.armOf, source.constant(common.numbers), context.value(common.subject));
  return `(${number}=${found},${all})`;
}

const listOf = (items: readonly Expression[], context: Context): string =>
  `[${items.map((item) => context.value(item)).join(",")}]`;

function tuple(items: readonly Expression[], context: Context): string {
  const { source } = context;
  return items.length === 0 ? source.constant(Sequence.empty) : source.call(Sequence.of, listOf(items, context));
}

function set({ items }: Kind<"set">, context: Context): string {
  const { source } = context;
  const literals = items.flatMap((item): Value[] =>
    item.kind !== "literal" ? [] : [typeof item.value === "string" ? interned(item.value) : item.value],
  );
  if (literals.length === items.length) return source.constant(FiniteSet.of(literals));
  if (items.length === 1) return source.call(runtime.singleton, context.value(items[0]!));
  return source.call(setOf, listOf(items, context));
}

function record(node: Kind<"record">, context: Context): string {
  if (node.fields.length > mostFields) return interpreted(node, context);
  const fields = node.fields.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const records = new runtime.Records(recordShape(fields.map(({ name }) => name)));
  const values = fields.map(({ value }) => value);
  return `${context.source.constant(records)}.of(${listOf(values, context)})`;
}

/** Returns `target` after one update of an EXCEPT, from the index at `depth` on. */
function updated(target: string, update: ExceptUpdate, depth: number, context: Context): string {
  const { source } = context;
  const index = update.path[depth];
  if (index === undefined) return context.with("@", { kind: "value", text: target }).value(update.value);
  const f = source.variable();
  const key = source.variable();
  const old = source.variable();
  const changed = source.call(runtime.replaced, f, key, old, updated(old, update, depth + 1, context));
  const before = `${f}=${source.call(runtime.asFunction, target)},${key}=${context.value(index)}`;
  return `(${before},(${old}=${f}.get(${key}))===undefined?${f}:${changed})`;
}
