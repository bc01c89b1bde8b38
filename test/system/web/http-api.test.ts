/**
 * The HTTP API of real daemons. The commands and the generated client of docs/how-to/http.md run as they are printed.
 */

import { execFile } from "node:child_process";
import { mkdirSync, readFileSync, readdirSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { Validator } from "@seriousme/openapi-schema-validator";
import { Ajv } from "ajv";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { hashOfSecret } from "../../../src/transport/tls/login-token.ts";
import { blocksIn, commandsIn, root } from "../../manual.ts";
import { skipWithout } from "../../optional-programs.ts";
import { type Asked, type ConsoleSite, useConsole } from "../support/console-cluster.ts";
import { eventually } from "../support/eventually.ts";
import { type Json, expectRefusal, parseJson, programFile } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { connectAsWeb } from "../support/web-socket.ts";

const run = useRun();
const { start } = useConsole(run);
let site: ConsoleSite;
let admin: string;

const command = (line: string): Promise<Json> => site.cluster.any.json(line.split(" "));

/** Adds a user, and returns a token with its id. */
async function tokenOf(user: string, role: string, ...flags: readonly string[]): Promise<Json> {
  await command(`user add ${user} --role ${role}`);
  return command(["user token", user, "--api", ...flags].join(" "));
}

const withToken = (token: string, asked: Asked): Asked => ({
  ...asked,
  as: null,
  headers: { authorization: `Bearer ${token}`, ...asked.headers },
});

async function ask(token: string, path: string, asked: Asked = {}) {
  const { status, text, headers } = await site.ask(`/api/v1/${path}`, withToken(token, asked));
  const json = parseJson(text);
  return { status, json, headers, outcome: `${status} ${json?.error?.code ?? "OK"}` };
}

const outcomeOf = async (token: string, path: string, body?: object | string): Promise<string> =>
  (await ask(token, path, body === undefined ? {} : { body })).outcome;

/** Opens a stream. `lines` grows, and `isOver` becomes true at its end. */
async function follow(token: string, path: string, asked: Asked = {}) {
  const response = await site.send(`/api/v1/${path}`, withToken(token, asked));
  expect([response.statusCode, response.headers["content-type"]]).toEqual([200, "application/x-ndjson"]);
  const stream = { lines: [] as Json[], isOver: false };
  createInterface(response)
    .on("line", (line) => stream.lines.push(JSON.parse(line)))
    .on("error", () => undefined);
  response.on("error", () => undefined).once("close", () => (stream.isOver = true));
  onTestFinished(() => void response.destroy());
  return stream;
}

beforeAll(async () => {
  site = await start({ nodes: 3 });
  admin = (await tokenOf("automation", "admin")).token;
});

test("the commands of the manual print what the page shows, and a generated client creates and deletes a VM", async (context) => {
  skipWithout(context, "curl");
  context.skip(missingForQemu() !== null, missingForQemu() ?? "");
  const page = "docs/how-to/http.md";
  const directory = join(run.directory, "manual");
  const here = (text: string): string => text.replaceAll("https://192.0.2.1:8443", site.urlOf());
  mkdirSync(join(directory, "bin"), { recursive: true });
  symlinkSync(programFile, join(directory, "bin/blixard"));
  symlinkSync(join(root, "node_modules"), join(directory, "node_modules"));
  writeFileSync(join(directory, "package.json"), '{ "type": "module" }');
  writeFileSync(join(directory, "vm.mts"), here(blocksIn(page, "ts")[0] ?? ""));
  const commands = blocksIn(page, "console").flatMap(commandsIn);
  const exampleId = /3f9a61c07be2/g;
  const ownId = `$(blixard user tokens | awk '$1 == "ci" { print $2 }')`;
  const script = commands.map(({ line }) => `${here(line).replace(exampleId, () => ownId)}\nprintf '\\0'`).join("\n");
  const env = {
    PATH: `${directory}/bin:${process.env["PATH"]}`,
    HOME: directory,
    NO_COLOR: "1",
    npm_config_offline: "true",
    BLIXARD_ADDR: site.cluster.any.address,
  };
  const { stdout } = await promisify(execFile)("bash", ["-ec", script], { cwd: directory, env });
  const printed = stdout.replaceAll(/ +/g, " ").split("\0");
  const patternOf = (shown: string): RegExp => {
    const literal = shown.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&").replaceAll(/ +/g, " ");
    return new RegExp(`^${literal.replaceAll("…", ".*").replace(exampleId, "[0-9a-f]{12}")}$`, "m");
  };
  for (const [at, { line, output }] of commands.entries())
    for (const shown of output) expect(printed[at], line).toMatch(patternOf(shown));

  const { text } = await site.ask("/api/v1/cluster/events?kinds=vm&by=ci", withToken(admin, {}));
  const events = text
    .trim()
    .split("\n")
    .flatMap((line) => JSON.parse(line).events);
  expect(events.filter(({ subject }) => subject === "cache")[0]).toMatchObject({ what: "created" });
  const isGone = async () => (await outcomeOf(admin, "vm/get?name=cache&consistent=true")) === "404 NOT_FOUND";
  await eventually(isGone, 60_000, "the VM of the generated client is deleted");
  const tsc = [join(root, "node_modules/typescript/bin/tsc"), "--strict", "--noEmit", "--allowImportingTsExtensions"];
  const options = ["--module", "preserve", "--target", "es2023", "--types", "node", "vm.mts"];
  const checked = await promisify(execFile)(process.execPath, [...tsc, ...options], { cwd: directory }).catch(
    (it) => it,
  );
  expect(checked).toMatchObject({ stdout: "", stderr: "" });
});

test("/openapi.json needs no token, passes a public validator, and describes the real answers", async () => {
  const { status, text } = await site.ask("/openapi.json", { as: null });
  expect(status).toBe(200);
  expect(await new Validator().validate(JSON.parse(text))).toEqual({ valid: true });
  const { paths, components } = JSON.parse(text);
  for (const schema of Object.values<Json>(components.schemas)) schema.additionalProperties = false;
  const ajv = new Ajv({ strict: false, validateFormats: false }).addSchema({ components }, "api");
  const statuses: number[] = [];
  for (const [path, { get }] of Object.entries<Json>(paths)) {
    const schema = get?.responses[200].content["application/json"]?.schema;
    // The list of images would first build the built-in one.
    if (schema === undefined || path.endsWith("image/list")) continue;
    const { status, json } = await ask(admin, path.replace("/api/v1/", ""));
    const check = ajv.getSchema(`api${status === 200 ? schema.$ref : "#/components/schemas/Refusal"}`);
    expect(check?.(json) ? [] : check?.errors, path).toEqual([]);
    expect(status, `${path}: ${json.error?.message}`).toBeLessThan(500);
    statuses.push(status);
  }
  expect(statuses.filter((one) => one === 200).length).toBeGreaterThan(15);
});

test("a token has its role, and never more than its user", async () => {
  const { token: full } = await tokenOf("roles", "operator");
  const { token: reader } = await command("user token roles --api --role viewer");
  const put = { key: "/roles", value: "1" };
  expect(await outcomeOf(reader, "vm/list")).toBe("200 OK");
  expect(await outcomeOf(reader, "kv/put", put)).toBe("403 FORBIDDEN");
  expect(await outcomeOf(full, "kv/put", put)).toBe("200 OK");
  expect(await outcomeOf(full, "cluster/create-project", { name: "mine" })).toBe("403 FORBIDDEN");
  const cli = (line: string) => site.cluster.any.cli(line.split(" "));
  expectRefusal(await cli("user token roles --api --role admin"), 2, "INVALID_ARGUMENT", /roles is operator/);
  expectRefusal(await cli("user token roles --api --ttl 366d"), 2, "INVALID_ARGUMENT");
  expectRefusal(await cli("user token roles --ttl 25h"), 2, "INVALID_ARGUMENT");
  expectRefusal(await cli("user token roles --role viewer"), 2, "INVALID_ARGUMENT");
  await command("user set roles --role viewer");
  expect(await outcomeOf(full, "kv/put", put)).toBe("403 FORBIDDEN");
});

test("a wrong token, or a cookie alone, gets nothing", async () => {
  const { token } = await tokenOf("other", "viewer");
  for (const wrong of ["", admin.slice(0, -1), token.replace(".other.", ".automation."), hashOfSecret(admin)]) {
    const { outcome, headers } = await ask(wrong, "vm/list");
    expect([outcome, headers["www-authenticate"]]).toEqual(["401 UNAUTHENTICATED", "Bearer"]);
  }
  expect((await site.ask("/api/v1/vm/list", { as: site.admin })).status).toBe(401);
});

test("a token that is revoked, expires or loses its user is refused at every node, and its streams end", async () => {
  const revoked = await tokenOf("revoked", "viewer");
  const removed = await tokenOf("removed", "viewer");
  const node = site.nodes[2]!;
  const streams = [];
  for (const { token } of [revoked, removed]) streams.push(await follow(token, "cluster/events?follow=true", { node }));
  const expired = await command("user token revoked --api --ttl 1s");
  await command(`user revoke revoked ${revoked.id}`);
  await command("user remove removed");
  await command("user add removed --role viewer");
  for (const stream of streams) {
    await eventually(() => stream.isOver, 60_000, "the stream ends");
    expect(stream.lines.at(-1).error).toMatchObject({
      code: "UNAUTHENTICATED",
      next: expect.stringContaining("token"),
    });
  }
  await site.cluster.converged();
  await eventually(() => Date.now() >= Date.parse(expired.expiresAt), 60_000, "the token expires");
  for (const { token } of [revoked, removed, expired])
    for (const node of site.nodes) expect((await ask(token, "vm/list", { node })).outcome).toBe("401 UNAUTHENTICATED");
});

test("a stream ends with UNAUTHENTICATED when its token expires, or the role of its user changes", async () => {
  const lowered = await tokenOf("lowered", "operator");
  const first = await follow(lowered.token, "cluster/events?follow=true");
  await command("user set lowered --role viewer");
  const second = await follow((await tokenOf("brief", "viewer", "--ttl", "8s")).token, "cluster/events?follow=true");
  for (const stream of [first, second]) {
    await eventually(() => stream.isOver, 60_000, "the stream ends");
    expect(stream.lines.at(-1).error).toMatchObject({ code: "UNAUTHENTICATED" });
  }
});

test("advice names the fields of the request, and no flags", async () => {
  const { json } = await ask(admin, "cluster/create-network", { body: { name: "lan", settings: { vlan: 7 } } });
  expect(json.error.message).toBe("`vlan` is only for a pool on a bridge; add `bridge`, or leave it out");
});

test("no file of a node has a token, and no list has its hash", async () => {
  const { token } = await tokenOf("hashed", "viewer");
  expect(await outcomeOf(token, "vm/list")).toBe("200 OK");
  const { dataDir, log } = site.cluster.any;
  const contents = readdirSync(dataDir, { recursive: true, encoding: "utf8" })
    .map((name) => join(dataDir, name))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile())
    .map((path) => readFileSync(path));
  const isStored = (text: string): boolean => log.includes(text) || contents.some((content) => content.includes(text));
  expect([isStored(token.split(".").at(-1)), isStored(hashOfSecret(token))]).toEqual([false, true]);
  expect(JSON.stringify((await ask(token, "cluster/list-users")).json)).not.toContain(hashOfSecret(token));
});

