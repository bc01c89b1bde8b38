/** Receives a file from the browser in pieces, so that a broken request or the limit of a proxy costs only one. */

import { appendFile, statfs } from "node:fs/promises";
import { join } from "node:path";
import { UserError } from "../../base/errors.ts";
import { SerialQueue } from "../../base/serial-queue.ts";
import { formatBytes } from "../../client/values/size.ts";
import { shareDone } from "../../client/session/progress.ts";
import { scratchParent, withScratch } from "../../client/importers/scratch-directory.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import type { JobParts, Jobs } from "./jobs.ts";

/** Appends the piece if the file ends at `offset`. Resolves to the size of the file. */
type Receiver = (offset: number, piece: Buffer) => Promise<number>;

/** By the jobs of a user and the id, so that nobody else can add to an upload. */
const receivers = new WeakMap<Jobs, Map<string, Receiver>>();
const stallMs = 120_000;
/** Disk space that an upload must leave free for other programs. */
const spareBytes = 256 * 1024 * 1024;

export async function requireSpace(file: string, bytes: number): Promise<void> {
  if (bytes === 0) throw new UserError("INVALID_ARGUMENT", `${file} is empty`, { next: "Choose another file." });
  const { bavail, bsize } = await statfs(scratchParent());
  const free = Math.max(0, bavail * bsize - spareBytes);
  if (bytes <= free) return;
  throw new UserError(
    "DISK_FULL",
    `${file} has ${formatBytes(bytes)}, and ${scratchParent()} has free space for ${formatBytes(free)}`,
    {
      next: "Upload it in a compressed form, or use `blixard image import` on your machine.",
    },
  );
}

/** Calls `use` with the path of the complete file, which is deleted afterwards. */
export async function receiveUpload<T>(
  jobs: Jobs,
  { id, progress, signal }: JobParts,
  bytes: number,
  use: (path: string) => Promise<T>,
): Promise<T> {
  const own = receivers.get(jobs) ?? new Map<string, Receiver>();
  receivers.set(jobs, own);
  let setPath: (path: string) => void = () => {};
  // The first piece may arrive before the directory is made. Later ones wait for the one before them.
  const target = new Promise<string>((resolve) => (setPath = resolve));
  const pieces = new SerialQueue();
  void pieces.run(() => target);
  let received = 0;
  let timer = undefined as NodeJS.Timeout | undefined;
  const complete = new Promise<void>((resolve, reject) => {
    timer = setTimeout(() => reject(stalled()), stallMs).unref();
    signal.addEventListener("abort", () => reject(signal.reason), { once: true });
    const append: Receiver = async (offset, piece) => {
      if (offset !== received) return received;
      if (offset + piece.length > bytes) throw new UserError("INVALID_ARGUMENT", "the file is longer than announced");
      await appendFile(await target, piece, { mode: 0o600 }).catch((error: unknown) => {
        reject(error);
        throw ended();
      });
      timer?.refresh();
      progress.show("uploading", shareDone((received += piece.length), bytes));
      if (received === bytes) resolve();
      return received;
    };
    own.set(id, (offset, piece) => pieces.run(() => append(offset, piece)));
  });
  // Prevent an unhandled rejection: `complete` is awaited only after the directory is made.
  complete.catch(reportedElsewhere);
  try {
    return await withScratch(async (directory) => {
      setPath(join(directory, "upload"));
      await complete.finally(() => clearTimeout(timer));
      return use(await target);
    });
  } finally {
    own.delete(id);
  }
}

export function addPiece(jobs: Jobs, id: string, offset: number, piece: Buffer): Promise<number> {
  return receivers.get(jobs)?.get(id)?.(offset, piece) ?? Promise.reject(ended());
}

const stalled = (): UserError =>
  new UserError("TIMEOUT", "the browser has stopped sending the file", {
    next: "Upload it again, and keep the tab open until it is sent.",
  });

const ended = (): UserError => new UserError("NOT_FOUND", "this upload has ended", { next: "Upload the file again." });
