/** Watchdog and guard freeze a guest at its deadline, and kill it whenever that or its thaw is in doubt (row W6). */

import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, describe, expect, test } from "vitest";

import { endOutdatedVms, endVmsIn } from "../../../src/daemon/host/end-vms.ts";
import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import type { RunDir, VmHandle } from "../../../src/drivers/driver.ts";
import { cgroupDirectory, guestCgroupOf, removeGuestCgroup } from "../../../src/base/os/cgroups.ts";
import { GuestCgroup } from "../../../src/drivers/guest-cgroup.ts";
import { readAliveMs } from "../../../src/drivers/supervision/last-sighting.ts";
import { runDirectory, writeJson } from "../../../src/drivers/run-directory.ts";
import { processState } from "../../../src/drivers/vm-process.ts";
import { readWatchdog, Watchdog } from "../../../src/drivers/supervision/watchdog.ts";
import { adopt, bootMs, Fixture, graceful, runInGuest, type TestVm, until } from "../../conformance/vm/fixture.ts";
import { keepersIn, signalKeepers } from "../../conformance/vm/keepers.ts";
import { guardOf } from "../../conformance/vm/watchdog-contract.ts";
import { eventsIn } from "../support/ceph-vm.ts";
import { isFrozen, missingForFreezer, thawByForce } from "../support/freezer-here.ts";
import { isAlive, processesIn, removeWithProcesses } from "../support/own-processes.ts";
import { missingForQemu } from "../support/qemu-here.ts";

const patienceMs = 30_000;
/** Long, so that a busy machine confirms in time. */
const permit = { epoch: 7, confirmMs: 5_000 };
const killed = { how: "lease-expired" };
const farMs = (): number => sinceBootMs() + 600_000;

const root = realpathSync(mkdtempSync(join(tmpdir(), "blixard-freezer-")));
const processes = new Fixture("process");
const qemu = new Fixture("qemu");
/** Those of the guests without a guard and a daemon. */
const cgroups: string[] = [];
afterAll(async () => {
  await Promise.all([processes.end(), qemu.end(), removeWithProcesses(root)]);
  for (const cgroup of cgroups) removeGuestCgroup(cgroup);
});

const frozen = (pid: number): Promise<void> => until(() => isFrozen(pid), patienceMs, "the guest is frozen");
const ended = (pid: number): Promise<void> => until(() => !isAlive(pid), patienceMs, "the guest has ended");

/** The keepers write their notes after the kill. */
async function lastAliveMs(dir: RunDir, pid: number): Promise<number | undefined> {
  await until(() => processesIn(dir.path).length === 0, patienceMs, "the keepers have ended");
  return readAliveMs(dir, pid);
}

interface Guest {
  readonly vm: TestVm;
  readonly handle: VmHandle;
  readonly pid: number;
  readonly untilMs: number;
}

/** Starts a guest whose lease is renewed until it is up, and then ends within `leaseMs`. */
async function start(fixture: Fixture, vm = fixture.vm(), leaseMs = 4_000): Promise<Guest> {
  let untilMs = sinceBootMs() + 2 * leaseMs;
  const handle = await fixture
    .driver()
    .start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir, leaseUntilMs: untilMs, withFreezer: true });
  const renewals = setInterval(() => void handle.renew((untilMs = Math.max(untilMs, sinceBootMs() + leaseMs))), 200);
  await handle.ready(bootMs);
  await handle.freezer!.allow(permit);
  clearInterval(renewals);
  await handle.renew(untilMs);
  return { vm, handle, pid: handle.identity.pid, untilMs };
}

/** Returns a guest that was frozen without a daemon, and the handle of the next daemon. */
async function frozenAlone(fixture = processes, vm = fixture.vm()): Promise<Guest> {
  const guest = await start(fixture, vm);
  guest.handle.close();
  await frozen(guest.pid);
  return { ...guest, handle: await adopt(fixture.driver(), guest.vm) };
}

