/** What a daemon reports to systemd if it runs as a service with `Type=notify`. */

import { spawn, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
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

export const isService = (): boolean => process.env["NOTIFY_SOCKET"] !== undefined;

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
  const child = spawn("systemd-notify", ["--ready", "--status="], { stdio: ["ignore", "ignore", "inherit"] });
  child.on("error", ({ message }) => notify(`systemd does not learn that the daemon is ready: ${message}`));
}

/** Shows this text in `systemctl status` until the daemon is ready. The log has it too, so a failure is ignored. */
export function reportStatus(text: string): void {
  if (isService()) spawnSync("systemd-notify", [`--status=${text}`], { stdio: "ignore", timeout: 5_000 });
}

const stateQuestions = 3;

/**
 * Returns whether systemd stops the daemon because the machine reboots or powers off. If systemd does not answer, the
 * result is true: a needless shutdown of the guests loses no data, but a power-off without one may.
 */
export function isMachineStopping(timeoutMs = 5_000): boolean {
  if (!isService()) return false;
  for (let asked = 0; asked < stateQuestions; asked += 1) {
    const { stdout, error } = spawnSync("systemctl", ["is-system-running"], { encoding: "utf8", timeout: timeoutMs });
    if ((error as NodeJS.ErrnoException | undefined)?.code !== "ETIMEDOUT") return stdout?.trim() === "stopping";
  }
  return true;
}

/** Returns whether systemd stops the daemon in order to start it again, as for an upgrade of the package. */
export function isRestarting(): boolean {
  if (!isService()) return false;
  const unit = /([^/\n]+\.service)(?:\/[^/\n]*)?$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
  if (unit === undefined) return false;
  const { stdout } = spawnSync("systemctl", ["list-jobs", "--no-legend", unit], { encoding: "utf8", timeout: 5_000 });
  return /^\s*\d+\s+\S+\s+(try-)?restart\s/m.test(stdout ?? "");
}

/** systemd forces a reboot after 30 minutes. The daemon keeps a shorter limit by itself. */
const longestStopUs = 1_800_000_000;

/** Asks systemd for more time than `TimeoutStopSec`, in which VMs move away and shut down. */
export function extendStop(): void {
  const child = spawn("systemd-notify", [`EXTEND_TIMEOUT_USEC=${longestStopUs}`], {
    stdio: ["ignore", "ignore", "inherit"],
  });
  child.on("error", ({ message }) => notify(`systemd does not learn that the stop takes longer: ${message}`));
}
