/** Pools in Ceph in the replicated state, and what a recovery does to them (row D7). */

import { describe, expect, test } from "vitest";
import { unassignedCephMib } from "../../../../../../src/core/state-machine/decisions/placement/pool-capacity.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { levels } from "../../../../../../src/core/state-machine/model/level.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { listCopies } from "../../../../../../src/core/state-machine/state/query.ts";
import { create, StateLog, name } from "../../state-log.ts";
import { addPool, big, createDb, db, pools, reportedPool, secretKey, CephCluster, uuid } from "../ceph-cluster.ts";

const poolEvents = ({ state }: StateLog): readonly string[] =>
  eventsAfter(state, 0, Infinity)
    .events.filter(({ kind, what }) => kind === "cluster" && what.startsWith("pool-"))
    .map(({ what, text }) => `${what}: ${text}`);

describe("a pool in Ceph", () => {
  test("has no command below level 7", () => {
    const log = StateLog.started(6);
    const kinds = levels[7]!.commands.filter((kind) => /^(pool|shared|writer)-/.test(kind));
    expect(kinds).toHaveLength(14);
    for (const kind of kinds) expect(log.refuse({ ...addPool, kind } as Command)).toContain("unknown kind");
  });

  test("is added, changed and removed, and only its own row has the key", () => {
    const { log } = new CephCluster();
    const reordered = { fsid: "fsid-1", mon_host: "127.0.0.1" };
    expect(log.accept({ ...addPool, config: reordered })).toEqual({ changed: false });
    const local = { client: "local-1", sequence: 1, acknowledged: 1 };
    log.send({ ...local, command: { ...addPool, sizeMib: 200 } });
    const withKey = [...log.rows.values()].filter(({ value }) => value?.includes(secretKey));
    expect(withKey.map(({ table }) => table)).toEqual(["shared-pool"]);
    log.accept({ kind: "pool-remove", name: big });
    expect(JSON.stringify([...log.rows.values()])).not.toContain(secretKey);
    expect(poolEvents(log)).toEqual([
      "pool-added: pool big is the pool vms of the Ceph cluster fsid-1, 100 MiB",
      "pool-changed: pool big is the pool vms of the Ceph cluster fsid-1, 200 MiB",
      "pool-removed: pool big",
    ]);
    expect(log.refuse({ kind: "pool-confirm", name: big })).toMatch(/^NOT_FOUND/);
  });

  test("takes no value that could add a line to a file, and never repeats it", () => {
    const { log } = new CephCluster();
    const wrong = `${secretKey}\n[client]`;
    const fields = [{ secretKey: wrong }, { user: wrong }, { cephPool: "-p" }, { config: { mon_host: wrong } }];
    for (const field of [...fields, { config: { [wrong]: "1" } }]) {
      const refusal = log.refuse({ ...addPool, ...field });
      expect(refusal).toMatch(/^INVALID_ARGUMENT/);
      expect(refusal).not.toContain(secretKey);
    }
  });

  test("has a name that no local pool has, and is added once", () => {
    const { log } = new CephCluster();
    const other = { ...addPool, cephPool: "other" };
    log.accept(pools("n4", reportedPool("fast", { kind: "directory" })));
    expect(log.refuse({ ...other, name: name("default") })).toContain("a local pool of every worker");
    expect(log.refuse({ ...other, name: name("fast") })).toContain("a local pool of worker n4");
    log.accept(createDb({ node: "n4", storage: name("fast") }));
    log.accept(pools("n4"));
    expect(log.refuse({ ...other, name: name("fast") })).toContain("a local pool of VM db");
    expect(log.refuse({ ...addPool, name: name("again") })).toContain("already added as big");
  });

  test("takes a new key while it has images, but no other Ceph", () => {
    const { log } = CephCluster.withStoppedVm();
    expect(log.accept({ ...addPool, secretKey: "A".repeat(40) })).toEqual({ changed: true });
    expect(log.refuse({ ...addPool, fsid: "fsid-2" })).toContain("has disks in the pool vms");
    expect(log.refuse({ ...addPool, cephPool: "other" })).toContain("has disks in the pool vms");
  });

  test("is not removed under a VM, and leaves images only on request", () => {
    const cluster = CephCluster.withStoppedVm();
    const { log, volume } = cluster;
    const force: Command = { kind: "pool-remove", name: big, leavesImages: true };
    expect(log.refuse(force)).toContain("in use by VM db");
    log.accept({ kind: "vm-delete", name: db });
    cluster.report("gone");
    expect(log.refuse({ kind: "pool-remove", name: big })).toContain("still has an image");
    log.accept(force);
    expect(log.state.cephVolumes.size).toBe(0);
    expect(poolEvents(log).at(-1)).toContain(`${volume.namespace}/${volume.image}`);
  });

  test("counts its room once, and on no worker", () => {
    const cluster = CephCluster.withRunningVm();
    const { log } = cluster;
    const another = (diskMib: number): Command => create("b", { driver: "qemu", diskMib, storage: big });
    expect(log.refuse(another(41))).toContain("40 of 41 MiB in pool big");
    expect(log.refuse({ kind: "volume-grow", name: db, diskMib: 101 })).toMatch(/^NO_CAPACITY/);
    log.accept(another(40));
    log.accept(create("local", { node: "n1", diskMib: 100 }));
    log.accept({ kind: "vm-carry", name: db, to: "n2" });
    expect(unassignedCephMib(log.state, big)).toBe(0);
    cluster.expectSameAfterRestart();
  });
});

