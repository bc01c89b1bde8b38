/** The life of a cluster, and what an auditor learns about it afterwards from one file. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { beforeAll, expect, test } from "vitest";
import { eventLimit } from "../../../src/core/state-machine/state/events.ts";
import { skipWithout } from "../../optional-programs.ts";
import { linesOutsideSchema } from "../../unit/audit/export-schema.ts";
import { checkWithOpenssl } from "../../unit/audit/openssl-check.ts";
import { hashedAgain, recordsIn } from "../../unit/audit/sample-export.ts";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { expectRefusal, type Json, type Outcome, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
// The removed member takes its last lines with it. The tests verify the exports instead.
run.isVerified = false;
const cli = (line: string): Promise<Outcome> =>
  run.cli(line.split(" "), { environment: { XDG_CONFIG_HOME: run.directory } });
const json = async (line: string): Promise<Json> => succeeded(await cli(`${line} --json`)).json;
const textOf = (file: string): string => readFileSync(join(run.directory, file), "utf8");
const bodiesIn = (text: string, wanted: string): Json[] =>
  recordsIn(text).flatMap(({ kind, body }) => (kind === wanted ? [body] : []));

let cluster: Cluster;
let removed: TestNode;
let uuid: string;
let formerSigner: string;
let signer: string;
let beforeDeletionMs: number;
/** The export of an admin, of the whole life. */
let whole: string;

/** Returns a follower whose first lines another member has checked, so that they outlive it. */
function checkedFollower(): Promise<TestNode> {
  const find = async (): Promise<TestNode | undefined> => {
    const followers = await cluster.followers();
    const checks = await Promise.all(followers.map(async (node) => (await node.json(["node", "status"])).traceCheck));
    const idle = followers.find((_, at) => checks[at] === null);
    const checked: Json[] = checks.flatMap((check) => check?.nodes ?? []);
    return checked.some(({ node, seq }) => node === idle?.id && seq > 0) ? idle : undefined;
  };
  return eventually(find, 120_000, "one follower has checked lines of the other");
}

async function failOver(): Promise<void> {
  removed = await checkedFollower();
  await cluster.work();
  ({ uuid } = (await json(`vm create payroll --driver process --node ${removed.name} --wait --context alice`)).vm);
  await removed.kill9();
  const runsElsewhere = async (): Promise<boolean> => {
    const { observed, ownerId } = await cluster.vm("payroll");
    return observed === "running" && ownerId !== removed.id;
  };
  await eventually(runsElsewhere, 90_000, "the VM runs on another worker");
}

/** Returns the fingerprint when all members have only this authority. */
function onlyAuthority(): Promise<string> {
  const agreed = async (): Promise<string | false> => {
    const all = await Promise.all(cluster.live.map((node) => node.json(["node", "status"])));
    const [first, ...others] = new Set<string>(all.flatMap(({ authorities }) => authorities));
    return others.length === 0 && (first ?? false);
  };
  return eventually(agreed, 60_000, "the members have one authority");
}

async function makeManyEvents(): Promise<void> {
  await cluster.any.json(["project", "create", "busy"]);
  const leader = await cluster.leader();
  const writers = 100;
  const write = async (_: unknown, writer: number): Promise<void> => {
    for (let sequence = 1; sequence <= eventLimit / writers + 2; sequence++) {
      const request = { client: `writer-${writer}`, sequence, acknowledged: sequence };
      const limits = [{ resource: "cpus", isLimited: true, limit: sequence * writers + writer }];
      await leader.ask((client) => client.cluster.setProject({ request, name: "busy", limits }));
    }
  };
  await Promise.all(Array.from({ length: writers }, write));
}

beforeAll(async () => {
  cluster = await run.cluster(3, { ...shortLeases(), environment: { BLIXARD_CHECK_AFTER: "300ms" } });
  for (const [name = "", role = ""] of Object.entries({ alice: "admin", olga: "operator" })) {
    const { token } = await cluster.any.json(["user", "add", name, "--role", role]);
    await json(`login ${cluster.any.address} --token ${token} --context ${name}`);
  }
  await failOver();
  await cluster.any.json(["cluster", "remove", removed.name, "--yes"]);

  formerSigner = await onlyAuthority();
  await json("trace export --audit before.jsonl --context olga");
  await cluster.any.json(["cluster", "rotate-ca"]);
  // A context learns the new authority with its next command.
  for (const name of ["alice", "olga"]) await json(`vm list --consistent --context ${name}`);
  await eventually(() => cluster.any.json(["cluster", "rotate-ca", "--finish"]), 60_000, "the rotation is finished");
  signer = await onlyAuthority();

  const hasCheckpoint = async (): Promise<boolean> =>
    (await cluster.any.json(["trace", "checkpoint"])).checkpoints.length > 0;
  await eventually(hasCheckpoint, 120_000, "the check has recorded a checkpoint");
  beforeDeletionMs = Date.now();
  await json("vm delete payroll --wait --context alice");
  await makeManyEvents();
  expect(await json("trace export --audit whole.jsonl --context alice")).toMatchObject({ signed: true, signer });
  whole = textOf("whole.jsonl");
}, 400_000);

