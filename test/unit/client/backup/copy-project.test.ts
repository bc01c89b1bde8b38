/** The project of a restored, cloned or imported VM, and the settings that it cannot have there (row Y8). */

import { expect, test } from "vitest";
import { fitToProject, type ProjectFacts, type ProjectWishes } from "../../../../src/client/backup/copy-project.ts";
import { commandProblem } from "../../../../src/core/state-machine/check-command.ts";
import { settingsRefusal } from "../../../../src/core/state-machine/decisions/access/project-rights.ts";
import type { VmSpec } from "../../../../src/core/state-machine/model/records.ts";
import { StateLog, name, spec } from "../../core/state-machine/state-log.ts";

const facts: ProjectFacts = {
  clusterId: "ours",
  team: [],
  projects: [
    { name: "shop", id: "new", createdMs: 500, ports: "8000" },
    { name: "bank", id: "b", createdMs: 0, ports: "" },
  ],
  networks: new Map([
    ["shop-net", { project: "shop", internal: false }],
    ["vault", { project: "shop", internal: true }],
    ["all", { project: "", internal: false }],
    ["shut", { project: "", internal: true }],
  ]),
};
const db = (more: object = {}): VmSpec => spec("db", { driver: "qemu", project: "shop", ...more });
const port = (number: number) => ({ protocol: "tcp", address: "0.0.0.0", port: number, guestPort: number });

function copy(original: VmSpec, wishes: ProjectWishes = {}, team: readonly string[] = [], head: object = {}) {
  const fitted = fitToProject(original, wishes, { ...facts, team }, { spec: original, takenMs: 100, ...head });
  expect(commandProblem({ kind: "vm-create", spec: fitted.spec, uuid: "u", start: false }, 8)).toBeNull();
  return { ...fitted.spec, leftOut: fitted.leftOut.map(({ setting }) => setting) };
}

test.each([
  ["the same id", { owner: { clusterId: "ours", projectId: "new" } }, "shop"],
  ["the id of a deleted project", { owner: { clusterId: "ours", projectId: "old" }, takenMs: 900 }, undefined],
  ["an id of another cluster", { owner: { clusterId: "other", projectId: "old" } }, "shop"],
  ["no id, older than the project", { schedule: { clusterId: "ours" } }, undefined],
  ["no id, younger than the project", { schedule: { clusterId: "ours" }, takenMs: 900 }, "shop"],
  ["no id and no cluster", {}, "shop"],
])("an admin restores a backup with %s", (_, head, project) => {
  const { project: got, leftOut } = copy(db(), {}, [], head);
  expect([got, leftOut]).toEqual([project, project === undefined ? ["project"] : []]);
  expect(copy(db(), { project: "shop" }, [], head).project).toBe("shop");
});

test("in another project, or without the missing one, a VM keeps the networks that it can join", () => {
  const nics = [{ network: "shop-net" }, { network: "gone" }, { network: "all" }, { bridge: "br0" }];
  expect(copy(db({ nics }))).toMatchObject({ nics, leftOut: [] });
  expect(copy(db({ nics }), { project: "bank" })).toMatchObject({ nics: nics.slice(2), leftOut: ["network"] });
  expect(copy(db({ nics, project: "deleted" }))).toMatchObject({
    nics: nics.slice(2),
    leftOut: ["project", "network"],
  });
});

test("a VM without a project comes into the only one of the user", () => {
  const loose = spec("db", { driver: "qemu" });
  expect(copy(loose, {}, ["shop"]).project).toBe("shop");
  expect(copy(loose, {}, ["bank", "shop"]).project).toBeUndefined();
  expect(copy(loose, { project: "shop" }, ["bank", "shop"]).project).toBe("shop");
  expect(copy(loose, {}, ["bank", "shop"], { spec: db() }).project).toBe("shop");
});

test("the copy of a team lacks all that an admin has given, so the log accepts it", () => {
  const log = StateLog.started(8);
  log.accept({ kind: "project-create", name: name("shop"), limits: {}, ports: "8000" });
  const given = db({
    priority: 5,
    preempt: true,
    devices: ["0000:01:00.0"],
    nics: [{}, { network: "all" }, { bridge: "br0" }],
    publish: [port(80), port(8_000)],
    cloudInit: { hostname: "db", networkConfig: "version: 2" },
  });
  expect(settingsRefusal(log.state, given, ["shop"])).not.toBeNull();
  const { leftOut, ...fitted } = copy(given, {}, ["shop"]);
  expect(leftOut).toEqual(["network", "network-config", "preempt", "device", "publish"]);
  expect(fitted).toEqual(db({ priority: 5, publish: [port(8_000)], cloudInit: { hostname: "db" } }));
  expect(settingsRefusal(log.state, fitted, ["shop"])).toBeNull();
  expect(copy(given, { publish: true }, ["shop"]).publish).toHaveLength(2);
  expect(copy(given).leftOut).toEqual([]);
});

test.each([
  ["an internal network of its project", [{ network: "vault" }], { project: "bank" }, []],
  ["a bridge", [{ bridge: "br0", vlan: 7 }], {}, ["shop"]],
  ["a bridge beside a network that would give it NAT", [{ network: "shop-net" }, { bridge: "br0" }], {}, ["shop"]],
  ["the internal network of another cluster, which has a namesake here", [{ network: "all" }], {}, []],
])("a copy that loses %s is offline", (_, nics, wishes, team) => {
  const { leftOut, ...fitted } = copy(db({ nics }), wishes, team);
  expect(leftOut).toEqual(["network"]);
  expect(fitted).toEqual(db({ offline: true, ...wishes }));
});

test("a copy keeps the internal networks that it can join, and the user network if the original has it", () => {
  const other = { project: "bank" };
  expect(copy(db({ nics: [{ network: "vault" }, { network: "shut" }] }), other).nics).toEqual([{ network: "shut" }]);
  const { leftOut: _, ...plain } = copy(db({ nics: [{ network: "shop-net" }, {}] }), other);
  expect(plain).toEqual(db(other));
});

test("--offline takes every interface, and what needs one", () => {
  const health = { probe: { kind: "tcp", port: 80 }, intervalMs: 1_000, timeoutMs: 1_000, failures: 3 };
  const given = db({
    nics: [{}, { bridge: "br0" }],
    publish: [port(80)],
    health,
    cloudInit: { networkConfig: "a: 1" },
  });
  const { spec: fitted, leftOut } = fitToProject(given, { offline: true }, facts);
  expect(leftOut.map(({ setting }) => setting)).toEqual(["publish", "health", "network-config"]);
  expect(fitted).toEqual(db({ offline: true, cloudInit: {} }));
});
