/**
 * Operations of clients on the tree, with their results. They are the input for the check of linearizability. A
 * recorder must follow three rules:
 *
 * 1. A request that is repeated with the same session and sequence number is one operation. It is invoked when it is
 *    sent first, and returns with the first definitive reply.
 * 2. If the client does not know the outcome (TIMEOUT, OUTCOME_UNKNOWN, SESSION_EXPIRED, no reply), `returnedAt` and
 *    `result` are null. The operation may have taken effect, may do so later, or never.
 * 3. A request that certainly never reached the log is omitted.
 */

/** A request for one key. `ifVersion` 0 means that the key must be absent. */
export type Operation =
  | { readonly kind: "put"; readonly key: string; readonly value: string }
  | { readonly kind: "put-if-absent"; readonly key: string; readonly value: string }
  | {
      readonly kind: "cas";
      readonly key: string;
      readonly value: string;
      readonly ifVersion?: number;
      readonly ifValue?: string;
    }
  | { readonly kind: "delete"; readonly key: string; readonly ifVersion?: number }
  /**
   * `stale` means that the node answered from its applied state. Such reads are checked only for session guarantees.
   */
  | { readonly kind: "get"; readonly key: string; readonly stale?: boolean };

export type RefusalCode = "ALREADY_EXISTS" | "NOT_FOUND" | "CONFLICT";

/**
 * The reply to the client. For a write, `index` is its position in the log; for a read, the index that the node had
 * applied.
 */
export type OperationResult =
  | { readonly kind: "written"; readonly version: number; readonly index?: number }
  /** `version` is the deleted version, or 0 if the key was absent, as the request required. */
  | { readonly kind: "deleted"; readonly version: number; readonly index?: number }
  | { readonly kind: "refused"; readonly code: RefusalCode; readonly index?: number }
  | {
      readonly kind: "found";
      readonly value: string;
      readonly version: number;
      readonly changedIndex?: number;
      readonly index?: number;
    }
  | { readonly kind: "absent"; readonly index?: number };

export interface HistoryOperation {
  /** The session, or anything else that performs one operation after the other. */
  readonly client: string;
  /**
   * The node that answered. If a node can return to an older state after a restart, each incarnation needs its own
   * name.
   */
  readonly node?: string;
  readonly operation: Operation;
  /** Time of a clock that is common to the whole history, in any unit. */
  readonly invokedAt: number;
  /** Null if the outcome is unknown. */
  readonly returnedAt: number | null;
  /** Null if and only if `returnedAt` is null. */
  readonly result: OperationResult | null;
}

/** Longer values are shortened. */
const mostCharacters = 24;

/** Returns a text without the key, such as `put "a"` or `cas "b" if version 2`. */
export function operationText(operation: Operation): string {
  switch (operation.kind) {
    case "put":
    case "put-if-absent":
      return `${operation.kind} ${valueText(operation.value)}`;
    case "cas": {
      const value = operation.ifValue === undefined ? "" : ` if ${valueText(operation.ifValue)}`;
      return `cas ${valueText(operation.value)}${ifVersionText(operation.ifVersion)}${value}`;
    }
    case "delete":
      return `delete${ifVersionText(operation.ifVersion)}`;
    case "get":
      return operation.stale === true ? "stale get" : "get";
  }
}

/** Returns a text such as `version 3`, `"a" at version 2` or `unknown`. */
export function resultText(result: OperationResult | null): string {
  if (result === null) return "unknown";
  switch (result.kind) {
    case "written":
      return `version ${result.version}${atIndex(result.index)}`;
    case "deleted":
      return `deleted version ${result.version}${atIndex(result.index)}`;
    case "refused":
      return `${result.code}${atIndex(result.index)}`;
    case "found": {
      const changed = result.changedIndex === undefined ? "" : ` of index ${result.changedIndex}`;
      return `${valueText(result.value)} at version ${result.version}${changed}`;
    }
    case "absent":
      return "absent";
  }
}

export function valueText(value: string): string {
  return JSON.stringify(value.length <= mostCharacters ? value : `${value.slice(0, mostCharacters - 1)}…`);
}

function ifVersionText(ifVersion: number | undefined): string {
  return ifVersion === undefined ? "" : ` if version ${ifVersion}`;
}

function atIndex(index: number | undefined): string {
  return index === undefined ? "" : ` (index ${index})`;
}
