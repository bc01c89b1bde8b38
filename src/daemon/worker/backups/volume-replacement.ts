/**
 * Replaces the volume of a stopped VM, for a rollback or a restore (`ReplaceDisk` in `spec/Disks.tla`). If this
 * succeeds, the VM goes on with the new content, wherever it starts.
 */

import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import { UserError } from "../../../base/errors.ts";
import { hangMs } from "../../../base/time-limits.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import type { ExecutorOptions } from "../executor-options.ts";

export type ReplacementOptions = Pick<ExecutorOptions, "self" | "state" | "requests" | "trace" | "group">;

/**
 * Ensures that no migration and no replica can restore the current content. Returns a function to call right before the
 * file changes. The caller must block starts, resyncs and migrations until the file has changed.
 */
export async function beginReplacement(options: ReplacementOptions, vm: VmRecord, reason: string): Promise<() => void> {
  const { self: node, requests, trace, group } = options;
  const { uuid } = vm;
  const command = { kind: "volume-replace", name: vm.spec.name, uuid, node, reason } as const;
  const { index: since } = await requests.execute(oneTimeEnvelope(command), hangMs);
  return () => {
    const now = requireOwnVolume(options, vm);
    // A volume in Ceph needs no `ReplaceDisk` line, because the trace records its writers.
    if (now.disk === "shared") return;
    trace.append(group, { event: "ReplaceDisk", vm: now.spec.name, uuid, since });
    trace.flush();
  };
}

/** Throws if an operator has given up the volume, or has deleted the VM. */
export function requireOwnVolume({ state, self }: ReplacementOptions, { uuid, spec }: VmRecord): VmRecord {
  const now = getVmByUuid(state(), uuid);
  if (now?.owner === self && now.disk !== "given-up" && now.desired !== "deleted") return now;
  throw new UserError("CONFLICT", `VM ${spec.name} has left this worker meanwhile, so its disk is not replaced`, {
    next: `See \`blixard vm status ${spec.name}\`.`,
  });
}
