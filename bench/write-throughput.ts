/**
 * Measures committed writes and linearizable reads per second, compared with a three-node etcd on the same disk: `npm
 * run bench -- writes`. Both have their default settings, with fsync; blixard also writes its traces. The same load
 * generator drives them alternately. It is connected to the leader. With `--tls`, clients of both and etcd's members
 * connect by TLS; the nodes of blixard always do.
 */

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { temporaryDirectory } from "./children.ts";
import { type Cluster, logIn, startBlixard, startEtcd } from "./clusters.ts";
import { largestRequest } from "./http2-connection.ts";
import type { LoadOrder, Target } from "./load-order.ts";
import { LoadGenerator, type Measurement } from "./measure.ts";
import { medians } from "./medians.ts";
import { type Row, ratiosOf, tableOf } from "./report.ts";

const { values } = parseArgs({
  options: {
    clients: { type: "string", default: "1,16,64,256,1000" },
    seconds: { type: "string", default: "3" },
    rounds: { type: "string", default: "3" },
    "warm-up": { type: "string", default: "1" },
    "run-in": { type: "string", default: "4" },
    "value-bytes": { type: "string", default: "256" },
    keys: { type: "string", default: "10000" },
    connections: { type: "string", default: "4" },
    sessions: { type: "string", default: "1" },
    targets: { type: "string", default: "etcd,blixard-stream,blixard-unary,etcd-read,blixard-read" },
    "node-options": { type: "string", default: "" },
    tls: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});

/** A request also contains the key and some other fields. */
const largestValue = largestRequest - 1_000;
const targets = values.targets.split(",") as Target[];
const clientCounts = values.clients.split(",").map(Number);
const log = (text: string): void => void process.stderr.write(`${text}\n`);
if (Number(values["value-bytes"]) > largestValue && !targets.every(isSession)) {
  log(
    `unary calls of this load generator carry values of at most ${largestValue} bytes; larger ones: --targets blixard-stream`,
  );
  process.exit(2);
}

/**
 * Whether the target uses sessions. One session carries all requests of a program; unary calls are distributed over
 * several connections, as etcd's clients do.
 */
function isSession(target: Target): boolean {
  return target === "blixard-stream" || target === "blixard-read";
}

function orderOf(target: Target, clients: number, port: number): LoadOrder {
  return {
    target,
    port,
    clients,
    connections: Math.min(clients, Number(isSession(target) ? values.sessions : values.connections)),
    warmUpSeconds: Number(values["warm-up"]),
    seconds: Number(values.seconds),
    valueBytes: Number(values["value-bytes"]),
    keys: Number(values.keys),
    tls: values.tls,
  };
}

/**
 * Returns the order of the targets. It is reversed in every second round, because each target affects the disk and
 * caches for the next.
 */
function inOrder(round: number): readonly Target[] {
  return round % 2 === 0 ? targets : [...targets].reverse();
}

async function startClusters(directory: string): Promise<ReadonlyMap<Target, Cluster>> {
  const clusters = new Map<Target, Cluster>();
  const theirs = targets.filter((target) => target.startsWith("etcd"));
  if (theirs.length > 0) {
    if (spawnSync("etcd", ["--version"]).status !== 0) {
      log("etcd is not installed: apt install etcd-server");
      process.exit(1);
    }
    const etcd = await startEtcd(directory, [], values.tls);
    for (const target of theirs) clusters.set(target, etcd);
  }
  const ours = targets.filter((target) => !target.startsWith("etcd"));
  if (ours.length === 0) return clusters;
  const blixard = await startBlixard(join(directory, "blixard"), values["node-options"].split(" ").filter(Boolean));
  if (values.tls) logIn(await blixard.leader());
  for (const target of ours) clusters.set(target, blixard);
  return clusters;
}

async function measureAll(directory: string, clusters: ReadonlyMap<Target, Cluster>): Promise<readonly Row[]> {
  const generators = new Map<Target, LoadGenerator>();
  for (const target of targets)
    generators.set(target, await LoadGenerator.start(join(directory, `load-${target}.log`)));
  // Clusters run for months, so the effects of the first requests (compilation, allocation, opening of files) must not
  // be measured.
  const runIn = Number(values["run-in"]);
  for (const target of runIn > 0 ? targets : []) {
    const cluster = clusters.get(target) as Cluster;
    await generators
      .get(target)
      ?.measure(cluster, { ...orderOf(target, 64, await cluster.leader()), warmUpSeconds: 0, seconds: runIn });
  }
  const rows: Row[] = [];
  for (const clients of clientCounts) {
    const rounds = new Map<Target, Measurement[]>(targets.map((target) => [target, []]));
    for (let round = 0; round < Number(values.rounds); round++) {
      for (const target of inOrder(round)) {
        const cluster = clusters.get(target) as Cluster;
        const generator = generators.get(target) as LoadGenerator;
        const measured = await generator.measure(cluster, orderOf(target, clients, await cluster.leader()));
        log(`${target} ${clients} clients: ${Math.round(measured.operationsPerSecond)}/s`);
        rounds.get(target)?.push(measured);
      }
    }
    for (const [target, measured] of rounds) rows.push({ target, clients, ...medians(measured) });
  }
  return rows;
}

const directory = temporaryDirectory();
process.env["XDG_CONFIG_HOME"] = directory;
const clusters = await startClusters(directory);
const rows = await measureAll(directory, clusters);
for (const cluster of new Set(clusters.values())) await cluster.stop();
process.stdout.write(`${tableOf(rows)}\n`);
if (values.json) process.stdout.write(`${JSON.stringify({ ratios: ratiosOf(rows) })}\n`);
process.exit(0);
