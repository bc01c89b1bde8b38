/**
 * Paces all bulk data that this node sends: within `--transfer-bandwidth`, and without a long queue on the way to each
 * node. *Streams* pass through the daemon, in portions. *Jobs* are resyncs that QEMU sends itself; they get a speed.
 */

import { isLoopback } from "../../../base/loopback-address.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { parseAddress } from "../../../transport/address.ts";
import type { FillPace, JobOrder, JobSlot } from "../../../drivers/disks/copies/fill-pace.ts";
import { type BurstSize, measureBurstSize, unmeasuredBurstSize } from "./burst-size.ts";
import { SendPath, sleep } from "./send-path.ts";
import { SendSchedule } from "./send-schedule.ts";

export interface PacerParts {
  /** The limit in force; `Infinity`: none. */
  readonly bytesPerSecond: () => number;
  readonly addressOf: (node: NodeId) => string | null;
  /** Resolves when the node has answered on the connection of Raft. Must settle in any case. */
  readonly ping: (node: NodeId) => Promise<unknown>;
  /** Runs `work` with a function that sends so many meaningless bytes, and resolves when they have arrived. */
  readonly withPadding: <T>(node: NodeId, work: (send: (bytes: number) => Promise<void>) => Promise<T>) => Promise<T>;
  readonly clock: () => number;
}

export interface Flow {
  /** The node that gets the data; null if it is not known. */
  readonly to: NodeId | null;
  /** Whether the data counts against the limit. */
  readonly isLimited: () => boolean;
}

/** The resync jobs to one node. Each uses the whole window, so only one runs at a time. */
interface JobQueue {
  readonly burst: Promise<BurstSize>;
  /** The first one runs. */
  readonly jobs: { readonly isLimited: boolean }[];
  slotEndMs: number;
  /** The resyncs that use `burst`. */
  users: number;
}

const creditMs = 100;
/** How much a stream and a job send at once, in seconds of traffic at the bandwidth limit. */
const portionS = 0.02;
const burstS = 0.25;
/** The buffer of a mirror job by default. */
const mostBurstBytes = 16 * 1024 * 1024;
/** Streams keep their share of the limit for this time after their last portion. */
const streamingMs = 1_000;
const slotMs = 2_000;

export class TransferPacer {
  readonly #parts: PacerParts;
  readonly #budget = new SendSchedule(creditMs);
  readonly #paths = new Map<NodeId, SendPath>();
  readonly #queues = new Map<NodeId, JobQueue>();
  #streamedMs = -Infinity;

  constructor(parts: PacerParts) {
    this.#parts = parts;
  }

  /** Returns a function that divides data into portions, and yields each when it may be sent. */
  stream({ to, isLimited }: Flow): (data: Uint8Array) => AsyncGenerator<Uint8Array> {
    const remote = to !== null && this.#isRemote(to) ? to : null;
    return (data) => this.#portions(data, remote, isLimited);
  }

  async *#portions(data: Uint8Array, to: NodeId | null, isLimited: () => boolean): AsyncGenerator<Uint8Array> {
    for (let rest = data; rest.length > 0;) {
      const allowed = rest.subarray(0, isLimited() ? await this.#spend(rest.length) : rest.length);
      if (to === null) yield allowed;
      else yield* this.#pathTo(to).portions(allowed);
      rest = rest.subarray(allowed.length);
    }
  }

  /** Resolves when the limit allows some of `mostBytes`. Returns how many. */
  async #spend(mostBytes: number): Promise<number> {
    const nowMs = this.#parts.clock();
    this.#streamedMs = nowMs;
    const bytesPerSecond = this.#share();
    if (bytesPerSecond === Infinity) return mostBytes;
    const bytes = Math.min(mostBytes, Math.ceil(bytesPerSecond * portionS));
    const waitMs = this.#budget.reserve(bytes, bytesPerSecond, nowMs);
    this.#streamedMs += waitMs;
    if (waitMs >= 1) await sleep(waitMs);
    return bytes;
  }

  #pathTo(node: NodeId): SendPath {
    const known = this.#paths.get(node);
    if (known?.isIdle === false) return known;
    const path = new SendPath(() => this.#parts.ping(node), this.#parts.clock);
    this.#paths.set(node, path);
    return path;
  }

  /** No link lies between two nodes of one machine. */
  #isRemote(node: NodeId): boolean {
    const address = this.#parts.addressOf(node);
    return address !== null && !isLoopback(parseAddress(address).host);
  }

  /** Each running job gets an equal part of the limit, and all streams together get one. */
  #share(): number {
    const jobs = [...this.#queues.values()].filter(({ jobs: [running] }) => running?.isLimited === true).length;
    const streams = this.#parts.clock() - this.#streamedMs < streamingMs ? 1 : 0;
    return this.#parts.bytesPerSecond() / Math.max(1, jobs + streams);
  }

  /** Runs `work`, which lets QEMU resync a replica on the node `to`. */
  async resync<T>(to: NodeId, work: (pace: FillPace) => Promise<T>): Promise<T> {
    let queue: JobQueue | undefined;
    try {
      return await work({
        begin: (order) => this.#beginJob((queue ??= this.#joinQueue(to)), order),
        lastWindowBytes: async () => (queue === undefined ? null : windowOf(await queue.burst, false)),
      });
    } finally {
      if (queue !== undefined && --queue.users === 0) this.#queues.delete(to);
    }
  }

  #joinQueue(to: NodeId): JobQueue {
    const queue = this.#queues.get(to) ?? { burst: this.#measure(to), jobs: [], slotEndMs: 0, users: 0 };
    this.#queues.set(to, queue);
    queue.users += 1;
    return queue;
  }

  async #measure(to: NodeId): Promise<BurstSize> {
    const { bytesPerSecond, withPadding, clock } = this.#parts;
    const mostBytes = Math.min(mostBurstBytes, bytesPerSecond() * burstS);
    if (!this.#isRemote(to)) return unmeasuredBurstSize(mostBytes);
    return withPadding(to, (send) =>
      measureBurstSize(async (bytes) => {
        const beganMs = clock();
        await send(bytes);
        return clock() - beganMs;
      }, mostBytes),
    );
  }

  async #beginJob(queue: JobQueue, { isLimited }: JobOrder): Promise<JobSlot> {
    const { clock, bytesPerSecond } = this.#parts;
    const burst = await queue.burst;
    const job = { isLimited };
    const { jobs } = queue;
    if (jobs.push(job) === 1) queue.slotEndMs = clock() + slotMs;
    return {
      windowBytes: windowOf(burst, isLimited && bytesPerSecond() < Infinity),
      bytesPerSecond: () => {
        if (clock() >= queue.slotEndMs) {
          jobs.push(...jobs.splice(0, 1));
          queue.slotEndMs = clock() + slotMs;
        }
        return jobs[0] !== job ? 0 : isLimited ? this.#share() : Infinity;
      },
      end: () => {
        if (jobs[0] === job) queue.slotEndMs = clock() + slotMs;
        jobs.splice(jobs.indexOf(job), 1);
      },
    };
  }
}

/** Returns null if neither the link nor the limit needs a window. */
function windowOf({ bytes, fillsLink }: BurstSize, isLimited: boolean): number | null {
  return fillsLink || isLimited ? bytes : null;
}
