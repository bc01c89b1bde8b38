/**
 * Converts errors for the wire. A `UserError` is sent as a gRPC status, with its details in the metadata
 * `blixard-error-bin`.
 */

import { Metadata, status } from "@grpc/grpc-js";
import { type ErrorCode, type ErrorDetails, UserError, isErrorCode } from "../base/errors.ts";
import { parseObject } from "../base/json.ts";
import type { ErrorDetail } from "./messages.generated.ts";
import type { Init } from "./wire.ts";
import { phraseField, readPhrase } from "../base/phrase.ts";

/** Key of the trailing metadata that contains the error as JSON. */
const errorKey = "blixard-error-bin";

/**
 * The gRPC status of each error code, for generic clients. DEADLINE_EXCEEDED means that the request may have been
 * applied. UNAVAILABLE tells clients that they can retry safely, so codes with an unknown outcome do not map to it.
 */
const statusOf: Readonly<Record<ErrorCode, status>> = {
  FAILED: status.UNKNOWN,
  NOT_IMPLEMENTED: status.UNIMPLEMENTED,
  DISK_FAILED: status.INTERNAL,
  POOL_UNAVAILABLE: status.FAILED_PRECONDITION,
  DISK_FULL: status.RESOURCE_EXHAUSTED,
  DATABASE_DAMAGED: status.DATA_LOSS,
  DATABASE_BINARY_MISSING: status.INTERNAL,
  DATA_DIR_LOCKED: status.FAILED_PRECONDITION,
  DATA_DIR_FOREIGN: status.FAILED_PRECONDITION,
  PORT_IN_USE: status.FAILED_PRECONDITION,
  DRIVER_UNAVAILABLE: status.FAILED_PRECONDITION,
  DRIVER_FAILED: status.UNKNOWN,
  LEASE_EXPIRED: status.FAILED_PRECONDITION,
  IMAGE_DAMAGED: status.DATA_LOSS,
  INVALID_ARGUMENT: status.INVALID_ARGUMENT,
  INVALID_CONFIG: status.INVALID_ARGUMENT,
  UNAUTHENTICATED: status.UNAUTHENTICATED,
  FORBIDDEN: status.PERMISSION_DENIED,
  MESSAGE_TOO_LARGE: status.RESOURCE_EXHAUSTED,
  NOT_FOUND: status.NOT_FOUND,
  NO_LEADER: status.UNAVAILABLE,
  NOT_LEADER: status.UNAVAILABLE,
  NOT_INITIALIZED: status.FAILED_PRECONDITION,
  NO_QUORUM: status.DEADLINE_EXCEEDED,
  OUTCOME_UNKNOWN: status.DEADLINE_EXCEEDED,
  NOT_IN_FORCE: status.FAILED_PRECONDITION,
  TIMEOUT: status.DEADLINE_EXCEEDED,
  OVERLOADED: status.RESOURCE_EXHAUSTED,
  CONFLICT: status.ABORTED,
  ALREADY_EXISTS: status.ALREADY_EXISTS,
  NO_CAPACITY: status.RESOURCE_EXHAUSTED,
  WRONG_STATE: status.FAILED_PRECONDITION,
  CHANGE_PENDING: status.ABORTED,
  SESSION_EXPIRED: status.FAILED_PRECONDITION,
  OBJECT_CHANGED: status.FAILED_PRECONDITION,
  REQUEST_ID_REUSED: status.FAILED_PRECONDITION,
  REMOVED: status.FAILED_PRECONDITION,
  COMPACTED: status.OUT_OF_RANGE,
  SLOW_READER: status.RESOURCE_EXHAUSTED,
  WRONG_EPOCH: status.FAILED_PRECONDITION,
  BACKUP_KEY_WRONG: status.FAILED_PRECONDITION,
  BACKUP_DAMAGED: status.DATA_LOSS,
  UNREACHABLE: status.UNAVAILABLE,
  TRACE_INVALID: status.DATA_LOSS,
  TRACE_TORN_TAIL: status.DATA_LOSS,
  TRACE_EMPTY: status.DATA_LOSS,
  TRACE_GAP: status.DATA_LOSS,
  TRACE_REFUSED: status.DATA_LOSS,
  INVARIANT_VIOLATED: status.DATA_LOSS,
  UNDECIDED: status.UNKNOWN,
  NOT_EXERCISED: status.FAILED_PRECONDITION,
  EXPORT_UNSIGNED: status.FAILED_PRECONDITION,
  SIGNATURE_INVALID: status.FAILED_PRECONDITION,
  SIGNER_UNKNOWN: status.FAILED_PRECONDITION,
  SPEC_INVALID: status.INVALID_ARGUMENT,
};

/** Converts an error to a message; unknown details are omitted. */
export function toDetail(error: UserError): Init<ErrorDetail> {
  const { code, message, place, phrase } = error;
  const { nextPhrase, ...texts } = place;
  return {
    code,
    message,
    ...texts,
    ...(phrase && { phrase: phraseField(phrase) }),
    ...(nextPhrase && { nextPhrase: phraseField(nextPhrase) }),
  };
}

/** Converts a message to an error. A code that this version does not know becomes FAILED. */
export function fromDetail(detail: Init<ErrorDetail>): UserError {
  const { code = "", message = "", node, group, leader, next } = detail;
  const nextPhrase = readPhrase(detail.nextPhrase);
  const details: ErrorDetails = {
    ...(node ? { node } : {}),
    ...(group ? { group } : {}),
    ...(leader ? { leader } : {}),
    ...(next ? { next } : {}),
    ...(nextPhrase && { nextPhrase }),
  };
  if (!isErrorCode(code)) return new UserError("FAILED", message || code, details);
  return new UserError(code, message, details, readPhrase(detail.phrase));
}

/** Maximum length of a message. The status is sent in headers, whose size is limited. */
const longestText = 2000;
/** Phrases cannot be cut. They are left out if they have more bytes than this together with the message. */
const mostPhrasedBytes = 3500;

/** Converts an error to the status of a call. */
export function toStatus(error: UserError): { code: status; details: string; metadata: Metadata } {
  const metadata = new Metadata();
  // Cutting the text may leave half of a surrogate pair, which a header cannot contain; this replaces it.
  const message = Buffer.from(error.message.slice(0, longestText)).toString();
  const { phrase, nextPhrase, ...detail } = toDetail(error);
  const fits = Buffer.byteLength([message, phrase, nextPhrase].join("")) <= mostPhrasedBytes;
  metadata.set(errorKey, Buffer.from(JSON.stringify({ ...detail, message, ...(fits && { phrase, nextPhrase }) })));
  return { code: statusOf[error.code], details: message, metadata };
}

/** Returns the error that the daemon sent, or undefined if the status comes from gRPC itself. */
export function fromStatus(error: { readonly metadata?: Metadata }): UserError | undefined {
  const [bytes] = error.metadata?.get(errorKey) ?? [];
  if (!Buffer.isBuffer(bytes)) return undefined;
  const detail = parseObject(bytes.toString());
  if (detail === undefined) return undefined;
  const text = (field: string): string => (typeof detail[field] === "string" ? detail[field] : "");
  return fromDetail({
    code: text("code"),
    message: text("message"),
    node: text("node"),
    group: text("group"),
    leader: text("leader"),
    next: text("next"),
    phrase: text("phrase"),
    nextPhrase: text("nextPhrase"),
  });
}
