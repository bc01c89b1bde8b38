/** Recognizes the errors that are meant for users, and describes them for programs (row O3). */

import { type ErrorCode, UserError, exitStatus, isErrorCode } from "../../base/errors.ts";

/** An error for programs. Unknown values are null. */
export interface FailureDetail {
  readonly code: string;
  readonly message: string;
  readonly node: string | null;
  readonly group: string | null;
  readonly leader: string | null;
  readonly next: string | null;
  readonly retrySafe: boolean;
}

/** The error as an object of the documented form. */
export function detailOf(error: UserError): FailureDetail {
  const { node = null, group = null, leader = null, next = null } = error.place;
  return { code: error.code, message: error.message, node, group, leader, next, retrySafe: mayRepeat(error) };
}

/**
 * Whether the user may run the same command again. `retrySafe` is about repeating a request with the same id, but a new
 * command has a new id. So if the outcome is unknown, a repetition is not safe.
 */
export function mayRepeat(error: UserError): boolean {
  return error.retrySafe && error.exit !== exitStatus.outcomeUnknown;
}

/**
 * Recognizes a `UserError` by its fields, because the bundles of the daemon and the verifier have their own copies of
 * the class.
 */
export function userErrorOf(thrown: unknown): UserError | null {
  if (!(thrown instanceof Error) || thrown.name !== "UserError") return null;
  const { code, place = {}, phrase } = thrown as Partial<UserError>;
  if (typeof code !== "string" || !isErrorCode(code)) return null;
  return new UserError(code, thrown.message, place, phrase);
}

/** Throws every other error again, because it is a bug. */
export function requireUserError(thrown: unknown): UserError {
  const error = userErrorOf(thrown);
  if (error === null) throw thrown;
  return error;
}

const systemReasons: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file or directory",
  EACCES: "this user may not use it",
  EPERM: "this user may not do that",
  EISDIR: "it is a directory",
  ENOTDIR: "a part of the path is not a directory",
  EEXIST: "it exists already",
  EROFS: "the file system is read-only",
  ENAMETOOLONG: "the name is too long",
  ELOOP: "its symbolic links form a loop",
  ENXIO: "it is a socket, or a device that is not there",
};

/** Errors of an open file, for which Node.js names no path. */
const storageReasons: Readonly<Record<string, readonly [ErrorCode, reason: string, next: string]>> = {
  EFBIG: [
    "FAILED",
    "the file is larger than its file system, or a limit of this user, allows",
    "FAT32 ends at 4 GiB. Write to another file system, such as ext4 or exFAT, or raise `ulimit -f`.",
  ],
  EDQUOT: ["DISK_FULL", "the disk quota is exceeded", "Raise the quota, or write elsewhere."],
  EIO: ["DISK_FAILED", "the storage reports an I/O error", "Check the disk or the share, and the kernel log."],
  ESTALE: ["DISK_FAILED", "the share has lost the file", "Mount the share again."],
};

/** Translates a system error about a file that the user named. */
export function systemErrorOf(thrown: unknown): UserError | null {
  if (!(thrown instanceof Error)) return null;
  const { code, path, syscall } = thrown as NodeJS.ErrnoException;
  if (code === "ENOSPC") return new UserError("DISK_FULL", `the disk is full${path === undefined ? "" : `: ${path}`}`);
  const [storageCode, problem, next] = (syscall !== undefined && storageReasons[code ?? ""]) || [];
  if (storageCode !== undefined && next !== undefined)
    return new UserError(storageCode, `cannot ${syscall} ${path ?? "a file"}: ${problem}`, { next });
  // The error of a read has no path.
  if (code === "EISDIR" && path === undefined)
    return new UserError("FAILED", "a directory was given in place of a file", { next: "Name a file." });
  const reason = code === undefined ? undefined : systemReasons[code];
  if (reason === undefined || path === undefined || syscall === undefined) return null;
  return new UserError(code === "ENOENT" ? "NOT_FOUND" : "FAILED", `cannot use ${path}: ${reason}`);
}

/** Returns null in place of the answer if the daemon is in no cluster. */
export function nullIfUnavailable<T>(answer: Promise<T>): Promise<T | null> {
  return answer.catch((error: unknown) => {
    const code = userErrorOf(error)?.code;
    if (code === "NOT_INITIALIZED") return null;
    throw error;
  });
}
