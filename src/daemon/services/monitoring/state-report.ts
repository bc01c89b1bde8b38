/** Reports what is not counted: the present state of this node and of its cluster. */

import { statfsSync } from "node:fs";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import { groupName } from "../../../core/state-machine/model/kv/shard-layout.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { type WorkerView, listCopies, listVms, listWorkers } from "../../../core/state-machine/state/query.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { reportCheck } from "../../../monitoring/metrics/check-report.ts";
import { peers } from "../../../monitoring/metrics/table.ts";
import type { Report } from "../../../monitoring/metrics/registry.ts";
import { type Configuration, allVoters, isVoter, members } from "../../../core/raft/configuration.ts";
import { type RaftState, committedConfiguration } from "../../../core/raft/state.ts";
import type { GroupMember } from "../../../core/member/group-member.ts";
import type { Storage } from "../../../log-store/storage.ts";
import type { RunningServer } from "../../../transport/server.ts";
import type { NodeKeys } from "../../../transport/tls/node-keys.ts";
import { kindOf } from "../../../base/workload-name.ts";
import { isPlannedOutage } from "../../../core/worker/duties/failover-watch.ts";
import { build } from "../../host/build.ts";
import type { DaemonConfig } from "../../host/config.ts";
import { traceBytes } from "../../host/node-traces.ts";
import type { CheckDuty } from "../../traces/check-duty.ts";
import type { Groups } from "../../shards/groups.ts";
import { shardingOf } from "../kv/shard-service.ts";
import type { WaitingVms } from "../vms/waiting-vms.ts";
import { lacksReplica } from "../disks/replica-view.ts";
import { stateInWords, treeSizeOf } from "../views.ts";
import { lagOf } from "../../requests/freshness.ts";
import { methodLabel } from "../../metrics/method-label.ts";
import type { BlockedFailoverSurveys } from "../workers/blocked-failovers.ts";
import { reportTroubles } from "../../metrics/trouble-report.ts";
import { surveyTroubles } from "../troubles/cluster-troubles.ts";
import type { MemberReports } from "../../membership/member-reports.ts";

export interface ReportParts {
  readonly config: DaemonConfig;
  readonly groupMember: GroupMember;
  readonly shards: { readonly groups: Pick<Groups, "shards"> };
  readonly storage: Storage;
  readonly keys: Pick<NodeKeys, "own" | "authorities">;
  readonly checkDuty: Pick<CheckDuty, "status">;
  readonly server: Pick<RunningServer, "statistics">;
  /** Health of a worker, as the leader assesses it. */
  readonly health: (node: string) => { readonly health: string; readonly silentMs: number };
  readonly reports: MemberReports;
  readonly waiting: WaitingVms;
  readonly failovers: BlockedFailoverSurveys;
}

const mib = 2 ** 20;

export function reportState(parts: ReportParts, report: Report): void {
  const { config, groupMember, checkDuty } = parts;
  report("blixard_build_info", { node: config.name, version: build.version, commit: build.commit ?? "" }, 1);
  report("blixard_program_level", {}, config.newestLevel);
  reportDisk(parts, report);
  reportConnections(parts, report);
  if (checkDuty.status !== null) reportCheck(checkDuty.status, report);
  // A node that belongs to no cluster has no leader, and that is no failure.
  if (committedConfiguration(groupMember.raft).configuration.voters.length === 0) return;
  reportGroup(groupMember, report);
  // For a moment, a node may have a lost shard beside the recovered one.
  const shards = new Map(parts.shards.groups.shards.map(({ id, groupMember: own }) => [groupName(id), own]));
  for (const shard of shards.values()) reportGroup(shard, report);
  reportShards(groupMember.state, report);
  reportCluster(groupMember.state, parts.waiting, report);
  const { ownOffsetMs, frozenGuests } = parts.reports;
  report("blixard_vms_frozen", {}, frozenGuests);
  if (ownOffsetMs !== undefined) report("blixard_clock_offset_seconds", {}, ownOffsetMs / 1000);
  if (groupMember.raft.role !== "Leader") return;
  reportWorkers(parts, report);
  reportTroubles(surveyTroubles(parts), report);
  reportFailovers(groupMember.state, parts.failovers, report);
}

