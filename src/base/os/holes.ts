/**
 * Holes of sparse disks: ranges that contain only zeros, so that a copy need not read them. Whatever is not known to be
 * a hole is read. The ranges that are asked about must not change meanwhile.
 */

import { spawn } from "node:child_process";
import type { FileHandle } from "node:fs/promises";
import { text } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { fallBack } from "./expected-errors.ts";

/** The holes from some position up to `until`, in order. Each has its first byte and the byte behind its last one. */
export interface FoundHoles {
  readonly holes: readonly (readonly [start: number, end: number])[];
  readonly until: number;
}

/** Copying holes involves no I/O, so yield to the event loop after this many. */
const holesPerTurn = 1_024;

export class Holes {
  readonly #find: (from: number) => Promise<FoundHoles>;
  #from = 0;
  #found: FoundHoles = { holes: [], until: 0 };
  #skipped = 0;

  constructor(find: (from: number) => Promise<FoundHoles>) {
    this.#find = find;
  }

  /** Returns whether this range lies in a hole. */
  async cover(position: number, length: number): Promise<boolean> {
    if ((await this.nextData(position)) < position + length) return false;
    if (++this.#skipped % holesPerTurn === 0) await nextTurn();
    return true;
  }

  /** Returns the first byte from `from` on that may be data, or Infinity. It is fastest in ascending order. */
  async nextData(from: number): Promise<number> {
    if (from < this.#from || from >= this.#found.until) {
      this.#found = await this.#find(from);
      this.#from = from;
    }
    const hole = this.#found.holes.find(([, end]) => end > from);
    return hole === undefined || hole[0] > from ? from : hole[1];
  }
}

/** If a file has fewer bytes in holes, reading them is faster than searching for them. */
const leastBytes = 64 * 1024 * 1024;

/** One search passes this much data: that of a section (`disk-section.ts`), for which a sender opens the file. */
const searchedMib = 256;

/**
 * Node.js has no `lseek`, and every Debian has Perl. This program prints the holes of its stdin until it has passed the
 * given MiB of data, then how far it has looked. 3 is SEEK_DATA, 4 is SEEK_HOLE, and error 6 (ENXIO) means that no data
 * follows. Behind data, it continues at the next whole MiB.
 */
const seeker = `
my ($at, $left) = @ARGV;
while ($left > 0) {
  my $data = sysseek(STDIN, $at, 3);
  if (!defined $data) { exit 1 if $! != 6; print "$at Infinity\\nInfinity"; exit 0 }
  printf "%d %d\\n", $at, $data if $data > $at;
  my $hole = sysseek(STDIN, $data, 4) // exit 1;
  $at = ($hole + 1048575) >> 20 << 20;
  $left -= ($at >> 20) - ($data >> 20) || 1;
}
print $at`;

/** Returns the holes of a file. Behind its end, everything is a hole. This changes the position of `file`. */
export function holesOfFile(file: () => FileHandle): Holes {
  return new Holes((from) => findHoles(file(), from));
}

/**
 * Returns the next holes of a file, as they are now; none if it has only a few. While a guest writes the file, ZFS may
 * sync its pool for each hole. So callers search each range once, and only if they do not know what to read.
 */
export async function findHoles(file: FileHandle, from: number): Promise<FoundHoles> {
  const { size, blocks } = await file.stat();
  const found = size - blocks * 512 < leastBytes ? null : await seekHoles(file, from, searchedMib);
  return found ?? { holes: [[size, Infinity]], until: Infinity };
}

/** Returns whether a range is known to be a hole, also in a file with few holes. */
export async function isHoleOfFile(file: FileHandle, position: number, length: number): Promise<boolean> {
  const [start, end] = (await seekHoles(file, position, 1))?.holes[0] ?? [];
  return start === position && end !== undefined && end >= position + length;
}

/** Returns null without Perl, or if the file system cannot do that. */
async function seekHoles(file: FileHandle, from: number, dataMib: number): Promise<FoundHoles | null> {
  const env = { PATH: process.env["PATH"] };
  const args = ["-e", seeker, String(from), String(dataMib)];
  const child = spawn("perl", args, { stdio: [file.fd, "pipe", "ignore"], env });
  const ended = new Promise((resolve) => child.once("error", resolve).once("close", resolve));
  const [status, output] = await Promise.all([ended, child.stdout ? text(child.stdout).catch(fallBack("")) : ""]);
  const lines = output.split("\n");
  const until = Number(lines.pop());
  if (status !== 0 || !(until > from)) return null;
  return { holes: lines.map((line) => line.split(" ").map(Number) as [number, number]), until };
}

/** Returns the ranges that are holes in both. */
export function commonHoles(one: FoundHoles, other: FoundHoles): FoundHoles {
  const holes = one.holes.flatMap(([start, end]) =>
    other.holes
      .filter((hole) => hole[0] < end && hole[1] > start)
      .map((hole) => [Math.max(start, hole[0]), Math.min(end, hole[1])] as const),
  );
  return { holes, until: Math.min(one.until, other.until) };
}
