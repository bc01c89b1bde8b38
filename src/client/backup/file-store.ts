/** Where archives and backups are kept: directories of this machine, or a bucket (`s3-store.ts`). */

import { lstat, open, readdir, rm, stat } from "node:fs/promises";
import { takeMemory } from "../../base/chunk-memory.ts";
import { UserError } from "../../base/errors.ts";
import type { Clock } from "../session/clock.ts";
import { ignore, isError, recover, reportedElsewhere } from "../../base/os/expected-errors.ts";
import type { ArchiveHead } from "./archive-format.ts";
import { NewFile } from "./new-file.ts";

export interface StoredFile {
  readonly bytes: number;
  /** Returns less at the end of the file. The caller may return the memory (`chunk-memory.ts`). */
  read(position: number, length: number): Promise<Buffer>;
  close(): Promise<void>;
}

/** A file that is being written. */
export interface Draft {
  /** Number of bytes that the store has got. */
  readonly bytes: number;
  /** Keeps no reference to `data` when it has resolved. */
  append(data: Buffer): Promise<void>;
  /** Makes the file durable under its name. `verify` reads it from the store; if that throws, it is no backup. */
  publish(verify: (path: string) => Promise<void>): Promise<void>;
  /** Deletes the file unless it is published. */
  close(): Promise<void>;
}

/** What a store that reads versions knows about a file. */
export interface VersionFacts {
  /** An ordinary request does not find this content. */
  readonly hidden?: "deleted" | "overwritten" | undefined;
  /** Only in a bucket with Object Lock. */
  readonly lock?: FileLock | undefined;
}

export interface FileLock {
  /** When the server received the file, by its own clock. */
  readonly receivedMs: number;
  /** Asks the server when the lock ends. 0: there is none. Null: the key may not read it. */
  readEndMs(): Promise<number | null>;
}

export interface FolderEntry extends VersionFacts {
  readonly name: string;
  readonly bytes: number;
  readonly isFolder: boolean;
}

/** An incomplete file that an interrupted writer has left. */
export interface Remnant {
  /** The name that the file would have got. */
  readonly name: string;
  /** Path of the incomplete file. Absent for an upload to S3, which cannot be read. */
  readonly path?: string;
  remove(): Promise<void>;
}

/** `versioned`: the store keeps the content as a former version. `locked`: the file may not be deleted yet. */
export type Removal = "deleted" | "versioned" | "locked";

/** The file is in cold storage, from which its owner must fetch it first. */
export class ArchivedFileError extends UserError {}

export interface StoreOptions {
  /** Called before a file is published, or deleted after a failed verification. It may throw to prevent that. */
  readonly beforeChange?: () => Promise<void>;
  /** No user is waiting, so a server that answers even the first request as busy gets the full retry time. */
  readonly isUnattended?: boolean;
  /** Gets the reason of each long pause before another attempt. */
  readonly onWait?: (line: string) => void;
  readonly clock?: Clock;
  /** Find the files of a bucket also under delete markers and later versions. */
  readonly readsVersions?: boolean;
  /** The writer locks its files itself, so a default retention of the bucket must not apply to them. */
  readonly isLocking?: boolean;
}

/** What is needed to find and prune a file. An encrypted file has this in clear. */
export type FileLabel = Partial<Pick<ArchiveHead, "takenMs" | "uuid" | "base" | "schedule">>;

export interface FileStore {
  /** Only for an encrypting store: the underlying store, which returns the raw files. */
  readonly inner?: FileStore;
  /** Throws an error with the code `ENOENT` or `NOT_FOUND` for a missing file. */
  open(path: string): Promise<StoredFile>;
  /** `mostBytes` is needed for files that may have many GiB. */
  create(path: string, replace: boolean, mostBytes?: number, label?: FileLabel): Promise<Draft>;
  list(folder: string): Promise<readonly FolderEntry[]>;
  remnants(folder: string): Promise<readonly Remnant[]>;
  remove(path: string): Promise<Removal>;
}

