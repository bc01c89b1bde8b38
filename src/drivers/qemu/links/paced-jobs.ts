/**
 * Paces the block jobs with which QEMU fills a replica (`qemu-link.ts`). Only the jobs are slowed down. The writes of
 * the guest use the same connection, and never wait for the limit.
 */

import { setTimeout as delay } from "node:timers/promises";

import { fallBack, sleep } from "../../../base/os/expected-errors.ts";
import type { FillPace, JobSlot } from "../../disks/copies/fill-pace.ts";
import { bitmapBytes } from "./changed-blocks.ts";
import { type QmpArguments, QmpError } from "../qmp-commands.ts";

const adjustEveryMs = 100;
/** QEMU copies no more in one request. */
const mostChunkBytes = 1024 * 1024;
const chunksPerWindow = 4;

type JobKind = "mirror" | "backup";
/** Runs a job with these further arguments, until it has ended. */
type RunJob = (paced: QmpArguments) => Promise<void>;
type RunCommand = (command: string, args: QmpArguments) => Promise<unknown>;

export class PacedJobs {
  readonly #id: string;
  readonly #run: RunCommand;
  readonly #pace: FillPace | undefined;
  #formerRoundBytes = Infinity;
  #isLimited = true;

  /** `id` is that of all jobs. */
  constructor(id: string, run: RunCommand, pace: FillPace | undefined) {
    this.#id = id;
    this.#run = run;
    this.#pace = pace;
  }

  /** Sends the whole volume. */
  mirror(job: RunJob): Promise<void> {
    return this.#paced("mirror", job);
  }

  /**
   * Sends `bytes` of changes. If the guest writes too fast for the limit, the rounds do not shrink, and the guest would
   * be stopped long for the last one. So its writes are then sent without the limit.
   */
  round(bytes: number, job: RunJob): Promise<void> {
    this.#isLimited &&= bytes <= this.#formerRoundBytes / 2;
    this.#formerRoundBytes = bytes;
    return this.#paced("backup", job);
  }

  /** Sends the last changes. The guest is paused, so this job skips the queue and the bandwidth limit. */
  async lastRound(job: RunJob): Promise<void> {
    await job(windowArguments("backup", (await this.#pace?.lastWindowBytes()) ?? null));
  }

  async #paced(kind: JobKind, job: RunJob): Promise<void> {
    if (this.#pace === undefined) return job({});
    const slot = await this.#pace.begin({ isLimited: this.#isLimited });
    const over = new AbortController();
    let adjusting = Promise.resolve();
    try {
      let bytesPerSecond = slot.bytesPerSecond();
      for (; bytesPerSecond === 0; bytesPerSecond = slot.bytesPerSecond()) await delay(adjustEveryMs);
      adjusting = this.#adjust(slot, bytesPerSecond, over.signal);
      await job({ ...windowArguments(kind, slot.windowBytes), speed: speedOf(bytesPerSecond) });
    } finally {
      over.abort();
      slot.end();
      await adjusting;
    }
  }

  /**
   * Keeps the job at its allowed speed. Retries commands, which QEMU refuses before the job starts or after it ends.
   */
  async #adjust(slot: JobSlot, first: number, over: AbortSignal): Promise<void> {
    let bytesPerSecond = first;
    let isPaused = false;
    while (await sleep(adjustEveryMs, { signal: over })) {
      const wanted = slot.bytesPerSecond();
      if (wanted !== 0 && wanted !== bytesPerSecond) {
        if (await this.#try("block-job-set-speed", { device: this.#id, speed: speedOf(wanted) }))
          bytesPerSecond = wanted;
      }
      if (wanted === 0 && !isPaused) {
        isPaused = true; // also without an answer: QEMU may have carried it out
        await this.#try("job-pause", { id: this.#id });
      } else if (wanted !== 0 && isPaused) {
        isPaused = !(await this.#try("job-resume", { id: this.#id }));
      }
    }
  }

  #try(command: string, args: QmpArguments): Promise<boolean> {
    return this.#run(command, args).then(() => true, fallBack(false, QmpError));
  }
}

/** For QEMU, 0 means no limit. */
function speedOf(bytesPerSecond: number): number {
  return bytesPerSecond === Infinity ? 0 : Math.ceil(bytesPerSecond);
}

/** The speed of a job is only an average. These arguments bound what it sends at once. */
function windowArguments(kind: JobKind, bytes: number | null): QmpArguments {
  if (bytes === null) return {};
  if (kind === "mirror") return { "buf-size": bytes };
  const chunkBytes = Math.min(mostChunkBytes, Math.max(bitmapBytes, bytes / chunksPerWindow));
  return { "x-perf": { "max-chunk": chunkBytes, "max-workers": Math.ceil(bytes / chunkBytes) } };
}
