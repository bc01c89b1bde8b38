import { compileExpression, truth } from "./compile.ts";
import { compileArms, noArm } from "./compile-switch.ts";
import type { Code } from "./registers.ts";
import { makeOperator, Scope } from "./scope.ts";
import type { Definition, Expression } from "../parse/syntax.ts";

type Kind<K extends Expression["kind"]> = Extract<Expression, { kind: K }>;

/** Compiles conjunction and disjunction. Operands are evaluated in order, and only until the result is known. */
export function compileJunction(node: Kind<"junction">, scope: Scope): Code {
  const codes = node.items.map((item) => compileExpression(item, scope));
  const locations = node.items.map((item) => item.at);
  const stop = !node.and;
  const [first, second] = codes;
  if (codes.length === 2 && first !== undefined && second !== undefined) {
    return (frame) => (truth(first(frame), locations[0]!) === stop ? stop : truth(second(frame), locations[1]!));
  }
  return (frame) => {
    for (let i = 0; i < codes.length; i++) if (truth(codes[i]!(frame), locations[i]!) === stop) return stop;
    return !stop;
  };
}

function compileArm(node: Expression, scope: Scope): Code {
  const code = compileExpression(node, scope);
  const { compilation } = scope;
  if (!compilation.tracksBranches) return code;
  return (frame) => {
    compilation.trail?.push(node.at);
    return code(frame);
  };
}

export function compileIf(node: Kind<"if">, scope: Scope): Code {
  const test = compileExpression(node.test, scope);
  const yes = compileArm(node.yes, scope);
  const no = compileArm(node.no, scope);
  const { at } = node.test;
  return (frame) => (truth(test(frame), at) ? yes(frame) : no(frame));
}

/**
 * Compiles CASE. The first arm that is true gives the value. TLA+ does not define which one does; TLC uses the first.
 */
export function compileCase(node: Kind<"case">, scope: Scope): Code {
  const arm = compileArms(node, scope);
  const values = node.arms.map((one) => compileArm(one.value, scope));
  const other = node.other === null ? noArm(node) : compileArm(node.other, scope);
  return (frame) => {
    const number = arm(frame);
    return number < 0 ? other(frame) : values[number]!(frame);
  };
}

/**
 * Returns the scope inside a LET, and the slots of its definitions. They must be cleared each time the LET is entered.
 */
export function letScope(definitions: readonly Definition[], scope: Scope): { inner: Scope; slots: readonly number[] } {
  const inner = scope.inside();
  const slots: number[] = [];
  for (const definition of definitions) {
    if (definition.kind === "instance") {
      inner.names.set(definition.name ?? "", { kind: "instance", definition, scope: inner });
    } else if (definition.parameters.length === 0) {
      const slot = inner.layout.allocate();
      slots.push(slot);
      inner.names.set(definition.name, { kind: "let", frame: inner.layout, slot, body: definition.body, scope: inner });
    } else {
      inner.names.set(definition.name, { kind: "operator", operator: makeOperator(definition, inner) });
    }
  }
  return { inner, slots };
}

export function compileLet(node: Kind<"let">, scope: Scope): Code {
  const { inner, slots } = letScope(node.definitions, scope);
  const body = compileExpression(node.body, inner);
  if (slots.length === 0) return body;
  return (frame) => {
    for (let i = 0; i < slots.length; i++) frame[slots[i]!] = undefined;
    return body(frame);
  };
}
