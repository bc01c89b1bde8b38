/** Generates code for names: their definitions, their uses, and the arguments of operators. */

import { mentions } from "../compile/mentions.ts";
import type { Builtin, Operator } from "../compile/scope.ts";
import type { Definition, Expression, OperatorDefinition, Parameter } from "../parse/syntax.ts";
import { type Context, type Local, namesIn, type Use } from "./context.ts";
import { interpreted, passedOn, valueOfDefined } from "./interpreted.ts";
import { neededBy, neededIn } from "./needed.ts";
import { length } from "./runtime.ts";

type Kind<K extends Expression["kind"]> = Extract<Expression, { kind: K }>;

/** Returns a function with these parameters. Callers must pass values for those that are `evaluated`. */
export function functionWith(
  parameters: readonly Parameter[],
  context: Context,
  body: (inner: Context) => string,
  evaluated: ReadonlySet<string> = new Set(),
): string {
  return context.source.arrow(parameters.length, (...texts) => {
    let inner = context;
    for (const [index, { name, arity }] of parameters.entries()) {
      const text = texts[index]!;
      inner = inner.with(
        name,
        arity === 0
          ? { kind: evaluated.has(name) ? "value" : "parameter", text }
          : { kind: "operator", text, arity, isOfStep: false },
      );
    }
    return body(inner);
  });
}

/** Returns code for a name with its arguments. */
export function nameValue(node: Kind<"apply">, context: Context): string {
  const meaning = context.meaningOf(node);
  switch (meaning?.kind) {
    case "value":
      return meaning.text;
    case "parameter":
      return `(typeof ${meaning.text}==="function"?${meaning.text}=${meaning.text}():${meaning.text})`;
    case "defined":
      return valueOfDefined(meaning);
    case "variable":
      return variableValue(meaning.index, context);
    case "constant":
      return meaning.value === undefined ? context.unsupported : context.source.constant(meaning.value);
    case "operator":
      return `${meaning.text}(${argumentsFor(meaning.defined?.definition.parameters ?? [], node, context)})`;
    case "builtin":
      return builtinValue(meaning.builtin, node, context);
    case "global":
      return node.args.length === 0
        ? keptValue(meaning.operator, node, context)
        : call(meaning.operator, "value", node, context);
    default:
      return interpreted(node, context);
  }
}

function variableValue(index: number, { generator: { readFlags }, registers, source }: Context): string {
  const value = `${registers}.now[${index}]`;
  return readFlags === undefined ? value : `(${source.constant(readFlags)}[${index}]=1,${value})`;
}

function builtinValue({ name, parameters, apply }: Builtin, { args }: Kind<"apply">, context: Context): string {
  const { source } = context;
  const texts = args.map((arg, index) =>
    parameters[index] === 0 ? context.value(arg) : operatorArgument(arg, parameters[index]!, context),
  );
  return name === "Len" ? source.call(length, ...texts, source.constant(apply)) : source.call(apply, ...texts);
}

/** Returns a call of an operator of a module. Its code is generated when it is first called. */
export function call(operator: Operator, use: Use, node: Kind<"apply">, context: Context): string {
  const { source, generator } = context;
  const linked = `(${source.kept()}??=${source.call(() => generator.link(operator, use))})`;
  return `${linked}(${argumentsFor(operator.definition.parameters, node, context, neededBy(operator, use))})`;
}

/** A definition without parameters is evaluated once, or once for each state if it reads variables. */
function keptValue(operator: Operator, node: Kind<"apply">, context: Context): string {
  const { source, scope, registers } = context;
  const value = call(operator, "value", node, context);
  if (context.isOfStep(node)) return value;
  const kept = source.kept();
  if (!mentions(node, scope, "state")) return `(${kept}??=${value})`;
  const state = source.kept();
  const anew = `(${kept}=${value},${state}=${registers}.now,${kept})`;
  return `(${state}===${registers}.now?(${registers}.reads++,${kept}):${anew})`;
}

function argumentsFor(
  parameters: readonly Parameter[],
  { args }: Kind<"apply">,
  context: Context,
  needed?: ReadonlySet<string>,
): string {
  const texts = args.map((arg, index) => {
    const { name = "", arity = 0 } = parameters[index] ?? {};
    if (arity > 0) return operatorArgument(arg, arity, context);
    return needed?.has(name) === true ? context.value(arg) : argument(arg, context);
  });
  return texts.join(",");
}

