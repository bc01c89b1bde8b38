/**
 * Replaces the volume of a stopped VM, for a rollback or a restore (`ReplaceDisk` in `spec/Disks.tla`). If this
 * succeeds, the VM goes on with the new content, wherever it starts.
 */

import { randomUUID } from "node:crypto";

import { UserError } from "../../../base/errors.ts";
import { hangMs } from "../../../base/time-limits.ts";
import { replaceableVm } from "../../../machine/decisions/disks/disk-replacement.ts";
import { isRefusal } from "../../../machine/model/decision.ts";
import type { Command } from "../../../machine/model/commands.ts";
import { damageLevel, levelOf } from "../../../machine/model/level.ts";
import type { VmRecord } from "../../../machine/model/records.ts";
import { clientOfNode } from "../../../machine/model/access/requester.ts";
import { getVmByUuid, replicaOf } from "../../../machine/state/query.ts";
import { phrasedError } from "../../../machine/texts/wording.ts";
import type { ExecutorOptions } from "../executor-options.ts";

export type ReplacementOptions = Pick<ExecutorOptions, "self" | "machine" | "requests" | "trace" | "group">;

/**
 * Ensures that no migration and no replica can restore the current content. Returns a function to call right before the
 * file changes. The caller must block starts, resyncs and migrations until the file has changed.
 */
export async function beginReplacement(options: ReplacementOptions, vm: VmRecord, reason: string): Promise<() => void> {
  const { self: node, machine, requests, trace, group } = options;
  const { uuid } = vm;
  const command = { kind: "volume-replace", name: vm.spec.name, uuid, node, reason } as const;
  const execute = (submitted: Command) =>
    requests.execute({ client: clientOfNode(randomUUID()), sequence: 1, acknowledged: 1, command: submitted }, hangMs);
  const requireNoMove = (): void => {
    const found = replaceableVm(machine(), command);
    if (isRefusal(found)) throw phrasedError(found.code, found.message);
  };
  const hasEntry = levelOf(machine()) >= damageLevel;
  const since = hasEntry ? (await execute(command)).index : 0;
  if (!hasEntry) {
    requireNoMove();
    // Once this entry is applied, any earlier migration is visible here. A later one waits for the new content.
    if (replicaOf(machine(), uuid) !== undefined) await execute({ ...command, kind: "volume-exclude" });
    requireNoMove();
  }
  return () => {
    const now = requireOwnVolume(options, vm);
    // A volume in Ceph needs no `ReplaceDisk` line, because the trace records its writers.
    if (!hasEntry || now.disk === "shared") return;
    trace.append(group, { event: "ReplaceDisk", vm: now.spec.name, uuid, since });
    trace.flush();
  };
}

/** Throws if an operator has given up the volume, or has deleted the VM. */
export function requireOwnVolume({ machine, self }: ReplacementOptions, { uuid, spec }: VmRecord): VmRecord {
  const now = getVmByUuid(machine(), uuid);
  if (now?.owner === self && now.disk !== "given-up" && now.desired !== "deleted") return now;
  throw new UserError("CONFLICT", `VM ${spec.name} has left this worker meanwhile, so its disk is not replaced`, {
    next: `See \`blixard vm status ${spec.name}\`.`,
  });
}
