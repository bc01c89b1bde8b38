/**
 * The simulator's Ceph gives the answers of a real one (row D7). Each test runs on both, with the thing already there,
 * already gone, or changed by an admin. So a simulation cannot merely repeat what the code assumes.
 */

import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";

import { emptyState } from "../../../src/core/state-machine/state/state.ts";
import { promiseOf } from "../../../src/daemon/host/task-promise.ts";
import type { ImagePort } from "../../../src/core/loops/ceph/ceph-port.ts";
import { releaseWriters } from "../../../src/core/loops/ceph/fence.ts";
import { imagePort } from "../../../src/sim/node/ceph-port.ts";
import { Ceph } from "../../../src/sim/world/ceph.ts";
import { Chance } from "../../../src/sim/world/chance.ts";
import { poolCaps } from "../../../src/drivers/ceph/ceph-rights.ts";
import { examineCeph } from "../../../src/drivers/ceph/ceph-trial.ts";
import { findAddresses } from "../../../src/drivers/ceph/image-client.ts";
import { ImageServer } from "../../../src/drivers/ceph/image-server.ts";
import { RbdImage } from "../../../src/drivers/ceph/rbd-image.ts";
import { siteAt } from "../../unit/core/loops/ceph/ceph-bench.ts";
import { missingForCeph, TestCeph } from "../support/ceph.ts";
import { eventually } from "../support/eventually.ts";

const mebibyte = 2 ** 20;
const hour = 3_600;
const waitMs = 120_000;

interface Process {
  readonly address: string;
  /** Returns whether Ceph has taken the write. */
  write(): Promise<boolean>;
}

/** An image that does not exist yet, in a pool without notes. */
interface Subject {
  readonly port: ImagePort;
  /** The same with a key that may remove entries of the blocklist. */
  readonly strong: () => ImagePort;
  create(): Promise<void>;
  open(): Promise<Process>;
  /** An admin runs `rbd lock rm`. */
  breakLock(holder: Process, seconds: number): Promise<void>;
  /** Lets time pass, if it does not by itself. */
  pass(ms: number): void;
}

function simulated(): Subject {
  const time = { nowMs: 0 };
  const ceph = new Ceph(time, new Chance(1), () => {});
  const ask = async <Value>(effect: () => Value): Promise<Value> => effect();
  const port = imagePort(ceph, "disk", { ask, change: (_what, effect) => ask(effect) });
  return {
    port,
    strong: () => ((ceph.mayUnblock = true), port),
    create: async () => {
      ceph.create("disk");
      ceph.images.get("disk")!.bytes = mebibyte;
    },
    open: async () => {
      const client = ceph.connect(ceph.images.get("disk")!, "10.0.0.1", 1);
      return { address: client.addresses[0]!, write: async () => ceph.write(client, "data") };
    },
    breakLock: async ({ address }, seconds) => ceph.block(address, seconds * 1_000),
    pass: (ms) => void (time.nowMs += ms),
  };
}

let ceph: TestCeph;
let strongKey: string;

function real(): Subject {
  const name = { namespace: `blixard-${randomUUID()}`, image: "disk" };
  const cluster = randomUUID();
  const image = new RbdImage(ceph.runner(), name, cluster);
  return {
    port: image,
    strong: () => new RbdImage(ceph.runner({ user: "strong", key: strongKey }), name, cluster),
    create: () => image.create().then(() => image.grow(mebibyte)),
    open: async () => {
      const server = await ImageServer.start(image, { directory: join(ceph.directory, "servers") }, "write");
      onTestFinished(() => server.kill());
      const [address = ""] = await findAddresses(server.dir, image, 1);
      const write = () => server.use((client) => client.write(Buffer.alloc(512, 1), 0).then(() => client.flush()));
      return {
        address,
        write: () =>
          write().then(
            () => true,
            () => false,
          ),
      };
    },
    breakLock: async (_holder, seconds) => {
      const [{ id, locker }] = JSON.parse(await ceph.admin("rbd", "lock", "ls", "--format", "json", image.spec));
      await ceph.admin("rbd", "lock", "rm", `--rbd_blocklist_expire_seconds=${seconds}`, image.spec, id, locker);
    },
    pass: () => {},
  };
}

