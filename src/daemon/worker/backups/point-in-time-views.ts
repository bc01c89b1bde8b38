/**
 * Point-in-time views of volumes, for clients to read. A view lasts as long as the client keeps its stream open, so
 * nothing is left behind however the client ends.
 */

import { randomUUID } from "node:crypto";
import { dirname } from "node:path";
import { atNode, UserError } from "../../../base/errors.ts";
import { SerialQueue } from "../../../base/serial-queue.ts";
import { mayHaveData } from "../../../core/state-machine/decisions/disks/local-volume.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { hasVolume, isVolumeMade } from "../../../core/state-machine/model/disks/volume-record.ts";
import type { HeldDisk, HeldDiskRequest, HoldDiskRequest, VmDiskPiece } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import type { Grant } from "../../../core/loops/job-grants.ts";
import { volumePath } from "../../../drivers/run-directory.ts";
import { FileVolume } from "../../../drivers/disks/volumes/file-volume.ts";
import type { Freeze } from "../../../drivers/guests/freeze-result.ts";
import { guidedByBitmaps, withoutDeletedDisks, withinBytes } from "../../../drivers/disks/snapshots/view-reading.ts";
import type { PointInTimeView, WriteTracking } from "../../../drivers/disks/snapshots/point-in-time-view.ts";
import { canReflink } from "../../../drivers/disks/snapshots/reflink.ts";
import { volumeOf } from "../../../drivers/disks/volumes/volume-choice.ts";
import type { VolumeStore } from "../../../drivers/disks/volumes/volume-store.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { readChunk, sectionOf } from "../../../drivers/disks/volumes/volume-transfer.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import { heartbeat } from "./heartbeat.ts";
import type { JobClient, LocalVms, VmGrant } from "../local-vms.ts";
import { withNextSettings } from "../../../core/state-machine/model/vms/vm-size.ts";
import { type VolumeContent, withDisksOf, withTail } from "../../../core/state-machine/model/disks/layout-note.ts";
import { readContent } from "../../../drivers/disks/volumes/layout-file.ts";
import { continuesLayout, isSameLayout } from "../../../core/state-machine/model/disks/layout-lineage.ts";
import type { RunDir } from "../../../drivers/driver.ts";

const leavingText = ", because the machine of its worker shuts down";
const mebibyte = 2 ** 20;
/** Largest dirty bitmap, which covers 8 TiB. A larger one would not fit into a message. */
const mostChangedBytes = 1024 * 1024;

type Series = Pick<HoldDiskRequest, "series" | "since">;

type Reader = JobClient & { readonly signal: AbortSignal };

interface OpenView {
  readonly volume: PointInTimeView;
  /** A volume has one buffer, so reads run one after another. */
  readonly reads: SerialQueue;
}

export class PointInTimeViews {
  readonly #options: Pick<ExecutorOptions, "self" | "runs">;
  readonly #vms: LocalVms;
  readonly #views = new Map<string, OpenView>();
  /** The ids of the views that were cancelled because the machine shuts down. */
  readonly #cancelled = new Set<string>();

  constructor(options: Pick<ExecutorOptions, "self" | "runs">, vms: LocalVms) {
    this.#options = options;
    this.#vms = vms;
  }

