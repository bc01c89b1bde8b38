/** What a daemon reports to systemd if it runs as a service with `Type=notify`. */

import { spawn } from "node:child_process";
import type { ErrorCode } from "../../base/errors.ts";
import { notify } from "./output.ts";

/** Errors that remain after a restart. The unit names their exit status in `RestartPreventExitStatus`. */
const lasting: ReadonlySet<string> = new Set<ErrorCode>([
  "DATABASE_BINARY_MISSING",
  "DATABASE_DAMAGED",
  "DATA_DIR_FOREIGN",
  "REMOVED",
]);
const lastingExit = 78;

const isService = (): boolean => process.env["NOTIFY_SOCKET"] !== undefined;

/** Returns the exit status of a command that failed with the error `code` and otherwise ends with `exit`. */
export function exitOfService(code: string | undefined, exit: number): number {
  return isService() && code !== undefined && lasting.has(code) ? lastingExit : exit;
}

/**
 * Reports that the daemon is ready. Node cannot send to a Unix datagram socket, so a program of systemd does it in the
 * name of its parent process.
 */
export function reportReady(): void {
  if (!isService()) return;
  const child = spawn("systemd-notify", ["--ready"], { stdio: ["ignore", "ignore", "inherit"] });
  child.on("error", ({ message }) => notify(`systemd does not learn that the daemon is ready: ${message}`));
}
