/**
 * Prometheus evaluates the alerts (`promtool test rules`). Each fires for its cause, and all are silent when nothing is
 * wrong.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { stringify } from "yaml";
import { alerts } from "../../../../src/monitoring/metrics/alerts.ts";
import { dashboard } from "../../../../src/monitoring/metrics/dashboard.ts";
import { generatedDocuments } from "../../../../src/monitoring/metrics/documents.ts";
import { type MetricName, table } from "../../../../src/monitoring/metrics/table.ts";

const root = resolve(import.meta.dirname, "../../../..");
const rulesFile = join(root, "share/prometheus/blixard.rules.yml");
const skipped = spawnSync("promtool", ["--version"]).error === undefined ? "" : " (skipped: promtool is not installed)";

/** Values in the notation of promtool: `1x4` is five times 1, `1+2x4` grows. */
type Series = Readonly<Partial<Record<`${MetricName}${"" | "_bucket"}${string}`, string>>>;

interface Fired {
  readonly labels: Readonly<Record<string, string>>;
  /** Default: the text of the alert. */
  readonly summary?: string;
}

interface Case {
  /** Time between two values, and between two evaluations. Default: 15s. */
  readonly interval?: string;
  readonly series: Series;
  /** Alerts that fire at this time, such as `5m`, by name. All others are silent. */
  readonly at: string;
  readonly fired: Readonly<Record<string, Fired>>;
}

/** One case for each alert: its cause. */
const causes: Readonly<Record<string, Omit<Case, "fired"> & Fired>> = {
  BlixardNoLeader: {
    series: { 'blixard_raft_has_leader{instance="a"}': "1x4 0x20", 'blixard_raft_has_leader{instance="b"}': "0x30" },
    at: "3m",
    labels: {},
  },
  BlixardQuorumAtRisk: { series: { 'blixard_raft_spare_voters{instance="a"}': "1x4 0x60" }, at: "10m", labels: {} },
  // No member of shard-1 is left to report.
  BlixardShardNoLeader: {
    series: {
      'blixard_raft_has_leader{instance="a",group="meta"}': "1x30",
      'blixard_raft_has_leader{instance="a",group="shard-2"}': "1x30",
      'blixard_cluster_shard_open{instance="a",group="shard-1"}': "1x30",
      'blixard_cluster_shard_open{instance="a",group="shard-2"}': "1x30",
    },
    at: "3m",
    labels: { group: "shard-1" },
    summary: "shard-1 has no leader, so its keys cannot be written.",
  },
  BlixardShardQuorumAtRisk: {
    series: { 'blixard_raft_spare_voters{instance="a",group="shard-1"}': "1x4 0x60" },
    at: "12m",
    labels: { group: "shard-1" },
    summary: "If one more voter of shard-1 fails, its keys cannot be written.",
  },
  BlixardMemberSilent: {
    series: { 'blixard_raft_replication_lag_seconds{instance="a",peer="n3"}': "0+15x60" },
    at: "10m",
    labels: { peer: "n3" },
    summary: "The leader has not heard member n3 for 10m 0s.",
  },
  BlixardSlowLogWrites: {
    series: {
      'blixard_log_write_duration_seconds_bucket{instance="a",le="0.1"}': "0+95x90",
      'blixard_log_write_duration_seconds_bucket{instance="a",le="0.5"}': "0+100x90",
      'blixard_log_write_duration_seconds_bucket{instance="a",le="+Inf"}': "0+100x90",
    },
    at: "20m",
    labels: { instance: "a" },
    summary: "One in a hundred writes of the log at a takes 420ms.",
  },
  BlixardReplicationLag: {
    series: { 'blixard_raft_replication_lag_entries{instance="a",peer="n3"}': "0+1000x80" },
    at: "15m",
    labels: { peer: "n3" },
    summary: "Member n3 lacks 60000 entries, and falls further behind.",
  },
  BlixardVmNotRunning: {
    series: { 'blixard_cluster_vm_wait_seconds{instance="a",kind="vm"}': "0+15x40" },
    at: "6m",
    labels: { kind: "vm" },
    summary: "A vm that should run has not run for 6m 0s.",
  },
  BlixardVmTrouble: {
    series: {
      'blixard_vm_troubles{instance="a",trouble="disk-wait"}': "2x40",
      'blixard_vm_troubles{instance="a",trouble="unhealthy"}': "0x40",
      'blixard_vm_troubles{instance="a",trouble="no-replica"}': "1x40",
    },
    at: "6m",
    labels: { trouble: "disk-wait" },
    summary: "2 VMs or services have the trouble disk-wait.",
  },
  BlixardNodeTrouble: {
    series: {
      'blixard_node_troubles{instance="a",trouble="wrong-clock"}': "2x40",
      'blixard_node_troubles{instance="a",trouble="silent"}': "1x40",
    },
    at: "6m",
    labels: { trouble: "wrong-clock" },
    summary: "2 members have the trouble wrong-clock.",
  },
  BlixardKeysNearLimit: {
    series: { 'blixard_keys_bytes{instance="a"}': "81x80", 'blixard_keys_limit_bytes{instance="a"}': "100x80" },
    at: "6m",
    labels: {},
    summary: "The keys take over 80 % of their limit. At the limit, writes that make them larger are refused.",
  },
  BlixardCopyNotInSync: {
    series: { 'blixard_cluster_vms_without_copy{instance="a"}': "2x80" },
    at: "16m",
    labels: {},
    summary:
      "2 VMs would not survive the loss of their machine: their replica is not in sync, or its worker could not start them.",
  },
  BlixardBackupFailed: {
    series: {
      'blixard_cluster_backups{instance="a",state="missing"}': "2x80",
      'blixard_cluster_backups{instance="a",state="good"}': "5x80",
    },
    at: "16m",
    labels: { state: "missing" },
    summary: "2 scheduled backups are in the state missing.",
  },
  BlixardNoSpareCapacity: {
    series: { 'blixard_cluster_failover_blocked{instance="a"}': "1x60" },
    at: "12m",
    labels: {},
  },
  BlixardDiskFull: {
    interval: "5m",
    series: {
      'blixard_disk_free_bytes{instance="a"}': "20000000-80000x96",
      'blixard_disk_size_bytes{instance="a"}': "100000000x96",
    },
    at: "7h",
    labels: { instance: "a" },
    summary: "The disk of a will be full within a day.",
  },
  BlixardCertificateExpires: {
    series: { 'blixard_certificate_expiry_timestamp_seconds{instance="a",kind="node"}': "864000x8" },
    at: "0m",
    labels: { instance: "a", kind: "node" },
    summary: "The certificate of the node at a expires in 10d 0h 0m 0s.",
  },
  BlixardUpgradeUnfinished: {
    interval: "30m",
    series: {
      'blixard_program_level{instance="a"}': "5x400",
      'blixard_cluster_level{instance="a"}': "4x400",
    },
    at: "170h",
    labels: {},
  },
  BlixardTraceViolation: {
    series: { 'blixard_verify_state{instance="a",state="violation"}': "0x4 1x4" },
    at: "90s",
    labels: { state: "violation" },
  },
  BlixardTracesUnchecked: {
    interval: "5m",
    series: { 'blixard_verify_behind_seconds{instance="a"}': "0+300x12" },
    at: "50m",
    labels: {},
  },
};

