/** Records runs of real daemons. `record-traces.ts` writes them to `traces/accepted`. */

import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { shardOf } from "../../src/core/state-machine/model/kv/shard-layout.ts";
import { Cluster, shortLeases, steadyLeader, steadyVms } from "../system/support/cluster.ts";
import { eventually } from "../system/support/eventually.ts";
import { newId } from "../system/support/every-call.ts";
import { isFrozen } from "../system/support/freezer-here.ts";
import { endProcessesIn } from "../system/support/own-processes.ts";
import type { Json } from "../system/support/program.ts";
import { setShards, settledShards, shardsOf, votersOf } from "../system/support/sharded-cluster.ts";

interface Run {
  readonly about: string;
  play(cluster: Cluster): Promise<void>;
}

const waitMs = 120_000;
const give = (cluster: Cluster, line: string) => cluster.any.json([...line.split(" "), "--timeout", `${waitMs}ms`]);
const untilVm = (cluster: Cluster, name: string, holds: (vm: Json) => boolean) =>
  eventually(async () => holds(await cluster.vm(name)), waitMs, `${name} has ${holds}`);
const isProtected = (vm: Json): boolean => vm.observed === "running" && vm.secondCopy.state === "in-sync";

const keyIn = (slot: number): string =>
  Array.from({ length: 200 }, (_, at) => `/d${at}/k`).find((key) => shardOf(key, { count: 16, depth: 1 }) === slot)!;

async function shards(cluster: Cluster): Promise<void> {
  await cluster.form(3, steadyLeader);
  const a = keyIn(1);
  const b = keyIn(2);
  const put = (key: string) => cluster.any.ask(({ kv }) => kv.put({ ...newId(), key, value: "1" }));
  const batch = (kind: "put" | "putIfAbsent") => {
    const operations = [
      { operation: { kind: "put" as const, value: { key: a, value: "2" } } },
      { operation: { kind, value: { key: b, value: "2" } } },
    ];
    return cluster.any.ask(({ kv }) => kv.batch({ ...newId(), operations }));
  };
  const hasVoters = async (count: number): Promise<void> => {
    await setShards(cluster, 2, count);
    const isDone = async () => (await settledShards(cluster, 2)).every(({ voterIds }) => voterIds.length === count);
    await eventually(isDone, 60_000, `each shard has ${count} voters`);
  };
  await put(a);
  await setShards(cluster, 1, 2);
  await put(b);
  await setShards(cluster, 2, 2);
  await put(a);
  await batch("put");
  await batch("putIfAbsent");
  await hasVoters(1);
  await batch("put");
  await hasVoters(2);
  const lost = (await votersOf(cluster, "shard-2")).at(-1)!;
  await lost.kill9();
  await cluster.leader();
  for (const { group } of (await shardsOf(cluster)).filter(({ voterIds }) => voterIds.includes(lost.id)))
    await cluster.any.ask((client) => client.cluster.recoverShard({ ...newId(), group }));
  await lost.start();
  await settledShards(cluster, 2);
  await batch("put");
  await put(b);
}

export const runs = {
  "leader-killed": {
    about: "the machine of the leader dies, and its VM fails over to its replica",
    async play(cluster) {
      await cluster.form(3, shortLeases());
      await cluster.work();
      const lost = await cluster.leader();
      await give(cluster, `vm create db --disk 8 --replicas 2 --node ${lost.name} --wait`);
      await untilVm(cluster, "db", isProtected);
      await lost.kill9();
      await endProcessesIn(lost.dataDir);
      await untilVm(cluster, "db", (vm) => vm.ownerName !== lost.name && vm.observed === "running");
      await lost.start();
      await untilVm(cluster, "db", isProtected);
      await give(cluster, "vm delete db --yes --wait");
    },
  },
  freeze: {
    about: "a guest is frozen while the cluster has no quorum, and continues afterwards",
    async play(cluster) {
      const [n1, n2] = (await cluster.form(2, shortLeases())).nodes;
      await cluster.work();
      await give(cluster, `vm create web --node ${n1!.name} --wait`);
      await untilVm(cluster, "web", (vm) => vm.onLeaseLoss === "freeze");
      const { pid } = await cluster.vm("web");
      await n2!.kill9();
      await eventually(() => isFrozen(pid), waitMs, "the guest is frozen");
      await n2!.start();
      await eventually(() => !isFrozen(pid), waitMs, "the guest is thawed");
      await untilVm(cluster, "web", (vm) => vm.observed === "running" && vm.pid === pid);
      await give(cluster, "vm delete web --yes --wait");
    },
  },
  migration: {
    about: "a VM with a disk migrates live, is paused and resumed, and migrates back while it is stopped",
    async play(cluster) {
      await cluster.form(2, steadyVms);
      await cluster.work();
      for (const line of [
        "vm create db --disk 8 --node n1 --wait",
        "vm migrate db --to n2 --live --wait",
        "vm pause db --wait",
        "vm resume db --wait",
        "vm stop db --wait",
        "vm migrate db --to n1 --wait",
        "vm delete db --yes --wait",
      ])
        await give(cluster, line);
    },
  },
  snapshot: {
    about: "a disk with a replica is rolled back to a snapshot, and the replica moves when its worker is drained",
    async play(cluster) {
      await cluster.form(3, steadyVms);
      await cluster.work();
      await give(cluster, "vm create db --disk 8 --replicas 2 --node n1 --wait");
      await untilVm(cluster, "db", isProtected);
      for (const line of ["snapshot create db before", "vm stop db --wait", "snapshot restore db before --yes"])
        await give(cluster, line);
      await give(cluster, "vm start db --wait");
      await untilVm(cluster, "db", isProtected);
      const { worker } = (await cluster.vm("db")).secondCopy;
      await give(cluster, `worker drain ${worker}`);
      await untilVm(cluster, "db", (vm) => isProtected(vm) && vm.secondCopy.worker !== worker);
      await give(cluster, "vm delete db --yes --wait");
    },
  },
  "members-removed": {
    about: "a follower is removed, and then the leader; the others go on",
    async play(cluster) {
      await cluster.form(4, steadyLeader);
      for (const choose of [async () => (await cluster.followers()).at(-1)!, () => cluster.leader()]) {
        const node = await choose();
        await give(cluster, `cluster remove ${node.name}`);
        await node.ended;
        await give(cluster, `kv put /without ${node.name}`);
      }
      await give(cluster, "kv get /without --consistent");
    },
  },
  shards: {
    about: "two shards are founded, get batches, lose and regain a member, and are recovered after a kill",
    play: shards,
  },
} satisfies Record<string, Run>;

/** Replaces the directory `sample`. */
export async function record({ about, play }: Run, sample: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "blixard-sample-"));
  // A guest runs as another user.
  chmodSync(directory, 0o711);
  const cluster = new Cluster(directory);
  try {
    await play(cluster);
  } finally {
    await Promise.all(cluster.live.map((node) => node.stop()));
    await endProcessesIn(directory);
  }
  rmSync(sample, { recursive: true, force: true });
  for (const { name, traces } of cluster.nodes) {
    mkdirSync(join(sample, name), { recursive: true });
    for (const file of readdirSync(traces)) {
      const bytes = readFileSync(join(traces, file));
      writeFileSync(join(sample, name, file.replace(/\.gz$/, "")), file.endsWith(".gz") ? gunzipSync(bytes) : bytes);
    }
  }
  writeFileSync(join(sample, "verdict.json"), `${JSON.stringify({ verdict: "accepted", about }, null, 2)}\n`);
  rmSync(directory, { recursive: true });
}