test("the history and the export say who has deleted the VM and from where, thousands of events later", async () => {
  const deletion = {
    what: "delete-asked",
    by: "alice",
    credential: expect.stringMatching(/^key:/),
    source: "127.0.0.1",
  };
  const events = bodiesIn(whole, "event");
  const at = events.findIndex(({ what, vm }) => what === deletion.what && vm === uuid);
  expect(events[at]).toMatchObject(deletion);
  expect(events[at].timeMs).toBeGreaterThanOrEqual(beforeDeletionMs);
  expect(events.length - at).toBeGreaterThan(eventLimit);
  expect(events).toContainEqual(expect.objectContaining({ what: "moved", vm: uuid }));
  expect((await json("vm history payroll --context alice")).events).toContainEqual(expect.objectContaining(deletion));
});

test("the export has the outage of the VM, from the loss of its node until it ran again", () => {
  const events = bodiesIn(whole, "event");
  const timeOf = (what: string): number => events.findLast((event) => event.what === what && event.vm === uuid).timeMs;
  const fromMs = events.find(({ what, node }) => what === "failed" && node === removed.id).timeMs;
  const life = { ms: timeOf("deleted") - timeOf("created"), isExact: true };
  expect(bodiesIn(whole, "protection")).toMatchObject([
    {
      vm: uuid,
      outages: [{ cause: "node-failed", fromMs, toMs: timeOf("running") }],
      hasAllOutages: true,
      withoutBackup: life,
      withoutReplica: life,
    },
  ]);
});

test("the export names its cluster, has the lines of the removed member, and lacks only the last ones", async () => {
  const { clusterId } = await cluster.any.json(["node", "status"]);
  const former = { node: removed.id, name: removed.name, role: "former" };
  expect(bodiesIn(whole, "head")).toMatchObject([
    { cluster: { id: clusterId }, created: { by: "alice" }, members: expect.arrayContaining([former]) },
  ]);
  const lines = bodiesIn(whole, "line").filter(({ node }) => node === removed.id);
  expect(lines[0]).toMatchObject({ seq: 1 });
  expect(bodiesIn(whole, "gap")).toMatchObject([
    { of: "lines", node: removed.id, fromSeq: lines.length + 1, toSeq: null },
  ]);
  expect(linesOutsideSchema(whole)).toEqual([]);
});

test("one command checks signature and specification, and writes the page", async () => {
  succeeded(await cli(`trace check-export whole.jsonl --signer ${signer} --html whole.html`));
  for (const word of ["payroll", "alice", "127.0.0.1", removed.name]) expect(textOf("whole.html")).toContain(word);
});

test("an export from before the rotation passes only with the fingerprint of its time, and only unchanged", async () => {
  expect(formerSigner).not.toBe(signer);
  expect(await json(`trace check-export before.jsonl --signer ${formerSigner}`)).toMatchObject({
    signer: formerSigner,
  });
  expectRefusal(await cli(`trace check-export before.jsonl --signer ${signer}`), 8, "SIGNER_UNKNOWN");
  const { stdout } = succeeded(await cli("trace check-export before.jsonl"));
  expect(stdout).toContain("Nobody vouches for this file");
  expect(stdout).not.toContain(formerSigner);
  const cut = hashedAgain(textOf("before.jsonl"), (records) => records.splice(-12, 10));
  writeFileSync(join(run.directory, "cut.jsonl"), cut);
  expectRefusal(await cli(`trace check-export cut.jsonl --signer ${formerSigner}`), 8, "SIGNATURE_INVALID");
});

test("the OpenSSL commands of the manual accept it", (context) => {
  skipWithout(context, "openssl");
  const path = join(run.directory, "whole.jsonl");
  expect(checkWithOpenssl(path, signer)).toMatchObject({ isAccepted: true });
  expect(checkWithOpenssl(path, formerSigner)).toMatchObject({ isAccepted: false });
});

