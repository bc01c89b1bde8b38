/** Tells users where the data of a VM is if the VM does not run with it, and what they can do. */

import { mayRunUnseen } from "../../../core/state-machine/decisions/failover/pinning.ts";
import {
  type BroughtSource,
  broughtSource,
  newerBroughtDisk,
} from "../../../core/state-machine/decisions/disks/brought-disk.ts";
import { isExpired } from "../../../core/state-machine/decisions/failover/lease.ts";
import { volumeWait } from "../../../core/state-machine/decisions/disks/local-volume.ts";
import { chooseSource, placeWithoutVolume } from "../../../core/state-machine/decisions/disks/data-loss.ts";
import { placeBeside } from "../../../core/state-machine/decisions/placement/placement.ts";
import { decideRescue, rescueOf } from "../../../core/state-machine/decisions/failover/rescue.ts";
import { isRefusal } from "../../../core/state-machine/model/decision.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { type DiskFault, hasVolume, wantsReplica } from "../../../core/state-machine/model/disks/volume-record.ts";
import { isStartBlocked } from "../../../core/state-machine/state/former-disks.ts";
import { copyInSync, isAlive, listCopies, workerName } from "../../../core/state-machine/state/query.ts";
import type { MachineState } from "../../../core/state-machine/state/state.ts";
import { phrase } from "../../../core/state-machine/texts/wording.ts";
import { formerWorkerAdvice } from "./brought-view.ts";
import { survivingPoolAdvice } from "./left-disk-view.ts";
import type { Text } from "../../../core/state-machine/texts/phrase.ts";

/** Returns "" if the VM has all its data, or can get it by itself. */
export function volumeAdvice(machine: MachineState, vm: VmRecord): Text {
  const brought = broughtSource(machine, vm)?.kind;
  if (brought !== undefined && isStartBlocked(machine, vm) && isAlive(machine, vm.owner))
    return adviceOnFounder(machine, vm, brought);
  if (brought === "waiting" || brought === "found") return formerWorkerAdvice(machine, vm);
  if (mayRunUnseen(machine, vm) && vm.desired !== "stopped") return adviceForPinned(machine, vm);
  if (!hasVolume(vm.spec)) return "";
  const isLost = volumeWait(machine, vm) !== null && isExpired(machine, vm.owner);
  const copy = copyInSync(machine, vm);
  if (vm.disk === "given-up" && isExpired(machine, vm.owner)) {
    const placed = placeWithoutVolume(machine, vm);
    const again = isRefusal(chooseSource(machine, vm)) ? "loss-start-later" : "loss-start-again";
    return isRefusal(placed) ? phrase(again, placed.message, vm.spec.name) : "";
  }
  if (isLost && copy !== undefined && isAlive(machine, copy.node)) {
    const placed = placeBeside(machine, vm, copy);
    return isRefusal(placed) ? placed.message : "";
  }
  return isLost ? adviceForLostWorker(machine, vm) : adviceForOtherVolumes(machine, vm);
}

/** Returns what happens to a VM that stands still because of its own disk, or what its user can do. */
export function faultAdvice(machine: MachineState, vm: VmRecord, fault: DiskFault): Text {
  const { name } = vm.spec;
  const worker = workerName(machine, vm.owner);
  const command = rescueOf(machine, vm, fault);
  const decision = decideRescue(machine, command, 0);
  const to = `its replica on ${workerName(machine, command.to ?? "")}`;
  if (decision.accepted) return `it restarts from ${to} by itself`;
  if (vm.migration !== undefined) return "";
  const why = wantsReplica(vm.spec) ? decision.message : "";
  if (fault === "full") return phrase("clauses", why, `free up space on ${worker}, and the guest continues by itself`);
  const repair = `look for the cause in the kernel log of ${worker}, and correct it. If the guest still waits, a flush has failed, which QEMU never repeats: \`blixard vm restart ${name} --force\` starts it with all that it had flushed before`;
  return phrase("clauses", why, repair);
}

function adviceOnFounder(machine: MachineState, vm: VmRecord, brought: BroughtSource["kind"]): Text {
  const advice = formerWorkerAdvice(machine, vm);
  if (brought === "own" || brought === "found") return advice;
  return phrase("loss-start-here", advice, vm.spec.name, workerName(machine, vm.owner));
}

function adviceForPinned(machine: MachineState, vm: VmRecord): string {
  const { owner } = vm;
  const worker = workerName(machine, owner);
  const back = machine.former.has(owner)
    ? `\`blixard join TOKEN --keep-disks\` on ${worker} ends it there, and keeps its disk`
    : `start the daemon on ${worker}, which adopts it or starts it again`;
  const dead = `If that machine is off for good: \`blixard worker drain ${worker} --dead --assert "powered off"\``;
  return `${back}${survivingPoolAdvice(machine, vm)}. ${dead}`;
}

function adviceForLostWorker(machine: MachineState, vm: VmRecord): Text {
  const { owner } = vm;
  const { name } = vm.spec;
  const worker = workerName(machine, owner);
  const restart = machine.former.has(owner)
    ? formerWorkerAdvice(machine, vm)
    : `start the daemon on ${worker}, and ${name} starts there with all its data`;
  const back = `${restart}${survivingPoolAdvice(machine, vm)}`;
  const source = chooseSource(machine, vm);
  if (isRefusal(source)) return phrase("loss-start-refused", back, name, source.message);
  return phrase("loss-start", back, name, source.copy && workerName(machine, source.copy.node));
}

/** The VM has started without these volumes, which may therefore have data that its present volume lacks. */
function adviceForOtherVolumes(machine: MachineState, vm: VmRecord): string {
  const { name } = vm.spec;
  const newer = newerBroughtDisk(machine, vm);
  return listCopies(machine, vm.uuid)
    .filter(({ isOnly, isForgotten }) => isOnly === true && isForgotten !== true)
    .map(({ node }) => {
      const worker = workerName(machine, node);
      const use = `\`blixard vm clone ${name} NEW-NAME --from ${worker}\` creates a VM with it`;
      const age = node === newer ? "is newer than the one with which it went on" : "may have data which this one lacks";
      return `worker ${worker} keeps a disk of ${name} that ${age}: ${use}`;
    })
    .join("; ");
}
