import { compileAction, type Run } from "./compile-action.ts";
import { compileExpression, truth } from "./compile.ts";
import { TlaError } from "../values/fault.ts";
import { cells, type Code } from "./registers.ts";
import type { Scope } from "./scope.ts";
import type { Expression } from "../parse/syntax.ts";
import { equal } from "../values/equality.ts";
import { namedVariable, realVariable, unchangedParts } from "./assigned.ts";
import type { Value } from "../values/value-kinds.ts";

type Kind<K extends Expression["kind"]> = Extract<Expression, { kind: K }>;

/** Compiles `e'`: the next value of a variable, otherwise `e` with all variables in the next state. */
export function compilePrime(node: Kind<"prime">, scope: Scope): Code {
  const { registers, dependencies } = scope.compilation;
  const variable = realVariable(node.body, scope, scope.mapped);
  if (variable !== undefined) {
    const { name, index } = variable;
    dependencies.variables.add(name);
    return () => {
      registers.reads += 1;
      registers.unstableReads += 1;
      const value = registers.primed ? undefined : registers.next[index];
      if (value === undefined) throw new TlaError(`${name}' is read before it has a value`, node.at);
      return value;
    };
  }
  const body = compileExpression(node.body, scope);
  return (frame) => {
    if (registers.primed) throw new TlaError("a prime inside a prime", node.at);
    const { now, stable, elsewhere } = registers;
    registers.now = registers.next;
    registers.stable = false;
    registers.primed = true;
    registers.elsewhere = true;
    registers.unstableReads += 1;
    try {
      return body(frame);
    } finally {
      registers.now = now;
      registers.stable = stable;
      registers.primed = false;
      registers.elsewhere = elsewhere;
    }
  };
}

/** Compiles `e' # e`. A tuple of variables is compared variable by variable, without building it. */
function changed(node: Expression, scope: Scope): (frame: Parameters<Code>[0]) => boolean {
  const parts = unchangedParts(node, scope, scope.mapped);
  const areVariables = parts.every((part) => namedVariable(part.node, part.scope) !== undefined);
  const pairs = (areVariables ? parts : [{ node, scope }]).map(({ node: body, scope: home }) => {
    const there = home.within(scope.layout);
    return { before: compileExpression(body, there), after: compilePrime({ kind: "prime", body, at: body.at }, there) };
  });
  return (frame) => {
    for (const { before, after } of pairs) if (!equal(before(frame), after(frame))) return true;
    return false;
  };
}

/** Compiles `UNCHANGED e` as a test. `compileAction` handles the places where it assigns variables. */
export function compileUnchanged(node: Kind<"unchanged">, scope: Scope): Code {
  const differs = changed(node.body, scope);
  return (frame) => !differs(frame);
}

/** Compiles `[A]_v` and `<<A>>_v` as tests of two states. */
export function compileStep(node: Kind<"step">, scope: Scope): Code {
  const action = compileExpression(node.action, scope);
  const differs = changed(node.subscript, scope);
  const { at } = node.action;
  if (node.stutter) return (frame) => !differs(frame) || truth(action(frame), at);
  return (frame) => differs(frame) && truth(action(frame), at);
}

/** Compiles `ENABLED A`: whether A has a next state. The search stops at the first one. */
export function compileEnabled(node: Kind<"enabled">, scope: Scope): Code {
  const { registers, variables } = scope.compilation;
  const stop: Run = () => true;
  const run = compileAction(node.body, scope, stop, {
    mode: "next",
    free: scope.mapped,
    watch: null,
    labels: null,
    inlining: [],
    procedures: new Map(),
  });
  return (frame): Value => {
    if (registers.primed) throw new TlaError("ENABLED inside a prime", node.at);
    const { next } = registers;
    registers.next = cells<Value | undefined>(variables.length);
    try {
      return run(frame);
    } finally {
      registers.next = next;
    }
  };
}
