import { mentions } from "../compile/mentions.ts";
import type { Binding, Operator, Scope } from "../compile/scope.ts";
import type { Expression, OperatorDefinition } from "../parse/syntax.ts";
import { visitParts } from "../parse/walk.ts";
import type { Value } from "../values/value-kinds.ts";
import { giveUp } from "./runtime.ts";
import type { Source } from "./source.ts";

/** An argument of a generated function: a value, a function that computes it, or an operator. */
export type Argument = Value | ((...args: Value[]) => Value);

export type Generated = (...args: Argument[]) => Value;

/** An operator gives a value, or it is an action, which also assigns primed variables. */
export type Use = "value" | "action";

/** A name that is bound inside of an operator. `text` is its variable in the generated code. */
export type Local =
  | { readonly kind: "value"; readonly text: string }
  /** A parameter, whose argument may not be evaluated yet. */
  | { readonly kind: "parameter"; readonly text: string }
  /** A name for an expression. `cache` keeps its value; `compute` is a function that sets `cache`. */
  | {
      readonly kind: "defined";
      readonly node: Expression;
      readonly context: Context;
      readonly isOfStep: boolean;
      readonly cache?: string;
      readonly compute?: string;
    }
  /** `defined` is absent for a parameter. */
  | {
      readonly kind: "operator";
      readonly text: string;
      readonly arity: number;
      readonly isOfStep: boolean;
      readonly defined?: { readonly definition: OperatorDefinition; readonly context: Context };
    };

/** What the parts of the generator need of each other. */
export interface Generator {
  /** If given, the code sets the element for each variable that it reads. */
  readonly readFlags: Uint8Array | undefined;
  value(node: Expression, context: Context): string;
  test(node: Expression, context: Context): string;
  /** Returns the function for an operator of a module. It is generated once. */
  link(operator: Operator, use: Use): Generated;
}

/** The context of an expression: the function that is being generated, and the names in scope. */
export class Context {
  readonly generator: Generator;
  readonly source: Source;
  /** The scope of the module. */
  readonly scope: Scope;
  readonly locals: ReadonlyMap<string, Local>;

  constructor(generator: Generator, source: Source, scope: Scope, locals: ReadonlyMap<string, Local> = new Map()) {
    this.generator = generator;
    this.source = source;
    this.scope = scope;
    this.locals = locals;
  }

  /** Returns code for the value of `node`. */
  value(node: Expression): string {
    return this.generator.value(node, this);
  }

  /** Returns code for the value of `node`, which must be TRUE or FALSE. */
  test(node: Expression): string {
    return this.generator.test(node, this);
  }

  /** Code that leaves the whole evaluation to the interpreter. */
  get unsupported(): string {
    return this.source.call(giveUp);
  }

  /** Code for the registers, which have the values of the variables. */
  get registers(): string {
    return this.source.constant(this.scope.compilation.registers);
  }

  with(name: string, local: Local): Context {
    return new Context(this.generator, this.source, this.scope, new Map(this.locals).set(name, local));
  }

  /** Returns the context for the body of an operator that is written into the same function. */
  inside({ home }: Operator): Context {
    return new Context(this.generator, this.source, home);
  }

  /** Returns what the name of `node` means, or undefined if it is no name, or one of the language or of an instance. */
  meaningOf(node: Expression): Local | ModuleBinding | undefined {
    if (node.kind !== "apply" || node.path.length > 0) return undefined;
    const local = this.locals.get(node.name);
    if (local !== undefined) return local;
    const binding = this.scope.lookup(node.name);
    if (binding === undefined) return undefined;
    if (binding.kind === "variable" || binding.kind === "constant" || binding.kind === "builtin") return binding;
    if (binding.kind !== "operator" || binding.operator.home.frame !== null) return { kind: "other" };
    return { kind: "global", operator: binding.operator };
  }

  /** Returns the arguments if `node` applies the operator of a standard module with this name, and otherwise none. */
  argumentsOfBuiltin(node: Expression, name: string): readonly Expression[] {
    const meaning = this.meaningOf(node);
    return node.kind === "apply" && meaning?.kind === "builtin" && meaning.builtin.name === name ? node.args : [];
  }

  /** Returns the local names that `node` may use. */
  localsIn(node: Expression): readonly (readonly [string, Local])[] {
    const names = namesIn(node);
    return [...this.locals].filter(([name]) => names.has(name));
  }

  /** Whether `node` refers to the next state. The names in `bound` are bound around it. */
  isOfStep(node: Expression, bound: readonly string[] = []): boolean {
    if (this.localsIn(node).some(([, local]) => "isOfStep" in local && local.isOfStep)) return true;
    return mentions(node, this.scope, "next", new Set([...this.locals.keys(), ...bound]));
  }

  /** Follows names without arguments to the expression for which they stand. */
  behind(node: Expression): { readonly node: Expression; readonly context: Context } {
    const meaning = node.kind === "apply" && node.args.length === 0 ? this.meaningOf(node) : undefined;
    if (meaning?.kind === "defined") return meaning.context.behind(meaning.node);
    if (meaning?.kind !== "global" || meaning.operator.definition.announced !== undefined)
      return { node, context: this };
    return this.inside(meaning.operator).behind(meaning.operator.definition.body);
  }

  /** Returns the index of the variable for which `node` stands. */
  variableOf(node: Expression): number | undefined {
    const target = this.behind(node);
    const meaning = target.context.meaningOf(target.node);
    return meaning?.kind === "variable" ? meaning.index : undefined;
  }
}

type ModuleBinding =
  | Extract<Binding, { kind: "variable" | "constant" | "builtin" }>
  | { readonly kind: "global"; readonly operator: Operator }
  | { readonly kind: "other" };

const knownNames = new WeakMap<Expression, ReadonlyMap<string, number>>();

/** Returns how often each name occurs in `node`. */
export function namesIn(node: Expression): ReadonlyMap<string, number> {
  const known = knownNames.get(node);
  if (known !== undefined) return known;
  const names = new Map<string, number>();
  const visit = (part: Expression): void => {
    const name = part.kind === "apply" ? (part.path[0]?.name ?? part.name) : undefined;
    if (name !== undefined) names.set(name, (names.get(name) ?? 0) + 1);
    visitParts(part, visit);
  };
  visit(node);
  knownNames.set(node, names);
  return names;
}
