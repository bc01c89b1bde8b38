/** Converts state to messages for clients. */

import { usedMib } from "../../core/state-machine/model/disks/volume-layout.ts";
import { healthOf } from "../../core/state-machine/model/vms/health.ts";
import { type NotInForce, notInForceOf, verdictOn } from "../../core/state-machine/model/vms/not-in-force.ts";
import { levelOf } from "../../core/state-machine/model/level.ts";
import { workerWait } from "../../core/state-machine/decisions/failover/lease.ts";
import { unwantedPin } from "../../core/state-machine/decisions/failover/pin-choice.ts";
import { mayRunUnseen } from "../../core/state-machine/decisions/failover/pinning.ts";
import { outlivesBootDeadline } from "../../core/state-machine/decisions/vms/late-guest.ts";
import { hasNoProcess } from "../../core/state-machine/decisions/vms/vm-patch.ts";
import { mayHaveData, volumeWait } from "../../core/state-machine/decisions/disks/local-volume.ts";
import { serviceState } from "../../core/state-machine/model/vms/service-state.ts";
import { taskState } from "../../core/state-machine/model/vms/task-state.ts";
import { listWorkers, type WorkerView as Worker } from "../../core/state-machine/state/query.ts";
import { shownAddresses } from "../../core/state-machine/model/networks/vm-network.ts";
import type { VmHere } from "../peers.ts";
import type { WorkerQemu } from "../../core/state-machine/model/vms/qemu-record.ts";
import type { VmRecord } from "../../core/state-machine/model/records.ts";
import type { ReservationRecord } from "../../core/state-machine/model/placement/reservation.ts";
import { digest, type ReplicatedState } from "../../core/state-machine/state/state.ts";
import { vmInWords } from "../../core/state-machine/model/vms/vm-text.ts";
import { phrase, standardText, textOf, worded } from "../../core/state-machine/texts/wording.ts";
import {
  type Configuration,
  isJoint,
  isVoter,
  type Member,
  members,
  staysVoter,
} from "../../core/raft/configuration.ts";
import { committedConfiguration, type RaftState } from "../../core/raft/state.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type {
  GroupStatus,
  ReservationView,
  TreeSize,
  VmView,
  WorkerQemu as QemuView,
  WorkerView,
} from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { kindOf, shortName } from "../../base/workload-name.ts";
import { settingDetails } from "./vms/setting-details.ts";
import { typedFields, type ViewDetails } from "./vms/typed-view.ts";
import { damageViews } from "./disks/damage-view.ts";
import { replicaView } from "./disks/replica-view.ts";
import { preferredRegionOf, regionOf } from "../../core/state-machine/decisions/cluster/region.ts";
import { treeLimitOf } from "../../core/state-machine/decisions/kv/tree-limit.ts";
import { lagOf } from "../requests/freshness.ts";
import { groupName } from "../../core/state-machine/model/kv/shard-layout.ts";
import { snapshotMibIn } from "../../core/state-machine/decisions/placement/pool-capacity.ts";
import { defaultPool, presentPoolOf } from "../../core/state-machine/model/disks/pool-record.ts";
import { isOnCephPool } from "../../core/state-machine/state/ceph-volumes.ts";
import { poolWait, cephPoolOutage } from "./disks/pool-view.ts";
import { phraseField } from "../../base/phrase.ts";
import type { Text } from "../../core/state-machine/texts/phrase.ts";
import { backupKey } from "../../core/state-machine/model/disks/schedule-record.ts";
import { type Finding, findingsBy, troublesFrom } from "../../core/state-machine/model/troubles/trouble.ts";
import { type GuestFacts, type VmFacts, vmTroubleTable } from "../../core/state-machine/model/troubles/vm-troubles.ts";

/** Role of this node as operators see it. A node outside of the configuration is `unknown` (row M9). */
function roleOf(raft: RaftState): string {
  const { configuration } = committedConfiguration(raft);
  if (configuration.learners.some((learner) => learner.id === raft.self)) return "learner";
  if (!isVoter(configuration, raft.self) && raft.role === "Follower") return "unknown";
  return { Leader: "leader", Follower: "follower", Candidate: "candidate", PreCandidate: "pre-candidate" }[raft.role];
}

