/** Samples the disk queues of one QEMU, with one question at a time. */

import { fallBack } from "../../../base/os/expected-errors.ts";
import { DiskStall, type QueueSample, sampleEveryMs } from "../../guests/disk-stall.ts";
import type { QueueReader } from "./disk-queues.ts";
import { isQmpError, QmpError } from "../qmp-commands.ts";

export class StallWatch {
  readonly #stall = new DiskStall();
  readonly #read: QueueReader;
  readonly #timer: NodeJS.Timeout;
  #isAsking = false;

  /** `read` must wait for QEMU without a time limit. */
  constructor(read: QueueReader, everyMs = sampleEveryMs) {
    this.#read = read;
    this.#timer = setInterval(() => void this.#sample(), everyMs).unref();
  }

  /** See `VmHandle.diskStall`. */
  get reason(): string | null {
    return this.#stall.reason;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  async #sample(): Promise<void> {
    if (this.#isAsking) return this.#stall.note("silent");
    this.#isAsking = true;
    // QEMU before 7.2 refuses these queries. That counts as responsive, with no known queues.
    const sample = await this.#read().catch((error): QueueSample =>
      isQmpError(error, "late") ? "silent" : fallBack(new Map(), QmpError)(error),
    );
    this.#isAsking = false;
    this.#stall.note(sample);
  }
}
