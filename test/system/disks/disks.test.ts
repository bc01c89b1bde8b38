/**
 * The data of a VM stays with it (rows D1 to D4); see also `disk-moves.test.ts`. If its worker fails, a VM with a lease
 * waits for it and starts there again with its data. A missing disk is never replaced by an empty one.
 */

import { existsSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { optionalPart } from "../../skips/optional-part.ts";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { guestsIn } from "../support/evidence.ts";
import { succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const waitMs = 90_000;
const bootMs = 180_000;
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(3, shortLeases());
  await cluster.killOnLeaseLoss();
  await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
});

/** The disk to which a guest of each driver writes. The process driver runs commands in the run directory. */
const disk = { process: "disk.raw", qemu: "/dev/vda" } as const;
type Driver = keyof typeof disk;

async function inGuest(name: string, command: string): Promise<string> {
  return succeeded(
    await cluster.any.cli(["vm", "exec", name, "--timeout", `${waitMs}ms`, "--", "sh", "-c", command]),
  ).stdout.trim();
}

const write = (name: string, driver: Driver, text: string): Promise<string> =>
  inGuest(name, `printf ${text} | dd of=${disk[driver]} conv=notrunc 2>/dev/null; sync`);
const read = (name: string, driver: Driver, length: number): Promise<string> =>
  inGuest(name, `dd if=${disk[driver]} bs=${length} count=1 2>/dev/null`);

/** Makes a VM with a disk on a follower and writes to the disk. */
async function withData(name: string, driver: Driver): Promise<{ owner: TestNode; uuid: string }> {
  const [owner] = await cluster.followers();
  const made = [
    "vm",
    "create",
    name,
    "--driver",
    driver,
    "--failover",
    "lease",
    "--disk",
    "8",
    "--node",
    owner!.name,
    "--wait",
    "--timeout",
    `${bootMs}ms`,
  ];
  const { uuid } = (await owner!.json(made)).vm;
  await write(name, driver, "precious");
  return { owner: owner!, uuid };
}

const isRunningAt = async (name: string, owner: TestNode): Promise<boolean> => {
  const vm = await cluster.vm(name);
  return vm.observed === "running" && vm.ownerId === owner.id;
};

const withQemu = optionalPart("a VM under QEMU waits for its failed worker", missingForQemu());
const drivers = withQemu ? (["process", "qemu"] as const) : (["process"] as const);

test(
  `a worker fails: its VMs under the drivers ${drivers.join(" and ")} wait for it, show the reason, and start there again with their data`,
  async () => {
    const made = await Promise.all(
      drivers.map(async (driver) => ({
        driver,
        name: `kept-${driver}`,
        ...(await withData(`kept-${driver}`, driver)),
      })),
    );
    const { owner } = made[0]!;
    await owner.json(["vm", "create", "moves", "--driver", "process", "--node", owner.name, "--wait"]);
    await owner.kill9();
    const waits = `waits for worker ${owner.name}, which holds its disk and does not answer`;
    for (const { name, uuid } of made) {
      await eventually(async () => (await cluster.vm(name)).observed === "waiting", waitMs, `${name} waits`);
      expect(await cluster.vm(name)).toMatchObject({ observed: "waiting", ownerId: owner.id, waiting: waits });
      expect(guestsIn(run.directory, uuid)).toEqual([]);
    }
    // A VM without a disk moves away from the same worker.
    const runsElsewhere = async (): Promise<boolean> => {
      const { observed, ownerId } = await cluster.vm("moves");
      return observed === "running" && ownerId !== owner.id;
    };
    await eventually(runsElsewhere, waitMs, "the VM without a disk runs elsewhere");
    expect(succeeded(await cluster.any.cli(["vm", "status", "kept-process"])).stdout).toContain(waits);
    expect(succeeded(await cluster.any.cli(["vm", "list"])).stdout).toContain(waits);
    const names = made.map(({ name }) => name).join(", ");
    expect(succeeded(await cluster.any.cli(["events"])).stdout).toMatch(
      new RegExp(`${owner.name}.*; ${names} waits? for it`),
    );

    await owner.start();
    for (const { name, driver } of made) {
      await eventually(() => isRunningAt(name, owner), bootMs, `${name} runs at ${owner.name} again`);
      expect(await read(name, driver, 8)).toBe("precious");
      // An earlier loss of the lease must not cause a restart when the VM ends later.
      process.kill((await cluster.vmWithPid(name)).pid, "SIGSEGV");
      await eventually(
        async () => (await cluster.vm(name)).observed === "failed",
        waitMs,
        `${name} is reported as it ended`,
      );
      expect((await cluster.vm(name)).exit).toMatchObject({ how: "crash", signal: "SIGSEGV" });
      await cluster.any.json(["vm", "delete", name, "--wait"]);
    }
    expect(succeeded(await cluster.any.cli(["events"])).stdout).not.toMatch(/waits? for it/);
  },
  bootMs * 3,
);

test("a missing disk is never replaced by an empty one, also not by a move", async () => {
  const { owner, uuid } = await withData("lost", "process");
  const other = cluster.live.find((node) => node !== owner)!;
  const directory = join(owner.dataDir, "vms", uuid);
  const aside = join(run.directory, "set-aside");
  await owner.json(["vm", "stop", "lost", "--wait"]);
  // The whole directory, so that only the cluster knows that the VM has run.
  renameSync(directory, aside);
  const refused = await owner.cli(["vm", "start", "lost", "--wait"]);
  expect([refused.status, refused.stderr]).toEqual([
    1,
    expect.stringMatching(/disk .*disk\.raw is missing\..* If you have the file, put it back/s),
  ]);
  await owner.json(["vm", "migrate", "lost", "--to", other.name]);
  await eventually(
    async () => /disk\.raw is missing/.test((await cluster.vm("lost")).failure),
    waitMs,
    "the move ends because the disk is missing",
  );
  expect((await cluster.vm("lost")).ownerId).toBe(owner.id);
  for (const node of [owner, other]) expect(existsSync(join(node.dataDir, "vms", uuid, "disk.raw"))).toBe(false);
  rmSync(directory, { recursive: true, force: true });
  renameSync(aside, directory);
  await owner.json(["vm", "start", "lost", "--wait"]);
  expect(await read("lost", "process", 8)).toBe("precious");
});
