/** Directories and file systems for pools, and where a test finds the files in them. */

import { execFileSync, spawnSync } from "node:child_process";
import { closeSync, ftruncateSync, mkdirSync, openSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { missingProgram } from "../../optional-programs.ts";
import { eventually } from "./eventually.ts";
import type { TestNode } from "./test-node.ts";

/** Returns the directory of a VM in the pool that `node` has at `path`. */
export function filesIn(path: string, node: TestNode, uuid: string): string {
  return join(path, `blixard-${node.id}`, uuid);
}

/** Returns the files of a volume directory, without those that only describe the disk. */
export function dataFilesIn(directory: string): readonly string[] {
  return readdirSync(directory).filter((name) => !name.includes(".json"));
}

/** Makes a directory that only its owner can enter, which a confined QEMU must not need. */
export function poolPath(parent: string, name: string): string {
  mkdirSync(join(parent, name), { mode: 0o700, recursive: true });
  return join(parent, name);
}

/** Returns why this machine cannot mount and freeze a file system, or null. */
export function missingForMounts(): string | null {
  if (process.getuid?.() !== 0) return "only root may mount";
  const missing = missingProgram("mkfs.ext4", "fsfreeze", "losetup");
  return missing ?? (spawnSync("losetup", ["--find"]).status === 0 ? null : "there is no loop device");
}

/** An ext4 in a file. */
export class DataDisk {
  readonly path: string;
  readonly #image: string;

  constructor(parent: string, name: string, sizeMib: number) {
    this.path = poolPath(parent, name);
    this.#image = `${this.path}.img`;
    // A loop device may still have the former file.
    rmSync(this.#image, { force: true });
    const file = openSync(this.#image, "w");
    ftruncateSync(file, sizeMib * 2 ** 20);
    closeSync(file);
    execFileSync("mkfs.ext4", ["-q", "-m", "0", this.#image]);
    this.mount();
  }

  mount(): void {
    execFileSync("mount", ["-o", "loop", this.#image, this.path]);
  }

  /** Also succeeds while a daemon checks the pool. Does nothing unless the file system is mounted. */
  unmount(): void {
    spawnSync("umount", ["--lazy", this.path]);
  }

  /** Repeats while a check of the daemon has its probe open. */
  async remount(how: "ro" | "rw"): Promise<void> {
    const succeeds = (): boolean => spawnSync("mount", ["-o", `remount,${how}`, this.path]).status === 0;
    await eventually(succeeds, 60_000, `${this.path} is mounted ${how}`);
  }

  /** Every write hangs in the kernel from now on, and no signal ends it. */
  freeze(): void {
    execFileSync("fsfreeze", ["--freeze", this.path]);
  }

  /** Does nothing unless the file system is frozen. */
  thaw(): void {
    spawnSync("fsfreeze", ["--unfreeze", this.path]);
  }
}
