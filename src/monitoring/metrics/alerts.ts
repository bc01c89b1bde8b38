/**
 * The alerts. Each says what is wrong and what to do next, and none fires during an upgrade, an election, a drain, or
 * when a client disconnects. There is none for failed calls: the end of a watch is not a failure.
 */

import { nodeTroubleTable } from "../../core/state-machine/model/troubles/node-troubles.ts";
import { notRunningAlert, vmTroubleTable } from "../../core/state-machine/model/troubles/vm-troubles.ts";
import type { MetricName } from "./table.ts";

export interface Alert {
  readonly name: string;
  readonly severity: "critical" | "warning";
  readonly expression: string;
  /** How long the condition must last. Default: it fires at once. */
  readonly for?: string;
  readonly summary: string;
  readonly next: string;
}

/** Merges the equal values of all nodes. Only `instance` is dropped, because `job` identifies the cluster. */
const ofCluster = (name: MetricName, selector = ""): string => `max without (instance) (${name}${selector})`;

/** Selects the troubles whose rows name no other alert. */
function withGeneralAlert(table: Readonly<Record<string, { readonly alert?: string }>>): string {
  const kinds = Object.keys(table).filter((kind) => table[kind]?.alert !== undefined);
  return `{trouble!~"${kinds.join("|")}"}`;
}

const ofMeta = '{group!~"shard-.*"}';
const ofShards = '{group=~"shard-.*"}';

