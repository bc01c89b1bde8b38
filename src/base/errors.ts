/**
 * Errors for users. Each has a stable code and an exit status (row O3), and says what is wrong, where, why, and what to
 * do next. Any other exception is a bug of blixard and keeps its stack trace.
 */

import { flaggedText } from "./flagged-text.ts";
import type { Phrase } from "./phrase.ts";

/** Exit statuses of every command (row O3). */
export const exitStatus = {
  ok: 0,
  failed: 1,
  usage: 2,
  notFound: 3,
  noLeader: 4,
  outcomeUnknown: 5,
  conflict: 6,
  unreachable: 7,
  verificationFailed: 8,
} as const;

export type ExitStatus = (typeof exitStatus)[keyof typeof exitStatus];

/** All stable error codes, with the exit status, and whether the same request can safely be sent again. */
const codes = {
  FAILED: { exit: exitStatus.failed, retrySafe: false },
  NOT_IMPLEMENTED: { exit: exitStatus.failed, retrySafe: false },
  DISK_FAILED: { exit: exitStatus.failed, retrySafe: false },
  DISK_FULL: { exit: exitStatus.failed, retrySafe: false },
  POOL_UNAVAILABLE: { exit: exitStatus.failed, retrySafe: false },
  DATABASE_DAMAGED: { exit: exitStatus.failed, retrySafe: false },
  DATABASE_BINARY_MISSING: { exit: exitStatus.failed, retrySafe: false },
  DATA_DIR_LOCKED: { exit: exitStatus.conflict, retrySafe: false },
  DATA_DIR_FOREIGN: { exit: exitStatus.conflict, retrySafe: false },
  PORT_IN_USE: { exit: exitStatus.conflict, retrySafe: false },
  DRIVER_UNAVAILABLE: { exit: exitStatus.failed, retrySafe: false },
  DRIVER_FAILED: { exit: exitStatus.failed, retrySafe: false },
  LEASE_EXPIRED: { exit: exitStatus.failed, retrySafe: false },
  IMAGE_DAMAGED: { exit: exitStatus.failed, retrySafe: false },
  INVALID_ARGUMENT: { exit: exitStatus.usage, retrySafe: false },
  INVALID_CONFIG: { exit: exitStatus.usage, retrySafe: false },
  UNAUTHENTICATED: { exit: exitStatus.failed, retrySafe: false },
  FORBIDDEN: { exit: exitStatus.failed, retrySafe: false },
  MESSAGE_TOO_LARGE: { exit: exitStatus.usage, retrySafe: false },
  NOT_FOUND: { exit: exitStatus.notFound, retrySafe: true },
  NO_LEADER: { exit: exitStatus.noLeader, retrySafe: true },
  NOT_LEADER: { exit: exitStatus.noLeader, retrySafe: true },
  NOT_INITIALIZED: { exit: exitStatus.noLeader, retrySafe: true },
  NO_QUORUM: { exit: exitStatus.outcomeUnknown, retrySafe: true },
  OUTCOME_UNKNOWN: { exit: exitStatus.outcomeUnknown, retrySafe: true },
  NOT_IN_FORCE: { exit: exitStatus.outcomeUnknown, retrySafe: false },
  TIMEOUT: { exit: exitStatus.outcomeUnknown, retrySafe: true },
  OVERLOADED: { exit: exitStatus.failed, retrySafe: true },
  CONFLICT: { exit: exitStatus.conflict, retrySafe: false },
  OBJECT_CHANGED: { exit: exitStatus.conflict, retrySafe: false },
  ALREADY_EXISTS: { exit: exitStatus.conflict, retrySafe: false },
  NO_CAPACITY: { exit: exitStatus.conflict, retrySafe: false },
  WRONG_STATE: { exit: exitStatus.conflict, retrySafe: false },
  CHANGE_PENDING: { exit: exitStatus.conflict, retrySafe: true },
  SESSION_EXPIRED: { exit: exitStatus.conflict, retrySafe: false },
  REQUEST_ID_REUSED: { exit: exitStatus.conflict, retrySafe: false },
  REMOVED: { exit: exitStatus.conflict, retrySafe: false },
  COMPACTED: { exit: exitStatus.conflict, retrySafe: false },
  SLOW_READER: { exit: exitStatus.failed, retrySafe: true },
  WRONG_EPOCH: { exit: exitStatus.conflict, retrySafe: false },
  BACKUP_KEY_WRONG: { exit: exitStatus.failed, retrySafe: false },
  BACKUP_DAMAGED: { exit: exitStatus.failed, retrySafe: false },
  UNREACHABLE: { exit: exitStatus.unreachable, retrySafe: true },
  TRACE_INVALID: { exit: exitStatus.verificationFailed, retrySafe: false },
  TRACE_TORN_TAIL: { exit: exitStatus.verificationFailed, retrySafe: false },
  TRACE_EMPTY: { exit: exitStatus.verificationFailed, retrySafe: false },
  TRACE_GAP: { exit: exitStatus.verificationFailed, retrySafe: false },
  TRACE_REFUSED: { exit: exitStatus.verificationFailed, retrySafe: false },
  INVARIANT_VIOLATED: { exit: exitStatus.verificationFailed, retrySafe: false },
  UNDECIDED: { exit: exitStatus.verificationFailed, retrySafe: false },
  NOT_EXERCISED: { exit: exitStatus.verificationFailed, retrySafe: false },
  EXPORT_UNSIGNED: { exit: exitStatus.verificationFailed, retrySafe: false },
  SIGNATURE_INVALID: { exit: exitStatus.verificationFailed, retrySafe: false },
  SIGNER_UNKNOWN: { exit: exitStatus.verificationFailed, retrySafe: false },
  SPEC_INVALID: { exit: exitStatus.failed, retrySafe: false },
} as const satisfies Record<string, { exit: ExitStatus; retrySafe: boolean }>;

