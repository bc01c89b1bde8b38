/**
 * Finds out whether a specification walks through JSON data, as through a trace, or only takes constants from it.
 *
 * The analysis follows three things through all definitions: the *data*, which are the result of `ndJsonDeserialize` or
 * `JsonDeserialize` and the sequences that are made of it; *positions*, which come from the length or the domain of the
 * data; and the variables that a value depends on. A specification walks if the state chooses an item of the data, as
 * in `Log[l]`, or meets a position, as in `l <= Len(Log)`. `Log[1].nodes` and a set of all lines are constants.
 */

import { assignedVariable, namedVariable } from "./assigned.ts";
import { resolve, type Apply } from "./compile-apply.ts";
import type { Operator, Scope } from "./scope.ts";
import type { Expression, OperatorDefinition } from "../parse/syntax.ts";
import { visitParts } from "../parse/walk.ts";
import { textAt, type SourceLocation } from "../values/fault.ts";

/** Stands for `TLCGet` among the indexes of variables. */
export const searchCounter = -1;

/** An expression such as `Log[l]` or `Head(rest)`. */
export interface Selection {
  /** The text that chooses the item. */
  readonly cursor: string;
  /** The indexes of the variables that it depends on. */
  readonly variables: readonly number[];
}

export interface DataUse {
  readonly selections: ReadonlyMap<SourceLocation, Selection>;
  /** Whether the state, or a counter of the search, meets a position. */
  readonly measures: boolean;
}

interface Origin {
  readonly isData: boolean;
  readonly isPosition: boolean;
  readonly variables: readonly number[];
}

/** The names that are bound inside of a definition. */
type Locals = ReadonlyMap<string, (args: readonly Origin[]) => Origin>;

