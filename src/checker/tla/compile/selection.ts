/**
 * Names of parts of definitions: `Op!2` is the second operand in the definition of Op, `Op!label` the expression with
 * that label. The rules are those of the reference parser.
 */

import { operandOf } from "./operands.ts";
import { TlaError, type SourceLocation } from "../values/fault.ts";
import type { Binding, Scope } from "./scope.ts";
import type { Definition, Expression, InstanceStep, Parameter } from "../parse/syntax.ts";
import { visitParts } from "../parse/walk.ts";

type Apply = Extract<Expression, { kind: "apply" }>;

/** Returns the meaning of `use` if the name at `index` of its path is that of a definition, not of an instance. */
export function selectPart(binding: Binding, use: Apply, index: number, caller: Scope): Binding {
  const selection = new Selection(binding, use.path[index]!, caller, use.at);
  // The arguments of the last selector are those of the whole name.
  const selectors: readonly InstanceStep[] = [...use.path.slice(index + 1), { name: use.name, args: [] }];
  for (let index = 0; index < selectors.length; index++) {
    const { name, args } = selectors[index]!;
    if (name === ":") {
      if (selectors.length > 1) throw new TlaError("!: is supported only directly after a definition", use.at);
    } else if (name === "@" || name === "()") selection.body(args);
    else if (!/^(\d+|<<|>>)$/.test(name)) selection.label(name, args);
    else if (selection.isCase) selection.arm(name, selectors[++index]?.name);
    else selection.operand(name);
  }
  return selection.binding;
}

/** The path from a definition to one of its parts. */
class Selection {
  #node: Expression;
  /** Gives the names that are bound around the part their values. */
  readonly #scope: Scope;
  readonly #caller: Scope;
  readonly #at: SourceLocation;
  /** The bound names that have no value. If there are any, the part is an operator. */
  readonly #parameters: Parameter[] = [];
  /** The LET definitions around the part. */
  readonly #around: (readonly Definition[])[] = [];

  constructor(binding: Binding, { name, args }: InstanceStep, caller: Scope, at: SourceLocation) {
    this.#caller = caller;
    this.#at = at;
    const inside = (scope: Scope): Scope => (caller.frame === null ? scope.inside() : scope.within(caller.frame));
    if (binding.kind === "operator") {
      this.#node = binding.operator.definition.body;
      this.#scope = inside(binding.operator.home);
      this.#bind(binding.operator.definition.parameters, args, name);
    } else if (binding.kind === "let" || binding.kind === "alias") {
      this.#node = binding.kind === "let" ? binding.body : binding.expression;
      this.#scope = inside(binding.scope);
    } else throw new TlaError(`${name} is neither an instance of a module nor a definition with parts`, at);
  }

  get isCase(): boolean {
    return this.#node.kind === "case";
  }

  get binding(): Binding {
    const inner = this.#around.reduceRight<Expression>(
      (body, definitions) => ({ kind: "let", definitions, body, at: body.at }),
      this.#node,
    );
    const expression: Expression =
      this.#parameters.length === 0
        ? inner
        : { kind: "lambda", parameters: this.#parameters, body: inner, at: inner.at };
    return { kind: "alias", expression, scope: this.#scope };
  }

  /** Selects an operand by its number, `<<` or `>>`. */
  operand(selector: string): void {
    if (this.#node.kind === "let") {
      if (selector !== "1" && selector !== "<<") throw new TlaError("a LET has only the operand !1", this.#at);
      this.#around.push(this.#node.definitions);
      this.#node = this.#node.body;
    } else this.#node = operandOf(this.#node, selector, this.#at);
  }

  /** Selects the test or the value of an arm of a CASE. */
  arm(selector: string, part: string | undefined): void {
    const arm = this.#node.kind === "case" ? this.#node.arms[Number(selector) - 1] : undefined;
    if (arm === undefined || (part !== "1" && part !== "2"))
      throw new TlaError("a part of a CASE is named by the number of its arm and 1 or 2, as in !3!1", this.#at);
    this.#node = part === "1" ? arm.test : arm.value;
  }

  /** Selects the body of a quantifier or another expression that binds names. */
  body(args: readonly Expression[]): void {
    const node = this.#node;
    if (node.kind === "function" && node.self !== null)
      throw new TlaError("naming a part of the definition of a function is not supported", this.#at);
    const names = boundNames(node);
    if (names === undefined || !("body" in node))
      throw new TlaError("!@ and !(…) need an expression that binds names, such as a quantifier", this.#at);
    this.#bind(
      names.map((name) => ({ name, arity: 0 })),
      args,
      "the selected expression",
    );
    this.#node = node.body;
  }

  label(name: string, args: readonly Expression[]): void {
    const found = findLabel(this.#node, name, []);
    if (found === undefined) throw new TlaError(`there is no label ${name} in the definition`, this.#at);
    this.#around.push(...found.around);
    this.#bind(found.node.label!.parameters, args, name);
    const { label: _, ...node } = found.node;
    this.#node = node;
  }

  #bind(parameters: readonly Parameter[], args: readonly Expression[], name: string): void {
    if (args.length === 0) {
      this.#parameters.push(...parameters);
      return;
    }
    if (args.length !== parameters.length)
      throw new TlaError(`${name} takes ${parameters.length} arguments, ${args.length} given`, this.#at);
    parameters.forEach((parameter, index) =>
      this.#scope.names.set(parameter.name, { kind: "alias", expression: args[index]!, scope: this.#caller }),
    );
  }
}

function boundNames(node: Expression): readonly string[] | undefined {
  switch (node.kind) {
    case "quantifier":
    case "map":
    case "function":
      return node.bounds.flatMap((bound) => bound.names);
    case "filter":
      return node.bound.names;
    case "choose":
    case "unbounded":
      return node.names;
    case "lambda":
      return node.parameters.map((parameter) => parameter.name);
    default:
      return undefined;
  }
}

interface Labelled {
  readonly node: Expression;
  readonly around: readonly (readonly Definition[])[];
}

/** Finds the label in `node`. Labels inside of other labels can only be reached through those. */
function findLabel(node: Expression, name: string, around: Labelled["around"]): Labelled | undefined {
  if (node.label !== undefined) return node.label.name === name ? { node, around } : undefined;
  if (node.kind === "let") return findLabel(node.body, name, [...around, node.definitions]);
  let found: Labelled | undefined;
  visitParts(node, (part) => (found ??= findLabel(part, name, around)));
  return found;
}
