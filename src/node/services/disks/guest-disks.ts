/**
 * Changes of the disks of a VM: the cluster decides them, then its worker gives the guest what it should have. What it
 * cannot do now happens later (`worker/vms/guest-disks.ts`), or at the next start of the VM.
 */

import { withAdvice } from "../../../base/errors.ts";
import type { VmRecord } from "../../../machine/model/records.ts";
import type { ExtendDiskResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { jobClientOf } from "../vms/vm-jobs.ts";
import type { VmServiceParts } from "../vms/vm-service-parts.ts";
import { callOwner } from "../consoles/vm-streams.ts";

/**
 * Lets the worker of the VM give the guest its disks. Returns why the guest does not have the disk `name` as the
 * cluster has decided, or "". Without a name, all disks count. What was decided is valid in any case.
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
