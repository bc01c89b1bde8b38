/**
 * Checks volumes and their copies on this worker before they are used, and reports their damage.
 * A damaged file is never filled up with zeros, and never copied over another one, unless an operator asks for that.
 */

import { randomUUID } from "node:crypto";
import { stat } from "node:fs/promises";

import { UserError, withAdvice } from "../../../base/errors.ts";
import { briefMs, hangMs } from "../../../base/time-limits.ts";
import { type Damage, type DamageEffects, hasDamage } from "../../../core/state-machine/model/disks/damage-record.ts";
import type { VmRecord, VmSpec } from "../../../core/state-machine/model/records.ts";
import { clientOfNode } from "../../../core/state-machine/model/access/requester.ts";
import { layoutOf } from "../../../core/state-machine/model/disks/snapshot-layout.ts";
import { recordedStamp, type StampReport, type Stamp } from "../../../core/state-machine/model/disks/stamp-record.ts";
import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { copyInSync, getVmByUuid, listCopies } from "../../../core/state-machine/state/query.ts";
import type { StampOccasion } from "../../../core/loops/own-stamps.ts";
import { Stamps } from "../../../core/loops/stamps.ts";
import { type Task, wait } from "../../../core/loops/task.ts";
import { fallBack, ignore } from "../../../base/os/expected-errors.ts";
import { isWrittenSinceMarker, removeEqualMarker } from "../../../drivers/disks/copies/equal-marker.ts";
import { ifTpmIsUnshared } from "../../../drivers/qemu/tpm.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import { volumePath } from "../../../drivers/run-directory.ts";
import {
  giveUpVolume,
  keepVolume,
  separateVolume,
  setVolumeAside,
} from "../../../drivers/disks/snapshots/kept-volume.ts";
import { datedName } from "../../../drivers/disks/snapshots/snapshot-description.ts";
import { volumeOf } from "../../../drivers/disks/volumes/volume-choice.ts";
import { hadVolume, requireVolume } from "../../../drivers/disks/volumes/volume-file.ts";
import {
  hasSizeRecord,
  inspectVolume,
  mayRecordBeOutdated,
  noteSize,
  removeSizeRecord,
  truncation,
} from "../../../drivers/disks/volumes/volume-integrity.ts";
import type { VolumeStore } from "../../../drivers/disks/volumes/volume-store.ts";
import { tryCall } from "../../host/member-call.ts";
import { promiseOf } from "../../host/task-promise.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import { localStampPorts, type StampOptions } from "../replicas/local-stamps.ts";
import { type OwnFile, ownFileBy, type OwnFileFinding } from "../../../core/state-machine/model/disks/destruction.ts";
import { checkLayout, seemsToFit } from "../../../drivers/disks/volumes/layout-file.ts";
import { findMisfit, isOnlyLonger, mayHaveOtherData, type Misfit, settleMisfit } from "./layout-checks.ts";
import { isMismatch } from "../../../core/state-machine/model/disks/stamp-note.ts";
import { mismatchDamage } from "../../../core/state-machine/texts/stamp-wording.ts";
import { unlessStalled, volumeDirectory } from "../../../drivers/disks/volumes/volume-directory.ts";
import { isFileError } from "../../../drivers/disks/volumes/volume-transfer.ts";
import type { DiskPermit } from "../../../drivers/driver.ts";
import type { FoundCopy, StampFinding } from "../../../core/loops/copy-stamps.ts";
import { permitFill, requireUnderstood } from "./fill-permit.ts";
import { passedOverAt } from "../../../core/state-machine/decisions/disks/data-loss.ts";
import { closeAfterCrash, readNoteIn } from "../../../drivers/disks/copies/stamp-file.ts";
import { containsData } from "../../../core/state-machine/model/disks/volume-record.ts";
import { isSameLayout } from "../../../core/state-machine/model/disks/layout-lineage.ts";

export type DiskCheckOptions = StampOptions & Pick<ExecutorOptions, "log" | "mayFollowSizelessRelease">;

export interface DiskUsers {
  /** Whether a process here may write the volume. */
  readonly isRunning: (uuid: string) => boolean;
  readonly onSnapshot: (uuid: string) => void;
  /** The two copies differ, so the volume may have changed without a write of its guest. */
  readonly onDifference?: (uuid: string) => void;
}

