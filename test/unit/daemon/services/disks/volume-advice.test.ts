/** What `vm status` advises if a VM lacks its disk, or if a worker keeps another one (row D4). */

import { beforeEach, expect, test } from "vitest";
import { pendingMigrations } from "../../../../../src/core/state-machine/decisions/migrations/migration.ts";
import { volumeLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { applyMembers } from "../../../../../src/core/state-machine/state/group-events.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { emptyState } from "../../../../../src/core/state-machine/state/state.ts";
import { volumeAdvice } from "../../../../../src/daemon/services/disks/volume-advice.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../../core/state-machine/state-log.ts";
import { textOf } from "../../../../../src/core/state-machine/texts/wording.ts";

const db = name("db");
const uuid = uuidFor("db");
let log: StateLog;
const vm = () => getVm(log.state, "db")!;
const advice = () => textOf(volumeAdvice(log.state, vm()));
const epochOf = (node: string): number => log.state.leases.get(node)?.epoch ?? 0;
const getLease = (node: string): void =>
  log.accept({ kind: "lease-acquire", node, epoch: epochOf(node), leaseMs: 1, killBudgetMs: 1 });
const loseWorker = (node: string): void => {
  getLease(node);
  log.accept({ kind: "lease-expire", node, epoch: log.index });
};
const submitPendingMigrations = (): void => pendingMigrations(log.state).forEach((command) => log.run(command));
const elsewhere = "`blixard vm start db --accept-data-loss`";

beforeEach(() => {
  log = new StateLog(emptyState(), volumeLevel);
  log.accept({ kind: "cluster-init", clusterId: "c", level: volumeLevel });
  for (const node of ["n1", "n2", "n3"]) log.accept(worker(node));
  log.accept(create("db", { node: "n1", diskMib: 100 }));
  log.accept({ kind: "volume-made", name: db, uuid, node: "n1", made: true });
  log.accept(report("db", "running", 1));
});

test("a VM with its disk needs no advice", () => {
  expect(advice()).toBe("");
  loseWorker("n2");
  expect(advice()).toBe("");
});

test("if the worker with the disk is silent, the advice names it, and the copy that would be used instead", () => {
  loseWorker("n1");
  expect(advice()).toBe(
    `start the daemon on n1, and db starts there with all its data. To start it elsewhere with an empty disk: ${elsewhere}`,
  );
  getLease("n1");
  log.accept({ kind: "vm-migrate", name: db, to: "n2" });
  log.accept(report("db", "stopped", vm().generation, { exit: { how: "host-stop", code: 0, signal: null } }));
  const { sinceIndex: move } = vm().migration!;
  log.accept({ kind: "volume-copied", name: db, uuid, node: "n2", move, failure: null });
  submitPendingMigrations();
  loseWorker("n2");
  expect(advice()).toMatch(/^start the daemon on n2, .* from the older copy on n1: /);
  loseWorker("n1");
  expect(advice()).toContain("with an empty disk");
});

test("if the worker with the disk was removed, the advice says where the file is", () => {
  loseWorker("n1");
  applyMembers(
    log.state,
    { index: log.index + 1, timeMs: 2_000_000 },
    [{ id: "n1", name: "n1", address: "n1:1", role: "voter" }],
    [],
  );
  expect(advice()).toContain(`its data is in vms/${uuid} of the data directory of n1`);
});

test("after a start without its disk, the advice names the worker that has it, and how to use or delete it", () => {
  loseWorker("n1");
  log.accept({ kind: "volume-give-up", name: db });
  log.accept({ kind: "vm-reassign", name: db, uuid, from: "n1", generation: vm().generation });
  getLease("n1");
  expect(advice()).toBe(
    "worker n1 keeps a disk of db that may have data which this one lacks: " +
      "`blixard vm clone db NEW-NAME --from n1` creates a VM with it",
  );
  log.accept({ kind: "volume-made", name: db, uuid, node: vm().owner, made: true });
  log.accept({ kind: "volume-forget", uuid, node: "n1" });
  expect(advice()).toBe("");
});
