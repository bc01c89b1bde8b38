import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Command, VmCommand } from "../../../src/core/state-machine/model/commands.ts";
import { pendingMigrations } from "../../../src/core/state-machine/decisions/migrations/migration.ts";
import { getVm, listVms } from "../../../src/core/state-machine/state/query.ts";
import type { VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { serviceState, type ServiceState } from "../../../src/core/state-machine/model/vms/service-state.ts";
import { create, StateLog, name, report, worker } from "../../unit/core/state-machine/state-log.ts";

type Kinds = readonly VmCommand["kind"][];

/**
 * For each pair of states, the commands that lead from one to the other. All other commands leave the state unchanged.
 * Only a report leads to `running`, except when a move is cancelled while the process still runs: a new process has not
 * been reported as running yet.
 */
const serviceSteps: Readonly<Record<ServiceState, Readonly<Partial<Record<ServiceState, Kinds>>>>> = {
  stopped: { running: ["vm-report"], failed: ["vm-report"], migrating: ["vm-migrate"] },
  running: { stopped: ["vm-report", "vm-reassign"], failed: ["vm-report"], migrating: ["vm-migrate"] },
  failed: { running: ["vm-report"], stopped: ["vm-report", "vm-reassign"], migrating: ["vm-migrate"] },
  migrating: {
    running: ["vm-start", "vm-stop", "vm-restart", "vm-delete"],
    stopped: ["vm-switch", "vm-reassign", "vm-start", "vm-stop", "vm-restart", "vm-delete"],
    failed: ["vm-start", "vm-stop", "vm-restart", "vm-delete"],
  },
};

const run = { argv: ["sleep", "60"] };
const service = (options: Partial<VmSpec> = {}): Command => create("service/web", { run, cpus: 0, ...options });

function started(): StateLog {
  const log = StateLog.started();
  for (const node of ["n1", "n2", "n3"]) log.accept(worker(node));
  return log;
}

test("a service and a VM may have the same name, and refusals name the kind", () => {
  const log = started();
  log.accept(create("web"));
  log.accept(service());
  expect(listVms(log.state).map(({ spec }) => spec.name)).toEqual(["service/web", "web"]);
  expect(log.refuse(service({}))).toBe("ALREADY_EXISTS service web is there");
  expect(log.refuse({ kind: "vm-stop", name: name("service/none"), force: false })).toBe(
    "NOT_FOUND there is no service none",
  );
  log.accept({ kind: "vm-stop", name: name("service/web"), force: false });
  expect(getVm(log.state, "web")?.desired).toBe("running");
  expect(getVm(StateLog.restarted(log).state, "service/web")).toEqual(getVm(log.state, "service/web"));
});

test.each<[string, Partial<VmSpec> & { readonly as?: string }]>([
  ["a service needs a program", { as: "service/a" }],
  ["a VM runs an image, no program", { as: "a", run }],
  ["a VM needs a processor", { as: "a", cpus: 0 }],
  ["is a process without a disk", { as: "service/a", run, driver: "qemu" }],
  ["is a process without a disk", { as: "service/a", run, diskMib: 1 }],
  [
    "has no agent",
    {
      as: "service/a",
      run,
      health: { probe: { kind: "exec", argv: ["true"] }, intervalMs: 100, timeoutMs: 100, threshold: 1 },
    },
  ],
  ["spec.name holds", { as: "services/a", run }],
  ["spec.name is empty", { as: "service/", run }],
  ["spec.name holds", { as: "service/service/a", run }],
  ["argv must be a list that is not empty", { as: "service/a", run: { argv: [] } }],
  ["argv must name a program", { as: "service/a", run: { argv: [""] } }],
  ["argv must not hold NUL", { as: "service/a", run: { argv: ["a\0b"] } }],
  ["env must be KEY=VALUE", { as: "service/a", run: { argv: ["a"], env: ["1A=x"] } }],
  ["cwd must be an absolute path", { as: "service/a", run: { argv: ["a"], cwd: "etc" } }],
])("%s: %j", (problem, { as = "", ...options }) => {
  expect(started().refuse(create(as, { uuid: "u", ...options }))).toContain(problem);
});

test("a service reserves resources, and moves away from a drained worker", () => {
  const log = started();
  log.accept(service({ memoryMib: 1_000, cpus: 2 }));
  const { owner } = getVm(log.state, "service/web")!;
  expect(log.state.usage.get(owner)).toMatchObject({ memoryMib: 1_000, cpus: 2, vms: 1 });
  log.accept(report("service/web", "running", 1, { node: owner }));
  log.accept({ kind: "worker-admin", node: owner, admin: "draining" });
  expect(pendingMigrations(log.state)).toEqual([{ kind: "vm-migrate", name: "service/web" }]);
});

const userCommands: readonly Command["kind"][] = [
  "vm-start",
  "vm-stop",
  "vm-restart",
  "vm-delete",
  "vm-migrate",
  "vm-switch",
  "vm-reassign",
  "vm-report",
];

test("a service changes its state exactly as the table of transitions allows", async () => {
  const seen = new Set<string>();
  await fc.assert(
    fc.property(
      fc.array(
        fc.record({
          kind: fc.constantFrom(...userCommands),
          observed: fc.constantFrom("starting", "running", "stopped", "failed", "gone"),
        }),
        { maxLength: 60 },
      ),
      (steps) => {
        const log = started();
        for (const node of ["n1", "n2", "n3"])
          log.accept({ kind: "lease-acquire", node, epoch: 0, leaseMs: 1_000, killBudgetMs: 0 });
        log.accept(service());
        for (const { kind, observed } of steps) {
          const before = getVm(log.state, "service/web");
          if (before === undefined) return;
          log.run(commandOf(log, kind, observed as "running"));
          const after = getVm(log.state, "service/web");
          const from = serviceState(before);
          const to = after === undefined ? "gone" : serviceState(after);
          if (from === to || to === "gone") continue;
          seen.add(`${from} ${to} ${kind}`);
          expect(serviceSteps[from][to as "running"], `${from} to ${to}`).toContain(kind);
          if (to === "running" && kind !== "vm-report") expect(from).toBe("migrating");
        }
      },
    ),
    { numRuns: 3_000, seed: 7 },
  );
  const table = Object.entries(serviceSteps).flatMap(([from, row]) =>
    Object.entries(row).flatMap(([to, kinds]) => kinds.map((kind) => `${from} ${to} ${kind}`)),
  );
  expect([...seen].sort()).toEqual(table.sort());
});

/**
 * Returns a command for the current state of the service. Before a reassignment, its worker loses its lease and
 * returns.
 */
function commandOf(
  log: StateLog,
  kind: Command["kind"],
  observed: Extract<Command, { kind: "vm-report" }>["observed"],
): Command {
  const { uuid, owner, generation, spec } = getVm(log.state, "service/web")!;
  switch (kind) {
    case "vm-report":
      return report(spec.name, observed, generation, { node: owner });
    case "vm-switch":
      return { kind, name: spec.name, uuid, generation };
    case "vm-reassign": {
      const epoch = log.state.leases.get(owner)?.epoch ?? 0;
      log.accept({ kind: "lease-expire", node: owner, epoch });
      const reply = log.run({ kind, name: spec.name, uuid, from: owner, generation });
      log.accept({ kind: "lease-acquire", node: owner, epoch, leaseMs: 1_000, killBudgetMs: 0 });
      // If the reassignment has already happened, the test continues with a command that is refused.
      return reply.ok
        ? { kind, name: spec.name, uuid, from: owner, generation }
        : { kind: "vm-delete", name: name("service/none") };
    }
    case "vm-stop":
    case "vm-restart":
      return { kind, name: spec.name, force: false };
    default:
      return { kind, name: spec.name } as Command;
  }
}
