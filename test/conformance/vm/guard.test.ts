/**
 * The guard of a VM: even if any of the processes that supervise a service are killed, the service and its children end
 * within its lease.
 */

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from "node:fs";
import { renameSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { getPriority, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, describe, expect, test } from "vitest";

import { noDeadlineMs } from "../../../src/base/time-limits.ts";
import type { VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { ignore } from "../../../src/base/os/expected-errors.ts";
import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import { keeperTools, startGuarded } from "../../../src/drivers/supervision/guard.ts";
import { runnerDriver } from "../../../src/drivers/runner-driver.ts";
import { commandLine, parentOf, processState } from "../../../src/drivers/vm-process.ts";
import { endLease, Fixture, type TestVm, forced, killAll, until } from "./fixture.ts";
import { type Keepers, keepersIn, signalKeepers } from "./keepers.ts";

const fixture = new Fixture("process");
/** Additional time on a busy machine. */
const patienceMs = 30_000;

afterAll(() => fixture.end());

/** All subsets of the processes that supervise a VM when its daemon is dead. */
const keepers = ["watchdog", "guard", "keeper", "reader"] as const;
const combinations = Array.from({ length: 2 ** keepers.length }, (_, bits) =>
  keepers.filter((_name, at) => (bits >> at) % 2 === 1),
);

/** A service with one child in its process group and one in a session of its own. */
const service = [
  "sh",
  "-c",
  "sleep 1000 & echo child $!; setsid sh -c 'echo child $$; exec sleep 1000' & echo service $$; wait",
];

const isGone = (pid: number): boolean => [undefined, "Z", "X"].includes(processState(pid)?.state);

const linesOf = (vm: TestVm): readonly string[] => {
  const path = join(vm.dir.path, "console.log");
  return existsSync(path) ? readFileSync(path, "utf8").trim().split("\n") : [];
};

/** Returns the pids of the service and then of its children. */
async function pidsOf(vm: TestVm): Promise<readonly number[]> {
  await until(() => linesOf(vm).length === 3, patienceMs, "the service and its children run");
  return linesOf(vm)
    .toSorted()
    .toReversed()
    .map((line) => Number(line.split(" ")[1]));
}

/**
 * Starts a service, and kills some of its keepers while half of its lease is left. On a slow machine, the lease is
 * made longer.
 */
async function served(
  ms: number,
  dead: readonly (typeof keepers)[number][],
): Promise<{ readonly vm: TestVm; readonly untilMs: number }> {
  const vm = fixture.vm({ run: { argv: service } });
  const untilMs = sinceBootMs() + ms;
  const isLate = (): boolean => sinceBootMs() > untilMs - ms / 2;
  await fixture
    .driver()
    .start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir, leaseUntilMs: untilMs })
    .catch(ignore("LEASE_EXPIRED"));
  await until(() => linesOf(vm).length === 3 || isLate(), patienceMs, "the service runs");
  const victims = isLate() ? [] : dead.map((keeper) => processOf(keeper, vm));
  if (isLate()) {
    expect(ms).toBeLessThan(30_000);
    return served(ms * 3, dead);
  }
  for (const pid of victims) process.kill(pid, "SIGSTOP");
  killAll(victims);
  return { vm, untilMs };
}

const processOf = (keeper: keyof Keepers, vm: TestVm): number => keepersIn(vm.dir.path)[keeper];

describe("a service whose daemon does not renew its lease", { timeout: 120_000 }, () => {
  test.concurrent.each(combinations.map((dead) => [dead.join(", ") || "nothing else", dead] as const))(
    "ends in time if this process is killed: %s",
    async (_title, dead) => {
      const { vm, untilMs } = await served(3_000, dead);
      const pids = await pidsOf(vm);
      // No process is left that could search for the children of the service. The kernel ends the service itself.
      const lost = (["watchdog", "guard", "keeper"] as const).every((keeper) => dead.includes(keeper));
      const mustEnd = lost ? pids.slice(0, 1) : pids;
      await until(() => fixture.running(vm) === null && mustEnd.every(isGone), 2 * patienceMs, "all of it has ended");
      expect(sinceBootMs()).toBeLessThan(untilMs + patienceMs);
      killAll(pids.filter((pid) => !isGone(pid)));
    },
  );
});

