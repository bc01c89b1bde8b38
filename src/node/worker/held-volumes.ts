/**
 * Volumes of VMs that clients read as they are at one point in time. A volume is held for as long as the client keeps
 * its stream open, so nothing is left behind when the client ends in any way.
 */

import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { atNode, UserError } from "../../base/errors.ts";
import { briefMs, hangMs } from "../../base/time-limits.ts";
import { mayHaveData } from "../../machine/decisions/local-volume.ts";
import type { VmRecord } from "../../machine/model/records.ts";
import type { Volume } from "../../machine/model/volume-layout.ts";
import { hasVolume } from "../../machine/model/volume-record.ts";
import type { HeldDisk, HeldDiskRequest, HoldDiskRequest, VmDiskPiece } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import type { Freeze } from "../../vm/freeze-result.ts";
import type { HeldVolume, WriteTracking } from "../../vm/held-volume.ts";
import { titleOf } from "../../base/workload-name.ts";
import { canShare, holdStillVolume, monotonicClock, readChunk, sectionOf, snapshotFiles } from "../host/concrete.ts";
import type { ExecutorOptions } from "./executor-options.ts";
import { heartbeat } from "./heartbeat.ts";
import type { LocalVms } from "./local-vms.ts";
import { withNextSettings } from "../../machine/model/vm-size.ts";

const pollMs = 50;
/** The changes of 8 TiB. More would not fit into a message. */
const mostChangedBytes = 1024 * 1024;

type Series = Pick<HoldDiskRequest, "series" | "since">;

interface Held {
  readonly volume: HeldVolume;
  /** The last read. A volume has one buffer, so reads run one after another. */
  turn: Promise<unknown>;
}

export class HeldVolumes {
  readonly #options: Pick<ExecutorOptions, "self" | "runs">;
  readonly #vms: LocalVms;
  readonly #held = new Map<string, Held>();
  /** Running VMs whose volume is held. QEMU holds one point in time. */
  readonly #running = new Set<string>();
  /** Those of them whose client has ended. */
  readonly #releasing = new Set<string>();
  readonly #guestsLeave = new AbortController();

  constructor(options: Pick<ExecutorOptions, "self" | "runs">, vms: LocalVms) {
    this.#options = options;
    this.#vms = vms;
  }

  /** Holds the volume of a VM whose owner is this worker, until `signal` aborts. */
  async *hold(
    vm: VmRecord,
    signal: AbortSignal,
    { series, since }: Series = { series: "", since: "" },
  ): AsyncGenerator<Init<HeldDisk>> {
    const { self: nodeId } = this.#options;
    const id = randomUUID();
    const described = { id, nodeId, uuid: vm.uuid, spec: JSON.stringify(withNextSettings(vm).spec) };
    if (!hasVolumeHere(vm)) return yield { ...described, bytes: 0 };
    if (!/^[\w-]{0,64}$/.test(series))
      throw new UserError("INVALID_ARGUMENT", "a series of backups has at most 64 letters, digits, '_' and '-'");
    const volume = await this.open(vm, series === "" ? undefined : { series, id, since });
    const { changed } = volume;
    const changes = changed !== undefined && changed.length <= mostChangedBytes && { since, changed };
    const ends = this.#running.has(vm.uuid) ? AbortSignal.any([signal, this.#guestsLeave.signal]) : signal;
    yield* this.#serve(id, volume, { ...described, ...changes }, ends);
    if (ends !== signal) this.#refuseIfLeaving(vm);
  }

  /** Ends the holds of running VMs for good. They would keep the guests on a machine that shuts down. */
  letGuestsLeave(): void {
    this.#guestsLeave.abort();
  }

  #refuseIfLeaving({ spec: { name } }: VmRecord): void {
    if (!this.#guestsLeave.signal.aborted) return;
    throw new UserError("CONFLICT", `the machine of ${titleOf(name)} shuts down, so its disk cannot be read now`, {
      node: this.#options.self,
      next: "Run the command again when the VM runs on another worker.",
    });
  }

  /** Holds the copy of the volume of a VM that this worker keeps, while the VM is elsewhere. */
  async *holdCopy(vm: VmRecord, signal: AbortSignal): AsyncGenerator<Init<HeldDisk>> {
    const { self: nodeId } = this.#options;
    const id = randomUUID();
    const described = { id, nodeId, uuid: vm.uuid, spec: JSON.stringify(withNextSettings(vm).spec) };
    await this.#vms.adoptions.wait(vm.uuid);
    await this.#vms.disks.requireIntact(vm.uuid);
    yield* this.#serve(id, await this.#openFile(vm.uuid), described, signal);
  }

  /** Holds a snapshot that this worker stores. `layout` has its disks, if they are known. */
  async *holdSnapshot(
    vm: VmRecord,
    snapshot: string,
    layout: Volume | undefined,
    signal: AbortSignal,
  ): AsyncGenerator<Init<HeldDisk>> {
    const { self: nodeId, runs } = this.#options;
    const { spec } = withNextSettings(vm);
    const { disks: _, ...withoutDisks } = spec;
    // Firmware that came later needs the place that it has in the present layout.
    const isUsable = layout !== undefined && (layout.nvram !== undefined || spec.nvram === undefined);
    const id = randomUUID();
    const described = {
      id,
      nodeId,
      uuid: vm.uuid,
      snapshot,
      spec: JSON.stringify(isUsable ? { ...withoutDisks, ...layout } : spec),
    };
    yield* this.#serve(id, await snapshotFiles.hold(runs.of(vm.uuid), snapshot), described, signal);
  }

  #openFile(uuid: string): Promise<HeldVolume> {
    const { runs } = this.#options;
    return holdStillVolume(runs.volumeOf(runs.of(uuid)), () => this.#vms.isInUse(uuid));
  }

