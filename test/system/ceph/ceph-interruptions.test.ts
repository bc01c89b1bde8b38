/** Work on volumes in Ceph whose daemon dies, or that lasts long (row D7). `ceph-disks.ts` explains pictures. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";

import { CephDisks, draw, until } from "../support/ceph-disks.ts";
import { missingForCeph } from "../support/ceph.ts";
import { shortLeases } from "../support/cluster.ts";
import { expectRefusal, programFileIn, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const onVictim = "--storage big --node n3";
let disks: CephDisks;
let victim: TestNode;

const at = (name: string): string => join(run.directory, name);
const give = (line: string) => disks.give(line);

/** Runs the command, and kills the daemon of n3 before it sends this request to Ceph. */
function killAt(request: string, line: string) {
  return disks.atRequest(
    request,
    () => disks.attempt(line),
    () => victim.kill9(),
  );
}

async function failsAt(request: string, line: string): Promise<void> {
  const { status, stderr } = await killAt(request, line);
  expect(status, stderr).not.toBe(0);
  expect(stderr).not.toMatch(/this is a bug/i);
}

const hasLeft = (name: string) =>
  until(`${name} has another worker`, async () => expect((await disks.cluster.vm(name)).ownerName).not.toBe("n3"));

describe.skipIf((missingForQemu() ?? missingForCeph()) !== null)("interrupted work in Ceph", () => {
  beforeAll(async () => {
    disks = await CephDisks.start(run, 3, { flags: shortLeases().flags });
    victim = disks.cluster.node("n3");
  });
  afterEach(() => disks.reset());
  afterAll(() => disks?.ceph.end());

  test("another worker undoes a rollback before the next start", async () => {
    const vm = await disks.create("db", "La..bbbb....", onVictim);
    await give("snapshot create db one");
    await draw(vm, " c  ....   d");
    await give("vm stop db --force --wait");
    await failsAt("blixard.done.", "snapshot restore db one --yes");
    expect(await disks.inCeph("db")).toBe("La..bbbb....");
    await hasLeft("db");
    await give("vm start db --wait");
    expect([await disks.inCeph("db"), await disks.inCeph("db", "one")]).toEqual(["Lc.........d", "La..bbbb...."]);
  });

  test("a restore in place is undone before the next backup, and unfinished images are deleted", async () => {
    const vm = await disks.create("db", "La...b", onVictim);
    await give(`vm backup db ${at("early.vmbackup")}`);
    await draw(vm, " .c");
    await give("vm stop db --force --wait");
    await failsAt("blixard.done.", `vm restore ${at("early.vmbackup")} --in-place --yes`);
    expect(await disks.images()).toHaveLength(2);
    await hasLeft("db");
    await give(`vm backup db ${at("late.vmbackup")}`);
    expect(await disks.inBackup(at("late.vmbackup"))).toBe("L.c..b");

    await victim.start();
    await disks.cluster.workersAreHealthy();
    await failsAt("blixard.complete", "vm clone db twin --node n3");
    await victim.start();
    await until("only db has an image", async () => expect(await disks.images()).toHaveLength(1));
    expect(await disks.inCeph("db")).toBe("L.c..b");
    await disks.holdsAreGone("db");
  });

  test("a restore in place may copy for longer than a request lasts", async () => {
    const vm = await disks.create("db", "La", onVictim);
    await give(`vm backup db ${at("slow.vmbackup")}`);
    await draw(vm, " b");
    await give("vm stop db --force --wait");
    const restore = () => disks.attempt(`vm restore ${at("slow.vmbackup")} --in-place --yes`);
    succeeded(
      await disks.atRequest("diff --whole-object --format json " + (await disks.imageOf("db")), restore, () =>
        delay(65_000),
      ),
    );
    expect(await disks.inCeph("db")).toBe("La");
  });

  test("the image of a clone is deleted when its command is killed", async () => {
    await disks.create("db", "La");
    const words = ["vm", "clone", "db", "twin", "--addr", disks.cluster.any.address];
    let command: ChildProcess;
    const begin = () =>
      once((command = spawn(programFileIn(undefined), words, { cwd: run.directory, stdio: "ignore" })), "exit");
    await disks.atRequest("blixard.writer.", begin, async () => command.kill("SIGKILL"));
    await until("only db has an image", async () => expect(await disks.images()).toHaveLength(1));
    await disks.holdsAreGone("db");
  });

  test("a deletion that hangs while another worker completes it holds up no later one", async () => {
    await disks.create("db", "La", onVictim);
    await disks.atRequest(
      "rm --no-progress",
      () => give("vm delete db --yes --wait"),
      async () => {
        victim.pause();
        await until("another worker has deleted it", async () => expect(await disks.images()).toEqual([])).finally(() =>
          victim.resume(),
        );
        await disks.cluster.workersAreHealthy();
        await disks.create("web", "La", onVictim);
        await give("vm delete web --yes --wait");
        await until("the later image is deleted", async () => expect(await disks.images()).toEqual([]));
      },
    );
  });

  test("while Ceph is down, snapshots and backups fail, and name the pool", async () => {
    await disks.create("db", "La", onVictim);
    await give("snapshot create db one");
    await give("vm stop db --force --wait");
    disks.ceph.freeze();
    try {
      await until("the worker knows it", async () =>
        expect((await give("pool list --filter name=big --filter worker=n3")).pools).toMatchObject([
          { state: "unavailable" },
        ]),
      );
      const verbs = ["list db", "create db two", "restore db one --yes", "delete db one --yes"];
      const lines = [...verbs.map((verb) => `snapshot ${verb}`), `vm backup db ${at("none.vmbackup")}`];
      const outcomes = await Promise.all(lines.map((line) => disks.attempt(line)));
      for (const outcome of outcomes) expectRefusal(outcome, 1, "POOL_UNAVAILABLE", /pool big/);
    } finally {
      await disks.ceph.resume();
    }
    await until("the pool is available", async () => {
      const { pools } = await give("pool list --filter name=big --filter state=available");
      expect(pools).toHaveLength(3);
    });
    await until("the snapshot is listed", async () => expect(await disks.snapshotsOf("db")).toHaveLength(1));
  });

  test("moves into and out of Ceph begin again", async () => {
    const vm = await disks.create("web", "La...b", "--node n3");
    await give("snapshot create web one");
    await draw(vm, " .c");
    await give("vm stop web --force --wait");
    const snapshots = await disks.snapshotsOf("web");
    await killAt("blixard.complete", "vm migrate web --storage big");
    expect(await disks.inFiles("web")).toBe("L.c..b");
    await victim.start();
    await until("the files are deleted", async () => expect(existsSync(await vm.diskPath())).toBe(false));
    expect([await disks.inCeph("web"), await disks.inCeph("web", "one")]).toEqual(["L.c..b", "La...b"]);

    await disks.cluster.workersAreHealthy();
    await killAt("snap rm", "vm migrate web --storage default");
    expect(await disks.inCeph("web")).toBe("L.c..b");
    await victim.start();
    await until("the images are deleted", async () => expect(await disks.images()).toEqual([]));
    expect([await disks.inFiles("web"), await disks.inFiles("web", "one")]).toEqual(["L.c..b", "La...b"]);
    expect(await disks.snapshotsOf("web")).toEqual(snapshots);
  });

  test.for(["running", "stopped"])("the next worker of a %s VM removes the snapshot of a backup", async (state) => {
    await disks.create("db", "La", onVictim);
    if (state === "stopped") await give("vm stop db --force --wait");
    await failsAt("diff --whole-object", `vm backup db ${at("lost.vmbackup")}`);
    expect(existsSync(at("lost.vmbackup"))).toBe(false);
    await hasLeft("db");
    if (state === "stopped") await give("snapshot create db one");
    await disks.holdsAreGone("db");
    expect(await disks.inCeph("db")).toBe("La");
  });
});
