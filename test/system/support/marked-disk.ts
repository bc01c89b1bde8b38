/** A disk that boots and has a piece of data which tests can find, and damage, in the files of workers. */

import { createHash } from "node:crypto";
import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { bootDisk } from "./boot-disk.ts";
import type { Cluster } from "./cluster.ts";
import type { TestNode } from "./test-node.ts";

export const mib = 1024 * 1024;
const markerAt = 5 * mib;
const marker = createHash("sha512").update("the good data").digest();
export const waits = ["--wait", "--timeout", "180s"];

/** Imports the image `marked`, of 8 MiB. */
export async function importMarkedImage(cluster: Cluster, directory: string): Promise<void> {
  const path = join(directory, "marked.raw");
  const disk = bootDisk("!\r\n", 8 * mib);
  marker.copy(disk, markerAt);
  writeFileSync(path, disk);
  await cluster.any.json(["image", "import", path, "--name", "marked", "--memory", "16", "--ready", "!"]);
}

/** Creates a running VM on n1, and returns its uuid. */
export async function createMarkedVm(cluster: Cluster, name: string, ...flags: string[]): Promise<string> {
  const line = `vm create ${name} --image marked --memory 16 --offline --node n1 --boot-deadline 3m --stop-timeout 10s`;
  return (await cluster.any.json([...line.split(" "), ...flags, ...waits])).vm.uuid;
}

export const diskOf = ({ dataDir }: TestNode, uuid: string): string => join(dataDir, "vms", uuid, "disk.raw");

export function isGood(path: string): boolean {
  try {
    return marker.equals(readFileSync(path).subarray(markerAt, markerAt + marker.length));
  } catch {
    return false;
  }
}

export function writeAt(path: string, position: number, text: string): void {
  const file = openSync(path, "r+");
  writeSync(file, text, position);
  closeSync(file);
}

/** Returns the volumes, copies and snapshots of a VM on all workers that have the good data. */
export function goodFiles({ nodes }: Cluster, uuid: string): readonly string[] {
  return nodes
    .map(({ dataDir }) => join(dataDir, "vms", uuid))
    .filter(existsSync)
    .flatMap((directory) => {
      const folder = join(directory, "snapshots");
      const snapshots = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith(".raw")) : [];
      return [join(directory, "disk.raw"), ...snapshots.map((name) => join(folder, name))];
    })
    .filter(isGood);
}

export const damages = {
  cut: (path: string) => truncateSync(path, mib),
  missing: (path: string) => rmSync(path),
  changed: (path: string) => writeAt(path, markerAt, "rot"),
  // Not even root can open a link to itself.
  unreadable(path: string) {
    rmSync(path);
    symlinkSync(path, path);
  },
};
