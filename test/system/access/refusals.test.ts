/** Refused attempts of users are events, by whichever way they come. */

import { randomUUID } from "node:crypto";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { readContext } from "../../../src/client/logins/context.ts";
import { entryBudget } from "../../../src/daemon/services/refusals/refusal-counts.ts";
import { type Connection, connectClient } from "../../../src/transport/client.ts";
import type { HistoryRequest } from "../../../src/transport/messages.generated.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { type ConsoleSite, type Login, useConsole } from "../support/console-cluster.ts";
import { eventually } from "../support/eventually.ts";
import type { Json } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const { start } = useConsole(run);
const timeoutMs = 30_000;
const connections: Connection[] = [];
let site: ConsoleSite;
let uuid: string;

const admin = (line: string): Promise<Json> => site.cluster.any.json(line.split(" "));
const as = (user: string, line: string) => blixard(...line.replace(/(?= -- )|$/, ` --context ${user}`).split(" "));
const newId = () => ({ client: randomUUID(), sequence: 1 });
const codeOf = (call: Promise<unknown>): Promise<string> => call.then(String, ({ code }) => code);

/** The user calls a follower. */
async function addUser(name: string, flags: string): Promise<Connection> {
  const { address } = (await site.cluster.followers())[0]!;
  const { token } = await admin(`user add ${name} ${flags}`);
  expect((await blixard("login", address, "--token", token, "--context", name)).exit).toBe(0);
  const connection = connectClient(address, { timeoutMs, security: (await readContext(name)).security });
  connections.push(connection);
  return connection;
}

function historyOf(request: Partial<HistoryRequest>): Promise<Json[]> {
  return site.cluster.any.ask(async ({ cluster }) => {
    const all = [];
    for await (const { events } of cluster.history(request)) all.push(...events);
    return all;
  });
}

async function refusalsOf(by: string): Promise<Json[]> {
  return (await historyOf({ by, kinds: ["access"] })).filter(({ text }) => text.startsWith("refused"));
}

const attemptsIn = (events: readonly Json[]): number =>
  events.reduce((sum, { text }) => sum + Number(/^refused (\d+) times/.exec(text)?.[1] ?? 1), 0);

/** Returns the events when they count so many attempts. */
function recorded(user: string, attempts: number): Promise<Json[]> {
  const all = async (): Promise<Json[]> => {
    const events = await refusalsOf(user);
    expect(attemptsIn(events), JSON.stringify(events)).toBe(attempts);
    return events;
  };
  return eventually(all, timeoutMs, `${attempts} attempts of ${user} are events`);
}

const calls = (events: readonly Json[]): string[] =>
  events.map(({ what, subject }) => `${what} ${subject}`.trim()).sort();

beforeAll(async () => {
  vi.stubEnv("XDG_CONFIG_HOME", run.directory);
  site = await start({ nodes: 2 });
  for (const project of ["shop", "bank"]) await admin(`project create ${project}`);
  ({ uuid } = (await admin("vm create ledger --project bank --driver process --no-start")).vm);
  await admin("vm create till --project shop --driver process --no-start");
}, 200_000);

afterAll(() => {
  for (const connection of connections) connection.close();
  vi.unstubAllEnvs();
});

test("a call that the role does not allow names the user, the credential, the address and the object", async () => {
  const bob = await addUser("bob", "--role operator");
  expect((await as("bob", "user add eve --role admin")).stderr).toContain("FORBIDDEN");
  const backup = async () => {
    for await (const _ of bob.cluster.backup({})) break;
  };
  expect(await codeOf(backup())).toBe("FORBIDDEN");
  const events = await recorded("bob", 2);
  expect(calls(events)).toEqual(["cluster-add-user eve", "cluster-backup"]);
  expect(events[0]).toMatchObject({
    text: "refused: bob is operator; cluster add-user needs admin (FORBIDDEN)",
    credential: expect.stringMatching(/^key:/),
    source: "127.0.0.1",
  });
});

test("what a handler or the log forbids is one event, also if another node runs the call", async () => {
  await addUser("olga", "--role operator");
  for (const { name } of site.nodes) {
    await admin(`vm create on-${name} --driver process --node ${name} --wait`);
    expect((await as("olga", `vm exec on-${name} -- true`)).stderr).toContain("FORBIDDEN");
  }
  expect(calls(await recorded("olga", 2))).toEqual(["vm-exec on-n1", "vm-exec on-n2"]);
  const otto = await addUser("otto", "--role operator --project shop");
  const create = otto.vm.create({ request: newId(), name: "mine", driver: "process", project: "bank" });
  expect(await codeOf(create)).toBe("FORBIDDEN");
  expect(await codeOf(otto.cluster.listUsers({}))).toBe("FORBIDDEN");
  expect(calls(await recorded("otto", 2))).toEqual(["cluster-list-users", "vm-create mine"]);
});

test("attempts on another project are in the history of the VM, and the user learns nothing of it", async () => {
  const anna = await addUser("anna", "--role operator --project shop");
  const since = (await historyOf({})).at(-1).index;
  for (const line of [
    "vm stop NAME",
    "vm delete NAME --yes",
    "vm rename NAME mine",
    "vm logs NAME",
    "vm history NAME",
  ]) {
    const foreign = await as("anna", line.replace("NAME", "ledger"));
    const missing = await as("anna", line.replace("NAME", "absent"));
    expect(foreign.stderr).toContain("NOT_FOUND");
    expect(foreign.stderr.replaceAll("ledger", "absent")).toBe(missing.stderr);
  }
  const events = await recorded("anna", 8);
  expect(calls(events.filter(({ vmUuid }) => vmUuid === uuid))).toEqual([
    "cluster-history ledger",
    "vm-delete ledger",
    "vm-logs ledger",
    "vm-rename ledger",
    "vm-stop ledger",
  ]);
  const history = await historyOf({ vm: "ledger" });
  expect(history.filter(({ by }: Json) => by === "anna")).toHaveLength(5);
  const messages = [];
  for await (const message of anna.cluster.events({ since, by: "anna" })) messages.push(message);
  expect(messages, "only the final marker").toMatchObject([{ events: [] }]);
  expect((await as("anna", "events --from 1d --by anna")).stdout).not.toMatch(/ledger|absent/);
});