/** What happens in a healthy cluster. */
const silent: Readonly<Record<string, Series>> = {
  // Each member is off for a minute, and others lead meanwhile.
  "an upgrade": {
    'blixard_raft_has_leader{instance="a"}': "1x4 _x4 1x40",
    'blixard_raft_has_leader{instance="b"}': "1x8 _x4 1x36",
    'blixard_raft_spare_voters{instance="a"}': "1x4 _x44",
    'blixard_raft_spare_voters{instance="b"}': "_x4 0x3 1 _x40",
    'blixard_raft_replication_lag_seconds{instance="b",peer="n1"}': "_x4 15+15x3 0x40",
    'blixard_raft_replication_lag_entries{instance="b",peer="n1"}': "_x4 15000+15000x3 0x40",
    'blixard_program_level{instance="a"}': "4x4 _x4 5x40",
    'blixard_program_level{instance="b"}': "4x48",
    'blixard_cluster_level{instance="b"}': "4x48",
    'blixard_cluster_vm_wait_seconds{instance="b",kind="vm"}': "0x48",
  },
  // Prometheus may see one moment without a leader.
  "an election": {
    'blixard_raft_has_leader{instance="a"}': "1x4 0 1x40",
    'blixard_raft_has_leader{instance="b"}': "1x4 0 1x40",
    'blixard_raft_spare_voters{instance="a"}': "1x4 0x2 1x40",
  },
  // The VMs move one after the other, each within a minute.
  "a drain": {
    'blixard_cluster_vm_wait_seconds{instance="a",kind="vm"}': "0 15 30 45 60 0 15 30 45 60 0 15 30 45 60 0x33",
    'blixard_workers{instance="a",health="healthy",admin="draining"}': "1x48",
    'blixard_cluster_failover_blocked{instance="a"}': "1x15 0x33",
    'blixard_cluster_volume_copies{instance="a",state="copying"}': "1x15 0x33",
  },
  "the disconnect of a client": {
    'blixard_rpc_total{instance="a",method="Kv.Watch",result="unavailable"}': "0+100x48",
    'blixard_rpc_streams{instance="a",method="Kv.Watch"}': "100x4 0x44",
    'blixard_connections{instance="a",kind="user"}': "100x4 0x44",
  },
};

