/**
 * Users of projects on two real daemons (row Y8). Everything of the other project has `hush` in its name, and no
 * answer to anna, an operator of the project shop, may contain that word or the uuid of its VM.
 */

import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { encode } from "@msgpack/msgpack";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { UserError } from "../../../src/base/errors.ts";
import { readContext } from "../../../src/client/logins/context.ts";
import { type AnyCall, allCalls, functionOf, requestFields } from "../../../src/client/session/any-call.ts";
import { Provider, type Request } from "../../../src/cli/provider/provider.ts";
import { derivedUuid } from "../../../src/base/os/derived-uuid.ts";
import { type Connection, connectClient } from "../../../src/transport/client.ts";
import { apiRoutes } from "../../../src/web/server/api-routes.ts";
import { calls } from "../../../src/web/server/calls.ts";
import { consoleRoutes } from "../../../src/web/server/console-routes.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { type ConsoleSite, type Login, sharesIn, useConsole } from "../support/console-cluster.ts";
import { eventually } from "../support/eventually.ts";
import { ManagedResource } from "../in-process/provider-client.ts";
import type { Json } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { hasBrowser, wide } from "../support/web-cluster.ts";

const run = useRun();
const { start, open } = useConsole(run);
const timeoutMs = 120_000;
const farOff = new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16);
let site: ConsoleSite;
/** At n1. The running VMs are on n2, so their calls are passed on. */
let anna: Connection;
let vera: Connection;
let login: Login;
let token: string;
let uuid: string;
let backups: string;

async function outcome(context: string, line: string) {
  const where = context === "" ? ["--addr", site.cluster.any.address] : ["--context", context];
  const { exit, stdout, stderr } = await blixard(...line.split(" "), ...where, "--timeout", `${timeoutMs}ms`);
  return { exit, stdout, stderr };
}

async function json(context: string, line: string): Promise<Json> {
  const { exit, stdout, stderr } = await outcome(context, `${line} --json`);
  expect(exit, `${line}: ${stdout}${stderr}`).toBe(0);
  return JSON.parse(stdout);
}

const admin = (line: string): Promise<Json> => json("", line);

/** Returns the error of a command of anna, which names nothing of the other project. */
async function refusal(line: string): Promise<string> {
  const { exit, stderr } = await outcome("anna", line);
  expect(exit, line).not.toBe(0);
  expectNothingForeign(line, stderr, /hush[\w-]*/.exec(line)?.[0]);
  return stderr;
}

/** An error may repeat what was `sent`. */
function expectNothingForeign(what: string, text: string, sent = ""): void {
  expect
    .soft(sent === "" ? text : text.replaceAll(sent, "SENT"), what)
    .not.toMatch(new RegExp(`hush|${uuid.slice(0, 8)}`));
}

async function connectAs(name: string, flags: string): Promise<Connection> {
  const { address } = site.cluster.any;
  const made = await admin(`user add ${name} ${flags}`);
  expect((await blixard("login", address, "--token", made.token, "--context", name)).exit).toBe(0);
  return connectClient(address, { timeoutMs, security: (await readContext(name)).security });
}

const newId = () => ({ client: randomUUID(), sequence: 1 });
const codeOf = (error: unknown): string => (error instanceof UserError ? error.code : String(error));
const recordOf = async (name: string): Promise<Json> => (await admin(`vm inspect ${name}`)).record;

/** Returns `OK` and all messages, or the error. */
async function attempt(client: Connection, call: AnyCall, request: object) {
  try {
    const answer = functionOf<Promise<unknown> | AsyncIterable<unknown>>(client, call)(request, { timeoutMs });
    const messages: unknown[] = [];
    if (Symbol.asyncIterator in answer) for await (const message of answer) messages.push(message);
    else messages.push(await answer);
    const readable = (_key: string, value: Json) => (value?.type === "Buffer" ? Buffer.from(value).toString() : value);
    return { code: "OK", text: JSON.stringify(messages, readable) };
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return { code: error.code as string, text: `${error.message} ${error.place.next}` };
  }
}

const subjectFields = ["name", "vm", "uuid", "localId", "id", "savedUuid", "replacedVm"];

/** A call that only reads is also asked about anna's own VM, and about all VMs. */
function subjectsOf(call: AnyCall): readonly string[] {
  const hasSubject = requestFields(call.method).some((field) => subjectFields.includes(field));
  if (!hasSubject || call.method.project === "closed") return ["hush-vm"];
  // A name that no VM has is free for anna.
  if (call.name === "create" || call.name === "plan") return ["hush-vm", "hush-loose"];
  return ["hush-vm", uuid, "hush-gone", "hush-loose", ...(isRead(call) ? ["till", ""] : [])];
}

