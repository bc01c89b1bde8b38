/** The refusal to launch a process after its deadline. The guard and the simulator both give it. */

import { UserError } from "./errors.ts";
import { titleOf } from "./workload-name.ts";

export function leaseExpired(name: string): UserError {
  return new UserError("LEASE_EXPIRED", `${titleOf(name)} was not started: the lease of its worker had ended`, {
    next: "Check the load of the worker, and its connection to the leader.",
  });
}
