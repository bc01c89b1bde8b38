/** A viewer calls a daemon whose VMs, services and tasks have secrets. */

import { mkdtempSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { readContext } from "../../../src/client/logins/context.ts";
import { withoutSecrets } from "../../../src/core/state-machine/model/access/hidden-secret.ts";
import { type Daemon, startDaemon } from "../../../src/daemon/daemon.ts";
import { type Connection, connectClient } from "../../../src/transport/client.ts";
import * as messages from "../../../src/transport/messages.generated.ts";
import type { AnyMethod } from "../../../src/transport/wire.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { removeWithProcesses } from "../support/own-processes.ts";

const secret = "s3cr3t";
const argv = ["sleep", "600"];
let root = "";
let daemon: Daemon;
let viewer: Connection;
let local: Connection;

async function run(...words: readonly string[]): Promise<string> {
  const { exit, stdout, stderr } = await blixard(...words);
  expect(exit, stderr).toBe(0);
  return stdout.trim();
}

const admin = (topic: string, verb: string, ...words: readonly string[]): Promise<string> =>
  run(topic, verb, "--addr", daemon.address, ...words);

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), "blixard-secrets-"));
  vi.stubEnv("XDG_CONFIG_HOME", join(root, "config"));
  daemon = await startDaemon({ name: "n1", listen: "127.0.0.1:0", dataDir: join(root, "n1"), logLevel: "error" });
  await admin("cluster", "init");
  await admin("worker", "register");
  for (const role of ["viewer", "operator"])
    await run("login", daemon.address, "--token", await admin("user", "add", role, "--role", role), "--context", role);
  await admin("kv", "put", "/password", secret);
  local = connectClient(daemon.address, { timeoutMs: 30_000 });
  const cloudInit = { userData: `#!/bin/sh\n# ${secret}`, passwordHash: `$6$${secret}$${"a".repeat(86)}` };
  const request = { client: "test", sequence: 1 };
  await local.vm.create({ request, name: "db", driver: "process", cpus: 1, memoryMib: 64, cloudInit });
  await admin("service", "start", "db", "--env", `PASSWORD=${secret}=\n${secret}`, "--wait", "--", ...argv);
  await admin("task", "submit", "--name", "db", "--env", `TOKEN=${secret}`, "--wait", "--", "true");
  // It is for a VM that does not exist, so no worker asks the endpoint.
  const schedule = { vms: ["none"], minutes: [0], zone: "UTC", to: "s3://none", region: "none" };
  await local.cluster.setSchedule({
    request: { client: "schedule", sequence: 1 },
    name: "db",
    key: { accessKey: secret, secretKey: secret },
    schedule: { ...schedule, endpoint: `http://${daemon.address}` },
  });
  viewer = connectClient(daemon.address, { timeoutMs: 30_000, security: (await readContext("viewer")).security });
});
afterAll(async () => {
  vi.unstubAllEnvs();
  for (const connection of [viewer, local]) connection.close();
  await admin("service", "stop", "db", "--wait");
  await daemon.stop();
  await removeWithProcesses(root);
});

/** Returns all that a call answers, also its error. */
async function answerOf(call: () => unknown): Promise<string> {
  const answers: unknown[] = [];
  try {
    const answer = (await call()) as object;
    if (Symbol.asyncIterator in answer) for await (const one of answer as AsyncIterable<unknown>) answers.push(one);
    else answers.push(answer);
  } catch (error) {
    answers.push(String(error));
  }
  return JSON.stringify(answers, (_name, value) => (value?.type === "Buffer" ? String(Buffer.from(value)) : value));
}

test("no method that a viewer may call shows a secret", async () => {
  const answers = new Map<string, string>();
  const requests = [
    { name: "db" },
    { name: "db", typed: true },
    { name: "service/db", kinds: ["key"] },
    { name: "db", run: { argv }, by: "@local" },
  ];
  const services = Object.entries(messages).filter(([name]) => /^(?!peer).*Methods$/.test(name));
  for (const [exported, methods] of services) {
    const service = exported.replace("Methods", "");
    const calls = Reflect.get(viewer, service) as Record<string, (request: object) => unknown>;
    for (const [name, { may }] of Object.entries(methods as Record<string, AnyMethod>)) {
      if (!may.includes("viewer")) continue;
      const texts = await Promise.all(requests.map((request) => answerOf(() => calls[name]!(request))));
      answers.set(`${service}.${name}`, texts.join("\n"));
    }
  }
  expect([...answers].filter(([, text]) => text.includes(secret))).toEqual([]);
  for (const method of ["service.get", "service.list", "service.plan"])
    expect(answers.get(method)).toContain("PASSWORD=(hidden)");
  for (const method of ["task.get", "task.list"]) expect(answers.get(method)).toContain("TOKEN=(hidden)");
  const [service] = (await viewer.service.list({ typed: true })).vms;
  expect(service?.settings?.run?.env).toEqual(["PASSWORD=(hidden)"]);
  const { spec } = JSON.parse((await viewer.vm.inspect({ name: "db" })).record);
  expect(spec.cloudInit).toEqual({ passwordHash: "(hidden)", userData: "(hidden)" });
  expect(answers.get("cluster.listUsers")).toContain('"name":"operator"');
  expect(answers.get("cluster.listBackups")).toContain("s3://none");
});

