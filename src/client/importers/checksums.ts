/** Compares files with published checksums, such as `SHA256SUMS` beside the images of a distribution. */

import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { basename, dirname } from "node:path";

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { readTextFileSync } from "../../base/os/text-file.ts";
import { shareDone, type ProgressReport, noProgress } from "../session/progress.ts";

type Algorithm = "sha256" | "sha512";

export interface Checksum {
  readonly algorithm: Algorithm;
  /** Hexadecimal, in lower case. */
  readonly digest: string;
}

const algorithms: Readonly<Record<number, Algorithm>> = { 64: "sha256", 128: "sha512" };

/** Lines as `sha256sum` writes them, also with `--tag`, and as OpenSSL and BSD do. `\` marks an escaped name. */
const plainLine = /^\\?([0-9a-f]{64,128})[ \t][ *]?(.+)$/i;
const taggedLine = /^\\?SHA(?:2-)?(?:256|512) ?\((.+)\) ?= ?([0-9a-f]{64,128})$/i;
const escapes: Readonly<Record<string, string>> = { n: "\n", r: "\r" };

/** Returns the checksum that consists of `text`, or undefined if it is no SHA-256 or SHA-512 digest. */
export function checksumOf(text: string): Checksum | undefined {
  const algorithm = /^[0-9a-f]+$/i.test(text) ? algorithms[text.length] : undefined;
  return algorithm && { algorithm, digest: text.toLowerCase() };
}

/** Reads a list of checksums. The keys are names of files without their directories. */
export function checksumsIn(text: string): ReadonlyMap<string, Checksum> {
  const found = new Map<string, Checksum>();
  for (const line of text.split("\n")) {
    const [, digest, path] = plainLine.exec(line.trim()) ?? [];
    const [, taggedPath, taggedDigest] = taggedLine.exec(line.trim()) ?? [];
    const typed = path ?? taggedPath;
    const name = line.startsWith("\\")
      ? typed?.replaceAll(/\\(.)/g, (_, next: string) => escapes[next] ?? next)
      : typed;
    const checksum = checksumOf(digest ?? taggedDigest ?? "");
    if (name === undefined || checksum === undefined) continue;
    // A file of the same name in a subdirectory must not replace the one beside the list.
    if (dirname(name) === "." || !found.has(basename(name))) found.set(basename(name), checksum);
  }
  return found;
}

export interface ChecksumFlags {
  readonly sha256?: string | undefined;
  readonly checksums?: string | undefined;
  /** The content of `checksums`, if that is not a file. */
  readonly list?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Throws if the content of a file differs from the checksum that the user gave, or if there is none for it. */
export async function checkSums(
  files: readonly string[],
  { sha256, checksums, list, signal }: ChecksumFlags,
  progress = noProgress,
): Promise<void> {
  if (sha256 !== undefined) {
    const [file, ...others] = files;
    if (file === undefined || others.length > 0)
      throw new UserError("INVALID_ARGUMENT", withFlags`${flag("sha256")} is for a single file`, {
        next: withFlags`Give the checksums of all files with ${flag("checksums")} FILE.`,
      });
    await compareChecksum(file, { algorithm: "sha256", digest: sha256 }, progress, signal);
  }
  if (checksums === undefined) return;
  const text = list ?? readTextFileSync(checksums);
  for (const file of files) await compareChecksum(file, checksumFor(basename(file), text, checksums), progress, signal);
}

/** Returns the checksum of the file `name` in a list. Throws `INVALID_ARGUMENT`; `source` names the list there. */
export function checksumFor(name: string, list: string, source: string): Checksum {
  const known = checksumsIn(list);
  const expected = known.get(name) ?? checksumOf(list.trim());
  if (expected !== undefined) return expected;
  throw new UserError("INVALID_ARGUMENT", `${source} has no SHA-256 or SHA-512 checksum for ${name}`, {
    next: known.size === 0 ? "Give a file such as SHA256SUMS." : `It has one for ${[...known.keys()][0]}.`,
  });
}

/** Throws `IMAGE_DAMAGED` if the file has another checksum. `title` names the file for the user. */
export async function compareChecksum(
  file: string,
  { algorithm, digest }: Checksum,
  progress: ProgressReport,
  signal?: AbortSignal,
  title = file,
): Promise<void> {
  const actual = await digestOf(file, algorithm, progress, signal, title);
  if (actual === digest) return;
  throw new UserError("IMAGE_DAMAGED", `${title} is not the published file: its ${algorithm} is ${actual}`, {
    next: `Download it again, and compare where the checksum comes from. Expected: ${digest}.`,
  });
}

export async function digestOf(
  file: string,
  algorithm: Algorithm,
  progress: ProgressReport,
  signal: AbortSignal | undefined,
  title: string,
): Promise<string> {
  const { size } = await stat(file);
  const hash = createHash(algorithm);
  let done = 0;
  for await (const data of createReadStream(file, { highWaterMark: 1024 * 1024 })) {
    signal?.throwIfAborted();
    hash.update(data as Buffer);
    progress.show(`checking ${title}`, shareDone((done += (data as Buffer).length), size));
  }
  progress.end();
  return hash.digest("hex");
}
