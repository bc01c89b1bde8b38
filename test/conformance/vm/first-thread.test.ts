/** /proc shows a process as a zombie when its first thread has ended. Its other threads must not run on unnoticed. */

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, expect, onTestFinished, test } from "vitest";

import type { VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import { runnerDriver } from "../../../src/drivers/runner-driver.ts";
import { processState } from "../../../src/drivers/vm-process.ts";
import { skipWithout } from "../../optional-programs.ts";
import { adopt, Fixture, forced, killAll, start, type TestVm, until } from "./fixture.ts";

/** Its first thread ends at a SIGTERM, and the other one stays. A killed process with threads passes through this. */
const lateThread = `
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>
static void *stay(void *unused) { for (;;) pause(); }
int main(void) {
  sigset_t term;
  pthread_t other;
  int received;
  sigemptyset(&term);
  sigaddset(&term, SIGTERM);
  sigprocmask(SIG_BLOCK, &term, NULL);
  pthread_create(&other, NULL, stay, NULL);
  dprintf(1, "%d\\n", getpid());
  sigwait(&term, &received);
  pthread_exit(NULL);
}`;

const fixture = new Fixture("process");
const runnersDirectory = mkdtempSync(join(tmpdir(), "blixard-runners-"));
const program = join(runnersDirectory, "threads/bin/microvm-run");
const patienceMs = 30_000;
const options = { timeout: 90_000 };

beforeEach((context) => {
  skipWithout(context, "gcc");
  mkdirSync(join(runnersDirectory, "threads/bin"), { recursive: true });
  if (!existsSync(program)) execFileSync("gcc", ["-pthread", "-o", program, "-x", "c", "-"], { input: lateThread });
});

afterAll(async () => {
  await fixture.end();
  rmSync(runnersDirectory, { recursive: true });
});

const runners = () => runnerDriver({ runnersDirectory });
const runnerVm = () => fixture.vm({ driver: "runner", image: "threads" as VmSpec["image"] });
const leased = ({ spec, uuid, dir }: TestVm) => ({
  spec,
  uuid,
  dir,
  generation: 1,
  leaseUntilMs: sinceBootMs() + 600_000,
});

function threadsOf(pid: number): number {
  try {
    return Number(/^Threads:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]);
  } catch {
    return 0;
  }
}

/** Waits until the program has both threads, and returns its pid. */
async function pidOf(vm: TestVm): Promise<number> {
  const path = join(vm.dir.path, "console.log");
  await until(() => existsSync(path) && readFileSync(path, "utf8").endsWith("\n"), patienceMs, "the program runs");
  const pid = Number(readFileSync(path, "utf8"));
  const startTime = processState(pid)?.startTime;
  onTestFinished(() => killAll(processState(pid)?.startTime === startTime ? [pid] : []));
  return pid;
}

async function endFirstThread(pid: number): Promise<void> {
  process.kill(pid, "SIGTERM");
  await until(() => [undefined, "Z"].includes(processState(pid)?.state), patienceMs, "its first thread has ended");
}

const lastThreadEnds = (pid: number) => until(() => threadsOf(pid) <= 1, patienceMs, "its last thread has ended");

test("a VM with a guard has not lost its lease or its guard", options, async () => {
  const vm = runnerVm();
  const handle = await runners().start(leased(vm));
  const pid = await pidOf(vm);
  expect(await handle.stop(forced)).toEqual({ how: "host-kill", code: null, signal: "SIGKILL" });
  expect(handle.lostGuard).toBe(false);
  await until(() => processState(pid) === null, patienceMs, "its last thread has ended");
});

test("a VM without a guard can be stopped", options, async () => {
  const vm = runnerVm();
  const handle = await start(runners(), vm);
  const pid = await pidOf(vm);
  expect(await handle.stop(forced)).toEqual({ how: "host-kill", code: null, signal: "SIGKILL" });
  expect(processState(pid)).toBeNull();
});

test("an adopted VM that counts as ended does not run on", options, async () => {
  const vm = runnerVm();
  (await start(runners(), vm)).close();
  const pid = await pidOf(vm);
  const handle = await adopt(runners(), vm);
  await endFirstThread(pid);
  await handle.ended;
  await lastThreadEnds(pid);
});

test("a VM that the next daemon finds ended does not run on", options, async () => {
  const vm = runnerVm();
  (await start(runners(), vm)).close();
  const pid = await pidOf(vm);
  await endFirstThread(pid);
  expect(await runners().adopt(vm.dir)).toMatchObject({ kind: "ended" });
  await lastThreadEnds(pid);
});

const withStraggler = () => fixture.vm({ run: { argv: ["sh", "-c", 'setsid "$0" & exec sleep 1000', program] } });

test("a process in a session of its own ends when its service is stopped", options, async () => {
  const vm = withStraggler();
  const handle = await start(fixture.driver(), vm);
  const pid = await pidOf(vm);
  await endFirstThread(pid);
  await handle.stop(forced);
  await lastThreadEnds(pid);
});

test("a process in a session of its own ends with its service, without a daemon", options, async () => {
  const vm = withStraggler();
  const daemon = await fixture.leasingDaemon(vm, 600_000);
  const pid = await pidOf(vm);
  await endFirstThread(pid);
  await daemon.kill();
  process.kill(daemon.identity.pid, "SIGKILL");
  await lastThreadEnds(pid);
});
