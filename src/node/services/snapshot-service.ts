/** Snapshots of VMs. Any node accepts these requests and forwards them to the worker of the VM, which has them. */

import { UserError } from "../../base/errors.ts";
import { parseName, parseWorkload } from "../../machine/model/names.ts";
import type { VmRecord } from "../../machine/model/records.ts";
import type {
  SnapshotListRequest,
  SnapshotListResponse,
  SnapshotProgress,
  SnapshotRequest,
} from "../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../transport/service.ts";
import type { Init } from "../../transport/wire.ts";
import { titleOf } from "../../base/workload-name.ts";
import { reportUntil } from "../worker/heartbeat.ts";
import { hasVolumeHere } from "../worker/held-volumes.ts";
import { recordAccess } from "./access-record.ts";
import { readAs } from "./service-parts.ts";
import { workerNames } from "./views.ts";
import { vmNamed, type VmServiceParts } from "./vm-service-parts.ts";
import { askOwner, callOwner } from "./vm-streams.ts";

const actions: readonly string[] = ["create", "restore", "delete"];

export function snapshotHandlers(
  parts: VmServiceParts,
): Pick<ServiceHandlers["vm"], "listSnapshots" | "changeSnapshot"> {
  return {
    listSnapshots: (request, context) => listSnapshots(parts, request, context),
    async *changeSnapshot(request, context) {
      await readAs(parts, { consistent: true }, context);
      const vm = vmNamed(parts, parseWorkload("vm", request.name));
      if (vm.owner === parts.self) {
        const { action } = request;
        if (actions.includes(action)) await recordAccess(parts, context, `snapshot-${action}`, vm.spec.name);
        yield* withProgress((onBytes) => change(parts, vm, request, onBytes, context.signal));
      } else yield* askOwner(parts, vm, context, (owner, options) => owner.vm.changeSnapshot(request, options));
    },
  };
}

async function listSnapshots(
  parts: VmServiceParts,
  request: SnapshotListRequest,
  context: CallContext,
): Promise<Init<SnapshotListResponse>> {
  await readAs(parts, { consistent: true }, context);
  const vm = vmNamed(parts, parseWorkload("vm", request.name));
  if (vm.owner !== parts.self) return callOwner(parts, vm, context, (owner) => owner.vm.listSnapshots(request));
  const snapshots = (await parts.snapshots.list(vm.uuid)).map(({ name, createdMs, bytes, usedBytes }) => {
    return { snapshot: name, createdMs: Math.floor(createdMs), bytes, usedBytes };
  });
  const nodeName = workerNames(parts.replica.machine).get(vm.owner) ?? vm.owner;
  return { nodeId: vm.owner, nodeName, snapshots };
}

type OnBytes = (bytes: number, total: number) => void;

async function change(
  { snapshots }: VmServiceParts,
  vm: VmRecord,
  { snapshot, action }: SnapshotRequest,
  onBytes: OnBytes,
  signal: AbortSignal,
): Promise<Init<SnapshotProgress>> {
  const name = parseName(snapshot, "snapshot name");
  const title = titleOf(vm.spec.name);
  if (!hasVolumeHere(vm)) throw new UserError("WRONG_STATE", `${title} has no disk yet`);
  switch (action) {
    case "create": {
      const { frozen = false, warning = "" } = await snapshots.create(vm, name, onBytes, signal);
      return { done: true, frozen, warning };
    }
    case "restore": {
      if (vm.desired !== "stopped" || vm.migration !== undefined)
        throw new UserError("WRONG_STATE", `${title} must be stopped before its disk is replaced`, {
          next: `Run \`blixard vm stop ${vm.spec.name} --wait\`.`,
        });
      const former = `before-${new Date()
        .toISOString()
        .replace(/\.\d+Z/, "")
        .replaceAll(/[:T]/g, "-")}`;
      await snapshots.revert(vm, name, former, onBytes, signal);
      return { done: true, former };
    }
    case "delete":
      await snapshots.remove(vm.uuid, name);
      return { done: true };
    default:
      throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(action)} is not an action on a snapshot`);
  }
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
