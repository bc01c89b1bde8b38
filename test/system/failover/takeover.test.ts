/** A replica takes over with an image that only the owner had, and from a disk that fails (row D5). */

import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { bootIso, countingDisk } from "../support/boot-disk.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { killIfThere, processesIn } from "../support/own-processes.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";
import { programDirectory } from "../support/program-directory.ts";
import { machineObstacle } from "../../../src/drivers/confinement/confinement-support.ts";

const run = useRun();
const waitMs = 180_000;
const waits = ["--wait", "--timeout", `${waitMs}ms`];
let cluster: Cluster;

/** In the run directory, where QEMU can delete it. */
const failFile = (await machineObstacle()) === null ? "own/fail" : "fail";

/** QEMU runs in the directory of its VM. One flush fails for each file `fail` there. */
const failingFlush = `#include <errno.h>
#include <unistd.h>
#include <sys/syscall.h>
int fdatasync(int fd) { if (unlink(FAIL) == 0) { errno = EIO; return -1; } return syscall(SYS_fdatasync, fd); }
`;

/** Returns a search path in which QEMU has `failingFlush`. It lacks io_uring, so all disks use the page cache. */
function pathWithFailingQemu(): string {
  const bin = programDirectory(run.directory);
  const path = process.env["PATH"];
  execFileSync("gcc", ["-shared", "-fPIC", `-DFAIL="${failFile}"`, "-o", join(bin, "fail.so"), "-x", "c", "-"], {
    input: failingFlush,
  });
  const script = `#!/bin/sh
case "$*" in *io_uring*) exit 1 ;; esac
PATH='${path}' LD_PRELOAD='${bin}/fail.so' exec qemu-system-x86_64 "$@"
`;
  writeFileSync(join(bin, "qemu-system-x86_64"), script, { mode: 0o755 });
  return `${bin}:${path}`;
}

async function importImage(file: string, content: Buffer, name: string): Promise<void> {
  writeFileSync(join(run.directory, file), content);
  await cluster.node("n1").json(["image", "import", join(run.directory, file), "--name", name, "--memory", "32"]);
}

/** Creates a VM on n1 whose guest writes through to its disk all the time. Returns its uuid. */
async function createWriter(name: string, replicas: string): Promise<string> {
  await importImage("counting.raw", countingDisk(), "counting");
  await cluster.any.json([
    "vm",
    "create",
    name,
    "--image",
    "counting",
    "--node",
    "n1",
    "--replicas",
    replicas,
    ...waits,
  ]);
  return (await cluster.vm(name)).uuid;
}

const failFlush = (uuid: string) => writeFileSync(join(cluster.node("n1").dataDir, "vms", uuid, failFile), "");
const diskOn = ({ dataDir }: TestNode, uuid: string) => readFileSync(join(dataDir, "vms", uuid, "disk.raw"));

async function writesOn(node: TestNode, uuid: string): Promise<void> {
  const before = diskOn(node, uuid);
  await eventually(() => !diskOn(node, uuid).equals(before), waitMs, "the guest writes");
}

async function advises(name: string, advice: RegExp): Promise<void> {
  await eventually(async () => advice.test((await cluster.vm(name)).advice), waitMs, String(advice));
  expect(await cluster.vm(name)).toMatchObject({ observed: "paused", waiting: "its disk fails on its worker" });
}

async function restartAndDelete(name: string, uuid: string): Promise<void> {
  await cluster.any.json(["vm", "restart", name, "--force", ...waits]);
  await writesOn(cluster.node("n1"), uuid);
  await cluster.any.json(["vm", "delete", name, "--yes", "--wait"]);
}

describe.skipIf(missingForQemu("qemu-nbd", "gcc") !== null)("two workers", () => {
  beforeAll(async () => {
    cluster = await run.cluster(2, { ...steadyVms, environment: { PATH: pathWithFailingQemu() } });
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
  });

  test("the only copy of an image in use is a warning, until the worker of a replica has fetched it", async () => {
    const n1 = cluster.node("n1");
    const warnings = async () =>
      (await n1.json(["cluster", "health", "--members"])).warnings.filter((it: string) => /image/.test(it));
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

  test("after one failed flush, a VM runs on the worker of its copy, and keeps its snapshot", async () => {
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    const uuid = await createWriter("db", "2");
    await n1.json(["snapshot", "create", "db", "early", "--timeout", `${waitMs}ms`]);
    failFlush(uuid);
    const runsOnCopy = async (): Promise<boolean> => {
      const { ownerName, observed } = await cluster.vm("db");
      return ownerName === "n2" && observed === "running";
    };
    await eventually(runsOnCopy, waitMs, "db runs on n2");
    expect(n2.log).toContain("is here as its replica");
    expect(succeeded(await n1.cli(["events"])).stdout).toContain("its disk fails, so it restarts from its replica");
    await writesOn(n2, uuid);
    const listed = async () => (await n2.json(["snapshot", "list", "db"])).snapshots[0];
    expect(await eventually(listed, waitMs, "n1 answers")).toMatchObject({ snapshot: "early", nodeName: "n1" });
    await n1.json(["vm", "delete", "db", "--yes", "--wait"]);
  });

  test("a restored guest keeps its identity on the worker of its copy", async () => {
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    const first = await createWriter("saved", "2");
    const backup = join(run.directory, "saved.vmbackup");
    await n1.json(["vm", "stop", "saved", "--force", "--wait"]);
    await n1.json(["vm", "backup", "saved", backup]);
    const { uuid } = (await n1.json(["vm", "restore", backup, "--name", "back", "--node", "n1", "--start", ...waits]))
      .vm;
    await eventually(async () => (await cluster.vm("back")).secondCopy.state === "in-sync", waitMs, "it has a copy");
    failFlush(uuid);
    const seed = await eventually(
      () => readFileSync(join(n2.dataDir, "vms", uuid, "seed.iso"), "latin1") || null, // empty while it is written
      waitMs,
      "it starts on n2",
    );
    expect(seed).toContain(`instance-id: "${first}"\nlocal-hostname: "saved"\n`);
    await n1.json(["vm", "delete", "saved", "back", "--yes", "--wait"]);
  });

  test("a VM without a copy says what to do, and that helps", async () => {
    const uuid = await createWriter("alone", "1");
    failFlush(uuid);
    await advises("alone", /vm restart alone --force/);
    await restartAndDelete("alone", uuid);
  });

  test("a guest whose flush has failed does not continue when its copy is lost, too", async () => {
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    const uuid = await createWriter("stuck", "2");
    await n1.json(["vm", "create", "big", "--driver", "process", "--cpus", "8", "--node", "n2"]);
    failFlush(uuid);
    await advises("stuck", /cannot go to worker n2 .* cpus/);
    const before = diskOn(n1, uuid);
    for (const { pid, commandLine } of processesIn(n2.dataDir))
      if (commandLine[0] === "qemu-nbd") killIfThere(pid, "SIGKILL");
    await eventually(async () => /waits for its own disk/.test((await cluster.vm("stuck")).doing), waitMs, "unlinked");
    await advises("stuck", /no replica in sync/);
    expect(diskOn(n1, uuid).equals(before)).toBe(true);
    await restartAndDelete("stuck", uuid);
    await n1.json(["vm", "delete", "big", "--yes", "--wait"]);
  });
});
