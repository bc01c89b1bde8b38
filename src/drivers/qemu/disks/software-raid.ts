/**
 * Finds software RAID below a file system. With direct I/O, each mirror reads the memory of the guest by itself. A
 * guest that changes a buffer during the write, as one that swaps does, then leaves the mirrors different.
 */

import { readFile, readdir, realpath } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

import { fallBack } from "../../../base/os/expected-errors.ts";

/** These levels of md store each block once. */
const withoutRedundancy = ["raid0", "linear"];

/** `device` is the directory of a block device in sysfs. Follows partitions, LVM and encryption downwards. */
export async function isOnSoftwareRaid(device: string): Promise<boolean> {
  const path = await realpath(device).catch(fallBack(null, "absent"));
  if (path === null) return false;
  const attribute = async (name: string): Promise<string> =>
    (await readFile(join(path, name), "utf8").catch(fallBack("", "absent"))).trim();
  if ((await attribute("partition")) !== "") return isOnSoftwareRaid(dirname(path));
  if (/^drbd\d/.test(basename(path))) return true;
  const level = await attribute("md/level");
  if (level !== "" && !withoutRedundancy.includes(level)) return true;
  // LVM reserves these names for the parts of its RAID and mirror volumes.
  if (/_[rm]image_\d/.test(await attribute("dm/name"))) return true;
  for (const name of await readdir(join(path, "slaves")).catch(fallBack([], "absent")))
    if (await isOnSoftwareRaid(join(path, "slaves", name))) return true;
  return false;
}
