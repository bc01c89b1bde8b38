import { compileAction, type Run } from "./compile-action.ts";
import { assignedVariable, namedVariable, type Variable } from "./assigned.ts";
import type { ActionPlan } from "./compile-assign.ts";
import { compileArgument } from "./compile-operator.ts";
import { FrameLayout, newFrame } from "./registers.ts";
import { distance, outer, Scope, type Binding, type Operator } from "./scope.ts";
import type { Expression } from "../parse/syntax.ts";
import type { SourceLocation } from "../values/fault.ts";

/** An action that is called with its own frame instead of being inlined. Recursive actions need this. */
export interface Procedure {
  readonly layout: FrameLayout;
  /** The slot for the function that continues the search of the caller. */
  readonly next: number;
  run: Run;
}

/** An argument that is a variable x or `x'`. */
interface PassedVariable {
  readonly variable: Variable;
  readonly primed: boolean;
}

function passedVariable(arg: Expression, scope: Scope): PassedVariable | undefined {
  const variable = namedVariable(arg, scope);
  if (variable !== undefined) return { variable, primed: false };
  const next = assignedVariable(arg, scope);
  return next === undefined ? undefined : { variable: next, primed: true };
}

/**
 * Compiles a call of the recursive action `operator`. Most arguments are passed as values. The action may assign a
 * variable that it gets as an argument, so it is compiled once for each choice of such variables.
 */
export function compileProcedureCall(
  operator: Operator,
  node: Extract<Expression, { kind: "apply" }>,
  scope: Scope,
  then: Run,
  plan: ActionPlan,
): Run {
  const { definition, home } = operator;
  const args = definition.parameters.map((parameter, index) =>
    compileArgument(operator, parameter, index, node.args[index]!, scope),
  );
  const passed = node.args.map((arg) => passedVariable(arg, scope));
  const key = passed.map((one) => (one === undefined ? "" : `${one.variable.index}${one.primed ? "'" : ""}`)).join();
  const procedure = plan.procedures.get(operator)?.get(key) ?? compileProcedure(operator, passed, key, plan);
  const steps = home.frame === null ? -1 : distance(scope.layout, home.frame);
  return (frame) => {
    const inner = newFrame(procedure.layout.size);
    if (steps >= 0) inner[0] = outer(frame, steps);
    for (let i = 0; i < args.length; i++) inner[i + 1] = args[i]!(frame);
    // The callee gets a closure over the caller's frame, because another branch of the search may run before this one
    // returns.
    inner[procedure.next] = () => then(frame);
    return procedure.run(inner);
  };
}

/** Makes a binding for a parameter that stands for a variable. */
function aliasOf({ variable, primed }: PassedVariable, at: SourceLocation, { compilation }: Scope): Binding {
  const scope = new Scope(compilation, null, null);
  scope.names.set(variable.name, { kind: "variable", ...variable });
  const body: Expression = { kind: "apply", path: [], name: variable.name, args: [], at };
  return { kind: "alias", expression: primed ? { kind: "prime", body, at } : body, scope };
}

function compileProcedure(
  operator: Operator,
  passed: readonly (PassedVariable | undefined)[],
  key: string,
  plan: ActionPlan,
): Procedure {
  const { definition, home } = operator;
  const layout = new FrameLayout(home.frame);
  const scope = home.within(layout);
  definition.parameters.forEach(({ name, arity }, index) => {
    const slot = layout.allocate();
    const variable = passed[index];
    scope.names.set(
      name,
      variable !== undefined
        ? aliasOf(variable, definition.at, home)
        : arity === 0
          ? { kind: "parameter", frame: layout, slot }
          : { kind: "operatorParameter", frame: layout, slot, arity },
    );
  });
  const next = layout.allocate();
  const procedure: Procedure = { layout, next, run: () => false };
  const others = plan.procedures.get(operator);
  if (others === undefined) plan.procedures.set(operator, new Map([[key, procedure]]));
  else others.set(key, procedure);
  procedure.run = compileAction(definition.body, scope, (frame) => (frame[next] as () => boolean)(), {
    ...plan,
    inlining: [...plan.inlining, definition],
  });
  return procedure;
}
