import { randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { secondCopyOf } from "../../../../src/machine/state/query.ts";
import { openRunDirectories } from "../../../../src/node/host/concrete.ts";
import { makeLog } from "../../../../src/node/host/log.ts";
import type { LocalVms } from "../../../../src/node/worker/local-vms.ts";
import { VolumeTransfers } from "../../../../src/node/worker/volume-transfers.ts";
import { create } from "../../machine/machine-log.ts";
import { Scenario } from "../../worker/vms/scenario.ts";

test("an owner waits for the worker of a second copy as long as that fetches data, and no longer", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "blixard-fetch-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const uuid = randomUUID();
  const scenario = new Scenario("n1", 5);
  scenario.held.add("link-copy");
  scenario.ask(create("db", { node: "n1", diskMib: 4, driver: "qemu", replicas: 2, uuid }));
  const { state } = scenario.log;
  const runs = openRunDirectories({ dataDir });
  mkdirSync(runs.of(uuid).path, { recursive: true });
  writeFileSync(runs.volumeOf(runs.of(uuid)), Buffer.alloc(4 * 2 ** 20, 1));
  const running = { adoptions: { wait: async () => undefined }, handleOf: () => ({}) } as unknown as LocalVms;
  const log = makeLog("n1", "error", () => undefined);
  const transfers = new VolumeTransfers({ self: "n1", runs, machine: () => state, dialNode: () => null, log }, running);

  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const failed = vi.fn<(error: unknown) => void>();
  transfers.whileFetched(uuid, 60_000, new Promise(() => undefined)).catch(failed);
  const move = secondCopyOf(state, uuid)!.sinceIndex!;
  const request = { name: "db", uuid, move, forSecondCopy: true, first: 0, hashes: Buffer.alloc(4 * 32) };
  for await (const _ of transfers.serve(request)) await vi.advanceTimersByTimeAsync(59_000);
  expect(failed).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(failed).toHaveBeenCalledWith(expect.objectContaining({ code: "TIMEOUT" }));
});
