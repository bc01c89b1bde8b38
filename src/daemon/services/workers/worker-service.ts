/** Handlers of the gRPC service `Worker`. */

import { availableParallelism, totalmem } from "node:os";
import { statfsSync } from "node:fs";
import { UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import { cpuLimit } from "../../../core/state-machine/decisions/vms/vm-spec.ts";
import { drainObstacles, isDrainStuck } from "../../../core/state-machine/decisions/migrations/drain.ts";
import { planDrain } from "../../../core/state-machine/decisions/migrations/drain-plan.ts";
import type { Command, LeaseGranted } from "../../../core/state-machine/model/commands.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import {
  getWorker,
  listReservations,
  listWorkers,
  type WorkerView as Worker,
} from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { DriverName, NodeId, VmRecord } from "../../../core/state-machine/model/records.ts";
import type {
  WorkerAdminRequest,
  WorkerRegisterRequest,
  WorkerResponse,
  WorkerView,
} from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import type { KvmObstacle } from "../../../drivers/driver.ts";
import { isDeviceName } from "../../../core/state-machine/model/networks/vm-network.ts";
import { kindOf, shortName } from "../../../base/workload-name.ts";
import { bridgesHere } from "../../../drivers/qemu/network/tap.ts";
import { callAndClose, requireConnection } from "../../host/member-call.ts";
import { releasePinnedVms } from "../vms/pinned-vms.ts";
import { awaitedWorker } from "../disks/brought-view.ts";
import { clientEnvelope } from "../../requests/client-envelope.ts";
import { configurationInForce } from "../../../core/raft/state.ts";
import { failoverPlanView } from "./failover-plans.ts";
import { balanceView, drainView, movePlanView, planned } from "./move-plans.ts";
import { refuseDrainFromVolumes } from "../disks/volume-refusals.ts";
import { refuseOccupied, refuseSnapshotLoss } from "../../membership/occupied-worker.ts";
import { guardCopies } from "../../membership/guarded-copies.ts";
import { copyWarnings } from "../disks/replica-view.ts";
import type { VmHere } from "../../peers.ts";
import type { BroughtDisks } from "../../worker/disks/brought-disks.ts";
import type { LocalOverlay } from "../../worker/networks/local-overlay.ts";
import type { LocalQemu } from "../../worker/local-qemu.ts";
import { executeAsked, memberTimeOf, readAs, requireCluster, timeoutOf } from "../service-parts.ts";
import type { Asked, ServiceParts } from "../service-parts.ts";
import { reservationView, workerNames, workerView } from "../views.ts";
import { healthByNode, type HealthParts } from "./worker-health.ts";
import { isExpired } from "../../../core/state-machine/decisions/failover/lease.ts";
import { snapshotObstacle, storedSnapshots } from "../../../core/state-machine/decisions/migrations/snapshot-drain.ts";
import type { PoolHandlers } from "../disks/pool-service.ts";
import { troublesOfNode } from "../troubles/cluster-troubles.ts";
import type { MemberReports } from "../../membership/member-reports.ts";

/** Guests are idle most of the time, and the kernel shares the processors among those that are not. */
const cpusPerProcessor = 4;
const stayingLimit = 20;

export interface WorkerServiceParts extends ServiceParts, HealthParts {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly dataDir: string;
  readonly reports: Pick<MemberReports, "offsets">;
  readonly acquireLease: (timeoutMs: number) => Promise<void>;
  /** Returns the id of the member with this id or name. */
  readonly resolveNode: (node: string) => NodeId;
  readonly askOwner: (vm: VmRecord) => Promise<VmHere>;
  /** VM drivers that work on this machine. */
  readonly drivers: () => readonly DriverName[];
  readonly withoutKvm: KvmObstacle | null;
  readonly brought: Pick<BroughtDisks, "report" | "formerWorker">;
  readonly qemu: Pick<LocalQemu, "describe">;
  readonly overlay: Pick<LocalOverlay, "describe" | "correct">;
}

