import type { Fingerprints } from "./fingerprint.ts";
import { rename, renamingOf, type Renaming } from "../values/permute.ts";
import { ModelValue, SetValue, type Value } from "../values/value-kinds.ts";
import type { ValueTable } from "../values/value-table.ts";
import type { Specification } from "../specification.ts";

/** Returns all renamings that the sets named by SYMMETRY generate, including compositions of them. */
export function renamingsOf(specification: Specification, names: readonly string[]): readonly Renaming[] {
  const generators = names.flatMap((name) => {
    const permutations = specification.evaluate(name);
    return permutations instanceof SetValue
      ? permutations
          .elements()
          .map(renamingOf)
          .filter((renaming) => renaming.size > 0)
      : [];
  });
  const group = new Map<string, Renaming>();
  const waiting: Renaming[] = [new Map()];
  for (let renaming = waiting.pop(); renaming !== undefined; renaming = waiting.pop()) {
    for (const generator of generators) {
      const product = after(generator, renaming);
      const name = nameOf(product);
      if (product.size === 0 || group.has(name)) continue;
      group.set(name, product);
      waiting.push(product);
    }
  }
  return [...group.values()];
}

function after(second: Renaming, first: Renaming): Renaming {
  const result = new Map<ModelValue, ModelValue>();
  for (const value of new Set([...first.keys(), ...second.keys()])) {
    const middle = first.get(value) ?? value;
    const image = second.get(middle) ?? middle;
    if (image !== value) result.set(value, image);
  }
  return result;
}

function nameOf(renaming: Renaming): string {
  return [...renaming]
    .map(([from, to]) => `${from.name} ${to.name}`)
    .sort()
    .join(",");
}

/** Maps all tuples that differ only by a renaming to the same tuple. The image of each value is computed once. */
export class Symmetry {
  readonly #renamings: readonly Renaming[];
  readonly #table: ValueTable;
  readonly #fingerprints: Fingerprints;
  readonly #images: number[][];
  /** The renamings that give the least values so far. */
  readonly #leading: Int32Array;

  constructor(renamings: readonly Renaming[], table: ValueTable, fingerprints: Fingerprints) {
    this.#renamings = [new Map(), ...renamings];
    this.#leading = new Int32Array(this.#renamings.length);
    this.#table = table;
    this.#fingerprints = fingerprints;
    this.#images = this.#renamings.map(() => []);
  }

  /** Whether there are no renamings. */
  get trivial(): boolean {
    return this.#renamings.length === 1;
  }

  /**
   * Replaces `key` by the representative of all its renamings: the least one, compared by the hashes of its values from
   * left to right. Most renamings lose at the first values, so their other images are never computed.
   */
  reduce(key: Int32Array): void {
    const leading = this.#leading;
    let count = leading.length;
    for (let r = 0; r < count; r++) leading[r] = r;
    for (let i = 0; i < key.length; i++) {
      const number = key[i]!;
      let least = this.#image(leading[0]!, number);
      let kept = 1;
      for (let index = 1; index < count; index++) {
        const image = this.#image(leading[index]!, number);
        const order = image === least ? 0 : this.#fingerprints.compare(image, least);
        if (order > 0) continue;
        if (order < 0) kept = 0;
        least = image;
        leading[kept++] = leading[index]!;
      }
      key[i] = least;
      count = kept;
    }
  }

  #image(renaming: number, number: number): number {
    if (renaming === 0) return number;
    const images = this.#images[renaming]!;
    let image = images[number];
    if (image === undefined) {
      const value: Value = this.#table.at(number);
      const renamed = rename(value, this.#renamings[renaming]!);
      image = renamed === value ? number : this.#table.number(renamed);
      while (images.length <= number) images.push(undefined as unknown as number);
      images[number] = image;
    }
    return image;
  }
}
