/**
 * Puts all mutants of a source file into one text, each behind a switch (`mutant-switch.ts`). So one bundle serves
 * thousands of mutants, and a run without any shows which of them would have made a difference in it.
 */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { childrenOf, nameIn, parseModule, type SyntaxNode } from "../../syntax-tree.ts";

export type Rule =
  | "negate"
  | "drop-condition"
  | "drop-statement"
  | "swap-constant"
  | "swap-request"
  | "change-argument";

export interface Mutant {
  /** The number of its switch. */
  readonly id: number;
  /** Has no line number, so it stays the same when other code changes. */
  readonly name: string;
  readonly rule: Rule;
  readonly file: string;
  readonly line: number;
}

/** For each kind of request, the one with which it is most easily confused. */
const otherRequests: Readonly<Record<string, string>> = {
  pause: "resume",
  resume: "pause",
  stop: "pause",
  renew: "resume",
  "permit-freeze": "forbid-freeze",
  "forbid-freeze": "freeze",
  freeze: "thaw",
  thaw: "freeze",
  sight: "stop",
  "ask-guest": "resume",
  "fit-disks": "remove-directory",
  "check-volume": "make-volume",
  "make-volume": "check-volume",
  "find-volume": "delete-copy",
  "confirm-volume": "find-volume",
  "check-data": "remove-directory",
  "delete-copy": "remove-directory",
  "remove-directory": "check-data",
  "link-copy": "fill-copy",
  "fill-copy": "link-copy",
  "watch-link": "unlink-copy",
  "join-copy": "unlink-copy",
  "unlink-copy": "delete-copy",
  "take-equal-mark": "find-volume",
  "mirror-volume": "send-memory",
  "send-memory": "mirror-volume",
  "fence-writers": "release-writers",
  "release-writers": "fence-writers",
  "read-notes": "delete-image",
  "delete-image": "read-notes",
};

const otherTexts: Readonly<Record<string, string>> = {
  running: "paused",
  paused: "running",
  stopped: "running",
  starting: "running",
  failed: "stopped",
  deleted: "stopped",
  "in-sync": "behind",
  behind: "in-sync",
  made: "absent",
  copying: "complete",
  complete: "copying",
  never: "always",
  // Commands and events of QEMU, and signals.
  cont: "stop",
  quit: "cont",
  STOP: "RESUME",
  RESUME: "STOP",
  SIGTERM: "SIGKILL",
  SIGKILL: "SIGCONT",
};

const otherOperators: Readonly<Record<string, string>> = { "+": "-", "-": "+" };

/** Text that goes around a node. */
interface Wrapper {
  readonly node: SyntaxNode;
  readonly before: string;
  readonly after: string;
}

const one = (node: SyntaxNode, field: string): SyntaxNode | undefined => childrenOf(node, field)[0];
const isFunction = ({ type }: SyntaxNode): boolean => /Function(Declaration|Expression)$/.test(type);
const isLogical = (node: SyntaxNode): boolean => node.type === "LogicalExpression" && node["operator"] !== "??";
const isComparison = (node: SyntaxNode): boolean =>
  node.type === "BinaryExpression" && /^([!=]==?|[<>]=?)$/.test(String(node["operator"]));

/** Whether the node is a call that is made for its effect, and not only for its result. */
const isAction = (node: SyntaxNode, parent: SyntaxNode): boolean =>
  node.type === "CallExpression" && /^(ExpressionStatement|AwaitExpression|YieldExpression)$/.test(parent.type);

/** Whether the node is a request, a command, an event or a result. */
const hasKind = (node: SyntaxNode): boolean =>
  node.type === "ObjectExpression" && childrenOf(node, "properties").some((field) => nameIn(field, "key") === "kind");

/** Whether the value of the node is computed, and may be a boolean, a number or a string. */
const mayBePrimitive = ({ type }: SyntaxNode): boolean =>
  /^(Identifier|(Member|Chain|Call|Binary|Logical|Conditional|Unary)Expression)$/.test(type);

