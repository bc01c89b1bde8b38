import { equal } from "./equality.ts";
import type { Value } from "./value-kinds.ts";

/** A key with its value and its hash. In a set, the value is the key itself. */
export class Entry {
  readonly hash: number;
  readonly key: Value;
  readonly value: Value;

  constructor(hash: number, key: Value, value: Value) {
    this.hash = hash;
    this.key = key;
    this.value = value;
  }
}

/** A node with up to 32 children, selected by five bits of the hash. `bitmap` marks the existing ones. */
class Branch {
  bitmap: number;
  slots: TrieNode[];
  /** The builder that made this node. Only this builder may change it in place. */
  readonly owner: object | undefined;

  constructor(bitmap: number, slots: TrieNode[], owner: object | undefined) {
    this.bitmap = bitmap;
    this.slots = slots;
    this.owner = owner;
  }
}

/** Several keys with the same hash. */
class Clash {
  readonly hash: number;
  readonly entries: readonly Entry[];

  constructor(hash: number, entries: readonly Entry[]) {
    this.hash = hash;
    this.entries = entries;
  }
}

export type TrieNode = Entry | Branch | Clash;

/**
 * Finds a key in a persistent hash map (Bagwell's hash array mapped trie). Finding and changing one key take O(log32
 * n), and older versions stay valid. For all functions of this file, undefined is the empty map.
 */
export function find(node: TrieNode | undefined, hash: number, key: Value): Entry | undefined {
  let shift = 0;
  while (node !== undefined) {
    if (node instanceof Entry) return node.hash === hash && equal(node.key, key) ? node : undefined;
    if (node instanceof Clash)
      return node.hash === hash ? node.entries.find((entry) => equal(entry.key, key)) : undefined;
    const bit = 1 << ((hash >>> shift) & 31);
    if ((node.bitmap & bit) === 0) return undefined;
    node = node.slots[bits(node.bitmap & (bit - 1))];
    shift += 5;
  }
  return undefined;
}

