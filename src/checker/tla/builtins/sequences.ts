import { plain, integer } from "./arithmetic.ts";
import { Fault } from "../values/fault.ts";
import { RuleSet } from "../values/lazy-set.ts";
import type { BuiltinModule } from "../module-loader.ts";
import { Sequence } from "../values/sequence.ts";
import { FunctionValue, SetValue, type Value } from "../values/value-kinds.ts";
import { printShort } from "../values/value-print.ts";
import { LazyFunction, settled } from "../values/lazy-function.ts";

/** Returns `value` as a sequence. Throws a `Fault` if it is not one. */
export function sequence(value: Value): Sequence {
  if (value instanceof Sequence) return value;
  if (value instanceof LazyFunction) return sequence(value.whole());
  throw new Fault(`a sequence expected, but the value is ${printShort(value)}`);
}

/** Returns `value` as a set. Throws a `Fault` if it is not one. */
export function set(value: Value): SetValue {
  if (value instanceof SetValue) return value;
  throw new Fault(`a set expected, but the value is ${printShort(value)}`);
}

/** Returns `value` as a function. Throws a `Fault` if it is not one. */
export function fn(value: Value): FunctionValue {
  if (value instanceof FunctionValue) return value;
  throw new Fault(`a function expected, but the value is ${printShort(value)}`);
}

/** Returns a field of a record. Throws a `Fault` if there is none. */
export function field(record: Value, name: string): Value {
  const value = fn(record).get(name);
  if (value === undefined) throw new Fault(`the record ${printShort(record)} has no field ${name}`);
  return value;
}

/** Returns the result of an operator argument as a boolean. Throws a `Fault` if it is not one. */
export function test(value: Value): boolean {
  if (typeof value === "boolean") return value;
  throw new Fault(`TRUE or FALSE expected, but the value is ${printShort(value)}`);
}

/** `SubSeq(s, from, to)`: empty if `to < from`. Throws a `Fault` if the range exceeds s. */
export function subSequence(s: Sequence, from: number, to: number): Sequence {
  if (to < from) return Sequence.empty;
  if (from < 1 || to > s.size) throw new Fault(`SubSeq(s, ${from}, ${to}) reaches beyond the ${s.size} elements of s`);
  return s.slice(from, to);
}

function head(s: Sequence): Value {
  if (s.size === 0) throw new Fault("Head(<<>>) has no value");
  return s.at(0);
}

// TLC treats strings as sequences of characters in `Tail`, `SubSeq`, `\o` and `Len`, but not elsewhere.

function tail(value: Value): Value {
  if (typeof value === "string" && value !== "") return value.slice(1);
  const s = value === "" ? Sequence.empty : sequence(value);
  if (s.size === 0) throw new Fault(`Tail(${printShort(value)}) has no value`);
  return s.slice(2, s.size);
}

function subSequenceOf(value: Value, from: number, to: number): Value {
  if (typeof value !== "string") return subSequence(sequence(value), from, to);
  if (to < from) return "";
  if (from < 1 || to > value.length)
    throw new Fault(`SubSeq(s, ${from}, ${to}) reaches beyond the ${value.length} characters of s`);
  return value.slice(from - 1, to);
}

function concat(a: Value, b: Value): Value {
  if (typeof a === "string" && typeof b === "string") return a + b;
  return sequence(a).concat(sequence(b));
}

/** `Seq(S)`. */
function sequencesOver(elements: SetValue): SetValue {
  return new RuleSet("Seq(S)", (value) => {
    const whole = settled(value);
    return whole instanceof Sequence && whole.toArray().every((element) => elements.contains(element));
  });
}

export const sequenceModules: Readonly<Record<string, BuiltinModule>> = {
  Sequences: {
    extends: [],
    uses: ["Naturals"],
    operators: [
      plain("Len", 1, (s: Value) => (typeof s === "string" ? s.length : sequence(s).size)),
      plain("Append", 2, (s: Value, e: Value) => sequence(s).append(e)),
      plain("Head", 1, (s: Value) => head(sequence(s))),
      plain("Tail", 1, tail),
      plain("SubSeq", 3, (s: Value, from: Value, to: Value) => subSequenceOf(s, integer(from), integer(to))),
      plain("\\o", 2, concat),
      plain("Seq", 1, (s: Value) => sequencesOver(set(s))),
      {
        name: "SelectSeq",
        parameters: [0, 1],
        apply: (s: Value, keep: (e: Value) => Value) =>
          Sequence.of(
            sequence(s)
              .toArray()
              .filter((element) => test(keep(element))),
          ),
      },
    ],
  },
};
