import { cells } from "../compile/registers.ts";
import { Fault } from "../values/fault.ts";
import { Interval } from "../values/finite-set.ts";
import { RuleSet } from "../values/lazy-set.ts";
import type { BuiltinModule } from "../module-loader.ts";
import type { Builtin } from "../compile/scope.ts";
import { digitsOf, isLargeInteger, type SetValue, type Value } from "../values/value-kinds.ts";
import { printShort } from "../values/value-print.ts";

/** Makes an operator whose parameters are all values. */
export function plain(name: string, arity: number, apply: (...args: never[]) => Value): Builtin {
  return { name, parameters: cells<number>(arity).fill(0), apply };
}

/** Returns `value` as an integer. Throws a `Fault` if it is not one. */
export function integer(value: Value): number {
  if (typeof value === "number") return value;
  throw new Fault(`an integer expected, but the value is ${printShort(value)}`);
}

function comparable(value: Value): number | bigint {
  const digits = digitsOf(value);
  return digits === undefined ? integer(value) : BigInt(digits);
}

/** Divides and rounds down, so that `a = b * (a \div b) + a % b` with `a % b` in 0 .. b-1. */
function divide(a: number, b: number): number {
  if (b === 0) throw new Fault("division by zero");
  return Math.floor(a / b);
}

function modulo(a: number, b: number): number {
  if (b <= 0) throw new Fault(`% needs a positive divisor, but it is ${b}`);
  return ((a % b) + b) % b;
}

const isInteger = (value: Value): boolean => typeof value === "number" || isLargeInteger(value);
const naturalSet: SetValue = new RuleSet("Nat", (value) => isInteger(value) && comparable(value) >= 0, "number");
const integerSet: SetValue = new RuleSet("Int", isInteger, "number");
const realSet: SetValue = new RuleSet("Real", isInteger, "number");

/** Makes the modules of numbers. Results outside `-largest - 1` .. `largest` are errors. */
export function arithmeticModules(largest: number): Readonly<Record<string, BuiltinModule>> {
  const smallest = Math.max(-largest - 1, Number.MIN_SAFE_INTEGER);
  const exact = (value: number): number => {
    if (value <= largest && value >= smallest) return value;
    throw new Fault(`the result of the arithmetic is beyond 2^${Math.round(Math.log2(largest))}`);
  };
  const power = (base: number, exponent: number): number => {
    if (exponent < 0) throw new Fault(`${base} ^ ${exponent} is not an integer`);
    if (base === 0 && exponent === 0) throw new Fault("0 ^ 0 has no value");
    return exact(base ** exponent);
  };
  const naturals: readonly Builtin[] = [
    plain("+", 2, (a: Value, b: Value) => exact(integer(a) + integer(b))),
    plain("-", 2, (a: Value, b: Value) => exact(integer(a) - integer(b))),
    plain("*", 2, (a: Value, b: Value) => exact(integer(a) * integer(b))),
    plain("^", 2, (a: Value, b: Value) => power(integer(a), integer(b))),
    plain("<", 2, (a: Value, b: Value) => comparable(a) < comparable(b)),
    plain(">", 2, (a: Value, b: Value) => comparable(a) > comparable(b)),
    plain("\\leq", 2, (a: Value, b: Value) => comparable(a) <= comparable(b)),
    plain("\\geq", 2, (a: Value, b: Value) => comparable(a) >= comparable(b)),
    plain("..", 2, (a: Value, b: Value) => Interval.of(integer(a), integer(b))),
    plain("\\div", 2, (a: Value, b: Value) => divide(integer(a), integer(b))),
    plain("%", 2, (a: Value, b: Value) => modulo(integer(a), integer(b))),
    plain("Nat", 0, () => naturalSet),
  ];
  return {
    Naturals: { extends: [], operators: naturals },
    Integers: {
      extends: ["Naturals"],
      operators: [plain("Int", 0, () => integerSet), plain("-.", 1, (a: Value) => exact(-integer(a)) || 0)],
    },
    Reals: { extends: ["Integers"], operators: [plain("Real", 0, () => realSet)] },
  };
}
