import { resolve, type Apply } from "./compile-apply.ts";
import { compileFold } from "./compile-fold.ts";
import { compileExpression } from "./compile.ts";
import { TlaError } from "../values/fault.ts";
import { mentions, primesParameter } from "./mentions.ts";
import { newFrame, FrameLayout, Thunk, type Callable, type Code, type Frame } from "./registers.ts";
import { distance, makeOperator, outer, Scope, type CompiledOperator, type Operator } from "./scope.ts";
import type { Expression, OperatorDefinition, Parameter } from "../parse/syntax.ts";
import type { Value } from "../values/value-kinds.ts";

/**
 * Compiles an operator once. A recursive operator finds its own incomplete entry and calls the body that is set later.
 */
export function operatorCode(operator: Operator): CompiledOperator {
  if (operator.compiled !== undefined) return operator.compiled;
  const { definition, home } = operator;
  const layout = new FrameLayout(home.frame);
  const scope = home.within(layout);
  bindParameters(definition.parameters, scope);
  const compiled: CompiledOperator = { layout, body: () => false };
  operator.compiled = compiled;
  const { compilation } = home;
  const before = compilation.dependencies;
  compilation.dependencies = operator.dependencies;
  try {
    compiled.body = compileFold(operator, scope, compileExpression(definition.body, scope));
  } catch (error) {
    delete operator.compiled;
    throw error;
  } finally {
    compilation.dependencies = before;
  }
  return compiled;
}

function bindParameters(parameters: readonly Parameter[], scope: Scope): void {
  const { layout } = scope;
  for (const { name, arity } of parameters) {
    const slot = layout.allocate();
    scope.names.set(
      name,
      arity === 0
        ? { kind: "parameter", frame: layout, slot }
        : { kind: "operatorParameter", frame: layout, slot, arity },
    );
  }
}

/** Compiles a call of a defined operator: a new frame with the arguments, which are evaluated on first use. */
export function compileOperatorCall(operator: Operator, node: Apply, scope: Scope): Code {
  const { definition, home } = operator;
  const { parameters } = definition;
  if (parameters.length !== node.args.length) {
    throw new TlaError(`${node.name} takes ${parameters.length} arguments, ${node.args.length} given`, node.at);
  }
  scope.compilation.dependencies.operators.add(operator);
  const compiled = operatorCode(operator);
  if (parameters.length === 0 && home.frame === null) return (compiled.kept ??= keptValue(operator, compiled));
  const steps = home.frame === null ? -1 : distance(scope.layout, home.frame);
  const args = parameters.map((parameter, index) =>
    compileArgument(operator, parameter, index, node.args[index]!, scope),
  );
  const [first, second] = args;
  if (args.length === 1 && first !== undefined) {
    return (frame) => {
      const inner = calleeFrame(compiled, frame, steps);
      inner[1] = first(frame);
      return compiled.body(inner);
    };
  }
  if (args.length === 2 && first !== undefined && second !== undefined) {
    return (frame) => {
      const inner = calleeFrame(compiled, frame, steps);
      inner[1] = first(frame);
      inner[2] = second(frame);
      return compiled.body(inner);
    };
  }
  return (frame) => {
    const inner = calleeFrame(compiled, frame, steps);
    for (let i = 0; i < args.length; i++) inner[i + 1] = args[i]!(frame);
    return compiled.body(inner);
  };
}

function calleeFrame(compiled: CompiledOperator, frame: Frame, steps: number): Frame {
  const inner: Frame = newFrame(compiled.layout.size);
  if (steps >= 0) inner[0] = outer(frame, steps);
  return inner;
}

/**
 * Caches the value of a definition without parameters: forever if it reads no variable, otherwise as long as the state
 * does not change. The trail of a step must not depend on what is cached: it gets all branches of a definition that
 * mentions a variable, and none of another.
 */
function keptValue(operator: Operator, compiled: CompiledOperator): Code {
  const { compilation } = operator.home;
  const { registers } = compilation;
  let constant: Value | undefined;
  let kept: Value | undefined;
  let keptFor: unknown;
  let mentionsState: boolean | undefined;
  const hasBranches = (): boolean => (mentionsState ??= mentions(operator.definition.body, operator.home, "state"));
  return () => {
    const { trail } = compilation;
    if (constant !== undefined && (trail === undefined || !hasBranches())) return constant;
    const inState = registers.stable && !registers.elsewhere;
    if (inState && trail === undefined && keptFor === registers.now && kept !== undefined) {
      registers.reads += 1;
      return kept;
    }
    const { reads, unstableReads } = registers;
    const places = trail?.length ?? 0;
    const value = compiled.body(newFrame(compiled.layout.size));
    if (trail !== undefined && !hasBranches()) trail.length = places;
    if (registers.reads === reads) constant = value;
    else if (inState && registers.unstableReads === unstableReads) {
      kept = value;
      keptFor = registers.now;
    }
    return value;
  };
}

type Argument = (frame: Frame) => unknown;

/**
 * Compiles an argument: to its value or a `Thunk` if the parameter is a value, otherwise to a function for the
 * operator.
 */
