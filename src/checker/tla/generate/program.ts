/**
 * Operators of a specification as JavaScript functions, for the long run of one action over a trace.
 *
 * Generated code only ever confirms: it returns the one next state of an action, or that a predicate is true. In all
 * other cases (no next state, several, an error, a form that it does not support) the caller asks the interpreter in
 * `compile`. So every rejection and every error text comes from the interpreter.
 */

import { cells, type Registers } from "../compile/registers.ts";
import type { Operator } from "../compile/scope.ts";
import { Fault, TlaError } from "../values/fault.ts";
import type { Value } from "../values/value-kinds.ts";
import { actionOf } from "./actions.ts";
import { Context, type Generated, type Generator, type Use } from "./context.ts";
import { testOf, valueOf } from "./expressions.ts";
import { bodyValue } from "./folds.ts";
import { functionWith } from "./names.ts";
import { neededBy } from "./needed.ts";
import { Source } from "./source.ts";

/** The values of the variables in a state. */
type Values = readonly Value[];

const none: Values = [];

export class Program implements Generator {
  readonly value = valueOf;
  readonly test = testOf;
  readonly readFlags: Uint8Array | undefined;
  readonly #registers: Registers;
  readonly #noValues: readonly undefined[];
  readonly #functions = { value: new Map<Operator, Generated>(), action: new Map<Operator, Generated>() };

  /** With `isMarking`, the generated code records in `readFlags` which variables it reads. `predicate` needs that. */
  constructor(registers: Registers, variables: number, isMarking = false) {
    this.readFlags = isMarking ? new Uint8Array(variables) : undefined;
    this.#registers = registers;
    this.#noValues = cells(variables);
  }

  link(operator: Operator, use: Use): Generated {
    let generated = this.#functions[use].get(operator);
    if (generated === undefined) {
      const { parameters, body } = operator.definition;
      const source = new Source();
      const text = functionWith(
        parameters,
        new Context(this, source, operator.home),
        (inner) => (use === "action" ? actionOf(body, inner) : bodyValue(operator, inner)),
        neededBy(operator, use),
      );
      this.#functions[use].set(operator, (generated = source.build(text) as Generated));
    }
    return generated;
  }

  /** Returns the value of a generated function in these states, or undefined if it has none. */
  evaluate(generated: Generated, args: Values, now: Values, next?: Values): Value | undefined {
    const registers = this.#registers;
    registers.now = now as Value[];
    registers.next = (next ?? this.#noValues) as Value[];
    registers.stable = true;
    registers.primed = false;
    registers.elsewhere = false;
    try {
      return generated(...args);
    } catch (error) {
      if (error instanceof Fault || error instanceof TlaError || error instanceof RangeError) return undefined;
      throw error;
    }
  }

  /**
   * Returns a test whether a predicate on states is true. `indexes` are the variables that it may read. An evaluation
   * depends only on those that it really reads, so it is not repeated as long as these have the same values.
   */
  predicate(generated: Generated, indexes: readonly number[]): (now: Values) => boolean {
    const readFlags = this.readFlags!;
    const registers = this.#registers;
    const read: number[] = [];
    const values: Value[] = [];
    /** The number of variables that the last true evaluation has read, or -1. */
    let count = -1;
    return (now) => {
      let same = 0;
      while (same < count && now[read[same]!] === values[same]) same++;
      if (same === count) return true;
      for (const index of indexes) readFlags[index] = 0;
      const { reads } = registers;
      if (this.evaluate(generated, none, now) !== true) return false;
      count = 0;
      for (const index of indexes) {
        // The interpreter and cached values only count their reads. If the count changed, assume all variables were
        // read.
        if (readFlags[index] === 0 && registers.reads === reads) continue;
        read[count] = index;
        values[count++] = now[index]!;
      }
      return true;
    };
  }

  /** Returns the next state if the action can be taken in exactly one way, and false if in none. */
  successor(action: Generated, args: Values, now: Values): Values | false | undefined {
    const isTaken = this.evaluate(action, args, now, cells(now.length));
    if (isTaken !== true) return isTaken === false ? false : undefined;
    const { next } = this.#registers;
    for (let index = 0; index < now.length; index++) if (next[index] === undefined) return undefined;
    return next as Values;
  }
}