/** Whether the node only writes to the log for operators, or asserts. A mutant of it cannot do harm by itself. */
const isReport = (node: SyntaxNode, text: string): boolean =>
  /^(ExpressionStatement|CallExpression)$/.test(node.type) &&
  /^(log|assert|(this\.#\w+\.)?log\.\w+)\(/.test(text.slice(node.start, node.start + 40));

class FileMutation {
  readonly mutants: Mutant[] = [];
  readonly #wrappers: Wrapper[] = [];
  readonly #names = new Map<string, number>();
  readonly #file: string;
  readonly #text: string;
  readonly #firstId: number;
  #function = "";

  constructor(file: string, text: string, firstId: number) {
    this.#file = file;
    this.#text = text;
    this.#firstId = firstId;
    this.#visit(parseModule(file, text), undefined, false);
  }

  /** An outer wrapper was added before the inner ones, so it opens first and closes last. */
  get text(): string {
    const opening = this.#wrappers.map(({ node, before }, order) => ({ at: node.start, order, text: before }));
    const closing = this.#wrappers.map(({ node, after }, order) => ({ at: node.end, order: -1 - order, text: after }));
    let result = "";
    let done = 0;
    for (const { at, text } of [...opening, ...closing].sort((a, b) => a.at - b.at || a.order - b.order)) {
      result += this.#text.slice(done, at) + text;
      done = at;
    }
    return result + this.#text.slice(done);
  }

  /** Code outside of functions runs before any switch is set, so it has no mutants. */
  #visit(node: SyntaxNode, parent: SyntaxNode | undefined, isInFunction: boolean): void {
    if (/^TS(?!As|Satisfies|NonNull)/.test(node.type) || isReport(node, this.#text)) return;
    const outer = this.#function;
    if (!isInFunction) this.#function = nameIn(node, "id") || this.#keyOf(node) || outer;
    if (isInFunction && parent !== undefined) this.#mutate(node, parent);
    for (const child of childrenOf(node)) this.#visit(child, node, isInFunction || isFunction(node));
    this.#function = outer;
  }

  #keyOf(node: SyntaxNode): string {
    const key = one(node, "key");
    return key === undefined ? "" : this.#text.slice(key.start, key.end);
  }

  #mutate(node: SyntaxNode, parent: SyntaxNode): void {
    const isTest = parent.type !== "SwitchCase" && parent["test"] === node;
    if (isTest && parent.type === "IfStatement" && parent["alternate"] == null) {
      if (!isReport(one(parent, "consequent")!, this.#text)) this.#force("drop-statement", node, false, parent);
    }
    const isResult = /^(Return|VariableDeclarator|Arrow)/.test(parent.type) && (isLogical(node) || isComparison(node));
    if (isTest || isResult) this.#add("negate", node, (id) => [`mutation.negate(${id}, `, ")"]);
    if (isLogical(parent) && !isLogical(node)) this.#force("drop-condition", node, parent["operator"] === "&&");
    if (node.type === "ExpressionStatement" && !this.#text.startsWith("super(", node.start))
      this.#add("drop-statement", node, (id) => [`{ if (!mutation.isOn(${id})) `, " }"]);
    if (node.type === "Literal" && !/^(SwitchCase|TSAs)/.test(parent.type)) this.#swapLiteral(node, parent);
    if (node.type === "BinaryExpression" && String(node["operator"]) in otherOperators) this.#swapSign(node);
    if (isAction(node, parent)) this.#changeArguments(node);
    if (hasKind(node)) this.#changeFields(node);
  }

  #changeArguments(call: SyntaxNode): void {
    for (const argument of childrenOf(call, "arguments").filter(mayBePrimitive)) this.#change(argument, call, "");
  }

  #changeFields(object: SyntaxNode): void {
    for (const field of childrenOf(object, "properties")) {
      const value = one(field, "value");
      if (value === undefined || !mayBePrimitive(value) || nameIn(field, "key") === "kind") continue;
      this.#change(value, object, field["shorthand"] === true ? `${this.#keyOf(field)}: ` : "");
    }
  }

  /** `key` is for a field in shorthand notation. */
  #change(value: SyntaxNode, shown: SyntaxNode, key: string): void {
    const change = ` at \`${this.#codeOf(value)}\``;
    this.#add("change-argument", value, (id) => [`${key}mutation.change(${id}, `, ")"], change, shown);
  }

  #codeOf({ start, end }: SyntaxNode): string {
    return this.#text.slice(start, end).replace(/\s+/g, " ").slice(0, 70);
  }

  /** Gives a condition a fixed value. */
  #force(rule: Rule, node: SyntaxNode, value: boolean, shown = node): void {
    this.#add(rule, node, (id) => [`mutation.force(${id}, ${value}, `, ")"], "", shown);
  }

  #swapLiteral(node: SyntaxNode, parent: SyntaxNode): void {
    const { value } = node;
    if (parent["key"] === node) return;
    const request = nameIn(parent, "key") === "kind" ? otherRequests[String(value)] : undefined;
    const other =
      typeof value === "boolean"
        ? !value
        : typeof value === "number"
          ? value * 10 + 1
          : (request ?? (Object.hasOwn(otherTexts, String(value)) ? otherTexts[String(value)] : undefined));
    if (other === undefined) return;
    const text = JSON.stringify(other);
    const rule = request === undefined ? "swap-constant" : "swap-request";
    this.#add(rule, node, (id) => [`(mutation.isOn(${id}) ? ${text} : `, ")"], ` to ${text}`, parent);
  }

  #swapSign(node: SyntaxNode): void {
    const right = one(node, "right")!;
    const change = ` to ${otherOperators[String(node["operator"])]}`;
    this.#add("swap-constant", right, (id) => [`mutation.invert(${id}, `, ")"], change, node);
  }

  #add(rule: Rule, node: SyntaxNode, wrap: (id: number) => [string, string], change = "", shown = node): void {
    const id = this.#firstId + this.mutants.length;
    const title = `${this.#file} ${this.#function}: ${rule} \`${this.#codeOf(shown)}\`${change}`;
    const count = (this.#names.get(title) ?? 0) + 1;
    this.#names.set(title, count);
    const line = this.#text.slice(0, node.start).split("\n").length;
    this.mutants.push({ id, name: count === 1 ? title : `${title} (${count})`, rule, file: this.#file, line });
    const [before, after] = wrap(id);
    this.#wrappers.push({ node, before, after });
  }
}

export const sources = fileURLToPath(new URL("../../../src", import.meta.url));

/** Returns the modules in a folder of `src`, by their paths below `src`. */
export function modulesIn(folder: string): readonly string[] {
  const names = readdirSync(join(sources, folder), { recursive: true, encoding: "utf8" });
  return names.filter((name) => name.endsWith(".ts")).map((name) => `${folder}/${name}`);
}

export interface MutatedSources {
  readonly mutants: readonly Mutant[];
  /** The new text of each file. */
  readonly texts: ReadonlyMap<string, string>;
}

/** The new texts import their switches from the module `switches`, under the name `mutation`. */
export function mutate(files: readonly string[], switches: URL): MutatedSources {
  const mutants: Mutant[] = [];
  const texts = new Map<string, string>();
  for (const file of files.toSorted()) {
    const mutated = new FileMutation(file, readFileSync(join(sources, file), "utf8"), mutants.length);
    mutants.push(...mutated.mutants);
    texts.set(file, `import { mutation } from ${JSON.stringify(fileURLToPath(switches))};${mutated.text}`);
  }
  return { mutants, texts };
}
