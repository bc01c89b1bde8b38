/**
 * The snapshots that this worker manages: its files beside a volume or a copy, and the Ceph snapshots of its own VMs.
 */

import { assert } from "../../../base/assert.ts";
import { atNode, UserError } from "../../../base/errors.ts";
import { briefMs, settlesWithin } from "../../../base/time-limits.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { layoutOf } from "../../../core/state-machine/model/disks/snapshot-layout.ts";
import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import { cephVolumeOf } from "../../../core/state-machine/state/ceph-volumes.ts";
import type { SectionRequest } from "../../../base/os/disk-section.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import { FileVolume } from "../../../drivers/disks/volumes/file-volume.ts";
import type { Freeze } from "../../../drivers/guests/freeze-result.ts";
import { volumeOf } from "../../../drivers/disks/volumes/volume-choice.ts";
import { confirmHome } from "../../../drivers/disks/volumes/volume-directory.ts";
import {
  readSnapshot,
  receiveSnapshot,
  type SnapshotSource,
  type VolumeSnapshot,
} from "../../../drivers/disks/snapshots/volume-snapshots.ts";
import type { ArrivedVolume, Replacement, VolumeStore } from "../../../drivers/disks/volumes/volume-store.ts";
import type { VolumePiece } from "../../../drivers/disks/volumes/volume-transfer.ts";
import { freeDeletedDisks } from "../disks/deleted-disks.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { PointInTimeViews } from "./point-in-time-views.ts";
import type { JobClient, LocalVms, VmGrant } from "../local-vms.ts";
import type { PlacedSnapshot, RemoteSnapshots } from "./remote-snapshots.ts";
import { beginReplacement, type ReplacementOptions, requireOwnVolume } from "./volume-replacement.ts";
import { withTail } from "../../../core/state-machine/model/disks/layout-note.ts";

export type OnBytes = (bytes: number, total: number) => void;

export interface Rollback {
  /** The snapshot may be on another worker. The rollback does not move it. */
  readonly snapshot: PlacedSnapshot;
  /** The disks of the snapshot. */
  readonly saved: Volume;
  readonly savedBytes?: number | undefined;
  /** The snapshot that gets the present content. */
  readonly former: string;
  readonly remote: RemoteSnapshots;
  /** Gives the VM the disks that the snapshot needs. */
  readonly addDisks: (vm: VmRecord) => Promise<void>;
  readonly onBytes: OnBytes;
  readonly client: JobClient & { readonly signal: AbortSignal };
}

interface Restore extends Pick<Rollback, "saved" | "former" | "onBytes"> {
  readonly user: string;
  /** Runs first, as soon as the job keeps the VM from starting. */
  readonly prepare: () => Promise<VmRecord>;
}

type Options = ReplacementOptions & Pick<ExecutorOptions, "runs" | "cephPools" | "log">;

/** Timeout for a pool with a known problem. A full pool still answers; an outage must be reported within the call. */
const troubledPoolMs = 2_000;

export class Snapshots {
  readonly #self: ExecutorOptions["self"];
  readonly #runs: ExecutorOptions["runs"];
  readonly #options: Options;
  readonly #vms: LocalVms;
  readonly #views: PointInTimeViews;
  readonly #onChange: (uuid: string) => Promise<void>;

  constructor(
    options: Options,
    vms: LocalVms,
    views: PointInTimeViews,
    onChange: (uuid: string) => Promise<void> = () => Promise.resolve(),
  ) {
    this.#onChange = onChange;
    this.#options = options;
    this.#self = options.self;
    this.#runs = options.runs;
    this.#vms = vms;
    this.#views = views;
  }

