/**
 * `vm restore --in-place`: a stopped VM gets a volume that a client has sent. Nothing changes before the volume is
 * complete and durable in the pool of the VM.
 */

import { UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import { settlesWithin } from "../../../base/time-limits.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { withDisks } from "../../../core/state-machine/decisions/disks/disk-addition.ts";
import { findImage } from "../../../core/state-machine/decisions/vms/image.ts";
import { hasNoProcess } from "../../../core/state-machine/decisions/vms/vm-patch.ts";
import { isRefusal } from "../../../core/state-machine/model/decision.ts";
import type { VmSettings } from "../../../core/state-machine/model/commands.ts";
import {
  instanceIdOf,
  machineIdOf,
  needsSeed,
  originFor,
  originOf,
  withMachineId,
  withOrigin,
} from "../../../core/state-machine/model/vms/guest-identity.ts";
import { parseWorkload } from "../../../core/state-machine/model/names.ts";
import type { VmRecord, VmSpec } from "../../../core/state-machine/model/records.ts";
import { withNextSettings } from "../../../core/state-machine/model/vms/vm-size.ts";
import { disksOnlyIn } from "../../../core/state-machine/model/disks/snapshot-layout.ts";
import { incompleteWarning } from "../snapshots/snapshot-rollback.ts";
import { disksOf, type Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { phrasedError } from "../../../core/state-machine/texts/wording.ts";
import type { ReplaceDiskRequest, ReplaceDiskResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { datedName } from "../../../drivers/disks/snapshots/snapshot-description.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import { hasVolumeHere } from "../../worker/backups/point-in-time-views.ts";
import type { Handover } from "../../worker/backups/incoming-volumes.ts";
import { recorded } from "../logins/access-record.ts";
import { requireResources } from "../consoles/host-access.ts";
import { readAs, timeoutOf, requireUuid } from "../service-parts.ts";
import { vmNamed, type VmServiceParts } from "../vms/vm-service-parts.ts";
import { jobClientOf } from "../vms/vm-jobs.ts";
import { callOwner } from "../consoles/vm-streams.ts";
import { needsNvram } from "../../../core/state-machine/model/vms/pc-settings.ts";

const pollMs = 2_000;

/** The VM of a backup. */
export interface SavedVm {
  readonly uuid: string;
  readonly spec: VmSpec;
}

interface Replacement {
  /** The disks that the VM has afterwards. */
  readonly layout: Volume;
  /** What must change in the VM before it gets the volume. Its present content works with these changes, too. */
  readonly changes: Pick<VmSettings, "volumes" | "settings">;
}

export async function replaceDisk(
  parts: VmServiceParts,
  request: ReplaceDiskRequest,
  saved: SavedVm,
  context: CallContext,
): Promise<Init<ReplaceDiskResponse>> {
  const name = parseWorkload("vm", request.name);
  await readAs(parts, { consistent: true }, context);
  const vm = vmNamed(parts, name);
  requireUuid(parts, name, request.expectedUuid);
  requireResources(context.caller, vm.spec);
  if (vm.owner !== parts.self) return callOwner(parts, vm, context, (owner) => owner.vm.replaceDisk(request));
  const begun = request.polls ? parts.incomingVolumes.handoverOf(request.uuid) : undefined;
  if (begun?.vmUuid === vm.uuid)
    return { nodeId: vm.owner, layout: request.layout, ...(await outcomeOf(parts, begun, pollMs)) };
  const { layout } = planReplacement(parts.groupMember.state, vm, saved);
  const keptDisks = disksOnlyIn(layout, saved.spec).map((disk) => disk.name);
  const answer = { nodeId: vm.owner, layout: JSON.stringify(layout), keptDisks };
  if (request.uuid === "") return answer;
  const prepare = async (): Promise<VmRecord> => {
    // The VM may have changed while its volume arrived. From here on, it cannot start.
    await readAs(parts, { consistent: true }, context);
    const now = vmNamed(parts, name);
    const planned = planReplacement(parts.groupMember.state, now, saved);
    if (now.uuid !== vm.uuid || now.owner !== parts.self || JSON.stringify(planned.layout) !== request.layout)
      throw new UserError("CONFLICT", `${titleOf(name)} has changed while its disks were sent`, {
        next: "Its disks were not replaced. Run the command again.",
      });
    if (Object.keys(planned.changes).length > 0)
      await parts.requests.execute(oneTimeEnvelope({ kind: "vm-set", name, ...planned.changes }), timeoutOf(context));
    return now;
  };
  const former = datedName("before-restore");
  const sent = { vmUuid: vm.uuid, former, chunks: request.chunks, diskMib: layout.diskMib };
  const restored = { ...layout, disks: disksOf(layout).filter((disk) => !keptDisks.includes(disk.name)) };
  const { user } = jobClientOf(context);
  const handover = parts.incomingVolumes.handOver(request.uuid, sent, (arrived, onBytes) =>
    recorded(parts, context, { what: "vm-restore-in-place", subject: name }, () =>
      parts.snapshots.replace(vm.uuid, arrived, { saved: restored, former, user, prepare, onBytes }),
    ),
  );
  return { ...answer, ...(await outcomeOf(parts, handover, request.polls ? pollMs : Infinity)) };
}

/** Returns the progress after `waitMs`: a pool that cannot rename a volume copies it, which may outlast any call. */
async function outcomeOf(
  { snapshots }: VmServiceParts,
  handover: Handover,
  waitMs: number,
): Promise<Init<ReplaceDiskResponse>> {
  const { done, vmUuid, former, copied } = handover;
  if (!(await settlesWithin(waitMs, done))) return { isRunning: true, copied: copied() };
  const warning = incompleteWarning(await done);
  return { former: await snapshots.keptAs(vmUuid, former), warning };
}

/**
 * Decides how `vm` takes the disks of a backup, or throws. It keeps its own disks, because its snapshots and copies
 * have their layout: it only gains the disks and the sizes that it lacks. A disk that the backup lacks keeps its
 * content.
 */
function planReplacement(state: ReplicatedState, vm: VmRecord, saved: SavedVm): Replacement {
  const { name } = vm.spec;
  const title = titleOf(name);
  const next = withFlags`Restore the backup as a new VM: leave out ${flag("in-place")}, and give ${flag("name")}.`;
  if (vm.desired !== "stopped" || vm.migration !== undefined || !hasNoProcess(vm))
    throw new UserError("WRONG_STATE", `${title} must be stopped before its disks are replaced`, {
      next: `Run \`blixard vm stop ${name} --wait\`.`,
    });
  if (!hasVolumeHere(vm)) throw new UserError("WRONG_STATE", `${title} has no disk yet`, { next });
  const { spec } = withNextSettings(vm);
  const hasSeed = needsSeed(spec, findImage(state, spec.image, spec.imageDigest)?.manifest);
  const difference = differenceOf({ uuid: vm.uuid, spec }, saved, hasSeed);
  if (difference !== null)
    throw new UserError("CONFLICT", `the backup is of another machine than ${title}: ${difference}`, { next });
  const volumes = disksOf(saved.spec)
    .filter((disk) => disk.diskMib > (disksOf(spec).find((own) => own.name === disk.name)?.diskMib ?? 0))
    .map((disk) => ({ name: disk.name, diskMib: disk.diskMib }));
  const larger = withDisks(state, vm, volumes);
  if (isRefusal(larger)) throw phrasedError(larger.code, larger.message);
  // The guest in the backup may have configured its network for other MAC addresses.
  const origin = originFor(saved.spec, saved.uuid);
  const isOwn = originOf(saved.spec.cloudInit) === undefined && `${origin.macs}` === `${originFor(spec, vm.uuid).macs}`;
  const needsOrigin = hasSeed && !isOwn && originOf(spec.cloudInit) === undefined;
  // The backup is of a copy that has got its own machine ID, and that copy may still run.
  const needsMachineId = machineIdOf(saved.spec.cloudInit) !== undefined && machineIdOf(spec.cloudInit) === undefined;
  const identified = needsOrigin ? withOrigin(spec.cloudInit ?? {}, origin) : (spec.cloudInit ?? {});
  const cloudInit = needsMachineId ? withMachineId(identified, vm.uuid) : identified;
  return {
    layout: { diskMib: larger.spec.diskMib, disks: disksOf(larger.spec), ...(spec.nvram && { nvram: spec.nvram }) },
    changes: {
      ...(volumes.length > 0 && { volumes }),
      ...((needsOrigin || needsMachineId) && { settings: { cloudInit } }),
    },
  };
}

/** Returns why the guest of the backup cannot run in the VM, or null. */
function differenceOf(vm: SavedVm, saved: SavedVm, hasSeed: boolean): string | null {
  const [own, other] = [vm, saved].map(({ spec }) => disksOf(spec).find(({ port }) => port === 0)?.name);
  if (vm.spec.driver !== saved.spec.driver) return `it has the driver ${saved.spec.driver}`;
  if (own !== undefined && other !== undefined && own !== other) return `it boots from a disk named ${other}`;
  if (needsNvram(saved.spec) && vm.spec.nvram === undefined) return "it has UEFI variables or a TPM";
  if (hasSeed && instanceIdOf(vm.spec, vm.uuid) !== instanceIdOf(saved.spec, saved.uuid))
    return "cloud-init would repeat the first boot over the restored disks";
  return null;
}
