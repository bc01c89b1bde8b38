/**
 * Reports the disks and images that this node has adopted from a former member (`host/set-aside.ts`). That must be
 * complete before the node becomes a worker: a file that the cluster does not know could be overwritten.
 */

import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { withAdvice } from "../../../base/errors.ts";
import { SerialQueue } from "../../../base/serial-queue.ts";
import { ownCommitMs } from "../../../base/time-limits.ts";
import type { Command } from "../../../core/state-machine/model/commands.ts";
import {
  type DiskReport,
  mostDiskReports,
  mostFormerWorkers,
} from "../../../core/state-machine/model/disks/former-record.ts";
import { blobsOf, type ImageRecord, versionName } from "../../../core/state-machine/model/vms/image-record.ts";
import type { WorkerRecord } from "../../../core/state-machine/model/records.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import { hasVolume } from "../../../core/state-machine/model/disks/volume-record.ts";
import { usedMib } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { findImage } from "../../../core/state-machine/decisions/vms/image.ts";
import { hasRun } from "../../../core/state-machine/decisions/disks/local-volume.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { isMember } from "../../../core/raft/configuration.ts";
import { committedConfiguration } from "../../../core/raft/state.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import { inspectVolume } from "../../../drivers/disks/volumes/volume-integrity.ts";
import { type Brought, type BroughtVm, writeBrought } from "../../host/brought-file.ts";
import type { DaemonConfig } from "../../host/config.ts";
import type { Ports } from "../../host/daemon-ports.ts";
import type { OwnIdentity } from "../../host/own-identity.ts";
import type { RunDirectories } from "../../host/run-directories.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import type { LocalImages } from "../local-images.ts";
import { isMismatchOf } from "../replicas/local-stamps.ts";
import { renameToFreeName } from "../../../drivers/disks/permits/destructive-calls.ts";

export interface BroughtParts extends Ports<"self" | "groupMember" | "requests" | "log"> {
  readonly config: Pick<DaemonConfig, "dataDir" | "name">;
  readonly identity: Pick<OwnIdentity, "clusterId" | "epoch">;
  readonly runs: RunDirectories;
  readonly images: Pick<LocalImages, "store" | "touch">;
}

const retryMs = 5_000;

export class BroughtDisks {
  readonly #parts: BroughtParts;
  #brought: Brought | null;
  /** Changes of the file wait for each other. */
  readonly #queue = new SerialQueue();
  #isReporting = false;

  constructor(parts: BroughtParts, brought: Brought | null) {
    this.#parts = parts;
    this.#brought = brought;
  }

  /** The sizes and labels of the former worker, which a first registration keeps. */
  get formerWorker(): WorkerRecord | undefined {
    return this.#brought?.worker ?? undefined;
  }

  /** The disks whose VM the cluster does not have. */
  get unknown(): readonly BroughtVm[] {
    return this.#brought?.vms.filter(({ uuid }) => !this.#parts.groupMember.state.vmUuids.has(uuid)) ?? [];
  }

  /** Must be called periodically. Continues the report after an interrupted join. */
  maintain(): void {
    const { groupMember, images, self, log } = this.#parts;
    if (this.#brought === null || this.#brought.reported === "all" || this.#isReporting) return;
    for (const blob of this.#brought.images.flatMap(blobsOf)) images.touch(blob.sha256);
    if (!isMember(committedConfiguration(groupMember.raft).configuration, self)) return;
    this.#isReporting = true;
    this.report()
      .catch((error: unknown) => log.warn("the adopted disks are not reported yet", { error: withAdvice(error) }))
      .finally(() => setTimeout(() => (this.#isReporting = false), retryMs).unref());
  }

  /** Resolves when the cluster knows all adopted disks and images. */
  report(): Promise<void> {
    return this.#queue.run(() => this.#report());
  }

  /** Takes an imported disk off the list. */
  noteImported(uuid: string): Promise<void> {
    return this.#queue.run(async () => {
      if (this.#brought === null) return;
      await this.#store({
        ...this.#brought,
        vms: this.#brought.vms.filter((vm) => vm.uuid !== uuid),
        reported: "files",
      });
      await this.#report();
    });
  }

  async #report(): Promise<void> {
    let brought = this.#brought;
    if (brought === null || brought.reported === "all") return;
    await this.#parts.requests.linearize(ownCommitMs);
    if (brought.reported === undefined) {
      brought = await this.#separateLargerDisks(brought);
      await this.#reportDisks(brought);
      await this.#reportImages(brought);
      brought = await this.#store({ ...brought, vms: this.unknown, views: {}, images: [], reported: "files" });
    }
    await this.#reportJoin(brought);
    await this.#store({ ...brought, reported: "all" });
  }

  /**
   * Lost entries may have added or enlarged a disk. The VM that the cluster has would miss that data, and overwrite it
   * when it grows. So such a file gets another uuid, and can be imported.
   */
  async #separateLargerDisks(before: Brought): Promise<Brought> {
    const { groupMember, runs } = this.#parts;
    const isLarger = ({ uuid, spec }: BroughtVm): boolean =>
      spec.diskMib > (getVmByUuid(groupMember.state, uuid)?.spec.diskMib ?? Infinity);
    const vms = before.vms.map((vm) => (isLarger(vm) ? { ...vm, uuid: randomUUID(), formerUuid: vm.uuid } : vm));
    const brought = await this.#store({ ...before, vms });
    for (const { uuid, formerUuid } of vms) {
      const { path } = runs.of(uuid);
      if (formerUuid === undefined || existsSync(path)) continue;
      await renameToFreeName(runs.of(formerUuid).path, path);
      await syncDirectory(dirname(path));
    }
    return brought;
  }

