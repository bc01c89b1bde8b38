/** Asks the worker of a VM which machine its guest has. Whether it can move with its memory depends on that. */

import { setTimeout as delay } from "node:timers/promises";
import type { VmCommand } from "../../machine/model/commands.ts";
import { levelOf, processorLevel } from "../../machine/model/level.ts";
import { getVm } from "../../machine/state/query.ts";
import type { VmServiceParts } from "./vm-service-parts.ts";

/** The worker may be busy, or its daemon may have just started. */
const attempts = 5;
const pauseMs = 200;

/** Returns the field of the command that begins a live migration. The state refuses it if the guest is not known. */
export async function guestField(
  { replica, askOwner }: Pick<VmServiceParts, "replica" | "askOwner">,
  name: string,
): Promise<Pick<Extract<VmCommand, { kind: "vm-carry" }>, "guest">> {
  if (levelOf(replica.machine) < processorLevel) return {};
  const vm = getVm(replica.machine, name);
  if (vm?.spec.driver !== "qemu" || vm.observed !== "running" || vm.observedGeneration !== vm.generation)
    return { guest: null };
  for (let attempt = 1; ; attempt++) {
    const { guest } = await askOwner(vm);
    if (guest !== undefined) return { guest: { ...guest, generation: vm.generation } };
    if (attempt === attempts) return { guest: null };
    await delay(pauseMs);
  }
}