export const alerts: readonly Alert[] = [
  {
    name: "BlixardNoLeader",
    severity: "critical",
    expression: `${ofCluster("blixard_raft_has_leader", ofMeta)} == 0`,
    for: "30s",
    summary: "The cluster has no leader, so it accepts no changes and no VM is started elsewhere.",
    next: "Run `blixard cluster health`, and start the members that are off. If most of them are lost, see `blixard cluster recover`.",
  },
  {
    name: "BlixardQuorumAtRisk",
    severity: "critical",
    expression: `${ofCluster("blixard_raft_spare_voters", ofMeta)} < 1`,
    for: "5m",
    summary: "If one more voter fails, the cluster accepts no changes.",
    next: "Run `blixard cluster health`, and repair or replace the members that are off.",
  },
  {
    name: "BlixardShardNoLeader",
    severity: "critical",
    // All nodes report which shards exist, so it also fires if no member of the shard is left to report.
    expression: `${ofCluster("blixard_cluster_shard_open")} unless ${ofCluster("blixard_raft_has_leader")} == 1`,
    for: "30s",
    summary: "{{ $labels.group }} has no leader, so its keys cannot be written.",
    next: "Run `blixard cluster health`: it names the voters to start, and says what to do if most of them are lost.",
  },
  {
    name: "BlixardShardQuorumAtRisk",
    severity: "critical",
    expression: `${ofCluster("blixard_raft_spare_voters", ofShards)} < 1`,
    for: "10m",
    summary: "If one more voter of {{ $labels.group }} fails, its keys cannot be written.",
    next: "Run `blixard cluster health`, and repair the members that are off, or let another node join.",
  },
  {
    name: "BlixardMemberSilent",
    severity: "warning",
    expression: `${ofCluster("blixard_raft_replication_lag_seconds")} > 10`,
    for: "5m",
    summary: "The leader has not heard member {{ $labels.peer }} for {{ $value | humanizeDuration }}.",
    next: "Check its machine, its daemon and its network, or remove it with `blixard cluster remove`.",
  },
  {
    name: "BlixardSlowLogWrites",
    severity: "warning",
    expression: "histogram_quantile(0.99, rate(blixard_log_write_duration_seconds_bucket[5m])) > 0.1",
    for: "10m",
    summary: "One in a hundred writes of the log at {{ $labels.instance }} takes {{ $value | humanizeDuration }}.",
    next: "Find out what else uses this disk, or move the data directory to a faster one.",
  },
  {
    name: "BlixardReplicationLag",
    severity: "warning",
    expression:
      "max without (instance) (blixard_raft_replication_lag_entries > 10000 and deriv(blixard_raft_replication_lag_entries[5m]) > 0)",
    for: "5m",
    summary: "Member {{ $labels.peer }} lacks {{ $value }} entries, and falls further behind.",
    next: "Compare its disk and processor with those of the other members.",
  },
  {
    name: notRunningAlert,
    severity: "critical",
    expression: `${ofCluster("blixard_cluster_vm_wait_seconds")} > 300`,
    summary: "A {{ $labels.kind }} that should run has not run for {{ $value | humanizeDuration }}.",
    next: "Run `blixard vm list` or `blixard service list`; `blixard vm status` says why.",
  },
  {
    name: "BlixardVmTrouble",
    severity: "warning",
    expression: `${ofCluster("blixard_vm_troubles", withGeneralAlert(vmTroubleTable))} > 0`,
    for: "5m",
    summary: "{{ $value }} VMs or services have the trouble {{ $labels.trouble }}.",
    next: "Run `blixard cluster health`: it names them, and says why.",
  },
  {
    name: "BlixardNodeTrouble",
    severity: "warning",
    expression: `${ofCluster("blixard_node_troubles", withGeneralAlert(nodeTroubleTable))} > 0`,
    for: "5m",
    summary: "{{ $value }} members have the trouble {{ $labels.trouble }}.",
    next: "Run `blixard cluster health`: it names them, and says why.",
  },
  {
    name: "BlixardKeysNearLimit",
    severity: "warning",
    expression: `${ofCluster("blixard_keys_bytes")} / (${ofCluster("blixard_keys_limit_bytes")} > 0) > 0.8`,
    for: "5m",
    summary: "The keys take over 80 % of their limit. At the limit, writes that make them larger are refused.",
    next: "Find the program that writes them with `blixard kv watch /`, or raise the limit with `blixard kv limit`.",
  },
  {
    name: "BlixardCopyNotInSync",
    severity: "warning",
    expression: `${ofCluster("blixard_cluster_vms_without_copy")} > 0`,
    for: "15m",
    summary:
      "{{ $value }} VMs would not survive the loss of their machine: their replica is not in sync, or its worker could not start them.",
    next: "Run `blixard volume list`; `blixard vm status` says why.",
  },
  {
    name: "BlixardBackupFailed",
    severity: "warning",
    expression: `${ofCluster("blixard_cluster_backups", '{state=~"failed|missing"}')} > 0`,
    for: "15m",
    summary: "{{ $value }} scheduled backups are in the state {{ $labels.state }}.",
    next: "Run `blixard backup list`: it says why. Then `blixard backup run` tries again.",
  },
  {
    name: "BlixardNoSpareCapacity",
    severity: "warning",
    expression: `${ofCluster("blixard_cluster_failover_blocked")} > 0`,
    for: "10m",
    summary: "If a worker failed, the others could not take over all of its VMs.",
    next: "Add a worker, or stop what is not needed. `blixard cluster health` names the worker and the VMs.",
  },
  {
    name: "BlixardDiskFull",
    severity: "warning",
    expression:
      "predict_linear(blixard_disk_free_bytes[6h], 86400) < 0 and blixard_disk_free_bytes < 0.25 * blixard_disk_size_bytes",
    for: "30m",
    summary: "The disk of {{ $labels.instance }} will be full within a day.",
    next: "Find out what grows: `blixard_log_bytes`, `blixard_database_bytes`, `blixard_trace_bytes`, disks of VMs, or other programs.",
  },
  {
    name: "BlixardCertificateExpires",
    severity: "warning",
    expression: "blixard_certificate_expiry_timestamp_seconds - time() < 14 * 86400",
    summary:
      "The certificate of the {{ $labels.kind }} at {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.",
    next: "Nodes renew their certificates themselves: see the log of the daemon. `blixard cluster rotate-ca` replaces the authority.",
  },
  {
    name: "BlixardUpgradeUnfinished",
    severity: "warning",
    expression: `${ofCluster("blixard_program_level")} > ${ofCluster("blixard_cluster_level")}`,
    for: "7d",
    summary: "The upgrade of the cluster has not been finished for a week.",
    next: "Run `blixard cluster upgrade`: it names the next member to upgrade.",
  },
  {
    name: "BlixardTraceViolation",
    severity: "critical",
    expression: `${ofCluster("blixard_verify_state", '{state="violation"}')} == 1`,
    summary: "A trace violates the specification: the cluster may have lost data or run a VM twice.",
    next: "`blixard cluster verify` shows the violation and where its evidence is; please report it. With `--acknowledge` the check continues.",
  },
  {
    name: "BlixardTracesUnchecked",
    severity: "warning",
    expression: `${ofCluster("blixard_verify_behind_seconds")} > 600 or max without (instance, state) (blixard_verify_state{state="failed"}) == 1 or max without (instance, reason) (blixard_verify_unchecked_members) > 0`,
    for: "30m",
    summary: "The check of the traces has failed, is far behind or lacks a member, so a violation may not be noticed.",
    next: "Run `blixard cluster verify`: it says why, or for which member the check waits.",
  },
];
