/** The state of a VM in a refusal that has to wait for the VM to settle. */

import { titleOf } from "../../base/workload-name.ts";

/**
 * `needed` is the state that the refused command needs. If the VM seems to have it, `observed` is the report on an
 * earlier request, such as that before a restart.
 */
export function transitionText(vm: string, observed: string, desired: string, needed = desired): string {
  return observed === needed && desired === needed
    ? `${titleOf(vm)} is not ${desired} yet after its latest change`
    : `${titleOf(vm)} is ${observed}, wanted ${desired}`;
}