const constant: Origin = { isData: false, isPosition: false, variables: [] };
const connective = /^(~|=>|\\equiv|\/\\|\\\/)$/;
const comparison = /^(=|#|<|>|\\leq|\\geq|\\in|\\notin|\\subseteq)$/;
const ofSequences = /^(ToSet|Range|Cardinality)$/;

export function dataUseOf(operators: readonly Operator[]): DataUse {
  // The first round finds the variables that hold the data.
  const holders = new Set<number>();
  const [, use] = [new Analysis(holders), new Analysis(holders)].map((analysis) => {
    for (const operator of operators) analysis.call(operator, []);
    return analysis;
  });
  return use!;
}

function joined(origins: readonly Origin[]): Origin {
  return {
    isData: origins.some(({ isData }) => isData),
    isPosition: origins.some(({ isPosition }) => isPosition),
    variables: [...new Set(origins.flatMap(({ variables }) => variables))].sort((a, b) => a - b),
  };
}

function plain({ variables }: Origin): Origin {
  return { ...constant, variables };
}

class Analysis implements DataUse {
  readonly selections = new Map<SourceLocation, Selection>();
  measures = false;
  readonly #holders: Set<number>;
  readonly #results = new Map<object, Map<string, Origin>>();

  constructor(holders: Set<number>) {
    this.#holders = holders;
  }

  call(operator: Operator, args: readonly Origin[]): Origin {
    return this.#body(operator, operator.definition, operator.home, new Map(), args);
  }

  /** Analyses a definition once for each kind of arguments. `key` is the same for all its calls. */
  #body(key: object, definition: OperatorDefinition, scope: Scope, outer: Locals, args: readonly Origin[]): Origin {
    let results = this.#results.get(key);
    if (results === undefined) this.#results.set(key, (results = new Map()));
    const kind = JSON.stringify(args);
    if (!results.has(kind)) {
      // A recursive call returns what it was given.
      results.set(kind, joined(args));
      const locals = new Map(outer);
      definition.parameters.forEach(({ name }, index) =>
        locals.set(name, (own) => joined([args[index] ?? constant, ...own])),
      );
      results.set(kind, this.#of(definition.body, scope, locals));
    }
    return results.get(kind)!;
  }

  #of(node: Expression, scope: Scope, locals: Locals): Origin {
    if (node.kind === "let") {
      const inner = new Map(locals);
      for (const one of node.definitions) {
        const key = {};
        inner.set(one.name ?? "", (args) =>
          one.kind === "operator" ? this.#body(key, one, scope, inner, args) : constant,
        );
      }
      return this.#of(node.body, scope, inner);
    }
    const parts: Origin[] = [];
    visitParts(node, (part, bound) => {
      // The sets come before the body, and the names get what these depend on.
      const element = { ...joined(parts), isData: false };
      const inner =
        bound.length === 0 ? locals : new Map([...locals, ...bound.map((name) => [name, () => element] as const)]);
      parts.push(this.#of(part, scope, inner));
    });
    const all = joined(parts);
    switch (node.kind) {
      case "apply":
        return this.#ofName(node, parts.slice(parts.length - node.args.length), scope, locals);
      case "call":
        return this.#ofCall(node, parts[0]!, joined(parts.slice(1)));
      case "function":
        return { ...plain(all), isData: all.isData || all.isPosition };
      case "filter":
        return { ...plain(all), isPosition: parts[0]!.isPosition };
      case "map":
      case "junction":
      case "quantifier":
        return plain(all);
      default:
        return all;
    }
  }

  #ofCall(node: Extract<Expression, { kind: "call" }>, target: Origin, index: Origin): Origin {
    const all = joined([target, index]);
    const isLiteral = node.args.every(({ kind }) => kind === "literal");
    const isWalk = target.variables.length === 0 ? index.variables.length > 0 : isLiteral || index.variables.length > 0;
    if (target.isData && isWalk) this.#select(node.at, node.args, index.variables.length > 0 ? index : target);
    return { ...plain(all), isData: target.isData && !isWalk && !isLiteral };
  }

  #ofName(node: Apply, args: readonly Origin[], scope: Scope, locals: Locals): Origin {
    const first = node.path[0]?.name ?? node.name;
    const local = locals.get(first);
    if (local !== undefined) return local(args);
    const binding = scope.lookup(first) === undefined ? undefined : resolve(node, scope);
    switch (binding?.kind) {
      case "variable":
        return { ...constant, isData: this.#holders.has(binding.index), variables: [binding.index] };
      case "operator":
        return this.call(binding.operator, args);
      case "alias":
        return joined([this.#of(binding.expression, binding.scope, new Map()), ...args]);
      default:
        return this.#ofBuiltin(binding?.kind === "builtin" ? binding.builtin.name : node.name, node, args, scope);
    }
  }

  #ofBuiltin(name: string, node: Apply, args: readonly Origin[], scope: Scope): Origin {
    const all = joined(args);
    if (name === "ndJsonDeserialize" || name === "JsonDeserialize") return { ...constant, isData: true };
    if (name.startsWith("TLCGet")) return { ...constant, variables: [searchCounter] };
    if (name === "Len" || name === "DOMAIN") return { ...plain(all), isPosition: all.isData };
    if (name === "Head" && all.isData && all.variables.length > 0) this.#select(node.at, node.args, all);
    if (name === "Head" || connective.test(name) || ofSequences.test(name)) return plain(all);
    const meets = (one: Origin): boolean => args.some((other) => other !== one && other.variables.length > 0);
    this.measures ||= args.some((one) => one.isPosition && meets(one));
    const [left] = node.args;
    if (name === "=" && left !== undefined && args[1]!.isData) {
      const variable = namedVariable(left, scope) ?? assignedVariable(left, scope);
      if (variable !== undefined) this.#holders.add(variable.index);
    }
    if (comparison.test(name)) return plain(all);
    // A part that the state cuts out, such as the lines so far, is another sequence in each state.
    return {
      ...all,
      isData: args.some(({ isData, variables }) => isData && variables.length === all.variables.length),
    };
  }

  #select(at: SourceLocation, args: readonly Expression[], by: Origin): void {
    const variables = [...new Set([...(this.selections.get(at)?.variables ?? []), ...by.variables])];
    this.selections.set(at, { cursor: args.map((arg) => textAt(arg.at)).join(), variables });
  }
}
