/** Texts about `cluster validate`; see `wording.ts`. */

import type { Wording } from "./phrase.ts";

export const validationWordings = {
  "validation-running": () =>
    "another validation is in progress; wait until it ends. If its command was killed, the cluster ends it after a minute",
  "validation-over": () => "this validation has ended, and the cluster deletes its test guests",
  "validation-has-guests": () => "the validation still has test guests",
  "not-a-test-guest": (uuid: string) => `the VM with the uuid ${uuid} is not a test guest of this validation`,
  "test-guest-fixed": (vm: string) => `VM ${vm} is a test guest of \`blixard cluster validate\`, and cannot be changed`,
  "awaits-power-cut": () => "is reserved for the power-cut drill of `blixard cluster validate`",
  "kept-for-failover": () => "needs its free capacity for the failover of other VMs",
  "not-under-test": () => "is not the worker that the validation tests",
} as const satisfies Readonly<Record<string, Wording>>;
