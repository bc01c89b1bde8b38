/** Until a restarted daemon has examined the directory of a VM, the VM may run (row P5). */

import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { openRunDirectories } from "../../../../src/daemon/host/run-directories.ts";
import { VmShutdown } from "../../../../src/daemon/worker/vm-shutdown.ts";
import { getVm } from "../../../../src/core/state-machine/state/query.ts";
import { create, name } from "../../core/state-machine/state-log.ts";
import { jobWorker } from "./job-worker.ts";
import { Scenario } from "../../core/worker/vms/scenario.ts";

function restarted(uuid: string, found: object, more: object = {}) {
  const real = openRunDirectories({ dataDir: "/nonexistent" });
  const runs = { ...real, list: async () => [real.of(uuid)] };
  const run = new Scenario();
  run.log.accept(create("db", { uuid }));
  const drivers = new Map([["qemu", { adopt: async () => found }]]);
  return jobWorker({ drivers, runs, state: () => run.log.state, ...more });
}

const running = (uuid: string, more = {}) => ({
  kind: "running",
  handle: { identity: { uuid }, launchedMs: 0, sight: async () => null, ...more },
});

test("the disk of a VM that turns out to run is not changed", async () => {
  const uuid = randomUUID();
  const { vms, executor } = restarted(uuid, running(uuid));
  const changed = vms.asJob(uuid, "restore", async () => "changed");
  executor.start([uuid]);
  await expect(changed).rejects.toMatchObject({ code: "WRONG_STATE", message: expect.stringContaining("the VM runs") });
});

test("the disk of a VM without a process, or without a directory, is changed after the wait", async () => {
  const uuid = randomUUID();
  const other = randomUUID();
  const { vms, executor } = restarted(uuid, { kind: "absent" });
  const done: string[] = [];
  const changes = [uuid, other].map((one) => vms.asJob(one, "restore", async () => done.push(one)));
  await delay(0);
  expect(done).toEqual([]);
  executor.start([uuid]);
  expect(vms.hasJob(uuid, "adopt")).toBe(true);
  await Promise.all(changes);
  expect(done).toEqual([other, uuid]);
});

test("a machine that shuts down at once still asks its guest to shut down", async () => {
  const run = new Scenario();
  run.log.accept(create("db", { uuid: randomUUID() }));
  const { uuid, owner: self } = getVm(run.log.state, name("db"))!;
  const stops: unknown[] = [];
  const handle = {
    status: async () => "running",
    stop: async (how: unknown) => (stops.push(how), { how: "host-stop" }),
  };
  const { vms, options, executor } = restarted(uuid, running(uuid, handle), { self, state: () => run.log.state });
  const ended = new VmShutdown(options, vms, () => executor).endVms(1_000);
  await delay(0);
  executor.start([uuid]);
  await ended;
  expect(stops).toEqual([{ graceMs: 1_000, force: false }]);
});

test("the trace has the request of a job before the driver gets it", async () => {
  const run = new Scenario();
  run.log.accept(create("db", { uuid: randomUUID() }));
  const { uuid, owner: self, spec } = getVm(run.log.state, name("db"))!;
  const order: unknown[] = [];
  const handle = {
    status: async () => "running",
    fitDisks: async () => (order.push("the driver fits the disks"), null),
    stop: async () => (order.push("the driver stops"), { how: "host-stop" }),
  };
  const traceStep = (line: { event: string; request?: string }) =>
    line.event === "AskDriver" && order.push(line.request);
  const more = { self, state: () => run.log.state, traceStep };
  const { vms, options, executor } = restarted(uuid, running(uuid, handle), more);
  executor.start([uuid]);
  await vms.asJob(uuid, "resize", async (grant) => vms.fitDisks(grant, spec));
  await new VmShutdown(options, vms, () => executor).endVms(1_000);
  expect(order).toEqual(["fit-disks", "the driver fits the disks", "shut-down", "the driver stops"]);
});

test("a machine that shuts down during a launch asks that guest to shut down, too", async () => {
  const run = new Scenario();
  const uuid = randomUUID();
  run.log.accept(create("db", { uuid, node: "n1" }));
  const stops: unknown[] = [];
  const { handle } = running(uuid, { status: async () => "running", stop: async (how: unknown) => stops.push(how) });
  let finish: (() => void) | undefined;
  const start = () => new Promise((resolve) => (finish = () => resolve(handle)));
  const runs = { ...openRunDirectories({ dataDir: "/nonexistent" }), list: async () => [] };
  const drivers = new Map([["process", { start }]]);
  const { vms, options, executor } = jobWorker({ drivers, runs, state: () => run.log.state, mayRun: () => true });
  executor.start([]);
  await expect.poll(() => finish).toBeDefined();
  const ended = new VmShutdown(options, vms, () => executor).endVms(1_000);
  await delay(0);
  finish?.();
  await ended;
  expect(stops).toEqual([{ graceMs: 1_000, force: false }]);
});

test("a machine that shuts down gives each guest its stop timeout, as far as time is left, and tells of a kill", async () => {
  const run = new Scenario();
  run.log.accept(create("db", { uuid: randomUUID(), stopTimeoutMs: 180_000 }));
  const { uuid, owner: self } = getVm(run.log.state, name("db"))!;
  const handle = { status: async () => "running", stop: async () => ({ how: "host-kill" }) };
  const { vms, options, executor } = restarted(uuid, running(uuid, handle), { self, state: () => run.log.state });
  executor.start([uuid]);
  const kills: unknown[] = [];
  const onEnd = async (_: string, killedAfterMs: number | null) => void kills.push(killedAfterMs);
  for (const mostMs of [600_000, 60_000])
    await new VmShutdown(options, vms, () => executor).endVms(1_000, { mostMs, onEnd });
  expect(kills).toEqual([180_000, 60_000]);
});
