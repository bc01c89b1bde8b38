/** Directories for the many files of Debian packages. Some disks need a millisecond to delete each of them. */

import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const memoryDisk = "/dev/shm";
/** Three machines need less than this. */
const neededMib = 3_072;

/**
 * Makes a directory in memory. If the machine has too little of it, or limits it as containers do, the directory is
 * among the other temporary files. It is also removed when this process ends, for whatever reason.
 */
export function memoryDirectory(prefix: string): string {
  const directory = mkdtempSync(join(hasRoom() ? memoryDisk : tmpdir(), prefix));
  // Processes that end at the same time may still write files.
  const remove = 'cat; for try in 1 2 3 4 5; do rm -rf "$0" && exit; sleep 1; done';
  spawn("sh", ["-c", remove, directory], {
    detached: true,
    cwd: "/",
    stdio: ["pipe", "ignore", "ignore"],
  }).unref();
  return directory;
}

function hasRoom(): boolean {
  try {
    const mount = readFileSync("/proc/mounts", "utf8")
      .split("\n")
      .findLast((line) => line.includes(` ${memoryDisk} `));
    if (mount?.includes("noexec")) return false;
    const { bavail, bsize } = statfsSync(memoryDisk);
    const [, availableKib = "0"] = /^MemAvailable:\s+(\d+) kB$/m.exec(readFileSync("/proc/meminfo", "utf8")) ?? [];
    // The other half is for the tests that run at the same time.
    return Math.min((bavail * bsize) / 2 ** 20, Number(availableKib) / 2 ** 10 / 2) >= neededMib;
  } catch {
    return false;
  }
}
