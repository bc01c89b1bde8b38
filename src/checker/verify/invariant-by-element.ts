/**
 * Incremental check of an invariant or property that is quantified over a constant set, such as all servers. A step
 * changes the variables of one or two servers, so only these elements are evaluated again. This is exact: for all
 * others the predicate was true before and reads the same values.
 */

import type { State } from "../tla/search/state.ts";
import { equal } from "../tla/values/equality.ts";
import { LargeFunction } from "../tla/values/mapping.ts";
import { imagesAt, type Value } from "../tla/values/values.ts";

/** `\A x \in S : P`, or `\A x, y \in S : P`. */
export interface InvariantByElement {
  readonly elements: readonly Value[];
  /** Number of bound variables of P: 1 or 2. */
  readonly names: number;
  /** Variables that P reads only as `v[x]` and `v[y]`, unprimed or primed. */
  readonly at: ReadonlySet<string>;
  /** All other variables that P reads. */
  readonly whole: ReadonlySet<string>;
  /** Whether P uses the bound names only to index the variables in `at`, and reads no other variable. */
  readonly readsOnlyImages: boolean;
  /** Returns whether P is true for these elements. */
  holds(elements: readonly Value[], state: State, after?: State): boolean;
}

/** The values of a state at the elements, for each variable of `at`. */
type Images = readonly (readonly Value[])[];

/** For each element, the values for which P was last true in a step that did not change them. */
type CheckedImages = (readonly Value[] | undefined)[];

export class ElementwiseCheck {
  readonly #invariant: InvariantByElement;
  readonly #at: readonly number[];
  readonly #whole: readonly number[];
  #checkedImages: CheckedImages = [];
  #checkedWhole: readonly Value[] = [];
  /** The images of an element for which P was true, by the largest table among them. */
  readonly #trueFor = new WeakMap<LargeFunction, readonly Value[]>();

  constructor(invariant: InvariantByElement, indexOf: (variable: string) => number) {
    this.#invariant = invariant;
    this.#at = [...invariant.at].map(indexOf);
    this.#whole = [...invariant.whole].map(indexOf);
  }

  /**
   * Returns whether an invariant that holds in `before` also holds in `after`. False may also mean that this check
   * cannot decide it.
   */
  stillHolds(before: State, after: State): boolean {
    if (!this.#isWholeUnchanged(before, after)) return false;
    const old = this.#images(before);
    const now = this.#images(after);
    if (old === undefined || now === undefined) return false;
    const { elements } = this.#invariant;
    for (let index = 0; index < elements.length; index += 1) {
      if (!isSame(old, now, index) && !this.#holdsAt(index, now, after)) return false;
    }
    return true;
  }

  /** Nodes reach the same tables one after another, and P is evaluated only for the first of them. */
  #holdsAt(index: number, now: Images, after: State): boolean {
    const { elements, names, readsOnlyImages } = this.#invariant;
    const table = names === 1 && readsOnlyImages ? largestTable(now, index) : undefined;
    if (table === undefined) return this.#holdsForElement(elements[index] as Value, after);
    const own = now.map((images) => images[index] as Value);
    if (this.#trueFor.get(table)?.every((image, variable) => equal(image, own[variable] as Value))) return true;
    const holds = this.#holdsForElement(elements[index] as Value, after);
    if (holds) this.#trueFor.set(table, own);
    return holds;
  }

  #holdsForElement(one: Value, after: State): boolean {
    const invariant = this.#invariant;
    if (invariant.names === 1) return invariant.holds([one], after);
    return invariant.elements.every(
      (other) => invariant.holds([one, other], after) && (other === one || invariant.holds([other, one], after)),
    );
  }

  /**
   * Returns whether a predicate over two states holds for this step. False may also mean that this check cannot decide
   * it.
   */
  holdsOfStep(before: State, after: State): boolean {
    if (this.#invariant.names !== 1 || !this.#isWholeUnchanged(before, after)) return false;
    const old = this.#images(before);
    const now = this.#images(after);
    if (old === undefined || now === undefined) return false;
    this.#clearIfChanged(after);
    const { elements } = this.#invariant;
    for (let index = 0; index < elements.length; index += 1) {
      const still = isSame(old, now, index);
      if (still && this.#wasChecked(now, index)) continue;
      if (!this.#invariant.holds([elements[index] as Value], before, after)) return false;
      if (still) this.#checkedImages[index] = now.map((images) => images[index] as Value);
    }
    return true;
  }

  #wasChecked(now: Images, index: number): boolean {
    const checked = this.#checkedImages[index];
    if (checked === undefined) return false;
    for (let variable = 0; variable < now.length; variable += 1)
      if (checked[variable] !== now[variable]?.[index]) return false;
    return true;
  }

  #isWholeUnchanged(before: State, after: State): boolean {
    for (const index of this.#whole) if (before.values[index] !== after.values[index]) return false;
    return true;
  }

  /** Discards the earlier results if other variables that P reads have changed. */
  #clearIfChanged({ values }: State): void {
    if (this.#whole.every((position, index) => this.#checkedWhole[index] === values[position])) return;
    this.#checkedImages = [];
    this.#checkedWhole = this.#whole.map((index) => values[index] as Value);
  }

  #images({ values }: State): Images | undefined {
    const images: (readonly Value[])[] = [];
    for (const index of this.#at) {
      const found = imagesAt(values[index] as Value, this.#invariant.elements);
      if (found === undefined) return undefined;
      images.push(found);
    }
    return images;
  }
}

function largestTable(all: Images, index: number): LargeFunction | undefined {
  let largest: LargeFunction | undefined;
  for (const images of all) {
    const image = images[index];
    if (image instanceof LargeFunction && image.size > (largest?.size ?? 0)) largest = image;
  }
  return largest;
}

function isSame(old: Images, now: Images, index: number): boolean {
  for (let variable = 0; variable < old.length; variable += 1)
    if (old[variable]?.[index] !== now[variable]?.[index]) return false;
  return true;
}
