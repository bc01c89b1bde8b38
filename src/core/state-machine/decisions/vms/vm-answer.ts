/** Replies that all decisions about VMs share. */

import type { VmAnswered } from "../../model/commands.ts";
import { refuse, type Refused } from "../../model/decision.ts";
import type { VmRecord } from "../../model/records.ts";

export function noSuchVm(name: string): Refused {
  return refuse("NOT_FOUND", "vm-missing", name);
}

/** Returns the reply to a command about a VM. */
export function answerFor(vm: VmRecord, isChanged: boolean): VmAnswered {
  return { uuid: vm.uuid, node: vm.owner, generation: vm.generation, changed: isChanged };
}