test("a repeated deletion by a user of projects gets its first answer, and is no attempt", async () => {
  const rita = await addUser("rita", "--role operator --project shop");
  await admin("vm create brief --project shop --driver process --no-start");
  const deletion = { request: newId(), name: "brief" };
  const first = await rita.vm.delete(deletion);
  await eventually(async () => (await codeOf(rita.vm.get({ name: "brief" }))) === "NOT_FOUND", timeoutMs, "it is gone");
  expect((await rita.vm.delete(deletion)).index).toBe(first.index);
  expect(await codeOf(rita.vm.delete({ ...deletion, request: newId() }))).toBe("NOT_FOUND");
  expect(calls(await recorded("rita", 1))).toEqual(["vm-delete brief"]);
});

test("the ordinary work of a user of projects, and the pages of a viewer, leave no refusal", async () => {
  await addUser("tina", "--role operator --project shop");
  const work = [
    "vm list",
    "vm status till",
    "vm start till --wait",
    "vm stop till --wait",
    "vm delete till --yes --wait",
  ];
  for (const line of [...work, "export", "events", "worker list"]) expect((await as("tina", line)).exit, line).toBe(0);
  await addUser("vic", "--role viewer");
  for (const line of [
    "cluster health",
    "cluster status",
    "node status",
    "vm status ledger",
    "export",
    "events --by vic",
  ])
    expect((await as("vic", line)).stderr, line).not.toContain("FORBIDDEN");
  const viewers = [await site.addUser("paul", "viewer"), await site.addUser("tom", "viewer")];
  await admin("user set tom --role viewer --project shop");
  for (const viewer of viewers)
    for (const page of ["/", "/vms", "/timeline", "/backups", "/images", "/networks", "/cluster"]) {
      const live = await site.send(`/live?page=${page}`, { as: viewer });
      for await (const _ of live) break;
    }
  // This one comes after all that the others may have caused.
  expect((await as("tina", "user list")).stderr).toContain("FORBIDDEN");
  expect(calls(await recorded("tina", 1))).toEqual(["cluster-list-users"]);
  for (const name of ["vic", "paul", "tom"]) expect(calls(await refusalsOf(name))).toEqual([]);
});

test("the web console and the HTTP API record what they refuse themselves, and what the daemon refuses", async () => {
  const wanda: Login = await site.addUser("wanda", "viewer");
  expect((await site.call("Vm.Stop", { name: "ledger" }, wanda)).error.code).toBe("FORBIDDEN");
  await admin("user set wanda --role operator --project shop");
  expect((await site.call("Image.Fetch", { name: "mine" }, wanda)).error.code).toBe("FORBIDDEN");
  const { token } = await admin("user token wanda --api --role viewer");
  const api = (path: string, body?: object) =>
    site.ask(`/api/v1/${path}`, { as: null, headers: { authorization: `Bearer ${token}` }, ...(body && { body }) });
  expect((await api("vm/delete", { name: "ledger" })).status).toBe(403);
  expect((await api("vm/exec", { name: "ledger" })).status).toBe(403);
  expect((await api("vm/get?name=ledger")).status).toBe(404);
  expect((await api("cluster/list-users")).status).toBe(403);
  const events = await recorded("wanda", 6);
  expect(
    events.map(({ what, subject, credential, source }) => [what, subject, credential.split(":")[0], source]),
  ).toEqual([
    ["vm-stop", "ledger", "login", "127.0.0.1"],
    ["image-fetch", "mine", "login", "127.0.0.1"],
    ["vm-delete", "ledger", "token", "127.0.0.1"],
    ["vm-exec", "ledger", "token", "127.0.0.1"],
    ["vm-get", "ledger", "token", "127.0.0.1"],
    ["cluster-list-users", "", "token", "127.0.0.1"],
  ]);
});

test("repeats are counted in one event, and a viewer cannot fill the log", async () => {
  const vera = await addUser("vera", "--role viewer");
  const stopAll = async (names: readonly string[]): Promise<void> => {
    const codes = await Promise.all(names.map((name) => codeOf(vera.vm.stop({ request: newId(), name }))));
    expect(new Set(codes)).toEqual(new Set(["FORBIDDEN"]));
  };
  await stopAll(Array.from({ length: 300 }, () => "ledger"));
  expect((await recorded("vera", 300)).length).toBeLessThanOrEqual(3);
  await stopAll(Array.from({ length: 1_000 }, (_, number) => `vm-${number}`));
  // The daemon writes what exceeds the budget when it stops.
  await (await site.cluster.followers())[0]!.restart();
  expect((await recorded("vera", 1_300)).length).toBeLessThan(2 * entryBudget.most + 2);
});

test("nor can a user of projects fill the history with changes that the log refuses", async () => {
  const pia = await addUser("pia", "--role operator --project shop");
  await admin("vm create idle --project shop --driver process --no-start");
  const pauses = Array.from({ length: 200 }, () => codeOf(pia.vm.pause({ request: newId(), name: "idle" })));
  expect(new Set(await Promise.all(pauses)).size).toBe(1);
  expect((await recorded("pia", 200)).length).toBeLessThanOrEqual(entryBudget.most + 3);
});