function reportGroup(groupMember: GroupMember, report: Report): void {
  const { raft, appliedIndex } = groupMember;
  const group = groupName(raft.group);
  const { configuration } = committedConfiguration(raft);
  report("blixard_raft_has_leader", { group }, raft.leader === null ? 0 : 1);
  report("blixard_raft_is_leader", { group }, raft.role === "Leader" ? 1 : 0);
  report("blixard_raft_term", { group }, raft.currentTerm);
  report("blixard_raft_applied_index", { group }, appliedIndex);
  const lagMs = lagOf(groupMember);
  const tree = treeSizeOf(groupMember.state);
  if (lagMs !== null) report("blixard_raft_lag_seconds", { group }, lagMs / 1000);
  report("blixard_keys_bytes", { group }, tree.bytes);
  report("blixard_keys_limit_bytes", { group }, tree.limitBytes);
  const roles = { voter: 0, learner: 0, standby: 0 };
  for (const member of members(configuration))
    roles[isVoter(configuration, member.id) ? "voter" : member.standby === true ? "standby" : "learner"] += 1;
  for (const [role, count] of Object.entries(roles)) report("blixard_cluster_members", { group, role }, count);
  if (raft.role !== "Leader") return;
  const names = new Map(members(configuration).map(({ id, name }) => [id, name]));
  const lags = [...raft.progress]
    .map(([id, { matchIndex, heardMs }]) => ({
      peer: names.get(id) ?? id,
      entries: Math.max(0, raft.log.lastIndex - matchIndex),
      seconds: Math.max(0, raft.nowMs - heardMs) / 1000,
    }))
    .toSorted((a, b) => b.entries - a.entries || b.seconds - a.seconds);
  for (const { peer, entries, seconds } of lags.slice(0, peers)) {
    report("blixard_raft_replication_lag_entries", { group, peer }, entries);
    report("blixard_raft_replication_lag_seconds", { group, peer }, seconds);
  }
  const spare = spareVoters(configuration, raft);
  if (spare !== null) report("blixard_raft_spare_voters", { group }, spare);
}

/**
 * Returns how many more voters may fail before the leader loses its quorum. Null if the cluster has fewer than three
 * voters, because then no voter is to spare even if all is well.
 */
export function spareVoters(
  configuration: Configuration,
  { self, nowMs, progress, options }: Pick<RaftState, "self" | "nowMs" | "progress" | "options">,
): number | null {
  if (allVoters(configuration).length < 3) return null;
  const isHeard = (id: string): boolean =>
    id === self || nowMs - (progress.get(id)?.heardMs ?? -Infinity) < 2 * options.electionTimeoutMs;
  const spareOf = (voters: Configuration["voters"]): number =>
    voters.filter(({ id }) => isHeard(id)).length - (Math.floor(voters.length / 2) + 1);
  return Math.min(spareOf(configuration.voters), spareOf(configuration.outgoing ?? configuration.voters));
}

function reportShards(meta: ReplicatedState, report: Report): void {
  const sharding = shardingOf(meta);
  if (sharding === null) return;
  const { count = 0, shards = [] } = sharding;
  report("blixard_cluster_shards", { state: "wanted" }, count - shards.length);
  for (const state of ["founding", "open", "recovering"])
    report("blixard_cluster_shards", { state }, shards.filter((shard) => shard.state === state).length);
  for (const { group = "", state } of shards) report("blixard_cluster_shard_open", { group }, Number(state === "open"));
  report("blixard_cluster_pending_batches", {}, meta.batches.size);
}

function reportCluster(replicated: ReplicatedState, waiting: WaitingVms, report: Report): void {
  report("blixard_cluster_level", {}, levelOf(replicated));
  const vms = listVms(replicated);
  const states = vms.map((vm) => ({ vm, kind: kindOf(vm.spec.name), state: stateInWords(replicated, vm) }));
  for (const { of, count } of countEqual(states, ({ kind, state }) => ({ kind, state })))
    report("blixard_cluster_vms", of, count);
  for (const [kind, seconds] of waiting.longest(states)) report("blixard_cluster_vm_wait_seconds", { kind }, seconds);
  for (const [state, count] of Object.entries(copyStates(replicated, vms)))
    report("blixard_cluster_volume_copies", { state }, count);
  report("blixard_cluster_vms_without_copy", {}, vms.filter((vm) => lacksReplica(replicated, vm)).length);
  reportBackups(replicated, report);
  reportCapacity(listWorkers(replicated), report);
}

function reportBackups({ backups }: ReplicatedState, report: Report): void {
  const counts = { good: 0, pending: 0, failed: 0, missing: 0 };
  let oldestMs = Infinity;
  for (const key of backups.keys()) {
    const { state, problem, good } = backups.peek(key) ?? {};
    counts[problem?.kind ?? (state === "done" ? "good" : "pending")] += 1;
    oldestMs = Math.min(oldestMs, good?.takenMs ?? Infinity);
  }
  for (const [state, count] of Object.entries(counts)) report("blixard_cluster_backups", { state }, count);
  if (oldestMs < Infinity) report("blixard_cluster_oldest_backup_timestamp_seconds", {}, oldestMs / 1000);
}

