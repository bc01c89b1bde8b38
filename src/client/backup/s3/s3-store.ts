/** Files in a bucket of S3. Paths have the form `s3://BUCKET/KEY`. Only the given endpoint is ever asked. */

import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListMultipartUploadsCommand,
  ListObjectsV2Command,
  type S3Client,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import { UserError } from "../../../base/errors.ts";
import type { S3Access } from "../../../core/state-machine/model/disks/schedule-record.ts";
import { userErrorOf } from "../../session/user-error.ts";
import { fallBack, ignore, logUnexpected } from "../../../base/os/expected-errors.ts";
import {
  ArchivedFileError,
  type Draft,
  type FileStore,
  type FolderEntry,
  isMissing,
  type Remnant,
  type Removal,
  type StoredFile,
  type StoreOptions,
} from "../file-store.ts";
import { S3Bucket } from "./s3-bucket.ts";
import { hasMorePages, required, s3FailureOf, S3Refusal } from "./s3-failure.ts";
import { deleteVersion, firstVersion, type FirstVersion, uploadLock } from "./s3-versions.ts";

const mib = 2 ** 20;
/** Size of the smallest parts of an upload, and of the largest read-ahead. */
const blockBytes = 8 * mib;
/** These limits allow objects of up to 4.8 TiB. */
const mostParts = 10_000;
const largestPartBytes = 512 * mib;

/** Some servers demand one size for all parts but the last, so it must suffice for the largest possible file. */
export function partBytesFor(mostBytes: number): number {
  return Math.min(largestPartBytes, Math.max(blockBytes, Math.ceil(mostBytes / mostParts / mib) * mib));
}

export class S3Store implements FileStore {
  readonly #bucket: S3Bucket;
  readonly #client: S3Client;
  readonly #beforeChange: () => Promise<void>;
  readonly #isLocking: boolean;

  /** `url` is any path in the bucket. */
  constructor(url: string, access: S3Access, options: StoreOptions = {}) {
    this.#bucket = new S3Bucket(url, access, options);
    this.#client = this.#bucket.client;
    this.#isLocking = options.isLocking === true;
    this.#beforeChange = options.beforeChange ?? (async () => {});
  }

  get bucket(): S3Bucket {
    return this.#bucket;
  }

