/** A launch may take longer than a lease. The renewals in the meantime count for its process (row W6). */

import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { stateFromRows } from "../../../src/core/state-machine/state/state.ts";
import type { ExecutorOptions } from "../../../src/daemon/worker/executor-options.ts";
import { LocalVms } from "../../../src/daemon/worker/local-vms.ts";
import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import type { VmHandle } from "../../../src/drivers/driver.ts";
import { runDirectory } from "../../../src/drivers/run-directory.ts";
import { Watchdog } from "../../../src/drivers/supervision/watchdog.ts";
import { Fixture, forced, type TestVm } from "./fixture.ts";

const fixture = new Fixture("process");
afterAll(() => fixture.end());

const leaseOf = ({ dir }: TestVm): number => Number.parseInt(readFileSync(join(dir.path, "lease"), "latin1"), 10);

test.each(["waits for its network", "is with the driver"])("a renewal reaches a launch that %s", async (stage) => {
  const vm = fixture.vm();
  const { uuid, dir } = vm;
  const runs = { of: (uuid: string) => runDirectory(dirname(dir.path), uuid) };
  let proceed = (): void => undefined;
  const networks = { prepare: () => new Promise<void>((go) => (proceed = go)), connect: () => undefined };
  const options = {
    drivers: new Map([["process", fixture.driver()]]),
    runs,
    networks,
    state: () => stateFromRows([]),
  };
  const vms = new LocalVms(options as unknown as ExecutorOptions, () => undefined as never);
  const spec = stage === "is with the driver" ? vm.spec : ({ ...vm.spec, nics: [{ network: "lan" }] } as never);

  const launch = vms.perform({ kind: "launch", uuid, spec, generation: 1, leaseUntilMs: 1, incoming: "none" });
  const untilMs = Math.floor(sinceBootMs()) + 600_000;
  await vms.perform({ kind: "renew", uuid, untilMs });
  proceed();
  await launch;

  expect(leaseOf(vm)).toBe(untilMs);
  expect(await (vms.handleOf(uuid) as VmHandle).stop(forced)).toMatchObject({ how: "host-kill" });
});

test("a renewal reaches a guard that has not reported its VM yet", async () => {
  const vm = fixture.vm();
  await fixture.driver().makeVolume(vm.spec, vm.dir);
  const watchdog = new Watchdog(vm.dir);
  await Promise.all([watchdog.writeLease(1_000), watchdog.extend(3_000), watchdog.extend(2_000)]);
  expect(leaseOf(vm)).toBe(3_000);
});
