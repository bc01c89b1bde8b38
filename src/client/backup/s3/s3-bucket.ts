/** Sends requests to one bucket of S3, and repeats them after failures. Only the given endpoint is ever asked. */

import type { S3Client } from "@aws-sdk/client-s3";
import { nextBackoffMs } from "../../../base/backoff.ts";
import { clockProblem } from "../../logins/clock-difference.ts";
import { realClock } from "../../session/clock.ts";
import type { S3Access } from "../../../core/state-machine/model/disks/schedule-record.ts";
import type { StoreOptions } from "../file-store.ts";
import { notify } from "../program-output.ts";
import { createS3Client } from "./s3-client.ts";
import { s3FailureOf, S3Refusal } from "./s3-failure.ts";

const retryPause = { firstMs: 200, lastMs: 30_000 };
/** How long a request is repeated. A wrong endpoint must be noticed at once, so the first contact gets less time. */
const outageMs = 600_000;
const firstContactMs = 3_000;

/** How the requests of S3 name an object. */
export interface ObjectName {
  readonly Bucket: string;
  readonly Key: string;
}

export class S3Bucket {
  readonly client: S3Client;
  /** `s3://BUCKET/` */
  readonly root: string;
  readonly endpoint: string;
  readonly #name: string;
  readonly #options: Required<Omit<StoreOptions, "beforeChange" | "readsVersions" | "isLocking">>;
  #hasContact = false;
  #serverMs: number | undefined;

  /** `url` is any path in the bucket. */
  constructor(url: string, access: S3Access, options: StoreOptions = {}) {
    this.#name = url.split("/")[2] ?? "";
    this.root = `s3://${this.#name}/`;
    this.endpoint = access.endpoint;
    this.#options = { isUnattended: false, clock: realClock, onWait: notify, ...options };
    this.client = createS3Client(access, (timeMs) => (this.#serverMs = timeMs));
  }

  /** The time of the latest answer by the clock of the server, in whole seconds. */
  get serverMs(): number | undefined {
    return this.#serverMs;
  }

  objectAt(path: string): ObjectName {
    return { Bucket: this.#name, Key: path.slice(this.root.length) };
  }

  /**
   * Sends a request without waiting for the server. If that refuses it and has another time than this machine, all
   * further requests use its time, so that a wrong clock prevents no restore.
   */
  async askOnce<T>(path: string, request: (object: ObjectName) => Promise<T>): Promise<T> {
    const { config } = this.client;
    const aheadMs = config.systemClockOffset;
    try {
      return await request(this.objectAt(path));
    } catch (error) {
      if (!(error instanceof S3Refusal) || ![400, 403].includes(error.status)) throw error;
      const seenMs = error.dateMs - Date.now();
      if (Number.isNaN(seenMs) || clockProblem(this.endpoint, seenMs - aheadMs) === null) throw error;
      if (config.systemClockOffset === 0)
        this.#options.onWait(`warning: ${clockProblem(this.endpoint, seenMs)}; correct the clock that is wrong`);
      config.systemClockOffset = seenMs;
      return await request(this.objectAt(path));
    }
  }

  /** Repeats a request after a failure of the network or of the server, with growing pauses. */
  async ask<T>(verb: string, path: string, request: (object: ObjectName) => Promise<T>): Promise<T> {
    const { clock, isUnattended, onWait } = this.#options;
    const startMs = clock.now();
    for (let pauseMs = retryPause.firstMs; ; pauseMs = nextBackoffMs(retryPause, pauseMs)) {
      try {
        const answer = await this.askOnce(path, request);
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
