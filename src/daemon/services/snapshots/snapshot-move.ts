/** The snapshots on a worker are files beside its copy, so `volume forget` first moves them to the worker of the VM. */

import { UserError } from "../../../base/errors.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { snapshotObstacle, storedSnapshots } from "../../../core/state-machine/decisions/migrations/snapshot-drain.ts";
import type { CopyRecord } from "../../../core/state-machine/model/disks/volume-record.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { getVmByUuid, workerName } from "../../../core/state-machine/state/query.ts";
import { phrase, phrasedError } from "../../../core/state-machine/texts/wording.ts";
import type { CallContext } from "../../../transport/service.ts";
import { RemoteSnapshots } from "../../worker/backups/remote-snapshots.ts";
import { jobClientOf } from "../vms/vm-jobs.ts";
import { vmNamed, type VmServiceParts } from "../vms/vm-service-parts.ts";
import { chooseSnapshot, copiesOf, searchSnapshots } from "./snapshot-search.ts";

/** Throws if the deletion of the copy could take a snapshot with it that no other worker has. */
export async function refuseLostSnapshots(
  parts: VmServiceParts,
  copy: CopyRecord,
  context: CallContext,
): Promise<void> {
  const { state } = parts.groupMember;
  const { node } = copy;
  const vm = getVmByUuid(state, copy.uuid);
  if (vm === undefined || vm.desired === "deleted" || copy.isForgotten === true) return;
  const { name } = vm.spec;
  const worker = workerName(state, node);
  const { found, unreachable } = await searchSnapshots(parts, vm, context);
  const isSafe = (one: (typeof found)[number]): boolean => copiesOf(found, one).some((it) => it.node !== node);
  const names = found.filter((one) => one.node === node && !isSafe(one)).map((one) => one.name);
  if (names.length > 0)
    throw phrasedError("WRONG_STATE", phrase("copy-has-snapshots", name, worker, names.join(", ")), {
      next: "Nothing was deleted. First move them to the worker of the VM, with the action `move` of ChangeSnapshot. The command line does that by itself.",
    });
  const silent = unreachable.find((one) => one.node === node);
  if (silent === undefined) return;
  const { count = 0, first = [] } = state.workers.get(node)?.snapshots ?? {};
  const isReportComplete = count === first.length;
  if (isReportComplete && !storedSnapshots(state, node).some(({ uuid }) => uuid === vm.uuid)) return;
  const fact = `worker ${worker} may have snapshots of ${titleOf(name)}, and cannot list them: ${silent.error.message}`;
  throw new UserError("WRONG_STATE", fact, { node, next: `Nothing was deleted. Try again when ${worker} is back.` });
}

/** Runs on the worker of the VM. The other worker deletes its file only when this one has a durable copy. */
export async function moveSnapshotHere(
  parts: VmServiceParts,
  vm: VmRecord,
  label: string,
  context: CallContext,
): Promise<void> {
  const { name } = vm.spec;
  const snapshot = chooseSnapshot(await searchSnapshots(parts, vm, context), vm, label);
  if (snapshot.node === parts.self) return;
  const usedMib = Math.ceil(snapshot.usedBytes / 2 ** 20);
  const obstacle = snapshotObstacle(parts.groupMember.state, { ...snapshot, vm, usedMib });
  if (obstacle !== null)
    throw new UserError("WRONG_STATE", `snapshot ${label} cannot move to the worker of ${titleOf(name)}: ${obstacle}`, {
      next: `It stays, and so does the copy beside it. \`blixard vm clone ${name} NEW-NAME --snapshot ${label}\` creates a VM from it.`,
    });
  const remote = new RemoteSnapshots((node, timeoutMs) => parts.dataNetwork.dial(node, timeoutMs));
  await parts.snapshots.fetch(snapshot, remote, jobClientOf(context).signal);
  // If the VM has moved on meanwhile, this worker may be about to delete its directory.
  if (vmNamed(parts, name).owner === parts.self) await remote.remove(snapshot);
}
