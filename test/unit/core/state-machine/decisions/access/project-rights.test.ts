/** Users of projects in the replicated state, and what the log lets them change (row Y8). */

import { beforeEach, expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import type { VmSpec } from "../../../../../../src/core/state-machine/model/records.ts";
import { defaultWebSettings } from "../../../../../../src/core/state-machine/model/access/web-record.ts";
import { holderOfApiToken } from "../../../../../../src/core/state-machine/state/api-tokens.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { getUser } from "../../../../../../src/core/state-machine/state/query.ts";
import { create, StateLog, name, uuidFor, worker } from "../../state-log.ts";

let log: StateLog;
const anna = name("anna");
const sha256 = "a".repeat(64);
const add = (more: object): Command => ({ kind: "user-add", name: anna, role: "operator", sha256, ttlMs: 1, ...more });
const token = (more: object = {}): Command => ({ kind: "api-token-create", name: anna, sha256, ttlMs: 9_999, ...more });
const vm = (vmName: string, more: Partial<VmSpec> = {}) =>
  create(vmName, { driver: "qemu", project: "shop", start: false, ...more });
const set = (settings: object): Command => ({ kind: "vm-set", name: name("cart"), settings });
const port = (number: number) =>
  ({ publish: [{ protocol: "tcp", address: "0.0.0.0", port: number, guestPort: 80 }] }) as const;
const groups = (oidc: object): Command => ({
  kind: "web-set",
  settings: { ...defaultWebSettings, oidc: { issuer: "i", clientId: "c", groupsClaim: "g", roles: [], ...oidc } },
});
const shopGroup = { projectRoles: [{ group: "devs", role: "operator", projects: ["shop"] }] };

function asUser(command: Command, projects = ["shop"]): string {
  const { reply } = log.send({ client: `u9:${log.index}`, sequence: 1, acknowledged: 1, projects, command });
  return reply.ok ? "accepted" : `${reply.code} ${reply.message}`;
}

function started(level: number): StateLog {
  const made = StateLog.started(level);
  made.accept({ ...worker("n1", { drivers: ["process", "qemu"] }), bridges: ["br0"] } as Command);
  for (const project of ["shop", "blog"]) made.accept({ kind: "project-create", name: name(project), limits: {} });
  return made;
}

beforeEach(() => void (log = started(7)));

test("level 6 has no users, tokens, groups or ports of projects", () => {
  log = started(6);
  log.accept(add({}));
  for (const command of [
    add({ name: "ben", projects: ["shop"] }),
    token({ projects: ["shop"] }),
    { kind: "user-role", name: anna, role: "viewer", projects: ["shop"] },
    { kind: "project-set", name: "shop", limits: {}, ports: "80" },
    groups(shopGroup),
    groups({}),
  ] as Command[])
    expect(log.refuse(command)).toMatch(/^INVALID_ARGUMENT the command is refused/);
  expect(asUser(vm("cart"))).toMatch(/^INVALID_ARGUMENT/);
});

test("an admin has no projects, and a change of the role keeps those of a user", () => {
  expect(log.refuse(add({ role: "admin", projects: ["shop"] }))).toContain("cannot be limited to projects");
  expect(log.refuse(add({ projects: ["none"] }))).toContain("there is no project none");
  log.accept(add({ projects: ["shop"] }));
  log.accept({ kind: "user-role", name: anna, role: "viewer" });
  expect(getUser(log.state, anna)?.user).toMatchObject({ role: "viewer", projects: ["shop"] });
  expect(log.refuse({ kind: "user-role", name: anna, role: "admin" })).toContain("cannot be limited to projects");
  log.accept({ kind: "user-role", name: anna, role: "admin", projects: null });
  expect(getUser(log.state, anna)?.user).not.toHaveProperty("projects");
  expect(log.refuse(token({ projects: ["shop"] }))).toContain("cannot be limited to projects");
});

test("a token has the projects that both it and its user have, and is not valid without one", () => {
  const projectsAfter = (projects: readonly string[] | null) => {
    log.accept({ kind: "user-role", name: anna, role: "operator", projects });
    return holderOfApiToken(log.state, anna, sha256, log.timeMs)?.projects ?? "not valid";
  };
  log.accept(add({ projects: ["shop"] }));
  expect(log.refuse(token({ projects: ["blog"] }))).toContain("anna has no rights in project blog");
  log.accept(token());
  expect([null, ["blog", "shop"], ["blog"]].map(projectsAfter)).toEqual([["shop"], ["shop"], "not valid"]);
});

test("a project stays while a user or a group has it", () => {
  const remove: Command = { kind: "project-delete", name: name("shop") };
  log.accept(add({ projects: ["shop"] }));
  log.accept(groups(shopGroup));
  expect(log.refuse(remove)).toContain("user anna");
  log.accept({ kind: "user-remove", name: anna });
  expect(log.refuse(remove)).toContain("the group devs");
});

test("a command is refused if its VM has left the project after the daemon has checked the call", () => {
  log.accept(vm("cart", { diskMib: 2 }));
  expect(asUser({ kind: "vm-set", name: name("cart"), cpus: 2 })).toBe("accepted");
  log.accept(set({ project: "blog" }));
  const before = log.state.vms.get("cart");
  const cart = name("cart");
  for (const command of [
    ...["vm-start", "vm-pause", "vm-resume", "vm-delete", "vm-migrate", "vm-carry"].map((kind) => ({
      kind,
      name: cart,
    })),
    { kind: "vm-stop", name: cart, force: true },
    { kind: "vm-rename", name: cart, newName: "mine" },
    set({ project: "shop" }),
    { kind: "volume-grow", name: cart, diskMib: 4 },
    { kind: "volume-forget", uuid: uuidFor("cart"), node: "n1" },
    { kind: "access", what: "vm-exec", subject: cart, node: "n1" },
    { kind: "backup-run", name: "nightly", vm: cart },
    { kind: "backup-run", name: "nightly" },
    { kind: "project-set", name: "shop", limits: {} },
  ] as Command[])
    expect(asUser(command), command.kind).toMatch(/^FORBIDDEN/);
  expect(log.state.vms.get("cart")).toBe(before);
});

test.each<[Partial<VmSpec>, string]>([
  [{ project: "blog" }, "must be in one of your projects"],
  [{ preempt: true }, "preempt"],
  [{ network: { bridge: "br0" } }, "the bridge br0"],
  [{ nics: [{ bridge: "br0" }] }, "the bridge br0"],
  [{ nics: [{ network: "lan" }] }, "not a network of project shop"],
  [port(8100), "only the ports 8000-8099"],
])("neither a new VM nor a change can have %j", (settings, text) => {
  log.accept({ kind: "project-set", name: name("shop"), limits: {}, ports: "8000-8099" });
  log.accept({
    kind: "network-create",
    name: name("lan"),
    bridge: "br0",
    range: "10.1.0.0/24",
    pool: { first: "10.1.0.9", last: "10.1.0.99" },
  });
  expect(asUser(vm("cart", settings))).toMatch(new RegExp(`^FORBIDDEN .*${text}`));
  expect(asUser(vm("cart", port(8099)))).toBe("accepted");
  expect(asUser(set(settings))).toMatch(new RegExp(`^FORBIDDEN .*${text}`));
});

test("a VM joins a network of its project, also one on a bridge, and gets no other driver", () => {
  const pool = { first: "10.1.0.9", last: "10.1.0.99" };
  log.accept({
    kind: "network-create",
    name: name("lan"),
    project: name("shop"),
    bridge: "br0",
    range: "10.1.0.0/24",
    pool,
  });
  expect(asUser(vm("cart", { nics: [{ network: "lan" }] }))).toBe("accepted");
  for (const driver of ["process", "runner"] as const)
    expect(asUser(vm("b", { driver }))).toContain("need the driver qemu");
});

test("a VM keeps the bridge that an operator has given to it, but not in another project or with another VLAN", () => {
  log.accept(vm("cart", { nics: [{ bridge: "br0" }] }));
  expect(asUser(set({ description: "new" }))).toBe("accepted");
  expect(asUser(set({ nics: [{ bridge: "br0", vlan: 7 }] }))).toContain("the bridge br0");
  expect(asUser(set({ project: "blog" }), ["blog", "shop"])).toContain("the bridge br0");
  expect(asUser(set({ nics: null, project: "blog" }), ["blog", "shop"])).toBe("accepted");
});

test("events name the project of their VM, also after a restart", () => {
  log.accept(vm("cart"));
  const { events } = eventsAfter(StateLog.restarted(log).state, 0, 100);
  expect(events.at(-1)).toMatchObject({ what: "created", project: "shop" });
});

const db = ["app=db"];
const startedVm = (vmName: string, more: Partial<VmSpec>) => create(vmName, { driver: "qemu", ...more });

test.for([
  ["a user", [add({ projects: ["shop"] })]],
  ["a token", [add({}), token({ projects: ["shop"] })]],
  ["a group", [groups(shopGroup)]],
] as const)("the labels of a project with %s of its own match only inside it", ([, grants]) => {
  log.accept(
    startedVm("cart", { project: "shop", labels: ["app=web"], place: { strategy: "most-available", apart: db } }),
  );
  const others = [
    startedVm("posts", { project: "blog", labels: db }),
    startedVm("proxy", { place: { strategy: "most-available", apart: ["app=web"] } }),
  ];
  for (const other of others) expect(log.refuse(other)).toMatch(/^NO_CAPACITY/);
  for (const grant of grants) log.accept(grant);
  for (const other of others) log.accept(other);

  expect(asUser(startedVm("orders", { project: "shop", labels: db }))).toMatch(/^NO_CAPACITY/);
  expect(asUser(startedVm("finder", { project: "shop", place: { strategy: "most-available", near: db } }))).toMatch(
    /^NO_CAPACITY/,
  );
  expect(asUser(startedVm("cache", { project: "shop", place: { strategy: "most-available", apart: db } }))).toBe(
    "accepted",
  );
  expect(log.refuse(startedVm("search", { place: { strategy: "most-available", apart: db } }))).toMatch(/^NO_CAPACITY/);
});
