/** The tree of keys as one machine would have it. It shares no code with the decisions that it checks. */

import type { KvOperation, Reply } from "../../core/state-machine/model/commands.ts";

/** An absent key has the value null and version 0. */
export interface KeyState {
  readonly value: string | null;
  readonly version: number;
}

export interface KeyChange extends KeyState {
  /** The id of the batch over several shards that wrote it. */
  readonly batch?: number;
  /** The request that wrote it. All its changes have the same object. */
  readonly write?: { readonly name: string };
  /** The entry that wrote it, if one group had all keys of the request. */
  readonly entry?: { readonly group: string; readonly index: number };
}

export type ChangeOrigin = Omit<KeyChange, keyof KeyState>;

const absent: KeyState = { value: null, version: 0 };

export const isSameState = (one: KeyState, other: KeyState): boolean =>
  one.value === other.value && one.version === other.version;

export const stateText = ({ value, version }: KeyState): string =>
  value === null ? "nothing" : `${value} (version ${version})`;

function isAllowed(operation: KvOperation, { version }: KeyState): boolean {
  if (operation.kind === "kv-put") return true;
  if (operation.kind === "kv-put-if-absent") return version === 0;
  return operation.ifVersion === undefined ? version > 0 : operation.ifVersion === version;
}

/** What a client learns: the version of each operation, or that nothing was written. */
export type Result = string;
export const refusal: Result = "refused";

export function resultOf(reply: Reply): Result {
  if (!reply.ok) return refusal;
  const value = reply.value as { readonly version?: number; readonly items?: readonly { version?: number }[] };
  return `versions ${(value.items ?? [value]).map(({ version }) => version).join()}`;
}

export class KeyTree {
  readonly #changes = new Map<string, KeyChange[]>();

  get keys(): Iterable<string> {
    return this.#changes.keys();
  }

  /** Returns all states that the key has had. */
  changesOf(key: string): KeyChange[] {
    const changes = this.#changes.get(key) ?? [absent];
    this.#changes.set(key, changes);
    return changes;
  }

  get(key: string): KeyChange {
    return this.changesOf(key).at(-1) ?? absent;
  }

  /** Returns the result that the operations would have now. Their keys differ. */
  resultOf(operations: readonly KvOperation[]): Result {
    if (!operations.every((operation) => isAllowed(operation, this.get(operation.key)))) return refusal;
    return `versions ${operations.map(({ kind, key }) => this.get(key).version + Number(kind !== "kv-delete")).join()}`;
  }

  write(operations: readonly KvOperation[], origin: ChangeOrigin): void {
    for (const operation of operations) {
      const { key } = operation;
      const state =
        operation.kind === "kv-delete" ? absent : { value: operation.value, version: this.get(key).version + 1 };
      this.changesOf(key).push({ ...state, ...origin });
    }
  }
}
