/** The block jobs with which QEMU sends data to one NBD node. They have the same id, so only one runs at a time. */

import { setTimeout as delay } from "node:timers/promises";

import { nextBackoffMs } from "../../../base/backoff.ts";
import type { OnProgress } from "../../driver.ts";
import type { Job } from "../disks/disk-mirror.ts";
import type { QmpArguments } from "../qmp-commands.ts";
import { failure, type LinkNodes } from "./link-nodes.ts";

const jobPoll = { firstMs: 2, lastMs: 200, factor: 1.3 };

/** The last round, which pauses the guest, begins when only `bytes` are left, or after `after` rounds. */
export const lastRound = { bytes: 1024 * 1024, after: 8 };

export class FillJob {
  readonly id: string;
  readonly #nodes: LinkNodes;
  readonly #target: string;

  constructor(nodes: LinkNodes, id: string, target: string) {
    this.#nodes = nodes;
    this.id = id;
    this.#target = target;
  }

  /** Runs a job until it has ended. */
  async send(command: string, what: QmpArguments, onProgress?: OnProgress): Promise<void> {
    await this.#nodes.run(command, { "job-id": this.id, target: this.#target, "auto-dismiss": false, ...what });
    const ended = await this.#end(onProgress);
    if (ended === undefined) throw failure("the job that fills the second copy is gone");
    if (ended.error !== undefined) throw failure(ended.error);
  }

  /** Resolves when there is no job any more. */
  async cancel(): Promise<void> {
    await this.#nodes.attempt("job-cancel", { id: this.id });
    await this.#end();
  }

  /** Returns a number that changes when the target has accepted writes. */
  async progress(): Promise<number> {
    // A job counts no progress while it zeroes the copy.
    return ((await this.#find())?.["current-progress"] ?? 0) + (await this.#nodes.highestWriteTo(this.#target));
  }

  /** Waits until the job, if there is one, has ended, and returns it. `cancel` may have dismissed it meanwhile. */
  async #end(onProgress?: OnProgress): Promise<Job | undefined> {
    for (let pauseMs = jobPoll.firstMs; ; await delay(pauseMs), pauseMs = nextBackoffMs(jobPoll, pauseMs)) {
      const found = await this.#find();
      if (found === undefined) return undefined;
      onProgress?.({ bytes: found["current-progress"], total: found["total-progress"] });
      // This completes a mirror job that has sent everything.
      if (found.status === "ready") await this.#nodes.attempt("block-job-cancel", { device: this.id });
      if (found.status !== "concluded") continue;
      // It is refused if another caller has dismissed the job.
      await this.#nodes.attempt("job-dismiss", { id: this.id });
      return found;
    }
  }

  async #find(): Promise<Job | undefined> {
    return ((await this.#nodes.run("query-jobs")) as readonly Job[]).find(({ id }) => id === this.id);
  }
}