test("a request for a token whose answer was lost leaves one token, which works", async () => {
  await command("user add lost --role viewer");
  const request = { client: "lost-token", sequence: 1, acknowledged: 1 };
  const create = () => site.cluster.any.ask(({ cluster }) => cluster.createApiToken({ request, name: "lost" }));
  const first = await create();
  const second = await create();
  expect(await outcomeOf(second.token, "vm/list")).toBe("200 OK");
  expect(await outcomeOf(first.token, "vm/list")).toBe("401 UNAUTHENTICATED");
});

test("not even the token of an admin starts a program on a worker, or makes a credential that could", async () => {
  await command("vm create local --driver process --wait");
  onTestFinished(() => command("vm delete local --wait"));
  const run = { argv: ["true"] };
  const health = { kind: "exec", ...run };
  const spec = JSON.stringify({ name: "new", driver: "process", cpus: 1, memoryMib: 64, diskMib: 0, image: "default" });
  for (const [path, body] of [
    ["task/submit", { name: "new", run }],
    ["service/start", { name: "new", run }],
    ["vm/exec", { name: "local", ...run }],
    ["vm/create", { name: "new", driver: "process" }],
    ["vm/create", { name: "new", driver: "runner" }],
    ["vm/create", { name: "new", driver: "qemu", folders: [{ name: "all", path: "/" }] }],
    ["cluster/start-maintenance", { run: "true" }],
    ["cluster/create-token", { name: "n4" }],
    ["cluster/create-user-token", { name: "automation" }],
    ["cluster/create-api-token", { name: "automation" }],
    ["cluster/add-user", { name: "new", role: "admin" }],
    // Only the daemon can tell that these concern a process.
    ["vm/type", { name: "local", data: btoa("true\n") }],
    ["vm/set", { name: "local", settings: ["health"], values: { health } }],
    ["vm/create-with-disk", { spec }],
  ] as const)
    expect(await outcomeOf(admin, path, body), `${path} ${JSON.stringify(body)}`).toBe("403 FORBIDDEN");
  expect(await outcomeOf(admin, "vm/get?name=new")).toBe("404 NOT_FOUND");
  expect(await outcomeOf(admin, "cluster/add-user", { name: "colleague", role: "operator" })).toBe("200 OK");
});