  /** A snapshot in Ceph hides a snapshot file of the same name, which dates from before the volume moved to Ceph. */
  async list(uuid: string): Promise<readonly VolumeSnapshot[]> {
    // Catch up first: this worker may not have applied the entry that made it the owner.
    if (volumeOf(this.#runs.of(uuid)).isInCeph) await this.#options.requests.linearize(briefMs);
    const inCeph = await this.#listInCeph(uuid);
    const files = await this.listFiles(uuid);
    return [...inCeph, ...files.filter((file) => !inCeph.some(({ name }) => name === file.name))];
  }

  async #listInCeph(uuid: string): Promise<readonly VolumeSnapshot[]> {
    const { state, cephPools } = this.#options;
    const listing = this.#ownCephVolume(uuid)?.listSnapshots();
    if (listing === undefined) return [];
    const pool = cephVolumeOf(state(), getVmByUuid(state(), uuid))?.pool;
    const problem = pool === undefined ? null : cephPools.problem(pool);
    if (problem === null || (await settlesWithin(troubledPoolMs, listing))) return listing;
    throw new UserError("POOL_UNAVAILABLE", `pool ${pool} ${problem}`, {
      node: this.#self,
      next: "Run the command again when `blixard pool list` shows the pool as available.",
    });
  }

  /** Returns the snapshots that use disk space on this worker. */
  listFiles(uuid: string): Promise<readonly VolumeSnapshot[]> {
    return new FileVolume(this.#runs.of(uuid)).listSnapshots();
  }

  /** Returns the store that has a snapshot of `list`. */
  async storeOf(uuid: string, name: string): Promise<VolumeStore> {
    const inCeph = this.#ownCephVolume(uuid);
    const isInCeph = inCeph !== null && (await inCeph.listSnapshots()).some((one) => one.name === name);
    return isInCeph ? inCeph : new FileVolume(this.#runs.of(uuid));
  }

  #ownCephVolume(uuid: string): VolumeStore | null {
    const volume = volumeOf(this.#runs.of(uuid));
    return volume.isInCeph && getVmByUuid(this.#options.state(), uuid)?.owner === this.#self ? volume : null;
  }

  /** Creates a snapshot, even of a running VM. The copy is cancelled if the client disconnects. */
  create(vm: VmRecord, name: string, onBytes: OnBytes, client: JobClient): Promise<Partial<Freeze>> {
    return this.#change(vm.uuid, "snapshot", client, async (grant, signal) => {
      const volume = volumeOf(this.#runs.of(vm.uuid));
      // A snapshot in Ceph is not copied through the view that hides deleted disks, so free their data first.
      if (volume.isInCeph && grant.handle === undefined) await freeDeletedDisks(this.#options, this.#vms, vm);
      const view = await this.#views.open(vm, grant);
      try {
        await volume.createSnapshot(name, view, { layout: withTail(layoutOf(vm.spec), view.bytes), onBytes, signal });
        return view;
      } finally {
        await view.release();
      }
    });
  }

  /** The VM must not run. Returns the names of the newer disks that may lack data, because the volume was damaged. */
  revert(vm: VmRecord, rollback: Rollback): Promise<readonly string[]> {
    const { snapshot, saved, savedBytes, former, remote, client } = rollback;
    return this.#change(vm.uuid, "restore", client, async (grant, signal) => {
      const onBytes: OnBytes = (bytes, total) => {
        grant.noteProgress(bytes, total);
        rollback.onBytes(bytes, total);
      };
      const replacement = await this.#beginReplacement(vm, former, "a snapshot is restored");
      await rollback.addDisks(vm);
      const volume = volumeOf(this.#runs.of(vm.uuid));
      // Snapshot files from before the volume moved to Ceph are read like those of another worker.
      const isOwn =
        snapshot.node === this.#self && (await this.storeOf(vm.uuid, snapshot.name)).isInCeph === volume.isInCeph;
      const lend = <T>(use: (source: SnapshotSource) => Promise<T>): Promise<T> => remote.read(snapshot, signal, use);
      const source = isOwn ? snapshot.name : lend;
      const incomplete = await volume.rollBack({
        ...replacement,
        snapshot: source,
        saved,
        savedBytes,
        onBytes,
        signal,
      });
      await this.#vms.disks.noteReplaced(vm.uuid);
      return incomplete;
    });
  }

  async #beginReplacement(vm: VmRecord, former: string, reason: string): Promise<Replacement> {
    assert(this.#vms.hasJob(vm.uuid, "restore"), "a volume is replaced within its job");
    // The exclusion follows the report, so no worker accepts a resync before it knows that it must keep its copy.
    await this.#vms.disks.beforeReplacement(vm.uuid);
    const announce = await beginReplacement(this.#options, vm, reason);
    // The present content becomes a snapshot. Its damage must not prevent the replacement.
    await freeDeletedDisks(this.#options, this.#vms, vm).catch(ignore("DISK_FAILED"));
    return { former, layout: layoutOf(vm.spec), present: () => requireOwnVolume(this.#options, vm).spec, announce };
  }

  /** Returns `former` if a replacement has made this snapshot; "" if the file was missing. */
  async keptAs(uuid: string, former: string): Promise<string> {
    if (volumeOf(this.#runs.of(uuid)).isInCeph) return former;
    return (await this.listFiles(uuid)).some(({ name }) => name === former) ? former : "";
  }

  /** Copies a snapshot from another worker, and returns its name here. */
  fetch(placed: PlacedSnapshot, remote: RemoteSnapshots, stopped: AbortSignal): Promise<string> {
    const { uuid, name } = placed;
    return this.#change(uuid, "fetch", { user: "", signal: stopped }, (_grant, signal) =>
      remote.read(placed, signal, (source) => receiveSnapshot(this.#runs.of(uuid), name, source)),
    );
  }

  /** Sends a section of a snapshot to another worker. */
  read(uuid: string, name: string, createdMs: number, section: SectionRequest): AsyncGenerator<VolumePiece> {
    return readSnapshot(this.#runs.of(uuid), name, createdMs, section);
  }

  /** Like `revert`, with content that a client has sent. */
  replace(uuid: string, arrived: ArrivedVolume, restore: Restore): Promise<readonly string[]> {
    const { saved, former, user, prepare, onBytes } = restore;
    return this.#change(uuid, "restore", { user }, async (grant) => {
      const vm = await prepare();
      const volume = volumeOf(this.#runs.of(uuid));
      if (volume.isInCeph === (arrived.kind === "file"))
        throw new UserError("CONFLICT", `VM ${vm.spec.name} has moved to another pool while its disks were sent`, {
          next: "Its disks were not replaced. Run the command again.",
        });
      const replacement = await this.#beginReplacement(vm, former, "a backup is restored");
      const incomplete = await volume.replace(arrived, { ...replacement, saved }, (bytes, total) => {
        grant.noteProgress(bytes, total);
        onBytes(bytes, total);
      });
      await this.#vms.disks.noteReplaced(uuid);
      return incomplete;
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

  /** With `createdMs`, a snapshot of another time is not deleted. */
  async remove(uuid: string, name: string, createdMs?: number): Promise<void> {
    const store = await this.storeOf(uuid, name);
    await store.removeSnapshot(name, createdMs).catch(async (error: unknown) => {
      // If the cause is a read-only pool, throw that more helpful error.
      if (!store.isInCeph && !(error instanceof UserError)) await confirmHome(this.#runs.of(uuid));
      throw error;
    });
    await this.#onChange(uuid);
  }
}
