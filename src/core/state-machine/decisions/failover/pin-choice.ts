/**
 * Who has pinned a VM. A VM whose disk has one local copy is pinned by default, because no other worker could start it.
 * That reason ends when the VM gets a replica or moves into Ceph, and so does the pin, unless a user has chosen it.
 *
 * A daemon writes the result into the command that it proposes, so the log and the traces name each end of a pin. If a
 * user chooses the pin meanwhile, that command is refused, because `isPinChosen` needs `failover: never`.
 */

import type { VmCommand } from "../../model/commands.ts";
import { wantsReplica } from "../../model/disks/volume-record.ts";
import { levelOf, pinChoiceLevel, pinningLevel } from "../../model/level.ts";
import type { VmRecord, VmSpec } from "../../model/records.ts";
import type { VmFacts } from "../../model/troubles/vm-troubles.ts";
import { pinningOf } from "../../model/vms/pinning.ts";
import { patched } from "../../model/vms/vm-settings.ts";
import { wantsCephPool } from "../../state/ceph-volumes.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { findImage } from "../vms/image.ts";

type Of<K extends VmCommand["kind"]> = Extract<VmCommand, { kind: K }>;

/** Returns whether these settings give another worker access to the disks. */
function sharesDisks(state: ReplicatedState, spec: Pick<VmSpec, "replicas" | "storage">): boolean {
  return wantsReplica(spec) || wantsCephPool(state, spec);
}

/** Records that the request for a new VM has asked for its pin. */
export function withChosenPin(state: ReplicatedState, command: Of<"vm-create">): Of<"vm-create"> {
  const isChosen = command.spec.failover === "never" && levelOf(state) >= pinChoiceLevel;
  return isChosen ? { ...command, spec: { ...command.spec, isPinChosen: true } } : command;
}

/** Pins a new VM whose volume has one local copy. Any other copy of a VM loses a pin that nobody has chosen. */
export function withDefaultPin(state: ReplicatedState, command: Of<"vm-create">): Of<"vm-create"> {
  const { spec, volumes = [] } = command;
  if (levelOf(state) < pinningLevel) return command;
  if (sharesDisks(state, spec))
    return hasUnchosenPin(state, spec) ? { ...command, spec: patched(spec, { failover: null }) } : command;
  if (spec.failover !== undefined) return command;
  const image = spec.driver === "qemu" ? findImage(state, spec.image, spec.imageDigest) : undefined;
  const hasDisk = spec.diskMib > 0 || volumes.length > 0 || image?.manifest.disk !== undefined;
  return hasDisk ? { ...command, spec: { ...spec, failover: "never" } } : command;
}

/** Records the choice of a change that names `failover`. Any other change that shares the disks lifts a default pin. */
export function withPinChange(state: ReplicatedState, command: Of<"vm-set">): Of<"vm-set"> {
  const { name, settings } = command;
  const vm = state.vms.get(name);
  if (vm === undefined || settings === undefined || levelOf(state) < pinChoiceLevel) return command;
  if (settings.failover !== undefined)
    return { ...command, settings: { ...settings, isPinChosen: settings.failover === "never" ? true : null } };
  const named = patched({} as VmSpec, settings);
  const lifts = pinningOf(vm) === "never" && hasUnchosenPin(state, vm.spec) && sharesDisks(state, named);
  return lifts ? { ...command, settings: { ...settings, failover: null } } : command;
}

/** Below `pinChoiceLevel`, every pin may have been chosen. */
function hasUnchosenPin(state: ReplicatedState, { failover, isPinChosen }: VmSpec): boolean {
  return failover === "never" && isPinChosen !== true && levelOf(state) >= pinChoiceLevel;
}

/** Returns the pin that keeps a VM from failing over although another worker is meant to have its disks. */
export function unwantedPin(state: ReplicatedState, vm: VmRecord): VmFacts["unwantedPin"] {
  if (vm.spec.failover !== "never" || !sharesDisks(state, vm.spec)) return undefined;
  if (pinningOf(vm) === "ending") return "ending";
  return hasUnchosenPin(state, vm.spec) ? "unchosen" : undefined;
}
