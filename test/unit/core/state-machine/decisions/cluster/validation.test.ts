/** What the state and the leader guarantee about `cluster validate`, whatever its command does. */

import { describe, expect, test } from "vitest";
import { inFailoverOrder } from "../../../../../../src/core/state-machine/decisions/failover/failover-order.ts";
import { covers } from "../../../../../../src/core/state-machine/decisions/backups/scheduled-vms.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { validationLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { listVms } from "../../../../../../src/core/state-machine/state/query.ts";
import { validationOf } from "../../../../../../src/core/state-machine/state/validation.ts";
import { IncidentWatch } from "../../../../../../src/core/worker/duties/incident-watch.ts";
import { observationOf } from "../../../worker/duties/trouble-survey.ts";
import { ValidationDuty } from "../../../../../../src/core/worker/duties/validation-duty.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-log.ts";

const run = "run-1";
const begin = { kind: "validation-begin", run, network: name("test") } as const;
const end = { kind: "validation-end", run, outcome: "failed", summary: "1 failed" } as const;
const guest = (more: Parameters<typeof create>[1] = {}): Command =>
  create("guest", { node: "n1", validation: { run }, ...more });

function begun(more: { worker?: string; cutsPower?: true } = {}, nodes = ["n1", "n2"]): StateLog {
  const log = StateLog.started(validationLevel);
  for (const node of nodes) log.accept(worker(node, { drivers: ["process", "qemu"] }));
  log.accept({ ...begin, ...more });
  return log;
}

test("level 7 has neither runs nor test guests", () => {
  const log = StateLog.started(validationLevel - 1);
  expect(log.refuse(begin)).toContain("unknown kind");
  expect(log.refuse(guest())).toContain("is unknown");
});

test("one run is in progress at a time, and its result is an event", () => {
  const log = begun();
  expect(log.refuse({ ...begin, run: "run-2" })).toContain("CONFLICT another validation");
  log.accept(end);
  expect(eventsAfter(log.state, log.index - 1, 9).events).toMatchObject([
    { what: "validation-failed", text: "1 failed" },
  ]);
  expect(log.accept({ ...begin, run: "run-2", network: name("other") })).toEqual({ network: "test" });
  for (const late of [guest(), end]) expect(log.refuse(late)).toContain("this validation has ended");
});

test("from level 9 on, the event says that a run was incomplete", () => {
  const incomplete = { ...end, outcome: "warning", isIncomplete: true } as const;
  expect(begun().refuse(incomplete)).toContain("is unknown");
  const log = StateLog.started(9);
  log.accept(begin);
  log.accept(incomplete);
  expect(eventsAfter(log.state, log.index - 1, 9).events).toMatchObject([{ what: "validation-incomplete" }]);
});

test("from level 9 on, a run can have a guest frozen, and its worker reports the outcome", () => {
  const freeze = { kind: "validation-fence", run, uuid: uuidFor("guest"), freezes: true } as const;
  expect(begun().refuse(freeze)).toContain("is unknown");
  const log = StateLog.started(9);
  for (const command of [worker("n1"), begin, guest(), freeze]) log.accept(command);
  log.accept({ kind: "validation-measure", run, uuid: freeze.uuid, measured: { freeze: "thawed" } });
  expect(log.state.vms.get("guest")?.trial).toEqual({ testsFreeze: true, freeze: "thawed" });
});

