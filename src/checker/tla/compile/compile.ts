import { located, TlaError, type SourceLocation } from "../values/fault.ts";
import { compileApply } from "./compile-apply.ts";
import { compileChoose, compileFilter, compileFunction, compileMap, compileQuantifier } from "./compile-binders.ts";
import { compileCase, compileIf, compileJunction, compileLet } from "./compile-control.ts";
import { compileEnabled, compilePrime, compileStep, compileUnchanged } from "./compile-next.ts";
import {
  compileCall,
  compileExcept,
  compileField,
  compileFunctionSet,
  compileProduct,
  compileRecord,
  compileRecordSet,
  compileSet,
  compileTuple,
} from "./compile-structures.ts";
import type { Code } from "./registers.ts";
import { refuse, type Scope } from "./scope.ts";
import type { Expression } from "../parse/syntax.ts";
import { interned } from "../values/hashing.ts";
import { checkLiteral } from "../values/kinds.ts";
import { FunctionValue, SetValue, type Value } from "../values/value-kinds.ts";
import { printShort } from "../values/value-print.ts";

/** Compiles `node` in `scope` and resolves its names. Errors in the text are thrown with their source location. */
export function compileExpression(node: Expression, scope: Scope): Code {
  switch (node.kind) {
    case "literal": {
      const value = typeof node.value === "string" ? interned(node.value) : node.value;
      placed(node.at, () => checkLiteral(value));
      return () => value;
    }
    case "apply":
      return compileApply(node, scope);
    case "junction":
      return compileJunction(node, scope);
    case "if":
      return compileIf(node, scope);
    case "case":
      return compileCase(node, scope);
    case "let":
      return compileLet(node, scope);
    case "quantifier":
      return compileQuantifier(node, scope);
    case "choose":
      return compileChoose(node, scope);
    case "filter":
      return compileFilter(node, scope);
    case "map":
      return compileMap(node, scope);
    case "function":
      return compileFunction(node, scope);
    default:
      return compileStructure(node, scope);
  }
}

function compileStructure(node: Expression, scope: Scope): Code {
  switch (node.kind) {
    case "set":
      return compileSet(node, scope);
    case "tuple":
      return compileTuple(node, scope);
    case "product":
      return compileProduct(node, scope);
    case "record":
      return compileRecord(node, scope);
    case "recordSet":
      return compileRecordSet(node, scope);
    case "functionSet":
      return compileFunctionSet(node, scope);
    case "call":
      return compileCall(node, scope);
    case "field":
      return compileField(node, scope);
    case "except":
      return compileExcept(node, scope);
    case "prime":
      return compilePrime(node, scope);
    case "unchanged":
      return compileUnchanged(node, scope);
    case "enabled":
      return compileEnabled(node, scope);
    case "step":
      return compileStep(node, scope);
    default:
      return compileRefused(node, scope);
  }
}

/** Compiles an expression that has no value. Its parts are compiled too, so that unknown names are found. */
function compileRefused(node: Expression, scope: Scope): Code {
  switch (node.kind) {
    case "temporal": {
      const code = refuse(scope, node.at, `the temporal formula with ${node.operator}`);
      for (const arg of node.args) compileExpression(arg, scope);
      return code;
    }
    case "fairness": {
      const code = refuse(scope, node.at, "the fairness condition");
      compileExpression(node.action, scope);
      return code;
    }
    case "unbounded": {
      const code = refuse(scope, node.at, `the quantifier ${node.quantifier} without a set`);
      const inside = scope.inside();
      for (const name of node.names) inside.bind(name);
      compileExpression(node.body, inside);
      return code;
    }
    case "unsupported":
      return refuse(scope, node.at, node.what);
    case "lambda":
      throw new TlaError("LAMBDA stands where a value is wanted", node.at);
    default:
      throw new TlaError(`${node.kind} has no value`, node.at);
  }
}

/** Returns `value` as a boolean. Throws if it is not one. */
export function truth(value: Value, at: SourceLocation): boolean {
  if (typeof value === "boolean") return value;
  throw new TlaError(`TRUE or FALSE expected, but the value is ${printShort(value)}`, at);
}

export function asSet(value: Value, at: SourceLocation | undefined): SetValue {
  if (value instanceof SetValue) return value;
  throw new TlaError(`a set expected, but the value is ${printShort(value)}`, at);
}

export function asFunction(value: Value, at: SourceLocation): FunctionValue {
  if (value instanceof FunctionValue) return value;
  throw new TlaError(`a function expected, but the value is ${printShort(value)}`, at);
}

/** Runs `code` and adds the source location `at` to the errors that it throws. */
export function placed<T>(at: SourceLocation, code: () => T): T {
  try {
    return code();
  } catch (error) {
    throw located(error, at);
  }
}
