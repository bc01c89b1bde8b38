/** What both the cluster and its clients know about stop timeouts. */

/** From this level on, VMs have a stop timeout and a start order, and the log records killed guests. */
export const stopTimeoutLevel = 7;

/** For a VM without the setting. */
export const defaultStopTimeoutMs = 10_000;

/** Says that an orderly stop had to kill the guest of a VM. */
export function killText(vm: string, afterMs: number): string {
  const seconds = Number((afterMs / 1000).toFixed(1));
  return `its guest did not shut down within ${seconds} s, and was killed; \`blixard vm set ${vm} --stop-timeout DURATION\` gives it more time`;
}
