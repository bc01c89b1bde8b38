/** Reads XML into elements with their lines. */

import { DOMParser, type Element as DomElement, type Node } from "@xmldom/xmldom";

import { UserError } from "../../base/errors.ts";
import { mostNesting, tooDeepLine } from "../../base/nesting.ts";

/** What an importer has done with the parts of one file. */
interface Use {
  readonly read: WeakSet<Node>;
  readonly listed: WeakSet<Node>;
}

/** Remembers what is read of it, so that all else can be listed (`xml-leftovers.ts`). */
export class XmlElement {
  readonly #element: DomElement;
  readonly #use: Use;

  constructor(element: DomElement, use: Use = { read: new WeakSet(), listed: new WeakSet() }) {
    this.#element = element;
    this.#use = use;
  }

  /** Whether it was looked up by its name, or anything in it was read. */
  get isRead(): boolean {
    return this.#use.read.has(this.#element);
  }

  get isListed(): boolean {
    return this.#use.listed.has(this.#element);
  }

  /** Notes that the whole element is listed as not carried over, or is no setting. */
  markListed(): void {
    this.#use.listed.add(this.#element);
    this.#markRead();
  }

  get unreadAttributes(): readonly string[] {
    const own = [...this.#element.attributes].filter(({ name }) => !/^(?:xmlns|xml|xsi)(?::|$)/.test(name));
    return own.filter((one) => !this.#use.read.has(one)).map(({ localName, name }) => localName ?? name);
  }

  #markRead(): this {
    const { read } = this.#use;
    for (let node: Node | null = this.#element; node !== null && !read.has(node); node = node.parentNode)
      read.add(node);
    return this;
  }

  /** Without the prefix of a namespace. */
  get name(): string {
    return this.#element.localName ?? this.#element.tagName;
  }

  get namespace(): string {
    return this.#element.namespaceURI ?? "";
  }

  get prefix(): string {
    return this.#element.prefix ?? "";
  }

  get line(): number {
    return this.#element.lineNumber ?? 0;
  }

  /** Without the blanks around it. */
  get text(): string {
    this.#markRead();
    return (this.#element.textContent ?? "").trim();
  }

  get children(): readonly XmlElement[] {
    return elementsIn(this.#element).map((element) => new XmlElement(element, this.#use));
  }

  /** Returns an attribute, whatever its namespace is; "" if it is missing. */
  attribute(name: string): string {
    const found = [...this.#element.attributes].find(({ localName }) => localName === name);
    if (found === undefined) return "";
    this.#markRead().#use.read.add(found);
    return found.value.trim();
  }

  child(name: string): XmlElement | undefined {
    const found = this.children.find((child) => child.name === name);
    return found && found.#markRead();
  }

  all(name: string): readonly XmlElement[] {
    return this.children.filter((child) => child.name === name);
  }

  /** The start tag, for people. */
  get tag(): string {
    const attributes = [...this.#element.attributes].filter(({ prefix }) => prefix !== "xmlns");
    return `<${[this.#element.tagName, ...attributes.map(({ name, value }) => `${name}='${value}'`)].join(" ")}>`;
  }
}

const elementNode = 1;

function elementsIn(parent: DomElement): readonly DomElement[] {
  const elements: DomElement[] = [];
  for (let node: Node | null = parent.firstChild; node !== null; node = node.nextSibling)
    if (node.nodeType === elementNode) elements.push(node as DomElement);
  return elements;
}

const tags = /<!--[^]*?(?:-->|$)|<!\[CDATA\[[^]*?(?:\]\]>|$)|(<[^\s!?/<>][^<>]*(?<!\/)>)|(<\/)/g;
const mostTags = 50_000;

function requireSmall(text: string, path: string): void {
  const refusal = (message: string): UserError =>
    new UserError("INVALID_ARGUMENT", message, { next: "Check that it is the description of one VM." });
  if (text.split("<", mostTags + 2).length > mostTags + 1)
    throw refusal(`${path} has more than ${mostTags.toLocaleString("en")} tags`);
  const line = tooDeepLine(text, tags);
  if (line !== null) throw refusal(`${path}, line ${line}: elements are nested more than ${mostNesting} times`);
}

/** Returns the root element. Throws `INVALID_ARGUMENT` with the line of the first mistake. */
export function readXml(text: string, path: string): XmlElement {
  requireSmall(text, path);
  let problem = "it has no element";
  const report = (_level: string, message: string, { locator }: { locator?: { lineNumber?: number } }): never => {
    const { lineNumber: line = 0 } = locator ?? {};
    problem = `${line > 0 ? `line ${line}: ` : ""}${message.replace(/^Error constructing the DOM: \w+: /, "")}`;
    throw new Error(problem);
  };
  try {
    const root = new DOMParser({ onError: report }).parseFromString(text, "text/xml").documentElement;
    if (root !== null) return new XmlElement(root);
  } catch {
    // Ignore the exception, which the parser has wrapped. `problem` has the original message.
  }
  throw new UserError("INVALID_ARGUMENT", `${path} is not valid XML: ${problem}`, {
    next: "Write the file again, for example with `virsh dumpxml NAME`.",
  });
}
