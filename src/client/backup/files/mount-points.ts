/** Finds the directories of a volume at which its system mounts other ones, by its `/etc/fstab`. */

import { shortened } from "../../values/printable.ts";
import type { GuestVolume } from "./guest-volumes.ts";

export interface MountPoint {
  readonly path: string;
  /** The volume of the backup that has its files, or else the source as the guest names it. */
  readonly source: string;
  readonly isInBackup: boolean;
}

type Named = Pick<GuestVolume, "name" | "label" | "uuid">;

const withoutFiles = /^(?:swap|proc|sysfs|tmpfs|devpts|devtmpfs|cgroup2?|efivarfs|hugetlbfs)$/;

function isSource(source: string, { name, label, uuid }: Named): boolean {
  const logical = /^\/dev\/mapper\/(.+)$/.exec(source)?.[1]?.replaceAll("--", "-");
  const inGroup = /^\/dev\/([^/]+)\/([^/]+)$/.exec(source)?.slice(1).join("-");
  const tags = [`UUID=${uuid}`, `/dev/disk/by-uuid/${uuid}`, `LABEL=${label}`, `/dev/disk/by-label/${label}`];
  return tags.filter((tag) => !/[=/]$/.test(tag)).includes(source) || name === (logical ?? inGroup);
}

const isWithin = (path: string, directory: string): boolean => `${path}/`.startsWith(directory.replace(/\/?$/, "/"));

/** Returns those at or below `wanted`, and the one that contains it. */
export function mountPointsIn(fstab: string, wanted: string, volumes: readonly Named[]): readonly MountPoint[] {
  return fstab.split("\n").flatMap((line) => {
    const fields = line.trim().split(/\s+/);
    const [source = "", point = "", type = ""] = fields.map((field) =>
      field.replaceAll("\\040", " ").replaceAll('"', ""),
    );
    const path = point.replace(/\/+$/, "");
    if (source.startsWith("#") || !path.startsWith("/") || withoutFiles.test(type)) return [];
    if (!isWithin(path, wanted) && !isWithin(wanted, path)) return [];
    const names = volumes.filter((volume) => isSource(source, volume)).map(({ name }) => name);
    return {
      path: shortened(path, 200),
      source: shortened(names.join(" or ") || source, 200),
      isInBackup: names.length > 0,
    };
  });
}

export function mountPointText({ path, source, isInBackup }: MountPoint): string {
  const where = isInBackup ? `volume ${source}` : `${source}, which no volume of the backup is known as`;
  return `${path} is a mount point: its files are on ${where}`;
}
