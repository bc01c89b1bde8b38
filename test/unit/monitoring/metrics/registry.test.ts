/** The text format of Prometheus: `promtool` reads it, and names and labels are those of the table. */

import { spawnSync } from "node:child_process";
import { methodLabel } from "../../../../src/daemon/metrics/method-label.ts";
import { methodName } from "../../../../src/transport/serving/call-observer.ts";
import { expect, test } from "vitest";
import { Registry } from "../../../../src/monitoring/metrics/registry.ts";
import { allMetrics, type MetricRow, table } from "../../../../src/monitoring/metrics/table.ts";
import * as messages from "../../../../src/transport/messages.generated.ts";
import type { AnyMethod } from "../../../../src/transport/wire.ts";

const rows = Object.entries(table as Readonly<Record<string, MetricRow>>);

/** Returns why `promtool` cannot be used, or null. */
const missing = spawnSync("promtool", ["--version"]).error === undefined ? null : "promtool is not installed";

/** Returns a registry in which every metric has a series. */
function fullRegistry(): Registry {
  const registry = new Registry();
  for (const [name, { type, labels }] of Object.entries(allMetrics)) {
    const values = Object.fromEntries(Object.keys(labels).map((label) => [label, "x"])) as never;
    if (type === "histogram") registry.histogram(name as never, values).observe(0.01);
    else registry.addSource((report) => report(name as never, values, 1));
  }
  return registry;
}

test("a histogram counts each value in its bucket and all larger ones", () => {
  const registry = new Registry();
  const writes = registry.histogram("blixard_log_write_duration_seconds", {});
  for (const seconds of [0.0001, 0.002, 0.002, 60]) writes.observe(seconds);
  const lines = registry.text().split("\n");
  expect(lines).toContain("# TYPE blixard_log_write_duration_seconds histogram");
  expect(lines.filter((line) => /le="(0.0001|0.001|0.0025|2.5|\+Inf)"|_sum|_count/.test(line))).toEqual([
    'blixard_log_write_duration_seconds_bucket{le="0.0001"} 1',
    'blixard_log_write_duration_seconds_bucket{le="0.001"} 1',
    'blixard_log_write_duration_seconds_bucket{le="0.0025"} 3',
    'blixard_log_write_duration_seconds_bucket{le="2.5"} 3',
    'blixard_log_write_duration_seconds_bucket{le="+Inf"} 4',
    "blixard_log_write_duration_seconds_sum 60.0041",
    "blixard_log_write_duration_seconds_count 4",
  ]);
});

test("equal labels are one series, and values of labels are escaped", () => {
  const registry = new Registry();
  const labels = { group: 'a"\\\n', result: "lost" };
  registry.counter("blixard_raft_proposals_total", labels).add();
  registry.counter("blixard_raft_proposals_total", labels).add(2);
  expect(registry.text()).toContain('blixard_raft_proposals_total{group="a\\"\\\\\\n",result="lost"} 3\n');
});

test.skipIf(missing !== null)(`promtool accepts every metric${missing === null ? "" : ` (${missing})`}`, () => {
  const { status, stdout, stderr } = spawnSync("promtool", ["check", "metrics"], {
    input: fullRegistry().text(),
    encoding: "utf8",
  });
  expect([status, stdout, stderr]).toEqual([0, "", ""]);
});

test("the table knows how many methods there are", () => {
  const methods = Object.entries(messages).flatMap(([name, service]) =>
    name.endsWith("Methods") ? Object.values(service as Readonly<Record<string, AnyMethod>>) : [],
  );
  const labelsOf = (isStream: boolean): ReadonlySet<string> =>
    new Set(
      methods
        .filter(({ requestStream, responseStream }) => (requestStream || responseStream) === isStream)
        .map(({ path }) => methodLabel(methodName(path)))
        .concat(methodLabel("Vm.Teleport")),
    );
  expect(methodLabel("Vm.Teleport")).toBe("maintenance");
  expect(labelsOf(false).size).toBe(table.blixard_rpc_total.labels.method);
  expect(labelsOf(true).size).toBe(table.blixard_rpc_streams.labels.method);
});

test("a node without shards has at most 2,100 series, whatever the number of VMs and clients", () => {
  const seriesOf = ({ labels, buckets }: MetricRow): number =>
    Object.values(labels).reduce((product, values) => product * values, 1) *
    (buckets === undefined ? 1 : buckets.length + 3);
  const withoutShards = rows.filter(([name]) => name !== "blixard_cluster_shard_open");
  const total = withoutShards.reduce((sum, [, row]) => sum + seriesOf(row), 0);
  expect(total).toBeGreaterThan(20);
  expect(total).toBeLessThanOrEqual(2_100);
});
