import { TlaError, type SourceLocation } from "../values/fault.ts";
import type { Expression } from "../parse/syntax.ts";

/** Returns the operand of `node` that a number, `<<` (the first) or `>>` (the second of two) selects. */
export function operandOf(node: Expression, selector: string, at: SourceLocation): Expression {
  const operands = operandsOf(node);
  const last = operands.length <= 2 ? operands.length : 0;
  const number = selector === "<<" ? 1 : selector === ">>" ? last : Number(selector);
  const operand = operands[number - 1];
  if (operand !== undefined) return operand;
  const found = operands.length === 1 ? "1 operand" : `${operands.length} operands`;
  throw new TlaError(`there is no part !${selector}: the expression has ${found}`, at);
}

/** Returns the operands in the order in which the reference parser numbers them. */
function operandsOf(node: Expression): readonly Expression[] {
  switch (node.kind) {
    case "apply":
      return node.args;
    case "junction":
      return node.isList ? node.items : pairOf(node);
    case "set":
    case "tuple":
    case "product":
      return node.items;
    case "temporal":
      return node.args;
    case "prime":
    case "unchanged":
    case "enabled":
      return [node.body];
    case "quantifier":
    case "map":
    case "function":
      // `x, y \in S` is one bound for each name, but one set.
      return [...new Set(node.bounds.map((bound) => bound.set))];
    case "filter":
      return [node.bound.set];
    case "choose":
      return node.bound === null ? [] : [node.bound.set];
    default:
      return operandsOfStructure(node);
  }
}

function operandsOfStructure(node: Expression): readonly Expression[] {
  switch (node.kind) {
    case "call": {
      const [only] = node.args;
      return [
        node.fn,
        only !== undefined && node.args.length === 1 ? only : { ...node, kind: "tuple", items: node.args },
      ];
    }
    case "functionSet":
      return [node.domain, node.range];
    case "record":
    case "recordSet":
      return node.fields.map((field) => field.value);
    case "field":
      return [node.record, { kind: "literal", value: node.name, at: node.at }];
    case "except":
      return [node.fn];
    case "step":
      return [node.action, node.subscript];
    case "fairness":
      return [node.subscript, node.action];
    case "if":
      return [node.test, node.yes, node.no];
    default:
      return [];
  }
}

/** Returns the two operands of the last operator in `a /\ b /\ c`, which the parser has collected into one node. */
function pairOf(node: Extract<Expression, { kind: "junction" }>): readonly Expression[] {
  const items = node.items.slice(0, -1);
  const [first] = items;
  const last = node.items.at(-1);
  if (first === undefined || last === undefined) return node.items;
  if (items.length === 1) return [first, last];
  return [{ ...node, items, at: { ...node.at, end: items.at(-1)!.at.end } }, last];
}
