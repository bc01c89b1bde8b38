import { TlaError } from "../values/fault.ts";
import { parseExpression } from "./parse-expression.ts";
import { announce, parseDefinition, parseParameter } from "./parse-parts.ts";
import { Reader } from "./reader.ts";
import type { Declaration, Definition, Expression, Module, Statement, SyntaxNode, SyntaxParser } from "./syntax.ts";

/** Modules by syntax tree, so that a caller that caches its trees does not convert them again. */
const known = new WeakMap<SyntaxNode, Module[]>();

/**
 * Parses the modules of a text, in their order. Text before and after a module is not TLA+ and is skipped, as the
 * reference parser does.
 */
export function parseModules(name: string, written: string, parse: SyntaxParser): Module[] {
  const text = withoutTabs(written);
  const root = parse(withoutAlgorithms(text));
  let modules = known.get(root);
  if (modules === undefined) known.set(root, (modules = readModules(name, text, root)));
  return modules;
}

/**
 * Replaces tabs outside of strings by spaces up to the next multiple of eight columns. Columns decide which conjuncts
 * belong together, but the grammar counts a tab as one column.
 */
function withoutTabs(text: string): string {
  if (!text.includes("\t")) return text;
  return text.replace(/[^\n]*\t[^\n]*/g, (line) => {
    let result = "";
    for (const [part] of line.matchAll(/"(?:[^"\\]|\\.)*"|\t|[^"\t]+|"/g))
      result += part === "\t" ? " ".repeat(8 - (result.length % 8)) : part;
    return result;
  });
}

/**
 * Hides the start of each PlusCal algorithm. The grammar would parse the comment that contains it, and knows only some
 * versions of that language. All positions stay the same, so the contents of strings can come from the original text.
 */
function withoutAlgorithms(text: string): string {
  return text.replace(/(?<!-)--(?=(fair\s+)?algorithm\s)/g, "  ");
}

function readModules(name: string, text: string, root: SyntaxNode): Module[] {
  const reader = new Reader({ module: name, text });
  if (root.hasError) throw reader.syntaxError(root);
  const modules = reader.parts(root).filter((part) => part.type === "module");
  if (modules.length === 0) throw new TlaError(`no module in the text of ${name}`, reader.location(root));
  return modules.map((node) => parseModule(reader, node));
}

interface Units {
  readonly extends: string[];
  readonly declarations: Declaration[];
  readonly definitions: Definition[];
  readonly statements: Statement[];
  readonly inner: Module[];
}

function parseModule(reader: Reader, node: SyntaxNode): Module {
  const units: Units = { extends: [], declarations: [], definitions: [], statements: [], inner: [] };
  let name = "";
  const parts = reader.parts(node);
  for (const part of parts) {
    if (part.type === "identifier") name = reader.text(part);
    else parseUnit(reader, part, units);
  }
  return { name, at: reader.location(node), ...units, definitions: announce(reader, parts, units.definitions) };
}

function parseUnit(reader: Reader, node: SyntaxNode, units: Units): void {
  switch (node.type) {
    case "extends":
      units.extends.push(...reader.parts(node).map((part) => reader.text(part)));
      return;
    case "variable_declaration":
    case "constant_declaration": {
      const kind = node.type === "variable_declaration" ? "variable" : "constant";
      for (const part of reader.parts(node))
        units.declarations.push({ kind, ...parseParameter(reader, part), at: reader.location(part) });
      return;
    }
    case "local_definition":
      pushDefinition(reader, reader.part(node, 0), true, units);
      return;
    case "operator_definition":
    case "function_definition":
    case "instance":
    case "module_definition":
      pushDefinition(reader, node, false, units);
      return;
    case "assumption":
    case "theorem":
      // As in TLC, an axiom is not evaluated.
      units.statements.push(
        parseStatement(reader, node, reader.text(node).startsWith("AXIOM") ? "theorem" : node.type),
      );
      return;
    case "module":
      units.inner.push(parseModule(reader, node));
      return;
    case "header_line":
    case "single_line":
    case "double_line":
    case "recursive_declaration":
    // Proof statements do not affect values.
    case "use_or_hide":
      return;
    default:
      throw reader.fail(node, `${node.type} is not a unit of a module that is understood`);
  }
}

/** Parses an assumption, or a theorem without its proof. */
function parseStatement(reader: Reader, node: SyntaxNode, kind: Statement["kind"]): Statement {
  const parts = reader.parts(node);
  const isNamed = parts[1]?.type === "def_eq";
  const statement = parts[isNamed ? 2 : 0]!;
  const body: Expression =
    statement.type === "assume_prove"
      ? { kind: "unsupported", what: "a theorem with ASSUME and PROVE", at: reader.location(statement) }
      : parseExpression(reader, statement);
  return { kind, name: isNamed ? reader.text(parts[0]!) : null, body, at: reader.location(node) };
}

function pushDefinition(reader: Reader, node: SyntaxNode, local: boolean, units: Units): void {
  const definition = parseDefinition(reader, node, local);
  if (definition !== null) units.definitions.push(definition);
}
