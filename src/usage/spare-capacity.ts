/**
 * The capacity for a failover as a sum, for the metric and the overview. Whether each VM finds a place is decided by
 * `machine/decisions/failover/failover-survey.ts`, which is too slow for every scrape.
 */

/**
 * Returns for each worker how much of a resource the others would have left after they have taken what it `needs`.
 * Negative: this much would be missing.
 */
export function spareAfterLoss(workers: readonly { readonly free: number; readonly needs: number }[]): number[] {
  const allFree = workers.reduce((sum, { free }) => sum + free, 0);
  return workers.map(({ free, needs }) => allFree - free - needs);
}
