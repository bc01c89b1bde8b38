/** A later daemon needs the time of the last renewal to notice a deadline that the terms of the lease do not allow. */

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import { readDeadline } from "../../../src/drivers/supervision/lease-file.ts";
import { Watchdog } from "../../../src/drivers/supervision/watchdog.ts";

function setUp() {
  const dir = { path: mkdtempSync(join(tmpdir(), "blixard-renewal-")) };
  onTestFinished(() => rmSync(dir.path, { recursive: true }));
  return { dir, watchdog: new Watchdog(dir), lease: join(dir.path, "lease") };
}

test.each([
  ["before", 5_000],
  ["after", 6_000],
])("the time is known if the daemon is killed just %s it writes the deadline", async (_moment, untilMs) => {
  const { dir, watchdog, lease } = setUp();
  const beganMs = sinceBootMs();
  // This ends the renewal at the write, which the test then makes in its place.
  mkdirSync(lease);
  await expect(watchdog.writeLease(6_000)).rejects.toThrow("EISDIR");
  rmSync(lease, { recursive: true });
  writeFileSync(lease, `${untilMs} ${untilMs}\n`);
  const deadline = (await readDeadline(dir))!;
  expect(deadline.untilMs).toBe(untilMs);
  expect(deadline.renewedMs).toBeGreaterThanOrEqual(beganMs);
  expect(deadline.renewedMs).toBeLessThanOrEqual(sinceBootMs() + 1_000);
});

test("the time is unknown if a former release has renewed the lease since", async () => {
  const { dir, watchdog, lease } = setUp();
  await watchdog.writeLease(5_000);
  writeFileSync(lease, "6000 6000\n");
  expect(await readDeadline(dir)).toEqual({ untilMs: 6_000 });
});

test("the lease is renewed although its time cannot be recorded", async () => {
  const { dir, watchdog, lease } = setUp();
  mkdirSync(`${lease}.new`);
  await watchdog.writeLease(5_000);
  expect(readFileSync(lease, "latin1")).toBe("000000000005000 000000000005000\n");
  expect(await readDeadline(dir)).toEqual({ untilMs: 5_000 });
});
