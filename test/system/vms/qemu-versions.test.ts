/**
 * Live migrations between two releases of QEMU (row V5): that of this machine, and that of the root file system in
 * BLIXARD_OTHER_ROOT. A move works, or is refused before it begins.
 */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { countingDisk, countsOn } from "../support/boot-disk.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { guestsIn } from "../support/evidence.ts";
import { missingRoot, otherQemu } from "../support/other-qemu.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";
import { programDirectory } from "../support/program-directory.ts";

const program = "qemu-system-x86_64";
const reason = missingForQemu() ?? missingRoot();
const waits = ["--wait", "--timeout", "180s"];

describe.skipIf(reason !== null)(
  `workers with two releases of QEMU${reason === null ? "" : `: skipped, ${reason}`}`,
  () => {
    const run = useRun();
    let cluster: Cluster;
    let older: TestNode;
    let newer: TestNode;
    const qemuOf = async (node: TestNode): Promise<Json> =>
      (await cluster.any.json(["worker", "status", node.name, "--consistent"])).qemu;
    const diskOf = (node: TestNode, uuid: string): string => join(node.dataDir, "vms", uuid, "disk.raw");
    const migratingVmOf = (vm: string, to: TestNode): string[] => [
      "vm",
      "migrate",
      vm,
      "--to",
      to.name,
      "--live",
      ...waits,
    ];

    beforeAll(async () => {
      cluster = await run.cluster(2, steadyVms);
      await cluster.work();
      const [here, there] = cluster.nodes as [TestNode, TestNode];
      const before = await qemuOf(there);
      // The worker is upgraded, or the reverse. It corrects its record without a new registration.
      const directory = programDirectory(run.directory, "other-qemu");
      const words = otherQemu().map((word) => `'${word}'`);
      writeFileSync(join(directory, program), `#!/bin/sh\nexec ${words.join(" ")} "$@"\n`, { mode: 0o755 });
      there.launchOptions = { ...steadyVms, environment: { PATH: `${directory}:${process.env["PATH"]}` } };
      await there.restart();
      await eventually(async () => (await qemuOf(there)).version !== before.version, 90_000, "the record is corrected");
      const isNewer = (await qemuOf(there)).version.localeCompare(before.version, "en", { numeric: true }) > 0;
      [older, newer] = isNewer ? [here, there] : [there, here];
    });

    test("a PC moves to the newer release with its memory and its disk, and is refused by the older one", async () => {
      writeFileSync(join(run.directory, "counting.raw"), countingDisk());
      await older.json([
        "image",
        "import",
        join(run.directory, "counting.raw"),
        "--name",
        "counting",
        "--memory",
        "64",
      ]);
      const create = async (name: string, node: TestNode): Promise<string> =>
        (await node.json(["vm", "create", name, "--image", "counting", "--node", node.name, ...waits])).vm.uuid;
      const countsAt = async (node: TestNode, uuid: string): Promise<void> => {
        const counts = () => countsOn(readFileSync(diskOf(node, uuid)));
        const { rounds } = counts();
        await eventually(() => counts().rounds > rounds + 2, 90_000, `the guest counts on ${node.name}`);
        expect(counts().differences).toBe(0);
        expect(guestsIn(run.directory, uuid).map(({ directory }) => directory)).toEqual([
          expect.stringContaining(node.dataDir),
        ]);
      };
      const [up, down] = await Promise.all([create("up", older), create("down", newer)]);
      await countsAt(older, up);
      const { guest } = await cluster.vm("up");
      await older.json(migratingVmOf("up", newer));
      await countsAt(newer, up);
      expect((await cluster.vm("up")).guest).toEqual({ ...guest, version: (await qemuOf(newer)).version });

      expectRefusal(
        await newer.cli(migratingVmOf("down", older)),
        6,
        "WRONG_STATE",
        /VM down .* older release.*without --live/,
      );
      expect(existsSync(join(diskOf(older, down), ".."))).toBe(false);
      await countsAt(newer, down);
      await newer.json(["vm", "delete", "up", "down", "--wait"]);
    });

    test("a PC with a replica gets disks, and moves live to its copy at the newer release", async () => {
      writeFileSync(join(run.directory, "twice.raw"), countingDisk());
      await older.json(["image", "import", join(run.directory, "twice.raw"), "--name", "twice", "--memory", "64"]);
      const flags = ["--image", "twice", "--node", older.name, "--replicas", "2", ...waits];
      const { uuid } = (await older.json(["vm", "create", "twice", ...flags])).vm;
      const files = (): Buffer[] => [older, newer].map((node) => readFileSync(diskOf(node, uuid)));
      const countsInBoth = async (): Promise<void> => {
        const before = Math.max(...files().map((file) => countsOn(file).rounds));
        await eventually(() => files().every((file) => countsOn(file).rounds > before + 2), 90_000, "the guest counts");
        expect(files().map((file) => countsOn(file).differences)).toEqual([0, 0]);
      };
      const addDisk = async (name: string): Promise<void> => {
        const [{ length }] = files() as [Buffer];
        await older.json(["volume", "create", "twice", name, "--size", "4"]);
        await older.json(["vm", "resize", "twice", "--volume", name, "--disk", "6"]);
        expect(files().map((file) => file.length)).toEqual([length + 6 * 2 ** 20, length + 6 * 2 ** 20]);
        await countsInBoth();
      };
      await addDisk("first");
      await older.json(migratingVmOf("twice", newer));
      await countsInBoth();
      await addDisk("second");
      expect(await cluster.vm("twice")).toMatchObject({ ownerName: newer.name, secondCopy: { state: "in-sync" } });
      expect(succeeded(await older.cli(["events"])).stdout).not.toContain("falls behind");
      await older.json(["vm", "delete", "twice", "--wait"]);
    });

    test("a microVM is refused in both directions before its disk is copied, and moves with a restart", async () => {
      const { uuid } = (await older.json(["vm", "create", "small", "--disk", "8", "--node", older.name, ...waits])).vm;
      const inGuest = async (command: string): Promise<string> =>
        succeeded(await older.cli(["vm", "exec", "small", "--timeout", "90s", "--", "sh", "-c", command])).stdout;
      const refusal = /VM small .* machine microvm differs between releases/;
      await inGuest("printf kept | dd of=/dev/vda conv=fsync");
      expectRefusal(await older.cli(migratingVmOf("small", newer)), 6, "WRONG_STATE", refusal);
      expect(existsSync(join(diskOf(newer, uuid), ".."))).toBe(false);
      await older.json(["vm", "migrate", "small", "--to", newer.name, ...waits]);
      expectRefusal(await older.cli(migratingVmOf("small", older)), 6, "WRONG_STATE", refusal);
      expect(await inGuest("head -c 4 /dev/vda")).toBe("kept");
      await older.json(["vm", "delete", "small", "--wait"]);
    });
  },
);
