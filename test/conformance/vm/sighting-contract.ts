/** When a driver, a watchdog or a guard has last found the process of a VM alive (row W6). */

import { setTimeout as delay } from "node:timers/promises";

import { expect, test } from "vitest";

import { noDeadlineMs } from "../../../src/base/time-limits.ts";
import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import type { VmHandle } from "../../../src/drivers/driver.ts";
import { markReported, readUnreported } from "../../../src/drivers/supervision/last-sighting.ts";
import { readJson, writeJson } from "../../../src/drivers/run-directory.ts";
import { processState } from "../../../src/drivers/vm-process.ts";
import { endLease, type Fixture, type TestVm, until } from "./fixture.ts";
import { suspendKeepers } from "./keepers.ts";
import { keepersOf } from "./watchdog-contract.ts";

const patienceMs = 30_000;
const lateMs = 1_000;

export function describeSightings(fixture: Fixture, { pauses }: { readonly pauses: boolean }): void {
  const start = (vm: TestVm, untilMs: number): Promise<VmHandle> =>
    fixture.driver().start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir, leaseUntilMs: untilMs });

  /** Starts a VM, and stops its watchdog and its guard until it is overdue. No daemon observes it. */
  async function overdueVm() {
    const vm = fixture.vm();
    const handle = await start(vm, sinceBootMs() + 600_000);
    handle.close();
    const { watchdog, ...guard } = await suspendKeepers(vm.dir.path);
    const untilMs = Math.floor(sinceBootMs());
    endLease(vm, untilMs);
    await delay(lateMs + 20);
    return { vm, pid: handle.identity.pid, untilMs, watchdog: [watchdog], guard: Object.values(guard) };
  }

  async function release(vm: TestVm, pids: readonly number[]): Promise<void> {
    for (const pid of pids) if (processState(pid) !== null) process.kill(pid, "SIGCONT");
    await until(() => fixture.running(vm) === null, patienceMs, "the VM has ended");
  }

  test("a sighting has the deadline, and says whether the guest runs", async () => {
    const vm = fixture.vm();
    const beganMs = sinceBootMs();
    const untilMs = Math.floor(beganMs) + 600_000;
    const handle = await start(vm, untilMs);
    const runs = async (): Promise<boolean | undefined> => (await handle.sight())?.runs;
    await until(async () => (await runs()) === true, patienceMs, "the guest runs");
    const { aliveMs, renewedMs, ...rest } = (await handle.sight())!;
    expect(rest.untilMs).toBe(untilMs);
    for (const ms of [aliveMs, renewedMs!]) expect(ms >= beganMs && ms <= sinceBootMs() + 1_000).toBe(true);

    if (pauses) await handle.pause(patienceMs);
    else process.kill(handle.identity.pid, "SIGSTOP");
    await until(async () => (await runs()) === false, patienceMs, "the paused guest does not run");
    if (pauses) await handle.resume(patienceMs);
    else process.kill(handle.identity.pid, "SIGCONT");
    await until(async () => (await runs()) === true, patienceMs, "the guest runs again");

    const askedMs = sinceBootMs();
    await handle.stop({ graceMs: 0, force: true });
    expect(await handle.sight()).toBeNull();
    expect(handle.aliveMs).toBeGreaterThanOrEqual(askedMs);
  });

  test("a process without a deadline has no sighting, also after its end", async () => {
    const vm = fixture.vm();
    const handle = await start(vm, noDeadlineMs);
    expect(await handle.sight()).toBeNull();
    await handle.stop({ graceMs: 0, force: true });
    await until(() => keepersOf(vm).length === 0, patienceMs, "its watchdog has ended");
    expect(await readUnreported(vm.dir)).toBeNull();
  });

  test.each([
    ["watchdog", "guard"],
    ["guard", "watchdog"],
  ] as const)("a %s that kills late leaves the time for one later daemon", async (first, second) => {
    const { vm, pid, untilMs, ...keepers } = await overdueVm();
    await release(vm, keepers[first]);
    await until(() => [undefined, "Z"].includes(processState(pid)?.state), patienceMs, "the kernel has ended it");
    const endMs = sinceBootMs();
    // The other one continues later still, and must not claim to have seen the process then.
    await delay(lateMs);
    await release(vm, keepers[second]);
    await until(() => keepersOf(vm).length === 0, patienceMs, "watchdog and guard have ended");
    const { sighting } = (await readUnreported(vm.dir))!;
    expect(sighting).toMatchObject({ untilMs, runs: false });
    expect(sighting.aliveMs).toBeGreaterThanOrEqual(untilMs + lateMs);
    expect(sighting.aliveMs).toBeLessThanOrEqual(endMs + 1);
    expect(sighting.killedMs).toBeGreaterThanOrEqual(untilMs + lateMs);
    await markReported(vm.dir, pid);
    expect(await readUnreported(vm.dir)).toBeNull();
  });

  test("after a restart of the machine, the record of a late watchdog still counts", async () => {
    const { vm, untilMs, watchdog, guard } = await overdueVm();
    await release(vm, watchdog);
    await release(vm, guard);
    await writeJson(vm.dir, "identity.json", { ...(await readJson(vm.dir, "identity.json")), boot: "a former boot" });
    const { sighting } = (await readUnreported(vm.dir))!;
    expect(sighting.aliveMs - sighting.untilMs).toBeGreaterThanOrEqual(lateMs);
    expect(sighting.untilMs).toBe(untilMs);
  });
}
