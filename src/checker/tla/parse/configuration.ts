import { brackets, mostNesting, tooDeepLine } from "../../../base/nesting.ts";
import { withoutComments } from "./comments.ts";
import { infixOperators } from "./operator-table.ts";
import { equal } from "../values/equality.ts";
import { FiniteSet } from "../values/finite-set.ts";
import { ModelValue, type Value } from "../values/value-kinds.ts";

/** A statement `name <-[module] replacement` or `name = [module]value`. */
export type ModuleOverride = { readonly module: string; readonly name: string } & (
  | { readonly replacement: string }
  | { readonly value: Value }
);

/** The content of a TLC configuration file (`.cfg`). */
export interface Configuration {
  readonly constants: Map<string, Value>;
  /** The model values and strings in the values of constants, in the order of the text. */
  readonly texts: string[];
  /** `Name <- Definition`. */
  readonly overrides: Map<string, string>;
  readonly moduleOverrides: ModuleOverride[];
  specification: string | undefined;
  init: string | undefined;
  next: string | undefined;
  readonly invariants: string[];
  readonly properties: string[];
  readonly constraints: string[];
  readonly actionConstraints: string[];
  readonly symmetry: string[];
  /** `_POSSIBLE`: predicates that must be true in some state, or of some step. */
  readonly possibilities: string[];
  view: string | undefined;
  alias: string | undefined;
  postcondition: string | undefined;
  checkDeadlock: boolean;
  /** False if `checkDeadlock` has its default. */
  hasDeadlockEntry: boolean;
}

interface Token {
  readonly text: string;
  readonly line: number;
}

/** A syntax error in a configuration, with its line. */
export class ConfigurationError extends Error {
  override readonly name = "ConfigurationError";
  readonly line: number;

  constructor(what: string, line: number) {
    super(`line ${line}: ${what}`);
    this.line = line;
  }
}

const tokenPattern =
  /"(?:[^"\\\n]|\\.)*"|<-|-?[0-9]+(?![A-Za-z_0-9])|[A-Za-z_0-9]+(?:![A-Za-z_0-9]+)*|\\[a-z]+|[-+*/^%&|$#!?@:.>]+|\S/g;

const symbols = new Set([...infixOperators.values()].map(({ symbol }) => symbol));

function tokenize(written: string): Token[] {
  const text = withoutComments(written);
  const tokens: Token[] = [];
  let line = 1;
  let last = 0;
  for (const match of text.matchAll(tokenPattern)) {
    line += newlines(text.slice(last, match.index));
    last = match.index;
    const [token] = match;
    tokens.push({ text: token, line });
  }
  return tokens;
}

function newlines(text: string): number {
  return text.split("\n").length - 1;
}

const keywords = new Set(
  `CONSTANT CONSTANTS SPECIFICATION INIT NEXT INVARIANT INVARIANTS PROPERTY PROPERTIES CONSTRAINT CONSTRAINTS
   ACTION_CONSTRAINT ACTION_CONSTRAINTS SYMMETRY VIEW ALIAS POSTCONDITION POSTCONDITIONS CHECK_DEADLOCK
   _POSSIBLE _PERIODIC _RL_REWARD`.split(/\s+/),
);

/** Statements that have a single value. A second one would hide the first. */
const singleKeywords = /^(SPECIFICATION|INIT|NEXT|VIEW|ALIAS|POSTCONDITION|CHECK_DEADLOCK)S?$/;

/**
 * Returns the section `---- CONFIG name ----` of a `.tla` file, or undefined if there is none. Empty lines before it
 * keep the line numbers of the file.
 */
export function configurationSection(text: string, name: string): string | undefined {
  const lines = text.split("\n");
  const start = lines.findIndex((line) => /^-{4,}\s*CONFIG\s+(\w+)\s*-{4,}\s*$/.exec(line)?.[1] === name) + 1;
  if (start === 0) return undefined;
  const end = lines.findIndex((line, index) => index >= start && line.startsWith("===="));
  return "\n".repeat(start) + lines.slice(start, end < 0 ? undefined : end).join("\n");
}

/** Parses the text of a `.cfg` file as TLC does. Throws `ConfigurationError`. */
export function parseConfiguration(text: string): Configuration {
  const deepLine = tooDeepLine(withoutComments(text), brackets);
  if (deepLine !== null) throw new ConfigurationError(`values are nested more than ${mostNesting} times`, deepLine);
  return new ConfigurationReader(tokenize(text)).read();
}

