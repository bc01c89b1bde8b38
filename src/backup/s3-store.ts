/** Files in a bucket of S3. Paths have the form `s3://BUCKET/KEY`. Only the given endpoint is ever asked. */

import { setTimeout as delay } from "node:timers/promises";
import { S3mini, S3ServiceError, type UploadPart } from "s3mini";
import { UserError } from "../base/errors.ts";
import type { S3Access } from "../machine/model/schedule-record.ts";
import { userErrorOf } from "../cli/session/failure.ts";
import type { Draft, FileStore, FolderEntry, Remnant, StoredFile } from "./file-store.ts";

/** Size of the first parts of an upload, and of a read that follows another one. */
const blockBytes = 8 * 2 ** 20;
/** An upload has at most 10,000 parts. They grow after so many, which makes room for 3.8 TiB. */
const partsOfOneSize = 100;
const retryPausesMs = [200, 2_000];
const requestMs = 600_000;

export class S3Store implements FileStore {
  readonly #access: S3Access;
  readonly #client: S3mini;
  readonly #root: string;
  readonly #beforeChange: () => Promise<void>;

  /** `url` is any path in the bucket. `beforeChange` may throw, to keep a file from being published or taken back. */
  constructor(url: string, access: S3Access, beforeChange = async (): Promise<void> => {}) {
    const bucket = url.split("/")[2] ?? "";
    const { endpoint, region, accessKey: accessKeyId, secretKey: secretAccessKey } = access;
    this.#access = access;
    this.#root = `s3://${bucket}/`;
    this.#beforeChange = beforeChange;
    this.#client = new S3mini({
      ...{ accessKeyId, secretAccessKey, region, endpoint: `${endpoint}/${bucket}`, requestAbortTimeout: requestMs },
      fetch: send,
    });
  }

  async open(path: string): Promise<StoredFile> {
    const bytes = await this.#ask("read", path, (key) => this.#client.getContentLength(key));
    let [block, blockStart, readEnd] = [Buffer.alloc(0), 0, -1];
    const read = async (position: number, length: number): Promise<Buffer> => {
      const end = Math.min(bytes, position + length);
      if (end <= position) return Buffer.alloc(0);
      if (position < blockStart || end > blockStart + block.length) {
        const fetchEnd = position === readEnd ? Math.min(bytes, position + Math.max(length, blockBytes)) : end;
        block = await this.#ask("read", path, async (key) => {
          const data = await (await this.#client.getObjectRaw(key, false, position, fetchEnd)).arrayBuffer();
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
  async create(path: string): Promise<Draft> {
    const client = this.#client;
    const id = await this.#ask("write", path, (key) => client.getMultipartUploadId(key));
    const parts: UploadPart[] = [];
    let [pending, pendingBytes, isComplete] = [[] as Buffer[], 0, false];
    const sendPart = async (): Promise<void> => {
      const data = Buffer.concat(pending);
      [pending, pendingBytes] = [[], 0];
      parts.push(await this.#ask("write", path, (key) => client.uploadPart(key, id, data, parts.length + 1)));
    };
    return {
      async append(data) {
        pending.push(Buffer.from(data));
        pendingBytes += data.length;
        if (pendingBytes >= blockBytes * (1 + Math.floor(parts.length / partsOfOneSize))) await sendPart();
      },
      publish: async (verify) => {
        if (pendingBytes > 0) await sendPart();
        await this.#beforeChange();
        await this.#ask("write", path, (key) => client.completeMultipartUpload(key, id, parts));
        isComplete = true;
        await verify(path).catch((error: unknown) => this.#takeBack(path, error));
      },
      close: async () => {
        // The next backup of the VM removes an upload that is left.
        if (!isComplete) await client.abortMultipartUpload(this.#keyOf(path), id).catch(() => undefined);
      },
    };
  }

  /** An object can be read only when it has its name. If it is not known to be damaged, the next attempt reads it. */
  async #takeBack(path: string, error: unknown): Promise<never> {
    if (userErrorOf(error)?.code !== "BACKUP_DAMAGED") throw error;
    await this.#beforeChange();
    await this.remove(path);
    throw error;
  }

  async list(folder: string): Promise<readonly FolderEntry[]> {
    const prefix = this.#keyOf(`${folder}/`);
    const objects = await this.#ask("list", folder, () =>
      this.#client.listObjects("/", prefix, undefined, { delimiter: "/" }),
    );
    if (objects === null)
      throw new UserError("NOT_FOUND", `${this.#access.endpoint} has no bucket ${this.#root}`, {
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
    const prefix = this.#keyOf(`${folder}/`);
    const answer = (await this.#client.listMultipartUploads("/", "", "GET", { prefix }).catch(() => ({}))) as {
      readonly ListMultipartUploadsResult?: { readonly Upload?: Upload | Upload[] };
    };
    return [answer.ListMultipartUploadsResult?.Upload ?? []]
      .flat()
      .filter(({ Key }) => Key.startsWith(prefix))
      .map(({ Key, UploadId }) => ({
        name: Key.slice(prefix.length),
        remove: async () => void (await this.#client.abortMultipartUpload(Key, UploadId).catch(() => undefined)),
      }));
  }

  async remove(path: string): Promise<void> {
    await this.#ask("delete", path, (key) => this.#client.deleteObject(key));
  }

  #keyOf(path: string): string {
    return path.slice(this.#root.length);
  }

  /** Repeats a request after a failure of the network or of the server. */
  async #ask<T>(verb: string, path: string, request: (key: string) => Promise<T>): Promise<T> {
    for (let attempt = 0; ; attempt += 1) {
      try {
        return await request(this.#keyOf(path));
      } catch (thrown) {
        const error = errorOf(thrown, `cannot ${verb} ${path} at ${this.#access.endpoint}`);
        const pauseMs = retryPausesMs[attempt];
        if (error.code !== "UNREACHABLE" || pauseMs === undefined) throw error;
        await delay(pauseMs);
      }
    }
  }
}

/** Follows no redirection. rclone gives its answer to a new upload another name than the client expects. */
async function send(url: Parameters<typeof fetch>[0], init?: RequestInit): Promise<Response> {
  const answer = await fetch(url, { ...init, redirect: "manual" });
  if (!answer.ok || init?.method !== "POST") return answer;
  return new Response((await answer.text()).replaceAll(/(?<=<\/?InitiateMultipartUpload)\b/g, "Result"));
}

interface Upload {
  readonly Key: string;
  readonly UploadId: string;
}

/** Takes only status and code from an answer. Its text may repeat the key, and this message becomes an event. */
function errorOf(thrown: unknown, what: string): UserError {
  const causes = new Set([thrown as Error | undefined]);
  for (const error of causes) if (error?.cause !== undefined) causes.add(error.cause as Error);
  const answer = [...causes].find((error) => error instanceof S3ServiceError);
  if (answer === undefined) {
    const { code = "the answer is late or wrong" } = ([...causes].at(-1) ?? {}) as NodeJS.ErrnoException;
    return new UserError("UNREACHABLE", `${what}: ${code}`, { next: "Check the endpoint and the network." });
  }
  const { status, body = "" } = answer;
  const [, name] = /<Code>((?:[A-Z][a-z]+){1,8})</.exec(body) ?? [];
  const code = name === undefined ? "" : ` (${name})`;
  const message = `${what}: the server answers with status ${status}${code}`;
  if (status === 404) return new UserError("NOT_FOUND", message, { next: "Check the bucket and the prefix." });
  if (status >= 500 || status === 429) return new UserError("UNREACHABLE", message, { next: "Check the server." });
  return new UserError("FAILED", message, { next: "Check the endpoint, the region, the key and its rights." });
}