export function workerService(
  parts: WorkerServiceParts,
): Omit<ServiceHandlers["worker"], "usage" | "handOverSamples" | keyof PoolHandlers> {
  const { groupMember } = parts;
  return {
    register: (request, context) => register(parts, request, context),
    setAdmin: (request, context) => setAdmin(parts, request, context),
    async planDrain({ node, live }, context) {
      await readAs(parts, { consistent: true }, context);
      const worker = workerNamed(parts, node);
      await refuseDrain(parts, worker, context);
      const planning = planDrain(groupMember.state, worker, { by: "operator", ...(live && { fallback: "restart" }) });
      return movePlanView(groupMember.state, await planned(parts, planning));
    },
    async planFailover({ node }, context) {
      await readAs(parts, { consistent: true }, context);
      return failoverPlanView(
        groupMember.state,
        configurationInForce(groupMember.raft).configuration,
        workerNamed(parts, node),
      );
    },
    async planBalance({ mostMoves }, context) {
      await readAs(parts, { consistent: true }, context);
      return balanceView(parts, mostMoves);
    },
    async remove(asked, context) {
      await readAs(parts, { consistent: true }, context);
      const { node } = asked;
      const id = workerNamed(parts, node);
      const named = { id, name: getWorker(groupMember.state, id)?.worker.name ?? node };
      refuseSnapshotLoss(groupMember.state, named);
      if (getWorker(groupMember.state, id)?.usage.vms === 0)
        await guardCopies(parts, { kind: "remove", node: id }, memberTimeOf(context));
      return changed(parts, asked, { kind: "worker-remove", node: id }, context).catch((error: unknown) => {
        // The refusal names what the worker still has; `refuseOccupied` adds what the operator can do.
        if (error instanceof UserError && error.code === "WRONG_STATE") refuseOccupied(groupMember.state, named);
        throw error;
      });
    },
    async reservations({ read }, context) {
      const fresh = await readAs(parts, read, context);
      const names = workerNames(groupMember.state);
      return {
        freshness: fresh,
        reservations: listReservations(groupMember.state).map((one) => reservationView(one, names.get(one.node) ?? "")),
      };
    },
    async list({ read }, context) {
      const fresh = await readAs(parts, read, context);
      const timeoutMs = memberTimeOf(context);
      const [healthOf, offsets] = await Promise.all([healthByNode(parts, timeoutMs), parts.reports.offsets(timeoutMs)]);
      const workers = listWorkers(groupMember.state).map((worker) => {
        const { node } = worker.worker;
        const { health, silentMs, suspendsFailovers } = healthOf(node);
        const facts = { health, suspendsFailovers, clockOffsetMs: offsets.get(node) };
        const troubles = troublesOfNode(groupMember.state, node, facts);
        return { ...viewOf(groupMember.state, worker), health, silentMs, troubles };
      });
      return { freshness: fresh, workers };
    },
  };
}

async function setAdmin(
  parts: WorkerServiceParts,
  asked: WorkerAdminRequest,
  context: CallContext,
): Promise<Init<WorkerResponse>> {
  requireCluster(parts);
  const { admin, live, returnVms } = asked;
  if (asked.asserted !== "") return drainDead(parts, asked, context);
  if (admin !== "active" && admin !== "draining")
    throw new UserError("INVALID_ARGUMENT", `a worker cannot be made ${JSON.stringify(admin)}`);
  await readAs(parts, { consistent: true }, context);
  const node = workerNamed(parts, asked.node);
  if (admin === "active") {
    return changed(parts, asked, { kind: "worker-admin", node, admin, ...(returnVms && { returns: true }) }, context);
  }
  await refuseDrain(parts, node, context);
  return changed(parts, asked, { kind: "worker-admin", node, admin, ...(live && { live }) }, context);
}

async function refuseDrain(parts: WorkerServiceParts, node: NodeId, context: CallContext): Promise<void> {
  await refuseDrainFromVolumes(parts, node);
  if (parts.groupMember.state.workers.get(node)?.admin === "active")
    await guardCopies(parts, { kind: "drain", node }, memberTimeOf(context));
}

