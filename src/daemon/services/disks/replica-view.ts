/** What users see of the replicas of volumes. */

import { lastingLack, takeoverProblem } from "../../../core/state-machine/decisions/failover/takeover.ts";
import { copiesOn, type StoredCopy, lastCopiesOn } from "../../../core/state-machine/decisions/disks/copy-guard.ts";
import { mayHaveData } from "../../../core/state-machine/decisions/disks/local-volume.ts";
import { nextReplicaNode } from "../../../core/state-machine/decisions/disks/successor.ts";
import { placeReplica } from "../../../core/state-machine/decisions/placement/placement.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import type { VmRecord, WorkerRecord } from "../../../core/state-machine/model/records.ts";
import { usedMib } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { type CopyRecord, wantsReplica } from "../../../core/state-machine/model/disks/volume-record.ts";
import {
  getVmByUuid,
  isAlive,
  listVms,
  replicaOf,
  successorOf,
  workerName,
} from "../../../core/state-machine/state/query.ts";
import { replicaLack } from "../../../core/state-machine/model/troubles/vm-troubles.ts";
import type { MachineState } from "../../../core/state-machine/state/state.ts";
import { phrase, worded } from "../../../core/state-machine/texts/wording.ts";
import type { MissingCopies, WorkerView } from "../../../transport/messages.generated.ts";
import { slicesOf } from "../slices.ts";
import type { Text } from "../../../core/state-machine/texts/phrase.ts";
import type { Init } from "../../../transport/wire.ts";

export interface ReplicaView {
  readonly worker: string;
  /** `none` while no worker is chosen for the copy. */
  readonly state: string;
  /** Why the state is `none`. */
  readonly reason?: string;
  /** Why the replica's worker could not start the VM. The text is shown after the worker's name. */
  readonly lacks?: string;
  /** The worker lacks only an image, which it fetches by itself. */
  readonly awaitsImage?: true;
  /** The worker on which a copy is filled to replace this one. */
  readonly movesTo?: string;
}

const namedLimit = 10;

/** Returns undefined for a VM that needs no replica. */
export function replicaView(machine: MachineState, vm: VmRecord): ReplicaView | undefined {
  if (!wantsReplica(vm.spec)) return undefined;
  const copy = replicaOf(machine, vm.uuid);
  if (copy?.state !== undefined) {
    const lacks = takeoverProblem(machine, vm);
    const awaitsImage = lacks !== null && lastingLack(machine, vm, copy.node) === null;
    const next = successorOf(machine, vm.uuid);
    return {
      worker: workerName(machine, copy.node),
      state: copy.state,
      ...(lacks !== null && worded("lacks", lacks, levelOf(machine))),
      ...(awaitsImage && { awaitsImage }),
      ...(next && { movesTo: workerName(machine, next.node) }),
    };
  }
  return { worker: "", state: "none", ...worded("reason", whyUnprotected(machine, vm), levelOf(machine)) };
}

function whyUnprotected(machine: MachineState, vm: VmRecord): Text {
  const copy = replicaOf(machine, vm.uuid);
  if (copy?.state === "in-sync")
    return phrase("copy-worker-unfit", workerName(machine, copy.node), takeoverProblem(machine, vm) ?? "");
  if (copy?.state !== undefined) return `the copy on ${workerName(machine, copy.node)} is ${copy.state}`;
  const place = placeReplica(machine, vm);
  if (typeof place !== "string") return place.message;
  return `${workerName(machine, place)} has capacity, but ${workerName(machine, vm.owner)} has not begun the copy yet`;
}

/** An in-sync replica grows with the volume, but its row still has the size at the last resync. */
export function copySizeMib(machine: MachineState, { uuid, state, diskMib }: CopyRecord): number {
  const vm = state === "in-sync" ? getVmByUuid(machine, uuid) : undefined;
  return vm === undefined ? diskMib : usedMib(vm.spec);
}

/** Returns whether the VM has the trouble `no-replica`. */
export function lacksReplica(machine: MachineState, vm: VmRecord): boolean {
  const { observed, desired } = vm;
  const secondCopy = replicaView(machine, vm);
  return replicaLack({ observed, desired, hasData: mayHaveData(vm), secondCopy }) !== undefined;
}

export async function missingCopies(machine: MachineState): Promise<Init<MissingCopies>> {
  const missing: VmRecord[] = [];
  for await (const vms of slicesOf(listVms(machine), 1_000))
    missing.push(...vms.filter((vm) => lacksReplica(machine, vm)));
  const first = missing
    .slice(0, namedLimit)
    .map((vm) => ({ vm: vm.spec.name, ...worded("reason", whyUnprotected(machine, vm), levelOf(machine)) }));
  return { count: missing.length, first };
}

/** Names the VMs that depend on a worker although it has failed, or takes no VMs. */
export function copyWarnings(
  machine: MachineState,
  { node, admin }: WorkerRecord,
): Pick<WorkerView, "lastCopies" | "blockedFailovers"> {
  const names = (stored: readonly StoredCopy[]): string[] => stored.slice(0, namedLimit).map(({ vm }) => vm.spec.name);
  if (!isAlive(machine, node)) {
    const only = copiesOn(machine, node).filter(({ copy }) => copy.isOnly === true);
    return { lastCopies: [...new Set(names([...lastCopiesOn(machine, node), ...only]))], blockedFailovers: [] };
  }
  const staying = (admin === "active" ? [] : copiesOn(machine, node)).filter(
    ({ vm, copy }) => copy.state === "in-sync" && typeof nextReplicaNode(machine, vm) !== "string",
  );
  return { lastCopies: [], blockedFailovers: names(staying) };
}