describe("a recovered cluster", () => {
  test("changes nothing in Ceph until an admin confirms the pool", () => {
    const cluster = CephCluster.withRunningVm();
    const { log } = cluster;
    const { image, turn } = cluster.volume;
    cluster.recover();
    log.accept({ ...addPool, sizeMib: 200 });
    const about = { image, node: "n1" };
    const commands: readonly Command[] = [
      { kind: "shared-draft", uuid: "other", pool: big, node: "n1", diskMib: 1 },
      { kind: "writer-found", ...about, addresses: [] },
      { kind: "writer-fence", ...about, addresses: ["a:0/1"] },
      cluster.admission("n1", "a:0/2", turn),
      { kind: "shared-replace", ...about, turn, snapshot: "before-1" },
      { kind: "vm-carry", name: db, to: "n2" },
      { kind: "vm-migrate", name: db, to: "n2" },
    ];
    for (const command of commands) expect(log.refuse(command)).toContain("`blixard pool confirm big`");
    log.accept({ kind: "vm-delete", name: db });
    cluster.report("gone");
    expect(log.refuse({ kind: "shared-deleted", ...about })).toContain("`blixard pool confirm big`");
    expect(log.accept({ kind: "pool-confirm", name: big })).toEqual({ changed: true });
    expect(log.accept({ kind: "pool-confirm", name: big })).toEqual({ changed: false });
    expect(log.refuse({ kind: "shared-deleted", ...about })).toContain("has not been read");
    cluster.expectSameAfterRestart();
  });

  test("takes writers and replacements from the metadata, once", () => {
    const cluster = CephCluster.withStoppedVm();
    const { log } = cluster;
    const about = { image: cluster.volume.image, node: "n1" };
    const fencingEpoch = cluster.fence("n1");
    log.accept({ kind: "shared-replace", ...about, turn: fencingEpoch, snapshot: "before-closed-since" });
    cluster.recover();
    log.accept({ kind: "pool-confirm", name: big });
    expect(log.refuse({ kind: "writer-fence", ...about, addresses: [] })).toContain("has not been read");
    expect(log.refuse(cluster.admission("n1", "a:0/2", fencingEpoch, false))).toContain("has not been read");
    log.accept({ kind: "writer-found", ...about, addresses: ["b:0/7"] });
    expect(cluster.volume.replacing).toBeUndefined();
    log.accept({ kind: "writer-found", ...about, addresses: ["c:0/8"], replacing: "before-late" });
    expect(cluster.volume).toMatchObject({ writers: [{ address: "b:0/7", node: "" }] });
    expect(log.refuse(cluster.admission("n1", "a:0/2", cluster.fence("n1")))).toContain("b:0/7 may still write");
    log.accept(cluster.admission("n1", "a:0/2", cluster.fence("n1", ["b:0/7"])));
    cluster.recover();
    log.accept({ kind: "pool-confirm", name: big });
    log.accept({ kind: "writer-found", ...about, addresses: ["a:0/2"], replacing: "before-open" });
    expect(cluster.volume).toMatchObject({ replacing: "before-open", writers: [{ address: "a:0/2", node: "n1" }] });
  });

  test("forgets drafts and dropped images in place of deleting them, and uses no name again", () => {
    const original = new CephCluster();
    const cluster = new CephCluster();
    const dropped = cluster.draft();
    cluster.log.accept({ kind: "shared-drop", image: dropped, node: "n1" });
    const draft = cluster.draft();
    cluster.recover();
    expect(cluster.log.state.cephVolumes.size).toBe(0);
    for (const image of [dropped, draft]) expect(poolEvents(cluster.log).join()).toContain(image);
    cluster.log.accept({ kind: "pool-confirm", name: big });
    original.log.index = cluster.log.index;
    cluster.log.timeMs += 60_000;
    const namespaces = [original, cluster].map((one) => one.row(one.draft())?.namespace);
    expect(namespaces[1]).toMatch(/^blixard-cluster-1-[0-9a-z-]+$/);
    expect(namespaces[0]).not.toBe(namespaces[1]);
  });

  test("keeps the file that a volume has left, because it may have moved back", () => {
    const cluster = new CephCluster();
    const { log } = cluster;
    log.accept(create("db", { node: "n1", driver: "qemu", diskMib: 60, start: false }));
    log.accept({ kind: "volume-made", name: db, uuid, node: "n1", made: true });
    log.accept({ kind: "vm-set", name: db, settings: { storage: big } });
    cluster.use(cluster.draft());
    cluster.recover();
    expect(listCopies(log.state)).toMatchObject([{ node: "n1", isOnly: true }]);
    expect(listCopies(log.state)[0]?.isForgotten).toBeUndefined();
  });
});
