/** Decides from samples of a guest's queues whether its disk requests hang. */

export interface QueueCount {
  readonly inFlight: number;
  /** Changes with each request that ends. */
  readonly completed: number;
}

/** `silent`: the process has not answered since the last sample. */
export type QueueSample = ReadonlyMap<string, QueueCount> | "silent";

/** Time is counted in samples, so a daemon that was suspended takes no guest for stalled. */
export const sampleEveryMs = 10_000;
const stalledSamples = 60_000 / sampleEveryMs;
/** A queue that has completed requests in so many successive samples is busy, not stalled. */
const busySamples = 3;

/** Requests that were in flight through a whole interval in which their queue completed none. */
interface Suspicion {
  readonly requests: number;
  /** `since` is the number of the sample before the first such interval; `last`, of the sample after the last one. */
  readonly since: number;
  readonly last: number;
}

interface Queue extends QueueCount {
  readonly suspicion: Suspicion | null;
}

export class DiskStall {
  #sample = 0;
  #queues: ReadonlyMap<string, Queue> = new Map();
  #silentSamples = 0;

  /** What hangs, for people; null unless that has lasted a minute. */
  get reason(): string | null {
    const waits = [...this.#queues.values()].flatMap(({ suspicion }) => suspicion ?? []);
    if (waits.some(({ since, last }) => last - since >= stalledSamples))
      return "its disk requests have hung for over a minute";
    return this.#silentSamples >= stalledSamples
      ? "its QEMU has not answered for over a minute, as it does when a disk request hangs"
      : null;
  }

  /** Must be called every `sampleEveryMs`. */
  note(sample: QueueSample): void {
    this.#sample += 1;
    this.#silentSamples = sample === "silent" ? this.#silentSamples + 1 : 0;
    // When a guest aborts a request, QEMU blocks until it ends. So an unresponsive QEMU counts as still stalled.
    const counts = sample === "silent" ? this.#queues : sample;
    this.#queues = new Map([...counts].map(([name, count]) => [name, this.#next(this.#queues.get(name), count)]));
  }

  /** Other requests may pass those that hang, as when one OSD of many is unreachable. */
  #next(before: Queue | undefined, { inFlight, completed }: QueueCount): Queue {
    const now = this.#sample;
    const former = before?.suspicion ?? null;
    const kept = former !== null && inFlight >= former.requests && now - former.last <= busySamples ? former : null;
    const isStalled = before !== undefined && before.inFlight > 0 && inFlight > 0 && completed === before.completed;
    if (!isStalled) return { inFlight, completed, suspicion: kept };
    const { requests, since } = kept ?? { requests: before.inFlight, since: now - 1 };
    return { inFlight, completed, suspicion: { requests, since, last: now } };
  }
}
