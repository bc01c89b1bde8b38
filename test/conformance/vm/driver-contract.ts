/** The contract of VM drivers. `process.test.ts`, `qemu.test.ts` and `runner.test.ts` run it. */

import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { afterAll, describe, expect, test } from "vitest";

import type { DriverName, Name } from "../../../src/core/state-machine/model/records.ts";
import { readConsole } from "../../../src/drivers/guests/console-log.ts";
import { readIdentity } from "../../../src/drivers/run-directory.ts";
import { forcedEnd } from "../../../src/drivers/supervised-vm.ts";
import { processState } from "../../../src/drivers/vm-process.ts";
import { adopt, bootMs, Fixture, forced, graceful, start, type TestVm, until } from "./fixture.ts";
import { describeExec, describeNoPause, describePause } from "./guest-contract.ts";
import { describeSightings } from "./sighting-contract.ts";
import { describeWatchdog } from "./watchdog-contract.ts";
import { withRecords } from "./disk-records.ts";

/** Maximum duration of a forced stop, with a margin for a busy machine. */
const forcedEndMs = forcedEnd.quitMs + forcedEnd.terminateMs + 5_000;

const timeout = { timeout: 2 * bootMs } as const;

/** Abilities that not every driver has. */
export interface Abilities {
  readonly pauses: boolean;
  /** Whether the guest records how it ended, which says more than an exit code. */
  readonly recordsExit: boolean;
  /** Whether every VM has a lease and therefore a guard: see `guard.pl`. */
  readonly leased?: boolean;
}

export function describeDriverContract(
  name: DriverName,
  abilities: Abilities = { pauses: true, recordsExit: true },
): void {
  const leased = abilities.leased === true;
  // Most of these tests mostly wait, so they run in parallel. Guests of QEMU need the processor to boot.
  const side = name === "qemu" ? describe : describe.concurrent;
  side(`the ${name} driver${leased ? ", VMs with a lease" : ""}`, timeout, () => {
    const fixture = new Fixture(name, leased ? 600_000 : null);
    afterAll(() => fixture.end());
    describeLifecycle(fixture);
    if (abilities.pauses) describePause(fixture);
    else describeNoPause(fixture);
    describeExec(fixture);
    describeFailures(fixture);
    describeEnds(fixture, abilities);
    describeRestart(fixture, abilities);
    describeForeignProcesses(fixture);
    if (name !== "qemu") describeTasks(fixture); // QEMU runs only VMs
    describeBadInput(fixture);
    describeWatchdog(fixture);
    describeSightings(fixture, abilities);
  });
}

function describeLifecycle(fixture: Fixture): void {
  test("a VM starts, becomes ready, stops and is removed, and each step can be repeated", async () => {
    const vm = fixture.vm({ diskMib: 16 });
    const driver = fixture.driver();
    const [first, second] = await Promise.all([start(driver, vm), start(driver, vm)]);
    await first.ready(bootMs);
    const third = await start(driver, vm);
    expect([second.identity, third.identity]).toEqual([first.identity, first.identity]);
    expect(fixture.running(vm)).toBe(first.identity.pid);
    expect(await first.status(5_000)).toBe("running");
    expect(statSync(join(vm.dir.path, "identity.json")).mode & 0o777).toBe(0o600);
    expect(statSync(vm.dir.path).mode & 0o777).toBe(0o700);
    expect(statSync(join(vm.dir.path, "disk.raw"))).toMatchObject({ size: 16 * 1024 * 1024, blocks: 0 });
    expect((await readConsole(vm.dir, { tail: 1 })).text).toMatch(/^blixard-guest: ready .*host=web/);

    await expect(driver.remove(withRecords(vm.dir))).rejects.toMatchObject({ code: "WRONG_STATE" });
    expect(await Promise.all([first.stop(graceful), first.stop(graceful)])).toEqual([hostStop, hostStop]);
    expect(await first.stop(forced)).toEqual(hostStop);
    expect([await first.ended, await first.status(1_000)]).toEqual([hostStop, "gone"]);
    expect(await fixture.driver().adopt(vm.dir)).toEqual({
      kind: "ended",
      exit: hostStop,
      generation: expect.any(Number),
    });

    // No record says that the VM is deleted, and its disk has data.
    writeFileSync(join(vm.dir.path, "disk.raw"), "data", { flag: "r+" });
    await expect(driver.remove({ ...vm.dir, records: undefined })).rejects.toMatchObject({ code: "CONFLICT" });
    await driver.remove(withRecords(vm.dir));
    await driver.remove(withRecords(vm.dir));
    expect(existsSync(vm.dir.path)).toBe(false);
    expect(await driver.adopt(vm.dir)).toEqual({ kind: "absent" });
  });
}

