/** A snapshot belongs to its VM, on whichever worker it lies (row D6). */

import { randomUUID } from "node:crypto";
import { closeSync, existsSync, openSync, readFileSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { pageWith, startWebCommand, type Web } from "../support/browser.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { call, hasQemu } from "../support/web-cluster.ts";

const run = useRun();
const waitMs = 120_000;
const wait = ["--wait", "--timeout", `${waitMs}ms`];
const step = story("the snapshots of a VM that moves");
let cluster: Cluster;
let [n1, n2, n3] = [] as unknown as [TestNode, TestNode, TestNode];
let web: Web;
let uuid = "";

const fileOn = (node: TestNode, file = ""): string => join(node.dataDir, "vms", uuid, file);
const diskOn = (node: TestNode): string => readFileSync(fileOn(node, "disk.raw")).toString("utf8", 0, 3);

function writeDisk(node: TestNode, text: string): void {
  const file = openSync(fileOn(node, "disk.raw"), "r+");
  writeSync(file, text);
  closeSync(file);
}

async function listed(): Promise<readonly string[]> {
  const { snapshots } = await n1.json(["snapshot", "list", "db"]);
  return snapshots.map(({ snapshot, nodeName }: Json) => `${snapshot} ${nodeName}`);
}

/** Restores a snapshot, and deletes the one with the former content. Returns the beginning of the disk. */
async function restored(snapshot: string, owner: TestNode): Promise<string> {
  const { former } = await n1.json(["snapshot", "restore", "db", snapshot]);
  await n1.json(["snapshot", "delete", "db", former]);
  return diskOn(owner);
}

step("are listed and restored after a move and a rename", async () => {
  cluster = await run.cluster(3, steadyLeader);
  await cluster.work("--disk", "1024", "--timeout", `${waitMs}ms`);
  [n1, n2, n3] = cluster.nodes as [TestNode, TestNode, TestNode];
  uuid = (await n1.json(["vm", "create", "old", "--driver", "process", "--disk", "8", "--node", "n3", ...wait])).vm
    .uuid;
  await n1.json(["vm", "stop", "old", ...wait]);
  for (const name of ["one", "two"]) {
    writeDisk(n3, name);
    await n1.json(["snapshot", "create", "old", name]);
  }
  await n1.json(["vm", "migrate", "old", "--to", "n2", ...wait]);
  await n1.json(["vm", "rename", "old", "db"]);
  expect(await listed()).toEqual(["one n3", "two n3"]);
  expect(await restored("one", n2)).toBe("one");
  expectRefusal(await n1.cli(["snapshot", "create", "db", "one"]), 6, "ALREADY_EXISTS", /on worker n3/);
  expect(await n1.json(["worker", "status", "n3", "--consistent"])).toMatchObject({
    snapshotCount: 2,
    snapshotMib: 2,
    freeDiskMib: 1024 - 8 - 2,
  });
});

step("are shown, restored and deleted by the web page", async () => {
  web = await startWebCommand(run.directory, ["--addr", n1.address]);
  await pageWith(web.url, "/vms/db", ({ page }) => page.is === "workload" && page.snapshots[1]?.worker === "n3");
  const change = (action: string, snapshot: string) =>
    call(web.url, "Vm.ChangeSnapshot", { name: "db", snapshot, action, confirm: snapshot });
  expect(await change("restore", "two")).toEqual({
    value: { title: "Snapshot two is restored", notes: expect.any(Array) },
  });
  expect(diskOn(n2)).toBe("two");
  const [former = ""] = await listed();
  for (const snapshot of [former.split(" ")[0] ?? "", "two@n3"])
    expect(await change("delete", snapshot)).toEqual({ value: {} });
  expect(await listed()).toEqual(["one n3"]);
});

step.skipIf(!hasQemu)("the page plans the move of a VM without counting its own port as taken", async () => {
  await n1.json(["vm", "create", "shop", "--publish", `${await freeAddress()}:80`, "--no-start"]);
  const fitting = Array.from({ length: 3 }, () => ({ fits: true }));
  await pageWith(web.url, "/vms/shop", ({ page }) => page.is === "workload");
  expect(await call(web.url, "Vm.Plan", { name: "shop", isMove: true })).toMatchObject({ value: { workers: fitting } });
  await n1.json(["vm", "delete", "shop", ...wait]);
});

step("are named while their worker does not answer", async () => {
  await n3.stop();
  const sentence = "list is incomplete: worker n3 does not answer, and stores one";
  const list = () => n1.cli(["snapshot", "list", "db"]).then(succeeded);
  expect((await eventually(list, waitMs, "the cluster has a leader")).stderr).toContain(sentence);
  expectRefusal(await n1.cli(["snapshot", "restore", "db", "one"]), 6, "WRONG_STATE", /may be on worker n3/);
  await pageWith(
    web.url,
    "/vms/db",
    ({ page }) => page.is === "workload" && page.diskWarnings.join().includes(sentence),
  );
  writeDisk(n2, "new");
  await n1.json(["snapshot", "create", "db", "one"]);
});

step("are found and counted if a former release has made them", async () => {
  writeFileSync(fileOn(n3, "snapshots/zero.raw"), Buffer.alloc(8 * 2 ** 20, "0"));
  await n3.start();
  await eventually(async () => (await n1.json(["worker", "status", "n3"])).snapshotMib === 9, waitMs, "n3 reports");
  await cluster.workersAreHealthy();
  await eventually(async () => (await listed()).length > 1, waitMs, "n3 answers");
  expect(await listed()).toEqual(["one n2", "one@n3 n3", "zero n3"]);
  expect(await restored("one@n3", n2)).toBe("one");
  expect(await restored("one", n2)).toBe("new");
});

step("keep their worker from being removed, and follow the VM in a drain", async () => {
  for (const topic of ["worker", "cluster"])
    expectRefusal(await n1.cli([topic, "remove", "n3"]), 6, "WRONG_STATE", /stores snapshot one of VM db and 1 more/);
  await n1.json(["worker", "drain", "n3", "--monitor", "--timeout", `${waitMs}ms`]);
  expect(await listed()).toEqual(["one n2", "one-2 n2", "zero n2"]);
  expect(await restored("one-2", n2)).toBe("one");
  expect(await restored("zero", n2)).toBe("000");
  await n1.json(["worker", "undrain", "n3"]);
});

step("follow the VM before the copy beside them is deleted", async () => {
  await n1.json(["vm", "migrate", "db", "--to", "n1", ...wait]);
  await n1.json(["snapshot", "create", "db", "at-n1"]);
  await n1.json(["vm", "migrate", "db", "--to", "n3", ...wait]);
  await n1.json(["snapshot", "create", "db", "at-n3"]);
  const request = { client: randomUUID(), sequence: 1, acknowledged: 1 };
  const byProgram = n1.ask((client) => client.vm.forgetVolume({ request, vm: "db", node: "n2" }));
  await expect(byProgram).rejects.toThrow(/only on worker n2.*: one, one-2, zero/);
  const { stderr } = succeeded(await n1.cli(["volume", "forget", "db", "n2"]));
  expect(stderr).toContain("these snapshots have moved to the worker of VM db: one, one-2, zero");
  expect(await listed()).toEqual(["at-n1 n1", "at-n3 n3", "one n3", "one-2 n3", "zero n3"]);
  expect(readFileSync(fileOn(n3, "snapshots/zero.raw")).equals(Buffer.alloc(8 * 2 ** 20, "0"))).toBe(true);
  for (const snapshot of ["one", "one-2", "zero"]) await n1.json(["snapshot", "delete", "db", snapshot]);
  await eventually(async () => !existsSync(fileOn(n2)), waitMs, "n2 deletes its copy");
  const isDropped = async () => (await n1.json(["volume", "list", "--consistent"])).volumes.length === 2;
  await eventually(isDropped, waitMs, "n2 reports that");
  await n1.json(["vm", "migrate", "db", "--to", "n2", ...wait]);
});

step("are named when they are lost with a dead worker", async () => {
  await n3.kill9();
  expectRefusal(await n1.cli(["volume", "forget", "db", "n3"]), 6, "WRONG_STATE", /n3 may have snapshots of VM db/);
  const drain = ["worker", "drain", "n3", "--dead", "--assert", "off", "--yes"];
  const drained = await eventually(() => n1.cli(drain).then(succeeded), waitMs, "n3 counts as off");
  expect(drained.stderr).toContain("snapshot at-n3 of VM db stays on n3: worker n3 does not answer");
  const { stderr } = succeeded(await n1.cli(["cluster", "remove", "n3"]));
  expect(stderr).toContain("these snapshots are lost with worker n3: at-n3 of VM db");
  expect(await n1.json(["snapshot", "list", "db"])).toMatchObject({ snapshots: [{ nodeName: "n1" }], unreachable: [] });
});

step("are deleted with the VM on all workers", async () => {
  await n1.json(["vm", "delete", "db", ...wait]);
  const isFree = async () => (await n1.json(["worker", "status", "n1"])).freeDiskMib === 1024;
  await eventually(isFree, waitMs, "the room is free");
  expect([n1, n2].filter((node) => existsSync(fileOn(node)))).toEqual([]);
});