test("a service ends in order when the machine shuts down: its guard outlives the SIGTERM that everybody gets", async () => {
  const vm = fixture.vm({
    run: {
      argv: [
        "sh",
        "-c",
        "trap 'sleep 1; exit 7' TERM; echo child 1; echo child 2; echo service $$; while :; do sleep 0.05; done",
      ],
    },
  });
  const handle = await fixture
    .driver()
    .start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir, leaseUntilMs: sinceBootMs() + 600_000 });
  await pidsOf(vm);
  const guard = (["guard", "keeper", "reader"] as const).map((keeper) => processOf(keeper, vm));
  for (const pid of [...guard, ...guard]) process.kill(pid, "SIGTERM");
  await delay(500);
  expect(await handle.status(5_000)).not.toBe("gone");
  process.kill(handle.identity.pid, "SIGTERM");
  expect(await handle.ended).toEqual({ how: "exited", code: 7, signal: null });
}, 90_000);

test("a runner that does not become its hypervisor, but starts it, ends together with it when its guard is killed", async () => {
  const runnersDirectory = mkdtempSync(join(tmpdir(), "blixard-runners-"));
  mkdirSync(join(runnersDirectory, "forks/bin"), { recursive: true });
  writeFileSync(
    join(runnersDirectory, "forks/bin/microvm-run"),
    "#!/bin/sh\nsleep 1000 &\necho child $!\necho child $!\necho service $$\nwait\n",
    { mode: 0o700 },
  );
  const vm = fixture.vm({ driver: "runner", image: "forks" as VmSpec["image"] });
  const handle = await runnerDriver({ runnersDirectory }).start({
    spec: vm.spec,
    uuid: vm.uuid,
    generation: 1,
    dir: vm.dir,
    leaseUntilMs: sinceBootMs() + 600_000,
  });
  const pids = await pidsOf(vm);
  expect(pids[0]).toBe(handle.identity.pid);
  process.kill(processOf("guard", vm), "SIGKILL");
  expect(await handle.ended).toMatchObject({ how: "lease-expired" });
  await until(() => pids.every(isGone), patienceMs, "the hypervisor has ended");
  rmSync(runnersDirectory, { recursive: true });
}, 90_000);

/** Puts a named pipe in the place of a file. It blocks whoever opens it, as a disk that hangs does. */
function block({ dir }: TestVm, file: string): string {
  const path = join(dir.path, file);
  execFileSync("mkfifo", [`${path}.pipe`]);
  renameSync(`${path}.pipe`, path);
  return path;
}

function emptyRun(): TestVm {
  const vm = fixture.vm();
  mkdirSync(vm.dir.path, { recursive: true });
  return vm;
}

/** Starts a guard without a watchdog. */
const guarded = ({ uuid, dir }: TestVm, script = "sleep 600; exit") =>
  startGuarded({ file: "sh", argv: ["-c", script, "-uuid", uuid] }, "web", dir);

const farMs = (): number => sinceBootMs() + 600_000;

/** Ends the lease soon, and waits until the guard has read that. Returns the deadline. */
async function endLeaseSoon(vm: TestVm): Promise<number> {
  const untilMs = Math.ceil(sinceBootMs()) + 5_000;
  endLease(vm, untilMs);
  writeFileSync(join(vm.dir.path, "freezer"), "thawing\n");
  await until(() => existsSync(join(vm.dir.path, "guard.until")), patienceMs, "the guard confirms the deadline");
  return untilMs;
}

