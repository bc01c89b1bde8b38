/** Reads XML into elements with their lines. */

import { DOMParser, type Element as DomElement, type Node } from "@xmldom/xmldom";

import { UserError } from "../base/errors.ts";
import { mostNesting, tooDeepLine } from "../base/nesting.ts";

export class XmlElement {
  readonly #element: DomElement;

  constructor(element: DomElement) {
    this.#element = element;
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
    return (this.#element.textContent ?? "").trim();
  }

  get children(): readonly XmlElement[] {
    return elementsIn(this.#element).map((element) => new XmlElement(element));
  }

  /** Returns an attribute, whatever its namespace is; "" if it is missing. */
  attribute(name: string): string {
    return [...this.#element.attributes].find(({ localName }) => localName === name)?.value.trim() ?? "";
  }

  child(name: string): XmlElement | undefined {
    return this.children.find((child) => child.name === name);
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
