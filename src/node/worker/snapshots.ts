/** Snapshots that this worker stores. They are files beside the volume of their VM, or beside a copy of it. */

import { randomUUID } from "node:crypto";
import { atNode, UserError } from "../../base/errors.ts";
import { hangMs } from "../../base/time-limits.ts";
import type { Name, VmRecord } from "../../machine/model/records.ts";
import type { Freeze } from "../../vm/freeze-result.ts";
import { type VolumePiece, type VolumeSnapshot, snapshotFiles } from "../host/concrete.ts";
import type { ExecutorOptions } from "./executor-options.ts";
import type { HeldVolumes } from "./held-volumes.ts";
import type { LocalVms } from "./local-vms.ts";
import { clientOfNode } from "../../machine/model/requester.ts";
import { wantsSecondCopy } from "../../machine/model/volume-record.ts";
import type { PlacedSnapshot, RemoteSnapshots } from "./remote-snapshots.ts";

export type OnBytes = (bytes: number, total: number) => void;

export class Snapshots {
  readonly #self: ExecutorOptions["self"];
  readonly #runs: ExecutorOptions["runs"];
  readonly #requests: ExecutorOptions["requests"];
  readonly #vms: LocalVms;
  readonly #held: HeldVolumes;
  /** VMs whose volume is being copied to or from a snapshot. Each copy begins with the removal of incomplete ones. */
  readonly #copying = new Map<string, { readonly signal: AbortSignal | undefined; readonly done: Promise<unknown> }>();
  /** Ends the fetch in the background, by uuid. It gives way to a user, and begins again later. */
  readonly #fetches = new Map<string, AbortController>();
  readonly #onChange: (uuid: string) => Promise<void>;

  constructor(
    { self, runs, requests }: Pick<ExecutorOptions, "self" | "runs" | "requests">,
    vms: LocalVms,
    held: HeldVolumes,
    onChange: (uuid: string) => Promise<void> = () => Promise.resolve(),
  ) {
    this.#onChange = onChange;
    this.#requests = requests;
    this.#self = self;
    this.#runs = runs;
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
        await snapshotFiles.create(this.#runs.of(vm.uuid), name, volume, onBytes, signal);
        return volume;
      } finally {
        await volume.release();
      }
    });
  }

  /** The VM must not run. Its present volume becomes the snapshot `former`. */
  revert(
    { uuid, spec }: VmRecord,
    name: string,
    former: string,
    onBytes: OnBytes,
    signal?: AbortSignal,
  ): Promise<void> {
    return this.#replace({ uuid, spec }, signal, () =>
      snapshotFiles.revert(this.#runs.of(uuid), name, former, onBytes, signal),
    );
  }

  /** Like `revert`, for a snapshot that another worker stores. It stays there. */
  revertFrom(
    vm: VmRecord,
    placed: PlacedSnapshot,
    remote: RemoteSnapshots,
    former: string,
    onBytes: OnBytes,
    signal: AbortSignal,
  ): Promise<void> {
    return this.#replace(vm, signal, () =>
      remote.read(placed, signal, (source) =>
        snapshotFiles.revertFrom(this.#runs.of(vm.uuid), source, former, onBytes),
      ),
    );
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

  #replace(
    { uuid, spec }: Pick<VmRecord, "uuid" | "spec">,
    signal: AbortSignal | undefined,
    work: () => Promise<void>,
  ): Promise<void> {
    return this.#alone(uuid, signal, () =>
      this.#vms.whileStopped(uuid, async () => {
        // Otherwise a failover would undo the change.
        if (wantsSecondCopy(spec)) await this.#exclude(spec.name, uuid);
        await work();
      }),
    );
  }

  /** Like `revert`, with a complete `file` that becomes the volume. `prepare` runs first, when the VM cannot start. */
  replace(uuid: string, file: string, former: string, prepare: () => Promise<VmRecord>): Promise<void> {
    return this.#alone(uuid, undefined, () =>
      this.#vms.whileStopped(uuid, async () => {
        const { spec } = await prepare();
        if (wantsSecondCopy(spec)) await this.#exclude(spec.name, uuid, "a backup is restored");
        await snapshotFiles.replace(this.#runs.of(uuid), file, former);
      }),
    );
  }

  async #exclude(name: Name, uuid: string, reason = "a snapshot is restored"): Promise<void> {
    const command = { kind: "volume-exclude", name, uuid, node: this.#self, reason } as const;
    await this.#requests.execute({ client: clientOfNode(randomUUID()), sequence: 1, acknowledged: 1, command }, hangMs);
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
  async setAside(uuid: string, index: number): Promise<string | null> {
    const name = await snapshotFiles.setAside(this.#runs.of(uuid), index);
    if (name !== null) await this.#onChange(uuid);
    return name;
  }

  /** With `createdMs`, a snapshot of another time is not deleted. */
  async remove(uuid: string, name: string, createdMs?: number): Promise<void> {
    await snapshotFiles.remove(this.#runs.of(uuid), name, createdMs);
    await this.#onChange(uuid);
  }
}
