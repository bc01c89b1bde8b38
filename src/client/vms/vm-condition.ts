/** How a VM or a service is, for all front ends (`core/state-machine/model/troubles/trouble.ts`). */

import { predicateIn, type Trouble } from "../../core/state-machine/model/troubles/trouble.ts";
import { vmTroubleTable } from "../../core/state-machine/model/troubles/vm-troubles.ts";
import type { VmView } from "../../transport/messages.generated.ts";
import { waitingWords } from "./vm-words.ts";

export function troublesOf({ troubles = [] }: VmView): readonly Trouble[] {
  return troubles;
}

export function reasonOf({ reason, reasonPhrase = "" }: Trouble): string {
  return waitingWords({ waiting: reason, waitingPhrase: reasonPhrase }) ?? "";
}

/** Returns what follows the name in a sentence: "is unhealthy: port 80 is closed". */
export function troubleClause(trouble: Trouble): string {
  const reason = reasonOf(trouble);
  return `${predicateIn(vmTroubleTable, trouble)}${reason && `: ${reason}`}`;
}
