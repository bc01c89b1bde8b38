/** A volume in a real Ceph passes the same tests as one in files (row D7). The state machine decides on each step. */

import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";

import { unfencedWriters } from "../../../src/machine/model/shared-volume-record.ts";
import type { ImageRecord, ImageTurn } from "../../../src/vm/ceph/image-record.ts";
import { RbdImage } from "../../../src/vm/ceph/rbd-image.ts";
import { RbdVolume } from "../../../src/vm/ceph/rbd-volume.ts";
import type { VolumeStore } from "../../../src/vm/volume-store.ts";
import { newFileVolume, volumeContract } from "../../conformance/vm/volume-contract.ts";
import { mebibyte, sized } from "../../conformance/vm/volume-steps.ts";
import { createDb, db, SharedCluster } from "../../unit/machine/decisions/shared-cluster.ts";
import { missingForCeph, TestCeph } from "../ceph.ts";

const node = "n1";
let ceph: TestCeph;

/** Takes the steps of the worker, in a cluster of its own. */
class LoggedImage implements ImageRecord {
  readonly store: VolumeStore;
  readonly #cluster = new SharedCluster();
  readonly #name: string;
  readonly #image: RbdImage;

  constructor() {
    this.#cluster.log.accept(createDb({ start: false }));
    this.#name = this.#cluster.draft();
    const namespace = `blixard-${crypto.randomUUID()}`;
    this.#image = new RbdImage(ceph.runner(), { namespace, image: this.#name }, "cluster");
    const place = { directory: join(ceph.directory, "servers") };
    this.store = new RbdVolume({ path: join(ceph.directory, namespace) }, this.#image, this, place);
  }

  row() {
    return this.#cluster.row(this.#name)!;
  }

  stamp(): string {
    return String(this.row().admittedIndex);
  }

  requireRight(): void {}

  async begin(): Promise<ImageTurn> {
    const { log } = this.#cluster;
    const about = { image: this.#name, node };
    expect(unfencedWriters(this.row()), "each operation releases its writer").toEqual([]);
    const turn = this.#cluster.fence(node, [], this.#name);
    return {
      admit: async (addresses) => void log.accept({ kind: "writer-admit", ...about, addresses, turn }),
      release: async (addresses, isOrderly) => {
        await this.#image.release(addresses, isOrderly);
        log.accept({ kind: "writer-end", ...about, addresses });
      },
      commit: async (step) => void log.accept({ ...step, ...about, turn }),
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
