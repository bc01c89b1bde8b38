/** Parses TypeScript for the tests that check rules about the code. */

import { parseAst } from "vitest/node";

/** A node of an ESTree. Its other fields depend on its type. */
export interface SyntaxNode {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly [field: string]: unknown;
}

/** `path` only decides whether the text may contain JSX. */
export function parseModule(path: string, text: string): SyntaxNode {
  return parseAst(text, { lang: path.endsWith(".tsx") ? "tsx" : "ts" }) as unknown as SyntaxNode;
}

function isNode(value: unknown): value is SyntaxNode {
  return typeof value === "object" && value !== null && "type" in value;
}

/** Returns the nodes in one field, or in all fields. */
export function childrenOf(node: SyntaxNode, field?: string): readonly SyntaxNode[] {
  // `flat` and `filter` would take several times as long over all sources.
  const children: SyntaxNode[] = [];
  for (const value of field === undefined ? Object.values(node) : [node[field]]) {
    if (Array.isArray(value)) children.push(...value.filter(isNode));
    else if (isNode(value)) children.push(value);
  }
  return children;
}

/** Returns the name of the identifier in a field, or "" if the field has something else. */
export function nameIn(node: SyntaxNode, field: string): string {
  const [child] = childrenOf(node, field);
  return child?.type === "Identifier" ? String(child["name"]) : "";
}
