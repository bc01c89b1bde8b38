/**
 * Finds the parameters and definitions that an expression nearly always evaluates. Generated code evaluates them at
 * once, which is cheaper than on demand. A wrong guess changes no result: after an error the interpreter decides.
 */

import { binaries, unaries } from "../compile/compile-language.ts";
import type { Operator, Scope } from "../compile/scope.ts";
import type { Expression } from "../parse/syntax.ts";
import { visitParts } from "../parse/walk.ts";
import type { Use } from "./context.ts";

type Names = ReadonlySet<string>;

const none: Names = new Set();
const both = (a: Names, b: Names): Names => new Set([...a].filter((name) => b.has(name)));

function any(all: readonly Names[]): Names {
  const names = new Set<string>();
  for (const some of all) for (const name of some) names.add(name);
  return names;
}

/** With this many arms, hardly a name is in all of them, and the search would visit much of the specification. */
const manyArms = 16;

/** By the text, because a specification is loaded again for each set of constants. */
const ofExpressions = { value: new WeakMap<Expression, Names>(), action: new WeakMap<Expression, Names>() };

export function neededBy({ definition: { body }, home }: Operator, use: Use): Names {
  return neededIn(body, home, use);
}

/** Returns the names that `node` nearly always evaluates. An action evaluates all conjuncts unless it is rejected. */
export function neededIn(node: Expression, scope: Scope, use: Use): Names {
  const known = ofExpressions[use];
  if (!known.has(node)) {
    // Ends a recursion.
    known.set(node, none);
    known.set(node, search(node, scope, use));
  }
  return known.get(node)!;
}

/** The generator asks about each LET, so these are remembered. */
const inExpression = (node: Expression, scope: Scope, use: Use): Names =>
  (node.kind === "let" ? neededIn : search)(node, scope, use);

function search(node: Expression, scope: Scope, use: Use): Names {
  const inValue = (part: Expression): Names => inExpression(part, scope, "value");
  const inPart = (part: Expression): Names => inExpression(part, scope, use);
  switch (node.kind) {
    case "junction":
      return node.and && use === "action" ? any(node.items.map(inPart)) : inValue(node.items[0]!);
    case "if":
      return any([inValue(node.test), both(inPart(node.yes), inPart(node.no))]);
    case "case": {
      if (node.arms.length >= manyArms) return inValue(node.arms[0]!.test);
      const arms = [...node.arms.map(({ value }) => value), ...(node.other === null ? [] : [node.other])];
      return any([inValue(node.arms[0]!.test), arms.map(inPart).reduce(both)]);
    }
    case "let":
      return node.definitions.reduceRight(
        (names, one) =>
          one.kind === "operator" && one.parameters.length === 0 && names.has(one.name)
            ? any([names, inValue(one.body)])
            : names,
        inPart(node.body),
      );
    case "apply":
      return any([new Set([node.name]), ...neededArguments(node, scope, use).map(inValue)]);
    default: {
      const parts: Names[] = [];
      // The body of a quantifier is not evaluated for an empty set.
      visitParts(node, (part, bound) => bound.every((name) => name === "@") && parts.push(inValue(part)));
      return any(parts);
    }
  }
}

function neededArguments(
  { name, path, args }: Extract<Expression, { kind: "apply" }>,
  scope: Scope,
  use: Use,
): readonly Expression[] {
  if (args.length === 0 || path.length > 0) return [];
  if (["=>", "/\\", "\\/"].includes(name)) return args.slice(0, 1);
  const binding = scope.lookup(name);
  const isStrict = binding?.kind === "builtin" || Object.hasOwn(binaries, name) || Object.hasOwn(unaries, name);
  if (binding?.kind !== "operator") return isStrict ? args : [];
  const needed = neededBy(binding.operator, use);
  return args.filter((_, index) => needed.has(binding.operator.definition.parameters[index]?.name ?? ""));
}
