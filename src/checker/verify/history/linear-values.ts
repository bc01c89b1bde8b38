/**
 * Counts how the operations that are not in the order yet depend on each value. This allows two simplifications. If
 * none of them refers to a value, it need not be distinguished from other values, so writes of such values are
 * equivalent. If a result still requires a value that cannot be written again, the value must not be overwritten, and
 * the search can go back immediately.
 */

import type { KeyHistory, KeyOperation } from "./linear-key-history.ts";
import { absent, type KeyState, unnamed } from "./linear-model.ts";

export class ValuesLeft {
  /** For each value: the number of completed operations that are possible only if the key has this value. */
  readonly #needs: Int32Array;
  /** For each value: the number of operations with a result or a condition that refers to it. */
  readonly #names: Int32Array;
  /** For each value: the number of operations that write it or may have written it. */
  readonly #writes: Int32Array;

  constructor({ operations, values }: KeyHistory) {
    this.#needs = new Int32Array(values);
    this.#names = new Int32Array(values);
    this.#writes = new Int32Array(values);
    for (const operation of operations) this.putBack(operation);
  }

  lift(operation: KeyOperation): void {
    this.#count(operation, -1);
  }

  putBack(operation: KeyOperation): void {
    this.#count(operation, 1);
  }

  /** Returns whether the value was overwritten too early, because a result still requires it. */
  isMissed(value: number): boolean {
    return value !== unnamed && (this.#needs[value] as number) > 0 && this.#writes[value] === 0;
  }

  /** Returns whether no remaining operation refers to the value. */
  isForgotten(value: number): boolean {
    return value > unnamed && this.#names[value] === 0;
  }

  /** Replaces the value in the state by `unnamed` if no remaining operation refers to it. */
  simplified(state: KeyState): KeyState {
    return this.isForgotten(state.value) ? { ...state, value: unnamed } : state;
  }

  #count(operation: KeyOperation, by: 1 | -1): void {
    const { result, kind, value, ifValue, found } = operation;
    const needed = neededBy(operation);
    if (needed !== undefined) this.#needs[needed] = (this.#needs[needed] as number) + by;
    if (result?.kind === "found") this.#names[found] = (this.#names[found] as number) + by;
    if (ifValue !== undefined) this.#names[ifValue] = (this.#names[ifValue] as number) + by;
    if (kind !== "get" && result?.kind !== "refused") this.#writes[value] = (this.#writes[value] as number) + by;
  }
}

function neededBy({ kind, result, ifValue, found }: KeyOperation): number | undefined {
  switch (result?.kind) {
    case "found":
      return found;
    case "absent":
      return absent;
    case "written":
      return kind === "put-if-absent" ? absent : ifValue;
    case "refused":
      return result.code === "NOT_FOUND" ? absent : undefined;
    default:
      return undefined;
  }
}
