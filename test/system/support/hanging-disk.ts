/** A disk with a copy of Perl, whose reads hang on request. That concerns only the processes that this Perl starts. */

import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { keeperTools } from "../../../src/drivers/supervision/guard.ts";
import { eventually } from "./eventually.ts";
import { DataDisk, missingForMounts } from "./pool-files.ts";

const root = "/sys/fs/cgroup";
const isUnified = existsSync(join(root, "cgroup.subtree_control"));

export function missingForHangingDisk(): string | null {
  const hasControllers = isUnified
    ? /\bio\b.*\bmemory\b/.test(readFileSync(join(root, "cgroup.subtree_control"), "utf8"))
    : ["blkio/blkio.throttle.read_bps_device", "memory/memory.force_empty"].every((it) => existsSync(join(root, it)));
  return missingForMounts() ?? (hasControllers ? null : "it needs the cgroup controllers for disks and memory");
}

export class HangingDisk {
  readonly path: string;
  /** A directory for `PATH`. Its `perl` enters the cgroups of this disk, and runs the copy. */
  readonly programs: string;
  readonly #disk: DataDisk;
  readonly #device: string;
  readonly #io: string;
  readonly #memory: string;

  constructor(parent: string) {
    this.#disk = new DataDisk(parent, "disk", 64);
    this.path = this.#disk.path;
    this.#device = execFileSync("mountpoint", ["-d", this.path], { encoding: "utf8" }).trim();
    this.#io = join(root, isUnified ? "" : "blkio", basename(parent));
    this.#memory = join(root, isUnified ? "" : "memory", basename(parent));
    this.programs = join(parent, "bin");
    for (const directory of [...this.#cgroups, this.programs]) mkdirSync(directory);
    copyFileSync(keeperTools().perl, join(this.path, "perl"));
    const enter = this.#cgroups.map((cgroup) => `echo $$ >${cgroup}/cgroup.procs\n`).join("");
    writeFileSync(join(this.programs, "perl"), `#!/bin/sh\n${enter}exec ${this.path}/perl "$@"\n`, { mode: 0o755 });
    // The pages of Perl then count for the cgroup, which reads them first.
    this.#dropCache();
  }

  get #cgroups(): readonly string[] {
    return [...new Set([this.#io, this.#memory])];
  }

  /** Takes all memory that the kernel can reclaim from the processes, and lets each later read hang. */
  hang(): void {
    this.#limitReads(2);
    this.#dropCache();
    try {
      writeFileSync(join(this.#memory, isUnified ? "memory.reclaim" : "memory.force_empty"), "1G");
    } catch (error) {
      // The processes have less than that.
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
    }
  }

  resume(): void {
    this.#limitReads(null);
  }

  /** The processes must have ended. */
  async remove(): Promise<void> {
    this.#disk.unmount();
    for (const cgroup of this.#cgroups) await eventually(() => (rmdirSync(cgroup), true), 60_000, `${cgroup} is empty`);
  }

  #limitReads(bytesPerSecond: number | null): void {
    if (isUnified) writeFileSync(join(this.#io, "io.max"), `${this.#device} rbps=${bytesPerSecond ?? "max"}`);
    else writeFileSync(join(this.#io, "blkio.throttle.read_bps_device"), `${this.#device} ${bytesPerSecond ?? 0}`);
  }

  #dropCache(): void {
    execFileSync("sync", ["--file-system", this.path]);
    for (const file of readdirSync(this.path, { recursive: true, withFileTypes: true }).filter((it) => it.isFile()))
      execFileSync("dd", [`if=${join(file.parentPath, file.name)}`, "iflag=nocache", "count=0", "status=none"]);
  }
}
