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
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { phrase } from "../../../core/state-machine/texts/wording.ts";
import { formerWorkerAdvice } from "./brought-view.ts";
import { survivingPoolAdvice } from "./left-disk-view.ts";
import type { Text } from "../../../core/state-machine/texts/phrase.ts";

/** Returns "" if the VM has all its data, or can get it by itself. */
export function volumeAdvice(state: ReplicatedState, vm: VmRecord): Text {
  const brought = broughtSource(state, vm)?.kind;
  if (brought !== undefined && isStartBlocked(state, vm) && isAlive(state, vm.owner))
    return adviceOnFounder(state, vm, brought);
  if (brought === "waiting" || brought === "found") return formerWorkerAdvice(state, vm);
  if (mayRunUnseen(state, vm) && vm.desired !== "stopped") return adviceForPinned(state, vm);
  if (!hasVolume(vm.spec)) return "";
  const isLost = volumeWait(state, vm) !== null && isExpired(state, vm.owner);
  const copy = copyInSync(state, vm);
  if (vm.disk === "given-up" && isExpired(state, vm.owner)) {
    const placed = placeWithoutVolume(state, vm);
    const again = isRefusal(chooseSource(state, vm)) ? "loss-start-later" : "loss-start-again";
    return isRefusal(placed) ? phrase(again, placed.message, vm.spec.name) : "";
  }
  if (isLost && copy !== undefined && isAlive(state, copy.node)) {
    const placed = placeBeside(state, vm, copy);
    return isRefusal(placed) ? placed.message : "";
  }
  return isLost ? adviceForLostWorker(state, vm) : adviceForOtherVolumes(state, vm);
}

/** Returns what happens to a VM that stands still because of its own disk, or what its user can do. */
export function faultAdvice(state: ReplicatedState, vm: VmRecord, fault: DiskFault): Text {
  const { name } = vm.spec;
  const worker = workerName(state, vm.owner);
  const command = rescueOf(state, vm, fault);
  const decision = decideRescue(state, command, 0);
  const to = `its replica on ${workerName(state, command.to ?? "")}`;
  if (decision.accepted) return `it restarts from ${to} by itself`;
  if (vm.migration !== undefined) return "";
  const why = wantsReplica(vm.spec) ? decision.message : "";
  if (fault === "full") return phrase("clauses", why, `free up space on ${worker}, and the guest continues by itself`);
  const repair = `look for the cause in the kernel log of ${worker}, and correct it. If the guest still waits, a flush has failed, which QEMU never repeats: \`blixard vm restart ${name} --force\` starts it with all that it had flushed before`;
  return phrase("clauses", why, repair);
}

function adviceOnFounder(state: ReplicatedState, vm: VmRecord, brought: BroughtSource["kind"]): Text {
  const advice = formerWorkerAdvice(state, vm);
  if (brought === "own" || brought === "found") return advice;
  return phrase("loss-start-here", advice, vm.spec.name, workerName(state, vm.owner));
}

function adviceForPinned(state: ReplicatedState, vm: VmRecord): string {
  const { owner } = vm;
  const worker = workerName(state, owner);
  const back = state.former.has(owner)
    ? `\`blixard join TOKEN --keep-disks\` on ${worker} ends it there, and keeps its disk`
    : `start the daemon on ${worker}, which adopts it or starts it again`;
  const dead = `If that machine is off for good: \`blixard worker drain ${worker} --dead --assert "powered off"\``;
  return `${back}${survivingPoolAdvice(state, vm)}. ${dead}`;
}

function adviceForLostWorker(state: ReplicatedState, vm: VmRecord): Text {
  const { owner } = vm;
  const { name } = vm.spec;
  const worker = workerName(state, owner);
  const restart = state.former.has(owner)
    ? formerWorkerAdvice(state, vm)
    : `start the daemon on ${worker}, and ${name} starts there with all its data`;
  const back = `${restart}${survivingPoolAdvice(state, vm)}`;
  const source = chooseSource(state, vm);
  if (isRefusal(source)) return phrase("loss-start-refused", back, name, source.message);
  return phrase("loss-start", back, name, source.copy && workerName(state, source.copy.node));
}

/** The VM has started without these volumes, which may therefore have data that its present volume lacks. */
function adviceForOtherVolumes(state: ReplicatedState, vm: VmRecord): string {
  const { name } = vm.spec;
  const newer = newerBroughtDisk(state, vm);
  return listCopies(state, vm.uuid)
    .filter(({ isOnly, isForgotten }) => isOnly === true && isForgotten !== true)
    .map(({ node }) => {
      const worker = workerName(state, node);
      const use = `\`blixard vm clone ${name} NEW-NAME --from ${worker}\` creates a VM with it`;
      const age = node === newer ? "is newer than the one with which it went on" : "may have data which this one lacks";
      return `worker ${worker} keeps a disk of ${name} that ${age}: ${use}`;
    })
    .join("; ");
}
