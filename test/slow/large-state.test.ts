/**
 * No call keeps the event loop of a daemon for more than 50 ms, also beside 5,000 VMs and 200,000 keys (row U4). With
 * BLIXARD_FIGURES=1 the test prints the time of each call.
 */

import { existsSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { methodName } from "../../src/transport/serving/call-observer.ts";
import { type Connection, connectClient } from "../../src/transport/client.ts";
import * as generated from "../../src/transport/messages.generated.ts";
import type { AnyMethod } from "../../src/transport/wire.ts";
import { optionalPart } from "../skips/optional-part.ts";
import { type Cluster, patientLeases } from "../system/support/cluster.ts";
import { type Row, callEverything, newId, putEach, putMany, uploadImage } from "../system/support/every-call.ts";
import { succeeded } from "../system/support/program.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";
import { useRun } from "../system/support/run.ts";
import type { TestNode } from "../system/support/test-node.ts";

const vms = 5_000;
const keys = 200_000;
const images = 20;
const rounds = 5;
const mostMs = 50;
/** More entries than the log keeps, so that a new member needs a snapshot. */
const singleKeys = 75_000;

const run = useRun();
// The check of a trace with so many VMs would add too much to the time of all tests.
run.isVerified = false;
const launchOptions = {
  flags: [...(patientLeases.flags ?? []), "--heartbeat", "200ms", "--election-timeout", "5s"],
  environment: { NODE_OPTIONS: `--import=${new URL("../system/support/turn-probe.mjs", import.meta.url).href}` },
};
let cluster: Cluster;
let node: TestNode;
let client: Connection;

/** Returns the processor time of the longest turn of the daemon since the last call, in milliseconds. */
const longestTurn = async ({ dataDir }: TestNode): Promise<number> => Number(await text(connect(`${dataDir}.turns`)));

/** Calls `work` with each number below `count`, several at a time. */
async function times(count: number, atOnce: number, work: (at: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const loop = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: atOnce }, loop));
}

const isMeasurable = existsSync("/proc/thread-self/schedstat");

// Without QEMU, `callEverything` measures how these calls are refused.
optionalPart("the calls that change the further disks of a VM are measured", missingForQemu());

describe.skipIf(!isMeasurable)("a large state (needs a kernel that counts the time of threads)", () => {
  beforeAll(async () => {
    cluster = await run.cluster(1, launchOptions);
    node = cluster.any;
    client = connectClient(node.address, { timeoutMs: 120_000 });
    await client.worker.register({ ...newId(), cpus: 64, memoryMib: 1_000_000, diskMib: 1_000_000 });
    await times(images, 4, async (at) => {
      const manifest = JSON.stringify(await uploadImage(client.image));
      await client.image.add({ ...newId(), name: `image-${at}`, manifest });
    });
    await times(vms, 250, (at) => {
      const spec = { name: `vm-${at}`, driver: "process", memoryMib: 128, diskMib: 1, labels: [`shard=${at % 50}`] };
      return client.vm.create({ ...newId(), ...spec });
    });
    await times((keys - singleKeys) / 1_000, 4, (at) => putMany(client.kv, `/many/${at}`));
    await putEach(node, "/many/single", singleKeys);
  });

  afterAll(() => client.close());

  test(
    `each call of the proto keeps the event loop for at most ${mostMs} ms, in the median of ${rounds}`,
    { timeout: 1_200_000 },
    async () => {
      const turns = new Map<string, number[]>();
      await longestTurn(node);
      for (let round = 0; round < rounds; round++) {
        const row: Row = async (calls, work, at = node) => {
          if (at !== node) await longestTurn(at);
          const result = await work();
          const ms = await longestTurn(at);
          for (const call of calls.match(/\S+/g) ?? []) {
            const all = turns.get(call) ?? [];
            all[round] = Math.max(all[round] ?? 0, ms);
            turns.set(call, all);
          }
          return result;
        };
        await callEverything({ row, name: `round-${round}`, node, client, startNode, command });
        await row("/metrics", async () => (await fetch(`http://${node.address}/metrics`)).text());
      }
      const medians = [...turns]
        .map(([call, all]) => ({ call, ms: Math.round(all.toSorted((a, b) => a - b)[rounds >> 1] ?? Infinity), all }))
        .toSorted((one, other) => other.ms - one.ms);
      const figureOf = ({ call, ms, all }: (typeof medians)[number]) => `${call} ${ms} ms (${all.map(Math.round)})`;
      if (process.env["BLIXARD_FIGURES"] === "1") process.stdout.write(`${medians.map(figureOf).join("\n")}\n`);
      const proto = Object.entries(generated)
        .filter(([name]) => name.endsWith("Methods"))
        .flatMap(([, methods]) =>
          Object.values(methods as Record<string, AnyMethod>).map(({ path }) => methodName(path)),
        );
      const withoutRow = proto.filter((call) => !turns.has(call));
      expect(withoutRow, "calls without a sample in call-table.ts or every-call.ts").toEqual([]);
      expect(medians.filter(({ ms }) => ms > mostMs).map(figureOf)).toEqual([]);
    },
  );

  test("kv ls prints all keys", async () => {
    const { stdout } = succeeded(await node.process(["kv", "ls", "/many/", "--limit", String(keys)]));
    expect(stdout.trimEnd().split("\n")).toHaveLength(1 + keys);
  });
});

async function startNode(): Promise<TestNode> {
  const made = await cluster.make(`n${cluster.nodes.length + 1}`);
  made.launchOptions = launchOptions;
  return made.start();
}

async function command(...args: readonly string[]): Promise<unknown> {
  return succeeded(await run.cli(args, { environment: { XDG_CONFIG_HOME: join(run.directory, "config") } }));
}