test("the daemon keeps a token within these limits, whatever the web process lets through", async () => {
  const { cluster, vm, close } = connectAsWeb(site.cluster.any, admin);
  onTestFinished(close);
  const request = { client: "limits", sequence: 1, acknowledged: 1 };
  expect(await cluster.nodeStatus({})).toMatchObject({ caller: { name: "automation", role: "admin" } });
  for (const call of [
    () => cluster.addUser({ request, name: "new", role: "admin" }),
    () => cluster.setUserRole({ request, name: "root-admin", role: "admin" }),
    () => cluster.createUserToken({ request, name: "automation" }),
    () => cluster.createApiToken({ request, name: "automation" }),
    () => cluster.createToken({ request, name: "n4" }),
    () => cluster.setWeb({ request, isOn: true }),
    () => vm.create({ request, name: "new", driver: "runner" }),
    () => vm.create({ request, name: "new", driver: "qemu", devices: ["0000:01:00.0"] }),
  ])
    await expect(call(), String(call)).rejects.toThrow(/^an API token cannot/);
});

test("a change with an Idempotency-Key is made once, also at another node after the leader has died", async () => {
  const leader = await site.cluster.leader();
  const [other] = await site.cluster.followers();
  const put = (value: string, asked: Asked, token = admin) =>
    ask(token, "kv/put", { body: { key: "/once", value }, headers: { "idempotency-key": "order-1" }, ...asked });
  const first = await put("a", { node: leader });
  expect(first.json).toMatchObject({ version: 1 });
  await leader.kill9();
  onTestFinished(async () => void (await site.cluster.revive(), await site.web()));
  expect((await put("a", { node: other! })).json).toEqual(first.json);
  expect((await put("b", { node: other! })).outcome).toBe("422 REQUEST_ID_REUSED");
  expect((await ask(admin, "kv/get?key=/once&consistent=true")).json.item).toMatchObject({ value: "a", version: 1 });
  // Each user has keys of their own.
  expect((await put("b", {}, (await tokenOf("second", "operator")).token)).json).toMatchObject({ version: 2 });
});

