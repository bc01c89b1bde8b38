/**
 * Determines how a VM ended, from evidence that outlives the daemon. Exit codes are not sufficient: QEMU exits with 0
 * after power-off, panic, reboot, `quit` and SIGTERM. So the information that the VM itself left comes first, then the
 * request of the driver, then the result of `wait`.
 */

import type { VmExit } from "../core/state-machine/model/records.ts";

/** Information that the VM itself left about its end. */
export interface ExitRecord {
  readonly shutdown: "guest-shutdown" | "guest-reset" | "guest-panic" | "host-quit" | "host-signal" | "exited" | null;
  /** Name of the signal, if the VM recorded it. */
  readonly signal: string | null;
  /** Exit code of a program that exited. */
  readonly code?: number | null;
}

export interface Evidence {
  /** The last request of this driver, which is recorded before it is sent. */
  readonly stopRequest: "stop" | "kill" | null;
  readonly exitRecord: ExitRecord;
  /** Result of `wait`; null if the VM was not a child of this daemon, that is, after an adoption. */
  readonly waitStatus: { readonly code: number | null; readonly signal: string | null } | null;
  /** Whether a SIGKILL is the end of the lease: a keeper has noted it, the deadline had passed, or the guard died. */
  readonly fenced: boolean;
}

/** Signals that show a fault of the program. */
const faults: ReadonlySet<string> = new Set(["SIGSEGV", "SIGABRT", "SIGBUS", "SIGILL", "SIGFPE", "SIGSYS", "SIGTRAP"]);

/** Returns the exit that the evidence supports; `unknown` if it supports none. */
export function exitFrom(evidence: Evidence): VmExit {
  const { shutdown, code: exitCode = null, signal: byItself } = evidence.exitRecord;
  // The parent of the program recorded its exit. The end of the parent itself is irrelevant.
  if (shutdown === "exited") return { how: how(evidence, exitCode, byItself), code: exitCode, signal: byItself };
  const code = evidence.waitStatus?.code ?? null;
  const signal = evidence.waitStatus?.signal ?? evidence.exitRecord.signal;
  return { how: how(evidence, code, signal), code, signal };
}

function how(evidence: Evidence, code: number | null, signal: string | null): VmExit["how"] {
  const { stopRequest } = evidence;
  switch (evidence.exitRecord.shutdown) {
    case "guest-panic":
      return "crash";
    case "guest-shutdown":
    case "guest-reset":
      // A guest that obeys a request to stop shuts down by itself, so only the request distinguishes the two cases.
      return stopRequest === null ? evidence.exitRecord.shutdown : "host-stop";
    case "exited":
      return stopRequest === null ? "exited" : stopRequest === "stop" ? "host-stop" : "host-kill";
    case "host-quit":
      return "host-kill";
    case "host-signal":
      return stopRequest === "kill" ? "host-kill" : "signal";
    case null:
      if (evidence.fenced && (signal === "SIGKILL" || evidence.waitStatus === null)) return "lease-expired";
      if (stopRequest === "kill") return "host-kill";
      // The request was a SIGTERM that arrived before the guest had installed its handler.
      if (stopRequest === "stop" && signal === "SIGTERM") return "host-stop";
      if (signal !== null) return faults.has(signal) ? "crash" : "signal";
      if (code !== null && code !== 0) return "crash";
      return "unknown";
  }
}
