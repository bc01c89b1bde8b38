/** Which disks a worker takes from the pool of a former member, and from which a VM starts by itself (row O7). */

import { randomUUID } from "node:crypto";
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, renameSync } from "node:fs";
import { symlinkSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { broughtSource } from "../../../../../src/core/state-machine/decisions/disks/brought-disk.ts";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { newestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { applyMembers, applyRecovery } from "../../../../../src/core/state-machine/state/group-events.ts";
import { getVm, replicaOf } from "../../../../../src/core/state-machine/state/query.ts";
import { openRunDirectories } from "../../../../../src/daemon/host/run-directories.ts";
import { unknownDisks } from "../../../../../src/daemon/services/disks/brought-view.ts";
import { FormerPools } from "../../../../../src/daemon/worker/disks/former-pools.ts";
import { LeftDisks } from "../../../../../src/daemon/worker/disks/left-disks.ts";
import { writeDescription } from "../../../../../src/drivers/disks/pools/disk-description.ts";
import { makePoolDirectory } from "../../../../../src/drivers/disks/pools/pool-directory.ts";
import { writeStampNote } from "../../../../../src/drivers/disks/copies/stamp-file.ts";
import { create, StateLog, name, report, worker } from "../../../core/state-machine/state-log.ts";
import { TestPools } from "../../../drivers/disks/pools/test-pools.ts";

const mebibyte = 2 ** 20;
const uuid = randomUUID();
const db = name("db");
const members = ["n1", "owner", "holder"].map((id) => ({ id, name: id, address: id, role: "voter" as const }));

/** `db` runs on `owner`, and has its replica on `holder`. n1 is the new worker, which has mounted their pools. */
class Site {
  readonly log = StateLog.started(newestLevel);
  readonly machine: TestPools;
  /** A command of this kind fails, as in a crash. */
  failing = "";

  private constructor(machine: TestPools) {
    this.machine = machine;
  }

  static async make(): Promise<Site> {
    const site = new Site(await TestPools.with(["fast"]));
    const { log } = site;
    for (const node of ["owner", "holder"]) site.#register(node);
    log.accept(create("db", { uuid, node: "owner", diskMib: 2, driver: "qemu", replicas: 2, storage: name("fast") }));
    log.accept({ kind: "volume-made", name: db, uuid, node: "owner", made: true });
    log.accept(report("db", "running", 1, { node: "owner", uuid }));
    const since = replicaOf(log.state, uuid)!.sinceIndex;
    log.accept({ kind: "volume-in-sync", name: db, uuid, node: "owner", since });
    site.#register("n1");
    return site;
  }

  #register(node: string): void {
    this.log.accept({ kind: "lease-acquire", node, epoch: 0, leaseMs: 1, killBudgetMs: 1 });
    this.log.accept(worker(node, { drivers: ["qemu"] }));
    const sizes = { sizeMib: 100, snapshotMib: 0, totalMib: 100, freeMib: 100 };
    const pools = [{ name: name("fast"), kind: "directory", path: "/mnt", ...sizes } as const];
    this.log.accept({ kind: "worker-report", node, pools });
  }

  get vm() {
    return getVm(this.log.state, "db")!;
  }

  get source() {
    return broughtSource(this.log.state, this.vm);
  }

  get #options() {
    const { dataDir, pools } = this.machine;
    const execute = async ({ command }: { command: Command }): Promise<unknown> => {
      if (command.kind === this.failing) throw new Error("the daemon ends");
      return this.log.accept(command);
    };
    const runs = openRunDirectories({ dataDir }, { pools, poolOf: () => name("fast") });
    const requests = { execute, linearize: async () => undefined };
    return { self: "n1", pools, runs, state: () => this.log.state, requests } as never;
  }

  get left(): LeftDisks {
    return new LeftDisks(this.#options);
  }

  /** Returns the volume directory. `describedBy` null: it is of a former release. */
  async leave(
    node: string,
    { directory = uuid as string, mib = 2, pool = "fast", describedBy = node as string | null } = {},
  ) {
    const parent = join(this.machine.path("fast"), `blixard-${node}`);
    await makePoolDirectory(parent, { cluster: "c1", node, pool });
    const path = join(parent, directory);
    mkdirSync(path);
    writeFileSync(join(path, "disk.raw"), `of ${node}`);
    truncateSync(join(path, "disk.raw"), mib * mebibyte);
    if (describedBy !== null) await writeDescription(path, { node: describedBy, worker: node, spec: this.vm.spec });
    return path;
  }

  remove(): void {
    const { log } = this;
    applyMembers(log.state, { index: ++log.index, timeMs: log.timeMs }, members, members.slice(0, 1));
    this.#expire();
  }

  recover(): void {
    const { log } = this;
    const lost = { epoch: 1, appliedIndex: log.index };
    applyRecovery(log.state, { index: ++log.index, timeMs: log.timeMs }, 2, members, members[0]!, lost);
    this.#expire();
  }

  #expire(): void {
    for (const node of ["owner", "holder"])
      this.log.accept({ kind: "lease-expire", node, epoch: this.log.state.leases.get(node)!.epoch });
  }

  declareDead(...formers: string[]): void {
    for (const former of formers) this.log.accept({ kind: "former-dead", former, isConfirmed: true });
  }

  find(clusterId = "c1") {
    const isMember = (node: string): boolean => !this.log.state.former.has(node);
    return this.left.findIn(this.machine.path("fast"), { clusterId, isMember });
  }

  async states(clusterId?: string): Promise<readonly string[]> {
    return (await this.find(clusterId)).map(({ state }) => state);
  }

  /** As a new daemon, which first continues the work of the last one. */
  async bring(isAsked = true): Promise<void> {
    const pools = new FormerPools(this.#options, async () => undefined);
    await pools.load();
    await pools.bring(this.machine.pools.named("fast")!, isAsked ? await this.find() : [], 2);
  }

  /** Returns the beginning of the file that the VM has on n1. */
  content(of: string = uuid): string {
    return readFileSync(join(this.machine.dataDir, "vms", of, "pool", "disk.raw"), "latin1").split("\0")[0] ?? "";
  }
}

test("the state of a disk follows from its node, its cluster and its description", async () => {
  const site = await Site.make();
  await site.leave("owner");
  expect([await site.states(), await site.states("c2")]).toEqual([["member"], ["importable"]]);
  site.remove();
  await site.leave("holder", { describedBy: null });
  expect(await site.states()).toEqual(["former", "former"]);
  expect(await site.states("c2")).toEqual(["raw", "importable"]);
});

test("the directory of a former member belongs to the member that has joined with it", async () => {
  const site = await Site.make();
  await site.leave("owner");
  site.remove();
  const former = { node: "owner", name: name("owner") };
  site.log.accept({ kind: "former-joined", node: "successor", name: name("successor"), former });
  expect(await site.states()).toEqual(["member"]);
});

test("of two files, the VM starts from that of its owner, and the other one stays", async () => {
  const site = await Site.make();
  await site.leave("owner", { describedBy: null });
  const copy = await site.leave("holder");
  site.remove();
  await site.bring();
  expect([site.source, site.content()]).toEqual([{ kind: "found", node: "n1", isCopy: false }, "of owner"]);
  expect(await site.find()).toMatchObject([{ directory: copy, state: "importable" }]);
});

test.each(["volume-found", "former-disks", "former-joined"])(
  "the next daemon goes on after %s has failed",
  async (kind) => {
    const site = await Site.make();
    await site.leave("owner");
    site.remove();
    site.failing = kind;
    await expect(site.bring()).rejects.toThrow(/the daemon ends/);
    site.failing = "";
    await site.bring(false);
    expect([site.source?.kind, site.content()]).toEqual(["found", "of owner"]);
  },
);

test.each([false, true])(
  "it goes on after a crash between the link and the run directory; moved: %s",
  async (isMoved) => {
    const site = await Site.make();
    const from = await site.leave("owner");
    site.remove();
    site.failing = "volume-found";
    await site.bring().catch(() => undefined);
    const draft = join(site.machine.dataDir, "vms", `${uuid}.taken`);
    const target = join(site.machine.directory("fast"), uuid);
    mkdirSync(draft, { recursive: true });
    symlinkSync(target, join(draft, "pool"));
    if (isMoved) renameSync(from, target);
    site.failing = "";
    await site.bring(false);
    expect([site.source?.kind, site.content(), existsSync(draft)]).toEqual(["found", "of owner", false]);
  },
);

test.each<[string, (site: Site) => Promise<unknown>]>([
  ["is truncated", (site) => site.leave("owner", { mib: 1 })],
  ["is in another pool than the cluster knows", (site) => site.leave("owner", { pool: "slow" })],
  ["was written by another node", (site) => site.leave("owner", { describedBy: "earlier" })],
  ["has a twin", (site) => site.leave("owner").then(() => site.leave("owner", { directory: `${uuid}.2` }))],
])("a file that %s is kept, but no VM starts from it by itself", async (_what, leave) => {
  const site = await Site.make();
  await leave(site);
  site.remove();
  await site.bring();
  expect([site.source?.kind, site.content()]).toEqual([undefined, "of owner"]);
});

test.each([
  [5, "found"],
  [4, undefined],
])("the log has the stamp 5, so with the stamp %i the source is %s", async (run, kind) => {
  const site = await Site.make();
  await writeStampNote({ path: await site.leave("owner") }, { uuid, stamp: { run, tick: 0 } });
  site.log.accept({ kind: "volume-stamp", uuid, node: "owner", stamps: { stamp: { run: 5, tick: 0 } } });
  site.remove();
  await site.bring();
  expect([site.source?.kind, site.content()]).toEqual([kind, "of owner"]);
});

test("a file with more disks than its VM or its description is not taken", async () => {
  const site = await Site.make();
  const from = await site.leave("owner", { mib: 3 });
  site.remove();
  await site.bring();
  expect(await site.find()).toMatchObject([{ directory: from, state: "raw" }]);
});

test("a disk without a VM is listed as unknown, and an import that was interrupted finds it again", async () => {
  const site = await Site.make();
  const lost = randomUUID();
  await site.leave("owner", { directory: lost });
  site.remove();
  await site.bring();
  expect(unknownDisks(site.log.state)).toMatchObject([{ uuid: lost, name: "db", node: "n1" }]);
  for (let attempt = 1; attempt <= 2; attempt++) {
    const [disk] = await site.find();
    expect([disk?.state, await site.left.keepsUuid(disk!)]).toEqual(["importable", true]);
    await site.left.take(disk!, site.machine.pools.named("fast")!, lost);
    expect(site.content(lost)).toBe("of owner");
  }
});

test("after a recovery, the VM waits until its former worker is declared dead", async () => {
  const site = await Site.make();
  await site.leave("owner");
  site.recover();
  site.declareDead("holder");
  await site.bring();
  expect(site.source).toMatchObject({ kind: "waiting", workers: [{ node: "owner" }] });
  site.declareDead("owner");
  await site.bring(false);
  expect(site.source?.kind).toBe("found");
});

test("after a recovery, the worker of a copy may have become the owner in the log that it has lost", async () => {
  const site = await Site.make();
  await site.leave("holder");
  site.recover();
  await site.bring();
  site.declareDead("owner", "holder");
  await site.bring(false);
  expect(site.source?.kind).toBe("disputed");
});

test("no disk is taken while a guest has it open, or a daemon checks its pool", async () => {
  const site = await Site.make();
  const from = await site.leave("owner");
  const found = await site.find("c2");
  const guest = openSync(join(from, "disk.raw"), "r+");
  await expect(site.left.requireUnused(found)).rejects.toThrow(`process ${process.pid} has a file in it open`);
  closeSync(guest);
  const probe = join(from, "../probe");
  writeFileSync(probe, "\n");
  const daemon = setInterval(() => writeFileSync(probe, "\n"), 50);
  await expect(site.left.requireUnused(found).finally(() => clearInterval(daemon))).rejects.toThrow(/a daemon checks/);
  utimesSync(probe, 1, 1);
  await site.left.requireUnused(found);
});
