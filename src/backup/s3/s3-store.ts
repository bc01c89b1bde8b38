/** Files in a bucket of S3. Paths have the form `s3://BUCKET/KEY`. Only the given endpoint is ever asked. */

import { createHash } from "node:crypto";
import { type S3mini, S3ServiceError, type UploadPart } from "s3mini";
import { UserError } from "../../base/errors.ts";
import type { S3Access } from "../../machine/model/disks/schedule-record.ts";
import { userErrorOf } from "../../client/session/user-error.ts";
import { fallBack, ignore, logUnexpected } from "../../system/expected-errors.ts";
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
import { s3FailureOf } from "./s3-failure.ts";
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
  readonly #client: S3mini;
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
    const bytes = version?.bytes ?? (await this.#bucket.ask("read", path, (key) => this.#client.getContentLength(key)));
    const query = version === undefined ? {} : { versionId: version.id };
    let block = Buffer.alloc(0);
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
        block = await this.#bucket.ask("read", path, async (key) => {
          const data = await (await this.#client.getObjectRaw(key, false, position, fetchEnd, query)).arrayBuffer();
          if (data.byteLength !== fetchEnd - position) throw new Error("the answer has another length");
          return Buffer.from(data);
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
    const id = await this.#bucket.ask("write", path, (key) =>
      client.getMultipartUploadId(key, undefined, undefined, lock),
    );
    const partBytes = partBytesFor(mostBytes);
    const parts: UploadPart[] = [];
    // Only the pages that are written take memory.
    const pending = Buffer.allocUnsafe(partBytes);
    let pendingBytes = 0;
    let bytes = 0;
    let isComplete = false;
    const sendPart = async (): Promise<void> => {
      const data = pending.subarray(0, pendingBytes);
      // Buckets with Object Lock refuse parts without a checksum.
      const headers = { "content-md5": createHash("md5").update(data).digest("base64") } as Record<string, string>;
      const send = (key: string) => client.uploadPart(key, id, data, parts.length + 1, {}, undefined, headers);
      parts.push(await this.#bucket.ask("write", path, send));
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
        if (!isComplete) await this.#abort(this.#bucket.keyOf(path), id);
      },
    };
  }

  /** The server may have removed the upload already. */
  async #abort(key: string, id: string): Promise<void> {
    await this.#client.abortMultipartUpload(key, id).catch((thrown: unknown) => {
      const { error } = s3FailureOf(thrown, `cannot abort the upload of ${key}`);
      if (!isMissing(error)) logUnexpected(error);
    });
  }

  /** A retry after a lost response finds no upload. That counts as success if the object has the expected size. */
  async #complete(path: string, id: string, parts: UploadPart[], bytes: number): Promise<void> {
    try {
      await this.#bucket.ask("write", path, (key) => this.#client.completeMultipartUpload(key, id, parts));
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
    const prefix = this.#bucket.keyOf(`${folder}/`);
    const objects = await this.#bucket.ask("list", folder, () =>
      this.#client.listObjects("/", prefix, undefined, { delimiter: "/" }),
    );
    if (objects === null)
      throw new UserError("NOT_FOUND", `${this.#bucket.endpoint} has no bucket ${this.#bucket.root}`, {
        next: "Create the bucket, or correct its name.",
      });
    return objects
      .map(({ Key, Size }) => ({
        name: Key.slice(prefix.length).replace(/\/$/, ""),
        bytes: Size,
        isFolder: Key.endsWith("/"),
      }))
      .filter(({ name }) => name !== "");
  }

  /** Returns none if the server or the key cannot list uploads. */
  async remnants(folder: string): Promise<readonly Remnant[]> {
    const prefix = this.#bucket.keyOf(`${folder}/`);
    const listing = this.#client.listMultipartUploads("/", "", "GET", { prefix });
    const answer = (await listing.catch(fallBack({}, S3ServiceError))) as {
      readonly ListMultipartUploadsResult?: { readonly Upload?: Upload | Upload[] };
    };
    return [answer.ListMultipartUploadsResult?.Upload ?? []]
      .flat()
      .filter(({ Key }) => Key.startsWith(prefix))
      .map(({ Key, UploadId }) => ({
        name: Key.slice(prefix.length),
        remove: () => this.#abort(Key, UploadId),
      }));
  }

  remove(path: string): Promise<Removal> {
    return this.#bucket.ask("delete", path, (key) =>
      this.#client.deleteObject(key, { versionInfo: true }).then(
        ({ deleteMarker }) => (deleteMarker === true ? "versioned" : "deleted"),
        (error: unknown) => (s3FailureOf(error, "").isLocked ? "locked" : Promise.reject(error)),
      ),
    );
  }
}

interface Upload {
  readonly Key: string;
  readonly UploadId: string;
}