test("a viewer inspects VMs, and lists snapshots and users", async () => {
  const asViewer = async (...words: readonly string[]): Promise<unknown> =>
    JSON.parse(await run(...words, "--json", "--context", "viewer"));
  expect(await asViewer("vm", "inspect", "db")).toMatchObject({ vm: { name: "db" } });
  expect(await asViewer("snapshot", "list", "db")).toMatchObject({ snapshots: [] });
  expect(await asViewer("user", "list")).toMatchObject({ users: [{ name: "operator" }, { name: "viewer" }] });
  expect((await viewer.vm.inspect({ name: "service/db" })).record).toContain("PASSWORD=(hidden)");
});

test("traces contain no secret", () => {
  const directory = join(root, "n1", "traces");
  const lines = readdirSync(directory).map((file) => readFileSync(join(directory, file), "utf8"));
  expect(lines.join("")).toContain("service/db");
  expect(lines.join("")).not.toContain(secret);
});

test("an operator reads the values", async () => {
  expect(await run("service", "status", "db", "--json", "--context", "operator")).toContain(`PASSWORD=${secret}`);
});

test("only an administrator reads the key of a schedule, which is an event", async () => {
  const { stderr } = await blixard("backup", "list", "--files", "--context", "operator");
  expect(stderr).toContain("only administrators may read the key of schedule db");
  expect(await local.cluster.readScheduleKey({ name: "db" })).toMatchObject({ secretKey: secret });
  expect(await run("events", "--kind", "access", "--context", "viewer")).toContain("backup-read-key");
});

test("a viewer cannot test a guess by a plan, but can plan a new service", async () => {
  for (const value of [`${secret}=\n${secret}`, "wrong"])
    await expect(viewer.service.plan({ name: "db", run: { argv, env: [`PASSWORD=${value}`] } })).rejects.toMatchObject({
      code: "FORBIDDEN",
      message: "viewer is viewer; comparing the secrets of db needs operator",
    });
  const { plan } = await viewer.service.plan({ name: "new", run: { argv, env: ["A=1"] } });
  expect(JSON.parse(plan)).toMatchObject({ fits: true });
});

test("an export has no value of a variable, and a hidden value cannot be applied", async () => {
  const { stdout } = await blixard("export", "--context", "viewer");
  expect(stdout).toContain("PASSWORD: file:secrets/services/db/PASSWORD");
  expect((await blixard("export", "--addr", daemon.address)).stdout).toBe(stdout);
  const file = join(root, "cluster.yaml");
  writeFileSync(file, stdout);
  expect((await blixard("apply", file, "--addr", daemon.address)).stdout).toContain("the cluster is as the file says");
  writeFileSync(file, JSON.stringify({ services: { copy: { command: argv, env: ["PASSWORD=(hidden)"] } } }));
  const applied = await blixard("apply", file, "--yes", "--addr", daemon.address);
  expect(applied.stderr).toContain("service copy: the file has (hidden) in place of a secret");
  expect(applied.exit).toBe(2);
  for (const kind of ["vm", "service"]) expect(await admin(kind, "list")).not.toContain("copy");
});

test("the daemon takes a hidden value from no client", async () => {
  const request = { client: "other", sequence: 1 };
  const values = { request, name: "new", run: { argv, env: ["A=(hidden)"] } };
  for (const call of [
    () => local.service.start(values),
    () => local.task.submit(values),
    () => local.vm.create({ request, name: "new", cloudInit: { userData: "(hidden)" } }),
    () => local.vm.set({ request, name: "db", isService: true, settings: ["program"], values }),
  ])
    await expect(call()).rejects.toThrow('is "(hidden)", as viewers read secrets');
});

test("a hash that cloud-init would take for the password is refused", async () => {
  const request = { name: "new", driver: "qemu", cloudInit: { passwordHash: `$6$${"a".repeat(30)}` } };
  await expect(viewer.vm.plan(request)).rejects.toThrow("the hash of the password is incomplete");
});

test("the settings for cloud-init are hidden in messages and in their JSON, and the original does not change", () => {
  const open = { hostname: "db", sshKeys: ["ssh-ed25519 AAAA"] };
  const settings = (text: string): object => ({
    cloudInit: { ...open, userData: text, metaData: text, networkConfig: text, passwordHash: text },
  });
  const message = (text: string): object => ({
    vms: [settings(text)],
    record: JSON.stringify({ spec: settings(text) }),
  });
  const original = message(secret);
  expect(withoutSecrets(original)).toEqual(message("(hidden)"));
  expect(original).toEqual(message(secret));
});
