/** A guest ends with its lease, and no sooner, while a disk hangs after a shortage of memory (row W6). */

import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";

import type { Name } from "../../../src/core/state-machine/model/records.ts";
import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import { readDeadline } from "../../../src/drivers/supervision/lease-file.ts";
import { runDirectory } from "../../../src/drivers/run-directory.ts";
import { runnerDriver } from "../../../src/drivers/runner-driver.ts";
import { Fixture, type TestVm, until } from "../../conformance/vm/fixture.ts";
import { keepersIn, signalKeepers } from "../../conformance/vm/keepers.ts";
import { HangingDisk, missingForHangingDisk } from "../support/hanging-disk.ts";
import { endProcessesIn, isAlive, processesIn, removeWithProcesses } from "../support/own-processes.ts";
import { DataDisk, missingForMounts } from "../support/pool-files.ts";
import { missingForQemu } from "../support/qemu-here.ts";

const leaseMs = 6_000;
/** The default kill budget. */
const killBudgetMs = 5_000;
const patienceMs = 30_000;
/** A service with one child in its process group and one in a session of its own. */
const forks = { run: { argv: ["sh", "-c", "sleep 1001 & setsid sleep 1002 & wait"] } };

const statusOf = (pid: number, field: string): string =>
  new RegExp(`^${field}:\\s+(\\w+)`, "m").exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]!;

describe.skipIf(missingForHangingDisk() !== null)("while the disk of Perl hangs (needs root)", () => {
  let parent: string;
  let disk: HangingDisk;
  let fixture: Fixture;

  beforeEach(() => {
    parent = mkdtempSync(join(tmpdir(), "blixard-hanging-"));
    disk = new HangingDisk(parent);
    vi.stubEnv("PATH", `${disk.programs}:${process.env["PATH"]}`);
  });

  afterEach(async () => {
    disk.resume();
    vi.unstubAllEnvs();
    await fixture.end();
    await endProcessesIn(parent);
    await disk.remove();
    await removeWithProcesses(parent);
  });

  const onDisk = (vm: TestVm): TestVm => ({ ...vm, dir: runDirectory(join(disk.path, "vms"), vm.uuid) });

  /** Kills the daemon, and lets the disk hang. Returns the last deadline. */
  async function abandon(vm: TestVm, daemon: { kill(): Promise<void> }): Promise<number> {
    await daemon.kill();
    const { untilMs } = (await readDeadline(vm.dir))!;
    // The keepers have then read it.
    await delay(1_000);
    disk.hang();
    return untilMs;
  }

  async function expectEnd(pids: readonly number[], untilMs: number): Promise<void> {
    await until(() => !pids.every(isAlive), leaseMs + patienceMs, "one process has ended");
    expect(sinceBootMs()).toBeGreaterThanOrEqual(untilMs);
    await until(() => !pids.some(isAlive), patienceMs, "all have ended");
    expect(sinceBootMs()).toBeLessThan(untilMs + killBudgetMs);
  }

  test("a service and its children end in time, although the keepers cannot read the lease", async () => {
    fixture = new Fixture("process");
    const vm = onDisk(fixture.vm(forks));
    const daemon = await fixture.leasingDaemon(vm, leaseMs);
    const children = () => processesIn(vm.dir.path).filter(({ commandLine }) => commandLine[0] === "sleep");
    await until(() => children().length === 2, patienceMs, "the service has its children");
    const pids = [daemon.identity.pid, ...children().map(({ pid }) => pid)];
    const { watchdog, reader } = keepersIn(vm.dir.path);
    process.kill(watchdog, "SIGKILL");
    const untilMs = await abandon(vm, daemon);
    await until(() => statusOf(reader, "State") === "D", patienceMs, "the reader waits for the disk");
    await expectEnd(pids, untilMs);
    disk.resume();
    expect(await fixture.driver().adopt(vm.dir)).toMatchObject({ kind: "ended", exit: { how: "lease-expired" } });
  });

  test.skipIf(missingForQemu() !== null)("the kernel ends QEMU in time, although no keeper runs", async () => {
    fixture = new Fixture("qemu");
    const vm = fixture.vm();
    const daemon = await fixture.leasingDaemon(vm, leaseMs);
    const keepers = keepersIn(vm.dir.path);
    // Only the few pages that the kernel maps by itself cannot be locked.
    expect(Number(statusOf(keepers.guard, "VmSize")) - Number(statusOf(keepers.guard, "VmLck"))).toBeLessThan(200);
    const untilMs = await abandon(vm, daemon);
    signalKeepers(keepers, "SIGSTOP");
    await expectEnd([daemon.identity.pid], untilMs);
  });

  test("a guest whose lease is renewed keeps running", async () => {
    fixture = new Fixture("process");
    const daemon = await fixture.leasingDaemon(fixture.vm(), leaseMs);
    disk.hang();
    await delay(2 * leaseMs);
    expect(isAlive(daemon.identity.pid)).toBe(true);
  });
});

describe.skipIf(missingForMounts() !== null)("a guest that waits for its disk after SIGKILL (needs root)", () => {
  test.each(["keeper", "timer"])("counts as killed when a signal is known, here that of the %s", async (killer) => {
    const parent = mkdtempSync(join(tmpdir(), "blixard-hanging-"));
    const disk = new DataDisk(parent, "disk", 16);
    const fixture = new Fixture("process");
    onTestFinished(async () => {
      disk.thaw();
      await fixture.end();
      disk.unmount();
      await removeWithProcesses(parent);
    });
    mkdirSync(join(parent, "writer/bin"), { recursive: true });
    const script = `#!/bin/sh\nwhile :; do echo >>${disk.path}/file; sleep 0.1; done\n`;
    writeFileSync(join(parent, "writer/bin/microvm-run"), script, { mode: 0o700 });
    const { spec, uuid, dir } = fixture.vm({ driver: "runner", image: "writer" as Name });
    const untilMs = Math.floor(sinceBootMs()) + 2 * leaseMs;
    const handle = await runnerDriver({ runnersDirectory: parent }).start({
      spec,
      uuid,
      generation: 1,
      dir,
      leaseUntilMs: untilMs,
    });
    disk.freeze();
    await until(() => statusOf(handle.identity.pid, "State") === "D", patienceMs, "the guest waits for its disk");
    expect(await handle.sight()).not.toHaveProperty("killedMs");
    if (killer === "timer") signalKeepers(keepersIn(dir.path), "SIGSTOP");
    const lateMs = untilMs + killBudgetMs;
    await until(() => sinceBootMs() > lateMs, 2 * patienceMs, "the kill budget is over");

    const { aliveMs, killedMs = Number.NaN, runs } = (await handle.sight())!;
    expect([aliveMs > lateMs, killedMs >= untilMs, runs]).toEqual([true, true, false]);
    // Nobody has seen the signal of the timer before this sighting.
    expect(killedMs <= lateMs).toBe(killer === "keeper");
    disk.thaw();
    expect([(await handle.ended).how, handle.killedMs]).toEqual(["lease-expired", killedMs]);
  });
});
