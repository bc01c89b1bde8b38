/**
 * CPU time that the samples for graphs cost a worker, in the daemon and in QEMU: `npm run bench -- sampling`. Periods
 * with and without the work alternate, and their difference counts. Exits with 1 if 100 VMs cost 1 % of a processor or
 * more.
 *
 * A hundred emulated guests would keep this machine busy. So these QEMUs are paused, and a few guests that run show
 * what the question to a guest agent adds.
 */

import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";

import { guestNics } from "../src/core/state-machine/model/vms/guest-identity.ts";
import type { Name } from "../src/core/state-machine/model/records.ts";
import type { ReplicatedState } from "../src/core/state-machine/state/state.ts";
import { usageEveryMs } from "../src/daemon/worker/usage-keeper.ts";
import { guestsInRound, UsageSampler } from "../src/daemon/worker/usage-sampler.ts";
import { TimeSeriesFiles } from "../src/monitoring/usage/time-series-files.ts";
import type { VmHandle } from "../src/drivers/driver.ts";
import { bootMs, Fixture, start } from "../test/conformance/vm/fixture.ts";

const { values } = parseArgs({
  options: { vms: { type: "string", default: "100" }, rounds: { type: "string", default: "21" } },
});
const vmCount = Number(values.vms);
const rounds = Number(values.rounds);
const guestCount = 4;
const periodMs = 1_200;
const fixture = new Fixture("qemu");
const driver = fixture.driver();
const directory = mkdtempSync(join(tmpdir(), "blixard-bench-"));

async function startVm(name: string) {
  const vm = fixture.vm({ name: name as Name, diskMib: 8 });
  await driver.makeVolume(vm.spec, vm.dir);
  return { ...vm, owner: "self", handle: await start(driver, vm) };
}

/** The scheduler counts in nanoseconds; /proc/PID/stat would count in hundredths of a second. */
function threadTimes(handles: readonly VmHandle[]): ReadonlyMap<string, number> {
  const threads = handles.flatMap(({ identity: { pid } }) =>
    readdirSync(`/proc/${pid}/task`).map((thread) => `/proc/${pid}/task/${thread}/schedstat`),
  );
  const msOf = (path: string): number => {
    try {
      return Number.parseInt(readFileSync(path, "latin1")) / 1e6;
    } catch {
      return 0; // the thread has ended
    }
  };
  return new Map(threads.map((path) => [path, msOf(path)]));
}

type Work = (round: number) => Promise<unknown>;

/** Returns the CPU milliseconds that a round of `work` takes more than one of `other`. */
async function costOf(handles: readonly VmHandle[], work: Work, other: Work) {
  const cost = { daemon: 0, qemu: 0 };
  for (let round = 0; round < rounds; round++)
    for (const [sign, act] of [[1, work] as const, [-1, other] as const]) {
      const before = threadTimes(handles);
      const own = process.cpuUsage();
      await Promise.all([act(round), delay(periodMs)]);
      const { user, system } = process.cpuUsage(own);
      cost.daemon += (sign * (user + system)) / 1000 / rounds;
      for (const [path, ms] of threadTimes(handles))
        cost.qemu += (sign * Math.max(0, ms - (before.get(path) ?? 0))) / rounds;
    }
  return cost;
}

async function costOfSampling() {
  const vms: Awaited<ReturnType<typeof startVm>>[] = [];
  const names = Array.from({ length: vmCount }, (_, at) => `vm-${at}`).values();
  const startPaused = async (): Promise<void> => {
    for (const name of names) {
      const vm = await startVm(name);
      await vm.handle.pause(bootMs);
      vms.push(vm);
    }
  };
  await Promise.all([startPaused(), startPaused(), startPaused()]);
  const handles = new Map(vms.map(({ uuid, handle }) => [uuid, handle]));
  const state = {
    vmUuids: new Map(vms.map(({ uuid, spec }) => [uuid, spec.name])),
    vms: new Map(vms.map((vm) => [vm.spec.name, vm])),
  } as unknown as ReplicatedState;
  const files = new TimeSeriesFiles(directory);
  const parts = { self: "self", state: () => state, executor: { handles: () => handles } };
  const sampler = new UsageSampler({ ...parts, networks: { pids: () => [] } }, files);
  const { sample, save, news, tidy } = usageEveryMs;
  const round: Work = async (number) => {
    await sampler.sampleAll();
    for (let ms = 0; ms < sample; ms += news) await sampler.sampleNew();
    for (let ms = 0; ms < sample; ms += tidy) await files.list();
    if (number % (save / sample) === 0) await files.save();
  };
  for (const number of [0, 0]) await Promise.all([round(number), delay(periodMs)]);
  const cost = await costOf([...handles.values()], round, async () => undefined);
  const sampled = sampler.running().filter(({ measured }) => measured.meter.latest?.values.diskRead === 0);
  if (sampled.length !== vmCount) throw new Error(`only ${sampled.length} VMs have a sample of their disk`);
  await Promise.all(vms.map(({ handle }) => handle.stop({ graceMs: 0, force: true })));
  return { daemon: cost.daemon / vmCount, qemu: cost.qemu / vmCount };
}

async function costOfAgents() {
  const guests = await Promise.all(Array.from({ length: guestCount }, (_, at) => startVm(`guest-${at}`)));
  await Promise.all(guests.map(({ handle }) => handle.ready(bootMs)));
  let answers = 0;
  const ask = (withAgent: boolean) => () =>
    Promise.all(
      guests.map(async ({ spec, uuid, handle }) => {
        const counts = await handle.counts(withAgent ? guestNics(spec, uuid).map(({ mac }) => mac) : []);
        answers += counts?.interfaces.length ?? 0;
      }),
    );
  for (let warm = 0; warm < 4; warm++) await Promise.all([ask(true)(), delay(periodMs)]);
  answers = 0;
  const handles = guests.map(({ handle }) => handle);
  const { daemon, qemu } = await costOf(handles, ask(true), ask(false));
  // Of 100 guests, only some are asked in each round.
  const share = guestsInRound / 100 / guestCount;
  if (answers < 0.9 * guestCount * rounds) throw new Error(`the agents have answered only ${answers} times`);
  return { daemon: daemon * share, qemu: qemu * share };
}

// The connections to QEMU do not keep this process alive.
const alive = setInterval(() => undefined, 60_000);
try {
  const { accel } = await driver.probe();
  const costs = { [`${vmCount} QEMUs`]: await costOfSampling(), [`guest agents (${accel})`]: await costOfAgents() };
  const percent = (msForEach: number): number => (100 * 100 * msForEach) / usageEveryMs.sample;
  let total = 0;
  console.log("percent of one processor, for 100 VMs");
  for (const [what, { daemon, qemu }] of Object.entries(costs)) {
    console.log(`${what}: ${percent(daemon).toFixed(2)} in the daemon, ${percent(qemu).toFixed(2)} in QEMU`);
    total += percent(daemon + qemu);
  }
  console.log(`together: ${total.toFixed(2)}`);
  if (total >= 1) process.exitCode = 1;
} finally {
  await fixture.end();
  clearInterval(alive);
  rmSync(directory, { recursive: true });
}
