/**
 * The client that the package exports, as a project gets it from the archive of `npm pack`. The programs of
 * docs/how-to/typescript.md run as they are printed. `test/installations.sh` also lets npm install the archive.
 */

import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { type AddressInfo, type Socket, connect as dial, createServer } from "node:net";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import type * as Package from "../../../src/client/client.ts";
import { blocksIn, root } from "../../manual.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { programUnderTest, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const page = "docs/how-to/typescript.md";
const run = useRun();
const project = join(run.directory, "project");
const installed = join(project, "node_modules/blixard");
const environment = { XDG_CONFIG_HOME: join(run.directory, "config") };
let cluster: Cluster;
let blixard: typeof Package;

async function inProject(program: string, ...args: readonly string[]): Promise<string> {
  const options = { cwd: project, env: { ...process.env, ...environment } };
  return promisify(execFile)(program, args, options).then(
    ({ stdout }) => stdout,
    (error: Error & { stdout: string }) => Promise.reject(new Error(`${error.message}\n${error.stdout}`)),
  );
}

/** Unpacks the archive. The project gets only the packages that it declares, and the types that protobufjs brings. */
async function install(): Promise<void> {
  mkdirSync(installed, { recursive: true });
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  const archive = (await inProject("npm", "pack", "--silent", "--ignore-scripts", programUnderTest)).trim();
  await inProject("tar", "-xzf", archive, "-C", installed, "--strip-components", "1");
  const { dependencies } = JSON.parse(readFileSync(join(installed, "package.json"), "utf8"));
  for (const name of [...Object.keys(dependencies), "@types/node", "tsx"]) {
    mkdirSync(dirname(join(project, "node_modules", name)), { recursive: true });
    symlinkSync(join(root, "node_modules", name), join(project, "node_modules", name));
  }
  // Vitest would transform a module that it imports.
  blixard = createRequire(join(project, "package.json"))("blixard");
}

async function logIn(name: string, role: string, context: string): Promise<void> {
  const { token } = await cluster.any.json(["user", "add", name, "--role", role]);
  succeeded(await run.cli(["login", cluster.any.address, "--token", token, "--context", context], { environment }));
}

async function connected(options: Package.ConnectOptions): Promise<Package.Client> {
  const client = await blixard.connect({ timeoutMs: 90_000, ...options });
  onTestFinished(() => client.close());
  return client;
}

beforeAll(async () => {
  vi.stubEnv("XDG_CONFIG_HOME", environment.XDG_CONFIG_HOME);
  [cluster] = await Promise.all([run.cluster(3, steadyVms), install()]);
  await cluster.any.json(["worker", "register"]);
  // A process stands in for the guest, and only admins may create it.
  await Promise.all([logIn("deploy", "admin", "prod"), logIn("vera", "viewer", "watch")]);
});

afterAll(() => void vi.unstubAllEnvs());

test("the programs of the manual print what the page shows", async () => {
  const programs = blocksIn(page, "ts");
  const outputs = blocksIn(page, "text");
  expect(programs).toHaveLength(4);
  for (const [at, program] of programs.entries()) {
    // A busy machine may need longer than the default time of a call.
    const patient = program.replace('context: "prod"', "$&, timeoutMs: 120_000");
    writeFileSync(join(project, `program-${at}.ts`), patient.replaceAll('"qemu"', '"process"'));
    expect(await inProject(process.execPath, `program-${at}.ts`)).toBe(outputs[at]);
  }
});

test("the types accept the programs of the manual, and refuse mistakes", async () => {
  const mistakes = `import { type Messages, connect } from "blixard";
    const client = await connect();
    const vms: readonly Messages.VmView[] = (await client.vm.list()).vms;
    // @ts-expect-error
    await client.vm.create({ memory: 128 });
    // @ts-expect-error
    await client.vm.create({ memoryMib: "128" });
    // @ts-expect-error
    await client.kv.put({ request: { client: "mine" } });
    // @ts-expect-error
    const name: number = vms[0].name;
    // @ts-expect-error
    await client.session().put("/a", 1);
    // @ts-expect-error
    await client.vm.wait({ name: "web", for: "asleep" });
    // @ts-expect-error
    await client.vm.clone({ vm: "web" });`;
  const files = [mistakes, ...blocksIn(page, "ts")].map((text, at) => {
    writeFileSync(join(project, `typed-${at}.ts`), text);
    return `typed-${at}.ts`;
  });
  const tsc = join(root, "node_modules/typescript/bin/tsc");
  expect(await inProject(process.execPath, tsc, "--strict", "--noEmit", "--module", "nodenext", ...files)).toBe("");
});

test("files of the package can still be imported by their paths", async () => {
  const script = `require.resolve("blixard/src/transport/blixard.proto"); require.resolve("blixard/dist/base/errors");
    import("blixard/dist/transport/session.js").then(({ openSession }) =>
      console.log(typeof openSession, require("blixard/package.json").name));`;
  expect(await inProject(process.execPath, "--input-type=commonjs", "-e", script)).toBe("function blixard\n");
});

