import { operatorCode } from "../compile/compile-operator.ts";
import { primesParameter } from "../compile/mentions.ts";
import { newFrame, Thunk } from "../compile/registers.ts";
import { makeOperator, type Operator } from "../compile/scope.ts";
import type { Expression } from "../parse/syntax.ts";
import type { Value } from "../values/value-kinds.ts";
import type { Context, Generated, Local } from "./context.ts";

/** Returns code that lets the interpreter evaluate `node`. The local names in it become parameters. */
export function interpreted(node: Expression, context: Context): string {
  const locals = context.localsIn(node);
  const parameters = locals.map(([name, local]) => ({ name, arity: local.kind === "operator" ? local.arity : 0 }));
  const operator = makeOperator(
    { kind: "operator", name: "LAMBDA", parameters, body: node, local: true, at: node.at },
    context.scope,
  );
  // A primed local name is not supported, because only its value in the unprimed state is available.
  if (parameters.some((_, index) => primesParameter(operator, index))) return context.unsupported;
  return context.source.call(callOf(operator), ...locals.map(([, local]) => passedOn(local, context)));
}

/** Returns code for a local name as an argument, which does not evaluate it. */
export function passedOn(local: Local, { source }: Context): string {
  if (local.kind !== "defined") return local.text;
  const compute = local.compute ?? source.arrow(0, () => valueOfDefined(local));
  return local.cache === undefined ? compute : `(${local.cache}??${compute})`;
}

export function valueOfDefined({ node, context, cache, compute }: Extract<Local, { kind: "defined" }>): string {
  if (cache === undefined) return context.value(node);
  return compute === undefined ? `(${cache}??=${context.value(node)})` : `(${cache}??${compute}())`;
}

function callOf(operator: Operator): Generated {
  const { parameters } = operator.definition;
  return (...args) => {
    const { body, layout } = operatorCode(operator);
    const frame = newFrame(layout.size);
    args.forEach((arg, index) => {
      const isLazy = typeof arg === "function" && parameters[index]!.arity === 0;
      frame[index + 1] = isLazy ? new Thunk((): Value => arg(), frame) : arg;
    });
    return body(frame);
  };
}
