/** Copies volumes of VMs between two workers. The target requests one section after the other. */

import { UserError, withAdvice } from "../../../base/errors.ts";
import { isFree } from "../../../core/state-machine/decisions/migrations/migration.ts";
import { getVm, replicaOf, successorOf } from "../../../core/state-machine/state/query.ts";
import { succeeds } from "../../../base/os/expected-errors.ts";
import type { VmDiskPiece, VmDiskRequest } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { volumePath } from "../../../drivers/run-directory.ts";
import { installVolume } from "../../../drivers/disks/volumes/volume-integrity.ts";
import {
  readSection,
  receiveVolume,
  syncVolume,
  type VolumeProgress,
} from "../../../drivers/disks/volumes/volume-transfer.ts";
import type { VolumeReceived, Request } from "../../../core/worker/vms/event.ts";
import { asksForSize, type SectionRequest, type VolumePiece } from "../../../base/os/disk-section.ts";
import { monotonicClock } from "../../host/clocks.ts";
import { volumePieces } from "./volume-pieces.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { LocalVms } from "../local-vms.ts";
import { isVolumeAtRest } from "../../../core/state-machine/model/disks/volume-record.ts";

const dialMs = 5_000;
/** The target reports no end, so the source shows its progress for this time after the last piece. */
const shownMs = 60_000;
/** Errors that a further attempt would repeat. */
const finalCodes: ReadonlySet<string> = new Set(["DISK_FULL", "DISK_FAILED", "NOT_FOUND"]);

export class VolumeTransfers {
  readonly #options: Pick<ExecutorOptions, "self" | "runs" | "state" | "dataNetwork" | "log">;
  readonly #vms: LocalVms;
  readonly #doing = new Map<string, { readonly text: string; readonly untilMs: number }>();
  /**
   * Progress of the incomplete copies, by uuid of the VM. A copy that fails repeatedly at the same offset makes no
   * progress, although each attempt verifies the existing part.
   */
  readonly #reached = new Map<string, { readonly move: number; bytes: number }>();

  constructor(options: Pick<ExecutorOptions, "self" | "runs" | "state" | "dataNetwork" | "log">, vms: LocalVms) {
    this.#options = options;
    this.#vms = vms;
  }

  /** Returns the progress of a volume that moves from or to this worker, for people. Empty if none does. */
  doingFor(uuid: string): string {
    const shown = this.#doing.get(uuid);
    return shown === undefined || monotonicClock() > shown.untilMs ? "" : shown.text;
  }

  show(uuid: string, { bytes, total }: Pick<VolumeProgress, "bytes" | "total">): void {
    const percent = Math.floor((bytes / Math.max(1, total)) * 100);
    this.showText(uuid, `copying its disk, ${percent} % of ${(total / 2 ** 20).toFixed(1)} MiB`);
  }

  showText(uuid: string, text: string): void {
    this.#doing.set(uuid, { text, untilMs: monotonicClock() + shownMs });
  }

  hide(uuid: string): void {
    this.#doing.delete(uuid);
  }

