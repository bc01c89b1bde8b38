/** A running guest changes from direct I/O to the page cache when its disk gets a replica (row X9). */

import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { countingDisk, countsOn } from "../support/boot-disk.ts";
import { steadyVms } from "../support/cluster.ts";
import { hasDirectVolume } from "../support/direct-files.ts";
import { eventually } from "../support/eventually.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const waitMs = 180_000;
const waits = ["--wait", "--timeout", `${waitMs}ms`];

test("a guest that writes all the time loses nothing, and both copies are equal", async ({ skip }) => {
  const missing = missingForQemu("qemu-nbd");
  if (missing !== null) skip(missing);
  const cluster = await run.cluster(2, steadyVms);
  await cluster.work();
  const n1 = cluster.node("n1");
  const data = randomBytes(4 * 2 ** 20);
  writeFileSync(join(run.directory, "counting.raw"), Buffer.concat([countingDisk(), data]));
  await n1.json(["image", "import", join(run.directory, "counting.raw"), "--name", "counting", "--memory", "32"]);
  await n1.json(["vm", "create", "db", "--image", "counting", "--node", "n1", ...waits]);
  const { pid, uuid } = await cluster.vmWithPid("db");
  if (!hasDirectVolume(pid)) skip("the temporary directory has no direct I/O with io_uring");
  const diskOn = (node: string): Buffer => readFileSync(join(cluster.node(node).dataDir, "vms", uuid, "disk.raw"));
  // This also fills the page cache with blocks that the guest overwrites next.
  const countsIn = async (node: string): Promise<void> => {
    const { rounds } = countsOn(diskOn(node));
    await eventually(() => countsOn(diskOn(node)).rounds > rounds + 2, waitMs, `the guest writes to ${node}`);
  };
  await countsIn("n1");

  await n1.json(["vm", "set", "db", "--replicas", "2"]);
  await eventually(async () => (await cluster.vm("db")).secondCopy?.state === "in-sync", waitMs, "the copy is in sync");
  await countsIn("n2");
  // A direct write could outlive a killed QEMU, and change this copy after it was compared with the other one.
  expect([(await cluster.vm("db")).pid, hasDirectVolume(pid)]).toEqual([pid, false]);
  await n1.json(["vm", "pause", "db", ...waits]);
  const copy = diskOn("n2");
  expect(countsOn(copy).differences).toBe(0);
  expect([copy.equals(diskOn("n1")), copy.subarray(-data.length).equals(data)]).toEqual([true, true]);
});