/** Counts the copies of volumes other than the primary ones. */
function copyStates(replicated: ReplicatedState, vms: readonly VmRecord[]): Readonly<Record<string, number>> {
  const states = { copying: 0, complete: 0, failed: 0, kept: 0, only: 0, empty: 0, behind: 0, "in-sync": 0 };
  for (const { isOnly, isSuccessor, state = "kept" } of listCopies(replicated))
    states[isOnly === true ? "only" : isSuccessor === true ? "copying" : state] += 1;
  for (const { migration } of vms) if (migration?.disk !== undefined) states[migration.disk.state] += 1;
  return states;
}

interface WorkerCapacity {
  readonly worker: Pick<WorkerView["worker"], "memoryMib" | "cpus">;
  readonly usage: Pick<WorkerView["usage"], "memoryMib" | "cpus">;
}

export function reportCapacity(workers: readonly WorkerCapacity[], report: Report): void {
  const sum = (valueOf: (view: WorkerCapacity) => number): number =>
    workers.reduce((total, view) => total + valueOf(view), 0);
  const memory = sum(({ worker }) => worker.memoryMib);
  const reserved = sum(({ usage }) => usage.memoryMib);
  report("blixard_cluster_memory_bytes", { state: "existing" }, memory * mib);
  report("blixard_cluster_memory_bytes", { state: "reserved" }, reserved * mib);
  report(
    "blixard_cluster_cpus",
    { state: "existing" },
    sum(({ worker }) => worker.cpus),
  );
  report(
    "blixard_cluster_cpus",
    { state: "reserved" },
    sum(({ usage }) => usage.cpus),
  );
  if (workers.length < 2) return;
  const largest = Math.max(...workers.map(({ worker }) => worker.memoryMib));
  report("blixard_cluster_spare_memory_bytes", {}, (memory - largest - reserved) * mib);
}

export function reportFailovers(state: ReplicatedState, surveys: BlockedFailoverSurveys, report: Report): void {
  const isDraining = listWorkers(state).some(({ worker }) => worker.admin === "draining");
  if (state.workers.size < 2 || isDraining || isPlannedOutage(state)) return;
  const { first, isPending } = surveys.latest(state);
  if (!isPending) report("blixard_cluster_failover_blocked", {}, Number(first.length > 0));
}

function reportWorkers({ groupMember, health }: ReportParts, report: Report): void {
  const workers = listWorkers(groupMember.state).map(({ worker: { node, name, admin } }) => ({
    name,
    admin,
    ...health(node),
  }));
  for (const { of, count } of countEqual(workers, ({ health, admin }) => ({ health, admin })))
    report("blixard_workers", of, count);
  const silent = workers.toSorted((a, b) => b.silentMs - a.silentMs).slice(0, peers);
  for (const { name, silentMs } of silent) report("blixard_worker_silent_seconds", { worker: name }, silentMs / 1000);
}

/** Counts the items with equal labels. */
function countEqual<Item, Labels extends object>(
  items: readonly Item[],
  labelsOf: (item: Item) => Labels,
): Iterable<{ readonly of: Labels; count: number }> {
  const counts = new Map<string, { readonly of: Labels; count: number }>();
  for (const item of items) {
    const of = labelsOf(item);
    const key = Object.values(of).join();
    const counted = counts.get(key);
    if (counted === undefined) counts.set(key, { of, count: 1 });
    else counted.count += 1;
  }
  return counts.values();
}

function reportDisk({ config, storage }: ReportParts, report: Report): void {
  const { databaseBytes, walBytes } = storage.status();
  report("blixard_log_bytes", {}, walBytes);
  report("blixard_database_bytes", {}, databaseBytes);
  report("blixard_trace_bytes", {}, traceBytes(config));
  const { bavail, blocks, bsize } = statfsSync(config.dataDir);
  report("blixard_disk_free_bytes", {}, bavail * bsize);
  report("blixard_disk_size_bytes", {}, blocks * bsize);
}

function reportConnections({ server, keys }: ReportParts, report: Report): void {
  const { connections, streams, handshakes } = server.statistics();
  for (const [kind, count] of connections) report("blixard_connections", { kind }, count);
  const byLabel = new Map<string, number>();
  for (const [name, count] of streams) byLabel.set(methodLabel(name), (byLabel.get(methodLabel(name)) ?? 0) + count);
  for (const [method, count] of byLabel) report("blixard_rpc_streams", { method }, count);
  report("blixard_handshakes_total", { result: "completed" }, handshakes.completed);
  report("blixard_handshakes_total", { result: "failed" }, handshakes.failed);
  const expiryOf = ({ validTo }: { readonly validTo: string }): number => Date.parse(validTo) / 1000;
  if (keys.own !== null)
    report("blixard_certificate_expiry_timestamp_seconds", { kind: "node" }, expiryOf(keys.own.certificate));
  if (keys.authorities.length > 0)
    report(
      "blixard_certificate_expiry_timestamp_seconds",
      { kind: "authority" },
      Math.min(...keys.authorities.map(expiryOf)),
    );
}
