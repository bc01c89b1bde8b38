/**
 * All metrics of blixard. The code that counts, the help texts, the documentation, the alerts and the dashboard come
 * from this table.
 */

import { nodeTroubleTable } from "../../core/state-machine/model/troubles/node-troubles.ts";
import { vmTroubleTable } from "../../core/state-machine/model/troubles/vm-troubles.ts";
import { usageTable } from "./usage-table.ts";

export interface MetricRow {
  readonly type: "counter" | "gauge" | "histogram";
  /**
   * The nodes that report it. `node`: every node, about itself. `leader`: only the leader. `cluster`: every node, from
   * the replicated state, so the values are equal. `check`: nodes and programs that check traces.
   */
  readonly from: "node" | "leader" | "cluster" | "check";
  /** The labels, each with the largest number of its values. */
  readonly labels: Readonly<Record<string, number>>;
  /** Upper bounds of the buckets of a histogram. */
  readonly buckets?: readonly number[];
  readonly help: string;
}

/** Upper bounds in seconds. */
const writes = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.1, 0.5, 2.5] as const;
const calls = [0.001, 0.005, 0.025, 0.1, 0.5, 5] as const;
const starts = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300] as const;
const failovers = [10, 20, 30, 35, 40, 50, 60, 90, 120, 300, 900] as const;
const delays = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1] as const;

/** Without shards, a node has one group. Each of its shards adds the series with this label once more. */
const groups = 1;
/** Of larger clusters, only the members and workers with the largest values are reported. */
export const peers = 100;
const methods = 110;
const streams = 26;

