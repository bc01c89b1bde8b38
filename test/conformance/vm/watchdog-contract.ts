/**
 * The watchdog of a VM (row W6): if the lease is no longer renewed, the VM ends, whichever processes were stopped or
 * killed.
 */

import { existsSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { expect, test } from "vitest";

import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import type { Adoption, VmHandle } from "../../../src/drivers/driver.ts";
import { commandLine, findVmProcess, processState } from "../../../src/drivers/vm-process.ts";
import { fenceMs, readWatchdog } from "../../../src/drivers/supervision/watchdog.ts";
import { endLease, type Fixture, type TestVm, killAll, until } from "./fixture.ts";

/** Longer than a busy machine needs to adopt a VM. */
const leaseMs = 3_000;
const fenced = { how: "lease-expired", code: null };
/** Additional time on a busy machine. */
const patienceMs = 30_000;

export function describeWatchdog(fixture: Fixture): void {
  test("a VM whose daemon is paused ends with its lease, not earlier", async () => {
    const vm = fixture.vm();
    const daemon = await fixture.leasingDaemon(vm, 1_000);
    process.kill(daemon.pid, "SIGSTOP");
    await until(() => processState(daemon.pid)?.state === "T", patienceMs, "the daemon is stopped");
    await runsUntil(fixture, vm, lastLease(vm));
    process.kill(daemon.pid, "SIGCONT");
    await daemon.kill();
    expect(await fixture.driver().adopt(vm.dir)).toMatchObject({ kind: "ended", exit: { how: "lease-expired" } });
    await watchdogEnds(vm);
  });

  test("a VM ends with its lease when its daemon and its watchdog are killed together", async () => {
    const vm = fixture.vm();
    const daemon = await fixture.leasingDaemon(vm, leaseMs);
    await daemon.kill();
    process.kill((await readWatchdog(vm.dir))?.pid ?? Number.NaN, "SIGKILL");
    await runsUntil(fixture, vm, lastLease(vm));
    expect(await fixture.driver().adopt(vm.dir)).toMatchObject({ kind: "ended", exit: { how: "lease-expired" } });
  });

  test("a VM ends at once when daemon, watchdog and guard are killed together, also if they were paused", async () => {
    for (const stopped of [false, true]) {
      const vm = fixture.vm();
      const daemon = await fixture.leasingDaemon(vm, leaseMs);
      const keepers = [daemon.pid, ...keepersOf(vm)];
      expect(keepers.length).toBeGreaterThan(2);
      if (stopped) for (const pid of keepers) process.kill(pid, "SIGSTOP");
      killAll(keepers);
      await until(() => fixture.running(vm) === null, leaseMs, "the VM has ended");
      expect(await fixture.driver().adopt(vm.dir)).toMatchObject({ kind: "ended", exit: { how: "lease-expired" } });
    }
  });

  test("a VM whose guard is killed ends, is reported as ended with its guard, and can start again", async () => {
    const vm = fixture.vm();
    const untilMs = sinceBootMs() + 600_000;
    const driver = fixture.driver();
    const handle = await driver.start({
      spec: vm.spec,
      uuid: vm.uuid,
      generation: 1,
      dir: vm.dir,
      leaseUntilMs: untilMs,
    });
    process.kill(guardOf(vm), "SIGKILL");
    expect(await handle.ended).toMatchObject(fenced);
    expect(handle.lostGuard).toBe(true);
    expect(fixture.running(vm)).toBeNull();
    const again = await driver.start({
      spec: vm.spec,
      uuid: vm.uuid,
      generation: 1,
      dir: vm.dir,
      leaseUntilMs: untilMs,
    });
    expect(fixture.running(vm)).toBe(again.identity.pid);
    await again.stop({ graceMs: 0, force: true });
  });

  test("a paused VM ends with its lease, and its daemon reports that", async () => {
    const vm = fixture.vm();
    const handle = await start(fixture, vm, sinceBootMs() + 600_000);
    process.kill(handle.identity.pid, "SIGSTOP");
    const untilMs = sinceBootMs() + 1_000;
    endLease(vm, untilMs);
    await runsUntil(fixture, vm, () => untilMs);
    expect(await handle.ended).toMatchObject(fenced);
    expect(handle.lostGuard).toBe(false);
    await watchdogEnds(vm);
  });

  test("the kernel ends a VM with its lease while daemon, watchdog and guard are paused", async () => {
    const vm = fixture.vm();
    const daemon = await fixture.leasingDaemon(vm, leaseMs);
    process.kill(daemon.pid, "SIGSTOP");
    await until(() => processState(daemon.pid)?.state === "T", patienceMs, "the daemon is stopped");
    // The guard has then read the last renewal.
    await delay(1_000);
    const keepers = keepersOf(vm);
    for (const pid of keepers) process.kill(pid, "SIGSTOP");
    await runsUntil(fixture, vm, lastLease(vm));
    killAll(keepers);
    await daemon.kill();
    expect(await fixture.driver().adopt(vm.dir)).toMatchObject({ kind: "ended", exit: { how: "lease-expired" } });
  });

  test("a daemon that restarts within the lease keeps the VM, which otherwise ends", async () => {
    let scale = 1;
    while (!(await checkLeaseEnd(fixture, scale))) expect((scale *= 3)).toBeLessThan(10);
  });

  test("the next renewal replaces a killed watchdog, the latest lease counts, and an incomplete lease file is ignored", async () => {
    const vm = fixture.vm();
    const untilMs = sinceBootMs() + 600_000;
    const handle = await start(fixture, vm, untilMs);
    const first = (await readWatchdog(vm.dir))?.pid ?? 0;
    process.kill(first, "SIGKILL");
    await until(
      () => processState(first) === null || processState(first)?.state === "Z",
      patienceMs,
      "the watchdog is gone",
    );
    await Promise.all([handle.renew(untilMs + 2), handle.renew(untilMs + 1)]);
    const second = (await readWatchdog(vm.dir))?.pid ?? 0;
    expect(second).not.toBe(first);
    writeFileSync(join(vm.dir.path, "lease"), "1 ");
    await delay(2 * fenceMs);
    expect(fixture.running(vm)).toBe(handle.identity.pid);
    endLease(vm, 1);
    expect(await handle.ended).toMatchObject(fenced);
    await until(
      () => processState(second) === null || processState(second)?.state === "Z",
      patienceMs,
      "the watchdog ends with its VM",
    );
  });

  test("a VM whose lease has ended before its start is refused, and a VM that cannot start leaves no watchdog", async () => {
    const vm = fixture.vm();
    await expect(start(fixture, vm, sinceBootMs())).rejects.toMatchObject({ code: "LEASE_EXPIRED" });
    expect([fixture.running(vm), existsSync(join(vm.dir.path, "guard"))]).toEqual([null, false]);
    await until(() => keepersOf(vm).length === 0, patienceMs, "its guard has ended");
    const { uuid, dir } = fixture.vm();
    const unknown = { ...vm.spec, image: "windows" as typeof vm.spec.image };
    await expect(
      fixture.driver().start({ spec: unknown, uuid, generation: 1, dir, leaseUntilMs: sinceBootMs() + 600_000 }),
    ).rejects.toMatchObject({
      code: "NOT_FOUND",
    });
    expect(await readWatchdog(dir)).toBeNull();
  });
}

/**
 * Returns all processes whose arguments contain the uuid of the VM, except the VM itself: its watchdog and its guard.
 */
export function keepersOf(vm: TestVm): readonly number[] {
  const pids = readdirSync("/proc")
    .map(Number)
    .filter((pid) => pid > 1 && commandLine(pid).includes(vm.uuid));
  return pids.filter((pid) => pid !== findVmProcess(vm.uuid)?.pid);
}

export function guardOf(vm: TestVm): number {
  return Number(readFileSync(join(vm.dir.path, "guard"), "latin1").split(/\s/)[1]);
}

function start(fixture: Fixture, vm: TestVm, leaseUntilMs: number): Promise<VmHandle> {
  return fixture.driver().start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir, leaseUntilMs });
}

