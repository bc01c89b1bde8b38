/** Reads the mapping file of `verify --mapping`, and the flags about the order of lines, which it may have, too. */

import { isMap, isScalar, isSeq, type Node } from "yaml";
import { UserError } from "../../base/errors.ts";
import { nearest } from "../../base/nearest.ts";
import type {
  Condition,
  ConstantRule,
  LineRule,
  LogMapping,
  ValueSource,
} from "../../checker/verify/foreign/log-mapping.ts";
import { SettingsFile } from "../../client/settings/settings-file.ts";
import type { OrderFlags } from "./order-flags.ts";

const orderSettings = ["node-field", "merge-by", "skew", "interval", "vector-clock"] as const;
const next = "docs/reference/logs.md has the form of a mapping.";

export function readMapping(path: string): { readonly mapping: LogMapping; readonly order: OrderFlags } {
  return new MappingFile(path).read();
}

class MappingFile {
  readonly #path: string;
  readonly #file: SettingsFile;

  constructor(path: string) {
    this.#path = path;
    this.#file = new SettingsFile(path, { code: "INVALID_ARGUMENT", next, fileFlags: new Set() });
  }

  read(): ReturnType<typeof readMapping> {
    const file = this.#file;
    const top = this.#settings(file.read(), "a mapping", ["lines", "names", "constants", ...orderSettings]);
    const lines = top.get("lines");
    if (!isSeq(lines) || lines.items.length === 0)
      throw new UserError("INVALID_ARGUMENT", `${this.#path} needs a list of rules under \`lines\``, { next });
    const names = file.entries(top.get("names") ?? null, "names", "texts of the log, each with its name");
    const order = orderSettings.flatMap((name) => (top.has(name) ? [[name, this.#texts(top.get(name)).join()]] : []));
    return {
      mapping: {
        file: this.#path,
        rules: lines.items.map((rule) => this.#rule(rule)),
        constants: file
          .entries(top.get("constants") ?? null, "constants")
          .map(([name, rule, key]) => this.#constant(name, rule, key)),
        names: new Map(names.map(([text, name]) => [text, file.text(name)])),
      },
      order: Object.fromEntries(order) as OrderFlags,
    };
  }

  #settings(node: unknown, what: string, known: readonly string[]): ReadonlyMap<string, unknown> {
    const entries = this.#file.entries(node, what, `settings such as ${known[0]}`);
    for (const [name, , key] of entries) {
      if (known.includes(name)) continue;
      const similar = nearest(name, known);
      const advice = similar === undefined ? `There are: ${known.join(", ")}.` : `Did you mean ${similar}?`;
      throw this.#file.wrong(this.#file.lineOf(key), `${what} has no setting ${name}`, advice);
    }
    return new Map(entries.map(([name, value]) => [name, value]));
  }

  #texts(node: unknown): readonly string[] {
    return (isSeq(node) ? node.items : [node]).map((item) =>
      isScalar(item) && item.source === "null" ? "null" : this.#file.text(item),
    );
  }

  #condition(node: unknown): Condition {
    return this.#file
      .entries(node ?? null, "when", "fields, each with its value")
      .map(([path, values]) => [path, this.#texts(values)]);
  }

  #rule(node: unknown): LineRule {
    const settings = this.#settings(node, "a rule", ["when", "action", "args", "state"]);
    const [action, args, state] = ["action", "args", "state"].map((name) => settings.get(name));
    const isName = isScalar(action) && !this.#file.text(action).includes("{");
    return {
      line: this.#file.lineOf(node),
      when: this.#condition(settings.get("when")),
      action:
        action === undefined
          ? undefined
          : isName
            ? { kind: "literal", value: this.#file.text(action) }
            : this.#source(action),
      args: args === undefined ? undefined : this.#parts(args),
      state: state === undefined ? undefined : this.#parts(state),
    };
  }

  /** Reads `args` or `state`: a list, a table, or the path of a field that has the whole of it. */
  #parts(node: unknown): ValueSource {
    if (isSeq(node)) return { kind: "list", items: node.items.map((item) => this.#source(item)) };
    if (!isMap(node)) return this.#source(node);
    return {
      kind: "table",
      entries: this.#file.entries(node, "the table").map(([key, value]) => [key, this.#source(value)]),
    };
  }

  #source(node: unknown): ValueSource {
    if (isSeq(node)) return this.#parts(node);
    if (!isMap(node)) {
      const text = this.#file.text(node);
      return text.includes("{") ? { kind: "template", text } : { kind: "field", path: text };
    }
    const settings = this.#settings(node, "a value", ["field", "value"]);
    if (settings.size !== 1) throw this.#file.wrong(this.#file.lineOf(node), "a value needs either `field` or `value`");
    if (settings.has("field")) return { kind: "field", path: this.#file.text(settings.get("field")) };
    return { kind: "literal", value: this.#literal(settings.get("value")) };
  }

  #literal(node: unknown): unknown {
    if (isSeq(node)) return node.items.map((item) => this.#literal(item));
    if (isMap(node))
      return Object.fromEntries(
        this.#file.entries(node, "the value").map(([key, value]) => [key, this.#literal(value)]),
      );
    if (!isScalar(node)) return null;
    return typeof node.value === "number" && /^-?\d+$/.test(node.source ?? "") ? BigInt(node.source ?? "") : node.value;
  }

  #constant(name: string, node: unknown, key: Node): ConstantRule {
    const settings = this.#settings(node, `the constant ${name}`, ["when", "field", "as"]);
    const line = this.#file.lineOf(key);
    const form = settings.has("as") ? this.#file.text(settings.get("as")) : "set";
    const when = this.#condition(settings.get("when"));
    if (!settings.has("field") || when.length === 0)
      throw this.#file.wrong(line, `the constant ${name} needs \`when\` to name its line, and \`field\``);
    if (form !== "set" && form !== "sequence") throw this.#file.wrong(line, "`as` must be set or sequence");
    return { name, line, when, path: this.#file.text(settings.get("field")), isSequence: form === "sequence" };
  }
}
