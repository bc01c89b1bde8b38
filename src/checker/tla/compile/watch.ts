import { resolve } from "./compile-apply.ts";
import { compileExpression } from "./compile.ts";
import { Fault, textAt, TlaError, type SourceLocation } from "../values/fault.ts";
import type { Code, Frame } from "./registers.ts";
import type { Scope } from "./scope.ts";
import type { Expression } from "../parse/syntax.ts";
import type { Value } from "../values/value-kinds.ts";
import { argumentsOf, visitParts } from "../parse/walk.ts";

/** A conjunct that was false, with its context. */
export interface Failure {
  /** The enclosing operators, outermost first. */
  readonly path: readonly string[];
  /** The conjunct as written. */
  readonly conjunct: string;
  readonly module: string;
  readonly line: number;
  readonly column: number;
  /** The number of conjuncts before it that were true. */
  readonly progress: number;
  /** Parts of the conjunct with their values, or with an error message if a part has none. */
  readonly values: readonly {
    readonly expression: string;
    readonly value: Value | undefined;
    readonly error?: string;
  }[];
  /** For an equation: its two sides. `isWritten`: the right one is as a line has written it. */
  readonly sides?: { readonly left: Value; readonly right: Value; readonly isWritten?: boolean } | undefined;
}

/** The parts to evaluate if a conjunct fails. */
export interface Probe {
  readonly at: SourceLocation;
  readonly parts: readonly Part[];
  /** The two sides of an equation. */
  readonly sides: readonly (Code | undefined)[];
}

interface Part {
  readonly text: string;
  readonly code: Code;
}

const mostFailures = 64;
const mostParts = 12;

/** Follows a search and keeps the failures of the branches that came furthest. */
export class Watch {
  readonly #failures: Failure[] = [];
  #path: readonly string[] = [];
  #progress = 0;
  /** The number of failed branches, including those that are not kept. */
  tried = 0;
  readonly isThorough: boolean;

  /**
   * A thorough watch also looks into a false condition: it finds the conjunct in it, the element of a `\A`, and the
   * nearest case of an `\E` or a `\/`. It reports an `\E` over an empty set, too.
   */
  constructor(isThorough = false) {
    this.isThorough = isThorough;
  }

  /** Whether the search goes through the parts of this condition. These forms have only one way to be true. */
  enters(node: Expression, scope: Scope): boolean {
    if (!this.isThorough) return false;
    if (node.kind === "junction") return node.and;
    if (node.kind === "quantifier") return node.every;
    if (node.kind !== "apply") return node.kind === "let";
    if (node.name === "=>") return true;
    const binding = node.path.length === 0 ? scope.lookup(node.name) : undefined;
    return binding?.kind === "operator" && binding.operator.definition.announced === undefined;
  }

  probe(node: Expression, scope: Scope): Probe {
    const { at } = node;
    if (node.kind === "unchanged") {
      const now = { text: textAt(node.body.at), code: compileExpression(node.body, scope) };
      const next = {
        text: `${textAt(node.body.at)}'`,
        code: compileExpression({ kind: "prime", body: node.body, at }, scope),
      };
      return { at, parts: [now, next], sides: [now.code, next.code] };
    }
    const sides = argumentsOf(node, "=").map((side) => tryCompile(side, scope));
    return { at, parts: [...decisiveParts(node, scope), ...partsOfDefinition(node, scope)], sides };
  }

  failed(probe: Probe, frame: Frame): boolean {
    this.tried += 1;
    const last = this.#failures.at(-1);
    if (this.#failures.length >= mostFailures && last !== undefined && last.progress >= this.#progress) return false;
    const { at } = probe;
    const values = probe.parts.map(({ text, code }) => evaluatePart(text, code, frame));
    const [left, right] = probe.sides.map((code) => code && evaluatePart("", code, frame).value);
    this.#failures.push({
      path: this.#path,
      conjunct: textAt(at),
      module: at.source.module,
      line: at.line,
      column: at.column,
      progress: this.#progress,
      values,
      sides: left === undefined || right === undefined ? undefined : { left, right },
    });
    this.#failures.sort((a, b) => b.progress - a.progress);
    if (this.#failures.length > mostFailures) this.#failures.pop();
    return false;
  }