function running(adoption: Adoption): VmHandle {
  if (adoption.kind !== "running") throw new Error(`expected a running VM, found ${JSON.stringify(adoption)}`);
  return adoption.handle;
}

/**
 * Returns false if the machine was too slow for these times: the lease had expired before the test could check the VM.
 */
async function checkLeaseEnd(fixture: Fixture, scale: number): Promise<boolean> {
  const vm = fixture.vm();
  const daemon = await fixture.leasingDaemon(vm, leaseMs * scale);
  await daemon.kill();
  const watchdog = await readWatchdog(vm.dir);
  const before = lastLease(vm)();
  const adoption = await fixture.driver().adopt(vm.dir);
  if (adoption.kind === "ended" && sinceBootMs() > before) return false;
  const adopted = running(adoption);
  const untilMs = before + 1_500 * scale;
  await adopted.renew(untilMs);
  await until(() => sinceBootMs() > before + fenceMs, patienceMs, "the lease of the first daemon is over");
  const pid = fixture.running(vm);
  if (pid === null && sinceBootMs() > untilMs) return false;
  expect(pid).toBe(daemon.identity.pid);
  expect(adopted.identity).toEqual(daemon.identity);
  expect(await readWatchdog(vm.dir)).toEqual(watchdog);
  adopted.close();
  await runsUntil(fixture, vm, () => untilMs);
  expect(await fixture.driver().adopt(vm.dir)).toMatchObject({ kind: "ended", exit: { how: "lease-expired" } });
  return true;
}

/** Returns a function that reads the lease as the watchdog does. */
function lastLease(vm: TestVm): () => number {
  return () => Number(readFileSync(join(vm.dir.path, "lease"), "latin1").split(" ", 1)[0]);
}

/** Waits until the VM has ended, and checks repeatedly that this does not happen before the end of its lease. */
async function runsUntil(fixture: Fixture, vm: TestVm, leaseUntilMs: () => number): Promise<void> {
  let gone = false;
  while (!gone) {
    gone = fixture.running(vm) === null;
    // The clock is read after the check, because on a busy machine the lease may end between the two.
    const nowMs = sinceBootMs();
    if (gone) expect(nowMs).toBeGreaterThanOrEqual(leaseUntilMs());
    expect(nowMs).toBeLessThan(leaseUntilMs() + patienceMs);
    await delay(20);
  }
}

async function watchdogEnds(vm: TestVm): Promise<void> {
  const pid = (await readWatchdog(vm.dir))?.pid ?? 0;
  await until(
    () => processState(pid) === null || processState(pid)?.state === "Z",
    patienceMs,
    "the watchdog ends with its VM",
  );
}
