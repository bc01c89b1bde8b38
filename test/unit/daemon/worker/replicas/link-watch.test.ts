/** When the link to a replica is cut. Time is simulated, and so is QEMU. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import { hangMs } from "../../../../../src/base/time-limits.ts";
import { watchLink } from "../../../../../src/daemon/worker/replicas/link-watch.ts";
import type { VmLink } from "../../../../../src/drivers/driver.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const never = (): Promise<never> => new Promise(() => undefined);

/** Returns a function that lets time pass, and returns why the link was cut, or null. */
function watch(differences: Partial<VmLink>, check: () => Promise<unknown> = async () => undefined) {
  const idle = { progress: async () => 0, probe: async () => {}, ping: async () => {}, cut: async () => {} };
  let reason: string | null = null;
  const link = { ...idle, ...differences } as VmLink;
  void watchLink(link, check, new AbortController().signal).then((why) => (reason = why));
  return async (ms: number) => (await vi.advanceTimersByTimeAsync(ms), reason);
}

test("a copy that hangs is cut off after 5 s", async () => {
  const after = watch({ progress: never });
  expect([await after(5_500), await after(1_000)]).toEqual([null, "it has not answered for 5 s"]);
});

test("a successor that may have silenced the replica is cut off first, and the replica gets 3 s more", async () => {
  const successor = { isConnected: true, cut: async () => void (successor.isConnected = false) };
  const after = watch({ progress: never, successor: successor as VmLink["successor"] });
  expect([await after(5_500), successor.isConnected]).toEqual([null, true]);
  expect([await after(3_000), successor.isConnected]).toEqual([null, false]);
  expect(await after(1_000)).toBe("it has not answered for 5 s");
});

test("a copy is not blamed while QEMU itself does not run", async () => {
  expect(await watch({ progress: never, ping: never })(2 * hangMs)).toBeNull();
});

test("a copy that has failed is cut off although QEMU answers nothing", async () => {
  const check = () => Promise.reject(new UserError("NOT_FOUND", "its qemu-nbd has ended"));
  expect(await watch({ progress: never, ping: never, cut: never }, check)(1_500)).toBe("its qemu-nbd has ended");
});

test("the copy of an idle guest may need 4 s to confirm that its disk works", async () => {
  expect(await watch({}, () => new Promise((done) => setTimeout(done, 4_100)))(hangMs)).toBeNull();
});

test("a resync for which no guest waits may be very slow, but must advance", async () => {
  let progress = 0;
  const after = watch({ sendsInBackground: true, progress: async () => progress, probe: never }, never);
  for (; progress < 5; progress++) expect(await after(hangMs - 5_000)).toBeNull();
  expect(await after(hangMs + 5_000)).toBe("it has taken nothing for 120 s");
});
