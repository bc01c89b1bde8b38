/** Compares files with published checksums, such as `SHA256SUMS` beside the images of a distribution. */

import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { basename } from "node:path";

import { UserError } from "../base/errors.ts";
import { readTextFileSync } from "../system/text-file.ts";
import { Progress, shareDone } from "../cli/terminal/progress.ts";

type Algorithm = "sha256" | "sha512";

export interface Checksum {
  readonly algorithm: Algorithm;
  /** Hexadecimal, in lower case. */
  readonly digest: string;
}

const algorithms: Readonly<Record<number, Algorithm>> = { 64: "sha256", 128: "sha512" };

/** Lines as `sha256sum` writes them, and with `--tag`. */
const plainLine = /^\\?([0-9a-f]{64,128}) [ *](.+)$/i;
const taggedLine = /^SHA(?:256|512) ?\((.+)\) ?= ?([0-9a-f]{64,128})$/i;

/** Reads a list of checksums. The keys are names of files without their directories. */
export function checksumsIn(text: string): ReadonlyMap<string, Checksum> {
  const found = new Map<string, Checksum>();
  for (const line of text.split("\n")) {
    const [, digest, path] = plainLine.exec(line.trim()) ?? [];
    const [, taggedPath, taggedDigest] = taggedLine.exec(line.trim()) ?? [];
    const name = path ?? taggedPath;
    const hex = (digest ?? taggedDigest ?? "").toLowerCase();
    const algorithm = algorithms[hex.length];
    if (name !== undefined && algorithm !== undefined) found.set(basename(name), { algorithm, digest: hex });
  }
  return found;
}

export interface ChecksumFlags {
  readonly sha256?: string | undefined;
  readonly checksums?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Throws if the content of a file differs from the checksum that the user gave, or if there is none for it. */
export async function checkSums(
  files: readonly string[],
  { sha256, checksums, signal }: ChecksumFlags,
  progress = new Progress(),
): Promise<void> {
  if (sha256 !== undefined) {
    const [file, ...others] = files;
    if (file === undefined || others.length > 0)
      throw new UserError("INVALID_ARGUMENT", "--sha256 is for a single file", {
        next: "Give the checksums of all files with --checksums FILE.",
      });
    await compare(file, { algorithm: "sha256", digest: sha256 }, progress, signal);
  }
  if (checksums === undefined) return;
  const known = checksumsIn(readTextFileSync(checksums));
  for (const file of files) {
    const expected = known.get(basename(file));
    if (expected === undefined)
      throw new UserError("INVALID_ARGUMENT", `${checksums} has no SHA-256 or SHA-512 checksum for ${basename(file)}`, {
        next: known.size === 0 ? "Give a file such as SHA256SUMS." : `It has one for ${[...known.keys()][0]}.`,
      });
    await compare(file, expected, progress, signal);
  }
}

async function compare(
  file: string,
  { algorithm, digest }: Checksum,
  progress: Progress,
  signal?: AbortSignal,
): Promise<void> {
  const { size } = await stat(file);
  const hash = createHash(algorithm);
  let done = 0;
  for await (const data of createReadStream(file, { highWaterMark: 1024 * 1024 })) {
    signal?.throwIfAborted();
    hash.update(data as Buffer);
    progress.show(`checking ${file}`, shareDone((done += (data as Buffer).length), size));
  }
  progress.end();
  const actual = hash.digest("hex");
  if (actual === digest) return;
  throw new UserError("IMAGE_DAMAGED", `${file} is not the published file: its ${algorithm} is ${actual}`, {
    next: `Download it again, and compare where the checksum comes from. Expected: ${digest}.`,
  });
}
