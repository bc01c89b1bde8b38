/** Builds HTML. Every value is escaped, unless it is markup from this module. */

import { shortened } from "../../../client/values/printable.ts";
import { escaped } from "../../../checker/verify/report/html-text.ts";
import { digits } from "../../../web/sentence.ts";

/** Longer texts are truncated, so that an export cannot make the page arbitrarily large. */
const mostCharacters = 600;

export interface Markup {
  readonly html: string;
}

export type Content = Markup | string | number | false | undefined | readonly Content[];

/** A template tag. It escapes texts, shows their control characters, and leaves out `false` and `undefined`. */
export function markup(parts: TemplateStringsArray, ...values: readonly Content[]): Markup {
  return { html: parts.map((part, at) => part.replaceAll(/\n\s+/g, "\n") + htmlOf(values[at])).join("") };
}

function htmlOf(content: Content): string {
  if (content === false || content === undefined) return "";
  if (typeof content === "number") return digits(content);
  if (typeof content === "string") return escaped(shortened(content.slice(0, 2 * mostCharacters + 1), mostCharacters));
  return "html" in content ? content.html : content.map(htmlOf).join("");
}

export function joined(items: readonly Content[], separator: Content): Markup {
  return markup`${items.map((item, at) => (at === 0 ? item : [separator, item]))}`;
}

export function code(text: string): Markup {
  return markup`<code>${text}</code>`;
}

export function section(id: string, title: string, ...content: readonly Content[]): Markup {
  return markup`<section id="${id}"><h2>${title}</h2>${content}</section>\n`;
}

export function paragraph(...content: readonly Content[]): Markup {
  return markup`<p>${content}</p>`;
}

export function list(items: readonly Content[]): Markup {
  return markup`<ul>${items.map((item) => item !== false && markup`<li>${item}</li>`)}</ul>`;
}

/** The style sheet gives the widths of the columns by `style`. */
export function table(style: string, titles: readonly string[], rows: Content): Markup {
  const head = titles.map((title) => markup`<th scope="col">${title}</th>`);
  return markup`<div class="wide"><table class="${style}"><thead><tr>${head}</tr></thead>${rows}</table></div>`;
}

export function row(...cells: readonly Content[]): Markup {
  return markup`<tr>${cells.map((cell) => markup`<td>${cell}</td>`)}</tr>\n`;
}

/** Says what the page leaves out. */
export function omission(...content: readonly Content[]): Markup {
  return markup`<p class="omission">${content}</p>`;
}
