/** Finds out that the link to a second copy has failed or hangs, and cuts it, so that QEMU does not wait for it. */

import { UserError, withAdvice } from "../../base/errors.ts";
import { hangMs } from "../../base/hang-limit.ts";
import type { VmLink } from "../../vm/driver.ts";

const tickMs = 1_000;
/** Ticks are counted instead of time, so that a daemon that was paused does not blame the copy. */
const mostSilentTicks = 5;
/** With these errors the other worker says that the copy is gone. After others it may only be its daemon that is. */
const finalCodes: ReadonlySet<string> = new Set(["NOT_FOUND", "DISK_FULL", "DISK_FAILED"]);

/**
 * Returns why the link was cut, or null if `over` came first. With `cancel`, it goes on cutting until `over`, because
 * the connection may not exist yet. The link works if it has completed writes. Without writes, it must answer a read,
 * and the other worker must confirm with `check` that its disk works. Time in which QEMU itself does not run is not
 * held against the copy. While no guest waits for the copy, it may be very slow.
 */
export function watchLink(
  link: VmLink,
  check: () => Promise<unknown>,
  over: AbortSignal,
  cancel?: AbortSignal,
): Promise<string | null> {
  return new Promise((resolve) => {
    let reason: string | null = null;
    let silentTicks = 0;
    let idleTicks = 0;
    let progress = -1;
    let hasQemuRun = true;
    let pinging: Promise<unknown> | null = null;
    let looking: Promise<void> | null = null;
    let checking: Promise<boolean> | null = null;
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
    const refused = (error: unknown): boolean => {
      if (error instanceof UserError && finalCodes.has(error.code)) fail(withAdvice(error));
      return false;
    };
    const look = async (): Promise<void> => {
      const confirmed = (checking ??= check()
        .then(() => true, refused)
        .finally(() => (checking = null)));
      const before = progress;
      progress = await link.progress();
      if (progress !== before) idleTicks = 0;
      // A read would stop QEMU until the requests before it have been sent.
      if (progress !== before || link.sendsInBackground) return void (silentTicks = 0);
      await link.probe();
      void confirmed.then((works) => works && (silentTicks = 0));
    };
    const timer = setInterval(() => {
      if (reason !== null || cancel?.aborted === true) return fail("it is not needed");
      if (hasQemuRun) {
        silentTicks += 1;
        idleTicks = link.sendsInBackground ? idleTicks + 1 : 0;
      }
      if (silentTicks > mostSilentTicks) return fail(`it has not answered for ${mostSilentTicks} s`);
      if (idleTicks > hangMs / tickMs) return fail(`it has taken nothing for ${hangMs / 1_000} s`);
      hasQemuRun = false;
      pinging ??= link
        .ping()
        .then(() => (hasQemuRun = true))
        .catch(() => undefined) // the next tick does not count
        .finally(() => (pinging = null));
      looking ??= look()
        .catch(() => undefined) // this tick stays silent
        .finally(() => (looking = null));
    }, tickMs).unref();
    link.onFailure = () => fail("a write to it has failed");
    over.addEventListener("abort", end, { once: true });
    if (link.hasFailed) link.onFailure();
    if (over.aborted) end();
  });
}