/**
 * Role of a member in the configuration. In a joint configuration it also says whether the member votes only before or
 * only after the change.
 */
function memberRole(configuration: Configuration, { id, standby }: Member): string {
  if (!isVoter(configuration, id)) return standby === true ? "standby" : "learner";
  if (!isJoint(configuration)) return "voter";
  if (!staysVoter(configuration, id)) return "voter-outgoing";
  return configuration.outgoing?.some((voter) => voter.id === id) === true ? "voter" : "voter-incoming";
}

/** Status of a Raft group. The members come only from the committed configuration (row M9). */
export function groupStatus(groupMember: GroupMember): Init<GroupStatus> {
  const { raft, state } = groupMember;
  const { configuration, index } = committedConfiguration(raft);
  const all = members(configuration);
  return {
    group: groupName(raft.group),
    id: raft.group === groupName(raft.group) ? "" : raft.group,
    tree: treeSizeOf(state),
    role: roleOf(raft),
    term: raft.currentTerm,
    leaderId: raft.leader ?? "",
    leaderAddress: all.find((member) => member.id === raft.leader)?.address ?? "",
    lastLogIndex: raft.log.lastIndex,
    firstLogIndex: raft.log.startIndex + 1,
    commitIndex: raft.commitIndex,
    appliedIndex: groupMember.appliedIndex,
    digest: digest(state),
    configurationIndex: index,
    joint: isJoint(configuration),
    lagMs: lagOf(groupMember),
    electionTimeoutMs: raft.options.electionTimeoutMs,
    preferredRegion: preferredRegionOf(state),
    members: all.map((member) => {
      const progress = raft.progress.get(member.id);
      const known =
        progress === undefined
          ? {}
          : {
              matchIndex: progress.matchIndex,
              heardMs: Math.round(raft.nowMs - progress.heardMs),
              roundTripMs: Math.round(progress.delayMs),
            };
      const { id, name, address, preferred = false } = member;
      return {
        id,
        name,
        address,
        role: memberRole(configuration, member),
        preferred,
        region: regionOf(state, id),
        dataAddress: state.dataAddresses.get(id)?.address,
        ...known,
      };
    }),
  };
}

/** Returns the size of the keys in these groups together, and the limit for each group. */
export function treeSizeOf(state: ReplicatedState, ...others: readonly ReplicatedState[]): TreeSize {
  const sum = (field: "size" | "bytes"): number => others.reduce((all, { kv }) => all + kv[field], state.kv[field]);
  return { keys: sum("size"), bytes: sum("bytes"), limitBytes: treeLimitOf(state) };
}

/** Why the last report about a VM may be outdated. */
export interface Silence {
  /** For how long the leader has not heard from the worker of a VM, if that is too long. */
  readonly silentMs?: number | undefined;
  /** That worker has the long lease of a restart. */
  readonly hasLongLease?: boolean | undefined;
  /** For how long this node has had no leader, if the lease of the worker may have ended since. */
  readonly leaderlessMs?: number | undefined;
}

/** States that last only while the worker is alive. */
const liveStates: ReadonlySet<string> = new Set(["starting", "running", "paused"]);

/** What is known about the process of a VM beyond its record. */
type Process = Pick<VmHere, "isGone" | "poolWait" | "accessProblem"> & GuestFacts & Silence;

/** The state that users see. */
interface ShownState {
  readonly observed: string;
  /** Why the VM does not run. */
  readonly obstacle: Text | undefined;
  readonly doubt: Doubt | undefined;
  /** The last report of the worker may be wrong by now. */
  readonly isOutdated: boolean;
  readonly poolLack: string | null;
}

function shownState(state: ReplicatedState, vm: VmRecord, ownerName: string, here: Process): ShownState {
  // What the leader knows about a guest may be a second older than the record.
  const blocked = liveStates.has(vm.observed) ? here.blocked : undefined;
  const wait = volumeWait(state, vm) ?? workerWait(state, vm);
  const unseen = unseenText(state, vm);
  const poolLack = poolWait(state, vm) ?? here.poolWait ?? null;
  const awaitsPool = poolLack !== null && vm.observedGeneration !== vm.generation && vm.desired === "running";
  const reported = unseen !== null ? "unreachable" : awaitsPool ? "waiting" : observedState(vm, wait, blocked);
  const doubt = doubtAbout(reported, ownerName, here);
  const obstacle = unseen ?? (wait === null ? (doubt?.reason ?? poolLack ?? blocked) : waitText(state, vm, wait));
  return {
    observed: doubt?.observed ?? reported,
    obstacle: obstacle ?? vm.waiting?.reason,
    doubt,
    isOutdated: doubt !== undefined || unseen !== null || wait !== null,
    poolLack,
  };
}

