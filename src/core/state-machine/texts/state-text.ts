/** The state of a workload in plain words. They name the desired state only if the workload is not on its way there. */

import { titleOf } from "../../../base/workload-name.ts";

/** For each desired state, the observed states on the way to it. */
const onTheWay: Readonly<Record<string, readonly string[]>> = {
  running: ["pending", "waiting", "starting"],
  paused: ["pausing"],
  stopped: ["stopping"],
  deleted: ["deleting"],
};

const plainWords: Readonly<Record<string, string>> = {
  pending: "about to run",
  pausing: "being paused",
  deleting: "being deleted",
  unknown: "in an unknown state",
};

/** No worker reports on a VM that was created without a start, so it stays `pending`. */
export function restingState({ observed, desired }: { readonly observed: string; readonly desired: string }): string {
  return observed === "pending" && desired === "stopped" ? "stopped" : observed;
}

/** Returns "starting on n1", or "failed on n1, but should be running". `worker` is optional. */
export function stateWords(observed: string, desired: string, worker = ""): string {
  const state = restingState({ observed, desired });
  const where = worker === "" ? "" : ` on ${worker}`;
  const agrees = state === desired || onTheWay[desired]?.includes(state) === true;
  return `${plainWords[state] ?? state}${where}${agrees ? "" : `, but should be ${desired}`}`;
}

/** Returns a sentence: "VM web is starting on n1". */
export function stateText(vm: string, observed: string, desired: string, worker = ""): string {
  return `${titleOf(vm)} ${observed === "failed" ? "has" : "is"} ${stateWords(observed, desired, worker)}`;
}

/**
 * The state of a VM in a refusal that has to wait for the VM to settle. `needed` is the state that the refused command
 * needs. If the VM seems to have it, `observed` is the report on an earlier request, such as that before a restart.
 */
export function transitionText(vm: string, observed: string, desired: string, needed = desired): string {
  return restingState({ observed, desired }) === needed && desired === needed
    ? `${titleOf(vm)} is not ${desired} yet after its latest change`
    : stateText(vm, observed, desired);
}
