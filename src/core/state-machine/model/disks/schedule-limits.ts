/** The web console loads this file too, so it imports nothing. */

/** Limits of schedules of backups, which the state machine and the commands share. */
export const scheduleLimits = {
  defaultParallel: 8,
  mostParallel: 1_000,
  mostBandwidthMib: 100 * 1024,
  mostLockDays: 400,
} as const;
