/**
 * The order in which TLC sorts strings and model values. `CHOOSE` takes the first element that fits, so this order
 * decides which states a search finds. TLC numbers every name and string when it first reads it: first the values in
 * the configuration, then the names in the modules, then the strings in them. Other strings come last.
 */

import { withoutComments } from "./comments.ts";

/** Names in the standard modules that every version of TLC has, in the order of their text. */
const standardNames: Readonly<Record<string, string>> = {
  Naturals: "Nat a b n",
  Integers: "Naturals Int a",
  Reals: "Integers Real a b m Infinity i r",
  Sequences: "Naturals Seq S n Nat Len s t i Append e Head Tail SubSeq m SelectSeq Test F",
  FiniteSets: "Naturals Sequences IsFiniteSet S seq Seq s n Len Cardinality CS T x",
  TLC: `Naturals Sequences FiniteSets Print out val PrintT Assert v JavaTime n Nat TLCGet i TLCSet d e x f g
    Permutations S w SortSeq s Op Perm p Len j RandomElement Any ToString a b TLCEval`,
  Bags: `TLC Naturals IsABag B n Nat BagToSet SetToBag S e BagIn EmptyBag B1 B2 d Sum f DSum elt BagUnion SubBag
    RemoveFromDom x y Combine BagSet i Biggest Range r s RSB BB BagOfAll F BagCardinality CopiesIn`,
};
const standardExtends: Readonly<Record<string, readonly string[]>> = {
  Integers: ["Naturals"],
  Reals: ["Integers"],
  Bags: ["TLC"],
};
const standardInstances: Readonly<Record<string, readonly string[]>> = {
  Sequences: ["Naturals"],
  FiniteSets: ["Naturals", "Sequences"],
  TLC: ["Naturals", "Sequences", "FiniteSets"],
  Bags: ["Naturals"],
};

interface Words {
  readonly names: readonly string[];
  readonly strings: readonly string[];
  readonly extended: readonly string[];
  readonly instances: readonly string[];
}

const wordPattern = /\\[A-Za-z]+|"(?:\\.|[^"\\])*"|\w*[A-Za-z]\w*/g;

function wordsOf(module: string, text: string | undefined): Words {
  if (text === undefined) {
    const names = standardNames[module]?.split(/\s+/) ?? [];
    return { names, strings: [], extended: standardExtends[module] ?? [], instances: standardInstances[module] ?? [] };
  }
  const code = withoutComments(text);
  const words = code.match(wordPattern) ?? [];
  const extended = /\bEXTENDS\s+(\w+(?:\s*,\s*\w+)*)/.exec(code)?.[1]?.split(/\s*,\s*/) ?? [];
  return {
    names: words.filter((word) => !word.startsWith('"') && !word.startsWith("\\")),
    strings: words.filter((word) => word.startsWith('"')).map((word) => word.slice(1, -1).replace(/\\(.)/g, "$1")),
    extended,
    instances: [...code.matchAll(/\bINSTANCE\s+(\w+)/g)].map(([, name]) => name ?? ""),
  };
}

/** Returns the number of each name and string. `given` contains the values in the configuration. */
export function textOrder(
  root: string,
  modules: ReadonlyMap<string, string>,
  given: readonly string[],
): ReadonlyMap<string, number> {
  const order = new Map<string, number>();
  const add = (text: string): void => void (order.has(text) || order.set(text, order.size));
  const read = new Map<string, Words>();
  const open = (names: readonly string[]): readonly string[] => {
    const fresh = names.filter((name) => !read.has(name));
    for (const name of fresh) {
      const words = wordsOf(name, modules.get(name));
      read.set(name, words);
      for (const word of words.names) add(word);
    }
    return fresh;
  };
  const extend = (names: readonly string[]): void => {
    for (const name of open(names)) extend(read.get(name)?.extended ?? []);
  };
  for (const text of given) add(text);
  extend([root]);
  // A map also iterates over the entries that are added meanwhile.
  for (const { instances } of read.values()) extend(instances);
  const done = new Set<string>();
  const addStrings = (name: string): void => {
    const words = read.get(name);
    if (words === undefined || done.has(name)) return;
    done.add(name);
    for (const other of [...words.extended, ...words.instances]) addStrings(other);
    for (const text of words.strings) add(text);
  };
  addStrings(root);
  return order;
}