test("the hierarchy is found wherever it is mounted", () => {
  const mount = (root: string, at: string, type = "cgroup2") =>
    `30 25 0:26 ${root} ${at} rw shared:4 - ${type} none rw`;
  const hybrid = [mount("/", "/sys/fs/cgroup/freezer", "cgroup"), mount("/", "/sys/fs/cgroup/unified")].join("\n");
  expect(cgroupDirectory("/a/b", hybrid)).toBe("/sys/fs/cgroup/unified/a/b");
  expect(cgroupDirectory("/a/b", mount("/a", "/mnt"))).toBe("/mnt/b");
  expect(cgroupDirectory("/c", mount("/a", "/mnt"))).toBeNull();
  expect(cgroupDirectory("", hybrid)).toBeNull();
});

describe.skipIf(missingForFreezer() !== null)("with a freezer (needs root)", { timeout: 180_000 }, () => {
  test.concurrent("a guest is frozen at its deadline, ignores SIGCONT, is not overdue, and continues", async () => {
    const { handle, pid, untilMs, vm } = await frozenAlone();
    expect(sinceBootMs()).toBeGreaterThanOrEqual(Math.floor(untilMs));
    expect([isFrozen(guardOf(vm)), guestCgroupOf(guardOf(vm))]).toEqual([false, null]);
    process.kill(pid, "SIGCONT");
    await delay(1_500);
    expect([isFrozen(pid), handle.freezer]).toMatchObject([true, { isFrozen: true, permit }]);
    expect(await handle.sight()).toMatchObject({ isFrozen: true, runs: false, aliveMs: Math.floor(untilMs) });
    await handle.freezer!.thaw(farMs());
    expect(await runInGuest(handle, "echo here")).toBe("here\n");
    const cgroup = guestCgroupOf(pid)!;
    expect(await handle.stop(graceful)).toMatchObject({ how: "host-stop" });
    await until(() => !existsSync(cgroup), patienceMs, "the cgroup is removed");
  });

  test.concurrent("the guard alone freezes the guest, and kills it after a thaw by force", async () => {
    const { handle, pid, vm } = await start(processes);
    handle.close();
    process.kill((await readWatchdog(vm.dir))!.pid, "SIGKILL");
    await frozen(pid);
    await delay(1_000);
    const cgroup = guestCgroupOf(pid)!;
    const thawedMs = sinceBootMs();
    thawByForce(pid);
    await ended(pid);
    expect(await lastAliveMs(vm.dir, pid)).toBeGreaterThanOrEqual(thawedMs);
    await until(() => !existsSync(cgroup), patienceMs, "the guard has removed the cgroup");
  });

  test.concurrent.each([
    ["the longest freeze is over", (line: string) => line.replace(" 900000 ", " 1500 ")],
    ["the kernel does not confirm the freeze", (line: string) => `${line.split(" ", 3).join(" ")} ${unconfirmed()}\n`],
  ])("the guard alone kills the guest if %s", async (_what, change) => {
    const { handle, pid, vm } = await start(processes);
    handle.close();
    process.kill((await readWatchdog(vm.dir))!.pid, "SIGKILL");
    const file = join(vm.dir.path, "freezer");
    writeFileSync(file, change(readFileSync(file, "utf8")));
    await ended(pid);
    expect(await processes.driver().adopt(vm.dir)).toMatchObject({ kind: "ended", exit: killed });
  });

  test.concurrent("a confirmed freeze moves the timer, and a thaw sets it again", async () => {
    const { handle, pid, vm, untilMs } = await frozenAlone();
    await until(() => sinceBootMs() > untilMs + permit.confirmMs + 1_000, patienceMs, "the first timer has passed");
    expect(isFrozen(pid)).toBe(true);
    const nextMs = sinceBootMs() + 5_000;
    await handle.freezer!.thaw(nextMs);
    handle.close();
    const keepers = keepersIn(vm.dir.path);
    signalKeepers(keepers, "SIGSTOP");
    await ended(pid).finally(() => signalKeepers(keepers, "SIGCONT"));
    expect(sinceBootMs()).toBeGreaterThanOrEqual(Math.floor(nextMs));
  });

  test.concurrent("the timer kills a guest that no keeper has frozen within the limit", async () => {
    const { handle, pid, vm, untilMs } = await start(processes);
    handle.close();
    // The guard has then read the permission and the last renewal.
    await delay(1_000);
    const keepers = keepersIn(vm.dir.path);
    signalKeepers(keepers, "SIGSTOP");
    await ended(pid).finally(() => signalKeepers(keepers, "SIGCONT"));
    expect(sinceBootMs()).toBeGreaterThanOrEqual(Math.floor(untilMs) + permit.confirmMs);
    expect(await processes.driver().adopt(vm.dir)).toMatchObject({ kind: "ended", exit: killed });
  });

  test.concurrent("a guest without the permission is killed", async () => {
    const { handle } = await start(processes);
    await handle.freezer!.forbid();
    expect(await handle.ended).toMatchObject(killed);
  });

  test.concurrent("a thaw uses up the permission, so the next deadline kills the guest", async () => {
    const { handle } = await frozenAlone();
    await handle.freezer!.thaw(sinceBootMs() + 5_000);
    expect(await handle.ended).toMatchObject(killed);
  });

  test.concurrent.each(["watchdog", "guard"])(
    "a guest is killed instead of thawed while its %s is stopped",
    async (who) => {
      const { handle, pid, vm } = await frozenAlone();
      const keeper = who === "guard" ? guardOf(vm) : (await readWatchdog(vm.dir))!.pid;
      process.kill(keeper, "SIGSTOP");
      await expect(handle.freezer!.thaw(sinceBootMs() + 3_000)).rejects.toMatchObject({ code: "DRIVER_FAILED" });
      await ended(pid);
    },
  );

  test.concurrent("a stop kills a frozen guest without a thaw, and it has not been overdue", async () => {
    const { handle, untilMs } = await frozenAlone();
    await delay(permit.confirmMs + 500);
    expect(await handle.stop(graceful)).toMatchObject(killed);
    expect(handle.aliveMs ?? 0).toBeLessThan(untilMs + permit.confirmMs);
  });

  describe("in a data directory", () => {
    function inDataDirectory(): { readonly dataDir: string; readonly vm: TestVm } {
      const vm = processes.vm();
      const dataDir = join(root, randomUUID());
      return { dataDir, vm: { ...vm, dir: runDirectory(join(dataDir, "vms"), vm.uuid) } };
    }

    test.concurrent("node end-vms kills a frozen guest", async () => {
      const { dataDir, vm } = inDataDirectory();
      (await frozenAlone(processes, vm)).handle.close();
      expect(await endVmsIn(dataDir, graceful)).toMatchObject([killed]);
    });

    test.concurrent("a recovery kills a frozen guest", async () => {
      const { dataDir, vm } = inDataDirectory();
      const { handle, pid } = await frozenAlone(processes, vm);
      handle.close();
      await endOutdatedVms(dataDir);
      expect(isAlive(pid)).toBe(false);
    });

    test.concurrent("a recovery of a copy of the directory leaves the guest of the original alone", async () => {
      const { dataDir, vm } = inDataDirectory();
      const { handle, pid, untilMs } = await start(processes, vm);
      execFileSync("cp", ["-a", dataDir, `${dataDir}.copy`]);
      await handle.renew(farMs());
      await until(() => sinceBootMs() > untilMs, patienceMs, "the deadline in the copy has passed");
      await endOutdatedVms(`${dataDir}.copy`);
      expect(isAlive(pid)).toBe(true);
    });

    test.concurrent("a recovery leaves a guest with a valid lease, which cannot be frozen any more", async () => {
      const { dataDir, vm } = inDataDirectory();
      const { handle, pid, untilMs } = await start(processes, vm, 8_000);
      handle.close();
      await endOutdatedVms(dataDir);
      await ended(pid);
      expect(sinceBootMs()).toBeGreaterThanOrEqual(Math.floor(untilMs));
    });
  });

  describe("the watchdog alone", () => {
    async function watched(holdMs = 600_000, cgroupPath?: string) {
      const uuid = randomUUID();
      const dir = runDirectory(root, uuid);
      mkdirSync(dir.path);
      const pid = spawn("sleep", ["600"], { cwd: dir.path, detached: true, stdio: "ignore" }).pid!;
      await writeJson(dir, "identity.json", { uuid, pid, startTime: processState(pid)!.startTime });
      const cgroup = (await GuestCgroup.make({ pid, uuid }))!;
      await cgroup.enter();
      cgroups.push(cgroup.path);
      writeFileSync(join(dir.path, "freezer"), `7 ${permit.confirmMs} ${holdMs} ${cgroupPath ?? cgroup.path}\n`);
      const watchdog = new Watchdog(dir);
      const untilMs = Math.floor(sinceBootMs()) + 1_000;
      await watchdog.renew(untilMs);
      return { dir, pid, watchdog, untilMs, cgroup };
    }

    test.concurrent.each([
      ["thaws it", thawByForce],
      ["takes it out", (pid: number) => writeFileSync(join(dirname(guestCgroupOf(pid)!), "cgroup.procs"), `${pid}`)],
    ])("freezes the guest, and kills it if somebody %s", async (_what, force) => {
      const { dir, pid } = await watched();
      await frozen(pid);
      await delay(1_000);
      const thawedMs = sinceBootMs();
      force(pid);
      await ended(pid);
      expect(await lastAliveMs(dir, pid)).toBeGreaterThanOrEqual(thawedMs);
    });

    test.concurrent("kills the guest after the longest freeze, which does not count as running", async () => {
      const { dir, pid, untilMs } = await watched(permit.confirmMs + 2_000);
      await frozen(pid);
      await ended(pid);
      expect(sinceBootMs()).toBeGreaterThanOrEqual(untilMs + permit.confirmMs + 2_000);
      expect(await lastAliveMs(dir, pid)).toBeLessThanOrEqual(untilMs + permit.confirmMs);
    });

    test.concurrent("kills the guest if the kernel does not confirm the freeze", async () => {
      await ended((await watched(600_000, unconfirmed())).pid);
    });

    test.concurrent("confirms a new deadline, and kills the guest if that passes during the thaw", async () => {
      const { dir, pid, watchdog } = await watched();
      await frozen(pid);
      const untilMs = Math.floor(sinceBootMs()) + 5_000;
      await watchdog.renew(untilMs);
      writeFileSync(join(dir.path, "freezer"), "thawing\n");
      await ended(pid);
      expect(sinceBootMs()).toBeGreaterThanOrEqual(untilMs);
      expect(Number(readFileSync(join(dir.path, "watchdog.until"), "utf8"))).toBe(untilMs);
    });
  });

  describe.skipIf(missingForQemu() !== null)("a guest of QEMU", () => {
    const lagOf = async (handle: VmHandle): Promise<number> =>
      Math.abs(Date.now() / 1_000 - Number(await runInGuest(handle, "date +%s")));

    test("is paused before the freeze, and has its memory and the right time after the thaw", async () => {
      const { handle, pid, vm } = await start(qemu, qemu.vm(), 6_000);
      await handle.renew(sinceBootMs() + 15_000);
      await runInGuest(handle, "echo kept >/tmp/mark");
      await frozen(pid);
      expect(eventsIn(vm.dir.path)).toContain('"STOP"');
      await delay(12_000);
      handle.close();
      const next = await adopt(qemu.driver(), vm);
      await next.freezer!.thaw(farMs());
      expect(await runInGuest(next, "cat /tmp/mark")).toBe("kept\n");
      await until(async () => (await lagOf(next)) < 5, patienceMs, "the guest has the right time");
      await next.stop({ graceMs: 0, force: true });
    });

    test("that a user has paused stays paused after the thaw", async () => {
      const { handle, pid } = await start(qemu, qemu.vm(), 6_000);
      await handle.pause(patienceMs);
      await frozen(pid);
      await handle.freezer!.freeze();
      await handle.freezer!.thaw(farMs());
      await delay(1_000);
      expect(await handle.status(patienceMs)).toBe("paused");
      await handle.resume(patienceMs);
      expect(await runInGuest(handle, "echo here")).toBe("here\n");
      await handle.stop({ graceMs: 0, force: true });
    });
  });
});

/** Returns a directory that takes the request for a freeze like a cgroup, and never confirms it. */
function unconfirmed(): string {
  const path = mkdtempSync(join(root, "cgroup-"));
  writeFileSync(join(path, "cgroup.freeze"), "0\n");
  writeFileSync(join(path, "cgroup.events"), "populated 1\nfrozen 0\n");
  return path;
}