  async #reportDisks(brought: Brought): Promise<void> {
    const { former, clusterId, epoch, views, vms } = brought;
    const { self: node, groupMember, identity, runs } = this.#parts;
    const isOld = brought.isOld || hasForgottenStart(groupMember.state, brought);
    const intact = new Set<string>();
    for (const { uuid } of vms) {
      const vm = getVmByUuid(groupMember.state, uuid);
      if (vm === undefined || !hasVolume(vm.spec)) continue;
      await this.#execute({ kind: "volume-found", name: vm.spec.name, uuid, node });
      const isIntact = !isOld && (await inspectVolume(runs.of(uuid), false)) === null;
      if (isIntact && !(await isMismatchOf(runs.of(uuid), vm, former.node))) intact.add(uuid);
    }
    if (clusterId !== identity.clusterId) return;
    const reports = [...new Set([...Object.keys(views), ...intact])]
      .filter((uuid) => groupMember.state.vmUuids.has(uuid))
      .map((uuid): DiskReport => {
        const view = views[uuid];
        return { uuid, ...(view && { view }), ...(intact.has(uuid) && { isBrought: true }) };
      });
    const common = {
      kind: "former-disks",
      node,
      former: former.node,
      ...(epoch !== identity.epoch && { epoch }),
    } as const;
    for (let at = 0; at < reports.length; at += mostDiskReports)
      await this.#execute({ ...common, disks: reports.slice(at, at + mostDiskReports) });
  }

  /** After a removal the catalogue is complete, so an image that it lacks was removed on purpose. */
  async #reportImages(brought: Brought): Promise<void> {
    const { self: node, groupMember, identity, images } = this.#parts;
    for (const image of brought.images) {
      const { name, digest, manifest } = image;
      const isHere = (await Promise.all(blobsOf(image).map((blob) => images.store.has(blob)))).every(Boolean);
      const known = findImage(groupMember.state, name, digest);
      if (isHere && known !== undefined)
        await this.#execute({ kind: "image-hold", name: known.name, digest, node, held: true });
      else if (isHere && brought.epoch !== identity.epoch)
        await this.#execute({
          kind: "image-add",
          name: freeImageName(groupMember.state, image),
          digest,
          manifest,
          node,
        });
    }
  }

  async #reportJoin({ former, clusterId, epoch, workers: all, vms }: Brought): Promise<void> {
    const { self: node, config, identity } = this.#parts;
    const isLost = clusterId === identity.clusterId && epoch !== identity.epoch;
    const workers = isLost ? all.slice(0, mostFormerWorkers) : [];
    const unknown = vms
      .slice(0, mostDiskReports)
      .map(({ uuid, spec }) => ({ uuid, name: spec.name, diskMib: usedMib(spec) }));
    await this.#execute({
      kind: "former-joined",
      node,
      name: parseName(config.name, "node name"),
      former,
      ...(workers.length > 0 && { workers }),
      ...(unknown.length > 0 && { unknown }),
    });
  }

  async #store(brought: Brought): Promise<Brought> {
    await writeBrought(this.#parts.config.dataDir, brought);
    return (this.#brought = brought);
  }

  async #execute(command: Command): Promise<void> {
    await this.#parts.requests.execute(oneTimeEnvelope(command), ownCommitMs);
  }
}

/** A node that has run a generation which its log lacks was rolled back, even if no leader has noticed that. */
function hasForgottenStart(state: ReplicatedState, { former, vms }: Brought): boolean {
  return vms.some(({ uuid, generation }) => {
    const vm = getVmByUuid(state, uuid);
    return vm?.owner === former.node && hasRun(vm) && vm.observedGeneration > generation;
  });
}

/** If the name is taken, returns a versioned name. VMs still find the image by its digest. */
function freeImageName({ images }: ReplicatedState, { name, digest }: ImageRecord): ImageRecord["name"] {
  return images.has(name) ? versionName(name, digest) : name;
}
