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
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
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
export function replicaView(state: ReplicatedState, vm: VmRecord): ReplicaView | undefined {
  if (!wantsReplica(vm.spec)) return undefined;
  const copy = replicaOf(state, vm.uuid);
  if (copy?.state !== undefined) {
    const lacks = takeoverProblem(state, vm);
    const awaitsImage = lacks !== null && lastingLack(state, vm, copy.node) === null;
    const next = successorOf(state, vm.uuid);
    return {
      worker: workerName(state, copy.node),
      state: copy.state,
      ...(lacks !== null && worded("lacks", lacks, levelOf(state))),
      ...(awaitsImage && { awaitsImage }),
      ...(next && { movesTo: workerName(state, next.node) }),
    };
  }
  return { worker: "", state: "none", ...worded("reason", whyUnprotected(state, vm), levelOf(state)) };
}

function whyUnprotected(state: ReplicatedState, vm: VmRecord): Text {
  const copy = replicaOf(state, vm.uuid);
  if (copy?.state === "in-sync")
    return phrase("copy-worker-unfit", workerName(state, copy.node), takeoverProblem(state, vm) ?? "");
  if (copy?.state !== undefined) return `the copy on ${workerName(state, copy.node)} is ${copy.state}`;
  const place = placeReplica(state, vm);
  if (typeof place !== "string") return place.message;
  return `${workerName(state, place)} has capacity, but ${workerName(state, vm.owner)} has not begun the copy yet`;
}

/** An in-sync replica grows with the volume, but its row still has the size at the last resync. */
export function copySizeMib(replicated: ReplicatedState, { uuid, state, diskMib }: CopyRecord): number {
  const vm = state === "in-sync" ? getVmByUuid(replicated, uuid) : undefined;
  return vm === undefined ? diskMib : usedMib(vm.spec);
}

/** Returns whether the VM has the trouble `no-replica`. */
export function lacksReplica(state: ReplicatedState, vm: VmRecord): boolean {
  const { observed, desired } = vm;
  const secondCopy = replicaView(state, vm);
  return replicaLack({ observed, desired, hasData: mayHaveData(vm), secondCopy }) !== undefined;
}

export async function missingCopies(state: ReplicatedState): Promise<Init<MissingCopies>> {
  const missing: VmRecord[] = [];
  for await (const vms of slicesOf(listVms(state), 1_000)) missing.push(...vms.filter((vm) => lacksReplica(state, vm)));
  const first = missing
    .slice(0, namedLimit)
    .map((vm) => ({ vm: vm.spec.name, ...worded("reason", whyUnprotected(state, vm), levelOf(state)) }));
  return { count: missing.length, first };
}

/** Names the VMs that depend on a worker although it has failed, or takes no VMs. */
export function copyWarnings(
  state: ReplicatedState,
  { node, admin }: WorkerRecord,
): Pick<WorkerView, "lastCopies" | "blockedFailovers"> {
  const names = (stored: readonly StoredCopy[]): string[] => stored.slice(0, namedLimit).map(({ vm }) => vm.spec.name);
  if (!isAlive(state, node)) {
    const only = copiesOn(state, node).filter(({ copy }) => copy.isOnly === true);
    return { lastCopies: [...new Set(names([...lastCopiesOn(state, node), ...only]))], blockedFailovers: [] };
  }
  const staying = (admin === "active" ? [] : copiesOn(state, node)).filter(
    ({ vm, copy }) => copy.state === "in-sync" && typeof nextReplicaNode(state, vm) !== "string",
  );
  return { lastCopies: [], blockedFailovers: names(staying) };
}
