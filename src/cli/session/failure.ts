/** Formats errors of commands (what, where, why, what next, code), and maps them to exit statuses (row O3). */

import { type ErrorCode, type ErrorPlace, UserError, exitStatus, isErrorCode } from "../../base/errors.ts";
import { printable } from "../../client/values/printable.ts";
import { adviceFor } from "./advice.ts";
import { mayNameNodes, type NodeNames, withNodeNames } from "../../client/session/node-names.ts";

export interface Failure {
  readonly exit: number;
  /** For stderr; may be empty. */
  readonly text: string;
  /** For stdout with `--json`; null: print nothing. */
  readonly json: { readonly error: FailureDetail } | null;
}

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

/** Translates a thrown value for the user. `command` is the command line, for the hint to its help. */
export function failureOf(thrown: unknown, command: string): Failure {
  const exit = requestedExit(thrown);
  if (exit !== null) return { exit, text: "", json: null };
  const error = userErrorOf(thrown) ?? usageErrorOf(thrown, command) ?? systemErrorOf(thrown);
  if (error === null) return bug(thrown);
  const text = withNodeNames(renderError(error), namesOfErrors.get(thrown as Error) ?? new Map());
  return { exit: error.exit, text, json: { error: detailOf(error) } };
}

const namesOfErrors = new WeakMap<Error, NodeNames>();

/** Makes the text of an error show the names of nodes. Its JSON keeps their ids. */
export async function nameNodesIn(thrown: Error, ask: () => Promise<NodeNames>): Promise<void> {
  const error = userErrorOf(thrown);
  if (error !== null && mayNameNodes(renderError(error))) namesOfErrors.set(thrown, await ask());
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
function mayRepeat(error: UserError): boolean {
  return error.retrySafe && error.exit !== exitStatus.outcomeUnknown;
}

function renderError(error: UserError): string {
  const { node, group, leader } = error.place;
  const next = [error.place.next, adviceFor(error.message)].filter(Boolean).join(" ");
  const where = [node && `node ${node}`, group && `group ${group}`, leader && `the leader is ${leader}`]
    .filter(Boolean)
    .join(", ");
  const again = mayRepeat(error) ? " (the command can be repeated safely)" : "";
  return [
    `error: ${multiline(error.message)}`,
    ...(where ? [`  where  ${printable(where)}`] : []),
    ...(next ? [`  next   ${printable(next)}`] : []),
    `  code   ${error.code}${again}`,
  ].join("\n");
}

function multiline(text: string): string {
  return text.split("\n").map(printable).join("\n         ");
}

/**
 * Recognizes a `UserError` by its fields, because the bundles of the daemon and the verifier have their own copies of
 * the class.
 */
export function userErrorOf(thrown: unknown): UserError | null {
  if (!(thrown instanceof Error) || thrown.name !== "UserError") return null;
  const { code, place = {} } = thrown as Error & { code?: unknown; place?: ErrorPlace };
  if (typeof code !== "string" || !isErrorCode(code)) return null;
  const message = thrown.message.replace(/^Parsing (--\S+) \n\t([\s\S]*)\nSee more help with --help$/, "$1: $2");
  return new UserError(code, message, place);
}

/** Translates an error of oclif about flags and arguments. */
function usageErrorOf(thrown: unknown, command: string): UserError | null {
  if (!(thrown instanceof Error) || !("oclif" in thrown || "parse" in thrown)) return null;
  const message = thrown.message.replace(/\n?See more help with --help$/, "").replace(/^Parsing (--\S+) \n\t/, "$1: ");
  const plain = message
    .replace(/^The following errors? occurred:\s*/, "")
    .replaceAll(/\n\s+/g, "\n")
    .trim();
  return new UserError("INVALID_ARGUMENT", plain, { next: `See \`${command} --help\`.` });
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
  // Node.js names no path if a directory is read.
  if (code === "EISDIR" && path === undefined)
    return new UserError("FAILED", "a directory was given in place of a file", { next: "Name a file." });
  const reason = code === undefined ? undefined : systemReasons[code];
  if (reason === undefined || path === undefined || syscall === undefined) return null;
  return new UserError(code === "ENOENT" ? "NOT_FOUND" : "FAILED", `cannot use ${path}: ${reason}`);
}

/** Returns the exit status if oclif ends the command early, which it does by an exception. */
function requestedExit(thrown: unknown): number | null {
  if (!(thrown instanceof Error) || (thrown as { code?: unknown }).code !== "EEXIT") return null;
  return (thrown as { oclif?: { exit?: number } }).oclif?.exit ?? 0;
}

function bug(thrown: unknown): Failure {
  const stack = thrown instanceof Error ? (thrown.stack ?? String(thrown)) : String(thrown);
  const message = `this is a bug of blixard: ${thrown instanceof Error ? thrown.message : String(thrown)}`;
  const detail = {
    code: "FAILED",
    message,
    node: null,
    group: null,
    leader: null,
    next: "Report it with the stack on stderr.",
    retrySafe: false,
  };
  return {
    exit: exitStatus.failed,
    text: `${stack}\n\nThis is a bug of blixard; please report it with the lines above.`,
    json: { error: detail },
  };
}
