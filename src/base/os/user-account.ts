/** The user of this process. In containers its id often has no entry in /etc/passwd, and HOME may be unset. */

import { homedir, userInfo } from "node:os";
import { UserError } from "../errors.ts";
import { fallBack, tryOr } from "./expected-errors.ts";

/** By convention, this directory is the home of users who have none. */
export const noHome = "/nonexistent";

/** Returns the name of the user, or its id if it has none. */
export function userName(): string {
  return tryOr(() => userInfo().username, fallBack(String(process.geteuid?.()), "ERR_SYSTEM_ERROR"));
}

/** Returns the home directory, or undefined if the user has none. */
export function findHomeDirectory(): string | undefined {
  try {
    const home = homedir();
    return home === "" || home === noHome ? undefined : home;
  } catch {
    // HOME is not set, and the user has no entry in /etc/passwd.
    return undefined;
  }
}

/** Returns the home directory, or throws `UserError`. `instead` is what else the user can do. */
export function homeDirectory(purpose: string, instead: string): string {
  const home = findHomeDirectory();
  if (home !== undefined) return home;
  throw new UserError("INVALID_CONFIG", `the user ${userName()} has no home directory for ${purpose}`, {
    next: `Set HOME, or ${instead}.`,
  });
}
