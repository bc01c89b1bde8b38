/** Finds the snapshots of a VM on all workers that may store some. */

import { UserError } from "../../../base/errors.ts";
import { splitSnapshotName } from "../../../core/state-machine/model/disks/snapshot-name.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { snapshotWorkers } from "../../../core/state-machine/decisions/migrations/snapshot-drain.ts";
import type { NodeId, VmRecord } from "../../../core/state-machine/model/records.ts";
import type { CallContext } from "../../../transport/service.ts";
import { isSameSnapshot } from "../../../drivers/disks/snapshots/volume-snapshots.ts";
import { type PlacedSnapshot, RemoteSnapshots } from "../../worker/backups/remote-snapshots.ts";
import { memberTimeOf } from "../service-parts.ts";
import type { VmServiceParts } from "../vms/vm-service-parts.ts";
import { phrase, phrasedError } from "../../../core/state-machine/texts/wording.ts";
import { readAgainAdvice } from "../../../core/state-machine/model/expectation.ts";

export interface FoundSnapshot extends PlacedSnapshot {
  readonly nodeName: string;
}

export interface Search {
  /** Those of the owner come first. */
  readonly found: readonly FoundSnapshot[];
  readonly unreachable: readonly { readonly node: NodeId; readonly nodeName: string; readonly error: UserError }[];
}

export async function searchSnapshots(parts: VmServiceParts, vm: VmRecord, context: CallContext): Promise<Search> {
  const { state } = parts.groupMember;
  const answers = await Promise.all(
    snapshotWorkers(state, vm).map(async (node): Promise<Search> => {
      const nodeName = state.workers.get(node)?.name ?? node;
      try {
        return {
          found: (await listAt(parts, vm, node, context)).map((one) => ({ ...one, nodeName })),
          unreachable: [],
        };
      } catch (error) {
        if (!(error instanceof UserError)) throw error;
        return { found: [], unreachable: [{ node, nodeName, error }] };
      }
    }),
  );
  return { found: answers.flatMap(({ found }) => found), unreachable: answers.flatMap((one) => one.unreachable) };
}

/** Returns whether a worker has answered with this error, because it cannot read its pool or its disk. */
export function isStorageError({ code }: UserError): boolean {
  return code === "POOL_UNAVAILABLE" || code === "DISK_FAILED";
}

async function listAt(
  parts: VmServiceParts,
  vm: VmRecord,
  node: NodeId,
  context: CallContext,
): Promise<readonly PlacedSnapshot[]> {
  const { uuid } = vm;
  if (node === parts.self) return (await parts.snapshots.list(uuid)).map((one) => ({ ...one, uuid, node }));
  return new RemoteSnapshots(parts.dialNode).list(node, uuid, memberTimeOf(context));
}

/**
 * Returns each snapshot once, with the name that selects it. Two workers can have different snapshots with the same
 * name. Then the plain name selects the one on the owner, and the others are called NAME@WORKER.
 */
export function withLabels(found: readonly FoundSnapshot[], owner: NodeId): readonly [string, FoundSnapshot][] {
  const distinct = found.filter((one) => copiesOf(found, one)[0] === one);
  const isPlain = (one: FoundSnapshot): boolean =>
    one.node === owner || distinct.every((other) => other === one || other.name !== one.name);
  return distinct
    .toSorted((one, other) => (one.name < other.name ? -1 : Number(one.name > other.name)))
    .map((one) => [isPlain(one) ? one.name : `${one.name}@${one.nodeName}`, one]);
}

/** A move that was interrupted leaves the same snapshot on two workers. */
export function copiesOf(found: readonly FoundSnapshot[], snapshot: FoundSnapshot): readonly FoundSnapshot[] {
  return found.filter((one) => one.name === snapshot.name && isSameSnapshot(one, snapshot));
}

/** Returns the snapshot that a user means by NAME or NAME@WORKER. */
export function chooseSnapshot({ found, unreachable }: Search, vm: VmRecord, label: string): FoundSnapshot {
  const { name, worker } = splitSnapshotName(label);
  const named = found.filter((one) => one.name === name && (worker ?? one.nodeName) === one.nodeName);
  const labelled = withLabels(named, vm.owner);
  const [, chosen] = labelled.find(([text]) => text === name) ?? [];
  if (chosen !== undefined) return chosen;
  const title = titleOf(vm.spec.name);
  const list = `See \`blixard snapshot list ${vm.spec.name}\`.`;
  if (labelled.length > 0)
    throw new UserError("CONFLICT", `${title} has a snapshot ${name} on each of several workers`, {
      next: `Name one of ${labelled.map(([text]) => text).join(", ")}. ${list}`,
    });
  const silent = unreachable.find(({ nodeName }) => (worker ?? nodeName) === nodeName);
  if (silent === undefined) throw new UserError("NOT_FOUND", `${title} has no snapshot ${label}`, { next: list });
  if (isStorageError(silent.error)) throw silent.error;
  throw new UserError(
    "WRONG_STATE",
    `snapshot ${name} of ${title} may be on worker ${silent.nodeName}, which does not answer: ${silent.error.message}`,
    { node: silent.node, next: `Nothing was changed. Try again when ${silent.nodeName} is back. ${list}` },
  );
}

/** Returns the snapshot, or throws if it is not the one that the caller has read. The time 0 allows each. */
export function withTime<Snapshot extends PlacedSnapshot>(snapshot: Snapshot, expectedMs: number): Snapshot {
  if (expectedMs === 0 || snapshot.createdMs === expectedMs) return snapshot;
  throw phrasedError("OBJECT_CHANGED", phrase("name-reused", `snapshot ${snapshot.name}`), { next: readAgainAdvice });
}