/** Returns for how many minutes the entry lasts, or null. */
async function minutesOf(port: ImagePort, address: string): Promise<number | null> {
  const { changedMs, untilMs } = await port.blocklist();
  const endMs = untilMs.get(address);
  return endMs === undefined ? null : Math.ceil((endMs - changedMs) / 600_000 - 0.1) * 10;
}

function contract(subjectOf: () => Subject): void {
  test("an entry of the blocklist keeps its first end, and only another right removes it", async () => {
    const { port, strong } = subjectOf();
    const address = "10.9.9.9:0/11";
    await port.block(address, hour);
    for (const seconds of [1_000 * hour, 1]) await port.block(address, seconds);
    expect(await port.unblock(address)).toBe(false);
    expect(await minutesOf(port, address)).toBe(60);
    for (const state of ["there", "gone"]) expect(await strong().unblock(address), state).toBe(true);
    await port.block(address, 87_600 * hour);
    expect(await minutesOf(port, address)).toBe(87_600 * 60);
  });

  test("an entry can be added again after its end, and each request sets the time of the list", async () => {
    const { port, pass } = subjectOf();
    const address = "10.9.9.9:0/12";
    await port.block(address, 1);
    pass(2_000);
    await eventually(async () => (await minutesOf(port, address)) === null, waitMs, "the entry has ended");
    await port.block(address, hour);
    const { changedMs } = await port.blocklist();
    pass(1_000);
    await port.block(address, hour);
    expect((await port.blocklist()).changedMs).toBeGreaterThan(changedMs);
    expect(await minutesOf(port, address)).toBe(60);
  });

  test("a blocked process writes nothing after a later one has opened the image", async () => {
    const { port, create, open, pass } = subjectOf();
    await create();
    const former = await open();
    expect([await former.write(), await port.clients()]).toEqual([true, [former.address]]);
    await port.block(former.address, hour);
    for (const state of ["there", "gone"])
      await expect(port.breakLocks([former.address]), state).resolves.toBe(undefined);
    const later = await open();
    pass(1);
    expect([await former.write(), await later.write()]).toEqual([false, true]);
    expect(await port.clients()).toEqual([later.address]);
  });

  test("the lock is no fence, and an admin who breaks it leaves an entry that stays short", async () => {
    const { port, create, open, breakLock } = subjectOf();
    await create();
    const [one, other] = [await open(), await open()];
    expect([await one.write(), await other.write(), await one.write()]).toEqual([true, true, true]);
    await breakLock(one, 600);
    await port.block(one.address, 87_600 * hour);
    expect(await minutesOf(port, one.address)).toBe(10);
  });

  test("notes of an image replace each other, and forgetting succeeds whatever is gone", async () => {
    const { port, create } = subjectOf();
    await port.forget("writer.a:0/1");
    await port.breakLocks(["10.9.9.9:0/13"]);
    expect([await port.ownNotes(), await port.clients()]).toEqual([null, []]);
    for (const request of [() => port.note("copy.1", "a"), () => port.size()])
      await expect(request()).rejects.toMatchObject({ code: "POOL_UNAVAILABLE" });
    await create();
    for (const value of ["first", '{"a":"-b c"}']) await port.note("copy.1", value);
    expect([(await port.ownNotes())?.get("copy.1"), await port.size()]).toEqual(['{"a":"-b c"}', mebibyte]);
    for (const state of ["there", "gone"]) await expect(port.forget("copy.1"), state).resolves.toBe(undefined);
    expect((await port.ownNotes())?.has("copy.1")).toBe(false);
  });

  test("the notes of a pool are a set", async () => {
    const { pool } = subjectOf().port;
    await pool.remove("claim 1 1");
    expect(await pool.list()).toEqual([]);
    for (const note of ["ended 5 [::1]:0/7", "claim 1 1", "claim 1 1"]) await pool.add(note);
    expect(await pool.list()).toEqual(["claim 1 1", "ended 5 [::1]:0/7"]);
    for (const note of ["claim 1 1", "claim 1 1", "ended 5 [::1]:0/7"]) await pool.remove(note);
    expect(await pool.list()).toEqual([]);
  });
}

describe("the simulated Ceph", () => {
  contract(simulated);
});