function describeFailures(fixture: Fixture): void {
  test("a VM starts again after a SIGKILL that left its sockets", async () => {
    const vm = fixture.vm({ diskMib: 1 });
    const driver = fixture.driver();
    const first = await start(driver, vm);
    await until(
      async () => (await first.status(5_000)) === "starting" || (await first.status(5_000)) === "running",
      bootMs,
      "it answers",
    );
    process.kill(first.identity.pid, "SIGKILL");
    expect(await first.ended).toEqual({ how: "signal", code: null, signal: "SIGKILL" });
    const left = readdirSync(vm.dir.path);
    if (vm.spec.driver === "qemu") expect(left).toEqual(expect.arrayContaining(["pid", "qmp.sock", "serial.sock"]));

    const second = await start(driver, vm);
    expect(second.identity.pid).not.toBe(first.identity.pid);
    await until(async () => (await second.status(5_000)) !== "unresponsive", bootMs, "it answers");
    expect(await second.stop(forced)).toMatchObject({ how: "host-kill" });
  });

  test("a guest that is not ready by the boot deadline is reported, and can be ended", async () => {
    const vm = fixture.vm();
    const handle = await start(fixture.driver("never-ready"), vm);
    await expect(handle.ready(300)).rejects.toMatchObject({
      code: "TIMEOUT",
      message: expect.stringContaining("300 ms"),
    });
    expect(handle.lateBoot).toMatch(/console/);
    expect(await handle.status(5_000)).toBe("starting");
    expect(await handle.stop(forced)).toMatchObject({ how: "host-kill" });
    await expect(handle.ready(300)).rejects.toMatchObject({
      code: "DRIVER_FAILED",
      message: expect.stringContaining("host-kill"),
    });
  });
}

function describeEnds(fixture: Fixture, { recordsExit }: Abilities): void {
  test("a guest that ignores a graceful stop is killed and reported as such", async () => {
    const handle = await start(fixture.driver("ignore-stop"), fixture.vm());
    await handle.ready(bootMs);
    const begin = performance.now();
    expect(await handle.stop({ graceMs: 1_000, force: false })).toMatchObject({ how: "host-kill" });
    expect(performance.now() - begin).toBeGreaterThanOrEqual(1_000);
  });

  test("a guest that is asked to stop during its boot stops as soon as it can", async () => {
    const handle = await start(fixture.driver(), fixture.vm());
    expect(await handle.stop({ graceMs: bootMs, force: false })).toMatchObject({ how: "host-stop" });
  });

  test("a guest that powers itself off is not reported as stopped by its host", async () => {
    const handle = await start(fixture.driver("poweroff-after:0"), fixture.vm());
    const how = recordsExit ? "guest-shutdown" : "unknown";
    expect(await handle.ended).toEqual({ how, code: 0, signal: null });
    expect(await handle.stop(graceful)).toMatchObject({ how });
  });

  test("a guest that panics is reported as crashed", async () => {
    const handle = await start(fixture.driver("panic-after:0"), fixture.vm());
    expect(await handle.ended).toMatchObject({ how: "crash", signal: null });
  });

  test("a SIGTERM that the driver did not send is reported as the signal", async () => {
    const handle = await start(fixture.driver(), fixture.vm());
    await until(async () => ["starting", "running"].includes(await handle.status(5_000)), bootMs, "it answers");
    process.kill(handle.identity.pid, "SIGTERM");
    // A guest that is able to shut down by itself exits with 0. The reason is known only if the guest records it.
    const byItself = { how: "unknown", code: 0 };
    const exit = await handle.ended;
    expect(exit).toMatchObject(!recordsExit && exit.code === 0 ? byItself : { how: "signal", signal: "SIGTERM" });
  });
}

