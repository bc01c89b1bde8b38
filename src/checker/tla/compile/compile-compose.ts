import { compileAction, type Run } from "./compile-action.ts";
import type { ActionPlan } from "./compile-assign.ts";
import { TlaError, type SourceLocation } from "../values/fault.ts";
import { cells, type Code, type Registers } from "./registers.ts";
import type { Scope } from "./scope.ts";
import type { Expression } from "../parse/syntax.ts";
import type { Value } from "../values/value-kinds.ts";

/**
 * Compiles `A \cdot B`: A leads to an intermediate state, from which B leads on. Each intermediate state is tried.
 * While B is evaluated, `registers.elsewhere` is true, so that no value cached for the state before A is used.
 */
export function compileComposition(
  first: Expression,
  second: Expression,
  at: SourceLocation,
  scope: Scope,
  then: Run,
  plan: ActionPlan,
): Run {
  const { registers, variables } = scope.compilation;
  const outside: Outside[] = [];
  const resume: Run = (frame) => {
    const inside = leave(registers, outside.at(-1)!);
    const mine = outside.pop()!;
    const stop = then(frame);
    outside.push(mine);
    leave(registers, inside);
    return stop;
  };
  const rest = compileAction(second, scope, resume, plan);
  const middle: Run = (frame) => {
    const missing = variables.findIndex((_, index) => registers.next[index] === undefined);
    if (missing >= 0) throw new TlaError(`the first action of \\cdot gives no value to ${variables[missing]}'`, at);
    const begun = outside.at(-1)!;
    const here = leave(registers, { now: registers.next.slice(), next: begun.next, stable: false, elsewhere: true });
    const stop = rest(frame);
    leave(registers, here);
    return stop;
  };
  const start = compileAction(first, scope, middle, plan);
  return (frame) => {
    const { now, next, stable, elsewhere } = registers;
    outside.push({ now, next, stable, elsewhere });
    registers.next = cells<Value | undefined>(variables.length);
    try {
      return start(frame);
    } finally {
      leave(registers, outside.pop()!);
    }
  };
}

/** Compiles `A \cdot B` as a test of two given states. */
export function compileCompositionTest(first: Expression, second: Expression, at: SourceLocation, scope: Scope): Code {
  const run = compileComposition(first, second, at, scope, () => true, {
    mode: "next",
    watch: null,
    labels: null,
    inlining: [],
    procedures: new Map(),
  });
  const { registers } = scope.compilation;
  return (frame) => {
    // The search may assign variables, so it gets a copy of the caller's array.
    const { next } = registers;
    registers.next = next.slice();
    const found = run(frame);
    registers.next = next;
    return found;
  };
}

type Outside = Pick<Registers, "now" | "next" | "stable" | "elsewhere">;

/** Switches the registers to `to`. Returns their former values. */
function leave(registers: Registers, to: Outside): Outside {
  const { now, next, stable, elsewhere } = registers;
  registers.now = to.now;
  registers.next = to.next;
  registers.stable = to.stable;
  registers.elsewhere = to.elsewhere;
  return { now, next, stable, elsewhere };
}
