/** Snapshots that this worker stores. They are files beside the volume of their VM, or beside a copy of it. */

import { atNode } from "../../base/errors.ts";
import type { VmRecord } from "../../machine/model/records.ts";
import { layoutOf } from "../../machine/model/snapshot-layout.ts";
import type { Volume } from "../../machine/model/volume-layout.ts";
import type { Freeze } from "../../vm/freeze-result.ts";
import { poolFiles, type VolumePiece, type VolumeSnapshot, snapshotFiles } from "../host/concrete.ts";
import type { ExecutorOptions } from "./executor-options.ts";
import type { HeldVolumes } from "./held-volumes.ts";
import type { JobClient, LocalVms, VmGrant } from "./local-vms.ts";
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
  readonly client: JobClient & { readonly signal: AbortSignal };
}

type Options = ReplacementOptions & Pick<ExecutorOptions, "runs">;

export class Snapshots {
  readonly #self: ExecutorOptions["self"];
  readonly #runs: ExecutorOptions["runs"];
  readonly #options: Options;
  readonly #vms: LocalVms;
  readonly #held: HeldVolumes;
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
    const dir = this.#runs.of(uuid);
    return poolFiles.unlessStalled(dir, () => snapshotFiles.list(dir));
  }

  /** Also while the VM runs. The copy ends when the client has gone. */
  create(vm: VmRecord, name: string, onBytes: OnBytes, client: JobClient): Promise<Partial<Freeze>> {
    return this.#change(vm.uuid, "snapshot", client, async (grant, signal) => {
      const volume = await this.#held.open(vm, grant);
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
    const { snapshot, saved, former, remote, client } = rollback;
    const dir = this.#runs.of(vm.uuid);
    return this.#change(vm.uuid, "restore", client, async (grant, signal) => {
      const onBytes: OnBytes = (bytes, total) => {
        grant.noteProgress(bytes, total);
        rollback.onBytes(bytes, total);
      };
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
  fetch(placed: PlacedSnapshot, remote: RemoteSnapshots, stopped: AbortSignal): Promise<string> {
    const { uuid, name } = placed;
    return this.#change(uuid, "fetch", { user: "", signal: stopped }, (_grant, signal) =>
      remote.read(placed, signal, (source) => snapshotFiles.receive(this.#runs.of(uuid), name, source)),
    );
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
  replace(uuid: string, file: string, former: string, user: string, prepare: () => Promise<VmRecord>): Promise<void> {
    return this.#change(uuid, "restore", { user }, async () => {
      const vm = await prepare();
      const announce = await beginReplacement(this.#options, vm, "a backup is restored");
      announce();
      await snapshotFiles.replace(this.#runs.of(uuid), file, former, layoutOf(vm.spec));
    });
  }

  /** Runs a job that changes the snapshots. Each begins with the removal of incomplete ones. */
  async #change<Kind extends "snapshot" | "restore" | "fetch", T>(
    uuid: string,
    kind: Kind,
    client: JobClient,
    work: (grant: VmGrant<Kind>, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const ends = client.signal === undefined ? [] : [client.signal];
    const run = (grant: VmGrant<Kind>): Promise<T> => work(grant, AbortSignal.any([grant.cancelled, ...ends]));
    try {
      const result = await this.#vms.asJob(uuid, kind, run, client);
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
