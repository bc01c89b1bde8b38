/** Time limits that clients and daemons share. See docs/internals/time-limits.md. */

/** If a daemon is silent for this time, a client tries the next one as well. It does not give up the first. */
export const nextAddressAfterMs = 2_000;
/**
 * Detects a machine that is off or cut off. Its kernel accepts a connection however busy the daemon is, and TCP sends
 * at least three requests in this time.
 */
export const machineSilenceMs = 5_000;
/** Guards against a hang: the time for a daemon that has accepted a connection to send anything. */
export const hungDaemonMs = 20_000;

/**
 * Returns the part of the time of a call that is left for the response to reach the client. A busy machine needs much
 * of it, and without the response the client could only say that the daemon did not answer.
 */
export function responseReserveMs(timeoutMs: number): number {
  return Math.min(500, timeoutMs / 10);
}

/**
 * Guards against a hang: the time for an entry that no client waits for. On slow disks, a commit waits for several
 * durable writes in a row, and may have to wait for an election.
 */
export const ownCommitMs = 30_000;
