/**
 * Volumes of VMs for archives: `vm backup` reads them as they are at one point in time, and `vm restore` sends them for
 * new VMs. Any node accepts these requests and forwards them to the worker that has or gets the volume.
 */

import { randomUUID } from "node:crypto";
import { UserError } from "../../../base/errors.ts";
import { parseJson } from "../../../base/json.ts";
import { commandProblem } from "../../../core/state-machine/check-command.ts";
import { poolRefusal, quotaRefusal } from "../../../core/state-machine/decisions/access/project.ts";
import { shareOfNew } from "../../../core/state-machine/model/access/project-record.ts";
import { planVm } from "../../../core/state-machine/decisions/placement/plan.ts";
import type { VmCommand } from "../../../core/state-machine/model/commands.ts";
import {
  levelOf,
  ancestryLevel,
  nicSlotLevel,
  pinChoiceLevel,
  zstdLevel,
} from "../../../core/state-machine/model/level.ts";
import { parseWorkload } from "../../../core/state-machine/model/names.ts";
import type { NodeId, VmRecord, VmSpec } from "../../../core/state-machine/model/records.ts";
import { copyKey } from "../../../core/state-machine/model/disks/volume-record.ts";
import type {
  HeldDisk,
  HoldDiskRequest,
  IncomingDisk,
  ReceiveDiskRequest,
  VmResponse,
  VmRestoreRequest,
} from "../../../transport/messages.generated.ts";
import type { Connection } from "../../../transport/client.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { kindOf, titleOf } from "../../../base/workload-name.ts";
import { requireWholeSnapshot, contentOfSnapshot } from "../../../drivers/disks/snapshots/snapshot-description.ts";
import { forwardCall, forwardStream } from "../forwarded-call.ts";
import { patched } from "../../../core/state-machine/model/vms/vm-settings.ts";
import { mostAncestors } from "../../../core/state-machine/decisions/vms/vm-spec.ts";
import { withDefaultPin } from "../../../core/state-machine/decisions/failover/pin-choice.ts";
import { throwIfRefused } from "../projects/new-vm-rights.ts";
import { recordedStream } from "../logins/access-record.ts";
import { growthHandlers } from "../disks/disk-growth.ts";
import { replaceDisk } from "./disk-replacement.ts";
import { requireResources } from "../consoles/host-access.ts";
import { SpareSpace } from "../projects/spare-space.ts";
import { readAs, requireCluster, timeoutOf, requireUuid } from "../service-parts.ts";
import { chooseSnapshot, searchSnapshots } from "../snapshots/snapshot-search.ts";
import { type SnapshotCalls, snapshotHandlers } from "../snapshots/snapshot-service.ts";
import { vmNamed, type VmServiceParts } from "../vms/vm-service-parts.ts";
import { jobClientOf } from "../vms/vm-jobs.ts";
import { askOwner } from "../consoles/vm-streams.ts";
import { needsNvram } from "../../../core/state-machine/model/vms/pc-settings.ts";
import { withStopTimeout } from "../vms/new-vm-stop-timeout.ts";
import { presentPoolOf, storageOf } from "../../../core/state-machine/model/disks/pool-record.ts";
import { projectIdOf } from "../../../core/state-machine/state/project-ids.ts";
import { getVm } from "../../../core/state-machine/state/query.ts";
import { textOf } from "../../../core/state-machine/texts/wording.ts";

type ArchiveHandlers = Pick<
  ServiceHandlers["vm"],
  | SnapshotCalls
  | "growDisk"
  | "extendDisk"
  | "holdDisk"
  | "readHeldDisk"
  | "receiveDisk"
  | "writeDisk"
  | "createWithDisk"
  | "replaceDisk"
>;
type ChangeVm = (asked: VmRestoreRequest, command: VmCommand, context: CallContext) => Promise<Init<VmResponse>>;
/** The connections to the workers that expect disks through this node, by the UUIDs of these disks. */
type ForwardedDisks = Map<string, Connection>;

