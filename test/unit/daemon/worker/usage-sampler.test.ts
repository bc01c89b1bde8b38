import { expect, onTestFinished, test, vi } from "vitest";
import { getVmByUuid } from "../../../../src/core/state-machine/state/query.ts";
import { guestsInRound, UsageSampler } from "../../../../src/daemon/worker/usage-sampler.ts";
import { TimeSeriesFiles } from "../../../../src/monitoring/usage/time-series-files.ts";
import type { VmHandle } from "../../../../src/drivers/driver.ts";
import { create, StateLog, uuidFor, worker } from "../../core/state-machine/state-log.ts";

test("many guests take turns at reporting their traffic, and no curve has a gap meanwhile", async () => {
  let timeMs = 0;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => timeMs);
  onTestFinished(() => clock.mockRestore());
  const log = StateLog.started(5);
  log.accept(worker("n1", { drivers: ["qemu"], cpus: 128, memoryMib: 65_536 }));
  const asked: string[] = [];
  const handles = new Map<string, VmHandle>();
  for (let at = 0; at < 10 * guestsInRound; at++) {
    log.accept(create(`vm-${at}`, { driver: "qemu" }));
    const uuid = uuidFor(`vm-${at}`);
    const counts = async (macs: readonly string[]) => {
      if (macs.length > 0) asked.push(getVmByUuid(log.state, uuid)!.spec.name);
      const interfaces = macs.map((device) => ({ device, timeMs, input: timeMs, output: 0 }));
      return { timeMs, cpuSeconds: 0, memoryBytes: 1, disks: [], taps: [], interfaces };
    };
    handles.set(uuid, { identity: { uuid }, counts } as unknown as VmHandle);
  }
  const parts = { self: "n1", state: () => log.state, executor: { handles: () => handles } };
  const sampler = new UsageSampler({ ...parts, networks: { pids: () => [] } }, new TimeSeriesFiles("/nonexistent"));
  await sampler.sampleNew();
  const rounds = async (): Promise<readonly string[]> => {
    asked.length = 0;
    for (let round = 0; round < 10; round++) {
      timeMs += 20_000;
      await sampler.sampleAll();
    }
    return asked.toSorted();
  };
  for (const _ of [1, 2]) expect(await rounds()).toEqual(Array.from(handles, (_, at) => `vm-${at}`).sort());
  expect(sampler.running().map(({ measured }) => measured.meter.latest?.values.received)).toEqual(
    Array(100).fill(1_000),
  );
});
