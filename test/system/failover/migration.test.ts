/**
 * Migrations between real daemons (rows W7, V5): VMs that are stopped and started, with kill -9 of the coordinator, the
 * source and the target; and a microVM that moves with its memory and its disk, also when a daemon fails during the
 * move.
 */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { atThisPace, eventually } from "../support/eventually.ts";
import { guestsIn } from "../support/evidence.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
let cluster: Cluster;
const waitMs = 90_000;
const bootMs = 180_000;
const reason = missingForQemu();

beforeAll(async () => {
  cluster = await run.cluster(3, steadyVms);
  await cluster.work("--cpus", "8", "--memory", "2048", "--disk", "1024");
});

/** Waits until the VM has exactly one process, on the owner in its record. */
async function runsAt(owner: TestNode, name: string, uuid: string): Promise<void> {
  const runsOnOwner = async (): Promise<boolean> => {
    const vm = await cluster.vm(name, owner);
    return vm.observed === "running" && vm.ownerId === owner.id && guestsIn(run.directory, uuid).length === 1;
  };
  await eventually(runsOnOwner, waitMs, `${name} runs at ${owner.name} alone`);
  expect(guestsIn(run.directory, uuid)[0]?.directory).toContain(owner.dataDir);
}

test("a VM reaches its target and runs once, also if the leader, the source or the target is killed during the move", async () => {
  const [one, other] = await cluster.followers();
  const source = one!;
  const target = other!;
  const { uuid } = (await source.json(["vm", "create", "cold", "--driver", "process", "--node", source.name, "--wait"]))
    .vm;
  for (const [from, to, victims] of [
    [source, target, "leader"],
    [target, source, "source"],
    [source, target, "target"],
  ] as const) {
    const victim = victims === "leader" ? await cluster.leader() : victims === "source" ? from : to;
    await source.json(["vm", "migrate", "cold", "--to", to.name]);
    await victim.kill9();
    await victim.start();
    await runsAt(to, "cold", uuid);
  }
  expectRefusal(
    await source.cli(["vm", "migrate", "cold", "--live"]),
    6,
    "WRONG_STATE",
    /driver process.*without --live/,
  );
});

const blockBytes = 4096;
const blocks = 4_000;
/**
 * Writes numbered blocks in a circle. `/tmp/flushed` has the number of the last one that is on disk. Without the pause,
 * the guest would use a whole processor for all the time.
 */
const writer = `(i=0; while :; do i=$((i+1))
  for disk in vda vdb; do printf "%08d" $i | dd of=/dev/$disk bs=${blockBytes} seek=$((i % ${blocks})) conv=notrunc,fsync 2>/dev/null || exit; done
  echo $i > /tmp/flushed
  sleep 0.05
done) >/dev/null 2>&1 &`;

/** Sizes of the two disks of the guest, which are one file. */
const diskMib = { root: 32, data: 16 } as const;

/** Returns the number of the first block that was flushed and is not on the disk, or null. */
function lostBlock(disk: Buffer, flushed: number): number | null {
  for (let number = Math.max(1, flushed - blocks + 1); number <= flushed; number += 1) {
    const at = (number % blocks) * blockBytes;
    if (!(Number(disk.toString("latin1", at, at + 8)) >= number)) return number;
  }
  return null;
}

/** Returns when QEMU last recorded this event. */
function lastEventMs(file: string, event: string): number {
  const lines = readFileSync(file, "utf8").split("\n");
  const { seconds, microseconds } = JSON.parse(lines.findLast((line) => line.includes(`"${event}"`)) ?? "").timestamp;
  return seconds * 1_000 + Math.round(microseconds / 1_000);
}

test.skipIf(reason !== null)(
  `a microVM moves with its memory and its disks, and loses nothing if a daemon dies${reason === null ? "" : `: skipped, ${reason}`}`,
  async () => {
    const [one, other] = (await cluster.followers()) as [TestNode, TestNode];
    const made = ["vm", "create", "warm", "--driver", "qemu", "--memory", "128", "--node", one.name];
    const disks = ["--disk", `${diskMib.root}`, "--volume", `data=${diskMib.data}`];
    const { uuid } = (await one.json([...made, ...disks, "--wait", "--timeout", `${bootMs}ms`])).vm;
    const fileOf = (node: TestNode): string => join(node.dataDir, "vms", uuid, "disk.raw");
    const inGuest = async (command: string): Promise<string> =>
      succeeded(
        await cluster.any.cli(["vm", "exec", "warm", "--timeout", `${waitMs}ms`, "--", "sh", "-c", command]),
      ).stdout.trim();
    const flushed = async (): Promise<number> => Number((await inGuest("cat /tmp/flushed")) || 0);
    const boot = await inGuest(`${writer} cat /proc/sys/kernel/random/boot_id`);
    /** Checks that the guest runs on at `node`, with every block that it has flushed. */
    const writesAt = async (node: TestNode): Promise<void> => {
      await runsAt(node, "warm", uuid);
      const before = await flushed();
      const file = readFileSync(fileOf(node));
      expect(lostBlock(file, before)).toBeNull();
      expect(lostBlock(file.subarray(diskMib.root * 2 ** 20), before)).toBeNull();
      await eventually(async () => (await flushed()) > before, waitMs, "the guest goes on writing");
      expect(await inGuest("cat /proc/sys/kernel/random/boot_id")).toBe(boot);
    };

    await one.json(["vm", "migrate", "warm", "--to", other.name, "--live", "--wait", "--timeout", `${bootMs}ms`]);
    await writesAt(other);
    expect(existsSync(fileOf(one))).toBe(true);
    const eventMs = (node: TestNode, event: string): number => lastEventMs(join(fileOf(node), "../events.out"), event);
    const pausedMs = eventMs(other, "RESUME") - eventMs(one, "STOP");
    // QEMU sends the last part of the memory after the end of the job for the disk.
    const memoryMs = eventMs(other, "BLOCK_EXPORT_DELETED") - eventMs(one, "JOB_STATUS_CHANGE");
    process.stdout.write(`a microVM moved live: paused for ${pausedMs} ms, of which ${memoryMs} ms for its memory\n`);
    expect(pausedMs - memoryMs).toBeLessThan(atThisPace(1_000));

    for (const victim of ["source", "target"] as const) {
      const { ownerId } = await cluster.vm("warm");
      const [from, to] = ownerId === one.id ? [one, other] : [other, one];
      const killed = victim === "source" ? from : to;
      await cluster.any.json(["vm", "migrate", "warm", "--to", to.name, "--live"]);
      await eventually(() => existsSync(`${fileOf(to)}.part`), waitMs, "the disk begins to move");
      await killed.kill9();
      await killed.start();
      await eventually(async () => (await cluster.vm("warm")).movingTo === "", waitMs, "the move is over");
      await writesAt(cluster.node((await cluster.vm("warm")).ownerId));
    }
  },
  bootMs * 2,
);
