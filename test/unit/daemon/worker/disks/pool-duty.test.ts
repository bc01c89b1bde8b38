/** What a daemon that has just started reports about its pools (row D7). */

import { expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { storageLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { PoolDuty } from "../../../../../src/daemon/worker/disks/pool-duty.ts";
import { StateLog, worker } from "../../../core/state-machine/state-log.ts";
import { TestPools } from "../../../drivers/disks/pools/test-pools.ts";

test("the last report about a pool stands until a new daemon has checked it", async () => {
  const machine = await TestPools.with(["fast"]);
  const log = StateLog.started(storageLevel);
  log.accept(worker("n1"));

  /** Returns the problem of each pool in the state, before and after the first check. */
  const restart = async () => {
    await machine.open();
    const options = {
      self: "n1",
      pools: machine.pools,
      runs: { list: async () => [] },
      state: () => log.state,
      requests: { execute: async ({ command }: { command: Command }) => log.accept(command) },
    };
    const mover = { maintainCeph: () => undefined };
    const duty = new PoolDuty(options as never, mover as never, { usedMib: () => new Map() } as never, {} as never);
    const problems = () => (log.state.workers.get("n1")?.pools ?? []).map(({ problem }) => problem ?? "none");
    const before = await duty.report().then(problems);
    await machine.pools.named("fast")?.watch.check();
    return { before, after: await duty.report().then(problems) };
  };

  expect((await restart()).after).toEqual(["none"]);
  expect(await restart()).toEqual({ before: ["none"], after: ["none"] });
  const mount = machine.unmount("fast");
  const unmounted = expect.stringContaining("mounted");
  expect(await restart()).toEqual({ before: ["none"], after: [unmounted] });
  mount();
  expect(await restart()).toEqual({ before: [unmounted], after: ["none"] });
});
