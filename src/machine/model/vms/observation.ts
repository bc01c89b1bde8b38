/** What a worker reads back about a running guest, from QEMU or from the kernel (`spec/Observations.tla`). */

/** `connection`: the daemon has connected to QEMU, and has missed all earlier events. */
export interface RunStateObservation {
  readonly event: "ObserveGuest";
  readonly cause: "connection" | "STOP" | "RESUME";
  /** QMP's RunState. `unknown`: QEMU has not answered before its next RESUME, or before its end. */
  readonly status: string;
}

/** QEMU's block graph below the volume. */
export interface LinkObservation {
  readonly event: "ObserveLink";
  /** Where a write of the guest goes. */
  readonly files: readonly ("own" | "replica" | "other")[];
  /** How many of the files must have a write before QEMU answers it. */
  readonly threshold: number;
  /** The row of the replica, from the name of its NBD export. */
  readonly since?: number;
  /** At the end of a resync: what QEMU's dirty bitmap still marks for the copy that was filled. */
  readonly unsentBytes?: number;
}

export interface NetworkRules {
  /** For people, such as `bridge br0`. */
  readonly network: string;
  /** The rules that the applied state has for this network. */
  readonly wanted: readonly string[];
  /** The rules in force. Empty: they cannot be read, or all frames are dropped. */
  readonly found: readonly string[];
}

export interface FirewallObservation {
  readonly event: "ObserveFirewall";
  readonly networks: readonly NetworkRules[];
  /** For how long the daemon has found other rules than the wanted ones, without a break. */
  readonly differentMs: number;
}

export type QemuObservation = RunStateObservation | LinkObservation;
export type Observation = QemuObservation | FirewallObservation;

/** Rules that differ for this long are a warning of `verify`. */
export const mostDifferentMs = 60_000;

export function differs({ wanted, found }: NetworkRules): boolean {
  return wanted.join(" ") !== found.join(" ");
}
