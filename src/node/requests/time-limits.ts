/** Time limits of the requests that a daemon makes by itself. See docs/internals/time-limits.md. */

/**
 * Guards against a hang: the time for an entry that no client waits for. On slow disks, a commit waits for several
 * durable writes in a row, and may have to wait for an election.
 */
export const ownCommitMs = 30_000;