/** Returns the fields of a request that asks for as much as it can about `subject`. */
function fieldsAbout(subject: string, known: readonly string[]): Record<string, unknown> {
  const fields = {
    ...Object.fromEntries(subjectFields.map((field) => [field, subject])),
    newName: "renamed",
    schedule: "nightly",
    worker: "n2",
    driver: "qemu",
    withUse: true,
    withCopies: true,
    typed: true,
    inPlace: true,
  };
  return Object.fromEntries(Object.entries(fields).filter(([field]) => known.includes(field)));
}

/** The page shows a failed job, with the name that anna has sent, until it is dismissed. */
async function expectFailedJob(text: string): Promise<void> {
  const job = async () => (await site.call("Job.List", {}, login)).value[0];
  await eventually(async () => (await job()).state !== "running", timeoutMs, "the job ends");
  expect(JSON.stringify(await job())).toMatch(new RegExp(text, "i"));
  await site.call("Job.Dismiss", { job: (await job()).id }, login);
}

const titleOf = ({ method }: AnyCall): string => method.path.replace("/blixard.v1.", "");
const isRead = ({ method }: AnyCall): boolean => method.may.includes("viewer");

describe.skipIf(missingForQemu() !== null)("a user of projects", () => {
  beforeAll(async () => {
    vi.stubEnv("XDG_CONFIG_HOME", join(run.directory, "config"));
    site = await start({ nodes: 2, flags: ["--worker-lease", "10m", "--failover-after", "12m"] });
    backups = join(run.directory, "backups");
    mkdirSync(backups);
    await admin("project create hush-project --ports 31000-31009");
    await admin("project create shop --vms 6 --disk 64MiB");
    await admin("network create hush-net --project hush-project");
    await admin("network create everybody");
    const secrets = "--project hush-project --description hush-text --label hush=yes";
    await admin(`vm create hush-vm --driver process --node n2 ${secrets} --wait`);
    await admin(`vm create hush-disk --disk 2MiB --no-start --node n2 --publish 31000:80 ${secrets}`);
    await admin(`vm create hush-gone --disk 2MiB --no-start ${secrets}`);
    await admin("vm create hush-loose --driver process --no-start");
    await admin("vm create till --driver process --node n2 --project shop --wait");
    await admin("kv put /hush/key hush-value");
    await admin(`backup schedule nightly --vms all --at ${farOff} --zone UTC --to ${backups} --local --encrypt`);
    await admin(`backup schedule hush-weekly --vms hush-vm --at ${farOff} --zone UTC --to ${backups} --local`);
    for (const vm of ["hush-disk", "hush-gone"]) await admin(`backup run nightly --vm ${vm} --wait`);
    await admin("vm delete hush-gone --wait");
    uuid = (await recordOf("hush-vm")).uuid;
    anna = await connectAs("anna", "--role operator --project shop");
    vera = await connectAs("vera", "--role viewer --project shop");
    token = (await admin("user token anna --api")).token;
    const secret = (await admin("user token anna")).link.split(".").at(-1);
    const body = { name: "anna", secret, password: "three plain words" };
    login = { ...body, ...sharesIn(await site.ask("/session/link", { as: null, body })) };
  });
  afterAll(() => {
    for (const client of [anna, vera]) client?.close();
    vi.unstubAllEnvs();
  });

  test("no call reaches the VM of another project, by name or by uuid, and no answer shows it", async () => {
    const before = await recordOf("hush-vm");
    for (const call of allCalls()) {
      const known = requestFields(call.method);
      const { project = "closed" } = call.method;
      for (const subject of subjectsOf(call)) {
        const what = `${titleOf(call)} about "${subject}"`;
        const request = { ...fieldsAbout(subject, known), request: newId() };
        const { code, text } = await attempt(anna, call, request);
        expectNothingForeign(what, text, code !== "OK" && subject !== "till" ? subject : "");
        if (project === "closed") expect.soft(code, what).toBe("FORBIDDEN");
        if (project.startsWith("vm ") && ["hush-vm", uuid, "hush-loose"].includes(subject))
          expect.soft(code, what).toBe("NOT_FOUND");
      }
      if (!isRead(call) && !call.method.may.includes("stranger"))
        expect.soft((await attempt(vera, call, { name: "till" })).code, `${titleOf(call)} as viewer`).toBe("FORBIDDEN");
    }
    await expect(anna.vm.usage({ name: "till", localId: uuid }).catch(codeOf)).resolves.toBe("NOT_FOUND");
    expect(await recordOf("hush-vm")).toEqual(before);
  });

  test("the search finds that VM in the answers to a viewer of the whole cluster, who keeps all rights", async () => {
    const walter = await connectAs("walter", "--role viewer");
    const showing: string[] = [];
    for (const call of allCalls().filter((one) => isRead(one) && one.method.project === "checked")) {
      const { text } = await attempt(walter, call, fieldsAbout("", requestFields(call.method)));
      if (text.includes("hush")) showing.push(call.name);
    }
    walter.close();
    const lists = ["events", "history", "list", "listBackupFiles", "listBackups", "listNetworks", "listVolumes"];
    expect(showing).toEqual(expect.arrayContaining(lists));
  });

  test("no route of the HTTP API or of the page reaches that VM, or shows it", async () => {
    const before = await recordOf("hush-vm");
    const tried = new Set<string>();
    const headers = { authorization: `Bearer ${token}` };
    const byPath = new Map(allCalls().map((call) => [`${call.service}/${call.name}`.toLowerCase(), call]));
    for (const { method, path } of apiRoutes()) {
      const call = byPath.get(path.replace("/api/v1/", "").replaceAll("-", ""));
      tried.add(path);
      for (const subject of call === undefined ? [""] : subjectsOf(call).filter((one) => !/gone|loose/.test(one))) {
        const fields = call === undefined ? {} : fieldsAbout(subject, requestFields(call.method));
        const query = new URLSearchParams(fields as Record<string, string>);
        const asked = method === "GET" ? { as: null, headers } : { as: null, headers, body: fields };
        const { status, text } = await site.ask(method === "GET" ? `${path}?${query}` : path, asked);
        expectNothingForeign(`${path} about "${subject}"`, text, status !== 200 && subject !== "till" ? subject : "");
        if (call?.method.project?.startsWith("vm ") && ["hush-vm", uuid].includes(subject))
          expect.soft(status, path).toBeOneOf([403, 404]);
      }
    }
    for (const [name, { is }] of calls) {
      tried.add(`/call/${name}`);
      for (const subject of [
        "hush-vm",
        ...(name === "Vm.Create" ? [] : [uuid]),
        ...(is === "read" && name !== "Vm.Logs" ? ["till", ""] : []),
      ]) {
        const fields = {
          name: subject,
          vm: subject,
          confirm: subject,
          newName: "copy",
          schedule: "nightly",
          node: "n2",
        };
        const { text } = await site.ask(`/call/${name}`, { as: login, body: { ...fields, id: randomUUID() } });
        expectNothingForeign(`${name} about "${subject}"`, text, subject === "till" ? "" : subject);
        if (name === "Vm.Clone") await expectFailedJob(`There is no VM ${subject} in your projects`);
      }
    }
    for (const page of [
      "/",
      "/vms",
      "/vms/till",
      "/vms/hush-vm",
      "/workers",
      "/timeline",
      "/timeline?about=hush-vm",
      "/find?q=u",
    ]) {
      const response = await site.send(`/live?${new URLSearchParams({ page })}`, { as: login });
      for await (const line of createInterface(response.on("error", () => undefined))) {
        expectNothingForeign(page, line, page.includes("hush-vm") ? "hush-vm" : "");
        if (line === "" || JSON.parse(line).page.is === "loading") continue;
        if (page === "/vms") expect(line).toContain("till");
        if (page === "/vms/hush-vm") expect(JSON.parse(line).page.is).toBe("missing");
        break;
      }
      response.destroy();
    }
    expectNothingForeign("/session/nodes", (await site.ask("/session/nodes", { as: login })).text);
    expect((await site.call("Image.Upload", { name: "own", file: "own.raw", bytes: 1 }, login)).error.code).toBe(
      "FORBIDDEN",
    );
    expect((await site.ask("/upload?job=none&offset=0", { as: login, body: "x" })).status).toBe(404);
    const others = consoleRoutes({} as never).filter(({ path, may }) => may !== "anyone" && !tried.has(path));
    expect(others.map(({ path }) => path)).toEqual(["/session/nodes", "/live", "/upload", "/call/*"]);
    expect(await recordOf("hush-vm")).toEqual(before);
  });

  test("commands show the VMs of the project, and keys, traces, exports and images are closed", async () => {
    const lists = [
      "vm list",
      "vm status till",
      "vm history till",
      "vm top till",
      "top --once",
      "events",
      "events --from 1h",
      "events --by @local",
    ];
    for (const line of [
      ...lists,
      "inventory --list",
      "export",
      "export --all",
      "backup list",
      "volume list",
      "project list",
      "network list",
      "image list",
    ]) {
      const { exit, stdout, stderr } = await outcome("anna", line);
      expect.soft(exit, `${line}: ${stderr}`).toBe(0);
      expectNothingForeign(line, stdout + stderr);
      if (lists.includes(line)) expect.soft(stdout, line).toContain("till");
    }
    for (const line of [
      "kv get /hush/key",
      "events --kind key",
      "image remove default --yes",
      "user list",
      "backup run nightly",
    ])
      expect(await refusal(line)).toContain("the whole cluster");
    expect(await refusal("vm history hush-gone")).toContain("the history has no VM hush-gone");
  });

  test("a new VM stays within the project, its quota, its networks and its ports", async () => {
    const create = "vm create cart --no-start";
    expect(await refusal(`${create} --project hush-project`)).toContain("must be in one of your projects (shop)");
    expect(await refusal(`${create} --disk 65MiB`)).toContain("project shop uses 0 of 64 MiB of disk");
    expect(await refusal(`${create} --network everybody`)).toContain("is not a network of project shop");
    expect(await refusal(`${create} --network bridge=br0`)).toContain("to the bridge br0");
    expect(await refusal(`${create} --priority 9 --preempt`)).toContain("leave out --preempt");
    expect(await refusal(`${create} --publish 31000:80`)).toContain("project shop has no ports");
    expect(await refusal("vm plan cart --publish 31000:80")).toContain("project shop has no ports");
    expect((await outcome("", "project set shop --ports 31000-31001")).stderr).toBe("");
    expect(await refusal(`${create} --publish 31000:80 --node n2`)).toContain("for a workload of another project");
    expect(await refusal("vm create hush-vm --no-start")).toContain("VM hush-vm already exists");
    // The placement of the VM says why n2 was passed over.
    const request = newId();
    const publish = [{ protocol: "tcp", address: "127.0.0.1", port: 31_000, guestPort: 80 }];
    const { vm } = await anna.vm.create({ request, name: "cart", driver: "qemu", publish });
    expect(vm).toMatchObject({ settings: { project: "shop" }, uuid: derivedUuid(request.client) });
    expect(vm?.placement).toContain("for a workload of another project");
    expectNothingForeign("inspect", JSON.stringify(await anna.vm.inspect({ name: "cart" })));
    expect(await refusal("vm set cart --network hush-net")).toContain("is not a network of project shop");
    expect(await refusal("vm set cart --unset project")).toContain("must be in one of your projects");
    await json("anna", "vm delete cart --wait");
    expect((await outcome("anna", "vm history cart")).stdout).toMatch(/created[^]*deleted/);
  });

  test("apply, commands in a guest, clones, snapshots, backups and restores work within the project", async () => {
    const file = join(run.directory, "shop.yaml");
    writeFileSync(file, "vms:\n  db:\n    disk: 2MiB\n");
    await json("anna", `apply ${file}`);
    expect((await json("anna", `apply ${file}`)).changes).toMatchObject([{ action: "none" }]);
    await json("anna", "vm wait db");
    // anna asks the other node, which passes the command and its input on.
    const { owner } = await recordOf("db");
    const { address } = site.nodes.find(({ id }) => id !== owner)!;
    const far = connectClient(address, { timeoutMs, security: (await readContext("anna")).security });
    onTestFinished(() => far.close());
    let output = "";
    for await (const { feedable, stdout } of far.vm.exec({ name: "db", argv: ["cat"], session: "typed" })) {
      if (feedable) await far.vm.feed({ session: "typed", data: Buffer.from("hello"), last: true });
      output += stdout;
    }
    expect(output).toBe("hello");
    await json("anna", "vm stop db --force --wait");
    await json("anna", "vm clone db twin");
    expect((await recordOf("twin")).spec.project).toBe("shop");
    await json("anna", "snapshot create twin before");
    await json("anna", "snapshot restore twin before --yes");
    const own = join(run.directory, "own.vmbackup");
    await json("anna", `vm export twin ${own}`);
    await json("anna", `vm restore ${own} --name twin --in-place --yes`);
    const copies = ["vm clone db extra", `vm restore ${own} --name extra`];
    await admin("project set shop --disk 5MiB");
    for (const line of copies) expect(await refusal(line)).toContain("project shop uses 4 of 5 MiB of disk");
    await admin("project set shop --disk 64MiB");
    await json("anna", "backup run nightly --vm twin --wait");
    await json("anna", "vm delete twin --wait");
    const { files } = await anna.cluster.listBackupFiles({ schedule: "nightly" });
    expect(files).toMatchObject([{ vm: "twin", presentName: "" }]);
    const restore = (name: string, { file: saved = "", worker = "" }: Json) =>
      anna.cluster.restoreBackup({ request: newId(), schedule: "nightly", file: saved, worker, name });
    for (const foreign of readdirSync(join(backups, "nightly")).filter((name) => name.startsWith("hush")))
      await expect(restore("stolen", { file: foreign, worker: "n2" }).catch(codeOf)).resolves.toBe("FORBIDDEN");
    await restore("twin", files[0]);
    const ended = async () => (await anna.cluster.listRestores({})).restores.filter(({ state }) => state !== "running");
    await eventually(async () => (await ended()).length > 0, timeoutMs, "the restore ends");
    expect(await ended()).toMatchObject([{ name: "twin", state: "done" }]);
    const saved = join(run.directory, "foreign.vmbackup");
    await admin(`vm export hush-disk ${saved}`);
    expect(await refusal(`vm restore ${saved} --name stolen`)).toContain("must be in one of your projects");
  });

  test("the provider manages a VM of the project, and cannot import another one", async () => {
    const provider = new Provider();
    await provider.configureProvider({ config: { msgpack: encode({ context: "anna" }) } } as Request);
    const resource = new ManagedResource(provider, "blixard_vm");
    const config = { name: "by-tofu", start: false };
    await resource.apply(config);
    expect((await recordOf("by-tofu")).spec.project).toBe("shop");
    expect((await resource.plan(config)).planned).toEqual(resource.state);
    for (const id of ["hush-vm", uuid]) expect(await resource.imported(id).catch(() => null)).toBeNull();
    await resource.destroy();
  });

  test("a VM that leaves the project ends the streams of its former users, and a new project ends connections", async () => {
    await admin("vm create mover --driver process --node n2 --project shop --wait");
    const logs = anna.vm.logs({ name: "mover", follow: true, tail: 100 })[Symbol.asyncIterator]();
    const events = anna.cluster.events({ follow: true })[Symbol.asyncIterator]();
    await Promise.all([logs.next(), events.next()]);
    const endOf = async (messages: AsyncIterator<unknown>): Promise<void> => {
      while ((await messages.next()).done !== true);
    };
    const endOfLogs = endOf(logs).catch((error: Error) => error.message);
    const endOfEvents = endOf(events).catch(() => "ended");
    await admin("vm set mover --project hush-project");
    expect(await endOfLogs).toBe("VM mover has left your projects");
    expect((await outcome("anna", "events --from 1h")).stdout).not.toContain("mover");
    await admin("user set anna --role operator --project shop --project hush-project");
    expect(await endOfEvents).toBe("ended");
    expect((await outcome("anna", "vm list")).stdout).toContain("hush-vm");
    // The token keeps the projects with which it was made.
    const asked = { as: null, headers: { authorization: `Bearer ${token}` } };
    expectNothingForeign("the token", (await site.ask("/api/v1/vm/list", asked)).text);
    await admin("user set anna --role operator --project shop");
  });

  test("an admin cannot be limited to projects", async () => {
    for (const line of ["user add root --role admin --project shop", "user set vera --role admin"])
      expect((await outcome("", line)).stderr).toContain("cannot be limited to projects");
  });

  test("the page of users shows and revokes API tokens", async () => {
    await admin("user add ci --role admin");
    const { id, token: secret } = await admin("user token ci --api --label deploy");
    const status = async () =>
      (await site.ask("/api/v1/vm/list", { as: null, headers: { authorization: `Bearer ${secret}` } })).status;
    const row = async () => (await site.call("User.Rows", {})).value.find(({ name }: Json) => name === "ci");
    expect(await row()).toMatchObject({
      access: "1 API token, a link that was not used",
      tokens: [{ id, label: "deploy", rights: "admin", isExpired: false }],
    });
    expect(await status()).toBe(200);
    expect(await site.call("User.RevokeToken", { name: "ci", token: id })).toHaveProperty("value");
    expect([await status(), (await row()).tokens]).toEqual([401, []]);
  });

  test.skipIf(!hasBrowser)(
    "in a browser, an admin gives projects and revokes a token, and anna sees her VMs",
    async () => {
      const { id } = await admin("user token vera --api");
      const tab = await open(wide, "/users");
      await tab.press(`Revoke ${id}`);
      await tab.press("Revoke");
      await tab.press("Change role vera");
      await tab.page.getByLabel("hush-project").check();
      await tab.press("Change");
      await tab.sees("viewer of hush-project, shop");
      expect((await admin("user tokens")).tokens).not.toContainEqual(expect.objectContaining({ id }));
      const own = await open(wide, "/vms", { as: login });
      await own.sees("till");
      expect(await own.page.locator("body").innerText()).not.toMatch(/hush|Workers|Services/);
    },
  );
});
