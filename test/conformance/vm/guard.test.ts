/**
 * The guard of a VM: even if any of the processes that supervise a service are killed, the service and its children end
 * within its lease.
 */

import { execFileSync } from "node:child_process";
import {
  closeSync,
  constants,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, describe, expect, test } from "vitest";

import type { VmSpec } from "../../../src/machine/model/records.ts";
import { sinceBootMs } from "../../../src/vm/boot-clock.ts";
import { findGuardSupport, guardSupport, startGuarded } from "../../../src/vm/guard.ts";
import { runnerDriver } from "../../../src/vm/runner-driver.ts";
import { commandLine, processState } from "../../../src/vm/vm-process.ts";
import { readWatchdog } from "../../../src/vm/watchdog.ts";
import { Fixture, type TestVm, forced, killAll, until } from "./fixture.ts";

const fixture = new Fixture("process");
const leaseMs = 6_000;
/** Additional time on a busy machine. */
const patienceMs = 30_000;

afterAll(() => fixture.end());

/** All subsets of the processes that supervise a VM when its daemon is dead. */
const keepers = ["watchdog", "lease", "parent", "sweeper"] as const;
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
  await fixture.driver().start(vm.spec, vm.uuid, 1, vm.dir, untilMs);
  await until(() => linesOf(vm).length === 3 || isLate(), patienceMs, "the service runs");
  const victims = await Promise.all(dead.map((keeper) => processOf(keeper, vm)));
  if (isLate()) {
    expect(ms).toBeLessThan(30_000);
    return served(ms * 3, dead);
  }
  for (const pid of victims) process.kill(pid, "SIGSTOP");
  killAll(victims);
  return { vm, untilMs };
}

async function processOf(keeper: (typeof keepers)[number], vm: TestVm): Promise<number> {
  if (keeper === "watchdog") return (await readWatchdog(vm.dir))?.pid ?? Number.NaN;
  const isRole = (argv: readonly string[]): boolean =>
    argv[1]?.endsWith("/guard.sh") === true && argv[2] === keeper && argv[3] === vm.uuid;
  return (
    readdirSync("/proc")
      .map(Number)
      .find((pid) => pid > 1 && isRole(commandLine(pid))) ?? Number.NaN
  );
}

