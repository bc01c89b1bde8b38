/** The present program takes over from the last one of level 5: its data, VMs, shards, schedules and commands. */

import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { newestLevel } from "../../src/machine/model/level.ts";
import { formerBuild, level5Commit } from "../upgrade/former-build.ts";
import { countingDisk, countsOn } from "./boot-disk.ts";
import { readyLeader } from "./cluster-level.ts";
import { patientLeases, steadyVms } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import { blixard, programUnderTest, succeeded } from "./program.ts";
import { missingForQemu } from "./qemu-here.ts";
import { useRun } from "./run.ts";
import type { TestNode } from "./test-node.ts";

const run = useRun();
const { directory: former = "", missing } = await formerBuild(level5Commit);

test.skipIf(missing !== undefined)(
  `data, VMs, backups and commands of ${level5Commit} go on${missing === undefined ? "" : `: skipped, ${missing}`}`,
  async () => {
    // The daemon starts from a link, so that its files can be replaced while it runs, as a package manager does.
    const installed = join(run.directory, "installed");
    symlinkSync(former, installed);
    const cluster = await run.cluster(1, { ...patientLeases, program: installed });
    const node = cluster.any;
    const old = async (line: string, ...more: readonly string[]): Promise<string> => {
      const options = { program: former, directory: run.directory, environment: { BLIXARD_ADDR: node.address } };
      return succeeded(await blixard([...line.split(" "), ...more], options)).stdout;
    };
    const dataOf = (vm: string) => old(`vm exec ${vm} -- head -c 8 disk.raw`);
    const write = (text: string) => old("vm exec db -- sh -c", `printf ${text} | dd of=disk.raw conv=notrunc`);
    const target = join(run.directory, "target");
    mkdirSync(target);
    await old("worker register --cpus 3 --memory 1024 --disk 1024");
    await old("vm create db --driver process --disk 8 --wait");
    await old("kv put /a/colour blue");
    await old("cluster shards 2");
    await write("earliest");
    await old("vm stop db --wait");
    await old("backup schedule early --vms db --at 02:00 --local --to", target);
    await old("backup run early --wait");
    await old("vm start db --wait");
    await write("precious");
    await old("vm stop db --wait");

    rmSync(installed);
    symlinkSync(programUnderTest, installed);
    await old("backup schedule late --vms db --at 02:00 --local --to", target);
    await old("backup run late --wait");
    await old("vm start db --wait");
    const { pid } = await cluster.vmWithPid("db");

    // Each program opens what the other one has written, until the level is raised.
    for (const program of [programUnderTest, former, programUnderTest]) {
      await node.stop();
      node.launchOptions = { ...patientLeases, program };
      await node.start();
      await eventually(async () => (await cluster.vm("db")).pid === pid, 90_000, "the VM is adopted");
    }
    // The former program refuses a join token with a fourth part.
    const tokenParts = async (): Promise<string[]> => (await node.json(["cluster", "token", "n2"])).token.split(".");
    expect(await tokenParts()).toHaveLength(3);
    expect(await node.json(["cluster", "upgrade", "--finish"])).toMatchObject({ level: newestLevel });
    expect(await tokenParts()).toHaveLength(4);
    await node.restart();
    expect((await cluster.vmWithPid("db")).pid).toBe(pid);
    expect([await dataOf("db"), await old("kv get /a/colour --consistent")]).toEqual(["precious", "blue\n"]);
    const { worker } = JSON.parse(await old("worker register --label zone=a --json"));
    expect(worker).toMatchObject({ cpus: 3, memoryMib: 1024, diskMib: 1024 });

    for (const [schedule, data] of Object.entries({ early: "earliest", late: "precious" })) {
      await node.json(["vm", "restore", "db", "--schedule", schedule, "--name", schedule, "--start", "--wait"]);
      expect(await dataOf(schedule)).toBe(data);
    }
  },
);

const withoutGuest = missing ?? missingForQemu();
const skipped = withoutGuest === null ? "" : `: skipped, ${withoutGuest}`;

test.skipIf(withoutGuest !== null)(
  `a PC of ${level5Commit} moves live, and gets new devices at its next start${skipped}`,
  async () => {
    await run.stopClusters();
    const waits = ["--wait", "--timeout", "180s"];
    const cluster = await run.cluster(2, { ...steadyVms, program: former });
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    const old = async ({ address }: TestNode, ...words: readonly string[]) =>
      succeeded(
        await blixard(words, { program: former, directory: run.directory, environment: { BLIXARD_ADDR: address } }),
      );
    for (const node of cluster.nodes) await old(node, "worker", "register");
    writeFileSync(join(run.directory, "counting.raw"), countingDisk());
    await old(n1, "image", "import", "counting.raw", "--name", "counting", "--memory", "32");
    await old(n1, "vm", "create", "pc", "--image", "counting", "--node", "n1", ...waits);
    for (const node of cluster.nodes) {
      node.launchOptions = steadyVms;
      await node.restart();
    }
    await (await readyLeader(cluster)).json(["cluster", "upgrade", "--finish"]);
    await cluster.workersAreHealthy();
    const { uuid } = await cluster.vmWithPid("pc");

    await n1.json(["vm", "migrate", "pc", "--to", "n2", "--live", ...waits]);
    const counts = () => countsOn(readFileSync(join(n2.dataDir, "vms", uuid, "disk.raw")));
    const { rounds } = counts();
    await eventually(() => counts().rounds > rounds + 2, 90_000, "the guest counts on n2");
    expect(counts().differences).toBe(0);
    const guest = () => eventually(async () => (await cluster.vm("pc")).guest, 90_000, "QEMU describes its guest");
    expect(await guest()).not.toHaveProperty("extras");
    await n1.json(["vm", "restart", "pc", "--force", ...waits]);
    expect(await guest()).toMatchObject({ extras: ["balloon", "cdrom", "tablet"] });
  },
);
