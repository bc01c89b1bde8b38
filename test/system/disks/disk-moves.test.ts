/**
 * A VM moves together with its disk (row D3): by a migration, a drain, and back again, also if the source, the target
 * or the leader dies during the move. Copies are kept until a user allows their deletion.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const waitMs = 120_000;
const bootMs = 180_000;
const qemuReason = missingForQemu();
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(3, shortLeases());
  await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "4096");
});

/** The disk to which a guest of each driver writes. The process driver runs commands in the run directory. */
const disk = { process: "disk.raw", qemu: "/dev/vda" } as const;
type Driver = keyof typeof disk;

async function inGuest(name: string, command: string): Promise<string> {
  const args = ["vm", "exec", name, "--timeout", `${waitMs}ms`, "--", "sh", "-c", command];
  return succeeded(await cluster.any.cli(args)).stdout.trim();
}

const write = (name: string, driver: Driver, text: string): Promise<string> =>
  inGuest(name, `printf ${text} | dd of=${disk[driver]} conv=notrunc 2>/dev/null; sync`);
const read = (name: string, driver: Driver, length: number): Promise<string> =>
  inGuest(name, `dd if=${disk[driver]} bs=${length} count=1 2>/dev/null`);

async function create(name: string, driver: Driver, node: TestNode, mib = 8): Promise<string> {
  const further = driver === "qemu" ? ["--volume", "logs=4"] : [];
  const made = [
    "vm",
    "create",
    name,
    "--driver",
    driver,
    "--disk",
    `${mib}`,
    ...further,
    "--node",
    node.name,
    "--wait",
  ];
  return (await node.json([...made, "--timeout", `${bootMs}ms`])).vm.uuid;
}

const fileOf = (node: TestNode, uuid: string): string => join(node.dataDir, "vms", uuid, "disk.raw");
const move = (name: string, to: TestNode): Promise<unknown> =>
  cluster.any.json(["vm", "migrate", name, "--to", to.name, "--wait", "--timeout", `${bootMs}ms`]);
const volumes = async (vm: string): Promise<readonly string[]> => {
  const { volumes: all } = await cluster.any.json(["volume", "list", "--consistent"]);
  type Volume = { vm: string; nodeName: string; state: string };
  return all
    .filter((one: Volume) => one.vm === vm)
    .map(({ nodeName, state }: Volume) => `${nodeName} ${state}`)
    .sort();
};
const runsAt = (name: string, node: TestNode): Promise<unknown> =>
  eventually(
    async () => {
      const { observed, ownerId } = await cluster.vm(name);
      return observed === "running" && ownerId === node.id;
    },
    bootMs,
    `${name} runs at ${node.name}`,
  );

test.for(["process", "qemu"] as const)(
  "a VM of the driver %s keeps its data when it moves and returns, and the old copy stays until it is forgotten",
  { timeout: bootMs * 4 },
  async (driver, { skip }) => {
    if (driver === "qemu" && qemuReason !== null) skip(qemuReason);
    const [from, to] = cluster.live as [TestNode, TestNode];
    const name = `db-${driver}`;
    const uuid = await create(name, driver, from);
    await write(name, driver, "precious");
    if (driver === "qemu") await inGuest(name, "printf logs | dd of=/dev/vdb 2>/dev/null; sync");
    await move(name, to);
    await runsAt(name, to);
    expect(await read(name, driver, 8)).toBe("precious");
    if (driver === "qemu") expect(await inGuest(name, "head -c 4 /dev/vdb")).toBe("logs");
    expect(await volumes(name)).toEqual([`${from.name} kept`, `${to.name} disk`]);
    await write(name, driver, "newer");
    await move(name, from);
    await runsAt(name, from);
    expect(await read(name, driver, 8)).toBe("newerous");
    expect(existsSync(fileOf(to, uuid))).toBe(true);
    succeeded(await cluster.any.cli(["volume", "forget", name, to.name]));
    await eventually(() => !existsSync(fileOf(to, uuid)), waitMs, "the old copy is deleted");
    await eventually(async () => (await volumes(name)).length === 1, waitMs, "the cluster forgets it");
    expectRefusal(await cluster.any.cli(["volume", "forget", name, from.name]), 3, "NOT_FOUND", /keeps no copy/);
    await cluster.any.json(["vm", "delete", name, "--wait"]);
    expect(existsSync(fileOf(from, uuid))).toBe(false);
  },
);

