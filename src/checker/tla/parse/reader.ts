import { TlaError, type SourceLocation, type Source } from "../values/fault.ts";
import type { SyntaxNode } from "./syntax.ts";

/** Maximum nesting of expressions. The parser and the compiler are recursive, and must not exhaust the stack. */
const mostDepth = 500;

/** Gives access to the syntax tree of one module: text and location of a node, and its meaningful children. */
export class Reader {
  readonly source: Source;
  #depth = 0;

  constructor(source: Source) {
    this.source = source;
  }

  location(node: SyntaxNode): SourceLocation {
    return {
      source: this.source,
      line: node.startPosition.row + 1,
      column: node.startPosition.column + 1,
      start: node.startIndex,
      end: node.endIndex,
    };
  }

  text(node: SyntaxNode): string {
    return this.source.text.slice(node.startIndex, node.endIndex);
  }

  /** Returns the children without comments and punctuation. */
  parts(node: SyntaxNode): SyntaxNode[] {
    const result: SyntaxNode[] = [];
    for (const child of node.children) {
      if (child === null || !child.isNamed) continue;
      if (child.type === "comment" || child.type === "block_comment") continue;
      result.push(child);
    }
    return result;
  }

  part(node: SyntaxNode, index: number): SyntaxNode {
    const found = this.parts(node).at(index);
    if (found === undefined) throw this.fail(node, `incomplete ${node.type}`);
    return found;
  }

  fail(node: SyntaxNode, what: string): TlaError {
    return new TlaError(what, this.location(node));
  }

  /** Runs `read`, which reads the parts of `node`. Throws if the nesting is too deep. */
  within<Result>(node: SyntaxNode, read: () => Result): Result {
    if (this.#depth >= mostDepth) throw this.fail(node, `expressions are nested more than ${mostDepth} times`);
    this.#depth += 1;
    try {
      return read();
    } finally {
      this.#depth -= 1;
    }
  }

  /** Returns an error for the first place that is not valid TLA+. */
  syntaxError(node: SyntaxNode): TlaError {
    for (const child of node.children) {
      if (child === null || !child.hasError) continue;
      if (child.isMissing) return this.fail(child, `syntax error: ${child.type} expected`);
      if (!child.isError) return this.within(child, () => this.syntaxError(child));
      const text = this.text(child).replace(/\s+/g, " ").trim().slice(0, 60);
      return this.fail(child, `syntax error near "${text}"`);
    }
    // If the parser recognised no structure in the whole text, the last recognised part is closest to the error.
    const last = node.isError ? this.parts(node).at(-1) : undefined;
    return this.fail(last ?? node, "syntax error");
  }
}

/** Returns the text of a string literal with its escapes resolved. */
export function unescape(quoted: string): string {
  return quoted.slice(1, -1).replace(/\\(.)/g, (_all, letter: string) => {
    const special: Readonly<Record<string, string>> = { n: "\n", t: "\t", r: "\r", f: "\f" };
    return special[letter] ?? letter;
  });
}