function describeRestart(fixture: Fixture, { recordsExit, leased = false }: Abilities): void {
  test("a VM continues after its daemon was killed, is adopted with the same pid, and can be ended also if it is paused", async () => {
    const vm = fixture.vm();
    const daemon = await fixture.daemon(vm);
    await daemon.kill();
    const driver = fixture.driver();
    const adopted = await adopt(driver, vm);
    expect(adopted.identity).toEqual(daemon.identity);
    expect(sessionOf(adopted.identity.pid)).toBe(adopted.identity.pid);
    expect(adopted.identity.generation).toBe(7);
    await adopted.ready(bootMs);
    expect((await start(driver, vm)).identity).toEqual(daemon.identity);

    process.kill(adopted.identity.pid, "SIGSTOP");
    await until(() => processState(adopted.identity.pid)?.state === "T", 5_000, "it is stopped");
    let begin = performance.now();
    expect(await adopted.status(500)).toBe("unresponsive");
    // The limit is not the driver's own timeout, because a busy machine may take seconds.
    expect(performance.now() - begin).toBeLessThan(10_000);
    begin = performance.now();
    expect(await adopted.stop(forced)).toMatchObject({ how: "host-kill" });
    expect(performance.now() - begin).toBeLessThan(forcedEndMs + 20_000);
    expect(fixture.running(vm)).toBeNull();
  });

  test("the end of a VM while no daemon was running is reported later", async () => {
    const vm = fixture.vm();
    const daemon = await fixture.daemon(vm, "poweroff-after:1");
    await daemon.kill();
    await until(() => fixture.running(vm) === null, bootMs, "it has powered itself off");
    expect(await fixture.driver().adopt(vm.dir)).toEqual({
      kind: "ended",
      exit: { how: recordsExit ? "guest-shutdown" : "unknown", code: leased ? 0 : null, signal: null },
      generation: expect.any(Number),
    });
  });

  test(`an adopted VM that another process kills is reported ${leased ? "with the signal, by its guard" : "without a reason"}`, async () => {
    const vm = fixture.vm();
    const daemon = await fixture.daemon(vm);
    await daemon.kill();
    const adopted = await adopt(fixture.driver(), vm);
    process.kill(adopted.identity.pid, "SIGKILL");
    expect(await adopted.ended).toEqual(
      leased ? { how: "signal", code: null, signal: "SIGKILL" } : { how: "unknown", code: null, signal: null },
    );
  });

  test.each(["lost", "damaged"])(
    "a VM whose identity file is %s is found by its uuid, and not started twice",
    async (what) => {
      const vm = fixture.vm();
      const first = await start(fixture.driver(), vm);
      first.close();
      writeFileSync(
        join(vm.dir.path, "identity.json"),
        what === "lost" ? JSON.stringify({ ...(await readIdentity(vm.dir)), pid: null }) : "{",
      );
      const second = await start(fixture.driver(), vm);
      expect(second.identity).toEqual({ ...first.identity, generation: what === "lost" ? 1 : 0 });
      await second.stop(forced);
    },
  );
}

