/** Parses YAML within limits. The library alone overflows the stack on deep nesting, and can take minutes. */

import {
  Composer,
  type CST,
  type Document,
  type DocumentOptions,
  Lexer,
  type ParseOptions,
  Parser,
  YAMLParseError,
} from "yaml";

import { present } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { lineAt, mostNesting } from "../../base/nesting.ts";

/** For the settings of a daemon, a catalogue, and the files for cloud-init, of which a VM stores at most 32 KiB. */
const mostSmallFileTokens = 50_000;

export interface YamlOptions extends Pick<DocumentOptions, "version">, Pick<ParseOptions, "uniqueKeys"> {
  /** Names the text in errors. */
  readonly name: string;
  readonly mostTokens?: number | undefined;
  /** What to do about too many tokens. */
  readonly sizeAdvice?: string | undefined;
}

/** Returns the first document with its errors, and its syntax tree. Throws `INVALID_ARGUMENT` beyond a limit. */
export function parseYaml(text: string, options: YamlOptions): { document: Document.Parsed; syntax: CST.Token[] } {
  const { name, mostTokens = mostSmallFileTokens, sizeAdvice = "Check that it is the right file.", ...rest } = options;
  if (hasMoreTokens(text, mostTokens)) {
    const most = mostTokens.toLocaleString("en");
    throw new UserError("INVALID_ARGUMENT", `${name} has more than ${most} words, signs and line ends`, {
      next: sizeAdvice,
    });
  }
  const syntax = syntaxOf(text, name);
  // A text that is no YAML can have an error at each token, and their stack traces would take minutes.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    const [first, second] = new Composer(rest).compose(syntax, true, text.length);
    const document = present(first, "the composer makes a document even of an empty text");
    if (second !== undefined)
      document.errors.push(
        new YAMLParseError([second.range[0], second.range[1]], "MULTIPLE_DOCS", "Source contains multiple documents"),
      );
    return { document, syntax };
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** Blanks do not count, nor do the control characters that the lexer adds. */
export function hasMoreTokens(text: string, most: number): boolean {
  if (text.length <= most) return false;
  let count = 0;
  for (const lexeme of new Lexer().lex(text)) if ((lexeme > "!" || isLineEnd(lexeme)) && ++count > most) return true;
  return false;
}

const isLineEnd = (lexeme: string): boolean => lexeme === "\n" || lexeme === "\r\n";

function syntaxOf(text: string, name: string): CST.Token[] {
  const parser = new Parser();
  const syntax: CST.Token[] = [];
  for (const lexeme of withShortGaps(new Lexer().lex(text))) {
    for (const token of parser.next(lexeme)) syntax.push(token);
    // The stack also has the document, and the innermost value.
    if (parser.stack.length <= mostNesting + 2) continue;
    const message = `${name}, line ${lineAt(text, parser.offset - 1)}: values are nested more than ${mostNesting} times`;
    throw new UserError("INVALID_ARGUMENT", message, { next: "Check the indentation and the brackets up to there." });
  }
  for (const token of parser.end()) syntax.push(token);
  return syntax;
}

/** Maximum number of consecutive comments, blanks and line ends that are passed to the parser unchanged. */
const longestGap = 16;
/** The lexer sends this before a value, which may then look like a comment or like blanks. */
const valueMarker = "\u001f";

/** The parser needs quadratic time for lines without values. So it gets the rest of a long gap as one empty line. */
function* withShortGaps(lexemes: Iterable<string>): Generator<string, void> {
  let gap = 0;
  let skippedLength = 0;
  /** The beginning of a line that may yet have a value. Null unless lines are being skipped. */
  let buffered: string[] | null = null;
  let former = "";
  function* release(): Generator<string, void> {
    if (skippedLength > 1) yield " ".repeat(skippedLength - 1);
    if (skippedLength > 0) yield "\n";
    yield* buffered ?? [];
    skippedLength = 0;
    buffered = null;
  }
  for (const lexeme of lexemes) {
    const isGap = former !== valueMarker && (isLineEnd(lexeme) || /^(?:#| +$)/.test(lexeme));
    former = lexeme;
    gap = isGap ? gap + 1 : 0;
    if (buffered !== null && isGap) {
      buffered.push(lexeme);
      if (isLineEnd(lexeme)) skippedLength += buffered.splice(0).join("").length;
      continue;
    }
    if (buffered !== null) yield* release();
    yield lexeme;
    if (gap >= longestGap && isLineEnd(lexeme)) buffered = [];
  }
  yield* release();
}
