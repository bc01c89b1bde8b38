/**
 * Three voters and a learner, each 80 ms from the others: `npm run bench -- regions --minutes 60`. It measures reads
 * at the learner, how right its lag is, and whether the leader stays.
 */

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";

import { parseAddress } from "../src/transport/address.ts";
import type { Connection } from "../src/transport/client.ts";
import { Cluster } from "../test/system/support/cluster.ts";
import { newId } from "../test/system/support/every-call.ts";
import { endProcessesIn, guardProcessesIn } from "../test/system/support/own-processes.ts";
import type { TestNode } from "../test/system/support/test-node.ts";
import { median } from "./medians.ts";

const { values } = parseArgs({ options: { minutes: { type: "string", default: "1" } } });
const oneWayMs = 40;
const log = (line: string): void => void process.stdout.write(`${line}\n`);

function carry(from: Socket, to: Socket): void {
  from.setNoDelay().on("data", (bytes) => setTimeout(() => to.writable && to.write(bytes), oneWayMs));
  from.on("close", () => setTimeout(() => to.destroy(), oneWayMs)).on("error", () => from.destroy());
}

/** Starts a daemon that the others reach through a proxy with a delay. */
async function distant(name: string): Promise<TestNode> {
  const node = await cluster.make(name);
  const { host, port } = parseAddress(node.address);
  const proxy = createServer((near) => {
    const far = connect(port, host);
    carry(near, far);
    carry(far, near);
  }).unref();
  await once(proxy.listen(0, host), "listening");
  node.launchOptions = { flags: ["--advertise", `${host}:${(proxy.address() as AddressInfo).port}`] };
  return node.start();
}

/** The value of the key is the time of its commit, so each answer shows its true age. */
async function measure(learner: TestNode, { kv }: Connection): Promise<void> {
  const read = async () => {
    const beganMs = performance.now();
    const { item, freshness } = await kv.get({ key: "/clock" });
    const nextMs = committedMs[item!.version + 1] ?? Infinity;
    return {
      tookMs: performance.now() - beganMs,
      lagMs: freshness?.lagMs ?? 0,
      ageMs: Math.max(0, performance.now() - nextMs),
    };
  };
  const reads = [];
  for (let count = 0; count < 3_000; count++) reads.push(await read());
  const tookMs = median(reads.map((it) => it.tookMs));
  const lagMs = median(reads.map((it) => it.lagMs));
  log(`a read at the learner takes ${tookMs.toFixed(2)} ms; its lag is ${lagMs} ms`);
  log(`the lag is at most ${Math.round(Math.max(...reads.map((it) => it.ageMs - it.lagMs)))} ms below the true age`);
  const errors = [];
  for (let round = 0; round < 10; round++) {
    learner.pause();
    await delay(3_000);
    const answer = read();
    learner.resume();
    errors.push(await answer.then((it) => Math.round(it.ageMs - it.lagMs)));
    await delay(1_000);
  }
  log(`true age minus lag in the first answer after a stop of 3 s: ${errors.join(", ")} ms`);
}

const directory = mkdtempSync(join(tmpdir(), "blixard-bench-regions-"));
const lastWill = guardProcessesIn(directory);
const cluster = new Cluster(directory);
/** By version of the key. */
const committedMs: number[] = [];
try {
  const leader = await distant("n1");
  await leader.json(["cluster", "init"]);
  await leader.json(["cluster", "voters", "3"]);
  for (const name of ["n2", "n3", "n4"]) await cluster.join(await distant(name), leader);
  const { term } = await leader.groupStatus();
  const endMs = performance.now() + Number(values.minutes) * 60_000;
  const pause = { ms: 0 };
  const writing = leader.ask(async ({ kv }) => {
    for (; pause.ms === 0 || performance.now() < endMs; await delay(pause.ms))
      committedMs[(await kv.put({ ...newId(), key: "/clock", value: "" }, { timeoutMs: 60_000 })).version] =
        performance.now();
  });
  await delay(2_000);
  await cluster.node("n4").ask((connection) => measure(cluster.node("n4"), connection));
  pause.ms = 1_000;
  await writing;
  log(`${(await leader.groupStatus()).term - term} elections in ${values.minutes} minutes`);
} finally {
  await endProcessesIn(directory);
  rmSync(directory, { recursive: true, force: true });
  lastWill();
}
process.exit(0);
