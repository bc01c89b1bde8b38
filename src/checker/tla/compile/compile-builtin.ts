import type { Apply } from "./compile-apply.ts";
import { faulty } from "./compile-language.ts";
import { compileExpression } from "./compile.ts";
import { compileCallable } from "./compile-operator.ts";
import { located, TlaError, type SourceLocation } from "../values/fault.ts";
import type { Code, Frame } from "./registers.ts";
import type { Builtin, Scope } from "./scope.ts";
import { FunctionValue, type Value } from "../values/value-kinds.ts";

type Argument = (frame: Frame) => unknown;

/** Compiles a call of an operator of a standard module. Its errors get the source location of the call. */
export function compileBuiltin(builtin: Builtin, node: Apply, scope: Scope): Code {
  const { parameters } = builtin;
  if (parameters.length !== node.args.length) {
    throw new TlaError(`${node.name} takes ${parameters.length} arguments, ${node.args.length} given`, node.at);
  }
  const args = parameters.map((arity, index): Argument => {
    const arg = node.args[index]!;
    return arity === 0 ? compileExpression(arg, scope) : compileCallable(arg, arity, scope);
  });
  // `parameters` defines the types of the arguments; see `Builtin`.
  const apply = builtin.apply as unknown as (...args: unknown[]) => Value;
  const { at } = node;
  const [first, second] = args;
  if (first === undefined) return faulty(() => apply(), node.at);
  const watch = builtin.name === "Head" ? scope.compilation.host.watchAt?.(at) : undefined;
  if (watch !== undefined)
    return faulty((frame) => {
      const target = first(frame);
      if (target instanceof FunctionValue) watch.selects?.(target, 1);
      return apply(target);
    }, at);
  if (second === undefined) return faulty((frame) => apply(first(frame)), node.at);
  if (builtin.forOneUse !== undefined) {
    const lazily = builtin.forOneUse();
    return faulty((frame) => lazily(() => first(frame) as Value, second(frame) as Value), at);
  }
  if (args.length === 2) {
    const quick =
      Object.hasOwn(ofNumbers, builtin.name) && parameters.every((arity) => arity === 0)
        ? ofNumbers[builtin.name]
        : undefined;
    if (quick !== undefined) return compileNumeric(quick, first as Code, second as Code, apply, at);
    return (frame) => {
      const left = first(frame);
      const right = second(frame);
      try {
        return apply(left, right);
      } catch (error) {
        throw located(error, at);
      }
    };
  }
  return faulty((frame) => apply(...args.map((arg) => arg(frame))), node.at);
}

type Numeric = (a: number, b: number) => Value | undefined;

/** Results beyond 32 bits may be too large. */
const safe = (value: number): number | undefined => (value === (value | 0) ? value : undefined);

/** Fast paths for two numbers. If the result is undefined, the operator itself computes it or reports the error. */
const ofNumbers: Readonly<Record<string, Numeric>> = {
  "<": (a, b) => a < b,
  ">": (a, b) => a > b,
  "\\leq": (a, b) => a <= b,
  "\\geq": (a, b) => a >= b,
  "+": (a, b) => safe(a + b),
  "-": (a, b) => safe(a - b),
};

function compileNumeric(
  quick: Numeric,
  first: Code,
  second: Code,
  apply: (...args: unknown[]) => Value,
  at: SourceLocation,
): Code {
  return (frame) => {
    const left = first(frame);
    const right = second(frame);
    const value = typeof left === "number" && typeof right === "number" ? quick(left, right) : undefined;
    if (value !== undefined) return value;
    try {
      return apply(left, right);
    } catch (error) {
      throw located(error, at);
    }
  };
}
