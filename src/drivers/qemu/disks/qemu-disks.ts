/**
 * Gives a running QEMU the disks that its VM should have (`qemu-arguments.ts` shows the block nodes). Only machines
 * like a PC get and lose disks while they run.
 */

import { setTimeout as delay } from "node:timers/promises";

import { UserError } from "../../../base/errors.ts";
import { hangMs } from "../../../base/time-limits.ts";
import {
  attachedDisks,
  disksOf,
  relocationsOf,
  type Volume,
} from "../../../core/state-machine/model/disks/volume-layout.ts";
import type { WaitingDisks } from "../../../core/state-machine/model/disks/guest-layout.ts";
import type { RunDir } from "../../driver.ts";
import { blockNodes, rangesIn } from "./block-nodes.ts";
import { FileGrowth } from "./file-growth.ts";
import { usesCephVolume } from "./qemu-admission.ts";
import {
  type Bus,
  devicePrefix,
  diskDevice,
  frontNode,
  nodeRanges,
  portPrefix,
  rangeNode,
  rangeOf,
  rangePrefix,
  scsiController,
  volumeNode,
} from "../qemu-arguments.ts";
import type { Qmp } from "../qmp-commands.ts";
import type { VmDisk } from "../../../core/state-machine/model/records.ts";
import type { QemuLink } from "../links/qemu-link.ts";
import { CephGrowth } from "./ceph-growth.ts";
import { guestLayout } from "./guest-layout.ts";
import { bypassNodes, growingNode, type GrowingVolume } from "./growing-volume.ts";

const mebibyte = 1024 * 1024;
/** Time that the guest has to release a disk. Linux needs less than a second. */
const releaseMs = 10_000;
const pollMs = 50;
const devicesPath = "/machine/peripheral";

/** Why the guest gets its disks later. The text follows "at the next start". */
const reasons = {
  noPorts: "microVMs get and lose disks when they start",
  sata: "disks on SATA are added and removed when the VM starts",
  scsi: "QEMU would remove a disk on SCSI without asking the guest",
  noRoom: "another disk is behind it, so its content is copied to a larger area of the file",
} as const;

function withoutPorts(devices: ReadonlySet<string>): string {
  return devices.has(scsiController) ? reasons.scsi : devices.has("sata0") ? reasons.sata : reasons.noPorts;
}

export class QemuDisks {
  /** Has no time limit: a change that is given up halfway may leave a disk on a node that bypasses `top`. */
  readonly #qmp: Qmp;
  readonly #volume: GrowingVolume;
  readonly #link: Pick<QemuLink, "enlarge">;
  readonly #beforeBypass: () => Promise<void>;

  /** `beforeBypass` is called before the content of the volume can change without a write to `top`. */
  constructor(dir: RunDir, qmp: Qmp, link: Pick<QemuLink, "enlarge">, beforeBypass = async (): Promise<void> => {}) {
    this.#beforeBypass = beforeBypass;
    this.#link = link;
    this.#qmp = qmp.withLimit(Infinity);
    this.#volume = usesCephVolume(dir) ? new CephGrowth(this.#qmp) : new FileGrowth(dir, this.#qmp);
  }