describe.skipIf(missingForCeph() !== null)("a real Ceph", () => {
  beforeAll(async () => {
    ceph = await TestCeph.start();
    const [mon = "", monitor, ...others] = poolCaps(ceph.pool);
    const caps = [mon, `${monitor}, allow command "osd blocklist" with blocklistop=rm`, ...others];
    strongKey = (await ceph.admin("ceph", "auth", "get-or-create-key", "client.strong", ...caps)).trim();
  });
  afterAll(() => ceph?.end());

  contract(real);

  // The simulator has none of the following.

  test("the end of a process is noted and enforced while it still holds the lock", async () => {
    const { port, create } = real();
    await create();
    const image = port as RbdImage;
    const server = await ImageServer.start(image, { directory: join(ceph.directory, "servers") }, "write");
    const [address = ""] = await findAddresses(server.dir, image, 1);
    await server.use((client) => client.write(Buffer.alloc(512, 1), 0));
    await server.kill();
    await promiseOf(releaseWriters(siteAt(image, emptyState(), "disk"), [address], false));
    expect(await minutesOf(port, address)).toBe(60);
    expect(JSON.parse(await ceph.admin("rbd", "lock", "ls", "--format", "json", image.spec))).toEqual([]);
  });

  const trashOf = ({ name }: RbdImage) => ceph.admin("rbd", "trash", "ls", `${ceph.pool}/${name.namespace}`);
  const namespaces = () => ceph.admin("rbd", "namespace", "ls", ceph.pool);

  async function trashed(...flags: readonly string[]): Promise<RbdImage> {
    const image = real().port as RbdImage;
    await image.create();
    await ceph.admin("rbd", "snap", "create", `${image.spec}@one`);
    await ceph.admin("rbd", "trash", "mv", ...flags, image.spec);
    return image;
  }

  test("an image in the trash is missing, and only its own cluster deletes it there", async () => {
    const image = await trashed();
    expect(await image.state()).toBe("absent");
    await new RbdImage(ceph.runner(), image.name, "another").remove();
    expect(await trashOf(image)).toContain("disk");
    await image.remove();
    expect(await namespaces()).not.toContain(image.name.namespace);
  });

  test("a deletion is pending, and keeps the snapshots, while the trash protects the image", async () => {
    const image = await trashed("--expires-at", "2099-01-01");
    await expect(image.remove()).rejects.toMatchObject({ code: "WRONG_STATE" });
    const [id] = (await trashOf(image)).split(" ");
    await ceph.admin("rbd", "trash", "restore", `${ceph.pool}/${image.name.namespace}/${id}`);
    expect(await image.snapshots()).toMatchObject([{ name: "one" }]);
  });

  test("if `rbd rm` only moves images to the trash, a deletion is complete, and the pool passes its trial", async () => {
    const setting = "rbd_move_to_trash_on_remove";
    const set = async (name: string, value: string): Promise<void> => {
      await ceph.admin("rbd", "config", "pool", "set", ceph.pool, name, value);
      onTestFinished(async () => void (await ceph.admin("rbd", "config", "pool", "remove", ceph.pool, name)));
    };
    await set(setting, "true");
    const image = real().port as RbdImage;
    await image.create();
    await image.remove();
    expect(await namespaces()).not.toContain(image.name.namespace);
    await set(`${setting}_expire_seconds`, String(hour));
    expect(await examineCeph(ceph.runner(), async () => true)).toMatchObject({ fsid: ceph.fsid });
  });

  test("creation, growth and deletion may be repeated, and leave an image of another cluster alone", async () => {
    const image = real().port as RbdImage;
    const foreign = new RbdImage(ceph.runner(), image.name, "another");
    for (const bytes of [2 * mebibyte, mebibyte]) await image.create().then(() => image.grow(bytes));
    expect(await image.size()).toBe(2 * mebibyte);
    for (const request of [() => foreign.create(), () => foreign.remove()])
      await expect(request()).rejects.toMatchObject({ code: "CONFLICT" });
    for (const state of ["there", "gone"]) await expect(image.remove(), state).resolves.toBe(undefined);
    expect(await ceph.admin("rbd", "namespace", "ls", ceph.pool)).not.toContain(image.name.namespace);
  });

  test("with a map of objects that is out of date, no data is taken for a hole", async () => {
    const { port, create, open } = real();
    const image = port as RbdImage;
    await create();
    await ceph.admin("rbd", "feature", "disable", image.spec, "object-map", "fast-diff");
    expect(await (await open()).write()).toBe(true);
    await ceph.admin("rbd", "feature", "enable", image.spec, "object-map", "fast-diff");
    expect((await image.chunks()).has(0)).toBe(true);
  });
});
