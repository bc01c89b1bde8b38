/** How a VM or a service is, for all front ends (`machine/model/troubles/trouble.ts`). */

import { findingsBy, predicateIn, type Trouble, troublesFrom } from "../../machine/model/troubles/trouble.ts";
import { type VmFacts, vmTroubleTable } from "../../machine/model/troubles/vm-troubles.ts";
import type { VmView } from "../../transport/messages.generated.ts";
import { detailsIn } from "./vm-details.ts";
import { waitingWords } from "./vm-words.ts";

/** A daemon of a former release sends no troubles, so the same function finds those that its details show. */
export function troublesOf(vm: VmView, details = detailsIn<Partial<VmFacts>>(vm)): readonly Trouble[] {
  const { troubles = [], observed, desired, failure, failurePhrase } = vm;
  if (troubles.length > 0) return troubles;
  const facts = { ...details, observed, desired, failure, failurePhrase };
  return troublesFrom(vmTroubleTable, findingsBy(vmTroubleTable, facts));
}

export function reasonOf({ reason, reasonPhrase = "" }: Trouble): string {
  return waitingWords({ waiting: reason, waitingPhrase: reasonPhrase }) ?? "";
}

/** Returns what follows the name in a sentence: "is unhealthy: port 80 is closed". */
export function troubleClause(trouble: Trouble): string {
  const reason = reasonOf(trouble);
  return `${predicateIn(vmTroubleTable, trouble)}${reason && `: ${reason}`}`;
}