export function archiveHandlers(parts: VmServiceParts, changeVm: ChangeVm): ArchiveHandlers {
  const spare = new SpareSpace(parts);
  const forwarded: ForwardedDisks = new Map();
  return {
    ...growthHandlers(parts),
    ...snapshotHandlers(parts, spare),
    async *holdDisk(request, context) {
      for await (const view of openDiskView(parts, spare, request, context)) yield withClusterFacts(parts, view);
    },
    async *readHeldDisk(request, context) {
      requireCluster(parts);
      if (request.nodeId === parts.self) return yield* parts.pointInTimeViews.read(request);
      yield* forwardStream(parts, request.nodeId, context, (worker) => worker.vm.readHeldDisk(request));
    },
    receiveDisk: (request, context) => receiveDisk(parts, spare, forwarded, request, context),
    async writeDisk(chunk, context) {
      requireCluster(parts);
      const open = forwarded.get(chunk.uuid);
      if (chunk.nodeId === parts.self) await parts.incomingVolumes.write(chunk);
      else if (open !== undefined) await open.sendChunk(chunk, { timeoutMs: Math.ceil(timeoutOf(context)) });
      else await forwardCall(parts, chunk.nodeId, context, (worker) => worker.vm.writeDisk(chunk));
      return {};
    },
    createWithDisk: (request, context) => createWithDisk(parts, request, context, changeVm),
    replaceDisk: async (request, context) =>
      replaceDisk(parts, request, { uuid: request.savedUuid, spec: specOf(parts, request.spec) }, context),
  };
}

/** Adds the format of its archive and the id of its project to the description of a view on this worker. */
function withClusterFacts(parts: VmServiceParts, view: Init<HeldDisk>): Init<HeldDisk> {
  if (view.nodeId !== parts.self || !view.spec) return view;
  const { state } = parts.groupMember;
  const projectId = projectIdOf(state, (JSON.parse(view.spec) as VmSpec).project);
  const owner = projectId !== "" && { projectId, clusterId: parts.clusterId() };
  return { ...view, ...owner, takesZstd: levelOf(state) >= zstdLevel };
}

async function* openDiskView(
  parts: VmServiceParts,
  spare: SpareSpace,
  request: HoldDiskRequest,
  context: CallContext,
): AsyncGenerator<Init<HeldDisk>> {
  await readAs(parts, { consistent: true }, context);
  const vm = vmNamed(parts, parseWorkload("vm", request.name));
  requireUuid(parts, vm.spec.name, request.expectedUuid);
  if (request.snapshot !== "") return yield* openSnapshotView(parts, vm, request.snapshot, context);
  const node = request.node === "" ? vm.owner : parts.resolveNode(request.node);
  if (node !== vm.owner) return yield* openCopyView(parts, vm, node, context);
  if (vm.owner === parts.self) {
    yield* recordedView(parts, vm, context, async function* () {
      const release = await spare.forReading(vm, context);
      try {
        yield* parts.pointInTimeViews.openView(vm, jobClientOf(context), request);
      } finally {
        release();
      }
    });
  } else yield* askOwner(parts, vm, context, (owner, options) => owner.vm.holdDisk(request, options));
}

/** The request has succeeded when the view is open. The worker cannot know what the client makes of the data. */
function recordedView(
  parts: VmServiceParts,
  vm: VmRecord,
  context: CallContext,
  open: () => AsyncIterable<Init<HeldDisk>>,
): AsyncGenerator<Init<HeldDisk>> {
  return recordedStream(parts, context, { what: "vm-read-disk", subject: vm.spec.name }, open, () => true);
}

