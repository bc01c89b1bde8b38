/**
 * Sequential model of one key of the tree. It defines `put`, `put-if-absent`, `cas`, `delete` and `get` independently
 * and shares no code with the state machine. A version counts the writes since the key was last absent.
 *
 * If results contain log indices, these are checked as well: a later position in the order requires a higher index.
 */

import type { Operation, OperationResult, RefusalCode } from "./history-operation.ts";

/** Values are numbers. 0 means absent, and 1 stands for all values that occur in no result and no condition. */
export const absent = 0;
export const unnamed = 1;

export interface KeyState {
  readonly value: number;
  /** 0 if the key is absent. */
  readonly version: number;
  /** Index of the entry that wrote the value. If it is unknown, the highest index that it must exceed. */
  readonly changedIndex: number;
  readonly changedExactly: boolean;
  /** Highest known index of all operations in the order so far. It never decreases. */
  readonly floor: number;
}

export const initialState: KeyState = { value: absent, version: 0, changedIndex: 0, changedExactly: true, floor: 0 };

/** An operation with its values numbered. */
export interface ModelOperation {
  readonly kind: Operation["kind"];
  /** The value that is written; `absent` for a delete or a get. */
  readonly value: number;
  readonly ifVersion: number | undefined;
  readonly ifValue: number | undefined;
  /** Null if the outcome is unknown. */
  readonly result: OperationResult | null;
  /** The value that a get returned. */
  readonly found: number;
}

/**
 * Returns the state after the operation, or null if its result is impossible in this state. Returns the same object if
 * nothing has changed. An operation with an unknown outcome is possible only where it has an effect, because without
 * one it can be omitted.
 */
export function advance(state: KeyState, operation: ModelOperation): KeyState | null {
  const { result } = operation;
  const refusal = refusalOf(operation, state);
  if (result === null)
    return refusal !== null || operation.kind === "get" ? null : afterWrite(state, operation, undefined);
  switch (result.kind) {
    case "refused":
      return refusal === result.code ? atEntry(state, result.index) : null;
    case "written":
      return refusal === null && operation.value !== absent && result.version === state.version + 1
        ? afterWrite(state, operation, result.index)
        : null;
    case "deleted":
      return refusal === null && operation.kind === "delete" && result.version === state.version
        ? afterWrite(state, operation, result.index)
        : null;
    case "absent":
      return state.value === absent ? atRead(state, result.index) : null;
    case "found":
      if (state.value !== operation.found || state.version !== result.version) return null;
      return afterFound(state, result.changedIndex, result.index);
  }
}

/** Returns the code with which the operation must be refused in this state, or null if it must be accepted. */
export function refusalOf(operation: ModelOperation, state: KeyState): RefusalCode | null {
  const { kind, ifVersion, ifValue } = operation;
  const isThere = state.value !== absent;
  switch (kind) {
    case "put":
    case "get":
      return null;
    case "put-if-absent":
      return isThere ? "ALREADY_EXISTS" : null;
    case "cas":
      if (ifVersion !== undefined && ifVersion !== state.version) return "CONFLICT";
      return ifValue !== undefined && ifValue !== state.value ? "CONFLICT" : null;
    case "delete":
      if (ifVersion === undefined) return isThere ? null : "NOT_FOUND";
      return ifVersion === state.version ? null : "CONFLICT";
  }
}

function afterWrite(state: KeyState, operation: ModelOperation, index: number | undefined): KeyState | null {
  if (index !== undefined && index <= state.floor) return null;
  const floor = index ?? state.floor;
  if (operation.kind === "delete") return state.value === absent ? atEntry(state, index) : { ...initialState, floor };
  return {
    value: operation.value,
    version: state.version + 1,
    changedIndex: floor,
    changedExactly: index !== undefined,
    floor,
  };
}

/** Returns the state after an entry that changed nothing. Each entry has its own index. */
function atEntry(state: KeyState, index: number | undefined): KeyState | null {
  if (index === undefined) return state;
  return index > state.floor ? { ...state, floor: index } : null;
}

/** Returns the state after a read at an applied index. All entries up to this index have taken effect. */
function atRead(state: KeyState, index: number | undefined): KeyState | null {
  if (index === undefined || index === state.floor) return state;
  return index > state.floor ? { ...state, floor: index } : null;
}

function afterFound(state: KeyState, changedIndex: number | undefined, index: number | undefined): KeyState | null {
  if (changedIndex === undefined) return atRead(state, index);
  if (index !== undefined && changedIndex > index) return null;
  if (state.changedExactly) return changedIndex === state.changedIndex ? atRead(state, index) : null;
  if (changedIndex <= state.changedIndex) return null;
  return atRead({ ...state, changedIndex, changedExactly: true, floor: Math.max(state.floor, changedIndex) }, index);
}
