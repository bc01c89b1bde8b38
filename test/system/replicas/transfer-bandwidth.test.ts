/**
 * `--transfer-bandwidth` limits what a node sends for migrations, resyncs and images together, and no write of a guest.
 * The tests check only that a transfer takes at least some time, which also holds on a busy machine.
 */

import { randomBytes } from "node:crypto";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect } from "vitest";
import type { Cluster } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { kernelOf } from "../support/kernel-file.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { importLoader, mib, waitMs, withTestMonitor, WrittenVm } from "../support/written-vm.ts";

const run = useRun();
const file = join(run.directory, "n1.yaml");
const wait = ["--wait", "--timeout", `${waitMs}ms`];
let cluster: Cluster;
let n1: TestNode;
let n2: TestNode;
let copied: WrittenVm;

async function limitTo(bandwidth: string): Promise<void> {
  writeFileSync(file, `transfer-bandwidth: ${bandwidth}\n`);
  const { changes } = await n1.json(["node", "reload"]);
  expect(changes).toMatchObject([{ name: "transfer-bandwidth", needsRestart: false }]);
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return (performance.now() - beganMs) / 1_000;
}

const diskOf = (node: TestNode, { uuid }: WrittenVm): Buffer =>
  readFileSync(join(node.dataDir, "vms", uuid, "disk.raw"));
const copyState = async ({ name }: WrittenVm): Promise<string> => (await cluster.vm(name)).secondCopy.state;
const inSync = (vm: WrittenVm) => eventually(async () => (await copyState(vm)) === "in-sync", waitMs, "a resync");

/** Creates a VM on n1 whose disk is full of data behind its boot loader. */
async function vmWith(name: string, dataMib: number): Promise<WrittenVm> {
  const vm = await WrittenVm.create(cluster, name, dataMib + 1, "--node", "n1");
  await vm.io([`write -q -P 7 1M ${dataMib}M`]);
  return vm;
}

describe.skipIf(missingForQemu("qemu-nbd") !== null)("a node with a limit for transfers", () => {
  beforeAll(async () => {
    const options = withTestMonitor(run.directory);
    cluster = await run.cluster(0);
    [n1, n2] = [await cluster.make("n1"), await cluster.make("n2")];
    writeFileSync(file, "transfer-bandwidth: 2MiB/s\n");
    n1.launchOptions = { ...options, flags: [...(options.flags ?? []), "--config", file] };
    n2.launchOptions = options;
    await Promise.all([n1.start(), n2.start()]);
    await n1.json(["cluster", "init"]);
    await cluster.join(n2, n1);
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "4096");
    await importLoader(n1, run.directory);
    await n1.json(["image", "pull", "loader", "--node", "n2"]);
  });

  const step = story("shares the limit among its transfers, and does not apply it to guests");

  step("a cold and a live migration, a resync and an image take the time of all their data", async () => {
    const [cold, live] = await Promise.all([vmWith("cold", 6), vmWith("live", 6)]);
    copied = await vmWith("copied", 6);
    const parts = [join(run.directory, "kernel"), join(run.directory, "initrd")] as const;
    writeFileSync(parts[0], kernelOf(randomBytes(6 * mib)));
    writeFileSync(parts[1], "initrd");
    await n1.json(["image", "import", ...parts, "--name", "large"]);
    await n1.json(["vm", "stop", "cold", "--force", ...wait]);
    const seconds = await secondsOf(() =>
      Promise.all([
        n1.json(["vm", "migrate", "cold", "--to", "n2", ...wait]),
        n1.json(["vm", "migrate", "live", "--live", "--to", "n2", ...wait]),
        n1.json(["vm", "set", "copied", "--replicas", "2"]).then(() => inSync(copied)),
        n1.json(["image", "pull", "large", "--node", "n2", "--timeout", `${waitMs}ms`]),
      ]),
    );
    // 24 MiB take 12 s. QEMU may be ahead by its window.
    expect(seconds).toBeGreaterThan(10.5);
    for (const vm of [cold, live, copied])
      expect(
        diskOf(n2, vm)
          .subarray(mib, 7 * mib)
          .equals(Buffer.alloc(6 * mib, 7)),
        vm.name,
      ).toBe(true);
  });

  step("guests write much more than a resync sends meanwhile, and the resync ends when the limit does", async () => {
    await limitTo("4Mbit");
    const filled = await vmWith("filled", 128);
    await n1.json(["vm", "set", "filled", "--replicas", "2"]);
    const part = join(n2.dataDir, "vms", filled.uuid, "copy-server/filling.raw");
    const sentMib = (): number => ((statSync(part, { throwIfNoEntry: false })?.blocks ?? 0) * 512) / mib;
    await eventually(() => sentMib() > 0, waitMs, "the resync runs");
    const before = sentMib();
    const writes = Array.from({ length: 100 }, (_, at) => `write -q -P ${at + 1} 1M 1M`);
    await Promise.all([filled.io(writes), copied.io(writes)]);
    expect(diskOf(n2, copied)[mib]).toBe(100);
    // If the writes had shared the limit, the resync would have sent as much as they have.
    expect(await copyState(filled)).not.toBe("in-sync");
    expect(sentMib() - before).toBeLessThan(64);
    await limitTo("none");
    await inSync(filled);
    expect(diskOf(n2, filled).equals(diskOf(n1, filled))).toBe(true);
  });
});
