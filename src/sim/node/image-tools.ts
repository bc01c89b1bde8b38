/**
 * The simulated programs that write an image that no guest uses. They get their fencing epochs from the real worker,
 * and take the steps of a copier in `spec/SharedVolumes.tla`. All errors are `UserError`s.
 */

import { present } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import type { CephVolumeRecord } from "../../core/state-machine/model/disks/ceph-volume-record.ts";
import type { ImageSite } from "../../core/loops/ceph/ceph-port.ts";
import { noteCopy, noteDone, noteWriters } from "../../core/loops/ceph/claims.ts";
import { type Task, tried, wait } from "../../core/loops/task.ts";
import type { FencingEpoch, VolumeWriters } from "../../core/loops/volume-writers.ts";
import { type Client, mixture } from "../world/ceph.ts";
import type { CephLink } from "./ceph-link.ts";
import { imagePort } from "./ceph-port.ts";
import type { SimulatedNode } from "./node.ts";
import { VirtualRequests } from "./virtual-requests.ts";

const catchUpMs = 1_500;

export class ImageTools {
  readonly #node: SimulatedNode;
  readonly #link: CephLink;
  readonly #writers: VolumeWriters;
  readonly #awaitedRenewals = new Map<string, number>();

  constructor(node: SimulatedNode, writers: VolumeWriters) {
    this.#node = node;
    this.#link = node.host.images.link;
    this.#writers = writers;
  }

  site({ image, pool }: CephVolumeRecord): ImageSite {
    const node = this.#node;
    const { state } = present(node.groupMember ?? undefined, "a worker has a replica");
    return {
      ceph: imagePort(node.world.ceph, image, this.#link),
      image,
      pool,
      self: node.id,
      epoch: node.trace.epoch,
      state: () => node.groupMember?.state ?? state,
      catchUp: () => new VirtualRequests(node).linearize(catchUpMs),
      clock: () => node.clock.localMs(),
      wallClock: () => node.clock.wallMs(),
      awaitedRenewals: this.#awaitedRenewals,
    };
  }

  /** Creates the image of a staging volume. `finish` may commit a step in the same fencing epoch. */
  *make(name: string, content: string, finish?: (fencingEpoch: FencingEpoch) => Task<void>): Task<void> {
    const link = this.#link;
    yield* wait(link.change("creates an image", () => this.#node.world.ceph.create(name)));
    yield* this.inFencingEpoch(name, function* (fencingEpoch, client) {
      yield* link.write(client, content);
      client.image.promised = new Set([content]);
      if (finish !== undefined) yield* finish(fencingEpoch);
    });
  }

  /** Rolls back an unfinished replacement. */
  copyBack(name: string): Task<void> {
    return this.inFencingEpoch(name, (fencingEpoch, client) => this.#copyBack(fencingEpoch, client));
  }

  /** A rollback, or a restore in place. */
  replace(name: string, content: string): Task<void> {
    return this.inFencingEpoch(name, (fencingEpoch, client) => this.#replace(fencingEpoch, client, content));
  }

  /** Runs `steps` with a process that is the admitted writer of the image. */
  *inFencingEpoch(name: string, steps: (fencingEpoch: FencingEpoch, client: Client) => Task<void>): Task<void> {
    const { world, member } = this.#node;
    const fencingEpoch = yield* wait(this.#writers.begin(name));
    try {
      const image = yield* wait(this.#link.ask(() => world.ceph.images.get(name)));
      if (image === undefined) throw new UserError("NOT_FOUND", `Ceph has no image ${name}`);
      yield* this.#admitted(fencingEpoch, world.ceph.connect(image, member.name, 1), steps);
    } finally {
      fencingEpoch.end();
    }
  }

  *#admitted(
    fencingEpoch: FencingEpoch,
    client: Client,
    steps: (fencingEpoch: FencingEpoch, client: Client) => Task<void>,
  ): Task<void> {
    const { addresses, image } = client;
    let isOrderly = false;
    try {
      yield* wait(fencingEpoch.admit(addresses));
      yield* noteWriters(this.site(fencingEpoch.volume), addresses);
      this.#node.world.ceph.beginWriting(client);
      yield* steps(fencingEpoch, client);
      isOrderly = true;
    } finally {
      image.clients.delete(client);
      yield* tried(wait(fencingEpoch.release(addresses, isOrderly)));
    }
  }

  *#copyBack(fencingEpoch: FencingEpoch, client: Client): Task<void> {
    const { replacing: before } = fencingEpoch.volume;
    if (before === undefined) return;
    yield* this.#copy(fencingEpoch, client, before, present(client.image.snapshots.get(before), "the snapshot exists"));
    yield* wait(fencingEpoch.commit({ kind: "shared-replaced" }));
  }

  *#replace(fencingEpoch: FencingEpoch, client: Client, content: string): Task<void> {
    if (fencingEpoch.volume.replacing !== undefined) return yield* this.#copyBack(fencingEpoch, client);
    const { image } = client;
    const snapshot = `before-${client.addresses.join()}`;
    yield* wait(this.#link.change("takes a snapshot", () => image.snapshots.set(snapshot, image.content)));
    yield* wait(fencingEpoch.commit({ kind: "shared-replace", snapshot }));
    // Until `shared-replaced` is committed, a guest may find either the old or the new content.
    image.promised.add(content);
    yield* this.#copy(fencingEpoch, client, snapshot, content);
    yield* wait(fencingEpoch.commit({ kind: "shared-replaced" }));
    image.promised.delete(image.snapshots.get(snapshot) ?? "");
  }

  *#copy({ volume }: FencingEpoch, client: Client, before: string, content: string): Task<void> {
    const number = yield* noteCopy(this.site(volume), before);
    yield* this.#link.write(client, mixture);
    yield* this.#link.write(client, content);
    yield* noteDone(this.site(volume), number);
  }
}
