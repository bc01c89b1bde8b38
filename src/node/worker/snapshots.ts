/**
 * Snapshots of the volumes of VMs on this worker. They are files beside the volume, which the replicated state omits.
 */

import { randomUUID } from "node:crypto";
import { atNode, UserError } from "../../base/errors.ts";
import type { Name, VmRecord } from "../../machine/model/records.ts";
import type { Freeze } from "../../vm/freeze-result.ts";
import { type VolumeSnapshot, snapshotFiles } from "../host/concrete.ts";
import type { ExecutorOptions } from "./executor-options.ts";
import type { HeldVolumes } from "./held-volumes.ts";
import type { LocalVms } from "./local-vms.ts";
import { clientOfNode } from "../../machine/model/requester.ts";
import { wantsSecondCopy } from "../../machine/model/volume-record.ts";

export type OnBytes = (bytes: number, total: number) => void;

const excludeMs = 10_000;

export class Snapshots {
  readonly #self: ExecutorOptions["self"];
  readonly #runs: ExecutorOptions["runs"];
  readonly #requests: ExecutorOptions["requests"];
  readonly #vms: LocalVms;
  readonly #held: HeldVolumes;
  /** VMs whose volume is being copied to or from a snapshot. Each copy begins with the removal of incomplete ones. */
  readonly #copying = new Map<string, { readonly signal: AbortSignal | undefined; readonly done: Promise<unknown> }>();

  constructor(
    { self, runs, requests }: Pick<ExecutorOptions, "self" | "runs" | "requests">,
    vms: LocalVms,
    held: HeldVolumes,
  ) {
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
    return this.#alone(uuid, signal, () =>
      this.#vms.whileStopped(uuid, async () => {
        // Otherwise a failover would undo the change.
        if (wantsSecondCopy(spec)) await this.#exclude(spec.name, uuid);
        await snapshotFiles.revert(this.#runs.of(uuid), name, former, onBytes, signal);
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
    await this.#requests.execute(
      { client: clientOfNode(randomUUID()), sequence: 1, acknowledged: 1, command },
      excludeMs,
    );
  }

  async #alone<T>(uuid: string, signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    const before = this.#copying.get(uuid);
    if (before?.signal?.aborted === true) await before.done.catch(() => undefined);
    if (this.#copying.has(uuid))
      throw new UserError("CONFLICT", "another snapshot of this VM is being created or restored", {
        next: "Wait until it is complete.",
      });
    const done = work().finally(() => this.#copying.delete(uuid));
    this.#copying.set(uuid, { signal, done });
    try {
      return await done;
    } catch (error) {
      throw atNode(this.#self, error);
    }
  }

  remove(uuid: string, name: string): Promise<void> {
    return snapshotFiles.remove(this.#runs.of(uuid), name);
  }
}
