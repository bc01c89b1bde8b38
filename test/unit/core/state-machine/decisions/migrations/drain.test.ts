/** Why workloads stay on a worker that is being drained. */

import { beforeEach, expect, test } from "vitest";
import { drainObstacles, isDrainStuck } from "../../../../../../src/core/state-machine/decisions/migrations/drain.ts";
import { pendingMigrations } from "../../../../../../src/core/state-machine/decisions/migrations/migration.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { newestLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-log.ts";

let log: StateLog;
const reasons = (limit = 20): readonly string[] => drainObstacles(log.state, "n1", limit).map(({ reason }) => reason);
const drain = (): unknown => log.accept({ kind: "worker-admin", node: "n1", admin: "draining" });

function run(vm: string, options: Parameters<typeof create>[1] = {}): void {
  log.accept(create(vm, { node: "n1", memoryMib: 100, ...options }));
  if (options.diskMib !== undefined)
    log.accept({ kind: "volume-made", name: name(vm), uuid: uuidFor(vm), node: "n1", made: true });
  log.accept(report(vm, "running", 1));
}

beforeEach(() => {
  log = StateLog.started(newestLevel);
  log.accept(worker("n1", { drivers: ["process", "qemu"] }));
  log.accept(worker("n2", { memoryMib: 200 }));
});

test("a drain is stuck only if nothing under way can give a place to what stays", () => {
  run("large", { memoryMib: 300 });
  log.accept(create("starting", { node: "n2", memoryMib: 100 }));
  drain();
  expect(isDrainStuck(log.state, "n1")).toBe(false);
  log.accept(report("starting", "running", 1, { node: "n2" }));
  expect(isDrainStuck(log.state, "n1")).toBe(true);
  log.accept(worker("n3"));
  expect(isDrainStuck(log.state, "n1")).toBe(false);
});

test("every workload has either a move or a reason to stay", () => {
  run("fits");
  run("large", { memoryMib: 300 });
  run("micro", { driver: "qemu" });
  run("paused");
  log.accept({ kind: "vm-pause", name: name("paused") });
  run("task/long", { run: { argv: ["true"] }, timeoutMs: 1_000 });
  drain();
  expect(pendingMigrations(log.state)).toEqual([{ kind: "vm-migrate", name: "fits" }]);
  expect(reasons()).toEqual([
    expect.stringMatching(/VM large: .*n2 \(n2\) has capacity for only 200 of 300 MiB memory/),
    expect.stringMatching(/VM micro: .*n2 \(n2\) lacks the driver qemu/),
    expect.stringMatching(/VM paused is paused/),
    expect.stringMatching(/task long is not moved/),
  ]);
  expect(reasons(2)).toHaveLength(2);
});

test("a VM whose disk is on a dead worker waits for it", () => {
  const acquire = { kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 1_000, killBudgetMs: 400 } as const;
  const { epoch } = log.accept<{ epoch: number }>(acquire);
  run("db", { driver: "qemu", diskMib: 10 });
  log.accept({ kind: "lease-expire", node: "n1", epoch });
  drain();
  expect(reasons()).toEqual(["VM db waits for worker n1, which holds its disk and does not answer"]);
});

test("a VM whose disk could not be copied has the reason", () => {
  log.accept(worker("n2", { drivers: ["qemu"] }));
  run("db", { driver: "qemu", diskMib: 10 });
  drain();
  log.accept({ kind: "vm-migrate", name: name("db") });
  const about = { name: name("db"), uuid: uuidFor("db") };
  const move = log.index;
  log.accept(report("db", "stopped", 2, { exit: { how: "host-stop", code: null, signal: null } }));
  expect(reasons()).toEqual([]);
  log.accept({ kind: "volume-copied", ...about, node: "n2", move, failure: "no space left" });
  log.accept({ kind: "vm-switch", ...about, generation: 2 });
  expect(reasons()).toEqual([expect.stringMatching(/^VM db: .*n2.*no space left/)]);
});

test("a large drain moves a few VMs at a time, also those behind hundreds that cannot leave", () => {
  log.accept(worker("n1", { drivers: ["process", "qemu"], memoryMib: 2 ** 30 }));
  for (let at = 1_000; at < 1_250; at++)
    log.accept({
      ...create(`vm-${at}`, { node: "n1", driver: at < 1_200 ? "qemu" : "process" }),
      start: false,
    } as Command);
  drain();
  const passes = [0, 1, 2, 3].map((pass) => pendingMigrations(log.state, pass));
  expect(passes.map(({ length }) => length)).toEqual([0, 0, 16, 0]);
  expect(passes[2]?.[0]).toEqual({ kind: "vm-migrate", name: "vm-1200" });
});
