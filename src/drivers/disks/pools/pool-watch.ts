/**
 * Knows whether one pool can be used. A call to a disk that hangs keeps a thread of Node.js, and the log and the leases
 * need these threads, too. So a pool has one check at a time, a few short calls, and none at all while it is stalled.
 */

import { UserError } from "../../../base/errors.ts";
import { logUnexpected } from "../../../base/os/expected-errors.ts";
import { within } from "../../../base/time-limits.ts";
import type { PoolLane } from "../../driver.ts";
import { type PoolProblem, type PoolSpace, probePool } from "./pool-directory.ts";
import { fileThreads } from "../../../base/os/file-threads.ts";

/** A pool is stalled if a small durable write takes longer. */
const defaultStallMs = 10_000;
const mostCalls = Math.ceil(fileThreads() / 8);
const unchecked: PoolProblem = { kind: "away", text: "has not answered yet" };

export interface PoolWatchOptions {
  readonly name: string;
  readonly directory: string;
  /** Removes what an earlier daemon has left. It runs once, before the pool is first available. */
  readonly recover: (directory: string) => Promise<void>;
  readonly stallMs?: number | undefined;
}

/** The running calls of `bounded`, and the queued ones. */
interface Lane {
  readonly calls: Set<Promise<unknown>>;
  readonly queued: (() => void)[];
}

export class PoolWatch {
  readonly #options: PoolWatchOptions;
  #problem: PoolProblem | null = unchecked;
  #space: PoolSpace | null = null;
  #isStalled = false;
  #isRecovered = false;
  #check: Promise<void> = Promise.resolve();
  #nextCheck: Promise<void> | null = null;
  readonly #lanes: Readonly<Record<PoolLane, Lane>> = {
    files: { calls: new Set(), queued: [] },
    stamps: { calls: new Set(), queued: [] },
  };
  readonly #onStall = new Set<() => void>();

  constructor(options: PoolWatchOptions) {
    this.#options = options;
  }

  /** Why the pool cannot be used, or null. The text follows its name. */
  get problem(): string | null {
    return this.#problem?.text ?? null;
  }

  /** Whether its file system gives errors. Unlike a missing mount or a stall, that seldom ends without a repair. */
  get hasFailed(): boolean {
    return this.#problem !== null && this.#problem.kind !== "away";
  }

  get isStalled(): boolean {
    return this.#isStalled;
  }

  /** Whether the first check has ended or stalled. */
  get isChecked(): boolean {
    return this.#problem !== unchecked;
  }

  /** The pool's space, as of the last successful check. */
  get space(): PoolSpace | null {
    return this.#space;
  }

  /** A read-only pool can still be read, so that backups and moves can save its data. */
  require(use: "read" | "write"): void {
    if (this.#problem === null || (use === "read" && this.#problem.kind === "read-only")) return;
    throw this.#error();
  }

  /** Resolves when a check has ended that began after this call, or the pool is stalled. */
  check(): Promise<void> {
    this.#nextCheck ??= this.#check.then(() => {
      this.#nextCheck = null;
      return (this.#check = this.#checkNow());
    });
    return this.#nextCheck;
  }

  /** Queues a short `work`. Throws if the pool stalls; the pool then counts as stalled until `work` has ended. */
  bounded<T>(work: () => Promise<T>, lane: PoolLane = "files"): Promise<T> {
    const { calls, queued } = this.#lanes[lane];
    return new Promise((resolve, reject) => {
      const giveUp = (): void => reject(this.#error());
      const begin = (): void => {
        const call = Promise.resolve().then(work);
        calls.add(call);
        void call.then(resolve, reject).then(() => {
          this.#onStall.delete(giveUp);
          calls.delete(call);
          queued.shift()?.();
        });
      };
      this.#onStall.add(giveUp);
      // During a stall, start at once: `require` fails the work before it touches the pool.
      if (this.#isStalled || calls.size < mostCalls) begin();
      else queued.push(begin);
    });
  }

  async #checkNow(): Promise<void> {
    if (this.#isStalled) return;
    const { stallMs = defaultStallMs } = this.#options;
    const probing = this.#probe();
    const found = await within(stallMs, probing, null);
    if (found === null) return this.#stall(probing, stallMs);
    this.#problem = "kind" in found ? found : null;
    if (!("kind" in found)) this.#space = found;
  }

  async #probe(): ReturnType<typeof probePool> {
    const { name, directory, recover } = this.#options;
    const found = await probePool(directory, name);
    if ("kind" in found || this.#isRecovered) return found;
    this.#isRecovered = true;
    await recover(directory).catch(logUnexpected); // the next daemon tries again
    return found;
  }

  #stall(probing: Promise<unknown>, stallMs: number): void {
    this.#isStalled = true;
    const text = `hangs: a write to ${this.#options.directory} has not returned for ${stallMs / 1_000} s`;
    this.#problem = { kind: "away", text };
    for (const giveUp of this.#onStall) giveUp();
    this.#onStall.clear();
    const lanes = Object.values(this.#lanes);
    for (const begin of lanes.flatMap(({ queued }) => queued.splice(0))) begin();
    void Promise.allSettled([probing, ...lanes.flatMap(({ calls }) => [...calls])]).then(() => {
      this.#isStalled = false;
      return this.check();
    });
  }

  #error(): UserError {
    const repair = this.hasFailed
      ? "Look for the cause in the kernel log, and repair its file system"
      : "Mount it, or check its disk in the kernel log";
    return new UserError("POOL_UNAVAILABLE", `the pool ${this.#options.name} ${this.problem}`, {
      next: `${repair}. Its VMs continue when it is back. See \`blixard pool list\`.`,
    });
  }
}
