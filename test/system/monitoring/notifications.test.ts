/** A cluster notifies a webhook and a mail server, both on loopback (row X7). */

import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json, text } from "node:stream/consumers";
import { SMTPServer } from "smtp-server";
import { afterAll, beforeAll, expect } from "vitest";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";

const run = useRun();
const waitMs = 120_000;
const hookSecret = "hook-7f3a91";
const password = "pass word ä";
const posted: Json[] = [];
const mails: string[] = [];
/** What the webhook answers; with null it takes the message, and never answers. */
let status: number | null = 200;
let cluster: Cluster;

const receiver = createServer(async (request, response) => {
  const message = await json(request);
  if (request.url !== `/${hookSecret}`) return void response.writeHead(404).end();
  posted.push({ ...(message as object), status });
  if (status !== null) response.writeHead(status).end();
});
const mailServer = new SMTPServer({
  allowInsecureAuth: true,
  disabledCommands: ["STARTTLS"],
  disableReverseLookup: true,
  closeTimeout: 1,
  onAuth: (login: Json, _: Json, done: Json) =>
    login.password === password ? done(null, { user: login.username }) : done(new Error("wrong password")),
  onData: (stream: Json, _: Json, done: Json) => text(stream).then((mail) => (mails.push(mail), done())),
}).on("error", () => undefined);
const portOf = (server: Json): number => (server.address() as AddressInfo).port;

const noticesWith = (wanted: number | null): Json[] =>
  posted.flatMap((message) => (message.status === wanted ? message.notices : []));
const told = (kind: string, subject: string, state: string, wanted: number | null = 200): Promise<Json> =>
  eventually(
    () => noticesWith(wanted).find((one) => one.kind === kind && one.subject === subject && one.state === state),
    waitMs,
    `${kind} of ${subject} is ${state}`,
  );

beforeAll(async () => {
  await Promise.all([receiver, mailServer.server].map((server) => once(server.listen(0, "127.0.0.1"), "listening")));
  cluster = await run.cluster(3, shortLeases());
  await cluster.work();
});

afterAll(() => {
  receiver.close().closeAllConnections();
  mailServer.close();
});

const step = story("incidents reach their targets");

step("targets are tested, and show no secret", async () => {
  const node = cluster.any;
  const file = join(run.directory, "password");
  const smtp = ["--smtp", `smtp://127.0.0.1:${portOf(mailServer.server)}`, "--smtp-user", "blixard"];
  const addMail = [
    "notify",
    "add",
    "mail",
    "--mail",
    "ops@example.org",
    ...smtp,
    "--password-file",
    file,
    "--every",
    "1s",
  ];
  writeFileSync(file, "another\n");
  await node.json(addMail);
  expectRefusal(await node.cli(["notify", "test", "mail"]), 1, "FAILED", /wrong password/);
  writeFileSync(file, `${password}\r\n`);
  await node.json(addMail);
  await node.json([
    "notify",
    "add",
    "hook",
    "--webhook",
    `http://127.0.0.1:${portOf(receiver)}/${hookSecret}`,
    "--every",
    "1s",
  ]);
  for (const name of ["mail", "hook"]) await node.json(["notify", "test", name]);
  expect(posted).toMatchObject([{ text: "blixard: a test from node n1", notices: [{ kind: "test" }] }]);
  expect(mails).toEqual([expect.stringMatching(/^To: ops@example.org[^]*^Subject: blixard: a test/m)]);
  for (const wrong of [
    ["--webhook", "ftp://127.0.0.1/"],
    ["--mail", "ops"],
    ["--mail", "a@b", "--smtp", "smtp://a:b@127.0.0.1"],
    [],
  ])
    expectRefusal(await node.cli(["notify", "add", "wrong", ...wrong]), 2, "INVALID_ARGUMENT");
  const shown = JSON.stringify([
    await node.json(["notify", "list"]),
    (await node.process(["events", "--json"])).stdout,
  ]);
  for (const secret of [hookSecret, password]) expect(shown + node.log).not.toContain(secret);
});

step("a failed backup stays unsent while the webhook fails, which health says", async () => {
  const node = cluster.any;
  status = 503;
  await node.json(["vm", "create", "db", "--driver", "process", "--disk", "1", "--node", "n1", "--wait"]);
  const target = join(run.directory, "target");
  await node.json(["backup", "schedule", "daily", "--vms", "db", "--at", "02:00", "--to", target, "--local"]);
  rmSync(target, { recursive: true, force: true });
  writeFileSync(target, "a file in place of the directory");
  await node.json(["backup", "run", "daily"]);
  const { id } = await told("backup-failed", "db", "firing", 503);
  const warns = async () => /do not reach hook: .*503/.test((await node.cli(["cluster", "health"])).stderr);
  await eventually(warns, waitMs, "health warns");
  expect(succeeded(await node.cli(["notify", "list"])).stdout).toMatch(/hook .* failing[^]*backup of db has failed/);
  await eventually(() => mails.some((mail) => mail.includes("the backup of db has failed")), waitMs, "a mail comes");
  status = 200;
  expect(await told("backup-failed", "db", "firing")).toMatchObject({ id });
  await node.json(["backup", "remove", "daily"]);
  expect(await told("backup-failed", "db", "resolved")).toMatchObject({ id });
});

step("the next leader repeats what the former one has not confirmed, and tells the failover", async () => {
  await cluster.any.json(["cluster", "transfer", "n2"]);
  const leader = await eventually(
    async () => ((await cluster.leader()).name === "n2" ? cluster.node("n2") : null),
    waitMs,
    "n2 leads",
  );
  for (const name of ["a", "b", "c"])
    await leader.json(["vm", "create", name, "--driver", "process", "--node", "n2", "--wait"]);
  status = null;
  await leader.json(["backup", "schedule", "again", "--vms", "a", "--at", "02:00", "--to", "/proc/none", "--local"]);
  await leader.json(["backup", "run", "again"]);
  const { id } = await told("backup-failed", "a", "firing", null);
  await leader.kill9();
  status = 200;
  expect(await told("backup-failed", "a", "firing")).toMatchObject({ id });
  const failed = await told("worker-failed", "n2", "firing");
  for (const name of ["a", "b", "c"]) await told("failover", name, "resolved");
  await leader.start();
  expect(await told("worker-failed", "n2", "resolved")).toMatchObject({ id: failed.id });
});