async function register(
  parts: WorkerServiceParts,
  asked: WorkerRegisterRequest,
  context: CallContext,
): Promise<Init<WorkerResponse>> {
  const { self, requests, groupMember, withoutKvm } = parts;
  const { node, clearLabels } = asked;
  requireCluster(parts);
  if (node !== "" && node !== self.id && node !== self.name) return registerAt(parts, asked, context);
  // The level and the former registration must be the latest ones.
  await requests.linearize(timeoutOf(context));
  // Report the adopted disks first: a resync or a migration would overwrite a file that the cluster does not know.
  await parts.brought.report();
  const isLabelled = asked.labels.length > 0 || clearLabels || groupMember.state.workers.has(self.id);
  const labels = isLabelled ? asked.labels : (parts.brought.formerWorker?.labels ?? []);
  const hasQemu = parts.drivers().includes("qemu");
  const [qemu, overlay] = hasQemu ? await Promise.all([parts.qemu.describe(), parts.overlay.describe()]) : [];
  const bridges = (await bridgesHere()).filter((bridge) => isDeviceName(bridge) === null);
  const command: Command = {
    kind: "worker-register",
    node: self.id,
    name: parseName(self.name, "node name"),
    ...sizesOf(parts, asked),
    drivers: [...parts.drivers()],
    ...(labels.length === 0 && !clearLabels ? {} : { labels }),
    ...(bridges.length === 0 ? {} : { bridges }),
    ...(qemu === undefined ? {} : { qemu }),
    ...(overlay === undefined ? {} : { overlay }),
  };
  // Acquire the lease first. Otherwise VMs could be placed on a worker without a lease, which can never expire.
  await parts.acquireLease(timeoutOf(context));
  const { index } = await executeAsked(parts, asked, command, context);
  await parts.overlay.correct();
  const worker = getWorker(groupMember.state, self.id);
  return { index, withoutKvm, worker: worker === undefined ? null : viewOf(groupMember.state, worker) };
}

/**
 * An omitted size keeps its value. Clients of 0.1.0 send 0 to mean "the size of the machine". Zero CPUs or memory
 * identifies such a client, so its disk size of 0 does not mean "no disk" either.
 */
function sizesOf({ groupMember, self, dataDir, brought }: WorkerServiceParts, asked: WorkerRegisterRequest) {
  const { cpus, memoryMib, diskMib, reset } = asked;
  const hasZeros = cpus === 0 || memoryMib === 0;
  const before = groupMember.state.workers.get(self.id) ?? brought.formerWorker;
  const has = (reset || hasZeros ? undefined : before) ?? machineHas(dataDir);
  return {
    cpus: cpus || has.cpus,
    memoryMib: memoryMib || has.memoryMib,
    diskMib: hasZeros ? diskMib || has.diskMib : (diskMib ?? has.diskMib),
  };
}

/** Only the daemon of a node knows what its machine offers, so it gets the request. */
async function registerAt(
  { requests, resolveNode, dialNode }: WorkerServiceParts,
  asked: WorkerRegisterRequest,
  context: CallContext,
): Promise<Init<WorkerResponse>> {
  // The node may have joined a moment ago.
  await requests.linearize(timeoutOf(context));
  const node = resolveNode(asked.node);
  const there = requireConnection(dialNode(node, timeoutOf(context), context.caller), asked.node);
  return callAndClose(there, ({ worker }) => worker.register({ ...asked, node }));
}

/**
 * Drains a worker whose machine is off, as an operator asserts. Its lease expires at once. If the machine returns, it
 * gets no VMs until the drain is cancelled.
 */
async function drainDead(
  parts: WorkerServiceParts,
  asked: WorkerAdminRequest,
  context: CallContext,
): Promise<Init<WorkerResponse>> {
  if (asked.admin !== "draining")
    throw new UserError("INVALID_ARGUMENT", "only a worker that is drained can be said to be off");
  const former = awaitedWorker(parts.groupMember.state, asked.node)?.node;
  if (former === undefined) return drainDeadWorker(parts, workerNamed(parts, asked.node), asked, context);
  // The record of a former worker without VMs is removed.
  const isWorker = parts.groupMember.state.workers.has(former);
  const drained = isWorker ? await drainDeadWorker(parts, former, asked, context) : {};
  const command: Command = { kind: "former-dead", former, ...(asked.releasesBound && { isConfirmed: true }) };
  const envelope = clientEnvelope(parts.groupMember.state, command, context.caller);
  const { index } = await parts.requests.execute(envelope, timeoutOf(context));
  return { index, ...drained };
}

