/** Form of what a worker reads back about a running guest (`spec/Observations.tla`). From level 10 on. */

export type TracedPause = "lost-writes" | "fenced" | "disk-error" | "link-work" | "lease-end";

/**
 * `connection`: the daemon has connected to QEMU, and has missed all earlier events. `driver`: the driver has got a
 * reason of its own to pause a guest that stood still already.
 */
export interface TracedRunState {
  readonly event: "ObserveGuest";
  readonly cause: "connection" | "STOP" | "RESUME" | "driver";
  /** QMP's RunState. `unknown`: QEMU has not answered before its next RESUME, or before its end. */
  readonly status: string;
  /** The driver's own reasons for which the guest must stand still from now on. */
  readonly pauses?: readonly TracedPause[];
  /** Those of earlier lines that hold no more. In a RESUME, they are its reason. */
  readonly ended?: readonly TracedPause[];
}

/** QEMU's block graph below the volume. */
export interface TracedLink {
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

export interface TracedRules {
  /** For people, such as `bridge br0`. */
  readonly network: string;
  /** The rules that the applied state has for this network. */
  readonly wanted: readonly string[];
  /** The rules in force. Empty: they cannot be read, or all frames are dropped. */
  readonly found: readonly string[];
}

export interface TracedFirewall {
  readonly event: "ObserveFirewall";
  readonly networks: readonly TracedRules[];
  /** For how long the daemon has found other rules than the wanted ones, without a break. */
  readonly differentMs: number;
}

export type TracedObservation = TracedRunState | TracedLink | TracedFirewall;