function bits(word: number): number {
  word -= (word >>> 1) & 0x55555555;
  word = (word & 0x33333333) + ((word >>> 2) & 0x33333333);
  return Math.imul((word + (word >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

/** Returns the map with `entry`, which replaces an entry with the same key. Nodes of `owner` are changed in place. */
export function insert(node: TrieNode | undefined, shift: number, entry: Entry, owner?: object): TrieNode {
  if (node === undefined) return entry;
  if (node instanceof Branch) return insertInBranch(node, shift, entry, owner);
  if (node.hash === entry.hash) {
    if (node instanceof Entry) return equal(node.key, entry.key) ? entry : new Clash(entry.hash, [node, entry]);
    return new Clash(entry.hash, [...node.entries.filter((other) => !equal(other.key, entry.key)), entry]);
  }
  const single = new Branch(1 << ((node.hash >>> shift) & 31), [node], owner);
  return insertInBranch(single, shift, entry, owner);
}

function insertInBranch(node: Branch, shift: number, entry: Entry, owner: object | undefined): Branch {
  const bit = 1 << ((entry.hash >>> shift) & 31);
  const index = bits(node.bitmap & (bit - 1));
  const target =
    owner !== undefined && node.owner === owner ? node : new Branch(node.bitmap, node.slots.slice(), owner);
  if ((node.bitmap & bit) === 0) {
    target.slots.splice(index, 0, entry);
    target.bitmap |= bit;
  } else {
    target.slots[index] = insert(node.slots[index], shift + 5, entry, owner);
  }
  return target;
}

/** Returns the map without `key`, which must be present. */
export function remove(node: TrieNode | undefined, shift: number, hash: number, key: Value): TrieNode | undefined {
  if (node === undefined || node instanceof Entry) return undefined;
  if (node instanceof Clash) {
    const rest = node.entries.filter((entry) => !equal(entry.key, key));
    return rest.length === 1 ? rest[0] : new Clash(node.hash, rest);
  }
  const bit = 1 << ((hash >>> shift) & 31);
  const index = bits(node.bitmap & (bit - 1));
  const child = remove(node.slots[index], shift + 5, hash, key);
  const slots = node.slots.slice();
  if (child !== undefined) {
    slots[index] = child;
    // A single entry moves up, so that maps with the same content have the same shape.
    return slots.length === 1 && !(child instanceof Branch) ? child : new Branch(node.bitmap, slots, undefined);
  }
  if (slots.length === 1) return undefined;
  slots.splice(index, 1);
  const only = slots[0];
  if (slots.length === 1 && only !== undefined && !(only instanceof Branch)) return only;
  return new Branch(node.bitmap & ~bit, slots, undefined);
}

/** Calls `visit` for every entry, in any order. */
export function visitEntries(node: TrieNode | undefined, visit: (entry: Entry) => void): void {
  if (node === undefined) return;
  if (node instanceof Entry) visit(node);
  else if (node instanceof Clash) node.entries.forEach(visit);
  else for (const child of node.slots) visitEntries(child, visit);
}

/** Branches with the same token have equal entries. A token is an empty object, so it keeps no branch alive. */
const tokens = new WeakMap<Branch, object>();

/**
 * Whether two maps have equal entries. Their shape depends only on the hashes of their keys. Later versions share most
 * branches with these, so their comparison visits only the changed ones.
 */
export function sameEntries(a: TrieNode | undefined, b: TrieNode | undefined): boolean {
  if (a === b) return true;
  if (a instanceof Entry) return b instanceof Entry && equal(a.key, b.key) && equal(a.value, b.value);
  if (a instanceof Clash) {
    const isInOther = (entry: Entry): boolean => sameEntries(entry, find(b, entry.hash, entry.key));
    return b instanceof Clash && a.entries.length === b.entries.length && a.entries.every(isInOther);
  }
  if (a === undefined || !(b instanceof Branch) || a.bitmap !== b.bitmap) return false;
  const token = tokens.get(a);
  if (token !== undefined && token === tokens.get(b)) return true;
  if (!a.slots.every((child, index) => sameEntries(child, b.slots[index]))) return false;
  const common = token ?? tokens.get(b) ?? {};
  tokens.set(a, common).set(b, common);
  return true;
}

function childOf(node: Branch, bit: number): TrieNode | undefined {
  return (node.bitmap & bit) === 0 ? undefined : node.slots[bits(node.bitmap & (bit - 1))];
}

/** Calls `visit` for every key whose entry differs between two maps, possibly twice, and for few other keys. */
export function visitChanges(a: TrieNode | undefined, b: TrieNode | undefined, visit: (key: Value) => void): void {
  if (sameEntries(a, b)) return;
  if (a instanceof Branch && b instanceof Branch) {
    for (let bit = 1; bit !== 0; bit <<= 1) visitChanges(childOf(a, bit), childOf(b, bit), visit);
    return;
  }
  // One of the two nodes is not a branch, so it rarely has more than one entry.
  const [few, others] = a instanceof Branch ? [b, a] : [a, b];
  const unmatched = new Set<Entry>();
  visitEntries(few, (entry) => unmatched.add(entry));
  visitEntries(others, (entry) => unmatched.delete(entry) || visit(entry.key));
  for (const { key } of unmatched) visit(key);
}

/**
 * Estimates how closely two maps descend from each other, without a visit to all of their entries. Each branch of the
 * root counts 2 if both have it in common, and 1 if they have its first entry in common.
 */
export function sharedParts(a: TrieNode | undefined, b: TrieNode | undefined): number {
  if (!(a instanceof Branch && b instanceof Branch)) return 0;
  let shared = 0;
  for (let bit = 1; bit !== 0; bit <<= 1) {
    let node = childOf(a, bit);
    if (node === undefined) continue;
    if (node === childOf(b, bit)) {
      shared += 2;
      continue;
    }
    while (node instanceof Branch) node = node.slots[0];
    if (node instanceof Entry && find(b, node.hash, node.key) === node) shared += 1;
  }
  return shared;
}