/** Passes connections on to a daemon. After `loseAnswers`, it drops what the daemon sends about the next change. */
async function lossyProxy(target: string) {
  const sockets = new Set<Socket>();
  let marker: string | null = null;
  const server = createServer((near) => {
    const far = dial(Number(target.split(":")[1]), "127.0.0.1");
    let isLosing = false;
    for (const socket of [near, far]) sockets.add(socket.on("error", () => undefined));
    near.on("data", (data) => (isLosing ||= marker !== null && data.includes(marker))).pipe(far);
    far.on("data", (data) => isLosing || near.write(data));
  });
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  const cut = (): void => {
    marker = null;
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(() => void (cut(), server.close()));
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { address, cut, loseAnswers: (text: string) => (marker = text) };
}

test("a change whose answer is lost is applied once", async () => {
  const proxy = await lossyProxy(cluster.any.address);
  const client = await connected({ address: proxy.address });
  const direct = await connected({ context: "prod" });
  proxy.loseAnswers("the value");
  const written = client.kv.put({ key: "/lost", value: "the value" });
  const read = () => direct.kv.get({ key: "/lost", read: { consistent: true } });
  await eventually(read, 60_000, "the first attempt is applied");
  proxy.cut();
  expect(await written).toMatchObject({ version: 1 });
  expect((await read()).item).toMatchObject({ value: "the value", version: 1 });
});

test("a client and its session go on when their node dies, and apply each write once", async () => {
  const leader = await cluster.leader();
  const address = [leader, ...(await cluster.followers())].map((node) => node.address);
  const client = await connected({ context: "prod", address });
  const session = client.session();
  await session.put("/failover/first", "");
  const keys = Array.from({ length: 200 }, (_, at) => `/failover/${at}`);
  const writes = keys.map((key, at) => (at % 10 === 0 ? client.kv.put({ key, value: "" }) : session.put(key, "")));
  await leader.kill9();
  onTestFinished(() => cluster.revive());
  expect(new Set((await Promise.all(writes)).map(({ version }) => version))).toEqual(new Set([1]));
  const { items } = await client.kv.list({ prefix: "/failover/", read: { consistent: true } });
  expect(items.map(({ version }) => version)).toEqual(Array(201).fill(1));

  // A connection of the command line moves only once.
  await cluster.revive();
  const { nodeId } = await client.cluster.nodeStatus();
  await cluster.node(nodeId).kill9();
  expect(await client.kv.put({ key: "/failover/first", value: "" })).toMatchObject({ version: 2 });
});

test("a list has the typed fields of its VMs", async () => {
  const client = await connected({ context: "prod" });
  await client.vm.create({ name: "typed", driver: "process", labels: ["app=db"] });
  onTestFinished(async () => void (await client.vm.delete({ name: "typed" })));
  const { vms } = await client.vm.list({ read: { consistent: true } });
  expect(vms.find(({ name }) => name === "typed")?.settings?.labels).toEqual(["app=db"]);
});

const failure = (work: Promise<unknown>): Promise<Package.BlixardError> =>
  work.then(
    () => expect.fail("it has succeeded"),
    (error: Package.BlixardError) => error,
  );

test("wait ends with each state, with the end of the VM, or with its time limit", async () => {
  const { vm, close } = await connected({ context: "prod" });
  const name = "waited";
  await vm.create({ name, driver: "process" });
  const lines: string[] = [];
  const late = await failure(vm.wait({ name }, { timeoutMs: 3_000, onProgress: (line) => lines.push(line) }));
  expect(late).toBeInstanceOf(blixard.BlixardError);
  expect(late).toMatchObject({ code: "TIMEOUT", message: expect.stringContaining("for VM waited to be running") });
  expect(lines).toContainEqual(expect.stringContaining("VM waited is stopped on"));
  const [running] = await Promise.all([vm.wait({ name }), vm.start({ name })]);
  expect(running).toMatchObject({ name, observed: "running" });
  await vm.pause({ name });
  expect((await vm.wait({ name, for: "paused" }))?.observed).toBe("paused");
  await vm.resume({ name });
  process.kill((await vm.wait({ name }))!.pid, "SIGKILL");
  expect((await vm.wait({ name, for: "stopped" }))?.observed).toBe("failed");
  expect((await failure(vm.wait({ name }))).code).toBe("DRIVER_FAILED");
  await vm.delete({ name });
  expect(await vm.wait({ name, for: "gone" })).toBeNull();
  expect((await failure(vm.wait({ name }))).code).toBe("NOT_FOUND");
  expect((await failure(vm.wait({ name, for: "asleep" as never }))).code).toBe("INVALID_ARGUMENT");
  expect((await failure(vm.wait({ name }, { timeoutMs: -1 }))).code).toBe("INVALID_ARGUMENT");
  await vm.create({ name: "idle", driver: "process" });
  expect((await failure(vm.wait({ name: "idle" }, { onProgress: close }))).message).toBe("the client is closed");
});

test("clone copies the disk to the same worker and to another one, and says what it leaves out", async () => {
  const { vm } = await connected({ context: "prod" });
  const here = cluster.any;
  const there = cluster.live.find((node) => node !== cluster.any)!;
  await there.json(["worker", "register"]);
  await here.json([
    "vm",
    "create",
    "base",
    "--driver",
    "process",
    "--disk",
    "4",
    "--protect",
    "--node",
    here.name,
    "--wait",
  ]);
  await here.json(["vm", "stop", "base", "--wait"]);
  const diskOf = ({ dataDir }: typeof here, uuid: string): string => join(dataDir, "vms", uuid, "disk.raw");
  const content = randomBytes(4 * 2 ** 20);
  writeFileSync(diskOf(here, (await vm.get({ name: "base" })).vm!.uuid), content, { flag: "r+" });
  for (const worker of [here, there]) {
    const clone = await vm.clone({ vm: "base", name: `on-${worker.name}`, node: worker.name });
    expect(clone).toMatchObject({ vm: { ownerId: worker.id, desired: "stopped" }, leftOut: ["protect"] });
    expect(clone.notes).toEqual([expect.stringMatching(/^left out .*a clone is another machine/)]);
    await vm.start({ name: clone.vm.name });
    await vm.wait({ name: clone.vm.name });
    expect(
      readFileSync(diskOf(worker, clone.vm.uuid))
        .subarray(2 ** 20)
        .equals(content.subarray(2 ** 20)),
    ).toBe(true);
  }
  const viewer = await connected({ context: "watch" });
  const codeOf = async (work: Promise<unknown>) => (await failure(work)).code;
  expect(await codeOf(viewer.vm.clone({ vm: "base", name: "third" }))).toBe("FORBIDDEN");
  expect(await codeOf(vm.clone({ vm: "base", name: `on-${here.name}` }))).toBe("ALREADY_EXISTS");
  expect(await codeOf(vm.clone({ vm: "absent", name: "third" }))).toBe("NOT_FOUND");
  expect(await codeOf(vm.clone({ vm: "base", name: "third", snapshot: "absent" }))).toBe("NOT_FOUND");
  expect(await codeOf(vm.clone({ vm: "base", name: "No Name" }))).toBe("INVALID_ARGUMENT");
  expect(await codeOf(vm.clone({ vm: "base", name: "third", snapshot: "a", from: "n1" }))).toBe("INVALID_ARGUMENT");
});

test("advice names options of the client, and neither flags nor `blixard init`", async () => {
  const { place } = await failure(blixard.connect({ address: await freeAddress() }));
  expect(place.next).toBe(
    "Start it with `systemctl start blixard` or `blixard node start`, or name another with `address`.",
  );
});

test("a refusal has its code", async () => {
  const code = (work: Promise<unknown>) =>
    work.then(
      () => "accepted",
      (error: unknown) => (error instanceof blixard.BlixardError ? error.code : error),
    );
  const viewer = await connected({ context: "watch" });
  const admin = await connected({ context: "prod" });
  expect(await code(viewer.vm.list())).toBe("accepted");
  expect(await code(viewer.vm.delete({ name: "web" }))).toBe("FORBIDDEN");
  expect(await code(viewer.session().put("/a", ""))).toBe("FORBIDDEN");
  await admin.kv.put({ key: "/id", value: "1" }, { requestId: "same" });
  expect(await code(admin.kv.put({ key: "/id", value: "2" }, { requestId: "same" }))).toBe("REQUEST_ID_REUSED");
  expect(await code(admin.kv.put({ key: "/id" }, { requestId: "no spaces" }))).toBe("INVALID_ARGUMENT");
  expect(await code(admin.cluster.promoteMember({ node: "n2" }, { requestId: "a" }))).toBe("INVALID_ARGUMENT");
  expect(await code(admin.vm.list({}, { timeoutMs: Number.NaN }))).toBe("INVALID_ARGUMENT");
  expect(await code(blixard.connect({ context: "absent" }))).toBe("NOT_FOUND");
  expect(await code(blixard.connect({ address: [] }))).toBe("INVALID_ARGUMENT");
  expect(await code(blixard.connect({ address: await freeAddress() }))).toBe("UNREACHABLE");
  admin.close();
  expect(await code(admin.vm.list())).toBe("WRONG_STATE");
});

test("a stream ends with its signal, and with its client", async () => {
  const client = await connected({ context: "prod" });
  const readUntil = async (end: () => void, options: Package.StreamOptions = {}): Promise<string> => {
    for await (const _ of client.cluster.events({ follow: true }, options)) end();
    return "ended";
  };
  const controller = new AbortController();
  const abort = () => controller.abort(new Error("enough"));
  await expect(readUntil(abort, { signal: controller.signal })).rejects.toThrow("enough");
  expect(await readUntil(() => client.close())).toBe("ended");
});