async function* openSnapshotView(
  parts: VmServiceParts,
  vm: VmRecord,
  label: string,
  context: CallContext,
): AsyncGenerator<Init<HeldDisk>> {
  const chosen = chooseSnapshot(await searchSnapshots(parts, vm, context), vm, label);
  requireWholeSnapshot(chosen);
  if (chosen.node === parts.self) {
    return yield* recordedView(parts, vm, context, async function* () {
      const volume = await parts.snapshots.storeOf(vm.uuid, chosen.name);
      yield* parts.pointInTimeViews.openSnapshotView(
        vm,
        volume,
        chosen.name,
        contentOfSnapshot(chosen),
        context.signal,
      );
    });
  }
  yield* forwardStream(parts, chosen.node, context, (worker) =>
    worker.vm.holdDisk({ name: vm.spec.name, snapshot: `${chosen.name}@${chosen.nodeName}` }),
  );
}

/** Opens a point-in-time view of a copy that a former worker of the VM keeps. */
async function* openCopyView(
  parts: VmServiceParts,
  vm: VmRecord,
  node: NodeId,
  context: CallContext,
): AsyncGenerator<Init<HeldDisk>> {
  const { name } = vm.spec;
  const copy = parts.groupMember.state.copies.get(copyKey(vm.uuid, node));
  if (copy === undefined || copy.isForgotten === true)
    throw new UserError("NOT_FOUND", `node ${node} keeps no copy of the disk of ${titleOf(name)}`, {
      next: `See \`blixard volume list\`.`,
    });
  if (node === parts.self)
    return yield* recordedView(parts, vm, context, () => parts.pointInTimeViews.openCopyView(vm, jobClientOf(context)));
  yield* forwardStream(parts, node, context, (worker) => worker.vm.holdDisk({ name, node }));
}

async function* receiveDisk(
  parts: VmServiceParts,
  spare: SpareSpace,
  forwarded: ForwardedDisks,
  request: ReceiveDiskRequest,
  context: CallContext,
): AsyncGenerator<Init<IncomingDisk>> {
  await readAs(parts, { consistent: true }, context);
  const { bytes } = request;
  if (bytes > 0) requireCluster(parts);
  const node = request.replaces ? parts.resolveNode(request.node) : placeFor(parts, request);
  if (bytes === 0) return yield { uuid: randomUUID(), nodeId: node };
  if (node === parts.self) {
    // A volume that replaces another one is renamed to it, so both must be in the same pool.
    const replaced = request.replaces ? getVm(parts.groupMember.state, request.replacedVm) : undefined;
    const wanted = request.replaces ? {} : specOf(parts, request.spec);
    const storage = replaced === undefined ? storageOf(wanted) : presentPoolOf(replaced);
    const diskMib = Math.ceil(bytes / 2 ** 20);
    const release = await spare.forArrival({ pool: storage, diskMib, replaced, isForTeam: request.isForTeam }, context);
    try {
      return yield* parts.incomingVolumes.receive({ ...request, uuid: randomUUID(), storage }, context.signal);
    } finally {
      release();
    }
  }
  yield* forwardStream(parts, node, context, async function* (worker) {
    let uuid = "";
    try {
      for await (const disk of worker.vm.receiveDisk({ ...request, node })) {
        if (disk.uuid !== "") forwarded.set((uuid = disk.uuid), worker);
        yield disk;
      }
    } finally {
      forwarded.delete(uuid);
    }
  });
}

/**
 * Chooses the worker as `vm create` would, but prefers one that has a volume with the same content, for a reflink or a
 * local copy. Throws if the VM cannot be created now.
 */
function placeFor(parts: VmServiceParts, { spec: text, node, likeNodeId }: ReceiveDiskRequest): NodeId {
  const spec = specOf(parts, text);
  const { state } = parts.groupMember;
  if (!state.vms.has(spec.name))
    throwIfRefused(quotaRefusal(state, spec, shareOfNew(spec)) ?? poolRefusal(state, spec));
  if (node === "" && likeNodeId !== "" && planVm(state, spec, likeNodeId).fits) return likeNodeId;
  const plan = planVm(state, spec, node === "" ? undefined : parts.resolveNode(node));
  if (plan.refusal !== null) throw new UserError(plan.refusal.code, plan.refusal.message, {}, plan.refusal.phrase);
  if (plan.fits && plan.node !== null) return plan.node;
  throw new UserError("NO_CAPACITY", `no worker has capacity for ${titleOf(spec.name)}`, {
    next: `See \`blixard worker list\`.`,
  });
}

