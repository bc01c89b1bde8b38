/** Compares the files on this worker with the disks that the log gives their VMs (`model/disks/layout-note.ts`). */

import { UserError, withAdvice } from "../../../base/errors.ts";
import { briefMs } from "../../../base/time-limits.ts";
import type { Damage } from "../../../core/state-machine/model/disks/damage-record.ts";
import { continuesLayout } from "../../../core/state-machine/model/disks/layout-lineage.ts";
import { lastDiskOf, layoutVerdict, withTail } from "../../../core/state-machine/model/disks/layout-note.ts";
import { relocationsOf } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { hasVolume } from "../../../core/state-machine/model/disks/volume-record.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import { enlargedDamage, otherLayoutDamage, paddedDamage } from "../../../core/state-machine/texts/layout-wording.ts";
import { volumePath } from "../../../drivers/run-directory.ts";
import { checkLayout, type LayoutCheck } from "../../../drivers/disks/volumes/layout-file.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import type { ExecutorOptions } from "../executor-options.ts";

type Options = Pick<ExecutorOptions, "self" | "runs" | "state" | "requests">;

export interface Misfit extends LayoutCheck {
  readonly vm: VmRecord;
}

/** Returns null if the file fits. It asks the leader before it says otherwise, because this node may lag. */
export async function findMisfit(options: Options, uuid: string): Promise<Misfit | null> {
  if ((await compare(options, uuid)) === null) return null;
  await options.requests.linearize(briefMs);
  return compare(options, uuid);
}

async function compare({ runs, state }: Options, uuid: string): Promise<Misfit | null> {
  const vm = getVmByUuid(state(), uuid);
  if (vm === undefined || !hasVolume(vm.spec)) return null;
  const found = await checkLayout(runs.of(uuid), vm.spec);
  return found.verdict === "fits" ? null : { ...found, vm };
}

/** Returns whether the file has data that a file with the recorded disks may lack. */
export function mayHaveOtherData({ verdict, hasTail }: Misfit): boolean {
  return verdict === "other" || hasTail;
}

/** Returns whether the disks are where the size says, so that a copy of the whole file can be read. */
export function isOnlyLonger({ verdict, note, vm }: Misfit): boolean {
  return verdict === "enlarged" && relocationsOf(vm.spec, note.mostBytes / 2 ** 20).length === 0;
}

/** Gives the VM the disks of its file if the log has lost them. Returns and describes what still differs. */
export async function settleMisfit(options: Options, misfit: Misfit): Promise<(Misfit & Damage) | null> {
  const { vm, verdict } = misfit;
  const file = { vm: vm.spec.name, path: volumePath(options.runs.of(vm.uuid)) };
  if (verdict === "padded") return { ...misfit, ...paddedDamage(file) };
  if (verdict === "enlarged")
    return { ...misfit, ...enlargedDamage(file, resizeFlags(misfit), misfit.isInferred && misfit.hasTail) };
  const obstacle = await adoptLayout(options, misfit);
  if (obstacle !== null) return { ...misfit, ...otherLayoutDamage(file, obstacle) };
  const left = await compare(options, vm.uuid);
  return left && settleMisfit(options, left);
}

/** Returns the flags of `vm resize` after which the file fits; null if no resize helps. */
function resizeFlags(misfit: Misfit): string | null {
  const { spec } = misfit.vm;
  const larger = withTail(spec, misfit.bytes);
  const disk = lastDiskOf(spec) && lastDiskOf(larger);
  if (disk === undefined || layoutVerdict(misfit, larger) === "enlarged") return null;
  return `${spec.disks === undefined ? "" : `--volume ${disk.name} `}--disk ${disk.diskMib}`;
}

/** Returns why the log has not taken the disks of the file, or null. */
async function adoptLayout({ self: node, state, requests }: Options, { vm, note }: Misfit): Promise<string | null> {
  const { uuid, spec, changedIndex } = vm;
  if (note.isProvisional === true && !continuesLayout(spec, note.layout))
    return "its disks were changed again since then, and release 0.5.0 may have changed the file";
  const command = { kind: "volume-layout", name: spec.name, uuid, node, layout: note.layout, changedIndex } as const;
  try {
    await requests.execute(oneTimeEnvelope(command), briefMs);
    return null;
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    // Another entry has changed the VM meanwhile, so the caller compares again.
    if (getVmByUuid(state(), uuid)?.changedIndex !== changedIndex) return null;
    return `the VM cannot get the disks of its file: ${withAdvice(error)}`;
  }
}