describe("a service whose daemon does not renew its lease", { timeout: 120_000 }, () => {
  test.concurrent.each(combinations.map((dead) => [dead.join(", ") || "nothing else", dead] as const))(
    "ends in time if this process is killed: %s",
    async (_title, dead) => {
      const { vm, untilMs } = await served(3_000, dead);
      const pids = await pidsOf(vm);
      // No process is left that could end the children of the service. The kernel ends only the service itself, by the
      // parent death signal.
      const lost = dead.includes("watchdog") && dead.includes("sweeper") && dead.length > 2;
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
  const handle = await fixture.driver().start(vm.spec, vm.uuid, 1, vm.dir, sinceBootMs() + 600_000);
  await pidsOf(vm);
  const guard = await Promise.all((["lease", "parent", "sweeper"] as const).map((keeper) => processOf(keeper, vm)));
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
  const handle = await runnerDriver({ runnersDirectory }).start(vm.spec, vm.uuid, 1, vm.dir, sinceBootMs() + 600_000);
  const pids = await pidsOf(vm);
  expect(pids[0]).toBe(handle.identity.pid);
  process.kill(await processOf("lease", vm), "SIGKILL");
  expect(await handle.ended).toMatchObject({ how: "lease-expired" });
  await until(() => pids.every(isGone), patienceMs, "the hypervisor has ended");
  rmSync(runnersDirectory, { recursive: true });
}, 90_000);

/**
 * Gives `text` to the next reader of the lease, which is a named pipe. Later readers get a new pipe. Returns false if
 * the guard has ended the VM instead of reading.
 */
async function serveLease({ dir }: TestVm, text: string): Promise<boolean> {
  const lease = join(dir.path, "lease");
  execFileSync("mkfifo", [`${lease}.new`]);
  let pipe = -1;
  const isRead = (): boolean => {
    try {
      pipe = openSync(lease, constants.O_WRONLY | constants.O_NONBLOCK);
    } catch {
      // there is no reader yet
    }
    return pipe >= 0;
  };
  await until(() => isRead() || existsSync(join(dir.path, "fenced.json")), patienceMs, "the guard reads the lease");
  if (pipe < 0) return false;
  renameSync(`${lease}.new`, lease);
  writeSync(pipe, text);
  closeSync(pipe);
  return true;
}

async function guardedByPipe(): Promise<TestVm> {
  const vm = fixture.vm();
  mkdirSync(vm.dir.path, { recursive: true });
  execFileSync("mkfifo", [join(vm.dir.path, "lease")]);
  const command = { file: "sh", argv: ["-c", "sleep 600; exit", "-uuid", vm.uuid] };
  await startGuarded(command, "web", vm.dir, (await guardSupport()).link);
  return vm;
}

describe("a guard on a busy machine", { timeout: 90_000 }, () => {
  // A shell reads one byte at a time, so the daemon can renew the lease between its two halves.
  const torn = (): string => `${Math.floor(sinceBootMs()) + 600_000} ${Math.floor(sinceBootMs()) + 602_000}\n`;

  test("reads the lease again if it was renewed during the reading", async () => {
    const vm = await guardedByPipe();
    expect([await serveLease(vm, torn()), await serveLease(vm, torn())]).toEqual([true, true]);
    expect(fixture.running(vm)).not.toBeNull();
    expect(await serveLease(vm, "1 1\n")).toBe(true);
    await until(() => fixture.running(vm) === null, patienceMs, "the VM ends with the lease that is complete");
  });

  test("ends the VM if the lease is never complete", async () => {
    const vm = await guardedByPipe();
    for (let readings = 1; await serveLease(vm, torn()); readings++) expect(readings).toBeLessThan(10);
    await until(() => fixture.running(vm) === null, patienceMs, "the VM has ended");
  });

  test("does not end the VM for a lease that was valid when the reading began", async () => {
    const vm = await guardedByPipe();
    const lease = join(vm.dir.path, "lease");
    // This returns when the guard has begun to read, and keeps it waiting.
    const held = await open(lease, "w");
    const untilMs = Math.floor(sinceBootMs()) + 50;
    await until(() => sinceBootMs() > untilMs, patienceMs, "the lease that the guard reads is outdated");
    expect(await serveLease(vm, `${untilMs} ${untilMs}\n`)).toBe(true);
    await held.close();
    expect(await serveLease(vm, "1 1\n")).toBe(true);
    await until(() => fixture.running(vm) === null, patienceMs, "the VM has ended");
  });

  test.concurrent("that is late with the exit status does not count as killed", async () => {
    const vm = fixture.vm();
    const handle = await fixture.driver().start(vm.spec, vm.uuid, 1, vm.dir, sinceBootMs() + 600_000);
    const parent = await processOf("parent", vm);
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
    const handle = await runnerDriver({ runnersDirectory }).start(vm.spec, vm.uuid, 1, vm.dir, sinceBootMs() + 600_000);
    await until(() => commandLine(handle.identity.pid)[0] === "sleep", patienceMs, "the runner becomes its program");
    rmSync(runnersDirectory, { recursive: true });
    expect(await handle.status(5_000)).not.toBe("gone");
    expect(await handle.stop(forced)).toMatchObject({ how: "host-kill" });
    expect(isGone(handle.identity.pid)).toBe(true);
  });
});

/** Returns a directory in which `setpriv` is the one of busybox, as on Alpine; null if busybox is not installed. */
function busyboxPrograms(): string | null {
  try {
    const busybox = execFileSync("/bin/sh", ["-c", "command -v busybox"], { encoding: "utf8" }).trim();
    const directory = mkdtempSync(join(tmpdir(), "blixard-busybox-"));
    symlinkSync(busybox, join(directory, "setpriv"));
    return directory;
  } catch {
    return null;
  }
}

describe("a machine without setpriv --pdeathsig", { timeout: 90_000 }, () => {
  const programs = busyboxPrograms();
  const ownPath = process.env["PATH"] ?? "";
  afterAll(() => {
    process.env["PATH"] = ownPath;
    if (programs !== null) rmSync(programs, { recursive: true });
  });

  test.skipIf(programs === null)(
    "says what is missing, and ends a VM in time when daemon and watchdog are killed (needs busybox)",
    async () => {
      const PATH = `${programs}:${ownPath}`;
      expect(await findGuardSupport({ PATH })).toMatchObject({
        available: true,
        link: "",
        missing: expect.stringContaining("install util-linux"),
      });
      const vm = fixture.vm();
      process.env["PATH"] = PATH;
      const daemon = await fixture.leasingDaemon(vm, leaseMs);
      const watchdog = await processOf("watchdog", vm);
      killAll([watchdog, daemon.pid]);
      expect(fixture.running(vm)).toBe(daemon.identity.pid);
      await until(() => fixture.running(vm) === null, leaseMs + patienceMs, "the VM has ended");
      expect(await fixture.driver().adopt(vm.dir)).toMatchObject({ kind: "ended", exit: { how: "lease-expired" } });
    },
  );
});

test("a guard never empties the record of the watchdog, which the daemon may be reading", async () => {
  const vm = await guardedByPipe();
  const record = join(vm.dir.path, "fenced.json");
  const lease = await open(join(vm.dir.path, "lease"), "w");
  writeFileSync(record, "of the watchdog");
  const reading = await open(record);
  await lease.writeFile("1 1\n").finally(() => lease.close());
  await until(() => fixture.running(vm) === null, patienceMs, "the VM has ended");
  expect(await reading.readFile("utf8").finally(() => reading.close())).toBe("of the watchdog");
}, 90_000);

test("a VM that is killed before it reports its process is not said to lack its program", async () => {
  const vm = fixture.vm();
  mkdirSync(vm.dir.path, { recursive: true });
  const untilMs = Math.floor(sinceBootMs()) + patienceMs;
  writeFileSync(join(vm.dir.path, "lease"), `${untilMs} ${untilMs}\n`);
  const killer = join(vm.dir.path, "killer.sh");
  writeFileSync(killer, '[ "$3" != vm ] || kill -KILL $$; exec "$@"');
  const failure = await startGuarded({ file: "true", argv: [] }, "web", vm.dir, `sh ${killer}`).catch((error) => error);
  expect(failure.message).toMatch(/^VM web: its process ended before it ran true/);
  expect(failure.message).not.toContain("No such process");
}, 90_000);
