/** What an admin does to files, pools and data directories, with the programs that an admin would use. */

import { execFileSync } from "node:child_process";
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
} from "node:fs";
import { dirname, join, relative } from "node:path";
import type { TestNode } from "../system/support/test-node.ts";
import type { Harm } from "./damage-plan.ts";
import { type DamageSite, diskFile } from "./damage-site.ts";

const mib = 2 ** 20;

/** The copy that is damaged. */
export interface Target {
  readonly node: TestNode;
  /** The directory with the disk. */
  readonly directory: string;
  readonly choice: number;
}

export class AdminFiles {
  readonly #site: DamageSite;
  readonly #uuid: string;
  /** The directory of the last target, and its copy from before the damage. */
  #undo: { readonly directory: string; readonly copy: string } | null = null;

  constructor(site: DamageSite, uuid: string) {
    this.#site = site;
    this.#uuid = uuid;
  }

  /** Copies all data directories and pools, as a snapshot of each file system would. */
  save(): void {
    const site = this.#site;
    const directories = site.nodes.flatMap((node) => [node.dataDir, site.poolOf(node)]);
    execFileSync("cp", ["-a", ...directories, site.adminPath("saved")]);
  }

  /** Returns the machines that must be off for this harm. */
  machinesFor(harm: Harm, { node }: Target): readonly TestNode[] {
    if (harm === "roll back all data directories") return this.#site.nodes;
    return /the pool|the data directory/.test(harm) ? [node] : [];
  }

  /** Returns false if there is nothing to damage. */
  damage(harm: Harm, { node, directory, choice }: Target): boolean {
    const disk = join(directory, diskFile);
    const pool = this.#site.poolOf(node);
    const isInPlace = choice % 2 === 0;
    this.#keepForUndo(directory);
    switch (harm) {
      case "delete":
        return withFile(disk, () => rmSync(disk));
      case "truncate":
        return withFile(disk, () => truncateSync(disk, [0, mib, Math.max(0, statSync(disk).size - mib)][choice % 3]));
      case "enlarge":
        return withFile(disk, () => truncateSync(disk, statSync(disk).size + (choice % 5 === 0 ? 2 : 12) * mib));
      case "touch":
        return withFile(disk, () => execFileSync("touch", [disk]));
      case "copy over":
        return withFile(directory, () => execFileSync("cp", [this.#savedDisk(node), disk]));
      case "replace with times":
        return withFile(directory, () =>
          execFileSync("cp", ["-a", "--remove-destination", this.#savedDisk(node), disk]),
        );
      case "move and link":
        return withFile(disk, () => this.#moveAndLink(disk, node, isInPlace));
      case "delete the notes":
        return withFile(disk, () => removeFrom(directory, (name) => /^disk\.raw\..*json$/.test(name)));
      case "roll back the directory":
        return withFile(directory, () => this.#rollBackVolume(directory, isInPlace));
      case "roll back the pool":
        return this.#rollBack(pool, isInPlace);
      case "empty the pool":
        this.#site.isReusable = false;
        return withFile(pool, () => removeFrom(pool, () => true));
      case "roll back the data directory":
        this.#site.isReusable = false;
        return this.#rollBack(node.dataDir, false);
      case "roll back all data directories":
        this.#site.isReusable = false;
        return this.#site.nodes.every(({ dataDir }) => this.#rollBack(dataDir, false));
      case "truncate a snapshot":
        return truncateSnapshot(join(directory, "snapshots"), choice);
    }
  }

  /** Puts the disk and its notes back as they were before the last damage. Returns their directory, or null. */
  putBack(): string | null {
    if (this.#undo === null || !existsSync(this.#undo.directory)) return null;
    const { directory, copy } = this.#undo;
    copyVolume(copy, directory, false);
    return directory;
  }

  /** A move to another file system makes a new file, which no admin does while the file is open. */
  #moveAndLink(disk: string, node: TestNode, isSameFileSystem: boolean): void {
    if (lstatSync(disk).isSymbolicLink()) return;
    const folder = this.#site.largeDiskOf(node);
    mkdirSync(folder, { recursive: true });
    const target = join(folder, `${readdirSync(folder).length}.raw`);
    if (isSameFileSystem || this.#site.isOpen(disk)) renameSync(disk, target);
    else execFileSync("cp", ["-a", disk, target]);
    rmSync(disk, { force: true });
    symlinkSync(target, disk);
  }

  #keepForUndo(directory: string): void {
    if (!existsSync(join(directory, diskFile))) return;
    const copy = this.#site.adminPath("undo");
    copyVolume(directory, copy, false);
    this.#undo = { directory, copy };
  }

  #saved(path: string): string {
    return join(this.#site.adminPath("saved"), relative(this.#site.directory, path));
  }

  /** Prefers the saved disk of this worker. */
  #savedDisk(node: TestNode): string {
    const disks = [node, ...this.#site.nodes]
      .flatMap((one) => this.#site.volumeDirectories(one, this.#uuid))
      .map((directory) => join(this.#saved(directory), diskFile));
    return disks.find((path) => existsSync(path)) ?? join(this.#site.directory, "marking.raw");
  }

  #rollBackVolume(directory: string, isInPlace: boolean): void {
    copyVolume(this.#saved(directory), directory, isInPlace);
  }

  #rollBack(directory: string, isInPlace: boolean): boolean {
    return withFile(this.#saved(directory), () => restore(this.#saved(directory), directory, isInPlace, () => true));
  }
}

function withFile(path: string, work: () => unknown): boolean {
  if (!existsSync(path)) return false;
  work();
  return true;
}

function removeFrom(directory: string, isMeant: (name: string) => boolean): void {
  for (const name of readdirSync(directory).filter(isMeant)) rmSync(join(directory, name), { recursive: true });
}

/** In the data directory, the directory of a VM also has its sockets and its lease, which stay. */
function copyVolume(from: string, to: string, isInPlace: boolean): void {
  restore(from, to, isInPlace, (name) => name.startsWith(diskFile));
}

/**
 * Gives `to` the entries of `from` that `isMeant` selects, with their times. In place, files keep their inodes, as
 * after `zfs rollback`. Otherwise they are new files, as after a restore from a backup.
 */
function restore(from: string, to: string, isInPlace: boolean, isMeant: (name: string) => boolean): void {
  const names = existsSync(from) ? readdirSync(from).filter(isMeant) : [];
  removeFrom(to, (name) => isMeant(name) && !(isInPlace && names.includes(name)));
  for (const name of names) {
    const [source, target] = [join(from, name), join(to, name)];
    const before = statSync(target, { throwIfNoEntry: false });
    if (before?.isDirectory() === true) {
      restore(source, target, isInPlace, () => true);
      continue;
    }
    // A snapshot may be a second name of the disk, and must not change with it.
    if (before !== undefined && (before.nlink > 1 || lstatSync(source).isSymbolicLink())) rmSync(target);
    execFileSync("cp", ["-a", source, dirname(target)]);
  }
}

function truncateSnapshot(folder: string, choice: number): boolean {
  const names = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith(".raw")) : [];
  const name = names.sort()[choice % names.length];
  if (name !== undefined) truncateSync(join(folder, name), mib);
  return name !== undefined;
}
