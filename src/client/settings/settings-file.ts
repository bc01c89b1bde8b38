/**
 * Reads YAML files whose settings have the names of flags, and whose values are read as those of the flags. Each
 * mistake is refused with its line.
 */

import { Parser, type Interfaces } from "@oclif/core";
import { dirname, resolve } from "node:path";
import { isMap, isScalar, isSeq, type Node, type Pair, type YAMLMap } from "yaml";

import { type ErrorCode, UserError } from "../../base/errors.ts";
import { lineAt } from "../../base/nesting.ts";
import { homeDirectory } from "../../base/os/user-account.ts";
import { readTextFileSync } from "../../base/os/text-file.ts";
import { nearest } from "../../base/nearest.ts";
import { listedProblems } from "./usage-error.ts";
import { expandAliases } from "./yaml-aliases.ts";
import { parseYaml, type YamlOptions } from "./yaml-document.ts";

type Flags = Interfaces.FlagInput;

export interface SettingsFileOptions {
  /** Code of the errors. */
  readonly code: ErrorCode;
  /** Advice for mistakes that have no better one. */
  readonly next: string;
  /** Flags that name files. Their paths are relative to the directory of the YAML file. */
  readonly fileFlags: ReadonlySet<string>;
}

/** A name in the file, with its value. */
export type Entry = readonly [name: string, value: unknown, node: Node];

/** Maximum length of a list. No setting needs more, and the flag parser takes quadratic time. */
const mostListValues = 2_000;

const yes = new Set(["true", "yes", "on"]);
const no = new Set(["false", "no", "off"]);

/** Advice for errors of the parser whose message does not help. */
const advice: readonly (readonly [RegExp, string])[] = [
  [/at node end|cannot start with|Alias cannot/, "Put the value in quotes."],
  [/^Nested mappings/, "Begin settings of the same level in the same column, each in a line of its own."],
  [/^Implicit keys/, "Write each setting in a line of its own, with a blank after the colon."],
  [/multiple documents/, "Remove the line `---` between the documents."],
];

/** Words an error of the flag parser for a file. It omits the values of conflicting settings, which may be secrets. */
function problemIn(message: string): string {
  const listed = listedProblems(message);
  if (listed === null) return message.replace(/^Parsing --\S+ \n\t/, "").split("\n")[0] ?? "";
  return listed
    .replaceAll(/^Missing required flag (\S+)$/gm, "the setting $1 is missing")
    .replaceAll(
      /^--([\w-]+).*? cannot also be provided when using --(\S+)$/gms,
      "the settings $1 and $2 cannot be combined",
    )
    .replaceAll("\n", "; ");
}

export class SettingsFile {
  readonly #path: string;
  readonly #options: SettingsFileOptions;
  #text = "";

  constructor(path: string, options: SettingsFileOptions) {
    this.#path = path;
    this.#options = options;
  }