describe("the launch", { timeout: 90_000 }, () => {
  test.concurrent("runs no program if the deadline passes while the guard waits for the lease", async () => {
    const vm = emptyRun();
    const lease = block(vm, "lease");
    const refusal = guarded(vm, "echo ran").catch((error: unknown) => error);
    const pipe = await open(lease, "w");
    const untilMs = Math.floor(sinceBootMs()) + 50;
    await until(() => sinceBootMs() > untilMs, patienceMs, "the deadline has passed");
    await pipe.writeFile(`${untilMs} ${untilMs}\n`).finally(() => pipe.close());
    expect(await refusal).toMatchObject({ code: "LEASE_EXPIRED" });
    expect(readFileSync(join(vm.dir.path, "driver.log"), "utf8")).toBe("");
  });

  test.concurrent("runs no program if the deadline passes while the new process waits for the disk", async () => {
    const vm = emptyRun();
    block(vm, "guard");
    endLease(vm, sinceBootMs() + 2_000);
    await expect(guarded(vm, "echo ran")).rejects.toMatchObject({ code: "LEASE_EXPIRED" });
    expect(readFileSync(join(vm.dir.path, "driver.log"), "utf8")).toBe("");
  });

  test.concurrent("runs no program if the lease is never complete", async () => {
    const vm = emptyRun();
    writeFileSync(join(vm.dir.path, "lease"), `${Math.floor(farMs())} ${Math.floor(farMs()) + 2_000}\n`);
    await expect(guarded(vm)).rejects.toMatchObject({ code: "LEASE_EXPIRED" });
  });

  test.concurrent("gives the VM neither the priority of its guard, nor its ignored signals or its files", async () => {
    const vm = emptyRun();
    endLease(vm, farMs());
    const { pid } = await guarded(vm, "exec sleep 600");
    await until(() => commandLine(pid)[0] === "sleep", patienceMs, "the program runs");
    expect(readFileSync(`/proc/${pid}/status`, "utf8")).toMatch(/^SigIgn:\s+0+$/m);
    // Whoever has started the tests may have left a descriptor with a high number open.
    const descriptors = readdirSync(`/proc/${pid}/fd`).filter((descriptor) => Number(descriptor) < 20);
    expect([getPriority(pid), descriptors]).toEqual([getPriority(), ["0", "1", "2"]]);
  });

  test.concurrent("of a VM that is killed before it reports its process does not blame its program", async () => {
    const vm = emptyRun();
    endLease(vm, farMs());
    block(vm, "guard");
    const failure = guarded(vm).catch((error: Error) => error.message);
    await until(() => fixture.running(vm) !== null, patienceMs, "the process exists");
    process.kill(fixture.running(vm)!, "SIGKILL");
    expect(await failure).toBe("VM web: its process ended before it ran sh: it was killed");
  });

  test("is refused on a machine without Perl, or with unknown system calls", () => {
    expect(() => keeperTools("")).toThrow("this machine has no perl");
    expect(() => keeperTools(undefined, "s390x")).toThrow("cannot be ended with its lease on s390x");
  });
});

describe("the timer", { timeout: 90_000 }, () => {
  async function servedAlone(): Promise<{ vm: TestVm; pids: readonly number[]; guard: Omit<Keepers, "watchdog"> }> {
    const vm = fixture.vm({ run: { argv: service } });
    (
      await fixture.driver().start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir, leaseUntilMs: farMs() })
    ).close();
    const pids = await pidsOf(vm);
    const { watchdog, ...guard } = keepersIn(vm.dir.path);
    process.kill(watchdog, "SIGKILL");
    return { vm, pids, guard };
  }

  test.concurrent("ends a service and its process group while all keepers are stopped", async () => {
    const { vm, pids, guard } = await servedAlone();
    const stray = pids.find((pid) => readFileSync(`/proc/${pid}/stat`, "utf8").split(" ")[4] === String(pid))!;
    const untilMs = await endLeaseSoon(vm);
    signalKeepers(guard, "SIGSTOP");
    await until(() => pids.some(isGone), patienceMs, "the kernel kills");
    expect(sinceBootMs()).toBeGreaterThanOrEqual(untilMs);
    await until(() => pids.every((pid) => pid === stray || isGone(pid)), patienceMs, "the group has ended");
    signalKeepers(guard, "SIGCONT");
    await until(() => isGone(stray), patienceMs, "the keeper has killed the child that has left the group");
    expect(await fixture.driver().adopt(vm.dir)).toMatchObject({ kind: "ended", exit: { how: "lease-expired" } });
  });

  test.concurrent("moves with a renewal, and a VM that becomes pinned loses it", async () => {
    const { vm, pids, guard } = await servedAlone();
    const untilMs = await endLeaseSoon(vm);
    endLease(vm, noDeadlineMs);
    const confirmed = (): number => Number(readFileSync(join(vm.dir.path, "guard.until"), "utf8"));
    await until(() => confirmed() === noDeadlineMs, patienceMs, "the guard knows that the VM is pinned");
    signalKeepers(guard, "SIGSTOP");
    await until(() => sinceBootMs() > untilMs + 1_500, patienceMs, "the former deadline has passed");
    expect(pids.filter(isGone)).toEqual([]);
    signalKeepers(guard, "SIGCONT");
  });

  test.concurrent("is in the parent of the VM, which holds no file of a disk", async () => {
    const { vm, guard } = await servedAlone();
    expect(parentOf(fixture.running(vm)!)).toBe(guard.guard);
    const files = readdirSync(`/proc/${guard.guard}/fd`).map((file) => readlinkSync(`/proc/${guard.guard}/fd/${file}`));
    // With some builds of Node.js, each process inherits /dev/urandom from the main process of Vitest.
    expect(files.filter((file) => !/^(pipe:|\/dev\/(null|urandom)$|\/proc\/uptime$)/.test(file))).toEqual([]);
  });
});