test(
  "a drain moves VMs with their disks",
  async () => {
    const [from] = cluster.live as [TestNode];
    await create("drained", "process", from);
    await write("drained", "process", "precious");
    succeeded(await cluster.any.cli(["worker", "drain", from.name]));
    const hasLeft = async (): Promise<boolean> => {
      const { observed, ownerId } = await cluster.vm("drained");
      return observed === "running" && ownerId !== from.id;
    };
    await eventually(hasLeft, bootMs, "it runs elsewhere");
    expect(await read("drained", "process", 8)).toBe("precious");
    succeeded(await cluster.any.cli(["worker", "undrain", from.name]));
    await cluster.any.json(["vm", "delete", "drained", "--wait"]);
  },
  bootMs * 2,
);

/** On an idle machine, the copy takes most of a second. */
const largeMib = 150;

test.each(["source", "target", "leader"] as const)(
  "if the %s is killed while a disk is copied, no data is lost and the VM runs afterwards",
  async (victim) => {
    const leader = await cluster.leader();
    const [source, target] = (await cluster.followers()) as [TestNode, TestNode];
    const name = `killed-${victim}`;
    const uuid = await create(name, "process", source, largeMib);
    await inGuest(name, `dd if=/dev/urandom of=disk.raw bs=1M count=${largeMib - 1} seek=1 conv=notrunc 2>/dev/null`);
    await write(name, "process", "precious");
    const sum = await inGuest(name, "sha256sum < disk.raw");
    succeeded(await cluster.any.cli(["vm", "migrate", name, "--to", target.name]));
    const isCopied = (): boolean => existsSync(`${fileOf(target, uuid)}.part`);
    await eventually(isCopied, waitMs, "the copy has begun");
    const killed = { source, target, leader }[victim];
    await killed.kill9();
    expect(isCopied(), "the copy was not complete").toBe(true);
    await killed.start();
    await eventually(async () => (await cluster.vm(name)).observed === "running", bootMs, `${name} runs again`);
    expect(await inGuest(name, "sha256sum < disk.raw")).toBe(sum);
    await cluster.any.json(["vm", "delete", name, "--wait"]);
  },
  bootMs * 3,
);

test(
  "a VM whose disk is on a failed worker starts without it only with --accept-data-loss, and the disk is kept",
  async () => {
    const [owner] = (await cluster.followers()) as [TestNode];
    const uuid = await create("given-up", "process", owner);
    // A pinned VM needs an assertion first: see `pinned-vms-assertions.test.ts`.
    await owner.json(["vm", "set", "given-up", "--failover", "lease"]);
    await owner.json(["vm", "restart", "given-up", "--wait"]);
    await write("given-up", "process", "precious");
    const start = ["vm", "start", "given-up", "--accept-data-loss"];
    expectRefusal(await cluster.any.cli(start), 6, "WRONG_STATE", /has not lost its lease/);
    await owner.kill9();
    await eventually(async () => (await cluster.vm("given-up")).observed === "waiting", waitMs, "it waits");
    await cluster.any.cli(start);
    const runsElsewhere = async (): Promise<boolean> => {
      const { observed, ownerId } = await cluster.vm("given-up");
      return observed === "running" && ownerId !== owner.id;
    };
    await eventually(runsElsewhere, bootMs, "it runs elsewhere");
    expect(await read("given-up", "process", 8)).toBe("\0".repeat(8));
    await owner.start();
    await eventually(async () => (await volumes("given-up")).length === 2, waitMs, "the copy is known");
    expect(await volumes("given-up")).toContain(`${owner.name} only`);
    expect(existsSync(fileOf(owner, uuid))).toBe(true);
    await cluster.any.json(["vm", "delete", "given-up", "--wait"]);
    await eventually(() => !existsSync(fileOf(owner, uuid)), waitMs, "the copy goes with its VM");
  },
  bootMs * 2,
);
