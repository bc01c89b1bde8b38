/**
 * Placement with many objects: its duration with 10,000 VMs, and simultaneous creates with limited room (rows W2, W3).
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { median } from "../../../../../bench/medians.ts";
import { validateCommand } from "../../../../../src/core/state-machine/apply.ts";
import { getVm, listWorkers } from "../../../../../src/core/state-machine/state/query.ts";
import type { PlacementPolicy, PublishedPort, VmRecord } from "../../../../../src/core/state-machine/model/records.ts";
import { stateFromRows } from "../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, worker } from "../state-log.ts";
import { seed } from "../../../../seeds.ts";

const workers = 100;
const vms = 10_000;
const policies: readonly (PlacementPolicy | undefined)[] = [
  undefined,
  { strategy: "bin-pack" },
  { strategy: "round-robin" },
  { strategy: "spread", label: "zone", apart: ["app=rare"] },
  { strategy: "locality", label: "zone=z3", near: ["app=a7"], preferApart: ["app=a8"] },
];

/** Makes 100 workers with 100 VMs each. */
function crowded(): StateLog {
  const log = StateLog.started();
  for (let at = 0; at < workers; at += 1)
    log.accept({
      ...worker(`n${at}`, { cpus: 4_000, memoryMib: 1_000_000, drivers: ["process", "qemu"] }),
      labels: [`zone=z${at % 5}`],
    } as never);
  log.accept(create("first", { node: "n0" }));
  const first = getVm(log.state, "first") as VmRecord;
  const rows = [...log.rows.values()].filter(({ table }) => table !== "vm");
  for (let at = 0; at < vms; at += 1) {
    const publish: PublishedPort[] = [
      { protocol: "tcp", address: "0.0.0.0", port: 1_000 + Math.floor(at / workers), guestPort: 80 },
    ];
    const spec = { ...first.spec, name: name(`vm${at}`), labels: [`app=a${at % 10}`], publish };
    rows.push({
      table: "vm",
      key: spec.name,
      value: JSON.stringify({ ...first, spec, uuid: `uuid-${spec.name}`, owner: `n${at % workers}` }),
    });
  }
  const full = new StateLog(stateFromRows(rows));
  full.index = log.index;
  return full;
}

/** Returns the processor time of `work` in milliseconds. A busy machine interrupts long work more often than short. */
function msOf(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

/** The duration of {@link referenceWork} in milliseconds on an idle processor with 2.1 GHz. */
const referenceIdleMs = 0.3;

/**
 * A fixed amount of work that resembles a placement: it sums the memory of 10,000 records by owner. It does not use the
 * product, so its duration depends only on the speed of the machine.
 */
function referenceWork(records: readonly VmRecord[]): void {
  const used = new Map<string, number>();
  for (const { owner, spec } of records) used.set(`${owner}`, (used.get(`${owner}`) ?? 0) + spec.memoryMib);
  if (used.size !== workers) throw new Error("the reference work did not walk all records");
}

test("with 10,000 VMs on 100 workers a create is decided and applied in less than 5 ms, by every strategy", () => {
  const log = crowded();
  const records = Array.from({ length: vms }, (_, at) => getVm(log.state, `vm${at}`) as VmRecord);
  const machine: number[] = [];
  const times = policies.map((place, way) => {
    const took: number[] = [];
    for (let at = 0; at < 40; at += 1) {
      const publish: PublishedPort[] = [
        { protocol: "tcp", address: "0.0.0.0", port: 2_000 + way * 40 + at, guestPort: 80 },
      ];
      const wanted = {
        driver: "qemu" as const,
        publish,
        labels: ["app=new"],
        ...(place === undefined ? {} : { place }),
      };
      took.push(msOf(() => log.accept(create(`new${way}-${at}`, wanted))));
      machine.push(msOf(() => referenceWork(records)));
    }
    return { strategy: place?.strategy ?? "most-available", medianMs: Number(median(took).toFixed(3)) };
  });
  // A busy machine is slower for all work, so the limit applies to the estimated duration on an idle one.
  const slower = Math.max(1, median(machine) / referenceIdleMs);
  console.log(
    `placement among ${vms} VMs on ${workers} workers: ${times.map(({ strategy, medianMs }) => `${strategy} ${medianMs} ms`).join(", ")}; reference work ${median(machine).toFixed(3)} ms`,
  );
  // The median, because a busy machine may interrupt any single measurement.
  expect(Math.max(...times.map(({ medianMs }) => medianMs)) / slower).toBeLessThan(5);
});

test("100 creates at once against room for k give exactly k, whatever the workers and the strategies", async () => {
  const room = fc.array(
    fc.record({ memoryMib: fc.integer({ min: 1, max: 3_000 }), cpus: fc.integer({ min: 1, max: 12 }) }),
    { minLength: 1, maxLength: 12 },
  );
  const ways = fc.array(fc.constantFrom(undefined, "bin-pack", "round-robin", "locality"), {
    minLength: 100,
    maxLength: 100,
  });
  const exactly = fc.property(room, ways, (sizes, strategies) => {
    const log = StateLog.started();
    sizes.forEach((size, at) => log.accept(worker(`n${at}`, size)));
    const fits = sizes.reduce((sum, { cpus, memoryMib }) => sum + Math.min(cpus, Math.floor(memoryMib / 100)), 0);
    const asked = strategies.map((strategy, at) => {
      const place =
        strategy === undefined ? {} : { place: { strategy, ...(strategy === "locality" ? { label: "zone=a" } : {}) } };
      return create(`vm${at}`, { memoryMib: 100, ...place });
    });
    // All commands are proposed before any is applied.
    const proposed = asked.filter((command) => validateCommand(log.state, command, log.timeMs) === undefined);
    expect(proposed).toHaveLength(fits === 0 ? 0 : 100);
    const replies = asked.map((command) => log.run(command));
    expect(replies.filter(({ ok }) => ok)).toHaveLength(Math.min(100, fits));
    expect(replies.every((reply) => reply.ok || reply.code === "NO_CAPACITY")).toBe(true);
    for (const { worker: of, usage } of listWorkers(log.state))
      expect(usage.cpus <= of.cpus && usage.memoryMib <= of.memoryMib).toBe(true);
  });
  await fc.assert(exactly, { seed, numRuns: 40 });
});
