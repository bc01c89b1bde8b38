/** What `cluster health` tells a user of projects about replicas and failovers (row Y8). */

import { expect, test } from "vitest";
import { ownRisks } from "../../../../../src/daemon/services/projects/cluster-rules.ts";
import { ProjectScope } from "../../../../../src/daemon/services/projects/project-scope.ts";
import { create, StateLog, name, uuidFor, worker } from "../../../core/state-machine/state-log.ts";

test("a team learns of its own VMs, also behind the first ten of the cluster", async () => {
  const log = StateLog.started(8);
  for (const node of ["n1", "n2"]) log.accept(worker(node, { cpus: 64, memoryMib: 65_536, drivers: ["qemu"] }));
  for (const project of ["shop", "bank"]) log.accept({ kind: "project-create", name: name(project), limits: {} });
  for (const vm of [...Array.from({ length: 11 }, (_, at) => `bank-${at}`), "shop-0"]) {
    log.accept(create(vm, { driver: "qemu", project: vm.slice(0, 4), diskMib: 1, replicas: 2, node: "n1" }));
    log.accept({ kind: "volume-made", name: name(vm), uuid: uuidFor(vm), node: "n1", made: true });
  }
  const anna = { kind: "user", name: "anna", role: "viewer", number: 9, projects: ["shop"] } as const;
  const blocked = [
    { worker: "n1", count: 2, vms: ["bank-0", "shop-0"] },
    { worker: "n2", count: 1, vms: ["bank-1"] },
  ];
  expect(await ownRisks(ProjectScope.of({ state: log.state }, anna)!, { first: blocked })).toMatchObject({
    missingCopies: { count: 1, first: [{ vm: "shop-0" }] },
    blockedFailovers: { first: [{ worker: "n1", count: 1, vms: ["shop-0"] }] },
  });
});
