/** What users see of a VM whose worker does not answer (rows D4, W5). */

import { beforeEach, expect, test } from "vitest";
import { volumeLevel } from "../../../../src/core/state-machine/model/level.ts";
import { getVm } from "../../../../src/core/state-machine/state/query.ts";
import { emptyState } from "../../../../src/core/state-machine/state/state.ts";
import { vmView } from "../../../../src/daemon/services/views.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../core/state-machine/state-log.ts";

let log: StateLog;

const shown = (it: string): { readonly observed: string | undefined; readonly waiting: string | undefined } => {
  const { observed, details } = vmView(log.state, getVm(log.state, it)!, "n1", { pid: 0 });
  return { observed, waiting: (JSON.parse(details ?? "{}") as { waiting?: string }).waiting };
};

beforeEach(() => {
  log = new StateLog(emptyState(), volumeLevel);
  log.accept({ kind: "cluster-init", clusterId: "c", level: volumeLevel });
  for (const node of ["n1", "n2"]) log.accept(worker(node));
  log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 1, killBudgetMs: 1 });
  const epoch = log.index;
  log.accept(create("db", { node: "n1", diskMib: 100 }));
  log.accept({ kind: "volume-made", name: name("db"), uuid: uuidFor("db"), node: "n1", made: true });
  log.accept(report("db", "running", 1));
  log.accept(create("web", { node: "n1" }));
  log.accept(report("web", "running", 1));
  log.accept(create("old", { node: "n1", start: false }));
  expect(shown("db")).toEqual({ observed: "running", waiting: undefined });
  log.accept({ kind: "lease-expire", node: "n1", epoch });
});

test("a VM does not run on a worker that has lost its lease, whatever this worker has reported", () => {
  expect(shown("web")).toEqual({
    observed: "waiting",
    waiting: "waits for another worker, because n1 does not answer",
  });
  expect(shown("old").observed).toBe("pending");
  log.accept({ kind: "vm-reassign", name: name("web"), uuid: uuidFor("web"), from: "n1", generation: 1 });
  expect(shown("web")).toEqual({ observed: "pending", waiting: undefined });
});

test("the phrase of a wait stands beside its text", () => {
  const { details = "" } = vmView(log.state, getVm(log.state, "db")!, "n1", { pid: 0 });
  expect(JSON.parse(JSON.parse(details).waitingPhrase)).toEqual(["waits-for", expect.stringContaining("worker n1")]);
});

test("a VM whose disk was given up waits for another worker, and does not count as started", () => {
  expect(shown("db").waiting).toContain("holds its disk");
  log.accept({ kind: "volume-give-up", name: name("db") });
  expect(shown("db")).toEqual({ observed: "waiting", waiting: "waits for another worker, because n1 does not answer" });
});
