/** A daemon counts what happens, and reports its state: after known events, the metrics have known values. */

import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type MetricRow, table } from "../../../../src/monitoring/metrics/table.ts";
import { type Daemon, startDaemon } from "../../../../src/daemon/daemon.ts";
import { blixard } from "../../cli/captured.ts";
import { removeWithProcesses } from "../../../system/support/own-processes.ts";

let root = "";
let daemon: Daemon;

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), "blixard-metrics-"));
  daemon = await startDaemon({ name: "n1", listen: "127.0.0.1:0", dataDir: join(root, "n1"), logLevel: "error" });
  await run("cluster", "init");
  await run("worker", "register", "--cpus", "4", "--memory", "1024", "--disk", "1024");
});
afterAll(async () => {
  await daemon.stop();
  await removeWithProcesses(root);
});

async function run(topic: string, verb: string, ...argv: readonly string[]): Promise<void> {
  const { exit, stderr } = await blixard(topic, verb, "--addr", daemon.address, ...argv);
  expect(exit, stderr).toBe(0);
}

/** Returns the value of each series. */
async function metrics(): Promise<ReadonlyMap<string, number>> {
  const text = await (await fetch(`http://${daemon.address}/metrics`)).text();
  const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  return new Map(
    lines.map((line) => [line.slice(0, line.lastIndexOf(" ")), Number(line.slice(line.lastIndexOf(" ")))]),
  );
}

/** The metrics before and after the events below. Some metrics exist only after their first event. */
let before: ReadonlyMap<string, number>;
let after: ReadonlyMap<string, number>;
const grown = (name: string): number => (after.get(name) ?? 0) - (before.get(name) ?? 0);

beforeAll(async () => {
  before = await metrics();
  await run("vm", "create", "web", "--driver", "process", "--wait");
  await run("service", "start", "nowhere", "--cwd", "/none", "--", "true");
  await run("service", "start", "again", "--restart", "always", "--", "false");
  await run("kv", "put", "/a", "1");
  await vi.waitFor(async () => {
    after = await metrics();
    expect(grown('blixard_vm_starts_total{driver="process",result="failed"}')).toBeGreaterThan(1);
    expect(grown('blixard_vm_restarts_total{reason="ended"}')).toBeGreaterThan(0);
    expect(after.get('blixard_cluster_vm_wait_seconds{kind="service"}')).toBeGreaterThan(0);
  }, 60_000);
});

test("starts, failed starts, restarts, waits and calls are counted", () => {
  expect(after.get('blixard_cluster_vm_wait_seconds{kind="vm"}')).toBe(0);
  expect(after.get('blixard_cluster_vms{kind="vm",state="running"}')).toBe(1);
  expect(grown('blixard_vm_starts_total{driver="process",result="running"}')).toBeGreaterThan(0);
  expect(grown('blixard_vm_start_duration_seconds_count{driver="process"}')).toBeGreaterThan(0);
  expect(grown('blixard_rpc_total{method="Kv.Put",result="ok"}')).toBe(1);
  expect(grown('blixard_rpc_duration_seconds_count{method="Kv.Put"}')).toBe(1);
  const committed = grown('blixard_raft_proposals_total{group="meta",result="committed"}');
  expect(committed).toBeGreaterThan(3);
  expect(grown('blixard_raft_commit_duration_seconds_count{group="meta"}')).toBe(committed);
  expect(grown("blixard_log_write_duration_seconds_count")).toBeGreaterThan(3);
  expect(after.get('blixard_raft_elections_total{group="meta",result="won"}')).toBe(1);
  expect(after.get('blixard_cluster_memory_bytes{state="existing"}')).toBe(2 ** 30);
});

test("all metrics are those of the table, with its labels", async () => {
  const rows = table as Readonly<Record<string, MetricRow>>;
  const seen = [...(await metrics()).keys()].map((series) => {
    const [, name = "", labels = ""] = /^(\w+)(?:\{(.*)\})?$/.exec(series) ?? [];
    const base = Object.hasOwn(rows, name) ? name : name.replace(/_(bucket|sum|count)$/, "");
    return {
      base,
      labels: [...labels.matchAll(/(\w+)="/g)].map(([, label]) => label).filter((label) => label !== "le"),
    };
  });
  for (const { base, labels } of seen)
    expect([base, labels]).toEqual([base, Object.keys(rows[base]?.labels ?? { none: 0 })]);
  // A single node without other members, shards, failures, backups and checks has no others.
  const absent = Object.keys(rows).filter((name) => !seen.some(({ base }) => base === name));
  expect(absent).toEqual([
    "blixard_raft_replication_lag_entries",
    "blixard_raft_replication_lag_seconds",
    "blixard_raft_spare_voters",
    "blixard_cluster_shards",
    "blixard_cluster_shard_open",
    "blixard_cluster_pending_batches",
    "blixard_clock_offset_seconds",
    "blixard_cluster_spare_memory_bytes",
    "blixard_cluster_failover_blocked",
    "blixard_cluster_oldest_backup_timestamp_seconds",
    "blixard_rpc_streams",
    "blixard_verify_state",
    "blixard_verify_behind_seconds",
    "blixard_verify_lines_total",
    "blixard_verify_unchecked_members",
    "blixard_verify_skipped_lines",
  ]);
});
