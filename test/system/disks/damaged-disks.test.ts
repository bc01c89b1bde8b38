/** What an operator sees of a damaged disk, and can do about it (row D2). */

import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, statfsSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { beforeAll, beforeEach, describe, expect, test } from "vitest";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import {
  createMarkedVm,
  damages,
  diskOf,
  goodFiles,
  importMarkedImage,
  isGood,
  mib,
  waits,
  writeAt,
} from "../support/marked-disk.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
let cluster: Cluster;
const give = (line: string, ...more: string[]) => cluster.any.cli([...line.split(" "), ...more]);
const must = (line: string, ...more: string[]) => cluster.any.json([...line.split(" "), ...more]);
const until = (holds: () => Promise<boolean>, what: string) => eventually(holds, 180_000, what);
const on = (node: string, uuid: string): string => diskOf(cluster.node(node), uuid);
const health = async (): Promise<string> => (await give("cluster health --members")).stderr;
const inSync = () => until(async () => (await cluster.vm("db")).secondCopy.state === "in-sync", "the copy is in sync");
const snapshots = async (): Promise<string[]> =>
  (await must("snapshot list db")).snapshots.map(({ snapshot }: { snapshot: string }) => snapshot);

describe.skipIf(missingForQemu("qemu-nbd") !== null)("a damaged disk", () => {
  beforeAll(async () => {
    cluster = await run.cluster(2, { flags: [...(steadyVms.flags ?? []), "--scrub-every", "2s"] });
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
    await importMarkedImage(cluster, run.directory);
  });
  beforeEach(() => cluster.reset());

  test("with one copy, nothing uses it; the refusal names what is left, and a flag starts with the rest", async () => {
    const uuid = await createMarkedVm(cluster, "db");
    await must("snapshot create db monday");
    await must("vm resize db --disk 12");
    await must("vm kill db", ...waits);
    // It is larger than before its growth.
    truncateSync(on("n1", uuid), 10 * mib);

    const truncated = /is truncated from 12 MiB to 10 MiB/;
    expectRefusal(await give("vm backup db", join(run.directory, "db.vmbackup")), 1, "DISK_FAILED", truncated);
    expectRefusal(await give("vm migrate db --to n2", ...waits), 1, "DRIVER_FAILED", truncated);
    const { stderr } = await give("vm start db", ...waits);
    expect(stderr).toMatch(/to 10 MiB\. It has the snapshots monday: .* backup .* --accept-data-loss` starts/s);
    expect(statSync(on("n1", uuid)).size).toBe(10 * mib);
    expect(await health()).toMatch(/a disk of VM db was found damaged; .* on n1: the disk .* is truncated/);

    const started = await cluster.node("n2").cli(["vm", "start", "db", "--accept-data-loss", ...waits]);
    expect(succeeded(started).stderr).toMatch(/starts with zeros .* snapshot damaged-/);
    const kept = join(dirname(on("n1", uuid)), "snapshots", `${(await snapshots())[0]}.raw`);
    expect([on("n1", uuid), kept].map((path) => [statSync(path).size / mib, isGood(path)])).toEqual([
      [12, true],
      [10, true],
    ]);
  });

  test("a file of an earlier release may wait for growth, unless its copy is larger", async () => {
    const uuid = await createMarkedVm(cluster, "db", "--replicas", "2");
    const forgetSize = () => rmSync(join(dirname(on("n1", uuid)), "disk.json"));
    await must("vm kill db", ...waits);
    await must("vm resize db --disk 12");
    forgetSize();
    expect((await must("vm start db", ...waits)).vm).toMatchObject({ ownerName: "n1" });
    await inSync();
    expect(await health()).not.toContain("damaged");

    await must("vm kill db", ...waits);
    forgetSize();
    damages.cut(on("n1", uuid));
    expect(succeeded(await give("vm start db", ...waits)).stderr).toMatch(/was found damaged; .* on n1: .* truncated/);
    expect(await cluster.vm("db")).toMatchObject({ ownerName: "n2", observed: "running" });
    await inSync();
    expect(goodFiles(cluster, uuid)).toEqual([on("n1", uuid), on("n2", uuid)]);
    expect(await snapshots()).toEqual([expect.stringMatching(/^damaged-/)]);
  });

  test("if both copies are damaged, the start fails once, and a start with the rest keeps the other copy", async () => {
    const uuid = await createMarkedVm(cluster, "db", "--replicas", "2");
    await must("vm kill db", ...waits);
    damages.cut(on("n1", uuid));
    truncateSync(on("n2", uuid), 7 * mib);
    expectRefusal(await give("vm start db", ...waits), 1, "DRIVER_FAILED", /Its replica on n2 cannot take over/);
    expect(await health()).toMatch(/on n1: .* to 1 MiB.*on n2: .* to 7 MiB|on n2: .* to 7 MiB.*on n1: .* to 1 MiB/s);
    await must("vm start db --accept-data-loss", ...waits);
    await inSync();
    expect(goodFiles(cluster, uuid)).toEqual([expect.stringMatching(/\/n2\/.*\/passed-over-\d+\.raw$/)]);
  });

  test("a scrub keeps the other version for a clone and a rollback, and warns until it is acknowledged", async () => {
    const uuid = await createMarkedVm(cluster, "db", "--replicas", "2");
    const status = async (): Promise<string> => succeeded(await give("vm status db")).stdout;
    await until(async () => /^scrub +last completed 20/m.test(await status()), "a scrub is complete");
    damages.changed(on("n1", uuid));
    await until(async () => !isGood(on("n2", uuid)), "the resync has copied the damage");
    await inSync();
    const [snapshot = ""] = await snapshots();
    const found = new RegExp(`differ at 5 MiB; snapshot ${snapshot} keeps`);
    await cluster.node("n2").restart();
    await cluster.leader();
    expect([await status(), await health()]).toEqual([expect.stringMatching(found), expect.stringMatching(found)]);

    const { vm } = await must(`vm clone db other --snapshot ${snapshot}`);
    expect(isGood(on(vm.ownerName, vm.uuid))).toBe(true);
    await must("vm kill db", ...waits);
    await must(`snapshot restore db ${snapshot} --yes`);
    expect(isGood(on("n1", uuid))).toBe(true);
    expect(await health()).toMatch(found);
    expect((await must("volume acknowledge db")).damages).toMatchObject([{ kind: "differs", worker: "n1" }]);
    expect(await health()).not.toContain("damaged");
  });

  test.skipIf(process.getuid?.() !== 0)(
    "without room for both versions, the copy is filled only after the acknowledgement (needs root)",
    async () => {
      const small = join(cluster.node("n2").dataDir, "vms");
      mkdirSync(small, { recursive: true });
      execFileSync("mount", ["-t", "tmpfs", "-o", "size=128m,mode=700", "tmpfs", small]);
      try {
        const uuid = await createMarkedVm(cluster, "db");
        await must("vm kill db", ...waits);
        writeAt(on("n1", uuid), mib, "x".repeat(4 * mib));
        await must("vm set db --replicas 2");
        await must("vm start db", ...waits);
        await inSync();
        // A worker leaves 64 MiB free.
        const { bavail, bsize } = statfsSync(small);
        writeFileSync(join(small, "filler"), Buffer.alloc(bavail * bsize - 66 * mib, 1));
        damages.changed(on("n1", uuid));

        const refusal = /no free space for both versions.* `blixard volume acknowledge db`/;
        const isRefused = async (): Promise<boolean> => refusal.test((await give("vm status db")).stdout);
        await until(isRefused, "the status says why the copy is not filled");
        await cluster.node("n2").restart();
        await cluster.workersAreHealthy();
        await until(isRefused, "the restarted worker refuses, too");
        expect(goodFiles(cluster, uuid)).toEqual([on("n2", uuid), expect.stringMatching(/\/scrub-.*\.raw$/)]);
        expect(await health()).toMatch(
          /acknowledge db`, which lets a worker without free space delete the other version/,
        );

        await must("volume acknowledge db");
        await inSync();
        expect([goodFiles(cluster, uuid), await snapshots()]).toEqual([[], []]);
        expect(await health()).not.toContain("damaged");
        await cluster.reset();
      } finally {
        execFileSync("umount", ["--lazy", small]);
      }
    },
  );
});
