import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { type KeeperParts, UsageKeeper, usageEveryMs } from "../../../../src/daemon/worker/usage-keeper.ts";
import { TimeSeries } from "../../../../src/monitoring/usage/time-series.ts";
import { StateLog, worker } from "../../core/state-machine/state-log.ts";

const uuid = "00000000-0000-4000-8000-000000000001";

function newKeeper(linearize: () => Promise<void>) {
  const dataDir = mkdtempSync(join(tmpdir(), "blixard-keeper-"));
  const log = StateLog.started(5);
  log.accept(worker("n1"));
  let aheadMs = 0;
  const now = performance.now.bind(performance);
  const clock = vi.spyOn(performance, "now").mockImplementation(() => now() + aheadMs);
  const warn = vi.fn<() => void>();
  const keeper = new UsageKeeper({
    self: "n1",
    state: () => log.state,
    config: { dataDir },
    log: { warn },
    requests: { linearize },
    executor: { handles: () => new Map() },
    networks: { pids: () => [] },
  } as unknown as KeeperParts);
  onTestFinished(async () => {
    clock.mockRestore();
    await keeper.stop();
    rmSync(dataDir, { recursive: true });
  });
  /** Lets a minute pass in each attempt. */
  const until = (condition: () => boolean) =>
    vi.waitUntil(() => condition() || void ((aheadMs += usageEveryMs.save), keeper.maintain()), { timeout: 60_000 });
  mkdirSync(join(dataDir, "samples"));
  return { keeper, warn, until, fileOf: (name: string) => join(dataDir, "samples", name) };
}

test("a full disk is logged and shown until the samples can be written", async () => {
  const { keeper, warn, until, fileOf } = newKeeper(async () => undefined);
  symlinkSync("/dev/full", fileOf("worker.new"));
  await until(() => keeper.saveFailure === "its disk is full");
  await until(() => keeper.saveFailure === null);
  expect(existsSync(fileOf("worker"))).toBe(true);
  expect(warn.mock.calls).toEqual([[expect.any(String), { duty: "save", error: expect.stringContaining("ENOSPC") }]]);
});

test("the samples of an unknown VM are deleted only by a node whose state is current", async () => {
  let attempts = 0;
  let isCurrent = false;
  const { keeper, until, fileOf } = newKeeper(() => (attempts++, isCurrent ? Promise.resolve() : Promise.reject()));
  await keeper.files.receive(uuid, new TimeSeries());
  await until(() => attempts > 2);
  expect(existsSync(fileOf(uuid))).toBe(true);
  isCurrent = true;
  await until(() => !existsSync(fileOf(uuid)));
});