  /** Copies the volume to this worker. */
  async fetch(request: Extract<Request, { kind: "copy-volume" }>, signal: AbortSignal): Promise<VolumeReceived> {
    const { from, name, uuid, move } = request;
    const { dataNetwork, runs, log } = this.#options;
    if (request.isInSync && (await this.#isHere(uuid))) {
      log.info("the disk of a VM is here as its replica", { vm: name, uuid });
      return { kind: "complete" };
    }
    const source = await dataNetwork.dial(from, dialMs);
    if (source === null)
      return { kind: "interrupted", reason: `the address of node ${from} is not known`, hasAdvanced: false };
    const before = this.#reached.get(uuid);
    const reached = { move, bytes: before?.move === move ? before.bytes : 0 };
    this.#reached.set(uuid, reached);
    let hasAdvanced = false;
    const onProgress = (progress: VolumeProgress): void => {
      hasAdvanced ||= progress.sent > 0 || progress.bytes > reached.bytes;
      reached.bytes = Math.max(reached.bytes, progress.bytes);
      this.show(uuid, progress);
    };
    const ask = async function* (section: SectionRequest) {
      signal.throwIfAborted();
      yield* volumePieces(source.vm.readDisk({ name, uuid, move, ...section }), signal);
    };
    try {
      await this.#vms.endCopyServer(uuid);
      const path = await runs.newVolume(runs.of(uuid));
      const install = async (file: string): Promise<void> =>
        installVolume(await this.#vms.disks.permitFill(uuid, { isUrgent: false }), file);
      const { sent, total } = await receiveVolume({ path, install, ask, onProgress });
      this.#reached.delete(uuid);
      log.info("the disk of a VM is here", { vm: name, uuid, total, sent });
      return { kind: "complete" };
    } catch (error) {
      const isFinal = error instanceof UserError && finalCodes.has(error.code);
      const reason = withAdvice(error);
      return isFinal ? { kind: "impossible", reason } : { kind: "interrupted", reason, hasAdvanced };
    } finally {
      this.hide(uuid);
      source.close();
    }
  }

  /** Makes the replica durable. Returns false if it is damaged, or its disk fails. */
  async #isHere(uuid: string): Promise<boolean> {
    const { runs } = this.#options;
    await this.#vms.endCopyServer(uuid);
    if ((await this.#vms.disks.find(uuid)) !== null) return false;
    return succeeds(syncVolume(volumePath(runs.of(uuid))), "NOT_FOUND");
  }

  /**
   * Sends a section of the volume from this worker. Refuses if the guest might run, because it would change the volume;
   * only a replica gets such changes afterwards.
   */
  async *serve(request: VmDiskRequest): AsyncGenerator<Init<VmDiskPiece>> {
    const grant = await this.#vms.beginJob(request.uuid, "send");
    try {
      yield* this.#send(request, grant.handle !== undefined);
    } finally {
      grant.end();
    }
  }

  async *#send(request: VmDiskRequest, isRunning: boolean): AsyncGenerator<Init<VmDiskPiece>> {
    const { name, uuid, move, first, forSecondCopy } = request;
    const { self, state } = this.#options;
    const vm = getVm(state(), name);
    const isFilled = [replicaOf(state(), uuid), successorOf(state(), uuid)].some((it) => it?.sinceIndex === move);
    const isCompared = vm?.uuid === uuid && vm.owner === self && isFilled;
    const isReadable = isRunning || (vm && isVolumeAtRest(vm));
    if (forSecondCopy && isCompared && isReadable) return yield* this.#read(uuid, request);
    const isOpen = vm?.uuid === uuid && vm.owner === self && vm.migration?.sinceIndex === move && isFree(vm);
    if (forSecondCopy || !isOpen || isRunning)
      throw new UserError("CONFLICT", `the disk of ${titleOf(name)} cannot be copied now`, { node: self });
    let total = 0;
    for await (const piece of this.#read(uuid, request)) {
      // `vm status` requests the progress from the owner.
      if (piece.kind === "size") total = piece.bytes;
      if (piece.kind !== "end")
        this.show(uuid, { bytes: (piece.kind === "chunk" ? piece.place : first) * 2 ** 20, total });
      yield piece;
    }
  }

  /** Checks the file at each size request. The receiver sends one first and last, so it installs no damaged file. */
  async *#read(uuid: string, section: SectionRequest): AsyncGenerator<VolumePiece> {
    const { runs } = this.#options;
    const { disks } = this.#vms;
    if (asksForSize(section)) await disks.requireIntact(uuid);
    try {
      yield* readSection(volumePath(runs.of(uuid)), section);
    } catch (error) {
      await disks.noteReadError(uuid, error);
      throw error;
    }
  }
}
