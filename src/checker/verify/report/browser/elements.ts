/**
 * Finds and creates the elements of a report. Text enters the page only through `textContent` and attributes, so that
 * nothing in a trace or a history can become HTML.
 */

export type Attributes = Readonly<Record<string, string | number>>;

const svgNamespace = "http://www.w3.org/2000/svg";

export function elementById<Found extends Element>(id: string, kind: new () => Found): Found {
  const found = document.getElementById(id);
  if (!(found instanceof kind)) throw new Error(`the report has no ${kind.name} with the id ${id}`);
  return found;
}

/** Returns the JSON that the page contains. */
export function embeddedData(): unknown {
  return JSON.parse(elementById("data", HTMLScriptElement).textContent ?? "");
}

/** Appends a new element to `parent`. The child of an SVG element is an SVG element. */
export function append(
  parent: Element,
  tag: string,
  attributes: Attributes = {},
  text?: string,
): HTMLElement | SVGElement {
  const isSvg = parent.namespaceURI === svgNamespace;
  const child = isSvg ? document.createElementNS(svgNamespace, tag) : document.createElement(tag);
  setAttributes(child, attributes);
  if (text !== undefined) child.textContent = text;
  parent.append(child);
  return child;
}

export function setAttributes(element: Element, attributes: Attributes): void {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
}

/** Returns the value of a `class` attribute with the names whose condition is true. */
export function classNames(conditions: Readonly<Record<string, boolean>>): string {
  return Object.keys(conditions)
    .filter((name) => conditions[name])
    .join(" ");
}