export class DiskChecks {
  readonly stamps: Stamps;
  readonly #options: DiskCheckOptions;
  readonly #users: DiskUsers;
  /** The last damage in the log of the daemon, by uuid. */
  readonly #logged = new Map<string, string>();
  /** The progress of the comparisons that run, by uuid. */
  readonly #comparisons = new Map<string, string>();

  constructor(options: DiskCheckOptions, users: DiskUsers) {
    this.#options = options;
    this.#users = users;
    const keep = async (uuid: string, prefix: string): Promise<unknown> => {
      const vm = getVmByUuid(options.state(), uuid);
      return vm && this.keep(vm, prefix);
    };
    const report = (uuid: string, damage: Damage, effects: DamageEffects) => this.report(uuid, damage, effects);
    const onComparison = (uuid: string, text: string | null): void =>
      void (text === null ? this.#comparisons.delete(uuid) : this.#comparisons.set(uuid, text));
    this.stamps = new Stamps(localStampPorts(options, { isRunning: users.isRunning, keep, report, onComparison }));
  }

  /** Returns for people how far the comparison of a file in doubt has come. Empty if none runs. */
  doingFor(uuid: string): string {
    return this.#comparisons.get(uuid) ?? "";
  }

  /** Returns what is known of the VM's own file without reading it. It reports nothing, and resolves no doubt. */
  async ownFileOf({ uuid, spec }: VmRecord): Promise<OwnFileFinding> {
    const dir = this.#options.runs.of(uuid);
    if ((await inspectVolume(dir, this.#users.isRunning(uuid))) !== null) return { ownFile: "damaged" };
    const { verdict, stamp } = await promiseOf(this.stamps.own.show(uuid));
    const byStamp = ownFileBy(verdict);
    return { ownFile: byStamp === "sound" && !(await seemsToFit(dir, spec)) ? "doubtful" : byStamp, stamp };
  }

  /** Checks a file at rest, and reports its damage. Unlike a use of the file, it makes no snapshot. */
  async patrol(uuid: string): Promise<OwnFile> {
    const { runs, state, self } = this.#options;
    const dir = runs.of(uuid);
    const isOwner = this.stamps.isOwner(uuid);
    await this.#excludeForTpm(uuid);
    const damage = await unlessStalled(dir, () => inspectVolume(dir, false));
    if (damage !== null) {
      const excludes = !isOwner && recordedStamp(getVmByUuid(state(), uuid), self) !== undefined;
      if (isOwner || excludes) await this.report(uuid, damage, excludes ? { excludes } : {});
      return "damaged";
    }
    const { verdict } = await promiseOf((isOwner ? this.stamps.own : this.stamps.copies).show(uuid));
    if (isOwner && verdict !== "damaged" && isMismatch(verdict))
      await this.report(uuid, mismatchDamage(verdict, volumePath(dir)));
    if (ownFileBy(verdict) === "damaged") return "damaged";
    // For a replica, this only keeps its layout note up to date. Its stamp shows a change.
    const misfit = await unlessStalled(
      dir,
      () => (isOwner ? this.#findMisfit(uuid) : findMisfit(this.#options, uuid)),
      "stamps",
    );
    return isOwner && misfit !== null ? "damaged" : ownFileBy(verdict);
  }

  /** Compares the VM's own file with its disks, and reports a misfit. */
  async #findMisfit(uuid: string): Promise<(Misfit & Damage) | null> {
    const found = this.stamps.isOwner(uuid) ? await findMisfit(this.#options, uuid) : null;
    // The note of another VM's file, or of one that went back in time, must not change the log.
    if (found === null || ownFileBy((await promiseOf(this.stamps.own.show(uuid))).verdict) === "damaged") return null;
    const misfit = await settleMisfit(this.#options, found);
    if (misfit !== null) await this.#tryReport(uuid, { kind: misfit.kind, detail: misfit.detail });
    return misfit;
  }

  /** Returns how the VM's own file differs from its disks, or null. It must have passed `inspectVolume`. */
  async misfitOf(uuid: string): Promise<(Misfit & Damage) | null> {
    return this.#volumeOf(uuid).isInCeph ? null : this.#findMisfit(uuid);
  }

  /** Throws if the VM's own file does not have its disks. The error has the advice. */
  async requireLayout(uuid: string, isTolerable: (misfit: Misfit) => boolean): Promise<void> {
    const misfit = await this.misfitOf(uuid);
    if (misfit !== null && !isTolerable(misfit))
      throw new UserError("DISK_FAILED", misfit.detail, { node: this.#options.self });
  }

  /**
   * Examines a copy before a resync sends anything. What the resync may reuse depends on the result. `confirmed` is the
   * latest stamp that the copy has confirmed to the owner.
   */
  async announceFill(uuid: string, confirmed?: Stamp): Promise<FoundCopy | null> {
    await requireUnderstood(this.#options.runs.of(uuid));
    return (await this.#examineCopy(uuid, confirmed)).found;
  }

  /** Returns the permit to overwrite the file here. `isUrgent`: a guest is paused, so the leader is not asked. */
  permitFill(uuid: string, { isUrgent }: { readonly isUrgent: boolean }): Promise<DiskPermit> {
    const { runs, requests } = this.#options;
    return permitFill(runs.of(uuid), async () => {
      if (!isUrgent) await requests.linearize(briefMs);
      return (await this.#examineCopy(uuid)).finding;
    });
  }

  /** Makes the file a snapshot if it may have data that the source of a resync or a migration lacks. */
  async #examineCopy(uuid: string, confirmed?: Stamp): Promise<StampFinding> {
    const isPassedOver = await this.#keepPassedOver(uuid);
    const isStranger = await this.#keepStranger(uuid);
    const { finding, found } = await promiseOf(this.stamps.copies.beforeFill(uuid, confirmed));
    // The fill repairs a file that cannot be read.
    const misfit = await findMisfit(this.#options, uuid).catch((error: unknown) => {
      if (!isFileError(error)) throw error;
      return null;
    });
    if (misfit === null || !mayHaveOtherData(misfit) || finding === "distinct")
      return { finding: isPassedOver || isStranger ? "distinct" : finding, found };
    await this.keep(misfit.vm, "newer");
    return { finding: "distinct", found: found && { ...found, isKept: true } };
  }

  /** Keeps a copy that a start has skipped, once. The VM has gone on without some of its data. */
  async #keepPassedOver(uuid: string): Promise<boolean> {
    const { state, self, runs, log } = this.#options;
    const index = passedOverAt(state(), uuid, self);
    const vm = getVmByUuid(state(), uuid);
    const snapshot =
      index === 0 || vm === undefined ? null : await setVolumeAside(runs.of(uuid), index, layoutOf(vm.spec));
    if (snapshot === null) return false;
    this.#users.onSnapshot(uuid);
    log.warn("a copy of a disk that was passed over is kept as a snapshot", { uuid, snapshot });
    return true;
  }

  /** Keeps a file of which neither the log nor this worker has any record. */
  async #keepStranger(uuid: string): Promise<boolean> {
    const { state, self, runs } = this.#options;
    const vm = getVmByUuid(state(), uuid);
    const dir = runs.of(uuid);
    const isListed = listCopies(state(), uuid).some((copy) => copy.node === self && containsData(copy));
    if (vm?.stamps === undefined || isListed || recordedStamp(vm, self) !== undefined) return false;
    if ((await hasSizeRecord(dir)) || (await readNoteIn(volumeDirectory(dir)))?.uuid === uuid) return false;
    return (await this.keep(vm, "damaged")) !== null;
  }

  /**
   * Checks a volume that must exist. Reports and returns its damage, or returns null. Damage of a volume in Ceph is not
   * reported, because the cluster records damage for each worker.
   */
  async find(uuid: string, volume = this.#volumeOf(uuid)): Promise<Damage | null> {
    const damage = await this.#inspect(uuid, volume);
    const isWritten = !volume.isInCeph && this.#users.isRunning(uuid) && this.stamps.isOwner(uuid);
    return damage ?? (isWritten ? promiseOf(this.stamps.own.check(uuid)) : null);
  }

  async #inspect(uuid: string, volume: VolumeStore): Promise<Damage | null> {
    const damage = await volume.inspect(this.#users.isRunning(uuid));
    if (damage !== null && !volume.isInCeph) await this.#handle(uuid, damage);
    return damage;
  }

  /** Like `find`, for a copy. One that this release has never written may be absent. */
  async findInCopy(uuid: string): Promise<Damage | null> {
    const dir = this.#options.runs.of(uuid);
    const damage = (await hasSizeRecord(dir)) ? await inspectVolume(dir, false) : null;
    if (damage !== null) await this.#handle(uuid, damage);
    return damage;
  }

  /** Like `findInCopy`, for a file whose content is about to count as that of the volume. */
  async findInUsedCopy(uuid: string): Promise<Damage | null> {
    const { own, copies } = this.stamps;
    return (await this.findInCopy(uuid)) ?? promiseOf(this.stamps.isOwner(uuid) ? own.check(uuid) : copies.check(uuid));
  }

  /** Runs `change`, with which this worker itself writes a file that no guest may have open. */
  whileChanging<T>(uuid: string, change: () => Promise<T>): Promise<T> {
    function* task(): Task<T> {
      return yield* wait(change());
    }
    return promiseOf(this.stamps.own.whileChanging(uuid, task()));
  }

  /**
   * Protects the other copies if they may have data that the file lacks, which an operator is about to replace. Only
   * that file becomes a snapshot with the replacement.
   */
  async beforeReplacement(uuid: string): Promise<void> {
    if (this.#volumeOf(uuid).isInCeph) return;
    const { runs, state } = this.#options;
    const damage = (await inspectVolume(runs.of(uuid), false)) ?? (await promiseOf(this.stamps.own.check(uuid)));
    if (damage === null) return;
    const hasCopies = listCopies(state(), uuid).some(containsData);
    if (hasCopies) await this.report(uuid, damage, { keepsCopies: true });
  }

  /** Stamps a file that an operator has replaced or accepted. */
  async noteReplaced(uuid: string): Promise<void> {
    if (!this.#volumeOf(uuid).isInCeph) await promiseOf(this.stamps.own.renew(uuid, "placed"));
  }

  async requireIntact(uuid: string, volume = this.#volumeOf(uuid)): Promise<void> {
    const isRunning = this.#users.isRunning(uuid);
    const damage = await (isRunning ? this.find(uuid, volume) : this.findBeforeUse(uuid, volume));
    // A running guest keeps its backups and its replica if its file is only longer.
    if (damage === null) return isRunning ? this.requireLayout(uuid, isOnlyLonger) : undefined;
    const name = getVmByUuid(this.#options.state(), uuid)?.spec.name ?? "VM";
    throw new UserError(damage.kind === "missing" ? "NOT_FOUND" : "DISK_FAILED", damage.detail, {
      node: this.#options.self,
      next: volume.isInCeph
        ? "Check the storage of its pool. `blixard vm restore` creates a new VM from a backup."
        : `\`blixard vm restart ${name} --wait\` starts the VM from its replica, or says what is left.`,
    });
  }

  /** Returns the disks of a VM by the latest entry of the log. Another worker may have applied that earlier. */
  async latestLayout(uuid: string): Promise<Volume> {
    await this.#options.requests.linearize(briefMs);
    return getVmByUuid(this.#options.state(), uuid)?.spec ?? { diskMib: 0 };
  }

  /** Reports a read that has failed somewhere in the file. */
  async noteReadError(uuid: string, error: unknown): Promise<void> {
    if (this.#volumeOf(uuid).isInCeph) return;
    if (error instanceof UserError && error.code === "DISK_FAILED" && (await this.find(uuid)) === null)
      await this.#tryReport(uuid, { kind: "unreadable", detail: error.message });
  }

  /** Prepares the volume for a guest, and stamps it. Returns its damage instead, and then leaves the file as it is. */
  async prepare(uuid: string, spec: VmSpec, hasRun: boolean): Promise<Damage | StampReport | undefined> {
    const { runs } = this.#options;
    const dir = runs.of(uuid);
    if (spec.diskMib === 0 || (!hasRun && !(await hadVolume(dir)))) return undefined;
    const damage = await this.findBeforeUse(uuid, this.#volumeOf(uuid), "start");
    if (damage !== null) return damage;
    // The VM may have got the disks of its file. The worker then begins the start again.
    if (!isSameLayout(spec, getVmByUuid(this.#options.state(), uuid)?.spec ?? spec)) return undefined;
    const stamps = await this.advanceStamp(uuid, "start");
    const { note, verdict } = await checkLayout(dir, spec);
    await separateVolume(dir, verdict === "padded" ? note.mostBytes : Infinity);
    await requireVolume(dir, spec);
    // What this worker has just written must not look like the work of another program.
    if (await this.#isWrittenAtRest(uuid)) await removeEqualMarker(dir);
    return stamps;
  }

  async advanceStamp(uuid: string, occasion: StampOccasion, over?: AbortSignal): Promise<StampReport | undefined> {
    if (occasion === "rest") await this.#excludeForTpm(uuid);
    return promiseOf(this.stamps.own.advance(uuid, occasion, () => over?.aborted === true));
  }

  /** The state of a TPM that was stored after its QEMU had ended is only in the file here. A resync follows. */
  #excludeForTpm(uuid: string): Promise<void> {
    const { runs, state, self: node, requests } = this.#options;
    return ifTpmIsUnshared(runs.of(uuid), async () => {
      const vm = getVmByUuid(state(), uuid);
      if (vm?.owner !== node || copyInSync(state(), vm) === undefined) return;
      const reason = "it lacks the last state of the TPM";
      await requests.execute(
        oneTimeEnvelope({ kind: "volume-exclude", name: vm.spec.name, uuid, node, reason }),
        hangMs,
      );
    });
  }

  /**
   * Like `find`, for a stopped VM that is about to start or move, after which its replica may be overwritten. Throws if
   * the file does not have the disks of the VM: the replica would be no help, and the error has the advice.
   */
  async findBeforeUse(uuid: string, volume = this.#volumeOf(uuid), use?: "start" | "salvage"): Promise<Damage | null> {
    if (volume.isInCeph) return this.find(uuid, volume);
    const damage = (await this.#inspect(uuid, volume)) ?? (await this.#compareWithCopy(uuid));
    if (damage !== null) return damage;
    const isTolerable = ({ verdict }: Misfit): boolean =>
      use === "salvage" || (use === "start" && verdict === "padded");
    await this.requireLayout(uuid, isTolerable);
    const byStamp = await this.#checkStamp(uuid, use === "start");
    // A file that only lacked its stamp has one now, so its layout counts.
    if (byStamp === null) await this.requireLayout(uuid, isTolerable);
    return byStamp;
  }

  async #checkStamp(uuid: string, withCopy: boolean): Promise<Damage | null> {
    const { runs, state, self } = this.#options;
    const isStamped = recordedStamp(getVmByUuid(state(), uuid), self) !== undefined;
    // An operator may clone any file that is not the VM's own, whatever its stamp says.
    if (isStamped) return this.stamps.isOwner(uuid) ? promiseOf(this.stamps.own.check(uuid, withCopy)) : null;
    if (!(await this.#isWrittenAtRest(uuid))) return null;
    const detail = `another program has changed the disk ${volumePath(runs.of(uuid))} while the VM was stopped; the second copy becomes a snapshot before its resync`;
    await this.report(uuid, { kind: "changed", detail }, { keepsCopies: true });
    await removeEqualMarker(runs.of(uuid));
    return null;
  }

  #volumeOf(uuid: string): VolumeStore {
    return volumeOf(this.#options.runs.of(uuid));
  }

  async #isWrittenAtRest(uuid: string): Promise<boolean> {
    const { runs, state, self } = this.#options;
    const { sinceIndex: since, node } = copyInSync(state(), { uuid }) ?? {};
    return since !== undefined && node !== self && isWrittenSinceMarker(runs.of(uuid), since);
  }

  /** Without a size record, a short file may just not be enlarged yet. It is truncated if its replica is larger. */
  async #compareWithCopy(uuid: string): Promise<Damage | null> {
    const { runs, state } = this.#options;
    const path = volumePath(runs.of(uuid));
    const { size } = await stat(path);
    const isShort = size < (getVmByUuid(state(), uuid)?.spec.diskMib ?? 0) * 2 ** 20;
    if (!isShort || (await hasSizeRecord(runs.of(uuid)))) return null;
    const copyBytes = (await this.sizeOfCopy(uuid)) ?? 0;
    if (copyBytes <= size) return null;
    const damage = truncation(path, size, copyBytes);
    await this.#handle(uuid, damage);
    return damage;
  }

  /** Returns the size of the replica if it is in sync, and its worker finds it intact; otherwise null. */
  async sizeOfCopy(uuid: string): Promise<number | null> {
    const { state, dialNode } = this.#options;
    const copy = copyInSync(state(), { uuid });
    const peer = copy === undefined ? null : dialNode(copy.node, briefMs);
    return (await tryCall(peer, ({ vm }) => vm.linkCopy({ step: "inspect", uuid })))?.bytes ?? null;
  }

  /**
   * Completes an interrupted resync. Records the size of a file from an earlier release, unless the file is smaller
   * than the VM's volume and may still have to be enlarged.
   */
  async adopt(uuid: string): Promise<void> {
    const { runs, state } = this.#options;
    const dir = runs.of(uuid);
    if (
      this.#options.mayFollowSizelessRelease &&
      (await mayRecordBeOutdated(dir).catch(fallBack(false, "POOL_UNAVAILABLE", "absent")))
    )
      await removeSizeRecord(dir);
    if (!this.#users.isRunning(uuid)) await inspectVolume(dir, false).catch(fallBack(null, "POOL_UNAVAILABLE")); // each use tries again
    await closeAfterCrash(dir);
    const diskMib = getVmByUuid(state(), uuid)?.spec.diskMib ?? 0;
    const found = diskMib === 0 ? undefined : await stat(volumePath(dir)).catch(ignore("absent"));
    if (found !== undefined && found.size >= diskMib * 2 ** 20) await noteSize(dir);
  }

  /** Makes the file here a snapshot whose name begins with `prefix`. Returns the name, or null if there is no file. */
  async keep({ uuid, spec }: VmRecord, prefix: string): Promise<string | null> {
    const name = await keepVolume(this.#options.runs.of(uuid), datedName(prefix), layoutOf(spec));
    this.#users.onSnapshot(uuid);
    return name;
  }

  /** Deletes the local copy and its scrub snapshot, if that frees enough space for `usedBytes`. */
  async giveUp(uuid: string, usedBytes: number): Promise<boolean> {
    const { runs, log } = this.#options;
    const snapshots = await giveUpVolume(runs.of(uuid), "scrub-", usedBytes);
    if (snapshots === null) return false;
    log.warn("an acknowledged version of a disk is deleted for lack of space", { uuid, snapshots: snapshots.join() });
    this.#users.onSnapshot(uuid);
    return true;
  }

  /** Resolves when the log has the damage. */
  async report(uuid: string, damage: Damage, effects: DamageEffects = {}): Promise<void> {
    const { state, self: node, requests, log } = this.#options;
    const vm = getVmByUuid(state(), uuid);
    if (vm === undefined) return;
    if (damage.kind === "differs") this.#users.onDifference?.(uuid);
    if (this.#logged.get(uuid) !== damage.detail) log.error("a disk is damaged", { vm: vm.spec.name, ...damage });
    this.#logged.set(uuid, damage.detail);
    const hasEffects = Object.keys(effects).length > 0;
    if (!hasEffects && hasDamage(vm.damages, node, damage)) return;
    const command = { kind: "volume-damage", name: vm.spec.name, uuid, node, damage, ...effects } as const;
    await requests.execute({ client: clientOfNode(randomUUID()), sequence: 1, acknowledged: 1, command }, briefMs);
  }

  /** Reports the damage. If the replica will take over, first keeps the file as a snapshot: a resync replaces it. */
  async #handle(uuid: string, damage: Damage): Promise<void> {
    const { state, self, log } = this.#options;
    const vm = getVmByUuid(state(), uuid);
    if (vm?.owner === self && damage.kind !== "missing" && copyInSync(state(), vm) !== undefined)
      await this.keep(vm, "damaged").catch((error: unknown) =>
        log.warn("a damaged disk cannot be kept as a snapshot", { uuid, error: withAdvice(error) }),
      );
    await this.#tryReport(uuid, damage);
  }

  /** The caller must learn of the damage also if there is no quorum. The next check reports it again. */
  async #tryReport(uuid: string, damage: Damage): Promise<void> {
    await this.report(uuid, damage).catch((error: unknown) =>
      this.#options.log.warn("the damage of a disk is not reported yet", { uuid, error: withAdvice(error) }),
    );
  }
}
