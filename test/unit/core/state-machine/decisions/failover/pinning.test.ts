/** A VM that is bound to its worker leaves it only after an operator has asserted that its machine is off (row D9). */

import { beforeEach, expect, test } from "vitest";
import { ranUnderFormerLease } from "../../../../../../src/core/state-machine/decisions/failover/lease.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { pinningLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-log.ts";

let log: StateLog;
let epoch: number;
const reassign: Command = { kind: "vm-reassign", name: name("db"), uuid: uuidFor("db"), from: "n1", generation: 1 };
const off = (of = epoch): Command => ({ kind: "lease-off", node: "n1", epoch: of, asserted: "op: unplugged" });
const expire = () => log.accept({ kind: "lease-expire", node: "n1", epoch });
const acquire = () =>
  ({ epoch } = log.accept<{ epoch: number }>({
    kind: "lease-acquire",
    node: "n1",
    epoch,
    leaseMs: 10_000,
    killBudgetMs: 5_000,
  }));
const happened = (what: string) => eventsAfter(log.state, 0, 100).events.filter((event) => event.what === what);

beforeEach(() => {
  log = StateLog.started(pinningLevel);
  for (const node of ["n1", "n2"]) log.accept(worker(node));
  epoch = 0;
  acquire();
  log.accept(create("db", { node: "n1", failover: "never" }));
  log.accept(report("db", "running", 1));
});

test("the VM stays when the lease expires, and moves after an assertion about this lease", () => {
  expect(log.refuse(off())).toMatch(/^WRONG_STATE/);
  expire();
  expect(log.refuse(off(epoch - 1))).toMatch(/^CONFLICT/);
  expect(log.refuse(reassign)).toMatch(/^WRONG_STATE/);
  log.accept(off());
  log.accept(reassign);
  expect(getVm(log.state, "db")?.owner).toBe("n2");
});

test("its volume cannot be given up before the assertion", () => {
  log.accept(create("data", { node: "n1", failover: "never", diskMib: 8 }));
  log.accept({ kind: "volume-made", name: name("data"), uuid: uuidFor("data"), node: "n1", made: true });
  expire();
  const giveUp: Command = { kind: "volume-give-up", name: name("data") };
  expect(log.refuse(giveUp)).toMatch(/^WRONG_STATE/);
  log.accept(off());
  log.accept(giveUp);
});

test("a repeated expiry or assertion adds no event, and the first names the VM that stays", () => {
  for (let times = 0; times < 2; times += 1) expire();
  for (let times = 0; times < 2; times += 1) log.accept(off());
  expect(happened("failed")).toMatchObject([{ text: expect.stringContaining("db") }]);
  expect(happened("asserted-off")).toHaveLength(1);
});

test("a new lease ends the assertion, and the VM counts as still running", () => {
  expire();
  log.accept(off());
  acquire();
  expect(happened("returned")).toMatchObject([{ text: expect.stringContaining("db") }]);
  expect(ranUnderFormerLease(log.state, getVm(log.state, "db")!)).toBe(false);
  expire();
  expect(log.refuse(reassign)).toMatch(/^WRONG_STATE/);
});

test("a VM that ran on after a wrong assertion leaves an event", () => {
  const log = StateLog.started(5);
  log.accept({ kind: "survivor-report", name: name("db"), node: "n1", asserted: "anna" });
  expect(eventsAfter(log.state, 1, 10).events).toMatchObject([{ what: "ended-twice", subject: "db", node: "n1" }]);
});
