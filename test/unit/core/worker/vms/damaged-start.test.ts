/** A VM whose file is damaged starts from its replica, or not at all (row D2). */

import { expect, test } from "vitest";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { create, name, uuidFor } from "../../state-machine/state-log.ts";
import { Scenario } from "./scenario.ts";

const db = name("db");
const uuid = uuidFor("db");

function startDamaged(replicas: number) {
  const run = new Scenario();
  run.deferred.add("watch-link");
  run.ask(create("db", { node: "n1", diskMib: 8, driver: "qemu", replicas }));
  run.ask({ kind: "vm-stop", name: db, force: true });
  run.results.set("check-volume", { kind: "truncated", detail: "its disk is truncated" });
  return { run, lines: run.ask({ kind: "vm-start", name: db }), vm: () => getVm(run.log.state, "db")! };
}

test("it moves to its copy, which is not excluded before", () => {
  const { lines, vm } = startDamaged(2);
  expect(lines.filter((line) => /^(submit|launch)/.test(line))).toEqual([
    "submit vm-migrate",
    "submit vm-report stopped",
  ]);
  expect(vm().migration).toMatchObject({ restart: true, disk: { to: "n2" } });
});

test("if that move fails, the start fails and is not repeated", () => {
  const { run, vm } = startDamaged(2);
  const { generation, migration } = vm();
  run.ask({ kind: "volume-copied", name: db, uuid, node: "n2", move: migration!.sinceIndex, failure: "it is cut" });
  run.ask({ kind: "vm-switch", name: db, uuid, generation });
  expect(vm()).toMatchObject({ observed: "failed", failure: expect.stringContaining("cannot take over") });
  expect(vm().migration).toBeUndefined();
});

test("without a copy, the failure names the snapshots, the backups and the flag", () => {
  const { run, vm } = startDamaged(1);
  const snapshots = { count: 1, usedMib: 1, first: [{ uuid, name: "monday", usedMib: 1 }] };
  run.ask({ kind: "worker-report", node: "n1", snapshots });
  expect(run.ask({ kind: "vm-start", name: db })).not.toContain("launch");
  expect(vm().failure).toMatch(/^its disk is truncated\. It has the snapshots monday.* backup .*--accept-data-loss/);
});
