/** Words for the VMs that could not fail over, for the health of the cluster and for incidents. */

import { titleOf } from "../../../base/workload-name.ts";

/** Maximum number of VMs that are named per worker. */
export const mostBlockedNames = 10;

/** Returns a text such as `VM db, service web and 3 more`. `first` are full names. */
export function blockedNames(first: readonly string[], count: number): string {
  const named = first.slice(0, mostBlockedNames).map(titleOf);
  return count > named.length ? `${named.join(", ")} and ${count - named.length} more` : named.join(", ");
}