function checked(...args: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync("promtool", args, { encoding: "utf8" });
  expect(status, `${stdout}\n${stderr}`).toBe(0);
}

function fileWith(content: object): string {
  const directory = mkdtempSync(join(tmpdir(), "blixard-alerts-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "rules.yml");
  writeFileSync(path, stringify(content));
  return path;
}

function expectFired(all: readonly Case[]): void {
  const intervals = new Set(all.map(({ interval = "15s" }) => interval));
  for (const one of intervals)
    expectAt(
      one,
      all.filter(({ interval = "15s" }) => interval === one),
    );
}

function expectAt(interval: string, cases: readonly Case[]): void {
  const tests = cases.map(({ series, at, fired }) => ({
    interval,
    input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
    alert_rule_test: alerts.map(({ name, severity, summary, next }) => {
      const expected = fired[name];
      const one = {
        exp_labels: { severity, ...expected?.labels },
        exp_annotations: { summary: expected?.summary ?? summary, next },
      };
      return { eval_time: at, alertname: name, exp_alerts: expected === undefined ? [] : [one] };
    }),
  }));
  checked("test", "rules", fileWith({ rule_files: [rulesFile], evaluation_interval: interval, tests }));
}

test.skipIf(skipped !== "")(`each alert fires for its cause, and only this one${skipped}`, () => {
  expect(Object.keys(causes)).toEqual(alerts.map(({ name }) => name));
  expectFired(Object.entries(causes).map(([name, one]) => ({ ...one, fired: { [name]: one } })));
});

test.skipIf(skipped !== "")(`a shard without a majority is not taken for the cluster${skipped}`, () => {
  const cause = causes["BlixardShardNoLeader"]!;
  const series = { ...cause.series, 'blixard_raft_has_leader{instance="a",group="shard-1"}': "1x4 0x26" };
  expectFired([{ ...cause, series, fired: { BlixardShardNoLeader: cause } }]);
});

test.skipIf(skipped !== "")(`a verdict that stays provisional is an alert${skipped}`, () => {
  const series = { 'blixard_verify_unchecked_members{instance="a",reason="failed"}': "1x12" };
  const cause = { ...causes["BlixardTracesUnchecked"]!, series };
  expectFired([{ ...cause, fired: { BlixardTracesUnchecked: cause } }]);
});

test.skipIf(skipped !== "")(`no alert fires during an upgrade, an election, a drain, or a disconnect${skipped}`, () => {
  const times = ["1m", "90s", "2m", "3m", "5m", "10m"];
  expectFired(Object.values(silent).flatMap((series) => times.map((at) => ({ series, at, fired: {} }))));
});

test.skipIf(skipped !== "")(`the queries of the dashboard are valid${skipped}`, () => {
  const { panels } = JSON.parse(dashboard()) as { panels: { targets?: { expr: string }[] }[] };
  const queries = panels.flatMap(({ targets = [] }) => targets);
  expect(queries).not.toEqual([]);
  const rules = queries.map(({ expr: expression }, at) => ({
    record: `panel:${at}`,
    expr: expression.replaceAll("$__rate_interval", "1m"),
  }));
  checked("check", "rules", fileWith({ groups: [{ name: "dashboard", rules }] }));
});

test("alerts use only metrics of the table", () => {
  const used = alerts.flatMap(({ expression }) => expression.match(/\b(?:blixard|process)_\w+/g) ?? []);
  expect(used.length).toBeGreaterThan(alerts.length);
  expect(used.filter((name) => !Object.hasOwn(table, name.replace(/_bucket$/, "")))).toEqual([]);
});

test("the generated files are up to date (npm run metrics)", () => {
  const read = (path: string): string => readFileSync(join(root, path), "utf8");
  for (const [path, text] of Object.entries(generatedDocuments(read))) expect(read(path), path).toBe(text);
});
