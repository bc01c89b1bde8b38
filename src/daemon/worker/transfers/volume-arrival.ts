/** The volume of a VM that comes to this worker by a live migration, before its memory. */

import type { Duplex } from "node:stream";

import { UserError } from "../../../base/errors.ts";
import { sleep } from "../../../base/os/expected-errors.ts";
import type { RunDir, VmMemory } from "../../../drivers/driver.ts";
import { connectBoth } from "../../../drivers/qemu/disks/disk-mirror.ts";
import {
  installArrivedVolume,
  removeArrivingVolume,
  syncArrivingVolume,
} from "../../../drivers/disks/volumes/volume-file.ts";
import type { DiskChecks } from "../disks/disk-checks.ts";

/** Data is synced this often, so that little is left to sync while the guest is suspended. */
const syncEveryMs = 1_000;
/** Disk space that must stay free, because the log needs it. */
const sparedBytes = 64 * 1024 * 1024;

export class VolumeArrival {
  readonly #dir: RunDir;
  readonly #source: Duplex;
  readonly #stopped = new AbortController();
  #syncing: Promise<void> = Promise.resolve();
  #failure: Error | null = null;

  private constructor(dir: RunDir, source: Duplex) {
    this.#dir = dir;
    this.#source = source;
  }

  /** Connects the VM, which waits for its memory, with the worker that has its volume. */
  static async begin(dir: RunDir, memory: VmMemory, dial: () => Duplex): Promise<VolumeArrival> {
    const volume = await memory.acceptVolume();
    const source = dial();
    connectBoth(volume, source);
    const arrival = new VolumeArrival(dir, source);
    arrival.#syncing = arrival.#syncRepeatedly().catch((error: Error) => {
      arrival.#failure = error;
      source.destroy(error);
    });
    return arrival;
  }

  /** Syncs and installs the received volume. The source has sent all of it, and its guest is suspended. */
  async complete(disks: DiskChecks, uuid: string, signal: AbortSignal): Promise<void> {
    this.#stopped.abort();
    await this.#syncing;
    if (this.#failure !== null) throw this.#failure;
    await syncArrivingVolume(this.#dir);
    // After a cancelled migration, this file must not replace an older copy that the cluster has recorded.
    signal.throwIfAborted();
    await installArrivedVolume(await disks.permitFill(uuid, { isUrgent: true }));
  }

  /** Returns why the volume could not come, if that is known here. */
  async abandon(): Promise<Error | null> {
    this.#stopped.abort();
    this.#source.destroy();
    await this.#syncing;
    await removeArrivingVolume(this.#dir);
    return this.#failure;
  }

  async #syncRepeatedly(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      if ((await syncArrivingVolume(this.#dir)) < sparedBytes)
        throw new UserError("DISK_FULL", "the disk of the VM does not fit on this worker");
      await sleep(syncEveryMs, { signal });
    }
  }
}
