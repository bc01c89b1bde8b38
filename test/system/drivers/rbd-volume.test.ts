/** A volume in a real Ceph passes the same tests as one in files (row D7). The state machine decides on each step. */

import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";

import { unfencedWriters } from "../../../src/core/state-machine/model/disks/ceph-volume-record.ts";
import { promiseOf } from "../../../src/daemon/host/task-promise.ts";
import { imageSteps } from "../../../src/daemon/worker/ceph/ceph-volumes.ts";
import type { ImageSite } from "../../../src/core/loops/ceph/ceph-port.ts";
import { releaseWriters } from "../../../src/core/loops/ceph/fence.ts";
import type { ImageRecord, ImageFencingEpoch } from "../../../src/drivers/ceph/image-record.ts";
import { RbdImage } from "../../../src/drivers/ceph/rbd-image.ts";
import { RbdVolume } from "../../../src/drivers/ceph/rbd-volume.ts";
import type { VolumeStore } from "../../../src/drivers/disks/volumes/volume-store.ts";
import { newFileVolume, volumeContract } from "../../conformance/vm/volume-contract.ts";
import {
  contentOf,
  markersOf,
  mebibyte,
  sized,
  takeSnapshot,
  withDisk,
  withLarger,
} from "../../conformance/vm/volume-steps.ts";
import { createDb, db, CephCluster } from "../../unit/core/state-machine/decisions/ceph-cluster.ts";
import { siteAt } from "../../unit/core/loops/ceph/ceph-bench.ts";
import { missingForCeph, TestCeph } from "../support/ceph.ts";

const node = "n1";
let ceph: TestCeph;

/** Takes the steps of the worker, in a cluster of its own. */
class LoggedImage {
  readonly store: VolumeStore;
  readonly #cluster = new CephCluster();
  readonly #name: string;
  readonly image: RbdImage;
  readonly #site: ImageSite;

  constructor() {
    this.#cluster.log.accept(createDb({ start: false }));
    this.#name = this.#cluster.draft();
    const namespace = `blixard-${crypto.randomUUID()}`;
    this.image = new RbdImage(ceph.runner(), { namespace, image: this.#name }, "cluster");
    const serverOptions = { directory: join(ceph.directory, "servers") };
    this.#site = siteAt(this.image, this.#cluster.log.state, this.#name);
    const record: ImageRecord = {
      ...imageSteps(this.#site),
      row: () => this.row(),
      stamp: () => String(this.row().admittedIndex),
      requireRight() {},
      begin: () => this.begin(),
    };
    this.store = new RbdVolume({ path: join(ceph.directory, namespace) }, this.image, record, serverOptions);
  }

  row() {
    return this.#cluster.row(this.#name)!;
  }

  async begin(): Promise<ImageFencingEpoch> {
    const { log } = this.#cluster;
    const about = { image: this.#name, node };
    expect(unfencedWriters(this.row()), "each operation releases its writer").toEqual([]);
    const fencingEpoch = this.#cluster.fence(node, [], this.#name);
    return {
      admit: async (addresses) => void log.accept({ kind: "writer-admit", ...about, addresses, turn: fencingEpoch }),
      release: async (addresses, isOrderly) => {
        await promiseOf(releaseWriters(this.#site, addresses, isOrderly));
        log.accept({ kind: "writer-end", ...about, addresses });
      },
      commit: async (step) => void log.accept({ ...step, ...about, turn: fencingEpoch }),
      end() {},
    };
  }

  use(): void {
    this.#cluster.use(this.#name);
  }

  remove(): Promise<void> {
    this.#cluster.log.accept({ kind: "vm-delete", name: db });
    if (this.row().state !== "dropped") this.#cluster.report("gone");
    return this.store.remove();
  }
}

describe.skipIf(missingForCeph() !== null)("a volume in Ceph", () => {
  beforeAll(async () => void (ceph = await TestCeph.start()));
  afterAll(() => ceph?.end());

  const images = new Map<VolumeStore, LoggedImage>();
  const newStore = async (): Promise<VolumeStore> => {
    const image = new LoggedImage();
    images.set(image.store, image);
    return image.store;
  };
  volumeContract({
    scratch: () => ceph.directory,
    forVm: newStore,
    forDraft: newStore,
    use: async (store) => images.get(store)!.use(),
    remove: (store) => images.get(store)!.remove(),
  });

  test("an image is not changed for disks that it does not have", async () => {
    const store = await newStore();
    const { image } = images.get(store)!;
    const first = withDisk(sized(4), "data", 4);
    await store.fit(first);
    await store.write(0, contentOf(8, { 0: "root", 4: "data" }));
    images.get(store)!.use();
    await ceph.admin("rbd", "resize", "--no-progress", "--size", "16M", image.spec);
    await expect(store.fit(first)).rejects.toThrow(/has 16 MiB, which does not fit/);
    // With this size, the image looks as if the disk had been copied.
    const later = withLarger(first, "root", 8);
    await expect(store.fit(later)).rejects.toThrow(/root has its data only at its former place/);
    await expect(takeSnapshot(store, "one", first)).rejects.toThrow(/has other disks/);
    expect(await markersOf(store)).toEqual({ 0: "root", 4: "data" });
  });

  test("other work of the daemon goes on while the holes of a large disk move into Ceph and back", async () => {
    const layout = sized(65_536);
    const [source, back] = await Promise.all([newFileVolume(ceph.directory), newFileVolume(ceph.directory)]);
    const store = await newStore();
    await source.fit(layout);
    await source.write(65_535 * mebibyte, Buffer.from("end"));
    const mostInOneTurn = async (from: VolumeStore, to: VolumeStore): Promise<number> => {
      let most = 0;
      let chunks = 0;
      const onBytes = (): void => {
        if (chunks === 0) setImmediate(() => (chunks = 0));
        most = Math.max(most, (chunks += 1));
      };
      await to.copyFrom(from, layout, { onBytes });
      return most;
    };
    expect(await mostInOneTurn(source, store)).toBeLessThan(10_000);
    expect(await mostInOneTurn(store, back)).toBeLessThan(10_000);
    expect(String(await back.read(65_535 * mebibyte, 3))).toBe("end");
  });
});
