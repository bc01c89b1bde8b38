/** Sends requests to one bucket of S3, and repeats them after failures. Only the given endpoint is ever asked. */

import { createHash } from "node:crypto";
import { S3mini, S3ServiceError } from "s3mini";
import { nextBackoffMs } from "../../base/backoff.ts";
import { clockProblem } from "../../client/logins/clock-difference.ts";
import { realClock } from "../../client/session/clock.ts";
import type { S3Access } from "../../machine/model/disks/schedule-record.ts";
import { OutboundClient, type OutboundRequest } from "../../system/outbound-client.ts";
import type { StoreOptions } from "../file-store.ts";
import { notify } from "../program-output.ts";
import { s3FailureOf } from "./s3-failure.ts";
import { signedAt } from "./s3-signature.ts";

const retryPause = { firstMs: 200, lastMs: 30_000 };
/** How long a request is repeated. A wrong endpoint must be noticed at once, so the first contact gets less time. */
const outageMs = 600_000;
const firstContactMs = 3_000;
const requestMs = 600_000;

export class S3Bucket {
  readonly client: S3mini;
  /** `s3://BUCKET/` */
  readonly root: string;
  readonly #url: string;
  readonly #access: S3Access;
  readonly #fetch: typeof fetch;
  readonly #options: Required<Omit<StoreOptions, "beforeChange" | "readsVersions" | "isLocking">>;
  #hasContact = false;
  #serverMs: number | undefined;

  /** `url` is any path in the bucket. */
  constructor(url: string, access: S3Access, options: StoreOptions = {}) {
    const name = url.split("/")[2] ?? "";
    const { endpoint, region, accessKey: accessKeyId, secretKey: secretAccessKey } = access;
    this.root = `s3://${name}/`;
    this.#url = `${endpoint}/${name}`;
    this.#access = access;
    this.#options = { isUnattended: false, clock: realClock, onWait: notify, ...options };
    this.#fetch = createS3Fetch(access, this.#options.onWait, (timeMs) => (this.#serverMs = timeMs));
    this.client = new S3mini({
      accessKeyId,
      secretAccessKey,
      region,
      endpoint: this.#url,
      requestAbortTimeout: requestMs,
      fetch: this.#fetch,
    });
  }

  get endpoint(): string {
    return this.#access.endpoint;
  }

  /** The time of the latest answer by the clock of the server, in whole seconds. */
  get serverMs(): number | undefined {
    return this.#serverMs;
  }

  /** Sends a request that the S3 client lacks, and returns the XML of its answer. The names in `query` are sorted. */
  async send(method: "GET" | "PUT", key: string, query: Readonly<Record<string, string>>, body = ""): Promise<string> {
    const pairs = Object.entries(query).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    const url = new URL(`${this.#url}/${key}?${pairs.join("&")}`);
    const headers = {
      host: url.host,
      "x-amz-content-sha256": createHash("sha256").update(body).digest("hex"),
      ...(body !== "" && { "content-md5": createHash("md5").update(body).digest("base64") }),
    };
    const request = { method, headers, ...(body !== "" && { body }), signal: AbortSignal.timeout(requestMs) };
    const answer = await this.#fetch(url, signedAt(Date.now(), url, request, this.#access) as RequestInit);
    const text = await answer.text();
    if (!answer.ok) throw new S3ServiceError("an error", answer.status, undefined, text);
    return text;
  }

  keyOf(path: string): string {
    return path.slice(this.root.length);
  }

  /** Repeats a request after a failure of the network or of the server, with growing pauses. */
  async ask<T>(verb: string, path: string, request: (key: string) => Promise<T>): Promise<T> {
    const { clock, isUnattended, onWait } = this.#options;
    const startMs = clock.now();
    for (let pauseMs = retryPause.firstMs; ; pauseMs = nextBackoffMs(retryPause, pauseMs)) {
      try {
        const answer = await request(this.keyOf(path));
        this.#hasContact = true;
        return answer;
      } catch (thrown) {
        const { error, isAnswer } = s3FailureOf(thrown, `cannot ${verb} ${path} at ${this.endpoint}`);
        this.#hasContact ||= isAnswer && isUnattended;
        const endMs = startMs + (this.#hasContact ? outageMs : firstContactMs);
        if (error.code !== "UNREACHABLE" || clock.now() + pauseMs > endMs) throw error;
        if (clock.now() - startMs > firstContactMs) onWait(`waiting: ${error.message}`);
        await clock.sleep(pauseMs);
      }
    }
  }
}

/**
 * Returns a `fetch` that follows no redirection, and reads each answer to its end. If the server refuses a request and
 * has another time than this machine, all further requests use its time, so that a wrong clock prevents no restore.
 */
function createS3Fetch(access: S3Access, warn: (line: string) => void, onDate: (timeMs: number) => void): typeof fetch {
  const client = new OutboundClient();
  let serverAheadMs = 0;
  const send = async (url: URL, request: OutboundRequest, mayRepeat = true): Promise<Response> => {
    const aheadMs = serverAheadMs;
    const answer = await client.fetch(
      url,
      aheadMs === 0 ? request : signedAt(Date.now() + aheadMs, url, request, access),
    );
    const dateMs = Date.parse(answer.headers.get("date") ?? "");
    if (!Number.isNaN(dateMs)) onDate(dateMs);
    const seenMs = dateMs - Date.now();
    const isRefused = mayRepeat && [400, 403].includes(answer.status) && !Number.isNaN(seenMs);
    if (!isRefused || clockProblem(access.endpoint, seenMs - aheadMs) === null) return answer;
    await answer.arrayBuffer();
    if (serverAheadMs === 0) warn(`warning: ${clockProblem(access.endpoint, seenMs)}; correct the clock that is wrong`);
    serverAheadMs = seenMs;
    return send(url, request, false);
  };
  return async (url, options) => {
    // The S3 client gives only these options, and its headers as an object.
    const request = options as OutboundRequest;
    const { method, headers = {} } = request;
    const answer = await send(new URL(String(url)), request);
    const isXml = answer.status === 200 && method !== "HEAD" && !("range" in headers);
    return isXml ? new Response(checkedXml(await answer.text(), method) || null, answer) : answer;
  };
}

/** S3 sends the status of a long request before its outcome is known, so the body may be an error, or be missing. */
function checkedXml(text: string, method: string): string {
  if (/^\s*(?:<\?xml[^>]*>\s*)?<Error[\s>]/.test(text)) throw new S3ServiceError("an error", 200, undefined, text);
  if (["GET", "POST"].includes(method) && !/(?:<\/\w+|\/)>\s*$/.test(text)) throw new Error("the answer is incomplete");
  // rclone gives its answer to a new upload another name than the client expects.
  return text.replaceAll(/(?<=<\/?InitiateMultipartUpload)\b/g, "Result");
}
