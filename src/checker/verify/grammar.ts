import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { Language, Parser } from "web-tree-sitter";
import type { SyntaxNode, SyntaxParser } from "../tla/parse/syntax.ts";

/**
 * Number of characters that are passed to the parser at a time. The parser often goes back to find the end of a list of
 * conjuncts, and then gets the rest of its piece again. Without pieces, parsing takes ten times as long.
 */
const pieceSize = 256;

let loading: Promise<SyntaxParser> | undefined;

/** Loads the TLA+ grammar of the community, once per process. This takes about 20 ms. */
export function loadGrammar(): Promise<SyntaxParser> {
  loading ??= load();
  return loading;
}

/**
 * Returns the path of the grammar. The build copies it beside this module. When running from the sources, it comes from
 * its package, which only development installs.
 */
function grammarFile(): string {
  const built = fileURLToPath(new URL("tree-sitter-tlaplus.wasm", import.meta.url));
  return existsSync(built)
    ? built
    : createRequire(import.meta.url).resolve("@tlaplus/tree-sitter-tlaplus/tree-sitter-tlaplus.wasm");
}

async function load(): Promise<SyntaxParser> {
  await Parser.init();
  const language = await Language.load(grammarFile());
  return (text) => {
    const parser = new Parser();
    parser.setLanguage(language);
    const tree = parser.parse((index) => text.slice(index, index + pieceSize));
    parser.delete();
    if (tree === null) throw new Error("the grammar gave no tree");
    return tree.rootNode satisfies SyntaxNode;
  };
}