/** Parses the specification in an archive, which may have been written by another cluster or changed by hand. */
export function specOf(parts: Pick<VmServiceParts, "groupMember">, text: string): VmSpec {
  const parsed = parseJson(text);
  if (parsed === undefined) throw new UserError("INVALID_ARGUMENT", "the specification of the VM is not valid JSON");
  const spec = withoutLaterNotes(parsed, levelOf(parts.groupMember.state));
  const command = { kind: "vm-create", spec, uuid: "planned", start: false };
  const problem = commandProblem(command, levelOf(parts.groupMember.state));
  if (problem !== null)
    throw new UserError("INVALID_ARGUMENT", `the specification of the VM is refused: ${textOf(problem)}`);
  const valid = spec as VmSpec;
  if (kindOf(valid.name) !== "vm") throw new UserError("INVALID_ARGUMENT", `${titleOf(valid.name)} is not a VM`);
  // The cluster would put the NVRAM where the volume that is sent has its first disk.
  if (needsNvram(valid) && valid.nvram === undefined)
    throw new UserError(
      "INVALID_ARGUMENT",
      "the specification of the VM is refused: UEFI and a TPM need the field nvram",
    );
  return valid;
}

/** A cluster of a lower level cannot record these fields. They are no settings, so the VM works without them. */
function withoutLaterNotes(spec: unknown, level: number): unknown {
  if (typeof spec !== "object" || spec === null) return spec;
  const later = {
    ...(level < pinChoiceLevel && { isPinChosen: null }),
    ...(level < ancestryLevel && { restoredFrom: null }),
    ...(level < nicSlotLevel && { nicSlots: null }),
  };
  return Object.keys(later).some((field) => field in spec) ? patched(spec as VmSpec, later) : spec;
}

/** Without `savedUuid`, the VM is a clone or an import. */
function withAncestors(spec: VmSpec, savedUuid: string, level: number): VmSpec {
  if (savedUuid === "" || level < ancestryLevel) return patched(spec, { restoredFrom: null });
  return { ...spec, restoredFrom: [...(spec.restoredFrom ?? []), savedUuid].slice(-mostAncestors) };
}

/** Creates the VM on the worker that has received its volume. */
async function createWithDisk(
  parts: VmServiceParts,
  request: VmRestoreRequest,
  context: CallContext,
  changeVm: ChangeVm,
): Promise<Init<VmResponse>> {
  requireCluster(parts);
  const { nodeId: node, uuid, start, chunks, bytes } = request;
  const spec = withAncestors(specOf(parts, request.spec), request.savedUuid, levelOf(parts.groupMember.state));
  requireResources(context.caller, spec);
  if (node !== parts.self)
    return forwardCall(parts, node, context, ({ vm }) => vm.createWithDisk(request, { timeoutMs: timeoutOf(context) }));
  const asked = { kind: "vm-create", spec, uuid, start, node } as const;
  const timed = request.choosesStopTimeout ? withStopTimeout(parts.groupMember.state, asked) : asked;
  const command = withDefaultPin(parts.groupMember.state, timed);
  if (bytes === 0) return changeVm(request, command, context);
  const create = (): Promise<Init<VmResponse>> => changeVm(request, { ...command, hasDisk: true }, context);
  const exists = async (): Promise<boolean> => {
    await readAs(parts, { consistent: true }, context);
    return parts.groupMember.state.vmUuids.has(uuid);
  };
  return parts.incomingVolumes.completeFor(uuid, { chunks, diskMib: spec.diskMib }, create, exists);
}