describe("a test guest", () => {
  test.each([{ preempt: true }, { protect: true }, { failover: "never" }] as const)("cannot have %o", (settings) => {
    const log = begun();
    expect(log.refuse(guest(settings))).toContain("neither protected nor pinned");
    log.accept(guest());
    expect(log.refuse({ kind: "vm-set", name: name("guest"), settings })).toContain("cannot be changed");
  });

  test("is the only VM whose fence can be tested, and no other VM can become one", () => {
    const log = begun();
    log.accept(create("db"));
    expect(log.refuse({ kind: "validation-fence", run, uuid: uuidFor("db") })).toContain("is not a test guest");
    expect(log.refuse({ kind: "vm-set", name: name("db"), settings: { validation: { run } } })).toContain("is unknown");
  });

  test("leaves the capacity that a failover needs, which another VM may take", () => {
    const log = begun();
    log.accept(create("web", { node: "n2", memoryMib: 800 }));
    expect(log.refuse(guest())).toContain("needs its free capacity for the failover");
    log.accept(guest({ memoryMib: 224 }));
    log.accept(create("other", { node: "n1" }));
  });

  test("is in no schedule, and is the last one to fail over", () => {
    const log = begun();
    log.accept(guest());
    log.accept(create("web", { node: "n1" }));
    const vms = inFailoverOrder(listVms(log.state));
    expect(vms.map((vm) => [vm.spec.name, covers({ settings: { all: true } as never }, vm)])).toEqual([
      ["web", true],
      ["guest", false],
    ]);
  });

  test.each(["n2", "n3"])("gets its replica on %s if it asks for that", (replica) => {
    const log = begun({}, ["n1", "n2", "n3"]);
    log.accept(guest({ driver: "qemu", diskMib: 16, replicas: 2, validation: { run, replica } }));
    expect(log.state.replicaHolders.get(uuidFor("guest"))).toBe(replica);
  });

  test("enters a drained worker only if the operator has named it", () => {
    const log = begun({ worker: "n1" });
    for (const node of ["n1", "n2"])
      for (const admin of ["draining", "drained"] as const) log.accept({ kind: "worker-admin", node, admin });
    expect(log.refuse(guest({ node: "n2" }))).toContain("drained");
    expect(log.refuse(create("web", { node: "n1" }))).toContain("drained");
    log.accept(guest());
  });
});

test("a worker in a drill takes no other VM until the run ends", () => {
  const log = begun({ worker: "n1", cutsPower: true });
  expect(log.refuse(create("web", { node: "n1" }))).toContain("power-cut drill");
  log.accept(end);
  log.accept(create("web", { node: "n1" }));
});

test("test guests and the drill open no incident, but other failures do, and so does a machine that stays off", () => {
  const log = begun({ worker: "n1", cutsPower: true });
  log.accept({ kind: "notify-set", name: name("ops"), settings: { webhook: "http://127.0.0.1/", everyMs: 1_000 } });
  log.accept(guest());
  log.accept(report("guest", "failed", 1, { failure: "killed" }));
  for (const node of ["n1", "n2"]) {
    log.accept({ kind: "lease-acquire", node, epoch: 0, leaseMs: 1_000, killBudgetMs: 100 });
    log.accept({ kind: "lease-expire", node, epoch: log.index });
  }
  const look = () => new IncidentWatch().report(observationOf(log.state));
  expect(log.state.incidents.keys().map((key) => log.state.incidents.get(key)?.subject)).toEqual(["n2"]);
  expect(look()).toBeNull();
  log.accept(end);
  expect(look()).toMatchObject({ begun: [{ kind: "worker-failed", subject: "n1" }] });
});

describe("the leader", () => {
  function leaderOf(log: StateLog): (nowMs: number, term?: number) => readonly string[] {
    const duty = new ValidationDuty();
    return (nowMs, term = 1) => {
      const commands = duty.step(log.state, term, nowMs);
      for (const command of commands) log.accept(command);
      return commands.map(({ kind }) => kind);
    };
  }

  test("ends a run a minute after its last renewal or election, and deletes only what the run has created", () => {
    const log = begun();
    log.accept(guest());
    log.accept(create("validate-run-1"));
    const at = leaderOf(log);
    expect([at(0), at(59_000)]).toEqual([[], []]);
    log.accept({ kind: "validation-renew", run });
    expect([at(60_000), at(119_000), at(120_000, 2)]).toEqual([[], [], []]);
    expect([at(180_000, 2), at(181_000, 2), at(182_000, 2)]).toEqual([["validation-end"], ["vm-delete"], []]);
    log.accept(report("guest", "gone", 2));
    expect(at(183_000, 2)).toEqual(["validation-clear"]);
    expect(listVms(log.state)).toMatchObject([{ spec: { name: "validate-run-1" }, desired: "running" }]);
    expect([validationOf(log.state), log.state.networks.size]).toEqual([undefined, 0]);
  });

  test("keeps another network that has got the name of the test network", () => {
    const log = begun();
    for (const kind of ["network-delete", "network-create"] as const) log.accept({ kind, name: name("test") });
    log.accept(end);
    expect(leaderOf(log)(0)).toEqual(["validation-clear"]);
    expect(log.state.networks.has("test")).toBe(true);
  });
});
