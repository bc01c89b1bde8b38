/** What a failed request to S3 means. */

import { UserError } from "../../../base/errors.ts";
import { ArchivedFileError } from "../file-store.ts";

/** An answer that is an error. */
export class S3Refusal extends Error {
  readonly status: number;
  readonly body: string;
  /** By the clock of the server; NaN if it has not said. */
  readonly dateMs: number;

  constructor(status: number, body: string, dateMs = Number.NaN) {
    super(`S3 answers with status ${status}`);
    this.status = status;
    this.body = body;
    this.dateMs = dateMs;
  }
}

export interface S3Failure {
  /** It has the code `UNREACHABLE` if the request is worth repeating. */
  readonly error: UserError;
  readonly isAnswer: boolean;
  /** A lock or a retention rule protects the object. Servers have no common code for that. */
  readonly isLocked: boolean;
}

const passingCodes = [
  "RequestTimeout",
  "SlowDown",
  "InternalError",
  "ServiceUnavailable",
  "OperationAborted",
  "BadDigest",
];

/** Takes only status and code from an answer. Its text may repeat the key, and this message becomes an event. */
export function s3FailureOf(thrown: unknown, what: string): S3Failure {
  const causes = new Set([thrown as Error | undefined]);
  for (const error of causes) if (error?.cause !== undefined) causes.add(error.cause as Error);
  const answer = [...causes].find((error) => error instanceof S3Refusal);
  if (answer === undefined) return { error: networkError([...causes].at(-1), what), isAnswer: false, isLocked: false };
  const { status, body } = answer;
  const [, name = ""] = /<Code>(X?(?:[A-Z][a-z]+){1,8})</.exec(body) ?? [];
  const message = `${what}: the server answers with status ${status}${name === "" ? "" : ` (${name})`}`;
  const [, text = ""] = /<Message>([^<]*)/.exec(body) ?? [];
  const isLocked = /Locked|Retention/.test(name) || /object lock|\bWORM\b|legal hold|under retention/i.test(text);
  return { error: answerError(status, name, message), isAnswer: true, isLocked };
}

function networkError(cause: Error | undefined, what: string): UserError {
  const { code, message } = (cause ?? {}) as { readonly code?: unknown; readonly message?: string };
  const name = typeof code === "string" ? code : "the answer is late or wrong";
  // The codes of proxies and of undici say less than their messages, which repeat nothing of a request.
  const reason = /^(?:PROXY_FAILED$|UND_ERR_)/.test(name) ? message : name;
  if (!/CERT|UNABLE_TO_VERIFY/.test(name))
    return new UserError("UNREACHABLE", `${what}: ${reason}`, { next: "Check the endpoint and the network." });
  return new UserError("FAILED", `${what}: its certificate is not trusted (${reason})`, {
    next: "Check its name and dates, and add its authority to the certificates of the system.",
  });
}

function answerError(status: number, name: string, message: string): UserError {
  if (name === "InvalidObjectState")
    return new ArchivedFileError("WRONG_STATE", `${message}, because the object is archived`, {
      next: "Restore it from its storage class with the tools of the provider, then try again.",
    });
  if (/^(?:NoSuchObjectLockConfiguration|ObjectLockConfigurationNotFoundError)$/.test(name))
    return new UserError("NOT_FOUND", message, { next: "Use a bucket that was created with Object Lock." });
  if (status === 404) return new UserError("NOT_FOUND", message, { next: "Check the bucket and the prefix." });
  if (status === 507 || /QuotaExceeded|StorageFull/.test(name)) return new UserError("DISK_FULL", message);
  if ((status >= 500 && status !== 501) || status === 408 || status === 429 || passingCodes.includes(name))
    return new UserError("UNREACHABLE", message, { next: "Check the server." });
  return new UserError("FAILED", message, { next: "Check the endpoint, the region, the key and its rights." });
}

/** For a field that each answer of its kind must have. The SDK leaves all of them optional. */
export function required<Value>(field: Value | undefined): Value {
  if (field === undefined) throw new Error("the answer lacks a field");
  return field;
}

/** The SDK reads each XML document as an empty list, also the page of a proxy. A real list has one of these fields. */
export function hasMorePages(page: { readonly IsTruncated?: boolean | undefined; readonly Name?: string | undefined }) {
  required(page.IsTruncated ?? page.Name);
  return page.IsTruncated === true;
}
