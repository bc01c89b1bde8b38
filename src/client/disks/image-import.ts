/**
 * `image import`: sends the files to the daemon in pieces, each file under its hash. Then the image is added to the
 * catalogue.
 */

import { createHash } from "node:crypto";
import { isAllZero } from "../../base/zero-runs.ts";
import type { FileHandle } from "node:fs/promises";
import { UserError } from "../../base/errors.ts";
import {
  type DiskBoot,
  type ImageBlob,
  type ImageOrigin,
  type ImagePart,
  imageParts,
} from "../../core/state-machine/model/vms/image-record.ts";
import { withFile } from "../../base/os/open-file.ts";
import type { Expected, ImageResponse } from "../../transport/messages.generated.ts";
import { type DaemonSession, defaultRequestMs } from "../session/daemon-session.ts";
import { shareDone, type ProgressReport } from "../session/progress.ts";
import { formatBytes } from "../values/size.ts";

export interface ImportOptions {
  readonly name: string;
  /** The files to import, with `boot` only a disk. */
  readonly files: { readonly [part in ImagePart]?: string | undefined };
  readonly boot?: DiskBoot | undefined;
  /** The file that the user gave, if a converted one is imported. */
  readonly original?: string | undefined;
  readonly cmdline?: string | undefined;
  readonly memoryMib?: number | undefined;
  readonly ready?: string | undefined;
  /** Whether to import a new version if an image of this name exists with different content. */
  readonly newVersion?: boolean;
  /** The version of the image that the new one replaces. */
  readonly expected?: Expected;
  readonly origin?: ImageOrigin | undefined;
}

const pieceBytes = 1024 * 1024;
/**
 * The daemon reads and syncs whole files before it answers the last piece and before it names the image. A slow disk
 * does this at 20 MB/s.
 */
const checkedBytesPerMs = 20_000;
export const checkMs = (bytes: number): number => defaultRequestMs + Math.ceil(bytes / checkedBytesPerMs);

/** Imports an image. Interrupted uploads continue, and files that the daemon has are not sent again. */
export async function importImage(
  daemon: DaemonSession,
  options: ImportOptions,
  progress = daemon.newProgress(),
): Promise<ImageResponse> {
  const {
    name,
    files,
    cmdline,
    memoryMib,
    ready,
    boot,
    original,
    origin,
    newVersion = false,
    expected = null,
  } = options;
  const blobs: Partial<Record<ImagePart, ImageBlob>> = {};
  for (const part of imageParts) {
    const path = files[part];
    if (path !== undefined) blobs[part] = await send(daemon, `${part} ${original ?? path}`, path, progress);
  }
  progress.end();
  const manifest = { ...blobs, cmdline, memoryMib, ready, boot };
  const bytes = Object.values(blobs).reduce((sum, blob) => sum + blob.bytes, 0);
  return daemon.write(
    (client, request, options) =>
      client.image.add({ request, name, manifest: JSON.stringify(manifest), newVersion, origin, expected }, options),
    { defaultMs: checkMs(bytes) },
  );
}

async function send(daemon: DaemonSession, what: string, path: string, progress: ProgressReport): Promise<ImageBlob> {
  return withFile(path, "r", async (file) => {
    const { size: bytes } = await file.stat();
    if (bytes === 0) throw new UserError("INVALID_ARGUMENT", `${path} is empty`);
    const limit = daemon.timeLimit();
    const sha256 = await hash(file, bytes, (done) => {
      limit.throwIfAborted();
      progress.show(`hashing ${what}`, shareDone(done, bytes));
    });
    await uploadFile(daemon, { sha256, bytes }, (offset) => {
      progress.show(`sending ${what}`, shareDone(offset, bytes));
      return piece(file, offset);
    });
    progress.done(`sending ${what}`, `all of ${formatBytes(bytes)} is there`);
    return { sha256, bytes };
  });
}

/** Sends the part of an image file that the daemon lacks. `read` returns at most 1 MiB from an offset on. */
export async function uploadFile(
  daemon: DaemonSession,
  { sha256, bytes }: ImageBlob,
  read: (offset: number) => Promise<Uint8Array>,
): Promise<void> {
  const upload = (offset: number, data: Uint8Array, zeros = 0): Promise<number> => {
    const isLast = offset + data.length + zeros >= bytes;
    return daemon.read(
      async (client, options) => (await client.image.upload({ sha256, bytes, offset, data, zeros }, options)).received,
      isLast ? checkMs(bytes) : defaultRequestMs,
    );
  };
  let takesZeros = true;
  for (let received = await upload(0, new Uint8Array()); received < bytes;) {
    const offset = received;
    const data = await read(offset);
    const zeros = takesZeros && isZero(data) ? await countZeros(offset, data.length, read) : 0;
    received = await upload(offset, zeros > 0 ? new Uint8Array() : data, zeros);
    if (zeros > 0 && received === offset) takesZeros = false;
  }
}

/** Zeros are only counted, because disks consist mostly of them. */
const mostZeros = 1024 * pieceBytes;

/** Returns the length of the zeros that begin at `offset`. The first `known` bytes are zeros. */
async function countZeros(
  offset: number,
  known: number,
  read: (offset: number) => Promise<Uint8Array>,
): Promise<number> {
  let zeros = known;
  while (zeros < mostZeros) {
    const next = await read(offset + zeros);
    if (!isZero(next)) break;
    zeros += next.length;
  }
  return zeros;
}

function isZero(data: Uint8Array): boolean {
  return data.length > 0 && isAllZero(data);
}

async function hash(file: FileHandle, bytes: number, onBytes: (done: number) => void): Promise<string> {
  const digest = createHash("sha256");
  for (let done = 0; done < bytes;) {
    const data = await piece(file, done);
    if (data.length === 0) throw new UserError("CONFLICT", "the file became shorter while it was read");
    digest.update(data);
    onBytes((done += data.length));
  }
  return digest.digest("hex");
}

async function piece(file: FileHandle, position: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(pieceBytes), 0, pieceBytes, position);
  return buffer.subarray(0, bytesRead);
}