  async *#serve(
    id: string,
    volume: HeldVolume & Partial<Freeze>,
    described: Init<HeldDisk> & { readonly uuid: string },
    signal: AbortSignal,
  ): AsyncGenerator<Init<HeldDisk>> {
    const { frozen = false, warning = "" } = volume;
    this.#held.set(id, { volume, turn: Promise.resolve() });
    try {
      yield {
        ...described,
        bytes: volume.bytes,
        frozen,
        warning,
        shares: await this.#canShare(described.uuid, volume),
      };
      yield* heartbeat(signal);
    } finally {
      const held = this.#held.get(id);
      this.#held.delete(id);
      await held?.turn.catch(() => undefined);
      await volume.release();
    }
  }

  async #canShare(uuid: string, volume: HeldVolume): Promise<boolean> {
    const { runs } = this.#options;
    return volume.shareTo !== undefined && canShare(runs.of(uuid).path);
  }

  /**
   * Runs `work` with the volume that is held as `id`, or with undefined if there is none. The volume is not released
   * before `work` has ended.
   */
  async use<T>(id: string, work: (volume: HeldVolume | undefined) => Promise<T>): Promise<T> {
    const held = this.#held.get(id);
    if (held === undefined) return work(undefined);
    const end = await takeTurn(held);
    try {
      return await work(held.volume);
    } finally {
      end();
    }
  }

  /** Holds the volume of a VM until the result is released. */
  async open(vm: VmRecord, tracking?: WriteTracking): Promise<HeldVolume & Partial<Freeze>> {
    const { disks } = this.#vms;
    await this.#vms.adoptions.wait(vm.uuid);
    await disks.requireIntact(vm.uuid);
    const volume = await this.#openUnchecked(vm, tracking);
    return {
      ...volume,
      read: (...chunk) =>
        readChunk(volume, ...chunk).catch(async (error: unknown) => {
          await disks.noteReadError(vm.uuid, error);
          throw error;
        }),
      // A truncated file reads as zeros.
      check: () => volume.check().then(() => disks.requireIntact(vm.uuid)),
    };
  }

  async #openUnchecked(vm: VmRecord, tracking?: WriteTracking): Promise<HeldVolume & Partial<Freeze>> {
    const { self } = this.#options;
    const { uuid, spec } = vm;
    const handle = this.#vms.handleOf(uuid);
    if (handle === undefined) return this.#openFile(uuid);
    if (handle.holdVolume === undefined)
      throw new UserError("WRONG_STATE", `${titleOf(spec.name)} runs, so its disk changes while it is read`, {
        node: self,
        next: `Stop it first: \`blixard vm stop ${spec.name}\`.`,
      });
    await this.#released(uuid);
    this.#refuseIfLeaving(vm);
    if (this.#running.has(uuid))
      throw new UserError("CONFLICT", `the disk of ${titleOf(spec.name)} is being read already`, {
        node: self,
        next: "Wait until the other backup or snapshot has ended.",
      });
    this.#running.add(uuid);
    try {
      const volume = await handle.holdVolume(tracking);
      const release = (): Promise<void> => {
        this.#releasing.add(uuid);
        return volume.release().finally(() => {
          this.#releasing.delete(uuid);
          this.#running.delete(uuid);
        });
      };
      const read: HeldVolume["read"] = async (...chunk) => {
        this.#refuseIfLeaving(vm);
        return volume.read(...chunk);
      };
      return { ...volume, read, release };
    } catch (error) {
      this.#running.delete(uuid);
      throw error;
    }
  }

  /** A client that has ended is noticed a moment later, and its next command must not fail because of that. */
  async #released(uuid: string): Promise<void> {
    const beganMs = monotonicClock();
    const limitMs = (): number => (this.#releasing.has(uuid) ? hangMs : briefMs);
    while (this.#running.has(uuid) && monotonicClock() < beganMs + limitMs()) await delay(pollMs);
  }

  /** Sends the chunks of a section that differ from those of the caller. */
  async *read({ id, first, hashes }: HeldDiskRequest): AsyncGenerator<Init<VmDiskPiece>> {
    const held = this.#held.get(id);
    if (held === undefined) {
      const why = this.#guestsLeave.signal.aborted ? ", because the machine of its worker shuts down" : "";
      throw new UserError("CONFLICT", `the hold on the disk has ended${why}`, {
        node: this.#options.self,
        next: "Run the command again.",
      });
    }
    const end = await takeTurn(held);
    try {
      for await (const piece of sectionOf(held.volume, held.volume.bytes, { first, hashes })) {
        if (piece.kind === "end") await held.volume.check();
        yield piece;
      }
    } catch (error) {
      throw atNode(this.#options.self, error);
    } finally {
      end();
    }
  }
}

/** Waits for the earlier reads. Returns a function that ends this one. */
async function takeTurn(held: Held): Promise<() => void> {
  const before = held.turn;
  let end = (): void => undefined;
  held.turn = new Promise<void>((resolve) => (end = resolve));
  await before;
  return end;
}

/** False if the VM has no volume, or did not need it yet. Throws if its volume cannot be read here. */
export function hasVolumeHere(vm: VmRecord): boolean {
  const { spec, disk, owner } = vm;
  if (spec.driver === "runner")
    throw new UserError(
      "WRONG_STATE",
      `${titleOf(spec.name)} has files of its runner, which only the runner can read`,
      {
        next: "Stop the VM, and copy its directory on the worker.",
      },
    );
  if (disk === "given-up")
    throw new UserError(
      "WRONG_STATE",
      `the disk of ${titleOf(spec.name)} is on worker ${owner}, which does not answer`,
    );
  return hasVolume(spec) && mayHaveData(vm);
}