describe("the end of a VM", { timeout: 90_000 }, () => {
  test.concurrent.each(["guard", "watchdog"] as const)(
    "by its %s comes before the note, and counts as that of the lease without one",
    async (who) => {
      const vm = fixture.vm();
      const handle = await fixture
        .driver()
        .start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir, leaseUntilMs: farMs() });
      // The timer stays far away, because the guard does not learn the deadline.
      const { watchdog, guard, keeper } = keepersIn(vm.dir.path);
      const stopped = who === "guard" ? { watchdog, guard } : { keeper };
      signalKeepers(stopped, "SIGSTOP");
      block(vm, `fenced.json.${who}.new`);
      endLease(vm, sinceBootMs());
      await until(() => isGone(handle.identity.pid), patienceMs, "the VM has ended");
      signalKeepers(stopped, "SIGCONT");
      expect([(await handle.ended).how, handle.lostGuard]).toEqual(["lease-expired", false]);
      expect(existsSync(join(vm.dir.path, "fenced.json"))).toBe(false);
    },
  );

  test.concurrent("by a SIGKILL before the deadline is not that of the lease, however late the daemon comes", async () => {
    const vm = fixture.vm();
    const handle = await fixture
      .driver()
      .start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir, leaseUntilMs: farMs() });
    handle.close();
    const untilMs = await endLeaseSoon(vm);
    process.kill(handle.identity.pid, "SIGKILL");
    await until(() => sinceBootMs() > untilMs, patienceMs, "the deadline has passed");
    expect(await handle.ended).toMatchObject({ how: "signal", signal: "SIGKILL" });
  });
});

describe("a guard on a busy machine", { timeout: 90_000 }, () => {
  test.concurrent("ignores a lease that is incomplete", async () => {
    const vm = emptyRun();
    endLease(vm, farMs());
    await guarded(vm);
    for (const text of ["1 12\n", "1 ", "1 1\n"]) {
      expect(fixture.running(vm)).not.toBeNull();
      const pipe = await open(block(vm, "lease"), "w");
      writeFileSync(join(vm.dir.path, "lease.new"), text);
      renameSync(join(vm.dir.path, "lease.new"), join(vm.dir.path, "lease"));
      await pipe.writeFile(text).finally(() => pipe.close());
    }
    await until(() => fixture.running(vm) === null, patienceMs, "the VM ends with the lease that is complete");
  });

  test.concurrent("that is late with the exit status does not count as killed", async () => {
    const vm = fixture.vm();
    const handle = await fixture
      .driver()
      .start({ spec: vm.spec, uuid: vm.uuid, generation: 1, dir: vm.dir, leaseUntilMs: sinceBootMs() + 600_000 });
    const parent = processOf("guard", vm);
    process.kill(parent, "SIGSTOP");
    process.kill(handle.identity.pid, "SIGKILL");
    const exit = await handle.ended.finally(() => process.kill(parent, "SIGCONT"));
    expect([exit.how, handle.lostGuard]).toEqual(["unknown", false]);
  });

  // A process shows no uuid during `exec`, which can take seconds on such a machine. This runner never shows it again.
  test.concurrent("keeps a VM whose process does not show its uuid, and the daemon can stop it", async () => {
    const runnersDirectory = mkdtempSync(join(tmpdir(), "blixard-runners-"));
    mkdirSync(join(runnersDirectory, "bare/bin"), { recursive: true });
    const script = "#!/bin/sh\nexec env -i sleep 100\n";
    writeFileSync(join(runnersDirectory, "bare/bin/microvm-run"), script, { mode: 0o700 });
    const vm = fixture.vm({ driver: "runner", image: "bare" as VmSpec["image"] });
    const handle = await runnerDriver({ runnersDirectory }).start({
      spec: vm.spec,
      uuid: vm.uuid,
      generation: 1,
      dir: vm.dir,
      leaseUntilMs: sinceBootMs() + 600_000,
    });
    await until(() => commandLine(handle.identity.pid)[0] === "sleep", patienceMs, "the runner becomes its program");
    rmSync(runnersDirectory, { recursive: true });
    expect(await handle.status(5_000)).not.toBe("gone");
    expect(await handle.stop(forced)).toMatchObject({ how: "host-kill" });
    expect(isGone(handle.identity.pid)).toBe(true);
  });
});