test("the export of an operator omits source addresses, and says so", async () => {
  const text = textOf("before.jsonl");
  expect(bodiesIn(text, "event")).toContainEqual(expect.objectContaining({ what: "created", by: "alice" }));
  expect(bodiesIn(text, "event").filter(({ source }) => source !== "")).toEqual([]);
  expect(succeeded(await cli("trace check-export before.jsonl")).stdout).toContain("Source addresses are omitted");
});

test("a period has exactly its events, and `verify` accepts its lines", async () => {
  const fromMs = beforeDeletionMs;
  const deletedMs = bodiesIn(whole, "event").find(({ what, vm }) => what === "deleted" && vm === uuid).timeMs;
  const period = `--from ${new Date(fromMs).toISOString()} --to ${new Date(deletedMs + 1).toISOString()}`;
  await json(`trace export --audit period.jsonl.gz ${period} --context alice`);
  const text = gunzipSync(readFileSync(join(run.directory, "period.jsonl.gz"))).toString();
  const inPeriod = bodiesIn(whole, "event").filter(({ timeMs }) => timeMs >= fromMs && timeMs <= deletedMs);
  expect(bodiesIn(text, "event")).toEqual(inPeriod);
  await json(`trace check-export period.jsonl.gz --signer ${signer} --unpack period`);
  expect(await json("verify period")).toMatchObject({ kind: "accepted" });
});

test("a later period begins at a checkpoint, from which `verify` continues", async () => {
  // The cluster keeps only the last three checkpoints of this day, so none may be left from before the deletion.
  const from = new Date().toISOString();
  await cluster.any.json(["kv", "put", "/after", "the checkpoint"]);
  await json(`trace export --audit later.jsonl --from ${from} --context alice`);
  const [{ checkpoint }] = bodiesIn(textOf("later.jsonl"), "head");
  await json(`trace check-export later.jsonl --signer ${signer} --unpack later`);
  expect(await json("verify later")).toMatchObject({ kind: "accepted", from: { hash: checkpoint.hash } });
});

test("a later period says who had which role, although it was granted earlier", async () => {
  await cluster.any.json(["user", "add", "temp", "--role", "admin"]);
  const from = new Date().toISOString();
  await json("user set temp --role viewer --context alice");
  await json("user remove temp --yes --context alice");
  await json(`trace export --audit roles.jsonl --from ${from} --context olga`);
  expect(bodiesIn(textOf("roles.jsonl"), "role")).toMatchObject([
    { user: "alice", role: "admin", grantedBy: "@local", end: null },
    { user: "olga", role: "operator", grantedBy: "@local", end: null },
    { user: "temp", role: "admin", grantedBy: "@local", end: { reason: "changed" } },
    { user: "temp", role: "viewer", grantedBy: "alice", end: { reason: "removed" } },
  ]);
  expect(linesOutsideSchema(textOf("roles.jsonl"))).toEqual([]);
});

test("a period that begins before the cluster says so", async () => {
  const { warnings } = await json("trace export --audit early.jsonl --from 2020-07-01 --context olga");
  expect(warnings).toEqual([expect.stringContaining("The cluster did not exist before")]);
  expect(await json(`trace check-export early.jsonl --signer ${signer}`)).toMatchObject({ warnings });
});

test("a redacted export has no name and no address, and is signed", async () => {
  await json("trace export --audit redacted.jsonl --redact --context alice");
  const text = textOf("redacted.jsonl");
  const content = text.slice(0, text.lastIndexOf('{"kind":"signature"'));
  expect(content.match(/.{0,80}(?:payroll|alice|olga|busy|127\.0\.0\.1|\bn[123]\b).{0,40}/)).toBeNull();
  expect(await json(`trace check-export redacted.jsonl --signer ${signer}`)).toMatchObject({ redacted: true });
});

test("a period or a group that cannot be exported is refused, and leaves no file", async () => {
  for (const flags of [
    "--from 2999-01-01",
    "--from 2020-07-01 --to 2020-09-30",
    "--group anything",
    `--from 2026-01-01 ${cluster.any.traces}`,
  ])
    expectRefusal(await cli(`trace export --audit none.jsonl --context olga ${flags}`), 2, "INVALID_ARGUMENT");
  expect(() => textOf("none.jsonl")).toThrow("ENOENT");
});
