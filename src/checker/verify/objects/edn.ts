/** Reads EDN (https://github.com/edn-format/edn), and what Clojure prints besides: `##NaN` and `#:space{…}`. */

import { type Data, type DataMap, type PlacedData, SyntaxFault, dataText, nameOf } from "./data.ts";

/** Deeper values are refused, because they would exhaust the stack. */
export const mostDepth = 500;

const space = /(?:[\s,]+|;[^\n]*)*/y;
const token = /[^\s,;()[\]{}"]+/y;
const integer = /^[+-]?(?:0|[1-9]\d*)N?$/;
const decimal = /^[+-]?(?:0|[1-9]\d*)(?:\.\d*)?(?:[eE][+-]?\d+)?(M?)$/;
const ratio = /^[+-]?\d+\/\d+$/;

const closers: Readonly<Record<string, string>> = { "(": ")", "[": "]", "{": "}" };
const characterNames = ["newline", "return", "space", "tab", "formfeed", "backspace"];
const escapes: Readonly<Record<string, string>> = {
  t: "\t",
  r: "\r",
  n: "\n",
  b: "\b",
  f: "\f",
  "\\": "\\",
  '"': '"',
};

/** Returns the values in `text`, which begins on line `firstLine` of its file. Throws `SyntaxFault`. */
export function* readEdn(text: string, firstLine = 1): Generator<PlacedData, void> {
  const reader = new EdnReader(text, firstLine);
  for (let next = reader.next(); next !== undefined; next = reader.next()) yield next;
}

class EdnReader {
  readonly #text: string;
  #at = 0;
  /** The offset up to which line breaks are counted, and the line number there. */
  #counted = 0;
  #line: number;
  #depth = 0;

  constructor(text: string, firstLine: number) {
    this.#text = text;
    this.#line = firstLine;
  }

  next(): PlacedData | undefined {
    for (;;) {
      this.#skip(space);
      if (this.#at === this.#text.length) return undefined;
      if (this.#skipDiscarded()) continue;
      const line = this.#lineAt(this.#at);
      return { line, value: this.#value() };
    }
  }

  /** Skips `#_` with the value after it. */
  #skipDiscarded(): boolean {
    if (!this.#text.startsWith("#_", this.#at)) return false;
    this.#at += 2;
    this.#needed("a value after #_");
    return true;
  }

  #value(): Data {
    const first = this.#text[this.#at] ?? "";
    if (first === '"') return this.#string();
    if (first === "{") return this.#map();
    if (first === "[" || first === "(") return { kind: "list", items: this.#items() };
    if (first === "#") return this.#dispatched();
    if (first === "\\") return this.#character();
    const word = this.#skip(token);
    if (word === "") throw this.#fault(`there is a ${first} without its beginning`);
    return this.#atom(word);
  }

  /** Reads the next value, which must exist. */
  #needed(what: string): Data {
    const found = this.next();
    if (found === undefined) throw this.#fault(`the text ends before ${what}`);
    return found.value;
  }

  #items(): Data[] {
    const begin = this.#at;
    const closer = closers[this.#text[begin] ?? ""] ?? "";
    this.#at += 1;
    if (++this.#depth > mostDepth) throw this.#fault(`values are nested more than ${mostDepth} times`);
    const items: Data[] = [];
    for (;;) {
      this.#skip(space);
      if (this.#text[this.#at] === closer) break;
      if (this.#at === this.#text.length) throw this.#fault(`the ${this.#text[begin]} has no ${closer}`, begin);
      if (!this.#skipDiscarded()) items.push(this.#value());
    }
    this.#at += 1;
    this.#depth -= 1;
    return items;
  }

  #map(): DataMap {
    const begin = this.#at;
    const items = this.#items();
    if (items.length % 2 !== 0) throw this.#fault("a map has a key without a value", begin);
    const entries = items.flatMap((key, at) => (at % 2 === 0 ? [[key, items[at + 1] as Data] as const] : []));
    const twice = repeated(entries.map(([key]) => dataText(key)));
    if (twice !== undefined) throw this.#fault(`a map has the key ${twice} twice`, begin);
    return { kind: "map", entries };
  }

  #string(): string {
    const begin = this.#at;
    let text = "";
    for (this.#at += 1; this.#text[this.#at] !== '"'; this.#at += 1) {
      const character = this.#text[this.#at];
      if (character === undefined) throw this.#fault('the " has no end', begin);
      if (character !== "\\") {
        text += character;
        continue;
      }
      this.#at += 1;
      text += this.#escape();
    }
    this.#at += 1;
    return text;
  }

  #escape(): string {
    const escaped = this.#text[this.#at] ?? "";
    if (escaped === "u") {
      const code = this.#text.slice(this.#at + 1, this.#at + 5);
      if (!/^[\da-fA-F]{4}$/.test(code)) throw this.#fault("\\u needs four hexadecimal digits");
      this.#at += 4;
      return String.fromCharCode(Number.parseInt(code, 16));
    }
    const meaning = escapes[escaped];
    if (meaning === undefined) throw this.#fault(`a string cannot contain \\${escaped}`);
    return meaning;
  }

  #character(): Data {
    const begin = this.#at;
    // The character itself may be a delimiter, as in `\(`.
    this.#at += 2;
    const name = this.#text.slice(begin + 1, this.#at) + this.#skip(token);
    if ([...name].length !== 1 && !characterNames.includes(name) && !/^u[\da-fA-F]{4}$/.test(name))
      throw this.#fault(`there is no character \\${name}`, begin);
    return { kind: "name", text: `\\${name}` };
  }

  /** Reads what begins with `#`. */
  #dispatched(): Data {
    const begin = this.#at;
    this.#at += 1;
    if (this.#text[this.#at] === "{") {
      const items = this.#items();
      const twice = repeated(items.map(dataText));
      if (twice !== undefined) throw this.#fault(`a set has the element ${twice} twice`, begin);
      return { kind: "set", items };
    }
    const tag = this.#skip(token);
    if (tag === "#Inf") return Number.POSITIVE_INFINITY;
    if (tag === "#-Inf") return Number.NEGATIVE_INFINITY;
    if (tag === "#NaN") return Number.NaN;
    if (!/^:?[a-zA-Z]/.test(tag)) throw this.#fault(`there is no value that begins with #${tag}`, begin);
    const value = this.#needed(`the value of #${tag}`);
    if (!tag.startsWith(":")) return { kind: "tagged", tag, value };
    if (typeof value !== "object" || value?.kind !== "map") throw this.#fault(`#${tag} needs a map`, begin);
    return { kind: "map", entries: value.entries.map(([key, inside]) => [inSpace(tag, key), inside]) };
  }

  #atom(word: string): Data {
    if (word === "nil") return null;
    if (word === "true" || word === "false") return word === "true";
    if (integer.test(word)) return exact(word.replace("N", "").replace("+", ""));
    const number = decimal.exec(word);
    if (number !== null) return number[1] === "M" ? { kind: "name", text: word } : Number(word);
    if (/^[+-]?\d/.test(word) && !ratio.test(word)) throw this.#fault(`${word} is not a number`);
    if (/^:?$|^::|^[\^@`~']/.test(word)) throw this.#fault(`${word} is not EDN`);
    return { kind: "name", text: word };
  }

  #skip(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0] ?? "";
    this.#at += found.length;
    return found;
  }

  #fault(what: string, at = this.#at): SyntaxFault {
    return new SyntaxFault(this.#lineAt(at), what);
  }

  #lineAt(offset: number): number {
    // An error may refer to an offset before `#counted`.
    const isBack = offset < this.#counted;
    const between = this.#text.slice(Math.min(offset, this.#counted), Math.max(offset, this.#counted));
    const breaks = between.split("\n").length - 1;
    this.#line += isBack ? -breaks : breaks;
    this.#counted = offset;
    return this.#line;
  }
}

/** Returns an integer without loss. */
export function exact(digits: string): number | bigint {
  const number = Number(digits);
  return Number.isSafeInteger(number) ? number : BigInt(digits);
}

function repeated(texts: readonly string[]): string | undefined {
  return new Set(texts).size === texts.length ? undefined : texts.find((text, at) => texts.indexOf(text) !== at);
}

/** Adds the namespace to a keyword without one: `#:a{:b 1}` means `{:a/b 1}`, and `:_/b` is `:b`. */
function inSpace(space: string, key: Data): Data {
  const name = typeof key === "string" ? undefined : nameOf(key);
  if (name === undefined) return key;
  if (name.startsWith("_/")) return { kind: "name", text: `:${name.slice(2)}` };
  return name.includes("/") ? key : { kind: "name", text: `${space}/${name}` };
}
