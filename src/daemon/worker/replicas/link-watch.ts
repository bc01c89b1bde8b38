/** Finds out that the link to a replica has failed or hangs, and cuts it, so that QEMU does not wait for it. */

import { UserError, withAdvice } from "../../../base/errors.ts";
import { hangMs } from "../../../base/time-limits.ts";
import { ignore, succeeds } from "../../../base/os/expected-errors.ts";
import type { VmLink } from "../../../drivers/driver.ts";

const tickMs = 1_000;
/** Ticks are counted instead of time, so that a daemon that was paused does not blame the copy. */
const mostSilentTicks = 5;
/** Errors by which the other worker reports the replica as lost. Other errors may only mean that its daemon is down. */
const finalCodes: ReadonlySet<string> = new Set(["NOT_FOUND", "DISK_FULL", "DISK_FAILED"]);

/** The ticks that a replica has to answer after its successor was cut. */
const sparedTicks = 3;

/** The link to a replica, or to its successor. */
export type WatchedLink = Pick<
  VmLink,
  "hasFailed" | "onFailure" | "sendsInBackground" | "progress" | "probe" | "ping" | "cut"
> &
  Partial<Pick<VmLink, "successor">>;

/** Runs `work`, and cuts the link if the copy hangs meanwhile, or if `cancel` aborts. */
export async function whileWatched<T>(
  link: WatchedLink,
  check: () => Promise<unknown>,
  cancel: AbortSignal,
  work: () => Promise<T>,
): Promise<T> {
  const over = new AbortController();
  const verdict = watchLink(link, check, over.signal, cancel);
  let result: T;
  try {
    result = await work();
  } catch (error) {
    over.abort();
    const reason = await verdict;
    throw reason === null ? error : new UserError("DRIVER_FAILED", reason);
  }
  over.abort();
  const reason = await verdict;
  if (reason !== null) throw new UserError("DRIVER_FAILED", reason);
  return result;
}

/**
 * Returns why the link was cut, or null if `over` came first. With `cancel`, it goes on cutting until `over`, because
 * the connection may not exist yet. `check` asks the other worker whether its disk works.
 */
export function watchLink(
  link: WatchedLink,
  check: () => Promise<unknown>,
  over: AbortSignal,
  cancel?: AbortSignal,
): Promise<string | null> {
  return new Promise((resolve) => {
    let reason: string | null = null;
    const end = (): void => {
      clearInterval(timer);
      link.onFailure = () => undefined;
      resolve(reason);
    };
    const fail = (why: string): void => {
      if (over.aborted) return;
      reason ??= why;
      void link.cut();
      if (cancel === undefined) end();
    };
    const silence = new LinkSilence(link, () =>
      check().then(
        () => true,
        (error: unknown) => {
          if (error instanceof UserError && finalCodes.has(error.code)) fail(withAdvice(error));
          return false;
        },
      ),
    );
    const timer = setInterval(() => {
      const why = reason !== null || cancel?.aborted === true ? "it is not needed" : silence.tick();
      if (why !== null) fail(why);
    }, tickMs).unref();
    link.onFailure = () => fail("a write to it has failed");
    over.addEventListener("abort", end, { once: true });
    if (link.hasFailed) link.onFailure();
    if (over.aborted) end();
  });
}

/**
 * Counts the ticks in which a link shows no sign of life. Completed writes are such a sign. Without writes, the link
 * must answer a read, and `check` must return true. A background resync, for which no guest waits, may be very slow.
 */
class LinkSilence {
  readonly #link: WatchedLink;
  readonly #check: () => Promise<boolean>;
  #silentTicks = 0;
  /** Ticks without progress, while no guest waits. */
  #idleTicks = 0;
  #progress = -1;
  /** Time in which QEMU itself does not run is not held against the copy. */
  #hasQemuRun = true;
  #isPinging = false;
  #isLooking = false;
  #checking: Promise<boolean> | null = null;

  constructor(link: WatchedLink, check: () => Promise<boolean>) {
    this.#link = link;
    this.#check = check;
  }

  /** Returns why the copy counts as hung, or null. */
  tick(): string | null {
    if (this.#hasQemuRun) {
      this.#silentTicks += 1;
      this.#idleTicks = this.#link.sendsInBackground ? this.#idleTicks + 1 : 0;
    }
    const { successor } = this.#link;
    // A pause of the guest waits for all nodes, so a successor that hangs silences the replica, too.
    if (this.#silentTicks > mostSilentTicks && successor?.isConnected === true) {
      void successor.cut();
      this.#silentTicks -= sparedTicks;
    }
    if (this.#silentTicks > mostSilentTicks) return `it has not answered for ${mostSilentTicks} s`;
    if (this.#idleTicks > hangMs / tickMs) return `it has taken nothing for ${hangMs / 1_000} s`;
    this.#hasQemuRun = false;
    if (!this.#isPinging) void this.#ping();
    if (!this.#isLooking) {
      this.#isLooking = true;
      void this.#look()
        .catch(ignore("UserError")) // this tick stays silent
        .finally(() => (this.#isLooking = false));
    }
    return null;
  }

  async #ping(): Promise<void> {
    this.#isPinging = true;
    this.#hasQemuRun = await succeeds(this.#link.ping(), "UserError");
    this.#isPinging = false;
  }

  async #look(): Promise<void> {
    const confirmed = (this.#checking ??= this.#check().finally(() => (this.#checking = null)));
    const before = this.#progress;
    this.#progress = await this.#link.progress();
    if (this.#progress !== before) this.#idleTicks = 0;
    // Skip the probe in these cases: its read would block QEMU until all earlier requests have been sent.
    if (this.#progress !== before || this.#link.sendsInBackground) return void (this.#silentTicks = 0);
    await this.#link.probe();
    void confirmed.then((works) => works && (this.#silentTicks = 0));
  }
}
