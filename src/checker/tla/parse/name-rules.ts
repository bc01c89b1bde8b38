import { TlaError, type SourceLocation } from "../values/fault.ts";
import type {
  Declaration,
  Definition,
  Expression,
  InstanceDefinition,
  OperatorDefinition,
  Parameter,
  Statement,
} from "./syntax.ts";
import { visitParts } from "./walk.ts";

/** Returns where a name from outside the module, or from earlier in it, is defined; undefined for an unknown name. */
export type Origin = (name: string) => string | undefined;

/**
 * Checks the rules for names that the reference parser enforces: a name is defined before it is used, and has only one
 * meaning at any place, also as a parameter or a bound name.
 */
export class NameRules {
  readonly #origin: Origin;
  /** Names bound around the expression that is being checked. */
  readonly #bound = new Map<string, SourceLocation>();
  /** Definitions that come later or are being checked: the offset from which each may be used, and its location. */
  readonly #later = new Map<string, { readonly from: number; readonly at: SourceLocation }>();

  constructor(origin: Origin) {
    this.#origin = origin;
  }

  /** Registers the names that the module declares or defines further down. */
  expect(
    units: readonly { readonly name: string | null; readonly at: SourceLocation; readonly announced?: number }[],
  ): void {
    for (const { name, at, announced = at.end } of units)
      if (name !== null && !this.#later.has(name)) this.#later.set(name, { from: announced, at });
  }

  /** Checks a declaration of the module. Its name is known from here on. */
  declare({ name, at }: Declaration): void {
    this.#refuseKnown(name, at);
    this.#later.delete(name);
  }

  state({ name, body, at }: Statement): void {
    if (name !== null) this.#refuseKnown(name, at);
    this.read(body);
    if (name !== null) this.#later.delete(name);
  }

  /** Checks a definition of the module. Its name is known from here on. */
  define(definition: Definition): void {
    const { name, at } = definition;
    if (name !== null) this.#refuseKnown(name, at);
    this.#body(definition);
    if (name !== null) this.#later.delete(name);
  }

  read(node: Expression): void {
    if (node.kind === "apply") this.#use(node.path[0]?.name ?? node.name, node.at);
    else if (node.kind === "let") return this.#let(node.definitions, node.body);
    else if (node.kind === "literal") return this.#negative(node.value, node.at);
    else if (node.kind === "lambda") return this.#within(node.parameters, node.at, () => this.read(node.body));
    const self = node.kind === "function" ? node.self : null;
    visitParts(node, (part, names) => {
      const inner = names.length === 0 ? names : names.filter((name) => name !== self && name !== "@");
      if (inner.length === 0) this.read(part);
      else
        this.#within(
          inner.map((name) => ({ name })),
          node.at,
          () => this.read(part),
        );
    });
  }

  #body(definition: Definition): void {
    this.#within(definition.parameters, definition.at, () => {
      if (definition.kind === "instance") return this.#substitutions(definition);
      this.#recursion(definition, () => this.read(definition.body));
    });
  }

  #substitutions({ substitutions }: InstanceDefinition): void {
    for (const { value } of substitutions) this.read(value);
  }

  /** Runs `work`. Within it a function may use its own name: `f[n \in S] == … f[n - 1]`. */
  #recursion({ name, body }: OperatorDefinition, work: () => void): void {
    const own = body.kind === "function" && body.self === name ? this.#later.get(name) : undefined;
    if (own !== undefined) this.#later.delete(name);
    work();
    if (own !== undefined) this.#later.set(name, own);
  }

  #let(definitions: readonly Definition[], body: Expression): void {
    const hidden = definitions.map(({ name }) => [name ?? "", this.#later.get(name ?? "")] as const);
    for (const [name] of hidden) this.#later.delete(name);
    this.expect(definitions);
    const known: string[] = [];
    for (const definition of definitions) {
      this.define(definition);
      const { name, at } = definition;
      if (name === null) continue;
      this.#bound.set(name, at);
      known.push(name);
    }
    this.read(body);
    for (const name of known) this.#bound.delete(name);
    for (const [name, later] of hidden) if (later !== undefined) this.#later.set(name, later);
  }

  #within(names: readonly Pick<Parameter, "name">[], at: SourceLocation, work: () => void): void {
    for (const { name } of names) {
      this.#refuseKnown(name, at);
      this.#bound.set(name, at);
    }
    work();
    for (const { name } of names) this.#bound.delete(name);
  }

  #use(name: string, at: SourceLocation): void {
    const later = this.#later.get(name);
    if (later === undefined || at.start >= later.from || this.#bound.has(name) || this.#origin(name) !== undefined)
      return;
    const inside = at.start >= later.at.start && at.end <= later.at.end;
    throw new TlaError(
      inside
        ? `${name} uses itself, but no RECURSIVE announces it`
        : `${name} is used before its definition in line ${later.at.line}`,
      at,
    );
  }

  #negative(value: string | number | boolean, at: SourceLocation): void {
    if (typeof value !== "number" || !(value < 0 || Object.is(value, -0)) || this.#origin("-.") !== undefined) return;
    throw new TlaError(`${value} needs the operator -. of Integers, which is not extended`, at);
  }

  #refuseKnown(name: string, at: SourceLocation): void {
    const bound = this.#bound.get(name);
    const first = bound === undefined ? this.#origin(name) : `in line ${bound.line}`;
    if (first !== undefined) throw new TlaError(`${name} is defined twice: first ${first}`, at);
  }
}