export type ErrorCode = keyof typeof codes;

export const errorCodes = Object.keys(codes) as readonly ErrorCode[];

/** Where an error occurred (row R9). All fields are optional. */
export interface ErrorDetails {
  readonly node?: string;
  readonly group?: string;
  /** Address of the leader, if the node that answers knows it. */
  readonly leader?: string;
  /** What the user can do next, as one sentence. */
  readonly next?: string;
  /** The same advice as data, if it names flags. */
  readonly nextPhrase?: Phrase;
}

/** Advice that names a flag is given as a phrase of `flagged-text.ts`. */
export type GivenDetails = Omit<ErrorDetails, "next"> & { readonly next?: string | Phrase };

/** Drops a phrase that says something else than the text, as after a caller has replaced or redacted that. */
function withTextOfAdvice({ next, nextPhrase, ...where }: GivenDetails): ErrorDetails {
  if (next === undefined) return where;
  if (typeof next !== "string") return { ...where, next: flaggedText(next), nextPhrase: next };
  return { ...where, next, ...(nextPhrase !== undefined && flaggedText(nextPhrase) === next && { nextPhrase }) };
}

/** Error for the user. `message` says what is wrong and why; `place.next` says what to do. */
export class UserError extends Error {
  override readonly name = "UserError";
  readonly code: ErrorCode;
  readonly place: ErrorDetails;
  /** What the message says, as data. */
  readonly phrase: Phrase | undefined;

  /** A message that names a flag is given as a phrase of `flagged-text.ts`. */
  constructor(code: ErrorCode, message: string | Phrase, details: GivenDetails = {}, phrase?: Phrase) {
    super(flaggedText(message));
    this.code = code;
    this.place = withTextOfAdvice(details);
    this.phrase = typeof message === "string" ? phrase : message;
  }

  get exit(): ExitStatus {
    return codes[this.code].exit;
  }

  get retrySafe(): boolean {
    return codes[this.code].retrySafe;
  }
}

/** Advice for an operator who gives up a data directory. Pinned VMs have no deadline, so they would run on unseen. */
export const oldDirectoryAdvice =
  "End the VMs of the old directory with `blixard node end-vms`, and keep it: it has their disks.";

/** Advice for a member that has missed both a join and a change of the certificate authority. */
export const strandedAdvice =
  "start a member that it knows from before it was off. If none is left, run `blixard cluster remove NAME --keep-disks`, then `blixard join TOKEN --keep-disks` on its machine";

/** Adds the node to an error of a user that names none. */
export function atNode(node: string, error: unknown): unknown {
  if (!(error instanceof UserError) || error.place.node !== undefined) return error;
  return new UserError(error.code, error.message, { ...error.place, node }, error.phrase);
}

/** Returns the message of an error together with its advice, for the failure of a VM, which has no field for advice. */
export function withAdvice(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { next } = error instanceof UserError ? error.place : {};
  return next === undefined ? error.message : `${error.message}. ${next}`;
}

/** True when `text` is one of the stable codes. For errors that arrive over the network. */
export function isErrorCode(text: string): text is ErrorCode {
  return Object.hasOwn(codes, text);
}
