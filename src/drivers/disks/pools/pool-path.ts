/** Decides whether a directory can hold a pool, and what its admin should know about it. */

import { readFile, realpath, stat } from "node:fs/promises";
import { isAbsolute, normalize } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import { daemonFileThreads, fileThreads } from "../../../base/os/file-threads.ts";

/** Network and cluster file systems. The kernel of a worker that has lost its lease can still write to them. */
const networkFileSystems =
  /^(?:nfs4?|cifs|smb3|ceph|9p|afs|lustre|beegfs|gpfs|gfs2|ocfs2|fuse\.(?:sshfs|glusterfs|ceph-fuse|rclone|s3fs|juicefs))$/;
const volatileTypes = /^(?:tmpfs|ramfs)$/;
const mostPathLength = 200;

/** Returns the path without `.`, `..` and a slash at its end. Does not touch it. */
export function normalPoolPath(path: string): string {
  if (isAbsolute(path) && path.length <= mostPathLength && !/\p{Cc}/u.test(path))
    return normalize(path).replace(/(?<=.)\/$/, "");
  throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(path)} cannot be the directory of a pool`, {
    next: `Name an absolute path on the worker with at most ${mostPathLength} characters, such as /mnt/nvme.`,
  });
}

/** Returns notes for the admin. Throws if the directory is unfit. */
export async function examinePoolPath(path: string, dataDir: string, mounts?: string): Promise<readonly string[]> {
  const found = await stat(path).catch(ignore("absent"));
  if (found?.isDirectory() !== true)
    throw new UserError("NOT_FOUND", `there is no directory ${path} on this worker`, {
      next: "Mount the disk there first, and enter it in /etc/fstab.",
    });
  const [real, realData] = await Promise.all([realpath(path), realpath(dataDir)]);
  if (isWithin(real, realData))
    throw new UserError("INVALID_ARGUMENT", `${path} is in the data directory, which is the pool default`, {
      next: `Name a directory outside of ${dataDir}.`,
    });
  const type = fileSystemOf(real, mounts ?? (await readFile("/proc/self/mounts", "utf8")));
  if (networkFileSystems.test(type))
    throw new UserError(
      "INVALID_ARGUMENT",
      `${path} is on a network file system (${type}), where a failed worker could still write after a failover`,
      { next: "Use a local disk, or give each worker an iSCSI disk of its own. A NAS can hold backups." },
    );
  const notes: string[] = [];
  if (volatileTypes.test(type)) notes.push(`${path} is in memory (${type}): a reboot loses the disks in this pool`);
  if (found.dev === (await stat(dataDir)).dev)
    notes.push(`${path} is on the file system of the data directory; if a disk belongs there, it is not mounted`);
  if (fileThreads() < daemonFileThreads)
    notes.push(
      `this daemon has only ${fileThreads()} threads for files, which a pool that hangs could use up; start it with \`blixard\`, or set UV_THREADPOOL_SIZE=${daemonFileThreads}`,
    );
  return notes;
}

/** Returns the type of the file system that has a path without links. `mounts` has the form of fstab(5). */
export function fileSystemOf(path: string, mounts: string): string {
  let best = { point: "", type: "" };
  for (const line of mounts.split("\n")) {
    const [, escaped = "", type = ""] = line.split(" ");
    const point = escaped.replaceAll(/\\([0-7]{3})/g, (_, code: string) => String.fromCharCode(parseInt(code, 8)));
    // A later mount at the same point hides the earlier one.
    if (point !== "" && isWithin(path, point) && point.length >= best.point.length) best = { point, type };
  }
  return best.type;
}

function isWithin(path: string, directory: string): boolean {
  return directory === "/" || path === directory || path.startsWith(`${directory}/`);
}
