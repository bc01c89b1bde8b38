/** Views that need several workers hide foreign VMs by their phrases: no pattern knows these wordings (row Y8). */

import { expect, test, vi } from "vitest";
import { anotherVm } from "../../../../../src/base/workload-name.ts";
import { planMigration } from "../../../../../src/core/state-machine/decisions/migrations/migration-plan.ts";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { levelOf, takeoverLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { vmInWords } from "../../../../../src/core/state-machine/model/vms/vm-text.ts";
import { getVm, replicaOf } from "../../../../../src/core/state-machine/state/query.ts";
import { replicasOf } from "../../../../../src/daemon/services/cluster/node-status.ts";
import { missingCopies } from "../../../../../src/daemon/services/disks/replica-view.ts";
import { ForeignNames } from "../../../../../src/daemon/services/projects/foreign-names.ts";
import { vmView } from "../../../../../src/daemon/services/views.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../../core/state-machine/state-log.ts";

vi.mock(import("../../../../../src/core/state-machine/texts/placement-wording.ts"), async (original) => ({
  placementWordings: {
    ...(await original()).placementWordings,
    "port-taken": (...values: unknown[]) => `<${values.join("> <")}>`,
  },
}));

const names = new ForeignNames({ hasName: (vm) => vm === "mine", isForeign: (vm) => vm === "hush" }, []);
const withPort = {
  driver: "qemu",
  publish: [{ protocol: "tcp", address: "0.0.0.0", port: 80, guestPort: 80 }],
} as const;
const withCopy = { ...withPort, node: "n1", diskMib: 100, replicas: 2 } as const;
const foreign = create("hush", { ...withPort, node: "n2" });

function clusterAfter(level: number, ...commands: readonly Command[]) {
  const log = StateLog.started(level);
  for (const node of ["n1", "n2"]) log.accept(worker(node, { drivers: ["qemu"], diskMib: 1_000 }));
  for (const command of commands) log.accept(command);
  return { log, state: log.state, vm: () => getVm(log.state, "mine")! };
}

function expectHidden(answer: unknown): void {
  const shown = JSON.stringify(names.fromMessage(answer));
  expect(shown).toContain(`<${anotherVm}>`);
  expect(shown).not.toContain("hush");
}

test("a placement and the plan of a migration hide the VM that has the port on another worker", () => {
  const { state, vm } = clusterAfter(7, foreign, create("mine", withPort), report("mine", "running", 1));
  expectHidden(vmView(state, vm(), "n1", { pid: 0 }));
  expectHidden(JSON.stringify(vmInWords(vm(), levelOf(state))));
  expectHidden(planMigration(state, vm(), undefined));
});

test("the reason for a missing replica hides it", async () => {
  const { state, vm } = clusterAfter(7, foreign, { ...create("mine", withCopy), hasDisk: true } as Command);
  expectHidden(vmView(state, vm(), "n1", { pid: 0 }));
  expectHidden(await missingCopies(state));
});

test("the reason why a replica cannot take over hides it", async () => {
  const { log, state, vm } = clusterAfter(takeoverLevel - 1, create("mine", withCopy), foreign);
  const mine = { name: name("mine"), uuid: uuidFor("mine"), node: "n1" };
  log.accept({ kind: "volume-made", ...mine, made: true });
  log.accept(report("mine", "running", 1));
  log.accept({ kind: "volume-in-sync", ...mine, since: replicaOf(state, mine.uuid)!.sinceIndex });
  expectHidden(vmView(state, vm(), "n1", { pid: 0 }));
  expectHidden(await missingCopies(state));
  expectHidden(replicasOf(state, "n1"));
});

test("the stored text about a failed return is withheld", () => {
  const record = JSON.stringify({ origin: { node: "n2", stays: { returnIndex: 7, reason: "<hush>" } } });
  expect(names.fromMessage(record)).not.toContain("hush");
});
