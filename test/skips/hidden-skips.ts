/**
 * Finds code that runs less of a test on a machine that lacks something, without reporting a skip. It knows the usual
 * probes of the machine, and the constants of the same file that are computed from them. It does not follow calls.
 * A branch that skips nothing says why, on the line before it: `// Not a skip: REASON`.
 */

import { childrenOf, parseModule, type SyntaxNode } from "../syntax-tree.ts";

/** Expressions whose value depends on the programs of the machine, on the user, or on the builds of former releases. */
const probe =
  /\b(?:missing[A-Z]\w*|whyNo\w+|lackingPackages|overlayObstacle|formerBuild|getuid|geteuid|userInfo)(?:\?\.)?\(|\b(?:hasBrowser|hasQemu|canTrace|canSkewClocks)\b/;
/** Outside of all tests, these ask the machine, too. Inside of a test they usually examine its results. */
const topLevelProbe = /\b(?:spawnSync|existsSync)\(|\.probe\(\)/;
const testCall = /^(?:test|it|step)\b/;
/** `optionalPart` reports the skip itself. */
const reportsSkip = /\b(?:skip|optionalPart)\(/;

/** Returns the line and the beginning of each such branch in the text of a test file. */
export function hiddenSkips(text: string): readonly string[] {
  // Most files ask nothing of the machine, and need not be parsed.
  if (!probe.test(text) && !topLevelProbe.test(text)) return [];
  const found: string[] = [];
  const machineConstants = new Set<string>();
  const sourceOf = (node: SyntaxNode | undefined): string => (node ? text.slice(node.start, node.end) : "");
  const partOf = (node: SyntaxNode, field: string): string => sourceOf(childrenOf(node, field)[0]);

  function dependsOnMachine(node: SyntaxNode): boolean {
    return probe.test(sourceOf(node)) || variablesIn(node).some((name) => machineConstants.has(name));
  }

  function noteConstants(declarator: SyntaxNode): void {
    const [value] = childrenOf(declarator, "init");
    if (value === undefined || isFunction(value) || reportsSkip.test(sourceOf(value))) return;
    if (/^(?:story|step)\b/.test(sourceOf(value))) return;
    if (!dependsOnMachine(value) && !topLevelProbe.test(sourceOf(value))) return;
    for (const name of childrenOf(declarator, "id").flatMap(variablesIn)) machineConstants.add(name);
  }

  /** Whether a choice between two values only computes the reason for a skip, or adds it to a title. */
  function choosesReason(node: SyntaxNode): boolean {
    const values = [partOf(node, "consequent"), partOf(node, "alternate")];
    return values.some((value) => /^(?:null$|""$|missing\w+\()|\bskipped\b/.test(value));
  }

  function hidesSkip(node: SyntaxNode, isInTest: boolean): boolean {
    if (!["IfStatement", "ConditionalExpression", "LogicalExpression"].includes(node.type)) return false;
    const [condition] = childrenOf(node, node.type === "LogicalExpression" ? "left" : "test");
    if (condition === undefined || !dependsOnMachine(condition)) return false;
    if (node.type === "ConditionalExpression") return isInTest || !choosesReason(node);
    if (node.type === "IfStatement") {
      const branch = partOf(node, "consequent");
      // Outside of a test, a branch may prepare what a skipped test needs, but it may not decide which tests exist.
      const matters = isInTest || /\b(?:test|it|step|describe)[.(]/.test(branch);
      return matters && !reportsSkip.test(branch);
    }
    return isInTest && /\bexpect\b|^\(?await /.test(partOf(node, "right"));
  }

  function report(node: SyntaxNode): void {
    const lines = text.slice(0, node.start).split("\n");
    if (lines.at(-2)?.includes("// Not a skip: ")) return;
    found.push(`${lines.length}: ${sourceOf(node).split("\n")[0]}`);
  }

  function visit(node: SyntaxNode, scope: "suite" | "test" | "other function"): void {
    if (node.type === "VariableDeclarator" && scope !== "other function") {
      if (scope === "suite" || probe.test(sourceOf(node))) noteConstants(node);
    }
    if (scope !== "other function" && hidesSkip(node, scope === "test")) report(node);
    const callee = node.type === "CallExpression" ? partOf(node, "callee") : "";
    if (callee.endsWith(".filter") && scope === "suite" && probe.test(partOf(node, "arguments"))) report(node);
    for (const child of childrenOf(node)) {
      if (scope !== "suite" || !isFunction(child) || /^describe\b/.test(callee)) visit(child, scope);
      else visit(child, testCall.test(callee) ? "test" : "other function");
    }
  }

  visit(parseModule("test.ts", text), "suite");
  return found;
}

function isFunction({ type }: SyntaxNode): boolean {
  return type.includes("Function");
}

/** Returns the variables that an expression uses or a pattern declares. Names of fields are no variables. */
function variablesIn(node: SyntaxNode): readonly string[] {
  if (node.type === "Identifier") return [String(node["name"])];
  if (node.type === "Property") return childrenOf(node, "value").flatMap(variablesIn);
  if (node.type === "MemberExpression") return childrenOf(node, "object").flatMap(variablesIn);
  return childrenOf(node).flatMap(variablesIn);
}