/** Says how a VM is. It is well if the list is empty. */
export function findingsOfVm(state: ReplicatedState, vm: VmRecord, ownerName: string, here: Process) {
  return findingsIn(state, vm, shownState(state, vm, ownerName, here), here, replicaView(state, vm));
}

function findingsIn(
  state: ReplicatedState,
  vm: VmRecord,
  { observed, obstacle, poolLack }: ShownState,
  { diskStall, lateBoot, cutOff, firewallProblem, accessProblem, reachedNodes, wrongClock }: Process,
  secondCopy: VmFacts["secondCopy"],
): readonly Finding[] {
  if (kindOf(vm.spec.name) === "task") return [];
  const level = levelOf(state);
  return findingsBy(vmTroubleTable, {
    observed,
    desired: vm.desired,
    failure: standardText(vm.failure ?? "", level),
    failurePhrase: phraseField(vm.failure),
    health: healthOf(vm),
    healthDetail: vm.health?.detail,
    diskStall,
    lateBoot: lateBoot !== undefined && outlivesBootDeadline(state, vm.spec) ? lateBoot : undefined,
    cutOff,
    firewallProblem,
    reachedNodes,
    wrongClock,
    notInForce: vm.unconfirmed && verdictOn(vm.spec.name, notInForceIn(vm, accessProblem)).trouble,
    poolProblem: poolLack ?? undefined,
    hasData: mayHaveData(vm),
    secondCopy,
    unwantedPin: unwantedPin(state, vm),
    damages: vm.damages && damageViews(state, vm),
    backupProblem: backupProblemOf(state, vm),
    ...(obstacle !== undefined && worded("waiting", obstacle, level)),
  });
}

export function notInForceIn(vm: VmRecord, accessProblem?: string): readonly NotInForce[] {
  return notInForceOf(vm, !hasNoProcess(vm), accessProblem);
}

function backupProblemOf({ schedules, backups }: ReplicatedState, { uuid }: VmRecord): VmFacts["backupProblem"] {
  const problems = schedules.keys().flatMap((schedule) => backups.peek(backupKey(schedule, uuid))?.problem ?? []);
  return problems[0]?.kind;
}

/** `here`: what the worker of the VM has said, if it was asked. `isTyped`: see `VmListRequest.typed`. */
export function vmView(
  state: ReplicatedState,
  record: VmRecord,
  ownerName: string,
  here: Pick<
    VmHere,
    | "pid"
    | "isolated"
    | "bridgeWarnings"
    | "firewall"
    | "qemuWarnings"
    | "diskWaitsFor"
    | "unconfined"
    | "guest"
    | "scrub"
    | "storageFailure"
    | "leaseLoss"
  > &
    Process,
  isTyped = true,
): Init<VmView> {
  const { pid, isolated, unconfined } = here;
  const level = levelOf(state);
  const vm = vmInWords(record, level);
  const { spec, uuid, owner, desired, generation, failure, exit, placement, changedIndex } = vm;
  const { name, driver, cpus, memoryMib } = spec;
  const image = spec.boot === undefined ? spec.image : "";
  const shown = shownState(state, record, ownerName, here);
  const secondCopy = replicaView(state, record);
  const details: ViewDetails = Object.assign(
    detailsOf(vm, shown.obstacle, level),
    shown.isOutdated ? doubtedDetails(vm, shown.doubt) : {},
    { isolated, unconfined, secondCopy, guest: here.guest, scrub: here.scrub, diskWaitsFor: here.diskWaitsFor },
    here.leaseLoss ?? {},
    here.diskStall === undefined ? {} : { diskStall: here.diskStall },
    here.bridgeWarnings === undefined ? {} : { bridgeWarnings: here.bridgeWarnings },
    here.firewall === undefined ? {} : { firewall: here.firewall.networks },
    here.qemuWarnings?.length ? { qemuWarnings: here.qemuWarnings } : {},
    record.damages === undefined ? {} : { damages: damageViews(state, record) },
    vm.storedIn === undefined ? {} : { storedIn: vm.storedIn.pool, storageFailure: here.storageFailure },
    isOnCephPool(state, vm) ? { sharedPool: presentPoolOf(vm) } : {},
    moveDetails(state, vm),
  );
  // If an object began with a spread and got more fields, V8 would leave 7 kB of old garbage for each VM of a list.
  return {
    name: shortName(name),
    driver,
    cpus,
    memoryMib,
    diskMib: usedMib(spec),
    image,
    uuid,
    ownerId: owner,
    ownerName,
    desired,
    observed: shown.observed,
    notInForce: notInForceIn(record, here.accessProblem),
    troubles: troublesFrom(vmTroubleTable, findingsIn(state, record, shown, here, secondCopy)),
    generation,
    failure: textOf(failure ?? "", level),
    failurePhrase: phraseField(record.failure),
    exit: exit === null ? "" : JSON.stringify(exit),
    placement: JSON.stringify(placement),
    pid,
    changedIndex,
    movingTo: vm.migration?.live === true ? (vm.migration.to ?? "") : "",
    details: JSON.stringify(details),
    ...(isTyped ? typedFields(vm, details) : {}),
  };
}

