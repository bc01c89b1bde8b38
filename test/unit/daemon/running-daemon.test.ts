/** A daemon that is stopped always ends, and says why. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { UserError } from "../../../src/base/errors.ts";
import { startDaemon } from "../../../src/daemon/daemon.ts";
import { Log } from "../../../src/log-store/log/log.ts";

test("a daemon whose disk fails while it stops ends with this error", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-stop-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const close = Log.prototype.close;
  const failing = vi.spyOn(Log.prototype, "close").mockImplementation(async function (this: Log) {
    await close.call(this);
    throw new UserError("DISK_FAILED", "the disk does not answer");
  });
  onTestFinished(() => {
    stderr.mockRestore();
    failing.mockRestore();
  });
  const daemon = await startDaemon({ name: "n1", listen: "127.0.0.1:0", dataDir: directory, logLevel: "error" });
  await daemon.stop();
  expect(await daemon.stopped).toEqual({ reason: "DISK_FAILED: the disk does not answer", exit: 1 });
  expect(String(stderr.mock.calls)).toContain("the disk does not answer");
});

test("a daemon of which one part does not close ends after a minute, and names the part", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-stop-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const daemon = await startDaemon({ name: "n1", listen: "127.0.0.1:0", dataDir: directory, logLevel: "error" });
  let release = (): void => undefined;
  const close = Log.prototype.close;
  const hanging = vi.spyOn(Log.prototype, "close").mockImplementation(async function (this: Log) {
    await new Promise<void>((resolve) => (release = resolve));
    await close.call(this);
  });
  const timers = vi.spyOn(globalThis, "setTimeout");
  onTestFinished(() => [stderr, hanging, timers].forEach((spy) => spy.mockRestore()));
  const closed = daemon.stop();
  await vi.waitFor(() => expect(hanging).toHaveBeenCalled(), 20_000);
  const [atLimit] = timers.mock.calls.find(([, ms]) => ms === 60_000)!;
  atLimit();
  expect(await daemon.stopped).toEqual({ reason: "stopped; closing the storage took more than 60 s", exit: 1 });
  expect(String(stderr.mock.calls)).toContain("closing the storage");
  release();
  await closed;
});
