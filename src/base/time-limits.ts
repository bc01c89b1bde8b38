/** Time limits that several folders share. See docs/internals/time-limits.md. */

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

/** Work counts as hung after this time without progress. A living process on a busy machine needs far less. */
export const hangMs = 120_000;

/** How long to wait for an answer if the caller can go on without it, or asks again. */
export const briefMs = 5_000;

/** Returns `otherwise` if the promise does not settle within `ms`, which may be infinite. The work goes on. */
export async function within<T, U>(ms: number, promise: Promise<T>, otherwise: U): Promise<T | U> {
  if (ms === Infinity) return promise;
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<U>((resolve) => (timer = setTimeout(resolve, ms, otherwise)));
  try {
    return await Promise.race([promise, late]);
  } finally {
    clearTimeout(timer);
  }
}

/** Returns whether the promise is fulfilled or rejected within `ms`. */
export function settlesWithin(ms: number, promise: Promise<unknown>): Promise<boolean> {
  const settled = Promise.allSettled([promise]).then(() => true);
  return within(ms, settled, false);
}

/**
 * Means "no deadline", for pinned VMs (`core/state-machine/model/vms/pinning.ts`). It fills the 15 digits of a lease
 * file.
 */
export const noDeadlineMs = 999_999_999_999_999;

/** A guest that is frozen for so long is killed. */
export const longestFreezeMs = 900_000;
