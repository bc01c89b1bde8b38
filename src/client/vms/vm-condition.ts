/** How a VM or a service is, for all front ends (`machine/model/troubles/trouble.ts`). */

import { predicateIn, type Trouble } from "../../machine/model/troubles/trouble.ts";
import { type VmFacts, vmTroubles, vmTroubleTable } from "../../machine/model/troubles/vm-troubles.ts";
import type { VmView } from "../../transport/messages.generated.ts";
import { detailsIn } from "./vm-details.ts";
import { waitingWords } from "./vm-words.ts";

/** A daemon of a former release sends no troubles, so the same function finds those that its details show. */
export function troublesOf(vm: VmView, details = detailsIn<Partial<VmFacts>>(vm)): readonly Trouble[] {
  const { troubles = [], observed, desired, failure, failurePhrase } = vm;
  return troubles.length > 0 ? troubles : vmTroubles({ ...details, observed, desired, failure, failurePhrase });
}

export function reasonOf({ reason, reasonPhrase = "" }: Trouble): string {
  return waitingWords({ waiting: reason, waitingPhrase: reasonPhrase }) ?? "";
}

/** Returns what follows the name in a sentence: "is unhealthy: port 80 is closed". */
export function troubleClause(trouble: Trouble): string {
  const reason = reasonOf(trouble);
  return `${predicateIn(vmTroubleTable, trouble)}${reason && `: ${reason}`}`;
}
