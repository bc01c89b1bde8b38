/** Snapshots that this worker stores. They are files beside the volume of their VM, or beside a copy of it. */

import { atNode, UserError } from "../../base/errors.ts";
import type { VmRecord } from "../../machine/model/records.ts";
import { layoutOf } from "../../machine/model/snapshot-layout.ts";
import type { Volume } from "../../machine/model/volume-layout.ts";
import type { Freeze } from "../../vm/freeze-result.ts";
import { type VolumePiece, type VolumeSnapshot, snapshotFiles } from "../host/concrete.ts";
import type { ExecutorOptions } from "./executor-options.ts";
import type { HeldVolumes } from "./held-volumes.ts";
import type { LocalVms } from "./local-vms.ts";
import type { PlacedSnapshot, RemoteSnapshots } from "./remote-snapshots.ts";
import { beginReplacement, type ReplacementOptions, requireOwnVolume } from "./volume-replacement.ts";

export type OnBytes = (bytes: number, total: number) => void;

export interface Rollback {
  /** It may be on another worker, where it stays. */
  readonly snapshot: PlacedSnapshot;
  /** The disks of the snapshot. Without them, its file becomes the volume as it is. */
  readonly saved: Volume | undefined;
  /** The snapshot that gets the present content. */
  readonly former: string;
  readonly remote: RemoteSnapshots;
  /** Gives the VM the disks that the snapshot needs. */
  readonly addDisks: (vm: VmRecord) => Promise<void>;
  readonly onBytes: OnBytes;
  readonly signal: AbortSignal;
}

type Options = ReplacementOptions & Pick<ExecutorOptions, "runs">;

export class Snapshots {
  readonly #self: ExecutorOptions["self"];
  readonly #runs: ExecutorOptions["runs"];
  readonly #options: Options;
  readonly #vms: LocalVms;
  readonly #held: HeldVolumes;
  /** VMs whose volume is being copied to or from a snapshot. Each copy begins with the removal of incomplete ones. */
  readonly #copying = new Map<string, { readonly signal: AbortSignal | undefined; readonly done: Promise<unknown> }>();
  /** Ends the fetch in the background, by uuid. It gives way to a user, and begins again later. */
  readonly #fetches = new Map<string, AbortController>();
  readonly #onChange: (uuid: string) => Promise<void>;

  constructor(
    options: Options,
    vms: LocalVms,
    held: HeldVolumes,
    onChange: (uuid: string) => Promise<void> = () => Promise.resolve(),
  ) {
    this.#onChange = onChange;
    this.#options = options;
    this.#self = options.self;
    this.#runs = options.runs;
    this.#vms = vms;
    this.#held = held;
  }

  list(uuid: string): Promise<readonly VolumeSnapshot[]> {
    return snapshotFiles.list(this.#runs.of(uuid));
  }

  /** Also while the VM runs. `signal` ends the copy. */
  create(vm: VmRecord, name: string, onBytes: OnBytes, signal?: AbortSignal): Promise<Partial<Freeze>> {
    return this.#alone(vm.uuid, signal, async () => {
      const volume = await this.#held.open(vm);
      try {
        await snapshotFiles.create(this.#runs.of(vm.uuid), name, volume, {
          layout: layoutOf(vm.spec),
          onBytes,
          signal,
        });
        return volume;
      } finally {
        await volume.release();
      }
    });
  }

  /** The VM must not run. Returns the names of the newer disks that may lack data, because the volume was damaged. */
  revert(vm: VmRecord, rollback: Rollback): Promise<readonly string[]> {
    const { snapshot, saved, former, remote, onBytes, signal } = rollback;
    const dir = this.#runs.of(vm.uuid);
    return this.#whileStopped(vm.uuid, signal, async () => {
      const announce = await beginReplacement(this.#options, vm, "a snapshot is restored");
      await rollback.addDisks(vm);
      const copy = await (snapshot.node === this.#self
        ? snapshotFiles.copy(dir, snapshot.name, { onBytes, signal })
        : remote.read(snapshot, signal, (source) => snapshotFiles.fetch(dir, source, onBytes)));
      return snapshotFiles.completeCopy(copy, async () => {
        const { spec } = requireOwnVolume(this.#options, vm);
        const incomplete = saved === undefined ? [] : await snapshotFiles.arrange(dir, copy, saved, spec);
        announce();
        await snapshotFiles.replace(dir, copy, former, layoutOf(vm.spec));
        return incomplete;
      });
    });
  }

  /** Copies a snapshot from another worker, and returns its name here. */
  async fetch(placed: PlacedSnapshot, remote: RemoteSnapshots, stopped: AbortSignal): Promise<string> {
    const { uuid, name } = placed;
    const giveWay = new AbortController();
    const signal = AbortSignal.any([stopped, giveWay.signal]);
    try {
      return await this.#alone(uuid, signal, () => {
        this.#fetches.set(uuid, giveWay);
        return remote.read(placed, signal, (source) => snapshotFiles.receive(this.#runs.of(uuid), name, source));
      });
    } finally {
      this.#fetches.delete(uuid);
    }
  }

  /** Sends a section of a snapshot to another worker. */
  read(
    uuid: string,
    name: string,
    createdMs: number,
    section: { first: number; hashes: Uint8Array },
  ): AsyncGenerator<VolumePiece> {
    return snapshotFiles.read(this.#runs.of(uuid), name, createdMs, section);
  }

  /** Like `revert`, with a complete `file` that becomes the volume. `prepare` runs first, when the VM cannot start. */
  replace(uuid: string, file: string, former: string, prepare: () => Promise<VmRecord>): Promise<void> {
    return this.#whileStopped(uuid, undefined, async () => {
      const vm = await prepare();
      const announce = await beginReplacement(this.#options, vm, "a backup is restored");
      announce();
      await snapshotFiles.replace(this.#runs.of(uuid), file, former, layoutOf(vm.spec));
    });
  }

  #whileStopped<T>(uuid: string, signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    return this.#alone(uuid, signal, () => this.#vms.whileStopped(uuid, work));
  }

  async #alone<T>(uuid: string, signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    this.#fetches.get(uuid)?.abort();
    const before = this.#copying.get(uuid);
    if (before?.signal?.aborted === true) await before.done.catch(() => undefined);
    if (this.#copying.has(uuid))
      throw new UserError("CONFLICT", "another snapshot of this VM is being created or restored", {
        next: "Wait until it is complete.",
      });
    const done = work().finally(() => this.#copying.delete(uuid));
    this.#copying.set(uuid, { signal, done });
    try {
      const result = await done;
      await this.#onChange(uuid);
      return result;
    } catch (error) {
      throw atNode(this.#self, error);
    }
  }

  /** Makes the copy here a snapshot, once for each start that has passed it over. Returns the name, or null. */
  async setAside({ uuid, spec }: VmRecord, index: number): Promise<string | null> {
    const name = await snapshotFiles.setAside(this.#runs.of(uuid), index, layoutOf(spec));
    if (name !== null) await this.#onChange(uuid);
    return name;
  }

  /** With `createdMs`, a snapshot of another time is not deleted. */
  async remove(uuid: string, name: string, createdMs?: number): Promise<void> {
    await snapshotFiles.remove(this.#runs.of(uuid), name, createdMs);
    await this.#onChange(uuid);
  }
}
