/** A watchdog may start late on a busy machine, when its VM has ended already. */

import { randomUUID } from "node:crypto";
import { mkdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readWatchdog, Watchdog } from "../../../src/vm/watchdog.ts";
import { eventually } from "../../system/eventually.ts";
import { isAlive } from "../../system/own-processes.ts";

test("a watchdog that never finds its VM ends when the run directory is deleted", async () => {
  const dir = { path: join(tmpdir(), randomUUID()) };
  mkdirSync(dir.path);
  const watchdog = new Watchdog(dir);
  onTestFinished(() => watchdog.end());
  await watchdog.renew(1);
  const { pid } = (await readWatchdog(dir))!;
  expect(isAlive(pid)).toBe(true);
  rmSync(dir.path, { recursive: true });
  await eventually(() => !isAlive(pid), 60_000, "the watchdog has ended");
});
