/** Until a restarted daemon has examined the directory of a VM, the VM may run (row P5). */

import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { openRunDirectories } from "../../../../src/node/host/concrete.ts";
import type { ExecutorOptions } from "../../../../src/node/worker/executor-options.ts";
import { LocalVms } from "../../../../src/node/worker/local-vms.ts";
import { VmShutdown } from "../../../../src/node/worker/vm-shutdown.ts";
import { getVm } from "../../../../src/machine/state/query.ts";
import { create, name } from "../../machine/machine-log.ts";
import { Scenario } from "../../worker/vms/scenario.ts";

function restarted(uuid: string, found: object, more: object = {}) {
  const real = openRunDirectories({ dataDir: "/nonexistent" });
  const runs = { ...real, list: async () => [real.of(uuid)] };
  const drivers = new Map([["qemu", { adopt: async () => found }]]);
  const options = { drivers, runs, machine: () => new Scenario().log.state, ...more };
  const vms = new LocalVms(options as unknown as ExecutorOptions, () => undefined);
  vms.adoptions.expectAll();
  return { vms, options: options as unknown as ExecutorOptions };
}

const running = (uuid: string, more = {}) => ({
  kind: "running",
  handle: { identity: { uuid }, launchedMs: 0, ...more },
});

test("the disk of a VM that turns out to run is not changed", async () => {
  const uuid = randomUUID();
  const { vms } = restarted(uuid, running(uuid));
  const changed = vms.whileStopped(uuid, async () => "changed");
  vms.adoptions.expect([uuid]);
  expect(vms.isInUse(uuid)).toBe(true);
  await vms.perform({ kind: "adopt", uuid });
  await expect(changed).rejects.toMatchObject({ code: "WRONG_STATE", message: expect.stringContaining("the VM runs") });
});

test("the disk of a VM without a process, or without a directory, is changed after the wait", async () => {
  const uuid = randomUUID();
  const other = randomUUID();
  const { vms } = restarted(uuid, { kind: "absent" });
  const [changed, made] = [uuid, other].map((one) => vms.whileStopped(one, async () => one));
  vms.adoptions.expect([uuid]);
  expect(await made).toBe(other);
  expect(vms.isInUse(uuid)).toBe(true);
  await vms.perform({ kind: "adopt", uuid });
  expect(await changed).toBe(uuid);
});

test("the wait is limited, and names its cause", async () => {
  const uuid = randomUUID();
  const { vms } = restarted(uuid, { kind: "absent" });
  await expect(vms.adoptions.wait(uuid, 1)).rejects.toThrow(/has not adopted the VM yet/);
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
  const { vms, options } = restarted(uuid, running(uuid, handle), { self, machine: () => run.log.state });
  vms.adoptions.expect([uuid]);
  const ended = new VmShutdown(options, vms).endVms(1_000);
  await delay(0);
  await vms.perform({ kind: "adopt", uuid });
  await ended;
  expect(stops).toEqual([{ graceMs: 1_000, force: false }]);
});

test("a machine that shuts down gives each guest its stop timeout, as far as time is left, and tells of a kill", async () => {
  const run = new Scenario("n1", 7);
  run.log.accept(create("db", { uuid: randomUUID(), stopTimeoutMs: 180_000 }));
  const { uuid, owner: self } = getVm(run.log.state, name("db"))!;
  const handle = { status: async () => "running", stop: async () => ({ how: "host-kill" }) };
  const { vms, options } = restarted(uuid, running(uuid, handle), { self, machine: () => run.log.state });
  vms.adoptions.expect([uuid]);
  await vms.perform({ kind: "adopt", uuid });
  const kills: unknown[] = [];
  const onEnd = async (_: string, killedAfterMs: number | null) => void kills.push(killedAfterMs);
  for (const mostMs of [600_000, 60_000]) await new VmShutdown(options, vms).endVms(1_000, { mostMs, onEnd });
  expect(kills).toEqual([180_000, 60_000]);
});
