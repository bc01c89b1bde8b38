/** The address of the page, which says what it shows. */

export const here = (): string => location.pathname + location.search;

/** `replaces`: the browser's button for going back skips the present address. */
export function go(href: string, replaces = false): void {
  if (replaces) history.replaceState(null, "", href);
  else history.pushState(null, "", href);
  dispatchEvent(new PopStateEvent("popstate"));
}

/** Returns the present address with these values. An empty one is removed. */
export function withQuery(values: Readonly<Record<string, string>>): string {
  const query = new URLSearchParams(location.search);
  for (const [name, value] of Object.entries(values)) {
    if (value === "") query.delete(name);
    else query.set(name, value);
  }
  return `${location.pathname}${query.size === 0 ? "" : "?"}${query}`;
}

export const queried = (name: string): string => new URLSearchParams(location.search).get(name) ?? "";

/** Opens links within the page without loading it again. */
export function followLinks(event: MouseEvent): void {
  const href = (event.target as Element).closest("a")?.getAttribute("href");
  if (!href?.startsWith("/") || event.ctrlKey || event.metaKey || event.shiftKey || event.button !== 0) return;
  event.preventDefault();
  go(href);
}