interface Doubt {
  readonly observed: "waiting" | "unknown" | "frozen";
  readonly reason: Text;
}

/** Returns what to show in place of a report that the VM has a process; undefined if the report can be trusted. */
function doubtAbout(
  reported: string,
  worker: string,
  { isGone, isFrozen, silentMs, hasLongLease, leaderlessMs }: Pick<VmHere, "isGone" | "isFrozen"> & Silence,
): Doubt | undefined {
  if (!liveStates.has(reported)) return undefined;
  if (isFrozen === true)
    return {
      observed: "frozen",
      reason: `worker ${worker} has lost its lease; it continues if that comes back in time`,
    };
  if (isGone === true) {
    const reason = phrase("waits-for", `a leader: its process has ended, and worker ${worker} has no lease`);
    return { observed: "waiting", reason };
  }
  const unknown = (why: string, ms: number): Doubt => {
    return { observed: "unknown", reason: `${why} for ${Math.round(ms / 1000)} s; its last report was: ${reported}` };
  };
  const delay = hasLongLease === true ? ", whose long lease for a restart delays a failover," : "";
  if (silentMs !== undefined) return unknown(`worker ${worker}${delay} has not answered`, silentMs);
  return leaderlessMs === undefined ? undefined : unknown("this node has had no leader", leaderlessMs);
}

/** Replaces the details that come from the same outdated report as the observed state. */
function doubtedDetails({ spec }: VmRecord, doubt: Doubt | undefined): ViewDetails {
  const kind = kindOf(spec.name);
  return {
    ...(spec.health === undefined ? {} : { health: "unknown", healthDetail: undefined }),
    // Clients show no other state of a task.
    ...(kind === "task" && doubt !== undefined ? { state: "unknown" } : {}),
    ...(kind === "service" && doubt?.observed === "waiting" ? { state: "stopped" } : {}),
  };
}

function moveDetails(state: ReplicatedState, { migration }: VmRecord): ViewDetails {
  if (migration === undefined) return {};
  const node = migration.disk?.to ?? migration.to;
  const to = node === null ? null : (state.workers.get(node)?.name ?? node);
  return { moving: true, move: { to, live: migration.live === true } };
}

/** Returns the state of a VM as users see it, without what only its worker knows. */
export function stateInWords(state: ReplicatedState, vm: VmRecord): string {
  if (unseenText(state, vm) !== null) return "unreachable";
  return observedState(vm, volumeWait(state, vm) ?? workerWait(state, vm), undefined);
}

/** Returns why the state of a pinned VM is unknown, or null. A VM whose end was reported keeps its state. */
function unseenText(state: ReplicatedState, vm: VmRecord): string | null {
  if (!mayRunUnseen(state, vm) || hasNoProcess(vm)) return null;
  const worker = state.workers.get(vm.owner)?.name ?? vm.owner;
  return `worker ${worker} does not answer and may still run it; its last report was: ${vm.observed}`;
}