/** The operator may not need its argument, so only a cheap one is evaluated before the call. */
function argument(node: Expression, context: Context): string {
  const meaning = context.meaningOf(node);
  if (meaning?.kind === "parameter") return meaning.text;
  if (meaning?.kind === "defined" && !isCheap(meaning.node, meaning.context)) return passedOn(meaning, context);
  if (isCheap(node, context)) return context.value(node);
  const cache = context.source.variable();
  return context.source.arrow(0, () => `${cache}??=${context.value(node)}`);
}

/** Whether `node` is a literal, a name, a part of such a value, or a sum of these. */
function isCheap(node: Expression, context: Context): boolean {
  const areCheap = (parts: readonly Expression[]): boolean => parts.every((part) => isCheap(part, context));
  switch (node.kind) {
    case "literal":
      return true;
    case "field":
      return isCheap(node.record, context);
    case "call":
      return areCheap([node.fn, ...node.args]);
    case "apply": {
      const meaning = context.meaningOf(node);
      if (meaning?.kind === "builtin") return /^(\+|-|Len)$/.test(meaning.builtin.name) && areCheap(node.args);
      return ["value", "parameter", "defined", "variable", "constant"].includes(meaning?.kind ?? "");
    }
    default:
      return false;
  }
}

/** Returns a function for a LAMBDA, or for the name of an operator. */
function operatorArgument(node: Expression, arity: number, context: Context): string {
  if (node.kind === "lambda") return functionWith(node.parameters, context, (inner) => inner.value(node.body));
  if (node.kind !== "apply") return context.unsupported;
  const parameters = Array.from({ length: arity }, (_, index): Parameter => ({ name: ` ${index}`, arity: 0 }));
  const args = parameters.map(({ name }): Expression => ({ kind: "apply", path: [], name, args: [], at: node.at }));
  return functionWith(parameters, context, (inner) => inner.value({ ...node, args }));
}

/** Whether each definition uses only those before it. */
export function areInOrder(definitions: readonly Definition[]): definitions is readonly OperatorDefinition[] {
  return definitions.every((definition) => definition.kind === "operator" && definition.announced === undefined);
}

/** Returns code for `LET definitions IN body`. `whole` is all of it. */
export function withDefinitions(
  definitions: readonly OperatorDefinition[],
  whole: Expression,
  use: Use,
  context: Context,
  body: (inner: Context) => string,
): string {
  const steps: string[] = [];
  const needed = neededIn(whole, context.scope, use);
  let inner = context;
  for (const definition of definitions) {
    const { name, parameters } = definition;
    const uses = namesIn(whole).get(name) ?? 0;
    const local =
      parameters.length > 0
        ? localOperator(definition, inner, steps)
        : needed.has(name)
          ? evaluatedNow(definition.body, inner, steps)
          : defined(definition.body, uses, inner, steps);
    inner = inner.with(name, local);
  }
  return `(${[...steps, body(inner)].join(",")})`;
}

/** Gives `node` a name that occurs `uses` times. Adds the code that must run before its first use to `steps`. */
export function defined(node: Expression, uses: number, context: Context, steps: string[]): Local {
  const { source } = context;
  // Do not cache a value that depends on the next state, which differs between the branches of an action.
  if (context.isOfStep(node)) return { kind: "defined", node, context, isOfStep: true };
  const local = { kind: "defined", node, context, isOfStep: false, cache: source.variable() } as const;
  if (uses <= 1 || isCheap(node, context)) return local;
  const compute = source.variable();
  steps.push(`${compute}=${source.arrow(0, () => `${local.cache}=${context.value(node)}`)}`);
  return { ...local, compute };
}

function evaluatedNow(node: Expression, context: Context, steps: string[]): Local {
  // Keep an alias of a variable as an expression, because the alias may be primed.
  if (context.isOfStep(node) || context.variableOf(node) !== undefined) return defined(node, 1, context, steps);
  const text = context.source.variable();
  steps.push(`${text}=${context.value(node)}`);
  return { kind: "value", text };
}

function localOperator(definition: OperatorDefinition, context: Context, steps: string[]): Local {
  const { parameters, body } = definition;
  const text = context.source.variable();
  steps.push(`${text}=${functionWith(parameters, context, (inner) => inner.value(body))}`);
  const isOfStep = context.isOfStep(
    body,
    parameters.map(({ name }) => name),
  );
  return { kind: "operator", text, arity: parameters.length, isOfStep, defined: { definition, context } };
}