  /** Runs the cases of a false `\/` or `\E`. The condition itself counts if none of them names a false part. */
  among(probe: Probe, frame: Frame, cases: (frame: Frame) => boolean): boolean {
    const { tried } = this;
    const text = textAt(probe.at);
    this.within(text.startsWith("\\E") ? (text.split(":")[0] ?? "").trim() : "\\/", () => cases(frame));
    return this.tried === tried && this.failed(probe, frame);
  }

  passed(): void {
    this.#progress += 1;
  }

  left(): void {
    this.#progress -= 1;
  }

  /** Runs `run` as the body of the operator `name`. */
  within(name: string, run: () => boolean): boolean {
    const before = this.#path;
    this.#path = [...before, name];
    const stop = run();
    this.#path = before;
    return stop;
  }

  /** Runs the continuation after the body of an operator. */
  outside(run: () => boolean): boolean {
    const before = this.#path;
    this.#path = before.slice(0, -1);
    const stop = run();
    this.#path = before;
    return stop;
  }

  /** Returns the failures, the deepest first. */
  report(): readonly Failure[] {
    return this.#failures;
  }
}

/** Returns the parts of `node` that have their own value, without duplicates. */
function decisiveParts(node: Expression, scope: Scope): Part[] {
  const texts = new Set<string>([textAt(node.at)]);
  const parts: Part[] = [];
  const collect = (part: Expression, bound: readonly string[]): void => {
    // Names that a quantifier binds have no value outside of it.
    if (bound.length > 0) return;
    const text = textAt(part.at);
    if (isInformative(part) && !texts.has(text) && parts.length < mostParts) {
      texts.add(text);
      const code = tryCompile(part, scope);
      if (code !== undefined) parts.push({ text, code });
    }
    visitParts(part, collect);
  };
  visitParts(node, collect);
  return parts;
}

/**
 * If the conjunct is only the name or a call of a definition, returns the parts of that definition, because they show
 * the reason.
 */
function partsOfDefinition(node: Expression, scope: Scope): Part[] {
  if (node.kind !== "apply" || (node.path.length === 0 && scope.lookup(node.name) === undefined)) return [];
  const binding = resolve(node, scope);
  if (binding.kind !== "operator") return [];
  const { definition, home } = binding.operator;
  const { parameters, body, name } = definition;
  if (parameters.length !== node.args.length || parameters.some(({ arity }) => arity > 0)) return [];
  const inner = home.within(scope.layout).inside();
  parameters.forEach((parameter, index) =>
    inner.names.set(parameter.name, { kind: "alias", expression: node.args[index]!, scope }),
  );
  // The arguments are already among the parts of the call.
  const own = new Set(parameters.map((parameter) => parameter.name));
  return decisiveParts(body, inner).flatMap(({ text, code }) =>
    own.has(text) ? [] : [{ text: `${name}: ${text}`, code }],
  );
}

function isInformative(node: Expression): boolean {
  return node.kind === "apply" || node.kind === "call" || node.kind === "field" || node.kind === "prime";
}

function tryCompile(node: Expression, scope: Scope): Code | undefined {
  try {
    return compileExpression(node, scope);
  } catch (error) {
    // Some parts are names of operators, which have no value.
    if (error instanceof TlaError) return undefined;
    throw error;
  }
}

function evaluatePart(expression: string, code: Code, frame: Frame): Failure["values"][number] {
  try {
    return { expression, value: code(frame) };
  } catch (error) {
    if (error instanceof TlaError || error instanceof Fault)
      return { expression, value: undefined, error: error instanceof TlaError ? error.what : error.message };
    throw error;
  }
}