  /** Opens a view of the volume of a VM that this worker owns. The view lasts until the client disconnects. */
  async *openView(
    vm: VmRecord,
    client: Reader,
    { series, since }: Series = { series: "", since: "" },
  ): AsyncGenerator<Init<HeldDisk>> {
    const { self: nodeId } = this.#options;
    const id = randomUUID();
    const described = { id, nodeId, uuid: vm.uuid, spec: JSON.stringify(withNextSettings(vm).spec), isSparse: true };
    if (!hasVolumeHere(vm)) return yield { ...described, bytes: 0 };
    if (!/^[\w-]{0,64}$/.test(series))
      throw new UserError("INVALID_ARGUMENT", "a series of backups has at most 64 letters, digits, '_' and '-'");
    const isRunning = (await this.#vms.consoleOf(vm.uuid)) !== undefined;
    const grant = isRunning
      ? await this.#vms.beginJob(vm.uuid, "backup", client)
      : { ...(await this.#vms.beginJob(vm.uuid, "read", client)), handle: undefined };
    try {
      const tracking = series === "" ? undefined : { series, id, since, lasts: true };
      const volume = await this.open(vm, grant, tracking);
      const { changed } = volume;
      const changes = changed !== undefined && changed.length <= mostChangedBytes && { since, changed };
      const ends = AbortSignal.any([client.signal, grant.cancelled]);
      // A running guest may have a file that another program has enlarged.
      const spec = JSON.stringify(withTail(withNextSettings(vm).spec, volume.bytes));
      yield* this.#serve(id, volume, { ...described, spec, ...changes }, ends, grant);
      if (grant.cancelled.aborted) throw atNode(nodeId, grant.cancelled.reason);
    } finally {
      grant.end();
    }
  }

  /** Opens a view of this worker's copy of a volume whose VM is on another worker. */
  async *openCopyView(vm: VmRecord, client: Reader): AsyncGenerator<Init<HeldDisk>> {
    const { self: nodeId, runs } = this.#options;
    const id = randomUUID();
    const grant = await this.#vms.beginJob(vm.uuid, "read", client);
    try {
      const copy = new FileVolume(runs.of(vm.uuid));
      await this.#vms.disks.requireIntact(vm.uuid, copy);
      const { layout, bytes } = await readContent(runs.of(vm.uuid), vm.spec);
      const view = withoutDeletedDisks(withinBytes(await this.#openViewAtRest(vm.uuid, copy), bytes), layout);
      const spec = JSON.stringify(withDisksOf(withNextSettings(vm).spec, layout));
      yield* this.#serve(id, view, { id, nodeId, uuid: vm.uuid, spec }, client.signal, grant);
    } finally {
      grant.end();
    }
  }

  /** Opens a view of a snapshot whose content may be known. A snapshot never changes, so no job is needed. */
  async *openSnapshotView(
    vm: VmRecord,
    volume: VolumeStore,
    snapshot: string,
    content: VolumeContent | undefined,
    signal: AbortSignal,
  ): AsyncGenerator<Init<HeldDisk>> {
    const { self: nodeId } = this.#options;
    const { spec } = withNextSettings(vm);
    const { layout, bytes = Infinity } = content ?? {};
    // If the VM got NVRAM after the snapshot, use the current layout, which has a range for it.
    const isUsable = layout !== undefined && (layout.nvram !== undefined || spec.nvram === undefined);
    const id = randomUUID();
    const described = {
      id,
      nodeId,
      uuid: vm.uuid,
      snapshot,
      spec: JSON.stringify(isUsable ? withDisksOf(spec, layout) : spec),
    };
    const view = withinBytes(await volume.openSnapshotView(snapshot), bytes);
    yield* this.#serve(id, isUsable ? withoutDeletedDisks(view, layout) : view, described, signal);
  }

  #openViewAtRest(uuid: string, volume: VolumeStore, tracking?: WriteTracking): Promise<PointInTimeView> {
    const isInUse = (): boolean => this.#vms.hasJob(uuid, "run", "start", "delete", "restore", "resync");
    return volume.openView(isInUse, tracking);
  }

  async *#serve(
    id: string,
    volume: PointInTimeView & Partial<Freeze>,
    described: Init<HeldDisk> & { readonly uuid: string },
    signal: AbortSignal,
    grant?: Grant,
  ): AsyncGenerator<Init<HeldDisk>> {
    const { frozen = false, warning = "" } = volume;
    const reads = new SerialQueue();
    this.#views.set(id, { volume, reads });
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
      grant?.noteEnding();
      if (grant?.cancelled.aborted === true) this.#cancelled.add(id);
      this.#views.delete(id);
      await reads.settled();
      await volume.release();
    }
  }

  async #canShare(uuid: string, volume: PointInTimeView): Promise<boolean> {
    const { runs } = this.#options;
    return volume.reflinkTo !== undefined && canReflink(dirname(volumePath(runs.of(uuid))));
  }

  /** Runs `work` with the view `id`, or with undefined if there is none. The view stays open until `work` ends. */
  async use<T>(id: string, work: (volume: PointInTimeView | undefined) => Promise<T>): Promise<T> {
    const view = this.#views.get(id);
    return view === undefined ? work(undefined) : view.reads.run(() => work(view.volume));
  }

  /** Opens a view of the volume of a VM. The caller must release it. */
  async open(
    vm: VmRecord,
    grant: VmGrant<"backup">,
    tracking?: WriteTracking,
  ): Promise<PointInTimeView & Partial<Freeze>> {
    const { disks } = this.#vms;
    await disks.requireIntact(vm.uuid);
    const volume = withoutDeletedDisks(guidedByBitmaps(await this.#openUnchecked(vm, grant, tracking)), vm.spec);
    try {
      // The VM may have got the newer disks of its image or of its file since the caller has read it.
      await volumeOf(this.#options.runs.of(vm.uuid)).requireLayout?.(vm.spec);
      requireSeenLayout(this.#options.runs.of(vm.uuid), vm.spec, volume.bytes);
    } catch (error) {
      await volume.release();
      throw error;
    }
    return {
      ...volume,
      async read(chunkIndex, total) {
        grant.cancelled.throwIfAborted();
        grant.noteProgress(chunkIndex * mebibyte, total);
        return readChunk(volume, chunkIndex, total).catch(async (error: unknown) => {
          await disks.noteReadError(vm.uuid, error);
          throw error;
        });
      },
      // A truncated file reads as zeros.
      check: () => volume.check().then(() => disks.requireIntact(vm.uuid)),
    };
  }

  async #openUnchecked({ uuid, spec }: VmRecord, { handle }: VmGrant<"backup">, tracking?: WriteTracking) {
    const { self, runs } = this.#options;
    // Track changes only for `qemu`: no other driver takes over the saved dirty bitmaps before it starts a guest.
    if (handle === undefined)
      return this.#openViewAtRest(uuid, volumeOf(runs.of(uuid)), spec.driver === "qemu" ? tracking : undefined);
    if (handle.openView === undefined)
      throw new UserError("WRONG_STATE", `${titleOf(spec.name)} runs, so its disk changes while it is read`, {
        node: self,
        next: `Stop it first: \`blixard vm stop ${spec.name}\`.`,
      });
    return handle.openView(tracking);
  }

  /** Sends the chunks of a section that differ from those of the caller. */
  async *read(request: HeldDiskRequest): AsyncGenerator<Init<VmDiskPiece>> {
    const { id } = request;
    const view = this.#views.get(id);
    if (view === undefined)
      throw new UserError("CONFLICT", `the hold on the disk has ended${this.#cancelled.has(id) ? leavingText : ""}`, {
        node: this.#options.self,
        next: "Run the command again.",
      });
    const end = await view.reads.acquire();
    try {
      for await (const piece of sectionOf(view.volume, view.volume.bytes, request)) {
        if (piece.kind === "end") await view.volume.check();
        yield piece;
      }
    } catch (error) {
      throw atNode(this.#options.self, error);
    } finally {
      end();
    }
  }
}

/** Throws if the file has grown beyond `seen` because the log has changed, and not because of another program. */
function requireSeenLayout(dir: RunDir, seen: Volume, bytes: number): void {
  const latest = dir.records?.().layout() ?? seen;
  if (isSameLayout(seen, latest) || (continuesLayout(seen, latest) && bytes <= seen.diskMib * mebibyte)) return;
  throw new UserError("CONFLICT", "the disks of the VM have changed meanwhile", { next: "Run the command again." });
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
  return hasVolume(spec) && (isVolumeMade(vm) || mayHaveData(vm));
}