  /** Opens the current object, or this version of it. */
  async open(path: string, version?: Pick<FirstVersion, "id" | "bytes">): Promise<StoredFile> {
    const bytes =
      version?.bytes ??
      (await this.#bucket.ask("read", path, async (object) =>
        required((await this.#client.send(new HeadObjectCommand(object))).ContentLength),
      ));
    let block: Buffer = Buffer.alloc(0);
    let blockStart = 0;
    let readEnd = -1;
    // The read-ahead grows with the sequence of reads, so that scattered reads fetch little else.
    let sequenceBytes = 0;
    const read = async (position: number, length: number): Promise<Buffer> => {
      const end = Math.min(bytes, position + length);
      if (end <= position) return Buffer.alloc(0);
      sequenceBytes = (position === readEnd ? sequenceBytes : 0) + length;
      if (position < blockStart || end > blockStart + block.length) {
        const fetchEnd = Math.min(bytes, position + Math.max(length, Math.min(sequenceBytes, blockBytes)));
        block = await this.#bucket.ask("read", path, async (object) => {
          const range = { Range: `bytes=${position}-${fetchEnd - 1}`, VersionId: version?.id };
          const { Body } = await this.#client.send(new GetObjectCommand({ ...object, ...range }));
          const data = await required(Body).transformToByteArray();
          if (data.length !== fetchEnd - position) throw new Error("the answer has another length");
          return Buffer.from(data.buffer, data.byteOffset, data.length);
        });
        blockStart = position;
      }
      readEnd = end;
      return block.subarray(position - blockStart, end - blockStart);
    };
    return { bytes, read, close: async () => {} };
  }

  /** The caller chooses a name that nobody else has, because not all servers can refuse to replace an object. */
  async create(path: string, _replace: boolean, mostBytes = 0): Promise<Draft> {
    const client = this.#client;
    const lock = this.#isLocking ? await uploadLock(this.#bucket) : {};
    const id = await this.#bucket.ask("write", path, async (object) =>
      required((await client.send(new CreateMultipartUploadCommand({ ...object, ...lock }))).UploadId),
    );
    const partBytes = partBytesFor(mostBytes);
    const parts: CompletedPart[] = [];
    // Only the pages that are written take memory.
    const pending = Buffer.allocUnsafe(partBytes);
    let pendingBytes = 0;
    let bytes = 0;
    let isComplete = false;
    const sendPart = async (): Promise<void> => {
      const part = { UploadId: id, PartNumber: parts.length + 1, Body: pending.subarray(0, pendingBytes) };
      const { ETag } = await this.#bucket.ask("write", path, (object) =>
        client.send(new UploadPartCommand({ ...object, ...part })),
      );
      parts.push({ PartNumber: part.PartNumber, ETag });
      bytes = bytes + pendingBytes;
      pendingBytes = 0;
    };
    return {
      get bytes() {
        return bytes + pendingBytes;
      },
      async append(data) {
        for (let done = 0; done < data.length;) {
          const copied = data.copy(pending, pendingBytes, done);
          done = done + copied;
          pendingBytes = pendingBytes + copied;
          if (pendingBytes === partBytes) await sendPart();
        }
      },
      publish: async (verify) => {
        if (pendingBytes > 0) await sendPart();
        await this.#beforeChange();
        await this.#complete(path, id, parts, bytes);
        isComplete = true;
        await verify(path).catch((error: unknown) => this.#takeBack(path, error));
      },
      close: async () => {
        // The next backup of the VM removes an upload that is left.
        if (!isComplete) await this.#abort(path, id);
      },
    };
  }

  /** The server may have removed the upload already. */
  async #abort(path: string, UploadId: string): Promise<void> {
    const aborting = this.#bucket.askOnce(path, (object) =>
      this.#client.send(new AbortMultipartUploadCommand({ ...object, UploadId })),
    );
    await aborting.catch((thrown: unknown) => {
      const { error } = s3FailureOf(thrown, `cannot abort the upload of ${path}`);
      if (!isMissing(error)) logUnexpected(error);
    });
  }

  /** A retry after a lost response finds no upload. That counts as success if the object has the expected size. */
  async #complete(path: string, id: string, parts: CompletedPart[], bytes: number): Promise<void> {
    try {
      await this.#bucket.ask("write", path, (object) =>
        this.#client.send(
          new CompleteMultipartUploadCommand({ ...object, UploadId: id, MultipartUpload: { Parts: parts } }),
        ),
      );
    } catch (error) {
      const stored = isMissing(error) ? await this.open(path).catch(fallBack(null, "UserError")) : null;
      if (stored?.bytes !== bytes) throw error;
    }
  }

  /**
   * Deletes an object that verification has found unusable, and rethrows. S3 can read an object only after it is
   * published. After other errors the object stays, and the next attempt verifies it.
   */
  async #takeBack(path: string, error: unknown): Promise<never> {
    if (userErrorOf(error)?.code !== "BACKUP_DAMAGED" && !(error instanceof ArchivedFileError)) throw error;
    await this.#beforeChange();
    // Restores look under delete markers, so the version itself goes, unless a default of the bucket has locked it.
    const version = (await this.remove(path)) === "versioned" ? await firstVersion(this.#bucket, path) : undefined;
    if (version !== undefined) await deleteVersion(this.#bucket, version).catch(ignore("FAILED"));
    throw error;
  }

  async list(folder: string): Promise<readonly FolderEntry[]> {
    const { Bucket, Key: Prefix } = this.#bucket.objectAt(`${folder}/`);
    const entries: FolderEntry[] = [];
    const add = (key: string, bytes = 0): void => {
      const name = key.slice(Prefix.length).replace(/\/$/, "");
      if (name !== "") entries.push({ name, bytes, isFolder: key.endsWith("/") });
    };
    let token: string | undefined;
    do {
      const request = { Bucket, Prefix, Delimiter: "/", ContinuationToken: token };
      const listing = this.#bucket.ask("list", folder, async () => {
        const page = await this.#client.send(new ListObjectsV2Command(request));
        return { ...page, next: hasMorePages(page) ? required(page.NextContinuationToken) : undefined };
      });
      const page = await listing.catch((error: unknown) => Promise.reject(isMissing(error) ? this.#noBucket() : error));
      for (const { Key = "", Size } of page.Contents ?? []) add(Key, Size);
      for (const { Prefix: key = "" } of page.CommonPrefixes ?? []) add(key);
      token = page.next;
    } while (token !== undefined);
    return entries;
  }

  #noBucket(): UserError {
    return new UserError("NOT_FOUND", `${this.#bucket.endpoint} has no bucket ${this.#bucket.root}`, {
      next: "Create the bucket, or correct its name.",
    });
  }

  /** Returns none if the server or the key cannot list uploads. */
  async remnants(folder: string): Promise<readonly Remnant[]> {
    const { Bucket, Key: Prefix } = this.#bucket.objectAt(`${folder}/`);
    const listing = this.#bucket.askOnce(folder, () =>
      this.#client.send(new ListMultipartUploadsCommand({ Bucket, Prefix })),
    );
    const uploads = (await listing.catch(fallBack(null, S3Refusal)))?.Uploads ?? [];
    return uploads.flatMap(({ Key = "", UploadId = "" }) =>
      Key.startsWith(Prefix)
        ? [{ name: Key.slice(Prefix.length), remove: () => this.#abort(`${this.#bucket.root}${Key}`, UploadId) }]
        : [],
    );
  }

  remove(path: string): Promise<Removal> {
    return this.#bucket.ask("delete", path, (object) =>
      this.#client.send(new DeleteObjectCommand(object)).then(
        ({ DeleteMarker }) => (DeleteMarker === true ? "versioned" : "deleted"),
        (error: unknown) => (s3FailureOf(error, "").isLocked ? "locked" : Promise.reject(error)),
      ),
    );
  }
}
