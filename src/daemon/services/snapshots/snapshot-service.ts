/**
 * Snapshots of VMs. Any node lists them, by asking the workers that may store some. Changes are forwarded to the worker
 * of the VM.
 */

import { UserError } from "../../../base/errors.ts";
import { parseName, parseWorkload } from "../../../core/state-machine/model/names.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import type {
  LocalSnapshotRequest,
  SnapshotListRequest,
  SnapshotListResponse,
  SnapshotProgress,
  SnapshotRequest,
} from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { diskBytesOf } from "../../../drivers/disks/snapshots/snapshot-description.ts";
import { isUuid } from "../../../drivers/vm-name.ts";
import { reportUntil } from "../../worker/backups/heartbeat.ts";
import { hasVolumeHere } from "../../worker/backups/point-in-time-views.ts";
import { recorded } from "../logins/access-record.ts";
import type { SpareSpace } from "../projects/spare-space.ts";
import { readAs, requireUuid } from "../service-parts.ts";
import { chooseSnapshot, copiesOf, isStorageError, searchSnapshots, withLabels, withTime } from "./snapshot-search.ts";
import { vmNamed, type VmServiceParts } from "../vms/vm-service-parts.ts";
import { jobClientOf } from "../vms/vm-jobs.ts";
import { askOwner } from "../consoles/vm-streams.ts";
import { splitSnapshotName } from "../../../core/state-machine/model/disks/snapshot-name.ts";
import { snapshotWorkers, storedSnapshots } from "../../../core/state-machine/decisions/migrations/snapshot-drain.ts";
import { RemoteSnapshots } from "../../worker/backups/remote-snapshots.ts";
import { moveSnapshotHere } from "./snapshot-move.ts";
import { rollBack, rollbackEffects } from "./snapshot-rollback.ts";

const actions: readonly string[] = ["create", "restore", "delete", "move"];

export type SnapshotCalls =
  | "listSnapshots"
  | "changeSnapshot"
  | "listLocalSnapshots"
  | "readLocalSnapshot"
  | "deleteLocalSnapshot";

export function snapshotHandlers(parts: VmServiceParts, spare: SpareSpace): Pick<ServiceHandlers["vm"], SnapshotCalls> {
  return {
    listSnapshots: (request, context) => listSnapshots(parts, request, context),
    async *changeSnapshot(request, context) {
      await readAs(parts, { consistent: true }, context);
      const vm = vmNamed(parts, parseWorkload("vm", request.name));
      const { action, snapshot } = request;
      requireUuid(parts, vm.spec.name, request.expectedUuid);
      // The owner is not needed to delete a snapshot whose worker is named.
      if (vm.owner === parts.self || (action === "delete" && splitSnapshotName(snapshot).worker !== undefined)) {
        if (!actions.includes(action)) throw unknownAction(action);
        const access = { what: `snapshot-${action}`, subject: vm.spec.name, part: ["snapshot", snapshot] } as const;
        // The work may outlast the stream, and then still gets its outcome.
        yield* withProgress((onBytes) =>
          recorded(parts, context, access, () => change(parts, spare, vm, request, onBytes, context)),
        );
      } else yield* askOwner(parts, vm, context, (owner, options) => owner.vm.changeSnapshot(request, options));
    },
    async listLocalSnapshots(request) {
      const found = await parts.snapshots.list(uuidIn(request));
      return {
        snapshots: found.map(({ name: snapshot, description, ...sizes }) => {
          return { snapshot, ...sizes, description: description === undefined ? "" : JSON.stringify(description) };
        }),
      };
    },
    async *readLocalSnapshot(request) {
      yield* parts.snapshots.read(uuidIn(request), request.snapshot, request.createdMs, request);
    },
    async deleteLocalSnapshot(request) {
      await parts.snapshots.remove(uuidIn(request), request.snapshot, request.createdMs);
      return {};
    },
  };
}

function uuidIn({ uuid }: LocalSnapshotRequest): string {
  if (isUuid(uuid)) return uuid;
  throw new UserError("INVALID_ARGUMENT", "the request does not contain the UUID of a VM");
}

