/** Names the volumes that the guest has described (`reader-init.ts`), and decides how each is mounted, or why not. */

import { shortened } from "../../values/printable.ts";

export interface GuestVolume {
  /** `DISK`, `DISK.PARTITION`, or `GROUP-VOLUME` for LVM. */
  readonly name: string;
  /** As blkid names it; "" if nothing is recognised. */
  readonly type: string;
  readonly label: string;
  readonly uuid: string;
  readonly bytes: number;
  /** Either the arguments of `open` in the guest, or why the volume cannot be opened. */
  readonly access: { readonly mount: readonly string[] } | { readonly problem: string };
}

interface Device {
  readonly device: string;
  readonly disk: string;
  readonly partition: string;
  readonly bytes: number;
  readonly type: string;
  readonly uuid: string;
  /** Tells the devices of one Btrfs apart. A copy of a disk has the same. */
  readonly member: string;
  readonly label: string;
}

const ext4 = ["ext4", "ro,errors=continue"];

/** The driver and its options, by type. The top level of Btrfs shows all subvolumes. */
const mounts = new Map([
  ["ext2", ext4],
  ["ext3", ext4],
  ["ext4", ext4],
  ["xfs", ["xfs", "ro,nouuid"]],
  ["btrfs", ["btrfs", "ro,subvolid=5"]],
  ["vfat", ["vfat", "ro,utf8"]],
  ["ntfs", ["ntfs", "ro"]],
]);

const problems = new Map([
  ["", "no file system was recognised"],
  ["crypto_LUKS", "it is encrypted with LUKS"],
  ["BitLocker", "it is encrypted with BitLocker"],
  ["zfs_member", "ZFS is not supported"],
  ["linux_raid_member", "it is a part of a software RAID, which is not supported"],
  ["swap", "swap space has no files"],
  ["LVM2_member", "it holds the logical volumes of LVM"],
]);

/** `diskNames` are in the order of the serial numbers. `lacks` are the programs that the guest does not have. */
export function volumesIn(
  description: string,
  diskNames: readonly string[],
  lacks: readonly string[],
): readonly GuestVolume[] {
  const lines = description.split("\n").map((line) => line.split("/"));
  const devices = lines.flatMap(([kind, ...fields]) => (kind === "device" ? deviceOf(fields) : []));
  const logical = lines.flatMap(([kind, ...fields]) => (kind === "lv" ? [fields] : []));
  const volumeOf = (name: string, device: Device): GuestVolume => {
    const { type, label, uuid, bytes } = device;
    const access = accessOf(device, devices, logical.length > 0, lacks);
    return { name, type, label, uuid, bytes, access };
  };
  const onDisks = diskNames.flatMap((disk, index) => {
    const own = devices.filter((device) => device.disk === String(index));
    if (own.length === 0) return [closed(disk, "", 0, "the guest has not found this disk")];
    // A partition table is no volume, and neither is an extended partition, of which the kernel shows 1 KiB.
    const isContainer = ({ partition, type, bytes }: Device): boolean =>
      partition === "" ? type === "" && own.length > 1 : bytes <= 1_024;
    return own
      .filter((device) => !isContainer(device))
      .sort((one, other) => Number(one.partition) - Number(other.partition))
      .map((device) => volumeOf(device.partition === "" ? disk : `${disk}.${device.partition}`, device));
  });
  const inGroups = logical.map(([group = "", volume = "", layout = "", minor, bytes]) => {
    const name = shortened(`${group}-${volume}`, 260);
    const device = devices.find((one) => one.device === `dm-${minor}`);
    return device === undefined ? closed(name, "", countIn(bytes), inactiveProblem(layout)) : volumeOf(name, device);
  });
  return withDistinctNames([...onDisks, ...inGroups]);
}

function deviceOf([
  device = "",
  disk = "",
  partition = "",
  sectors,
  type = "",
  uuid = "",
  member = "",
  ...label
]: readonly string[]) {
  if (!/^[a-z][a-z\d-]{0,15}$/.test(device) || !/^\d{0,3}$/.test(partition)) return [];
  const bytes = countIn(sectors) * 512;
  return [{ device, disk, partition, bytes, type: shortened(type, 40), uuid, member, label: labelOf(label.join("/")) }];
}

function countIn(text = ""): number {
  return /^\d{1,15}$/.test(text) ? Number(text) : 0;
}

/** blkid writes blanks and special characters as `\x20`. */
function labelOf(encoded: string): string {
  return shortened(
    encoded.replaceAll(/\\x([0-7][\da-f])/g, (_, code: string) => String.fromCodePoint(Number.parseInt(code, 16))),
    80,
  );
}

function accessOf(
  own: Device,
  devices: readonly Device[],
  hasLogical: boolean,
  lacks: readonly string[],
): GuestVolume["access"] {
  const { device, type, uuid, member } = own;
  if (type === "ntfs" && lacks.includes("ntfs-3g"))
    return { problem: "this machine lacks ntfs-3g; install the package ntfs-3g" };
  if (type === "LVM2_member" && lacks.includes("lvm"))
    return { problem: "this machine lacks lvm; install the package lvm2" };
  if (type === "LVM2_member" && !hasLogical) return { problem: "it belongs to LVM, but no logical volume was found" };
  const [driver, options] = mounts.get(type) ?? [];
  if (driver === undefined) return { problem: problems.get(type) ?? `${type} is not supported` };
  // No udev tells the kernel which devices form one Btrfs.
  const members =
    type === "btrfs" ? devices.filter((one) => one.type === type && one.uuid === uuid && one.member !== member) : [];
  return { mount: [device, driver, [options, ...members.map((one) => `device=/dev/${one.device}`)].join(",")] };
}

function inactiveProblem(layout: string): string {
  return ["linear", "striped"].includes(layout)
    ? "LVM cannot activate it: a disk of its group is missing, or two groups have one name"
    : `LVM volumes of the type ${shortened(layout, 40)} are not supported`;
}

function closed(name: string, type: string, bytes: number, problem: string): GuestVolume {
  return { name, type, label: "", uuid: "", bytes, access: { problem } };
}

/** A disk can have the name of a logical volume. No name has a `~` by itself. */
function withDistinctNames(volumes: readonly GuestVolume[]): readonly GuestVolume[] {
  const counts = new Map<string, number>();
  return volumes.map((volume) => {
    const count = (counts.get(volume.name) ?? 0) + 1;
    counts.set(volume.name, count);
    return count === 1 ? volume : { ...volume, name: `${volume.name}~${count}` };
  });
}