export function compileArgument(
  operator: Operator,
  parameter: Parameter,
  index: number,
  arg: Expression,
  scope: Scope,
): Argument {
  if (parameter.arity > 0) return compileCallable(arg, parameter.arity, scope);
  const code = compileExpression(arg, scope);
  if (arg.kind === "literal") return code;
  if (primesParameter(operator, index)) return (frame) => new Thunk(code, frame);
  if (isPlainName(arg, scope)) return code;
  const slot = ownParameter(arg, scope);
  // The parameter may already be a thunk. It is passed on without another one around it.
  if (slot !== undefined) return (frame) => frame[slot];
  if (!isAtHand(arg, scope)) return (frame) => new Thunk(code, frame);
  return (frame) => {
    try {
      return code(frame);
    } catch {
      // The operator may never use this argument, so the error is thrown only on first use.
      return new Thunk(code, frame);
    }
  };
}

/** Whether the value of the name is already known, so that a thunk would save nothing. */
function isPlainName(arg: Expression, scope: Scope): boolean {
  if (arg.kind !== "apply" || arg.args.length > 0 || arg.path.length > 0) return false;
  const kind = scope.lookup(arg.name)?.kind;
  return kind === "slot" || kind === "constant" || kind === "variable";
}

function ownParameter(arg: Expression, scope: Scope): number | undefined {
  if (arg.kind !== "apply" || arg.args.length > 0 || arg.path.length > 0) return undefined;
  const binding = scope.lookup(arg.name);
  return binding?.kind === "parameter" && binding.frame === scope.layout ? binding.slot : undefined;
}

/**
 * Whether `arg` is a part of a variable, or a sum of such parts. Its evaluation costs less than a thunk and always
 * ends.
 */
function isAtHand(arg: Expression, scope: Scope): boolean {
  switch (arg.kind) {
    case "literal":
      return true;
    case "call":
      // The function must be a complete value, not one that computes its values on demand.
      return (
        (isVariable(arg.fn, scope) || (arg.fn.kind !== "apply" && isAtHand(arg.fn, scope))) &&
        arg.args.every((key) => isAtHand(key, scope))
      );
    case "field":
      return isAtHand(arg.record, scope);
    case "apply":
      return isNameAtHand(arg, scope);
    default:
      return false;
  }
}

function isVariable(arg: Expression, scope: Scope): boolean {
  return (
    arg.kind === "apply" &&
    arg.args.length === 0 &&
    arg.path.length === 0 &&
    scope.lookup(arg.name)?.kind === "variable"
  );
}

function isNameAtHand(arg: Apply, scope: Scope): boolean {
  if (arg.path.length > 0) return false;
  const binding = scope.lookup(arg.name);
  switch (binding?.kind) {
    case "slot":
      return binding.recursive !== true;
    case "constant":
    case "variable":
      return true;
    case "alias":
      return arg.args.length === 0 && isAtHand(binding.expression, binding.scope);
    case "let":
      return isAtHand(binding.body, binding.scope);
    case "builtin":
      return /^(\+|-|Len)$/.test(arg.name) && arg.args.every((part) => isAtHand(part, scope));
    default:
      return false;
  }
}

/** Compiles an operator that is passed as an argument: a LAMBDA, or the name of an operator. */
export function compileCallable(arg: Expression, arity: number, scope: Scope): (frame: Frame) => Callable {
  if (arg.kind === "lambda") {
    if (arg.parameters.length !== arity)
      throw new TlaError(`an operator with ${arity} parameters expected, this has ${arg.parameters.length}`, arg.at);
    return callableOf(arg.parameters, arg.body, scope, arg);
  }
  if (arg.kind !== "apply" || arg.args.length > 0)
    throw new TlaError(`an operator with ${arity} parameters expected`, arg.at);
  const binding = isLanguageName(arg) ? undefined : resolve(arg, scope);
  if (binding?.kind === "operatorParameter") {
    const steps = distance(scope.layout, binding.frame);
    return (frame) => outer(frame, steps)[binding.slot] as Callable;
  }
  if (binding?.kind === "alias" && binding.expression.kind === "lambda")
    return compileCallable(binding.expression, arity, binding.scope.within(scope.layout));
  // `+` as an argument becomes LAMBDA a, b : a + b.
  const parameters = Array.from({ length: arity }, (_, index): Parameter => ({ name: ` ${index}`, arity: 0 }));
  const args = parameters.map(({ name }): Expression => ({ kind: "apply", path: [], name, args: [], at: arg.at }));
  return callableOf(parameters, { ...arg, args }, scope, arg);
}

function isLanguageName(arg: Apply): boolean {
  return (
    arg.path.length === 0 &&
    /^(=|#|\/\\|\\\/|~|=>|\\equiv|\\(not)?in|\\subseteq|\\cup|\\cap|\\|SUBSET|UNION|DOMAIN)$/.test(arg.name)
  );
}

function callableOf(
  parameters: readonly Parameter[],
  body: Expression,
  scope: Scope,
  node: Expression,
): (frame: Frame) => Callable {
  const definition: OperatorDefinition = {
    kind: "operator",
    name: "LAMBDA",
    parameters,
    body,
    local: true,
    at: node.at,
  };
  const operator = makeOperator(definition, scope);
  scope.compilation.dependencies.operators.add(operator);
  const compiled = operatorCode(operator);
  return (frame) => {
    return (...values) => {
      const inner: Frame = newFrame(compiled.layout.size);
      inner[0] = frame;
      for (let i = 0; i < values.length; i++) inner[i + 1] = values[i];
      return compiled.body(inner);
    };
  };
}
