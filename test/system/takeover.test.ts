/** A second copy takes over with an image that only the owner had, and from a disk that fails (row D5). */

import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { bootIso, countingDisk } from "./boot-disk.ts";
import { type Cluster, steadyVms } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import { expectRefusal, succeeded } from "./program.ts";
import { missingForQemu } from "./qemu-here.ts";
import { useRun } from "./run.ts";
import type { TestNode } from "./test-node.ts";

const run = useRun();
const waitMs = 180_000;
const waits = ["--wait", "--timeout", `${waitMs}ms`];
let cluster: Cluster;

/** QEMU runs in the directory of its VM. One flush fails for each file `fail` there. */
const failingFlush = `#include <errno.h>
#include <unistd.h>
#include <sys/syscall.h>
int fdatasync(int fd) { if (unlink("fail") == 0) { errno = EIO; return -1; } return syscall(SYS_fdatasync, fd); }
`;

/** Returns a search path in which QEMU has `failingFlush`. */
function pathWithFailingQemu(): string {
  const [bin, path = ""] = [join(run.directory, "bin"), process.env["PATH"]];
  mkdirSync(bin);
  execFileSync("gcc", ["-shared", "-fPIC", "-o", join(bin, "fail.so"), "-x", "c", "-"], { input: failingFlush });
  const script = `#!/bin/sh\nPATH='${path}' LD_PRELOAD='${bin}/fail.so' exec qemu-system-x86_64 "$@"\n`;
  writeFileSync(join(bin, "qemu-system-x86_64"), script, { mode: 0o700 });
  return `${bin}:${path}`;
}

async function importImage(file: string, content: Buffer, name: string): Promise<void> {
  writeFileSync(join(run.directory, file), content);
  await cluster.node("n1").json(["image", "import", join(run.directory, file), "--name", name, "--memory", "32"]);
}

describe.skipIf(missingForQemu("qemu-nbd", "gcc") !== null)("two workers", () => {
  beforeAll(async () => {
    cluster = await run.cluster(2, { ...steadyVms, environment: { PATH: pathWithFailingQemu() } });
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
  });

  test("the only copy of an image in use is a warning, until the worker of a second copy has fetched it", async () => {
    const n1 = cluster.node("n1");
    const warnings = async () =>
      (await n1.json(["cluster", "health"])).warnings.filter((it: string) => /image/.test(it));
    await importImage("setup.iso", bootIso("from the CD "), "setup");
    await n1.json(["vm", "create", "box", "--image", "setup", "--disk", "1", "--node", "n1", "--no-start"]);
    expect(await warnings()).toEqual([expect.stringContaining("only n1 holds image setup, which VM box uses")]);
    await n1.json(["vm", "set", "box", "--replicas", "2"]);
    await eventually(async () => (await cluster.vm("box")).secondCopy.lacks === undefined, waitMs, "n2 has the image");
    expect((await n1.json(["image", "inspect", "setup", "--consistent"])).holders).toHaveLength(2);
  });

  test("no VM gets the port of a daemon", async () => {
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    const publish = ["--publish", `${n2.address.split(":")[1]}:80`];
    const create = ["vm", "create", "web", "--no-start"];
    expectRefusal(await n1.cli([...create, ...publish]), 6, "ALREADY_EXISTS", /daemon of node n2/);
    await n1.json(create);
    expectRefusal(await n1.cli(["vm", "set", "web", ...publish]), 6, "ALREADY_EXISTS", /daemon of node n2/);
  });

  test("after one failed flush, a VM with a copy in sync runs there, and one without says what to do", async () => {
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    await importImage("counting.raw", countingDisk(), "counting");
    const failAfterStart = async (name: string, replicas: string): Promise<string> => {
      await n1.json(["vm", "create", name, "--image", "counting", "--node", "n1", "--replicas", replicas, ...waits]);
      const { uuid } = await cluster.vm(name);
      writeFileSync(join(n1.dataDir, "vms", uuid, "fail"), "");
      return uuid;
    };
    await failAfterStart("alone", "1");
    const uuid = await failAfterStart("db", "2");

    const runsOnCopy = async (): Promise<boolean> => {
      const { ownerName, observed } = await cluster.vm("db");
      return ownerName === "n2" && observed === "running";
    };
    await eventually(runsOnCopy, waitMs, "db runs on n2");
    expect(n2.log).toContain("is here as its second copy");
    expect(succeeded(await n1.cli(["events"])).stdout).toContain("its disk fails, so it restarts from its second copy");
    const disk = () => readFileSync(join(n2.dataDir, "vms", uuid, "disk.raw"));
    const before = disk();
    await eventually(() => !disk().equals(before), waitMs, "the guest writes again");

    await eventually(async () => /vm restart alone --force/.test((await cluster.vm("alone")).advice), waitMs, "advice");
    expect(await cluster.vm("alone")).toMatchObject({ observed: "paused", waiting: "its disk fails on its worker" });
    await n1.json(["vm", "restart", "alone", "--force", ...waits]);
    expect((await cluster.vm("alone")).observed).toBe("running");
    await n1.json(["vm", "stop", "alone", "db", "--force", "--wait"]);
  });
});
