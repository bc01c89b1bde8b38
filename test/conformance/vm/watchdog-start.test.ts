/** A watchdog may start late on a busy machine, when its VM has ended already. */

import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readWatchdog, Watchdog } from "../../../src/drivers/supervision/watchdog.ts";
import { eventually } from "../../system/support/eventually.ts";
import { isAlive } from "../../system/support/own-processes.ts";

test("a watchdog that never finds its VM ends when the run directory is deleted", async () => {
  const dir = { path: join(tmpdir(), randomUUID()) };
  mkdirSync(dir.path);
  const watchdog = new Watchdog(dir);
  onTestFinished(() => watchdog.end());
  const identity = join(dir.path, "identity.json");
  execFileSync("mkfifo", [identity]);
  await watchdog.renew(1);
  const { pid } = (await readWatchdog(dir))!;
  // A pipe opens only when the watchdog reads it, so the watchdog has started.
  const pipe = await open(identity, "w");
  expect(isAlive(pid)).toBe(true);
  rmSync(dir.path, { recursive: true });
  await pipe.close();
  await eventually(() => !isAlive(pid), 60_000, "the watchdog has ended");
});
