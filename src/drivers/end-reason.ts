/** Finds out why a VM ended, from the output of its program or its kernel. */

import type { VmExit } from "../core/state-machine/model/records.ts";
import { lastConsoleLine, panicLine, plainLine } from "./guests/console-log.ts";
import type { RunDir } from "./driver.ts";
import { isUp } from "./run-directory.ts";
import { readTail } from "./log-tail.ts";

/** Exit codes of shells and of `setpriv` for a program that cannot be started. */
const notStarted: readonly (number | null)[] = [126, 127];

/** The daemon appends this line to driver.log before it kills a QEMU that Ceph has fenced. */
export const fencedReason = "Ceph has put it on its blocklist, so it must not write its disk again";

/** Returns the reason for `exit` as one short line; null if there is none in the output. */
export async function endReason(dir: RunDir, exit: Pick<VmExit, "how" | "code">): Promise<string | null> {
  const reason = (await driverCause(dir, exit.how)) ?? (exit.how === "crash" ? await panicLine(dir) : null);
  if (reason !== null) return reason;
  // If the guest was ready, the last line of its console is about its normal work and not about its end.
  const didStart = isUp(dir) && !(exit.how === "exited" && notStarted.includes(exit.code));
  return didStart ? null : lastConsoleLine(dir);
}

/** A program that was killed from outside has printed nothing about that, so its last line has another cause. */
async function driverCause(dir: RunDir, how: VmExit["how"]): Promise<string | null> {
  const error = await driverError(dir);
  if (error === null || error === fencedReason) return error;
  if (how === "signal" || how === "lease-expired") return null;
  // The signal that has ended an adopted process is not known.
  return how === "unknown" && isUp(dir) ? `its last message, which may be unrelated, was: ${error}` : error;
}

/** Returns the last error that the VM's program printed on stderr. */
export async function driverError(dir: RunDir): Promise<string | null> {
  const { text } = await readTail(dir, "driver.log");
  // Until it is killed, QEMU goes on to print the requests that fail.
  if (text.includes(fencedReason)) return fencedReason;
  const line = text
    .split("\n")
    .findLast((one) => one.trim() !== "" && !/: warning: |: info: |terminating on signal/.test(one));
  // QEMU repeats the faulty option, which may be long, before the reason.
  return line === undefined ? null : plainLine(line.replace(/^(\S*qemu-system-\S+: )-\S+ \S+: /, "$1"));
}