export const sections = {
  consensus: {
    blixard_raft_has_leader: {
      type: "gauge",
      from: "node",
      labels: { group: groups },
      help: "1 if the node knows a leader, otherwise 0.",
    },
    blixard_raft_is_leader: {
      type: "gauge",
      from: "node",
      labels: { group: groups },
      help: "1 if the node is the leader, otherwise 0.",
    },
    blixard_raft_term: {
      type: "gauge",
      from: "node",
      labels: { group: groups },
      help: "Current term.",
    },
    blixard_raft_applied_index: {
      type: "gauge",
      from: "node",
      labels: { group: groups },
      help: "Index of the last entry that the node has applied.",
    },
    blixard_raft_lag_seconds: {
      type: "gauge",
      from: "node",
      labels: { group: groups },
      help: "Time since the latest message of the leader whose commit index the node has applied.",
    },
    blixard_keys_bytes: {
      type: "gauge",
      from: "node",
      labels: { group: groups },
      help: "Size of the keys and values, as `kv limit` counts it.",
    },
    blixard_keys_limit_bytes: {
      type: "gauge",
      from: "node",
      labels: { group: groups },
      help: "Limit of this size; 0 if there is none.",
    },
    blixard_raft_proposals_total: {
      type: "counter",
      from: "leader",
      labels: { group: groups, result: 4 },
      help: "Proposals by result: committed, refused, lost (replaced by another leader), timed-out.",
    },
    blixard_raft_commit_duration_seconds: {
      type: "histogram",
      from: "leader",
      labels: { group: groups },
      buckets: writes,
      help: "Time from a proposal until it is committed and applied.",
    },
    blixard_raft_elections_total: {
      type: "counter",
      from: "node",
      labels: { group: groups, result: 3 },
      help: "Elections in which the node was a candidate: won, lost, pre-vote-lost.",
    },
    blixard_raft_leader_changes_total: {
      type: "counter",
      from: "node",
      labels: { group: groups },
      help: "Changes of the leader that the node has seen.",
    },
    blixard_raft_replication_lag_entries: {
      type: "gauge",
      from: "leader",
      labels: { group: groups, peer: peers },
      help: "Entries that a member lacks. Only the 100 members that lack most.",
    },
    blixard_raft_replication_lag_seconds: {
      type: "gauge",
      from: "leader",
      labels: { group: groups, peer: peers },
      help: "Time since the leader last heard a member. Of the same members.",
    },
    blixard_raft_spare_voters: {
      type: "gauge",
      from: "leader",
      labels: { group: groups },
      help: "Voters that may still fail before the quorum is lost. Only with three voters or more.",
    },
  },
  cluster: {
    blixard_cluster_members: {
      type: "gauge",
      from: "cluster",
      labels: { group: groups, role: 3 },
      help: "Members by role: voter, learner, standby.",
    },
    blixard_cluster_member_changes_total: {
      type: "counter",
      from: "node",
      labels: { change: 3 },
      help: "Changes of members that the node has seen: added, promoted, removed.",
    },
    blixard_cluster_shards: {
      type: "gauge",
      from: "cluster",
      labels: { state: 4 },
      help: "Shards by state: wanted (not planned yet), founding, open, recovering. Only in a cluster with shards.",
    },
    blixard_cluster_shard_open: {
      type: "gauge",
      from: "cluster",
      labels: { group: 16 },
      help: "For each shard: 1 if it is open, 0 while it is being founded or recovered.",
    },
    blixard_cluster_pending_batches: {
      type: "gauge",
      from: "cluster",
      labels: {},
      help: "Batches over several shards that have not ended. Only in a cluster with shards.",
    },
    blixard_cluster_level: {
      type: "gauge",
      from: "cluster",
      labels: {},
      help: "Level of the cluster.",
    },
    blixard_program_level: {
      type: "gauge",
      from: "node",
      labels: {},
      help: "Newest level that the program of the node supports.",
    },
    blixard_build_info: {
      type: "gauge",
      from: "node",
      labels: { node: 1, version: 1, commit: 1 },
      help: "Name, version and commit of the node. The value is 1.",
    },
    blixard_certificate_expiry_timestamp_seconds: {
      type: "gauge",
      from: "node",
      labels: { kind: 2 },
      help: "When a certificate expires: that of the node, and the first of the authorities.",
    },
  },
  "VMs and workers": {
    blixard_cluster_vms: {
      type: "gauge",
      from: "cluster",
      labels: { kind: 3, state: 11 },
      help: "VMs, services and tasks by their state in the log. `blixard_vm_troubles` says whether they are well.",
    },
    blixard_vm_troubles: {
      type: "gauge",
      from: "leader",
      labels: { trouble: Object.keys(vmTroubleTable).length },
      help: "VMs and services that have this kind of trouble, as `vm list` shows it.",
    },
    blixard_vms_frozen: {
      type: "gauge",
      from: "node",
      labels: {},
      help: "VMs that are frozen on this worker, because its lease has ended. It needs no leader.",
    },
    blixard_cluster_vm_wait_seconds: {
      type: "gauge",
      from: "cluster",
      labels: { kind: 2 },
      help: "Longest time for which a VM or service that should run does not run.",
    },
    blixard_vm_starts_total: {
      type: "counter",
      from: "node",
      labels: { driver: 3, result: 2 },
      help: "Starts of VMs, services and tasks on this worker, by result: running, failed.",
    },
    blixard_vm_start_duration_seconds: {
      type: "histogram",
      from: "node",
      labels: { driver: 3 },
      buckets: starts,
      help: "Time from the begin of a start on this worker until the guest is up.",
    },
    blixard_vm_restarts_total: {
      type: "counter",
      from: "node",
      labels: { reason: 2 },
      help: "Restarts by the restart policy, because the workload ended or because it was unhealthy.",
    },
    blixard_vm_failover_duration_seconds: {
      type: "histogram",
      from: "leader",
      labels: {},
      buckets: failovers,
      help: "Time from the last sign of a failed worker until a VM runs on another one.",
    },
    blixard_workers: {
      type: "gauge",
      from: "leader",
      labels: { health: 3, admin: 3 },
      help: "Workers by health and by administrative state.",
    },
    blixard_node_troubles: {
      type: "gauge",
      from: "leader",
      labels: { trouble: Object.keys(nodeTroubleTable).length },
      help: "Members that have this kind of trouble, as `worker list` shows it.",
    },
    blixard_clock_offset_seconds: {
      type: "gauge",
      from: "node",
      labels: {},
      help: "How far the wall clock of the node is ahead of those of the other members; negative if it is behind.",
    },
    blixard_worker_silent_seconds: {
      type: "gauge",
      from: "leader",
      labels: { worker: peers },
      help: "Time since a worker last renewed its lease. Only the 100 workers that are silent for longest.",
    },
    blixard_cluster_memory_bytes: {
      type: "gauge",
      from: "cluster",
      labels: { state: 2 },
      help: "Memory of all workers: existing, reserved.",
    },
    blixard_cluster_cpus: {
      type: "gauge",
      from: "cluster",
      labels: { state: 2 },
      help: "Processors of all workers: existing, reserved.",
    },
    blixard_cluster_spare_memory_bytes: {
      type: "gauge",
      from: "cluster",
      labels: {},
      help: "Memory of all workers but the largest, minus the reserved memory. This sum does not say whether each VM would fit on a worker. Only with two workers or more.",
    },
    blixard_cluster_failover_blocked: {
      type: "gauge",
      from: "leader",
      labels: {},
      help: "1 if the failure of some worker would leave VMs down that are meant to fail over. Computed at most once a minute. Only with two workers or more, and not during a drain, a round of maintenance or a shutdown.",
    },
    blixard_cluster_volume_copies: {
      type: "gauge",
      from: "cluster",
      labels: { state: 8 },
      help: "Copies of disks besides the disk of the VM: copying, complete, failed (of a move), kept (from before a move), only (with data that the VM lacks); empty, behind, in-sync (replicas).",
    },
    blixard_cluster_backups: {
      type: "gauge",
      from: "cluster",
      labels: { state: 4 },
      help: "Scheduled backups, one for each schedule and VM, by their latest run: good, pending, failed, missing.",
    },
    blixard_cluster_oldest_backup_timestamp_seconds: {
      type: "gauge",
      from: "cluster",
      labels: {},
      help: "The oldest among the last good backups of all VMs with a schedule, in seconds since 1970.",
    },
    blixard_cluster_vms_without_copy: {
      type: "gauge",
      from: "cluster",
      labels: {},
      help: "VMs with the trouble no-replica: they should have a replica of their disk, and have none that could take over.",
    },
  },
  disk: {
    blixard_log_write_duration_seconds: {
      type: "histogram",
      from: "node",
      labels: {},
      buckets: writes,
      help: "Time to write and sync a record of the log.",
    },
    blixard_log_bytes: {
      type: "gauge",
      from: "node",
      labels: {},
      help: "Size of the log.",
    },
    blixard_database_bytes: {
      type: "gauge",
      from: "node",
      labels: {},
      help: "Size of the database with the replicated state.",
    },
    blixard_trace_bytes: {
      type: "gauge",
      from: "node",
      labels: {},
      help: "Size of all trace files.",
    },
    blixard_disk_free_bytes: {
      type: "gauge",
      from: "node",
      labels: {},
      help: "Free space on the file system of the data directory.",
    },
    blixard_disk_size_bytes: {
      type: "gauge",
      from: "node",
      labels: {},
      help: "Size of this file system.",
    },
  },
  requests: {
    blixard_rpc_duration_seconds: {
      type: "histogram",
      from: "node",
      labels: { method: methods },
      buckets: calls,
      help: "Duration of calls. Streams have none, because their end means nothing. Calls of the web console and its API tokens share the method `console`; those for graphs `usage`; other rare calls, such as those about rounds of maintenance, `maintenance`.",
    },
    blixard_rpc_total: {
      type: "counter",
      from: "node",
      labels: { method: methods, result: 4 },
      help: "Calls by result: ok, refused (the request was wrong), unavailable (no leader, no quorum, too late), failed.",
    },
    blixard_rpc_streams: {
      type: "gauge",
      from: "node",
      labels: { method: streams },
      help: "Open streams, such as watches and sessions.",
    },
    blixard_connections: {
      type: "gauge",
      from: "node",
      labels: { kind: 6 },
      help: "Open connections by client: local, node, user, web (the console), stranger, former (a removed node).",
    },
    blixard_handshakes_total: {
      type: "counter",
      from: "node",
      labels: { result: 2 },
      help: "TLS handshakes: completed, failed.",
    },
  },
  "check of traces": {
    blixard_verify_state: {
      type: "gauge",
      from: "check",
      labels: { state: 4 },
      help: "1 for the present state of the check: starting, following, violation, failed.",
    },
    blixard_verify_behind_seconds: {
      type: "gauge",
      from: "check",
      labels: {},
      help: "How far the check is behind the cluster.",
    },
    blixard_verify_lines_total: {
      type: "counter",
      from: "check",
      labels: {},
      help: "Lines of traces that were checked.",
    },
    blixard_verify_unchecked_members: {
      type: "gauge",
      from: "check",
      labels: { reason: 2 },
      help: "Members whose last lines are not checked, by reason: failed (the verdict is provisional), acknowledged (after a violation).",
    },
    blixard_verify_skipped_lines: {
      type: "gauge",
      from: "check",
      labels: {},
      help: "Lines that were not checked, because they follow an acknowledged violation.",
    },
  },
  "usage, with --usage-metrics": usageTable,
  process: {
    blixard_event_loop_late_seconds: {
      type: "histogram",
      from: "node",
      labels: {},
      buckets: delays,
      help: "Delay of timers. One thread does most work, so other values rise with this one.",
    },
    process_cpu_seconds_total: {
      type: "counter",
      from: "node",
      labels: {},
      help: "Processor time of the daemon.",
    },
    process_resident_memory_bytes: {
      type: "gauge",
      from: "node",
      labels: {},
      help: "Memory of the daemon.",
    },
    process_start_time_seconds: {
      type: "gauge",
      from: "node",
      labels: {},
      help: "Start of the daemon, in seconds since 1970.",
    },
    process_open_fds: {
      type: "gauge",
      from: "node",
      labels: {},
      help: "Open files of the daemon.",
    },
    process_max_fds: {
      type: "gauge",
      from: "node",
      labels: {},
      help: "Files that the daemon may open.",
    },
  },
} as const satisfies Readonly<Record<string, Readonly<Record<string, MetricRow>>>>;

/** The metrics that every daemon has. */
export const table = {
  ...sections["consensus"],
  ...sections["cluster"],
  ...sections["VMs and workers"],
  ...sections["disk"],
  ...sections["requests"],
  ...sections["check of traces"],
  ...sections["process"],
};

export const allMetrics = { ...table, ...usageTable };
type Rows = typeof allMetrics;

export type MetricName = keyof Rows;
type OfType<Type> = { [Name in MetricName]: Rows[Name]["type"] extends Type ? Name : never }[MetricName];
export type CounterName = OfType<"counter">;
export type HistogramName = OfType<"histogram">;
/** Values that are read when the metrics are requested. */
export type ReadName = OfType<"counter" | "gauge">;
export type LabelsOf<Name extends MetricName> = {
  readonly [Label in keyof Rows[Name]["labels"]]: string;
};