test("lists come in pages, whether the daemon has pages for them or not", async () => {
  const keys = Array.from({ length: 7 }, (_, at) => `/pages/${at}`);
  await ask(admin, "kv/batch", { body: { operations: keys.map((key) => ({ put: { key, value: "" } })) } });
  const pagesOf = async (path: string, items: string, key: string): Promise<string[][]> => {
    const pages = [];
    for (let after: string | undefined = ""; after !== undefined;) {
      const { json } = await ask(admin, `${path}&after=${encodeURIComponent(after)}`);
      pages.push(json[items].map((item: Json) => item[key]));
      after = json.next;
    }
    return pages;
  };
  expect(await pagesOf("kv/list?prefix=/pages/&limit=3", "items", "key")).toEqual(
    [0, 3, 6].map((at) => keys.slice(at, at + 3)),
  );
  expect(await pagesOf("worker/list?limit=2", "workers", "name")).toEqual([["n1", "n2"], ["n3"]]);
});

test("events come as they happen, and continue at another node", async () => {
  const subjectsOf = ({ lines }: { lines: Json[] }) => lines.flatMap(({ events }) => events).map((it) => it.subject);
  const { index } = (await ask(admin, "kv/put", { body: { key: "/events", value: "" } })).json;
  const stream = await follow(admin, `cluster/events?follow=true&kinds=user&since=${index}`);
  await command("user add first --role viewer");
  await eventually(() => subjectsOf(stream).length > 0, 60_000, "the event comes");
  const last = stream.lines.at(-1);
  await command("user add next --role viewer");
  const query = `follow=true&kinds=user&since=${last.index}&epoch=${last.epoch}`;
  const resumed = await follow(admin, `cluster/events?${query}`, { node: site.nodes[2]! });
  await eventually(() => subjectsOf(resumed).length > 0, 60_000, "the next event comes");
  expect([subjectsOf(stream)[0], ...subjectsOf(resumed)]).toEqual(["first", "next"]);
});

test("errors have the codes and the form of the command line", async () => {
  const { json } = await site.cluster.any.cli(["vm", "status", "absent", "--json"]);
  expect(await ask(admin, "vm/get?name=absent")).toMatchObject({ status: 404, json });
  expect(await outcomeOf(admin, "vm/logs?name=absent")).toBe("404 NOT_FOUND");
  expect(await outcomeOf(admin, "vm/create", "{")).toBe("400 INVALID_ARGUMENT");
  expect(await outcomeOf(admin, "vm/create", { name: "No Name", driver: "qemu" })).toBe("400 INVALID_ARGUMENT");
  expect(await outcomeOf(admin, "vm/create", { name: "big", driver: "qemu", memoryMib: 500_000 })).toBe(
    "409 NO_CAPACITY",
  );
  expect(await outcomeOf(admin, "vm/carry", {})).toBe("404 NOT_FOUND");
  expect((await ask(admin, "vm/lists")).json.error.next).toBe("Did you mean /api/v1/vm/list?");
  expect(await ask(admin, "vm/delete?name=web")).toMatchObject({ status: 405, headers: { allow: "POST" } });
  expect(await outcomeOf(admin, "kv/put", { key: "/large", value: "x".repeat(4 * 2 ** 20) })).toBe(
    "413 MESSAGE_TOO_LARGE",
  );
});