async function listSnapshots(
  parts: VmServiceParts,
  request: SnapshotListRequest,
  context: CallContext,
): Promise<Init<SnapshotListResponse>> {
  await readAs(parts, { consistent: true }, context);
  const { state } = parts.groupMember;
  const vm = vmNamed(parts, parseWorkload("vm", request.name));
  const { found, unreachable } = await searchSnapshots(parts, vm, context);
  // If no worker answers, there is no list.
  if (unreachable[0] !== undefined && unreachable.length === snapshotWorkers(state, vm).length)
    throw unreachable[0].error;
  return {
    nodeId: vm.owner,
    nodeName: state.workers.get(vm.owner)?.name ?? vm.owner,
    snapshots: withLabels(found, vm.owner).map(([snapshot, one]) => {
      const { createdMs, usedBytes, node: nodeId, nodeName } = one;
      const bytes = diskBytesOf(one);
      return { snapshot, createdMs, bytes, usedBytes, nodeId, nodeName, ...rollbackEffects(vm, one) };
    }),
    unreachable: unreachable.map(({ node, nodeName, error }) => {
      const reported = storedSnapshots(state, node).filter(({ uuid }) => uuid === vm.uuid);
      const snapshots = reported.map(({ name }) => name);
      return { nodeId: node, nodeName, reason: error.message, snapshots, hasAnswered: isStorageError(error) };
    }),
  };
}

type OnBytes = (bytes: number, total: number) => void;

async function change(
  parts: VmServiceParts,
  spare: SpareSpace,
  vm: VmRecord,
  request: SnapshotRequest,
  onBytes: OnBytes,
  context: CallContext,
): Promise<Init<SnapshotProgress>> {
  const { snapshot, action, expectedCreatedMs } = request;
  const { snapshots, self } = parts;
  const remote = new RemoteSnapshots(parts.dialNode);
  const name = parseName(action === "create" ? snapshot : splitSnapshotName(snapshot).name, "snapshot name");
  const title = titleOf(vm.spec.name);
  if (action !== "delete" && !hasVolumeHere(vm)) throw new UserError("WRONG_STATE", `${title} has no disk yet`);
  switch (action) {
    case "create": {
      await refuseNameElsewhere(parts, vm, name, context);
      const create = () => snapshots.create(vm, name, onBytes, jobClientOf(context));
      const { frozen = false, warning = "" } = await spare.forSnapshot(vm, context, create);
      await spare.confirmSnapshot(vm, context).catch(async (error: unknown) => {
        // If the cluster cannot be asked, keep the snapshot: it has passed the check in `forSnapshot`.
        if (!(error instanceof UserError)) throw error;
        if (error.code !== "NO_CAPACITY") return;
        await snapshots.remove(vm.uuid, name);
        throw error;
      });
      return { done: true, frozen, warning };
    }
    case "restore":
      return spare.forSnapshot(vm, context, () => rollBack(parts, vm, request, onBytes, context));
    case "move":
      await moveSnapshotHere(parts, vm, snapshot, context);
      return { done: true };
    case "delete": {
      const search = await searchSnapshots(parts, vm, context);
      for (const copy of copiesOf(search.found, withTime(chooseSnapshot(search, vm, snapshot), expectedCreatedMs)))
        await (copy.node === self ? snapshots.remove(vm.uuid, name, copy.createdMs) : remote.remove(copy));
      return { done: true };
    }
    default:
      throw unknownAction(action);
  }
}

function unknownAction(action: string): UserError {
  return new UserError("INVALID_ARGUMENT", `${JSON.stringify(action)} is not an action on a snapshot`);
}

/** A worker that does not answer does not prevent a snapshot, although it may have one of this name. */
async function refuseNameElsewhere(
  parts: VmServiceParts,
  vm: VmRecord,
  name: string,
  context: CallContext,
): Promise<void> {
  const { found } = await searchSnapshots(parts, vm, context);
  const other = found.find((one) => one.name === name && one.node !== parts.self);
  if (other !== undefined)
    throw new UserError("ALREADY_EXISTS", `there is a snapshot ${name} already, on worker ${other.nodeName}`, {
      next: "Choose another name.",
    });
}

/** Reports the progress of `work` regularly, then its result. */
async function* withProgress(
  work: (onBytes: OnBytes) => Promise<Init<SnapshotProgress>>,
): AsyncGenerator<Init<SnapshotProgress>> {
  let latest: Init<SnapshotProgress> = {};
  const done = work((bytes, total) => (latest = { bytes, total }));
  yield* reportUntil(done, () => latest);
  yield await done;
}
