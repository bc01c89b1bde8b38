/** Replaces the aliases (`*name`) and merge keys (`<<`) of a YAML document by the values that they stand for. */

import { isAlias, isMap, isScalar, isSeq, type Pair, type YAMLMap } from "yaml";

/** A few lines of nested aliases can stand for billions of values. */
const mostAliasValues = 1_000_000;

/** Returns the error for a mistake at this node. */
type Refusal = (node: unknown, message: string, next: string) => Error;

interface Expanded {
  readonly node: unknown;
  /** The number of values in it. */
  readonly size: number;
}

/** Changes the document in place. An anchored node is shared, so an error in it names the line of the anchor. */
export function expandAliases<T>(root: T, refuse: Refusal): T {
  const anchors = new Map<string, Expanded>();
  let aliasValues = 0;

  function expand(node: unknown): Expanded {
    if (isAlias(node)) {
      const found = anchors.get(node.source);
      if (found === undefined) {
        const next = `Write &${node.source} before an earlier value. If the * is part of a text, put the value in quotes.`;
        throw refuse(node, `the alias *${node.source} has no complete anchor above it`, next);
      }
      aliasValues += found.size;
      if (aliasValues <= mostAliasValues) return found;
      throw refuse(node, `the aliases stand for more than ${mostAliasValues} values`, "Split the file.");
    }
    let size = 1;
    const inner = (child: unknown): unknown => {
      const expanded = expand(child);
      size += expanded.size;
      return expanded.node;
    };
    if (isSeq(node)) node.items = node.items.map(inner);
    if (isMap(node)) {
      for (const pair of node.items) {
        pair.key = inner(pair.key);
        pair.value = inner(pair.value);
      }
      merge(node, refuse);
    }
    const { anchor } = (node ?? {}) as { readonly anchor?: string };
    if (anchor !== undefined) anchors.set(anchor, { node, size });
    return { node, size };
  }

  return expand(root).node as T;
}

/** As the merge key of YAML 1.1 defines it, own settings have precedence, and then the earlier maps. */
function merge(map: YAMLMap, refuse: Refusal): void {
  const isMerge = ({ key }: Pair): boolean => isScalar(key) && key.type === "PLAIN" && key.source === "<<";
  const nameOf = ({ key }: Pair): unknown => (isScalar(key) ? key.source : key);
  const merges = map.items.filter(isMerge);
  map.items = map.items.filter((pair) => !isMerge(pair));
  const present = new Set(merges.length === 0 ? [] : map.items.map(nameOf));
  for (const { key, value } of merges)
    for (const source of isSeq(value) ? value.items : [value]) {
      if (!isMap(source)) throw refuse(key, "<< must have settings, or a list of them", "For example: <<: *defaults");
      for (const pair of source.items.filter((one) => !present.has(nameOf(one)))) {
        present.add(nameOf(pair));
        map.items.push(pair);
      }
    }
}