class ConfigurationReader {
  readonly #tokens: readonly Token[];
  #position = 0;
  readonly #seen = new Set<string>();
  readonly #result: Configuration = {
    constants: new Map(),
    texts: [],
    overrides: new Map(),
    moduleOverrides: [],
    specification: undefined,
    init: undefined,
    next: undefined,
    invariants: [],
    properties: [],
    constraints: [],
    actionConstraints: [],
    symmetry: [],
    possibilities: [],
    view: undefined,
    alias: undefined,
    postcondition: undefined,
    checkDeadlock: true,
    hasDeadlockEntry: false,
  };

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  read(): Configuration {
    while (this.#position < this.#tokens.length) this.#statement(this.#next());
    return this.#result;
  }

  #statement(keyword: Token): void {
    const result = this.#result;
    this.#refuseRepetition(keyword);
    switch (keyword.text) {
      case "CONSTANT":
      case "CONSTANTS":
        while (this.#atName() || this.#atSymbol()) this.#constant();
        return;
      case "SPECIFICATION":
        result.specification = this.#name();
        return;
      case "INIT":
        result.init = this.#name();
        return;
      case "NEXT":
        result.next = this.#name();
        return;
      case "VIEW":
        result.view = this.#name();
        return;
      case "ALIAS":
        result.alias = this.#name();
        return;
      case "POSTCONDITION":
      case "POSTCONDITIONS":
        result.postcondition = this.#name();
        if (this.#atName() || this.#peek() === ",")
          throw new ConfigurationError("only one postcondition is supported; define their conjunction", keyword.line);
        return;
      case "_PERIODIC":
      case "_RL_REWARD":
        throw new ConfigurationError(`${keyword.text} is not supported; leave it out`, keyword.line);
      case "CHECK_DEADLOCK":
        result.checkDeadlock = this.#truth();
        result.hasDeadlockEntry = true;
        return;
      default:
        this.#names(this.#list(keyword));
    }
  }

  #refuseRepetition({ text, line }: Token): void {
    const keyword = singleKeywords.exec(text)?.[1];
    if (keyword === undefined) return;
    if (this.#seen.has(keyword)) throw new ConfigurationError(`${keyword} occurs twice; keep one of them`, line);
    this.#seen.add(keyword);
  }

  #list(keyword: Token): string[] {
    const { invariants, properties, constraints, actionConstraints, symmetry, possibilities } = this.#result;
    const lists: Readonly<Record<string, string[]>> = {
      INVARIANT: invariants,
      PROPERTY: properties,
      PROPERTIE: properties,
      CONSTRAINT: constraints,
      ACTION_CONSTRAINT: actionConstraints,
      SYMMETRY: symmetry,
      _POSSIBLE: possibilities,
    };
    const list = keywords.has(keyword.text) ? lists[keyword.text.replace(/S$/, "")] : undefined;
    if (list === undefined)
      throw new ConfigurationError(`${keyword.text} is not a statement of a configuration`, keyword.line);
    return list;
  }

  #names(into: string[]): void {
    while (this.#atName()) {
      into.push(this.#name());
      if (this.#peek() === ",") this.#next();
    }
  }

  #peek(): string | undefined {
    return this.#tokens[this.#position]?.text;
  }

  #next(): Token {
    const token = this.#tokens[this.#position];
    if (token === undefined)
      throw new ConfigurationError(
        "the configuration ends in the middle of a statement",
        this.#tokens.at(-1)?.line ?? 1,
      );
    this.#position += 1;
    return token;
  }

  #expect(text: string): void {
    const token = this.#next();
    if (token.text !== text) throw new ConfigurationError(`${text} expected, but there is ${token.text}`, token.line);
  }

  #atName(): boolean {
    const text = this.#peek();
    return text !== undefined && /^[A-Za-z_0-9!]*[A-Za-z][A-Za-z_0-9!]*$/.test(text) && !keywords.has(text);
  }

  #name(): string {
    if (!this.#atName())
      throw new ConfigurationError(
        `a name expected, but there is ${this.#peek() ?? "nothing"}`,
        this.#tokens[this.#position]?.line ?? this.#tokens.at(-1)!.line,
      );
    return this.#next().text;
  }

  #atSymbol(): boolean {
    return symbols.has(this.#peek() ?? "");
  }

  #nameOrSymbol(): string {
    return this.#atSymbol() ? this.#next().text : this.#name();
  }

  #truth(): boolean {
    const token = this.#next();
    if (token.text !== "TRUE" && token.text !== "FALSE")
      throw new ConfigurationError("TRUE or FALSE expected", token.line);
    return token.text === "TRUE";
  }

  #constant(): void {
    const { text: name, line } = this.#next();
    const { constants, overrides, moduleOverrides } = this.#result;
    if (this.#peek() === "(") {
      const advice = `define an operator, and write ${name} <- ThatOperator`;
      throw new ConfigurationError(`values of ${name} for single arguments are not supported; ${advice}`, line);
    }
    const isValue = this.#peek() === "=";
    this.#expect(isValue ? "=" : "<-");
    if (this.#peek() === "[") {
      this.#next();
      const module = this.#name();
      this.#expect("]");
      moduleOverrides.push({
        module,
        name,
        ...(isValue ? { value: this.#value() } : { replacement: this.#nameOrSymbol() }),
      });
    } else if (isValue) {
      const value = this.#value();
      if (!equal(constants.get(name) ?? value, value))
        throw new ConfigurationError(`${name} has two different values; keep one of them`, line);
      constants.set(name, value);
    } else {
      const replacement = this.#nameOrSymbol();
      if ((overrides.get(name) ?? replacement) !== replacement)
        throw new ConfigurationError(`${name} has two different replacements; keep one of them`, line);
      overrides.set(name, replacement);
    }
    if (this.#peek() === ",") this.#next();
  }

  /** Parses a number, a string, TRUE, FALSE or a set of values. Any other name is a model value. */
  #value(): Value {
    const { text, line } = this.#next();
    if (/^-?[0-9]+$/.test(text)) return Number(text);
    if (text.startsWith('"')) return this.#text(text.slice(1, -1).replace(/\\(.)/g, "$1"));
    if (text === "TRUE" || text === "FALSE") return text === "TRUE";
    if (text === "{") return this.#set();
    if (/^[A-Za-z_0-9]+$/.test(text)) return ModelValue.of(this.#text(text));
    throw new ConfigurationError(`a value expected, but there is ${text}`, line);
  }

  #text(text: string): string {
    this.#result.texts.push(text);
    return text;
  }

  #set(): Value {
    const items: Value[] = [];
    while (this.#peek() !== "}") {
      items.push(this.#value());
      if (this.#peek() === ",") this.#next();
      else break;
    }
    this.#expect("}");
    return FiniteSet.of(items);
  }
}
