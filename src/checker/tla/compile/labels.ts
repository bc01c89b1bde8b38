import { resolve } from "./compile-apply.ts";
import type { SourceLocation } from "../values/fault.ts";
import { mentions } from "./mentions.ts";
import type { Code, Frame } from "./registers.ts";
import type { Operator, Scope } from "./scope.ts";
import type { Expression } from "../parse/syntax.ts";
import type { Value } from "../values/value-kinds.ts";

/** The name of a step: the definition that Next chooses for it, with its arguments. */
export interface StepName {
  /** Undefined if the action is written directly in Next. `at` is its source location. */
  readonly name: string | undefined;
  readonly args: readonly Value[];
  readonly at: SourceLocation;
}

/** Follows a search for one step and records which action each branch belongs to. */
export class Labels {
  current: StepName | undefined;
  /** The disjunct of the current branch, until an action with a name is reached. */
  location: SourceLocation | undefined;

  /** Runs `body` as the action `name`, unless the branch already has a name. */
  within(name: string, args: readonly Code[], at: SourceLocation, frame: Frame, body: () => boolean): boolean {
    if (this.current !== undefined) return body();
    this.current = { name, args: args.map((arg) => arg(frame)), at };
    const stop = body();
    this.current = undefined;
    return stop;
  }

  /** Runs `body` as the disjunct at `at`. */
  among(at: SourceLocation, body: () => boolean): boolean {
    const before = this.location;
    if (this.current === undefined) this.location = at;
    const stop = body();
    this.location = before;
    return stop;
  }
}

/** Whether the definition only chooses among other actions. Steps are then named after those. */
export function onlyChooses(operator: Operator): boolean {
  const { body } = operator.definition;
  const inner = withoutBinders(body);
  if (inner.kind === "junction" && inner.and) return inner.items.some((item) => isCallOfChoice(item, operator.home));
  return inner !== body || isChoice(inner) ? chooses(inner, operator.home) : isCallOfChoice(inner, operator.home);
}

function isChoice(node: Expression): boolean {
  return (node.kind === "junction" && !node.and) || node.kind === "case" || node.kind === "if";
}

function withoutBinders(node: Expression): Expression {
  if (node.kind === "quantifier" && !node.every) return withoutBinders(node.body);
  return node.kind === "let" ? withoutBinders(node.body) : node;
}

function chooses(node: Expression, scope: Scope): boolean {
  const inner = withoutBinders(node);
  switch (inner.kind) {
    case "junction":
      return inner.and
        ? inner.items.some((item) => isCall(item, scope))
        : inner.items.every((item) => chooses(item, scope));
    case "case":
      return inner.arms.every((arm) => chooses(arm.value, scope));
    case "if":
      return chooses(inner.yes, scope) && chooses(inner.no, scope);
    default:
      return isCall(inner, scope);
  }
}

function calledBy(node: Expression, scope: Scope): Operator | undefined {
  if (node.kind !== "apply" || scope.lookup(node.path[0]?.name ?? node.name) === undefined) return undefined;
  const binding = resolve(node, scope);
  return binding.kind === "operator" ? binding.operator : undefined;
}

function isCall(node: Expression, scope: Scope): boolean {
  const callee = calledBy(node, scope);
  return (
    callee !== undefined &&
    mentions(callee.definition.body, callee.home, "next", new Set(callee.definition.parameters.map(({ name }) => name)))
  );
}

function isCallOfChoice(node: Expression, scope: Scope): boolean {
  const callee = isCall(node, scope) ? calledBy(node, scope) : undefined;
  return callee !== undefined && onlyChooses(callee);
}
