/** Gives a VM the disks that its volume has, after the log has lost the entries that have changed them. */

import type { VolumeCommand, WorkerAnswered } from "../../model/commands.ts";
import { accept, type Decision, refuse } from "../../model/decision.ts";
import { withDisksOf } from "../../model/disks/layout-note.ts";
import { disksOf, type Volume, withNvramBehind } from "../../model/disks/volume-layout.ts";
import type { VmRecord } from "../../model/records.ts";
import { needsNvram } from "../../model/vms/pc-settings.ts";
import { withNextSettings } from "../../model/vms/vm-size.ts";
import { recordVmEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { noSuchVm } from "../vms/vm-answer.ts";
import { copyOfSpec } from "../vms/vm-spec.ts";

type LayoutCommand = Extract<VolumeCommand, { kind: "volume-layout" }>;

/** The disks exist already, so the capacity of the worker does not limit them. */
export function decideFileLayout(state: ReplicatedState, command: LayoutCommand, index: number): Decision {
  const { name, uuid, node, layout, changedIndex } = command;
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.uuid !== uuid) return refuse("CONFLICT", "report-uuid-differs", name, vm.uuid, uuid);
  if (vm.owner !== node) return refuse("CONFLICT", "report-owner-differs", name, vm.owner, node);
  if (vm.migration?.live === true) return refuse("CONFLICT", "vm-moving", name);
  const suitsDriver = layout.disks === undefined || vm.spec.driver === "qemu";
  if (vm.disk !== "made" || vm.changedIndex !== changedIndex || !suitsDriver)
    return refuse("CONFLICT", "layout-outdated", name);
  return takeLayout(state, vm, layout, index, "disks-of-file");
}

export function takeLayout(
  state: ReplicatedState,
  vm: VmRecord,
  layout: Volume,
  index: number,
  text: "disks-of-file" | "disks-of-image",
): Decision {
  const found = withDisksOf(vm.spec, layout);
  const lacksNvram = found.nvram === undefined && [vm.spec, withNextSettings(vm).spec].some(needsNvram);
  const record: VmRecord = {
    ...vm,
    spec: copyOfSpec(lacksNvram ? withNvramBehind(found) : found),
    changedIndex: index,
  };
  const disks = disksOf(record.spec).map(({ name, diskMib }) => `${name} (${diskMib} MiB)`);
  return accept(
    { changed: true } satisfies WorkerAnswered,
    { table: "vm", key: vm.spec.name, record },
    recordVmEvent(state, vm, "changed", phrase(text, disks.join(", "))),
  );
}
