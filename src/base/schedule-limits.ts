/** Limits of schedules of backups, which the state machine and the commands share. */

export const scheduleLimits = { defaultParallel: 8, mostParallel: 1_000, mostBandwidthMib: 100 * 1024 } as const;

/** From this level of the cluster on, schedules have keys, limits and tests, and each worker has its own turns. */
export const largeBackupLevel = 6;