async function drainDeadWorker(
  parts: WorkerServiceParts,
  node: NodeId,
  asked: WorkerAdminRequest,
  context: CallContext,
): Promise<Init<WorkerResponse>> {
  if (node === parts.self.id)
    throw new UserError("WRONG_STATE", "this machine answers, so it is not off", {
      next: withFlags`Without ${flag("dead")} its VMs are moved one by one.`,
    });
  if (asked.releasesBound) await releasePinnedVms(parts, node, asked.asserted, context);
  const { index, ...reply } = await parts.requests.assertOff(node, asked.asserted, timeoutOf(context));
  if (reply.ok && (reply.value as LeaseGranted).hadEnded !== true) context.noteEntry?.(index);
  await changed(parts, asked, { kind: "worker-admin", node, admin: "draining" }, context);
  const worker = getWorker(parts.groupMember.state, node);
  return worker === undefined ? { index } : { index, worker: viewOf(parts.groupMember.state, worker) };
}

type WorkerChange = Extract<Command, { kind: "worker-admin" | "worker-remove" }>;

async function changed(
  parts: WorkerServiceParts,
  asked: Asked,
  command: WorkerChange,
  context: CallContext,
): Promise<Init<WorkerResponse>> {
  const { index } = await executeAsked(parts, asked, command, context);
  const worker = getWorker(parts.groupMember.state, command.node);
  return worker === undefined ? { index } : { index, worker: viewOf(parts.groupMember.state, worker) };
}

/** Returns the id of the worker with this id or name. The worker may have left the cluster. */
function workerNamed({ groupMember }: WorkerServiceParts, node: string): NodeId {
  const found = listWorkers(groupMember.state).find(({ worker }) => worker.node === node || worker.name === node);
  if (found !== undefined) return found.worker.node;
  throw new UserError("NOT_FOUND", `no worker has the id or name ${node}`, { next: "See `blixard worker list`." });
}

/** Returns the view of a worker, and while it is being drained, what cannot leave it. */
function viewOf(state: ReplicatedState, worker: Worker): Init<WorkerView> {
  const { admin, node } = worker.worker;
  const obstacles = admin === "draining" ? drainObstacles(state, node, stayingLimit) : [];
  const staying = obstacles.map(({ name, reason }) => ({ kind: kindOf(name), name: shortName(name), reason }));
  const leftSnapshots = storedSnapshots(state, node)
    .filter(({ vm }) => vm.owner !== node || isExpired(state, node))
    .slice(0, stayingLimit)
    .map((one) => ({ vm: one.vm.spec.name, snapshot: one.name, obstacle: snapshotObstacle(state, one) ?? "" }));
  const drain = drainView(state, worker.worker);
  return {
    ...workerView(worker),
    staying,
    isStuck: staying.length > 0 && isDrainStuck(state, node),
    leftSnapshots,
    drain,
    leaseExpired: isExpired(state, node),
    isConfirmedOff: state.leases.get(node)?.off !== undefined,
    ...copyWarnings(state, worker.worker),
  };
}

/**
 * Returns the resources that this machine offers: three quarters of its memory (the rest is reserved for the host),
 * several virtual CPUs for each processor, and the free disk space.
 */
function machineHas(dataDir: string): { cpus: number; memoryMib: number; diskMib: number } {
  const mib = 1024 * 1024;
  const { bavail, bsize } = statfsSync(dataDir);
  return {
    cpus: Math.min(cpuLimit, availableParallelism() * cpusPerProcessor),
    memoryMib: Math.floor((totalmem() * 0.75) / mib),
    diskMib: Math.floor((bavail * bsize) / mib),
  };
}