  /** Reads the file. Returns null if it contains nothing but comments. */
  read(text = readTextFileSync(this.#path), limits: Pick<YamlOptions, "mostTokens" | "sizeAdvice"> = {}): Node | null {
    this.#text = text;
    const { document } = parseYaml(text, { name: this.#path, uniqueKeys: false, ...limits });
    const [error] = document.errors;
    if (error === undefined)
      return expandAliases(document.contents, (node, message, next) => this.wrong(this.lineOf(node), message, next));
    const [offset] = error.pos;
    const line = lineAt(text, offset);
    const hasTab = text.slice(text.slice(0, offset).lastIndexOf("\n") + 1, offset + 1).includes("\t");
    const message = (error.message.split(";")[0] ?? "").replace(/\.$/, "");
    const [, next] = advice.find(([pattern]) => pattern.test(message)) ?? [];
    throw this.wrong(line, message, hasTab ? "YAML is indented with blanks, not with tabs." : next);
  }

  /** Returns the names in a map with their values. Nothing counts as an empty map. `form`: what `what` must have. */
  entries(node: unknown, what: string, form = "names, each with its settings below it"): readonly Entry[] {
    if (node === null || (isScalar(node) && node.value === null)) return [];
    if (!isMap(node)) throw this.wrong(this.lineOf(node), `${what} must have ${form}`);
    const names = new Set<string>();
    return (node as YAMLMap<Node>).items.map(({ key, value }: Pair<Node, unknown>) => {
      const name = this.text(key);
      if (names.has(name)) throw this.wrong(this.lineOf(key), `${name} is there twice in ${what}`);
      names.add(name);
      return [name, value, key];
    });
  }

  /** Returns a setting as words of a command line, after its flag has accepted the value. */
  async words([setting, value, node]: Entry, definition: Flags[string]): Promise<readonly string[]> {
    const words = this.#unchecked(setting, value, definition);
    const { dependsOn: _, exclusive: __, relationships: ___, ...alone } = definition;
    await this.parse(words, { [setting]: alone } as Flags, node);
    return words;
  }

  /** Parses words of a command line. An error names the line of `node`. */
  async parse(words: readonly string[], definitions: Flags, node: Node): Promise<Readonly<Record<string, unknown>>> {
    try {
      return (await Parser.parse([...words], { flags: definitions, args: {}, strict: true })).flags;
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      const next = error instanceof UserError ? error.place.next : undefined;
      throw this.wrong(this.lineOf(node), problemIn(error.message), next);
    }
  }

  #unchecked(setting: string, value: unknown, definition: Flags[string]): readonly string[] {
    const { type, multiple, allowNo } = definition as { type: string; multiple?: boolean; allowNo?: boolean };
    if (type === "boolean") {
      const text = isScalar(value) ? this.text(value).toLowerCase() : "";
      if (yes.has(text)) return [`--${setting}`];
      if (no.has(text)) return allowNo === true ? [`--no-${setting}`] : [];
      throw this.wrong(this.lineOf(value), `${setting} must be yes or no`);
    }
    if (isSeq(value) && multiple !== true) throw this.wrong(this.lineOf(value), `${setting} has one value, not a list`);
    const values = isSeq(value) ? value.items : [value];
    if (values.length > mostListValues)
      throw this.wrong(this.lineOf(value), `${setting} has more than ${mostListValues.toLocaleString("en")} values`);
    return values.map((item) => `--${setting}=${this.#resolvePath(setting, this.text(item))}`);
  }

  #resolvePath(setting: string, path: string): string {
    return this.#options.fileFlags.has(setting) ? this.resolve(path) : path;
  }

  /** Returns the absolute form of a path in the file. */
  resolve(path: string): string {
    if (!path.startsWith("~/")) return resolve(dirname(this.#path), path);
    return resolve(homeDirectory(`${path} in ${this.#path}`, "write the whole path") + path.slice(1));
  }

  /** Returns a value as it was typed: `010`, `1e3` and `yes` are no numbers and no truth values here. */
  text(node: unknown): string {
    if (isScalar(node) && node.value !== null)
      return node.type === "PLAIN" && node.source !== undefined ? node.source : String(node.value);
    throw this.wrong(this.lineOf(node), "a value is missing, or is not a text or number");
  }

  lineOf(node: unknown): number {
    const { range } = (node ?? {}) as { readonly range?: readonly number[] | null };
    return lineAt(this.#text, range?.[0] ?? 0);
  }

  /** Returns the error for a name that is not in `known`. */
  unknown(node: Node, what: string, name: string, known: readonly string[]): UserError {
    const shown = name.length > 80 ? `${name.slice(0, 80)}…` : name;
    const similar = nearest(shown.toLowerCase(), known);
    const next = similar === null ? `There are: ${[...known].sort().join(", ")}.` : `Did you mean ${similar}?`;
    return this.wrong(this.lineOf(node), `${shown} is not a ${what}`, next);
  }

  wrong(line: number, message: string, next = this.#options.next): UserError {
    return new UserError(this.#options.code, `${this.#path}, line ${line}: ${message}`, { next });
  }
}
