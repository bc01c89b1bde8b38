/** Decides whether the QEMU of a VM runs as a user of its own, and gives that user what the guest needs. */

import { mkdir, stat, writeFile } from "node:fs/promises";
import { dirname, isAbsolute, join, relative } from "node:path";

import type { VmSpec } from "../../core/state-machine/model/records.ts";
import {
  firstDescriptor,
  type Inherited,
  inheritedPath,
  launched,
  type Rights,
} from "../confinement/confined-command.ts";
import {
  type Access,
  grantDirectory,
  confineDirectory,
  confinedUser,
  shareFile,
  shareFiles,
} from "../confinement/confined-directory.ts";
import { newUser } from "../confinement/confined-user.ts";
import { firstClosed, machineObstacle, type Need } from "../confinement/confinement-support.ts";
import { consolePath } from "../guests/console-log.ts";
import type { RunDir } from "../driver.ts";
import { type VmCommand, wrapped } from "../mechanism.ts";
import { volumeDirectory, writeUnconfined } from "../run-directory.ts";
import type { GuestImage } from "./guests/guest-image.ts";
import { nicDescriptors, type QemuNic } from "./qemu-arguments.ts";

export const vhostDevice = "/dev/vhost-net";
const kvmDevice = "/dev/kvm";
/** QEMU inherits the directory of the images, so that a CD can be changed later. */
const imagesDescriptor = firstDescriptor;

export interface QemuRun {
  readonly spec: VmSpec;
  readonly program: string;
  readonly accel: "kvm" | "tcg";
  readonly image: GuestImage;
  /** The directory of the images. */
  readonly images: string;
}

/** Confines the run directory, and returns the rights of QEMU. If that is impossible, records why, and returns null. */
export async function confineRun(dir: RunDir, run: QemuRun): Promise<Rights | null> {
  // The group of root would open many other files.
  const otherGroups = run.accel === "kvm" ? [(await stat(kvmDevice)).gid].filter((gid) => gid !== 0) : [];
  const obstacle = specObstacle(run.spec) ?? (await machineObstacle()) ?? (await fileObstacle(run, otherGroups));
  if (obstacle !== null) return writeUnconfined(dir, obstacle).then(() => null);
  const user = newUser();
  await confineDirectory(dir, user);
  if (run.spec.diskMib > 0) await grantDirectory(volumeDirectory(dir), user);
  await mkdir(run.images, { recursive: true, mode: 0o700 });
  await writeFile(consolePath(dir), "", { mode: 0o600 });
  await shareFile(consolePath(dir), "write");
  return { user, otherGroups };
}

function specObstacle({ folders = [], devices = [] }: VmSpec): string | null {
  if (folders.length > 0) return "it has shared folders, which need root";
  return devices.length > 0 ? "it has PCI devices, which need root" : null;
}

async function fileObstacle(run: QemuRun, otherGroups: readonly number[]): Promise<string | null> {
  const { program, accel, image, images } = run;
  const needs: Need[] = [];
  if (isAbsolute(program)) needs.push(["-x", program]);
  if (accel === "kvm") needs.push(["-r", kvmDevice], ["-w", kvmDevice]);
  if (image.boot === undefined && !isBelow(images, image.kernel)) needs.push(["-r", image.kernel]);
  const closed = await firstClosed(needs, { otherGroups });
  return closed === null ? null : `only root can open ${closed} on its worker`;
}

function isBelow(directory: string, path: string): boolean {
  return !relative(directory, path).startsWith("..");
}

/** Returns the path by which the QEMU of `dir` reads a kernel, an initrd or an ISO image. Disk images stay closed. */
export async function imagePath(dir: RunDir, images: string, path: string): Promise<string> {
  if (confinedUser(dir) === null || !isBelow(images, path)) return path;
  const accessByPath = new Map<string, Access>([[path, "read"]]);
  for (let above = dirname(path); isBelow(images, above); above = dirname(above)) accessByPath.set(above, "enter");
  await shareFiles(accessByPath);
  return join(inheritedPath(imagesDescriptor), relative(images, path));
}

/** Returns the command that opens images, pool and taps as root, and then runs `command` with these rights. */
export function confinedQemu(
  command: VmCommand,
  rights: Rights,
  {
    images,
    nics,
    hasVhost,
    volume,
  }: {
    readonly volume: readonly Inherited[];
    readonly images: string;
    readonly nics: readonly QemuNic[];
    readonly hasVhost: boolean;
  },
): VmCommand {
  const inherited: Inherited[] = [{ kind: "path", descriptor: imagesDescriptor, name: images }, ...volume];
  for (const [index, { tap }] of nics.entries()) {
    if (tap === undefined) continue;
    const descriptors = nicDescriptors(index);
    inherited.push({ kind: "tap", descriptor: descriptors.tap, name: tap });
    if (hasVhost) inherited.push({ kind: "device", descriptor: descriptors.vhost, name: vhostDevice });
  }
  const hasLowPorts = nics.some((nic) => nic.hasLowPorts === true);
  return wrapped(command, (words) => launched({ ...rights, group: command.group, hasLowPorts }, inherited, words));
}
