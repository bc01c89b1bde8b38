/** Puts the names of nodes into texts that have their ids. */

/** Names of nodes by id. */
export type Names = ReadonlyMap<string, string>;

/** Replaces the ids of nodes by their names without quotes. An id stays if it follows its name in parentheses. */
export function withNames(text: string, names: Names): string {
  let result = text;
  for (const [node, name] of names) {
    if (name === "" || name === node) continue;
    const both = `${name} (${node})`;
    const parts = result.split(both).map((part) => part.replaceAll(`"${node}"`, name).replaceAll(node, name));
    result = parts.join(both);
  }
  return result;
}

/** Puts its name before each id, for a text whose reader needs both: `n1 (5b1e90c2-…)`. */
export function withNamesAndIds(text: string, names: Names): string {
  let result = text;
  for (const [node, name] of names) {
    const both = `${name} (${node})`;
    if (name !== "" && name !== node && !result.includes(both)) result = result.replaceAll(node, both);
  }
  return result;
}
