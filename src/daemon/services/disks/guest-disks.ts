/**
 * Changes of a VM's disks: the cluster commits them, then the worker applies them to the guest. What the worker cannot
 * apply now is retried later (`core/worker/vms/guest-disks.ts`), or at the next start of the VM.
 */

import { withAdvice } from "../../../base/errors.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import type { ExtendDiskResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { jobClientOf } from "../vms/vm-jobs.ts";
import type { VmServiceParts } from "../vms/vm-service-parts.ts";
import { callOwner } from "../consoles/vm-streams.ts";

/**
 * Asks the VM's worker to apply the committed disk changes to the guest. Returns why the change of disk `name`
 * (default: any disk) is still pending, or "". The changes stay committed in any case.
 */
export async function fitDisks(
  parts: VmServiceParts,
  vm: VmRecord,
  context: CallContext,
  name?: string,
): Promise<string> {
  const { spec, uuid, owner } = vm;
  if (owner === "") return ""; // it has no disk yet
  const fitted =
    owner === parts.self
      ? fitHere(parts, vm, context)
      : callOwner(parts, vm, context, (worker) => worker.vm.extendDisk({ name: spec.name, uuid }));
  return fitted.then(
    ({ waitsFor = "", disks = [] }) => (name === undefined || disks.includes(name) ? waitsFor : ""),
    withAdvice,
  );
}

/** A VM that does not run gets its disks when it starts. */
export async function fitHere(
  parts: VmServiceParts,
  { uuid, owner }: VmRecord,
  context: CallContext,
): Promise<Init<ExtendDiskResponse>> {
  const waiting = owner === parts.self ? await parts.fitDisks(uuid, jobClientOf(context)) : null;
  return waiting === null ? {} : { waitsFor: waiting.reason, disks: [...waiting.names] };
}
