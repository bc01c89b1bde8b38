/** `snapshot restore`, on the worker of the VM. Disks that were deleted since the snapshot come back. */

import { UserError } from "../../../base/errors.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { isRefusal } from "../../../core/state-machine/model/decision.ts";
import type { Command } from "../../../core/state-machine/model/commands.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import {
  disksOnlyIn,
  disksWithin,
  lackingDisks,
  originOf,
  withPresentNames,
} from "../../../core/state-machine/model/disks/snapshot-layout.ts";
import { disksOf, type Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { SnapshotProgress, SnapshotView, SnapshotRequest } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import {
  datedName,
  requireWholeSnapshot,
  contentOfSnapshot,
} from "../../../drivers/disks/snapshots/snapshot-description.ts";
import type { VolumeSnapshot } from "../../../drivers/disks/snapshots/volume-snapshots.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import { RemoteSnapshots } from "../../worker/backups/remote-snapshots.ts";
import type { OnBytes } from "../../worker/backups/snapshots.ts";
import { timeoutOf } from "../service-parts.ts";
import { chooseSnapshot, searchSnapshots, withTime } from "./snapshot-search.ts";
import { jobClientOf } from "../vms/vm-jobs.ts";
import type { VmServiceParts } from "../vms/vm-service-parts.ts";
import { hasGrownFrom } from "../../../core/state-machine/model/disks/layout-note.ts";
import { withDisks } from "../../../core/state-machine/decisions/disks/disk-addition.ts";

/**
 * Returns the disks of a snapshot, with their names after a rollback. Deleted disks cannot be restored without a
 * description.
 */
function savedLayout(vm: VmRecord, snapshot: VolumeSnapshot): Volume {
  const { layout, bytes = snapshot.bytes } = contentOfSnapshot(snapshot) ?? {};
  if (layout === undefined) return disksWithin(vm.spec, bytes / 2 ** 20);
  return withPresentNames(vm, layout);
}

/** Throws if the disks of the VM cannot grow from those of the snapshot, because the log has lost their history. */
function requireSameHistory(state: ReplicatedState, vm: VmRecord, snapshot: VolumeSnapshot, saved: Volume): void {
  const content = contentOfSnapshot(snapshot);
  const grown = withDisks(state, vm, lackingDisks(vm.spec, saved));
  // `addDisks` reports a refusal.
  if (content === undefined || isRefusal(grown)) return;
  if (hasGrownFrom(content.layout, content.bytes / 2 ** 20, grown.spec)) return;
  const { name } = vm.spec;
  throw new UserError("CONFLICT", `snapshot ${snapshot.name} has its disks in other places than ${titleOf(name)}`, {
    next: `Nothing was changed. \`blixard vm clone ${name} NEW-NAME --snapshot ${snapshot.name}\` creates a VM with them.`,
  });
}

/** Returns the disks that a rollback creates again, and those that it leaves as they are. */
export function rollbackEffects(
  vm: VmRecord,
  snapshot: VolumeSnapshot,
): Pick<SnapshotView, "deletedDisks" | "restoredNames" | "newerDisks"> {
  const { spec } = vm;
  const saved = savedLayout(vm, snapshot);
  const deleted = disksOnlyIn(saved, spec);
  const original = disksOf(snapshot.description?.layout ?? spec);
  return {
    deletedDisks: deleted.map((disk) => original.find(({ offsetMib }) => offsetMib === disk.offsetMib)?.name ?? ""),
    restoredNames: deleted.map(({ name }) => name),
    newerDisks: disksOnlyIn(spec, saved).map(({ name }) => name),
  };
}

export async function rollBack(
  parts: VmServiceParts,
  vm: VmRecord,
  { snapshot: label, expectedCreatedMs }: SnapshotRequest,
  onBytes: OnBytes,
  context: CallContext,
): Promise<Init<SnapshotProgress>> {
  if (vm.desired !== "stopped" || vm.migration !== undefined)
    throw new UserError("WRONG_STATE", `${titleOf(vm.spec.name)} must be stopped before its disk is replaced`, {
      next: `Run \`blixard vm stop ${vm.spec.name} --wait\`.`,
    });
  const snapshot = withTime(chooseSnapshot(await searchSnapshots(parts, vm, context), vm, label), expectedCreatedMs);
  requireWholeSnapshot(snapshot);
  const present = unchangedVm(parts, vm);
  const saved = savedLayout(present, snapshot);
  requireSameHistory(parts.groupMember.state, present, snapshot, saved);
  const savedBytes = contentOfSnapshot(snapshot)?.bytes ?? snapshot.bytes;
  const former = datedName("before");
  const incomplete = await parts.snapshots.revert(present, {
    snapshot,
    saved,
    savedBytes: savedBytes < snapshot.bytes ? savedBytes : undefined,
    former,
    remote: new RemoteSnapshots((node, timeoutMs) => parts.dataNetwork.dial(node, timeoutMs)),
    addDisks: (now) => addDisks(parts, now, saved, context),
    onBytes,
    client: jobClientOf(context),
  });
  return {
    done: true,
    former: await parts.snapshots.keptAs(vm.uuid, former),
    warning: incompleteWarning(incomplete),
  };
}

export function incompleteWarning(disks: readonly string[]): string {
  return disks.length === 0 ? "" : `the former file was damaged, so the newer disk ${disks.join(", ")} may lack data`;
}

/** Gives the VM the disks of the snapshot that it lacks. They are empty until the rollback is complete. */
async function addDisks(parts: VmServiceParts, vm: VmRecord, saved: Volume, context: CallContext): Promise<void> {
  const { name } = vm.spec;
  const volumes = lackingDisks(vm.spec, saved);
  const deleted = disksOnlyIn(saved, vm.spec);
  const detached = deleted.filter(({ isDetached }) => isDetached === true);
  const revived = deleted.map((disk) => ({ name: disk.name, originMib: originOf(vm, disk) }));
  const commands: readonly Command[] = [
    ...(volumes.length === 0 ? [] : [{ kind: "vm-set", name, volumes, revived } as const]),
    ...detached.map((disk) => ({ kind: "volume-attach", name, disk: disk.name, isAttached: false }) as const),
  ];
  for (const command of commands) await parts.requests.execute(oneTimeEnvelope(command), timeoutOf(context));
}

/** Throws if the VM was started, moved or deleted during the search for the snapshot, which can take seconds. */
function unchangedVm({ groupMember }: VmServiceParts, { uuid, generation, spec }: VmRecord): VmRecord {
  const now = getVmByUuid(groupMember.state, uuid);
  if (now?.generation === generation && now.migration === undefined) return now;
  throw new UserError("CONFLICT", `${titleOf(spec.name)} was started, moved or deleted meanwhile`, {
    next: `Its disk is unchanged. See \`blixard vm status ${spec.name}\`.`,
  });
}