function observedState(vm: VmRecord, wait: string | null, blocked: string | undefined): string {
  if (wait !== null) return "waiting";
  if (vm.observedGeneration !== vm.generation) return settling(vm);
  return blocked === undefined ? vm.observed : "paused";
}

function detailsOf(vm: VmRecord, waiting: Text | undefined, level: number): ViewDetails {
  const { spec, attempts, graceMs, freshFrom, createdIndex, observedGeneration } = vm;
  const { health: healthCheck, timeoutMs, boot } = spec;
  const healthFields =
    healthCheck === undefined
      ? {}
      : {
          healthCheck,
          health: healthOf(vm),
          healthDetail: healthOf(vm) === "unhealthy" ? vm.health?.detail : undefined,
        };
  const addresses = shownAddresses(vm);
  return {
    state: stateOf(vm),
    ...settingDetails(vm),
    timeoutMs,
    output: vm.output,
    addresses: addresses.length === 0 ? undefined : addresses,
    ...healthFields,
    ...(waiting !== undefined && worded("waiting", waiting, level)),
    boot,
    rollbacks: vm.rollbacks,
    attempts,
    graceMs,
    killed: vm.killed,
    startsWithCluster: vm.startsWithCluster,
    freshFrom,
    createdIndex,
    observedGeneration,
  };
}

/** State of a service or a task; undefined for a VM. */
function stateOf(vm: VmRecord): string | undefined {
  const kind = kindOf(vm.spec.name);
  if (kind === "vm") return undefined;
  return kind === "service" ? serviceState(vm) : taskState(vm);
}

/** Observed state to show while the worker has not reported on the latest generation. */
function settling(vm: VmRecord): string {
  if (vm.waiting !== undefined) return "waiting";
  if (vm.desired === "deleted") return "deleting";
  if (vm.desired === "stopped") return "stopping";
  if (vm.desired === "paused") return "pausing";
  return "pending";
}

/** A worker may offer less than its VMs use, and the fields of the message cannot be negative. */
export function workerView({ worker, usage }: Worker): Init<WorkerView> {
  return {
    nodeId: worker.node,
    name: worker.name,
    admin: worker.admin,
    cpus: worker.cpus,
    memoryMib: worker.memoryMib,
    diskMib: worker.diskMib,
    freeCpus: Math.max(0, worker.cpus - usage.cpus),
    freeMemoryMib: Math.max(0, worker.memoryMib - usage.memoryMib),
    freeDiskMib: Math.max(0, worker.diskMib - usage.diskMib - snapshotMibIn(worker, defaultPool)),
    snapshotCount: worker.snapshots?.count ?? 0,
    snapshotMib: worker.snapshots?.usedMib ?? 0,
    drivers: [...worker.drivers],
    vms: usage.vms,
    labels: [...(worker.labels ?? [])],
    bridges: [...(worker.bridges ?? [])],
    ...(worker.qemu === undefined ? {} : { qemu: qemuView(worker.qemu) }),
  };
}

function qemuView(qemu: WorkerQemu): Init<QemuView> {
  const { version, accelerator, machines, processor, models, deprecatedMachines = [], lacksForReplicas = [] } = qemu;
  const firewallProblem = qemu.firewall?.problem;
  return { version, accelerator, processor, machines, models, deprecatedMachines, lacksForReplicas, firewallProblem };
}

export function reservationView(reservation: ReservationRecord, nodeName: string): Init<ReservationView> {
  const { vm, uuid, node: nodeId, to, generation, state, cpus, memoryMib, sinceIndex, deadlineMs, ttlMs } = reservation;
  return {
    vm,
    uuid,
    nodeId,
    nodeName,
    toId: to ?? "",
    generation,
    state,
    cpus,
    memoryMib,
    sinceIndex,
    deadlineMs: deadlineMs ?? 0,
    ttlMs: ttlMs ?? 0,
  };
}

/** Returns the names of workers by node id. */
export function workerNames(state: ReplicatedState): ReadonlyMap<string, string> {
  return new Map(listWorkers(state).map(({ worker }) => [worker.node, worker.name]));
}

function waitText(state: ReplicatedState, vm: VmRecord, wait: string): Text {
  const outage = cephPoolOutage(state, vm);
  return phrase("waits-for", outage === null ? wait : `${wait}; ${outage}`);
}