/** Returns the path of the file `name` in the folder of `path`. Unlike `join`, it keeps the `//` of a URL. */
export function beside(path: string, name: string): string {
  return `${path.slice(0, path.lastIndexOf("/") + 1)}${name}`;
}

export function isMissing(error: unknown): boolean {
  return isError(error, "ENOENT", "NOT_FOUND");
}

export function isFull(error: unknown): boolean {
  return isError(error, "disk-full");
}

/** A file is synced while more of it is packed, so that the last sync is short. */
const syncEveryBytes = 64 * 2 ** 20;

/** `beforePublish` may throw, to keep a complete file from getting its name. */
export function directoryStore(beforePublish = async (): Promise<void> => {}): FileStore {
  const remove = (path: string): Promise<void> => rm(path, { force: true });
  return {
    open: openFile,
    async create(path, replace) {
      const file = await NewFile.create(path, replace);
      // The errors of an open file do not name it.
      const named = (error: NodeJS.ErrnoException): never => {
        // Not DISK_FULL, for which a schedule would prune its older backups.
        if (error.code === "EFBIG")
          throw new UserError("FAILED", `${path} is larger than its file system, or a limit of this user, allows`, {
            next: "FAT32 ends at 4 GiB. Write to another file system, such as ext4 or exFAT, or raise `ulimit -f`.",
          });
        if (!isFull(error)) throw Object.assign(error, { path });
        throw new UserError("DISK_FULL", `there is no free space for ${path}`, {
          next: "Free up space there, or write elsewhere.",
        });
      };
      let bytes = 0;
      let syncedBytes = 0;
      let syncing = Promise.resolve();
      return {
        get bytes() {
          return bytes;
        },
        async append(data) {
          await file.handle.writeFile(data).catch(named);
          bytes += data.length;
          if (bytes - syncedBytes < syncEveryBytes) return;
          syncedBytes = bytes;
          await syncing;
          syncing = file.handle.datasync().catch(named);
          syncing.catch(reportedElsewhere); // the next sync waits for this one
        },
        async publish(verify) {
          await syncing;
          await file.handle.sync().catch(named);
          // Some shares send a file, or report its errors, only when it is closed.
          await file.handle.close().catch(named);
          await verify(file.partialPath);
          await beforePublish();
          await file.publish();
        },
        close: () => file.close(),
      };
    },
    async list(folder) {
      const entries: FolderEntry[] = [];
      for (const name of await readdir(folder)) {
        const path = `${folder}/${name}`;
        // The entry may be a dangling symlink, or another worker may have deleted the file meanwhile.
        const found =
          (await stat(path).catch(ignore("absent", "ELOOP"))) ?? (await lstat(path).catch(recover(null, "ENOENT")));
        if (found !== null) entries.push({ name, bytes: found.size, isFolder: found.isDirectory() });
      }
      return entries;
    },
    remnants: async (folder) =>
      (await readdir(folder)).flatMap((partial) => {
        const name = NewFile.nameOfPartial(partial);
        const path = `${folder}/${partial}`;
        return name === null ? [] : [{ name, path, remove: () => remove(path) }];
      }),
    remove: (path) => remove(path).then(() => "deleted"),
  };
}

async function openFile(path: string): Promise<StoredFile> {
  const file = await open(path, "r");
  return {
    bytes: (await file.stat()).size,
    async read(position, length) {
      const buffer = takeMemory(length);
      let done = 0;
      while (done < length) {
        const { bytesRead } = await file.read(buffer, done, length - done, position + done);
        if (bytesRead === 0) break;
        done += bytesRead;
      }
      return buffer.subarray(0, done);
    },
    close: () => file.close(),
  };
}

/** Returns the first line with its end, or nothing if it is longer than a MiB. */
export async function firstLine(file: StoredFile): Promise<Buffer> {
  const short = await file.read(0, 16 * 1024);
  const start = short.includes(10) ? short : await file.read(0, 1024 * 1024);
  return start.subarray(0, start.indexOf(10) + 1);
}