function describeForeignProcesses(fixture: Fixture): void {
  test("an identity file with the pid of another process is reported as foreign, and that process continues", async () => {
    const vm = fixture.vm();
    const driver = fixture.driver();
    await (await start(driver, vm)).stop(forced);
    const stranger = fixture.child("sleep", ["600"]);
    const pid = stranger.pid ?? 0;
    const startTime = processState(pid)?.startTime;
    writeIdentity(vm, { ...(await readIdentity(vm.dir)), pid, startTime });
    expect(await fixture.driver().adopt(vm.dir)).toEqual({
      kind: "foreign",
      reason: expect.stringContaining(`process ${pid}`),
    });
    await fixture.driver().remove(withRecords(vm.dir));
    expect(processState(pid)?.startTime).toBe(startTime);
    expect([stranger.exitCode, stranger.signalCode]).toEqual([null, null]);
  });

  test("a VM counts as ended if its pid belongs to a later process", async () => {
    const vm = fixture.vm();
    const driver = fixture.driver();
    await (await start(driver, vm)).stop(forced);
    const stranger = fixture.child("sleep", ["600"]);
    writeIdentity(vm, { ...(await readIdentity(vm.dir)), pid: stranger.pid ?? 0 });
    expect(await fixture.driver().adopt(vm.dir)).toMatchObject({ kind: "ended", exit: { how: "host-kill" } });
    expect([stranger.exitCode, stranger.signalCode]).toEqual([null, null]);
  });

  test("a VM ended with its machine if that has restarted, even if a process has the same pid and start time", async () => {
    const vm = fixture.vm();
    await (await start(fixture.driver(), vm)).stop(forced);
    const { pid = 0 } = fixture.child("sleep", ["600"]);
    const startTime = processState(pid)?.startTime;
    writeIdentity(vm, { ...(await readIdentity(vm.dir)), pid, startTime, boot: "an earlier one" });
    const ended = { kind: "ended", endedWithMachine: true };
    expect(await fixture.driver().adopt(vm.dir)).toMatchObject({ ...ended, generation: 1 });
    // A power failure may also have lost the file.
    rmSync(join(vm.dir.path, "identity.json"));
    expect(await fixture.driver().adopt(vm.dir)).toMatchObject({ ...ended, generation: 0 });
  });
}

function describeTasks(fixture: Fixture): void {
  test("the attempt of a task is known if a power failure has left nothing else", async () => {
    const vm = fixture.vm({ name: "task/report" as Name });
    await (await start(fixture.driver(), vm)).stop(forced);
    for (const file of readdirSync(vm.dir.path)) if (file !== "attempt.json") rmSync(join(vm.dir.path, file));
    expect(await fixture.driver().adopt(vm.dir)).toMatchObject({ endedWithMachine: true, generation: 1 });
  });
}

function describeBadInput(fixture: Fixture): void {
  test.each([
    ["a name with a comma", { name: "web,id=x" as Name }, "INVALID_ARGUMENT"],
    ["a name with a newline", { name: "web\n" as Name }, "INVALID_ARGUMENT"],
    ["no memory", { memoryMib: 0 }, "INVALID_ARGUMENT"],
    ["half a processor", { cpus: 0.5 }, "INVALID_ARGUMENT"],
    ["a negative disk", { diskMib: -1 }, "INVALID_ARGUMENT"],
    ["an unknown image", { image: "windows" as Name }, "NOT_FOUND"],
  ])("%s is refused, and no process is started", async (_, change, code) => {
    const vm = fixture.vm(change);
    await expect(start(fixture.driver(), vm)).rejects.toMatchObject({ name: "UserError", code });
    expect(fixture.running(vm)).toBeNull();
    await fixture.driver().remove(withRecords(vm.dir));
  });
}

const hostStop = { how: "host-stop", code: 0, signal: null };

/**
 * Field 6 of /proc/PID/stat. A VM must lead its own session, so that a hangup of the daemon's terminal does not end it.
 */
function sessionOf(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  return Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[6 - 3]);
}

function writeIdentity(vm: TestVm, identity: unknown): void {
  writeFileSync(join(vm.dir.path, "identity.json"), JSON.stringify(identity));
}
