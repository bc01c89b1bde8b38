/**
 * With default settings, no transfer fills the queue of a slow link, and none causes an election. Each node has a
 * network namespace. The bottleneck is outside of it, where TCP does not see the queue. Needs root.
 */

import { execFile, execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect } from "vitest";
import type { Cluster } from "../system/support/cluster.ts";
import { eventually } from "../system/support/eventually.ts";
import { kernelOf } from "../system/support/kernel-file.ts";
import { makeNetwork } from "../system/support/machine-network.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";
import { useRun } from "../system/support/run.ts";
import { story } from "../system/support/story.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { importLoader, mib, waitMs, withTestMonitor, WrittenVm } from "../system/support/written-vm.ts";

const run = useRun();
const spaces = [1, 2, 3].map((number) => `blixard-slow-${process.pid}-${number}`);
const bridge = `${spaces[0]}-bridge`;
const wait = ["--wait", "--timeout", `${waitMs}ms`];
const bytesPerMs = 1_250;
let cluster: Cluster;
let n1: TestNode;
let removeNetwork: (() => void) | undefined;

const elections = (): number => cluster.nodes.flatMap(({ log }) => log.match(/"role":"Leader"/g) ?? []).length;

/** Returns how long a packet for n2 waits. */
async function queueMs(): Promise<number> {
  const { stdout } = await promisify(execFile)("tc", ["-n", bridge, "-s", "-j", "qdisc", "show", "dev", "port1"]);
  return JSON.parse(stdout)[0].backlog / bytesPerMs;
}

/** Runs `work`, which sends data to n2. */
async function expectShortQueue(work: () => Promise<unknown>): Promise<void> {
  const before = elections();
  const working = work();
  const over = working.then(
    () => true,
    () => true,
  );
  let longestMs = 0;
  while (!(await Promise.race([over, delay(100, false)]))) longestMs = Math.max(longestMs, await queueMs());
  await working;
  expect(longestMs).toBeGreaterThan(0);
  expect(longestMs).toBeLessThan(200);
  expect(elections()).toBe(before);
}

async function vmWithData(name: string): Promise<WrittenVm> {
  const vm = await WrittenVm.create(cluster, name, 256, "--node", "n1");
  await vm.io(["write -q -P 7 1M 8M"]);
  return vm;
}

function inSync({ name }: WrittenVm): Promise<unknown> {
  return eventually(async () => (await cluster.vm(name)).secondCopy.state === "in-sync", waitMs, "a resync");
}

describe.skipIf(missingForQemu("qemu-nbd", "tc") !== null || process.getuid?.() !== 0)("a link of 10 Mbit/s", () => {
  beforeAll(async () => {
    removeNetwork = makeNetwork(Object.fromEntries(spaces.map((space, at) => [space, `192.0.2.${at + 1}`])));
    const options = withTestMonitor(run.directory);
    cluster = await run.cluster(0);
    for (const [at, space] of spaces.entries()) {
      execFileSync("ip", ["-n", space, "route", "replace", "192.0.2.0/24", "dev", "eth0", "congctl", "cubic"]);
      const node = await cluster.make(`n${at + 1}`, undefined, `192.0.2.${at + 1}:7100`);
      node.launchOptions = { ...options, flags: [], under: ["ip", "netns", "exec", space], isolated: true };
    }
    await Promise.all(cluster.nodes.map((node) => node.start()));
    n1 = cluster.node("n1");
    await n1.json(["cluster", "init"]);
    for (const name of ["n2", "n3"]) await cluster.join(cluster.node(name), n1);
    for (const name of ["n1", "n2"])
      await cluster.node(name).json(["worker", "register", "--cpus", "8", "--memory", "1024", "--disk", "4096"]);
    await importLoader(n1, run.directory);
    await n1.json(["image", "pull", "loader", "--node", "n2"]);
    const bottleneck = "qdisc replace dev port1 root tbf rate 10mbit burst 32kb latency 400ms";
    execFileSync("tc", ["-n", bridge, ...bottleneck.split(" ")]);
  });
  afterAll(() => removeNetwork?.());

  const step = story("keeps a short queue during each kind of transfer");

  step("an image", async () => {
    const parts = [join(run.directory, "kernel"), join(run.directory, "initrd")] as const;
    writeFileSync(parts[0], kernelOf(randomBytes(8 * mib)));
    writeFileSync(parts[1], "initrd");
    await n1.json(["image", "import", ...parts, "--name", "large"]);
    await expectShortQueue(() => n1.json(["image", "pull", "large", "--node", "n2", "--timeout", `${waitMs}ms`]));
  });

  step("a live migration", async () => {
    await vmWithData("live");
    await expectShortQueue(() => n1.json(["vm", "migrate", "live", "--live", "--to", "n2", ...wait]));
  });

  step("a cold migration", async () => {
    await vmWithData("cold");
    await n1.json(["vm", "stop", "cold", "--force", ...wait]);
    await expectShortQueue(() => n1.json(["vm", "migrate", "cold", "--to", "n2", ...wait]));
  });

  step("two resyncs, of which one catches up with its guest", async () => {
    const vms = [await vmWithData("one"), await vmWithData("two")];
    await expectShortQueue(async () => {
      await Promise.all(vms.map(({ name }) => n1.json(["vm", "set", name, "--replicas", "2"])));
      await vms[0]!.io(["write -q -P 8 1M 4M"]);
      for (const vm of vms) await inSync(vm);
    });
  });
});
