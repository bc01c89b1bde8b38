/** When the trouble of a paused guest counts as lasting. Time is simulated, and so is the room of the disk. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { DiskErrors } from "../../../../../src/drivers/qemu/disks/disk-errors.ts";
import { GuestPause } from "../../../../../src/drivers/qemu/guest-pause.ts";
import { Qmp } from "../../../../../src/drivers/qemu/qmp-commands.ts";

const disk = vi.hoisted(() => ({ freeBytes: 0 }));
vi.mock("node:fs/promises", () => ({ statfs: async () => ({ bavail: disk.freeBytes, bsize: 1 }) }));
vi.mock("node:timers/promises", () => ({ setTimeout: (ms: number) => new Promise((done) => setTimeout(done, ms)) }));

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A guest that QEMU has just paused. It runs again at the first retry after `works` is set. */
function paused(isFull: boolean, freeBytes: number) {
  disk.freeBytes = freeBytes;
  const guest = { works: false, status: "io-error" };
  const qmp = new Qmp(async (command) => {
    if (command === "cont" && guest.works) guest.status = "running";
    return { kind: "ok", value: { status: guest.status } };
  });
  const dir = { path: "/nonexistent" };
  const pause = new GuestPause(dir);
  const errors = new DiskErrors(dir, qmp, pause);
  errors.check(isFull);
  const faultAfter = async (ms: number) => (await vi.advanceTimersByTimeAsync(ms), errors.fault);
  return { guest, errors, pause, faultAfter };
}

test("an error lasts when the retry has failed, and until one succeeds", async () => {
  const { guest, faultAfter } = paused(false, 2 ** 30);
  expect([await faultAfter(9_000), await faultAfter(2_000)]).toEqual([null, "failed"]);
  guest.works = true;
  expect(await faultAfter(10_000)).toBeNull();
});

test("an error long after another one gets its own retry", async () => {
  const { guest, errors, faultAfter } = paused(false, 2 ** 30);
  guest.works = true;
  await faultAfter(120_000);
  guest.status = "io-error";
  errors.check(false);
  expect([await faultAfter(1), errors.reason]).toEqual([null, expect.stringContaining("tries again")]);
});

test("a disk stays full after 30 s, and the guest still continues when there is room", async () => {
  const { guest, faultAfter } = paused(true, 0);
  expect([await faultAfter(29_000), await faultAfter(2_000)]).toEqual([null, "full"]);
  disk.freeBytes = 2 ** 30;
  guest.works = true;
  expect([await faultAfter(2_000), guest.status]).toEqual([null, "running"]);
});

test("a disk that has room, but for which QEMU repeats the error of a flush, has failed", async () => {
  const { faultAfter } = paused(true, 2 ** 30);
  expect([await faultAfter(2_500), await faultAfter(1_000)]).toEqual([null, "failed"]);
});

test("a retry waits until no other reason holds the guest", async () => {
  const { guest, pause, faultAfter } = paused(false, 2 ** 30);
  guest.works = true;
  pause.add("leaving");
  expect([await faultAfter(35_000), guest.status, pause.has("disk-error")]).toEqual([null, "io-error", true]);
  pause.end("cancel-move");
  expect([await faultAfter(10_000), guest.status, pause.mayResume]).toEqual([null, "running", true]);
});
