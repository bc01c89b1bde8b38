/** The backups that a user of projects may list and restore (row Y8). */

import { beforeEach, expect, test } from "vitest";
import { mayListFile, requireRestore } from "../../../../../src/daemon/services/projects/backup-rights.ts";
import { ProjectScope } from "../../../../../src/daemon/services/projects/project-scope.ts";
import { firstVisiblePage } from "../../../../../src/daemon/services/projects/rule.ts";
import { create, StateLog, name, spec, uuidFor, worker } from "../../../core/state-machine/state-log.ts";

let log: StateLog;
let scope: ProjectScope;
const saved = {
  uuid: uuidFor("db"),
  spec: spec("db", { driver: "qemu", project: "shop" }),
  clusterId: "ours",
  takenMs: 0,
};
const order = { file: "f", name: "again", inPlace: false, start: false };
const restore =
  (head: object, more: object = {}) =>
  () =>
    requireRestore(scope, "ours", { ...saved, ...head }, { ...order, ...more });

beforeEach(() => {
  log = StateLog.started(7);
  log.accept(worker("n1"));
  for (const project of ["shop", "blog"]) log.accept({ kind: "project-create", name: name(project), limits: {} });
  scope = ProjectScope.of(
    { state: log.state },
    { kind: "user", name: "anna", role: "operator", number: 9, projects: ["shop"] },
  )!;
});

test("only a backup of this cluster and of the project is restored, and not after its VM has left", () => {
  expect(restore({})).not.toThrow();
  for (const head of [{ clusterId: "other" }, { clusterId: undefined }, { spec: { ...saved.spec, project: "blog" } }])
    expect(restore(head)).toThrow("not a backup that this cluster has taken");
  log.accept(create("db", { project: "blog" }));
  expect(restore({})).toThrow("not a backup that this cluster has taken");
});

test("a restore imports no image, keeps the quota, and replaces only the disks of the user's VMs", () => {
  expect(restore({ spec: { ...saved.spec, imageDigest: "a".repeat(64) } })).toThrow("would import the image");
  log.accept(create("again", { project: "blog" }));
  expect(restore({}, { inPlace: true })).toThrow("there is no VM again");
  log.accept({ kind: "project-set", name: name("shop"), limits: { vms: 0 } });
  expect(restore({})).toThrow("project shop uses 0 of 0");
});

test("the file of a deleted VM is listed only for its project in its cluster", () => {
  const file = { file: "f", vm: "db", tag: "t", takenMs: 0, bytes: 0 };
  const owners = [
    { project: "shop", clusterId: "ours" },
    { project: "shop", clusterId: "other" },
    { clusterId: "ours" },
    undefined,
  ];
  expect(
    owners.map((owner) => mayListFile(scope, "ours", { ...file, owner: owner && { ...owner, takenMs: 0 } }, "")),
  ).toEqual([true, false, false, false]);
});

test("a list passes over pages that have nothing of the user", async () => {
  const pageAfter = async (after: string) => ({
    items: [Number(after) + 1],
    next: after === "8" ? undefined : `${Number(after) + 1}`,
  });
  expect(await firstVisiblePage(await pageAfter("0"), pageAfter, (item) => item === 4)).toEqual({
    items: [4],
    truncated: true,
  });
  expect(await firstVisiblePage(await pageAfter("0"), pageAfter, () => false)).toEqual({ items: [], truncated: false });
});
