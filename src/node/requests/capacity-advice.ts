/**
 * The next step after a refusal with `NO_CAPACITY`. Rows of the state store refusals, and those of frozen levels must
 * not change. So the daemon derives the advice from the text when it answers.
 */

const advice: readonly (readonly [RegExp, string])[] = [
  // A daemon checks its drivers when it starts, and the cluster learns of them when the worker registers.
  [
    /lacks the driver/,
    "`blixard node status` at that worker says what the driver needs. When it is installed, restart the daemon and repeat `blixard worker register` with its flags.",
  ],
  [
    /has no pool|cannot use its pool|MiB in pool/,
    "`blixard pool list` shows the pools of each worker with their state and their room. `blixard pool add` adds one, or changes its size.",
  ],
  [
    /^no worker can keep a second copy/,
    "A second copy needs another worker with enough free disk. `blixard worker list` shows what is free. Add a worker, or use one replica.",
  ],
  [
    /has free only|has \d+ MiB left$/,
    "`blixard worker list` shows what is free. Ask for less, stop or move other VMs, add a worker, or let one offer more with `blixard worker register`.",
  ],
  [
    /^no worker has room|cannot go to worker/,
    "`blixard worker list` shows the state of each worker. Change the setting or the worker that the reason names, or add a worker.",
  ],
];

/** Returns undefined for refusals that have their advice in the text, such as those of quotas. */
export function capacityAdvice(message: string): string | undefined {
  return advice.find(([pattern]) => pattern.test(message))?.[1];
}