  /** See `VmHandle.fitDisks`. */
  async fit(volume: Volume): Promise<WaitingDisks | null> {
    if (rangesIn(await blockNodes(this.#qmp.withLimit(hangMs))) === null) return this.#fitSingle(volume);
    await this.finishInterruptedResize(); // the storage may have refused a step of the last attempt
    const devices = await this.#devices();
    const hasPorts = devices.has(`${portPrefix}1`);
    const unwanted = await this.#unplug(volume, devices, hasPorts);
    if (!(await this.#isLargeEnough(volume))) await this.#enlarge(volume);
    const small = await this.#tooSmall(volume);
    if (unwanted.length === 0) await this.#removeNodes(volume);
    const missing = attachedDisks(volume).filter((disk) => !devices.has(deviceOf(disk)));
    const bus = hasPorts ? "pci" : devices.has(scsiController) ? "scsi" : null;
    const ready = bus === null ? [] : missing.filter(({ name }) => !small.includes(name));
    for (const disk of ready) await this.#plug(bus ?? "pci", disk);
    const names = new Set([
      ...unwanted,
      ...small,
      ...missing.filter((disk) => !ready.includes(disk)).map(({ name }) => name),
    ]);
    if (names.size === 0) return null;
    return {
      names: [...names],
      reason: small.length === 0 ? withoutPorts(devices) : reasons.noRoom,
    };
  }

  /** Returns the disks that the guest has of those of `volume`; see `guestLayout`. */
  async layout(volume: Volume): Promise<Volume | undefined> {
    const nodes = await blockNodes(this.#qmp);
    const bytes = nodes.has(volumeNode) ? await this.#volume.size() : 0;
    return guestLayout(volume, { bytes, nodes, devices: await this.#devices() });
  }

  /** `scsi-id` is passed as a number, because newer releases of QEMU reject numeric strings. */
  async #plug(bus: Bus, disk: VmDisk): Promise<void> {
    const address = bus === "scsi" ? { "scsi-id": disk.port } : {};
    await this.#qmp.must("device_add", { ...diskDevice(bus, disk), ...address, "share-rw": true });
  }

  /** Finishes what a former daemon or attempt has begun, so that all disks are above `front`. */
  async finishInterruptedResize(): Promise<void> {
    const nodes = await blockNodes(this.#qmp);
    if (!bypassNodes.some((node) => nodes.has(node))) return;
    await this.#volume.renewFront();
    if (nodes.has(growingNode)) await this.#endGrowth();
  }

  /** The disk is the volume itself. */
  async #fitSingle(volume: Volume): Promise<WaitingDisks | null> {
    if (volume.disks !== undefined) return { names: volume.disks.map(({ name }) => name), reason: reasons.noPorts };
    const size = volume.diskMib * mebibyte;
    if ((await this.#volume.size()) >= size) return null;
    const resize = async (): Promise<void> =>
      void (await this.#qmp.must("block_resize", { "node-name": volumeNode, size }));
    await this.#link.enlarge(size, resize);
    return null;
  }

  async #devices(): Promise<ReadonlySet<string>> {
    const found = await this.#qmp.must("qom-list", { path: devicesPath });
    return new Set((found as readonly { readonly name: string }[]).map(({ name }) => name));
  }

  /**
   * Takes away disks that the guest should not have, and waits until it has released them. Returns those that it keeps.
   */
  async #unplug(volume: Volume, devices: ReadonlySet<string>, hasPorts: boolean): Promise<readonly string[]> {
    const wanted = new Set(attachedDisks(volume).map(deviceOf));
    const others = [...devices].filter((id) => id.startsWith(devicePrefix) && !wanted.has(id));
    if (!hasPorts) return others.map(nameOf);
    for (const id of others) await this.#qmp.attempt("device_del", { id }); // refused if it was asked before
    for (const end = performance.now() + releaseMs; others.length > 0; await delay(pollMs)) {
      const now = await this.#devices();
      const left = others.filter((id) => now.has(id));
      if (left.length === 0) break;
      if (performance.now() < end) continue;
      throw new UserError("CONFLICT", `the guest has not released the disk ${left.map(nameOf).join(", ")} yet`, {
        next: "Unmount its file systems in the guest. The disk is detached as soon as the guest releases it.",
      });
    }
    return [];
  }

  /** Enlarges the volume and its disks, unless a disk must be relocated first. */
  async #enlarge(volume: Volume): Promise<void> {
    if (relocationsOf(volume, (await this.#volume.size()) / mebibyte).length > 0) return;
    await this.#beforeBypass();
    return this.#link.enlarge(volume.diskMib * mebibyte, () => this.#enlargeAll(volume));
  }

  async #isLargeEnough(volume: Volume): Promise<boolean> {
    const nodes = await blockNodes(this.#qmp);
    const hasAll = nodeRanges(volume).every((range) => (nodes.get(rangeNode(range)) ?? 0) >= range.diskMib * mebibyte);
    return hasAll && (nodes.get(frontNode) ?? 0) >= volume.diskMib * mebibyte;
  }

  async #tooSmall(volume: Volume): Promise<readonly string[]> {
    const nodes = await blockNodes(this.#qmp);
    const isSmall = (disk: VmDisk): boolean => (nodes.get(rangeNode(disk)) ?? 0) < disk.diskMib * mebibyte;
    return disksOf(volume)
      .filter(isSmall)
      .map(({ name }) => name);
  }

  async #enlargeAll(volume: Volume): Promise<void> {
    const nodes = await blockNodes(this.#qmp);
    for (const disk of disksOf(volume)) {
      const size = nodes.get(rangeNode(disk));
      if (size === undefined || size >= disk.diskMib * mebibyte) continue;
      // `#grow` resizes the volume to the end of this disk, which must never truncate it.
      if ((disk.offsetMib + disk.diskMib) * mebibyte >= (await this.#volume.size())) await this.#grow(disk);
    }
    const bytes = volume.diskMib * mebibyte;
    if (((await blockNodes(this.#qmp)).get(frontNode) ?? 0) < bytes) await this.#volume.renewFront(bytes);
    for (const range of nodeRanges(volume))
      if (!nodes.has(rangeNode(range))) await this.#qmp.must("blockdev-add", rangeOf(range));
  }

  /**
   * Enlarges the last disk. QEMU tells the guest the new size only if it enlarges the node itself, and it can do that
   * only if no other disk is above the same node. So the disk gets a node of its own meanwhile.
   */
  async #grow(disk: VmDisk): Promise<void> {
    await this.#volume.addGrowingNode();
    const { size: _, ...open } = rangeOf(disk) as Readonly<Record<string, unknown>>;
    await this.#qmp.must("blockdev-reopen", { options: [{ ...open, file: growingNode }] });
    await this.#qmp.must("block_resize", { "node-name": rangeNode(disk), size: disk.diskMib * mebibyte });
    await this.#volume.renewFront();
    await this.#endGrowth();
  }

  async #endGrowth(): Promise<void> {
    for (const [name, bytes] of await blockNodes(this.#qmp)) {
      if (!name.startsWith(rangePrefix)) continue;
      const offsetMib = Number(name.slice(rangePrefix.length));
      await this.#qmp.must("blockdev-reopen", { options: [rangeOf({ offsetMib, diskMib: bytes / mebibyte })] });
    }
    await this.#qmp.must("blockdev-del", { "node-name": growingNode });
  }

  /** Removes the nodes of deleted disks, and frees their space. */
  async #removeNodes(volume: Volume): Promise<void> {
    // A disk that awaits relocation to a larger range still uses a former range.
    const former = disksOf(volume).flatMap((disk) => disk.former ?? []);
    const kept = new Set([...nodeRanges(volume), ...former].map(rangeNode));
    const unused = (rangesIn(await blockNodes(this.#qmp)) ?? []).filter((node) => !kept.has(node));
    await this.#volume.removeRanges(unused, volume, this.#beforeBypass);
  }
}

const nameOf = (device: string): string => device.slice(devicePrefix.length);
const deviceOf = ({ name }: VmDisk): string => devicePrefix + name;
