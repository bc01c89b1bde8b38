/** The edges of hidden files and of `backup schedule --lock`, with a real daemon and MinIO (row A8). */

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { basename, join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { S3Bucket } from "../../../src/client/backup/s3/s3-bucket.ts";
import { extendLock, firstVersion } from "../../../src/client/backup/s3/s3-versions.ts";
import { storeFor } from "../../../src/client/backup/schedule-folder.ts";
import { UserError } from "../../../src/base/errors.ts";
import { inParallel } from "../../../src/base/serial-queue.ts";
import { type Answer, type Minio, proxyBefore, startMinio, TestBucket } from "../../minio-server.ts";
import { missingProgram, skipWithout } from "../../optional-programs.ts";
import { s3Key } from "../../s3-server.ts";
import { linesOutsideSchema } from "../../unit/audit/export-schema.ts";
import { recordsIn } from "../../unit/audit/sample-export.ts";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { expectRefusal, type Json, programFile, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const dayMs = 86_400_000;
const farOff = ["--at", new Date(Date.now() + dayMs / 2).toISOString().slice(11, 16), "--zone", "UTC"];
let minio: Minio;
let node: TestNode;
let disk: string;

beforeAll(async () => {
  if (missingProgram("minio") !== null) return;
  vi.stubEnv("BLIXARD_S3_ACCESS_KEY", s3Key.accessKey);
  vi.stubEnv("BLIXARD_S3_SECRET_KEY", s3Key.secretKey);
  minio = await startMinio(run.directory);
  node = (await run.cluster(1, steadyVms)).any;
  await node.json(["worker", "register"]);
  disk = await createVm("db");
});
beforeEach((context) => skipWithout(context, "minio"));
afterAll(async () => {
  vi.unstubAllEnvs();
  await minio?.stop();
});

const cli = (line: string) => node.cli(line.split(" "));
const json = (line: string) => node.json(line.split(" "));
const diskOf = ({ uuid }: Json): string => join(node.dataDir, "vms", uuid, "disk.raw");
const keyOf = (file: string): string => file.split("/").slice(3).join("/");

async function createVm(name: string): Promise<string> {
  const { vm } = await json(`vm create ${name} --driver process --disk 2 --wait`);
  await json(`vm stop ${name} --wait`);
  return diskOf(vm);
}

/** A schedule has the name of its bucket. */
const scheduling = (name: string, flags: string, endpoint = minio.access.endpoint): string =>
  `backup schedule ${name} ${flags} ${farOff.join(" ")} --to s3://${name} --endpoint ${endpoint}`;

/** Returns the row of the only subject of the schedule. */
async function backUp(name: string, text = ""): Promise<Json> {
  fs.writeFileSync(disk, text, { flag: "r+" });
  await cli(`backup run ${name} --wait`);
  return (await json(`backup list --schedule ${name}`)).backups[0];
}

async function restore(words: string): Promise<{ readonly text: string; readonly stderr: string }> {
  const { json: answer, stderr } = succeeded(await cli(`vm restore db ${words} --name copy --json`));
  const text = fs.readFileSync(diskOf(answer.vm), "latin1").slice(0, 3);
  await json("vm delete copy --wait");
  return { text, stderr };
}

async function locksIn(bucket: TestBucket): Promise<ReadonlyMap<string, number>> {
  const versions = (await bucket.versions()).filter(({ IsDeleteMarker }) => IsDeleteMarker !== true);
  return new Map(await Promise.all(versions.map(async (one) => [one.Key, await bucket.lockOf(one)] as const)));
}

async function eventTexts(what: string): Promise<readonly string[]> {
  const { stdout } = succeeded(await cli("events --kind backup --json"));
  const events = stdout
    .trim()
    .split("\n")
    .flatMap((line) => JSON.parse(line).events ?? JSON.parse(line));
  return events.filter((event: Json) => event.what === what).map(({ text }: Json) => text);
}

test("`latest` takes a newer hidden file only if it verifies, and the workers list none", async () => {
  const bucket = await minio.createBucket("hidden");
  await json(scheduling("hidden", "--vms db"));
  const [one, two] = [await backUp("hidden", "one"), await backUp("hidden", "two")].map((row) => row.lastGood.file);
  const content = Buffer.from((await bucket.client.getObjectArrayBuffer(keyOf(two)))!);
  await bucket.client.putObject(keyOf(one), "an overwritten base");
  await bucket.client.deleteObject(keyOf(two));
  const from = `--from s3://hidden --endpoint ${minio.access.endpoint}`;
  for (const words of [from, "--schedule hidden --at latest"])
    expect(await restore(words)).toEqual({
      text: "two",
      stderr: expect.stringContaining("was hidden: it was deleted"),
    });
  expect(succeeded(await cli(`backup list ${from}`)).stdout).toMatch(/HIDDEN.*\n.*overwritten.*\n.*deleted/);
  const listed = await node.ask((client) => client.cluster.listBackupFiles({ schedule: "hidden" }));
  expect(listed.files.map(({ file }) => file)).toEqual([basename(one)]);

  // Its head and its table are whole, so only a read of its pieces finds the damage.
  const damaged = two.replace(/\.\d{4}-/, ".2099-");
  content[content.indexOf(10) + 5]! ^= 1;
  await bucket.client.putObject(keyOf(damaged), content);
  await bucket.client.deleteObject(keyOf(damaged));
  const { text, stderr } = await restore(from);
  expect([text, stderr]).toEqual(["two", expect.stringContaining(`${damaged} is left out`)]);
});

test("a key that may not list versions reads the current files, with a warning", async () => {
  const bucket = await minio.createBucket("limited");
  await json(scheduling("limited", "--vms db"));
  await backUp("limited", "one");
  await bucket.client.deleteObject(keyOf((await backUp("limited", "two")).lastGood.file));
  const endpoint = await proxyBefore(minio, (_, query) => query.has("versions") && [403, "AccessDenied"]);
  const stderr = expect.stringContaining("may not list the versions");
  expect(await restore(`--from s3://limited --endpoint ${endpoint}`)).toEqual({ text: "one", stderr });
});

test("a key that may not read by version still reads the current files", async () => {
  await minio.createBucket("current");
  await json(scheduling("current", "--vms db"));
  await backUp("current", "one");
  const endpoint = await proxyBefore(minio, (_, query) => query.has("versionId") && [403, "AccessDenied"]);
  expect(await restore(`--from s3://current --endpoint ${endpoint}`)).toMatchObject({ text: "one" });
});

test("`--at` leaves out a late file only in a bucket with Object Lock", async () => {
  const source = await minio.createBucket("source");
  await json(scheduling("source", "--vms db"));
  const key = keyOf((await backUp("source", "old")).lastGood.file);
  const content = Buffer.from((await source.client.getObjectArrayBuffer(key))!);
  for (const kind of ["locked", "versioned"] as const)
    await (await minio.createBucket(kind, kind)).client.putObject(key.replace(/\.\d{4}-/, ".2020-"), content);
  const words = (bucket: string) => `--from s3://${bucket} --endpoint ${minio.access.endpoint} --at 2021-01-01`;
  expect(await restore(words("versioned"))).toMatchObject({ text: "old" });
  expect(await cli(`vm restore db ${words("locked")}`)).toMatchObject({
    stderr: expect.stringMatching(/is left out[^]*none is taken unasked: s3:\/\/locked\/source\/db\.2020-/),
    status: 6,
  });
});

test("the first version is found behind more than 1,000 others", async () => {
  const { client } = await minio.createBucket("many");
  await client.putObject("f/last", "first");
  await inParallel(
    Array(1_010).keys(),
    8,
    async (at) => void (await client.putObject(at < 20 ? "f/last" : `f/${at}`, "x")),
  );
  const store = await storeFor("s3://many", minio.access, { readsVersions: true });
  expect(await store.list("s3://many/f")).toHaveLength(991);
  expect((await (await store.open("s3://many/f/last")).read(0, 9)).toString()).toBe("first");
});

test("a damaged upload leaves no version", async () => {
  const bucket = await minio.createBucket("upload");
  const draft = await (await storeFor("s3://upload", minio.access)).create("s3://upload/file", false);
  await draft.append(Buffer.from("damaged"));
  await expect(draft.publish(() => Promise.reject(new UserError("BACKUP_DAMAGED", "wrong")))).rejects.toThrow("wrong");
  expect(await bucket.versions()).toEqual([]);
});

test("a run extends the locks of the kept files and their bases, and skips those that are long enough", async () => {
  const bucket = await minio.createBucket("chain");
  let writes = 0;
  const endpoint = await proxyBefore(minio, (method, query) => {
    if (method === "PUT" && query.has("retention")) writes += 1;
    return false;
  });
  await json(scheduling("chain", "--vms db --keep 1 --lock 2d", endpoint));
  const first = await backUp("chain", "one");
  expect((await backUp("chain", "two")).lockedUntilMs).toBe(first.lockedUntilMs);
  expect(writes).toBe(2);
  const { stderr } = succeeded(await cli(scheduling("chain", "--vms db --keep 1 --lock 5d", endpoint)));
  expect(stderr).toContain("nobody can undo a lock");
  const beginMs = Date.now();
  const { lockedUntilMs } = await backUp("chain", "three");
  const ends = [...(await locksIn(bucket)).values()];
  expect(ends.map((endMs) => endMs > beginMs + 5 * dayMs)).toEqual([true, true, true]);
  expect(lockedUntilMs).toBe(Math.min(...ends));

  // A shorter lock cannot shorten those of the bases, and is no failure.
  await json(scheduling("chain", "--vms db --keep 1 --lock 1d", endpoint));
  const last = await backUp("chain", "four");
  expect(last).toMatchObject({ problem: null, lockedUntilMs: (await locksIn(bucket)).get(keyOf(last.lastGood.file)) });
  expect(last.lockedUntilMs).toBeLessThan(lockedUntilMs);
});

test("a run whose backup fails has renewed the locks first", async () => {
  const bucket = await minio.createBucket("failing");
  let isFailing = false;
  const endpoint = await proxyBefore(
    minio,
    (_, query) => isFailing && query.has("partNumber") && [403, "AccessDenied"],
  );
  await json(scheduling("failing", "--vms db --lock 1d", endpoint));
  await backUp("failing", "one");
  await json(scheduling("failing", "--vms db --lock 30d", endpoint));
  isFailing = true;
  expect(await backUp("failing", "two")).toMatchObject({ state: "failed" });
  expect([...(await locksIn(bucket)).values()].map((endMs) => endMs > Date.now() + 30 * dayMs)).toEqual([true]);
  await json("backup remove failing --yes");
});

test("a file from before the bucket had versions is restored after it was hidden", async () => {
  const bucket = new TestBucket("later", minio.access);
  await bucket.send("PUT", "", {});
  await json(scheduling("later", "--vms db"));
  await backUp("later", "one");
  await bucket.client.setBucketVersioning("Enabled");
  for (const key of await bucket.currentKeys()) await bucket.client.deleteObject(key);
  expect(await restore("--schedule later")).toMatchObject({ text: "one" });
  await json("backup remove later");
});

test.for(["GOVERNANCE", "COMPLIANCE"])("an upload replaces a default retention of a year in %s", async (mode) => {
  const name = mode.toLowerCase();
  const bucket = await minio.createBucket(name);
  const rule = `<Rule><DefaultRetention><Mode>${mode}</Mode><Years>1</Years></DefaultRetention></Rule>`;
  const body = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>${rule}</ObjectLockConfiguration>`;
  const headers = { "content-md5": createHash("md5").update(body).digest("base64") };
  await bucket.send("PUT", "", { query: { "object-lock": "" }, withQuery: true, body, headers });
  await json(scheduling(name, "--vms db --lock 3d"));
  expect(await backUp(name, "one")).toMatchObject({ problem: null });
  const draft = await (
    await storeFor(`s3://${name}`, minio.access, { isLocking: true })
  ).create(`s3://${name}/z`, false);
  await draft.append(Buffer.from("damaged"));
  await expect(draft.publish(() => Promise.reject(new UserError("BACKUP_DAMAGED", "wrong")))).rejects.toThrow("wrong");
  expect([...(await locksIn(bucket)).values()].map((ms) => Math.round((ms - Date.now()) / dayMs))).toEqual([4, 1]);
  await json(`backup remove ${name} --yes`);
});

test.for(["run", "prune"])("`backup %s` frees the hidden files of a deleted VM, and hides none", async (verb) => {
  const name = `free-${verb}`;
  const bucket = await minio.createBucket(name);
  for (const vm of ["gone", "kept"]) await createVm(`${vm}-${verb}`);
  await json(scheduling(name, `--vms gone-${verb},kept-${verb}`));
  await json(`backup run ${name} --wait`);
  const untilMs = Date.now() + 2_000;
  for (const version of await bucket.versions()) await bucket.lock(version, untilMs);
  await json(scheduling(name, "--cluster --lock 1d"));
  for (const vm of ["gone", "kept"]) await json(`vm delete ${vm}-${verb} --wait`);
  await bucket.client.deleteObject((await bucket.currentKeys()).find((key) => key.includes("gone"))!);
  await eventually(() => Date.now() > untilMs + 1_000, 10_000, "the locks have ended");
  await json(verb === "run" ? `backup run ${name} --wait` : `backup prune ${name} --yes`);
  const left = (await bucket.versions()).map(({ Key }) => basename(Key).split(".")[0]);
  expect(left.filter((vm) => vm !== "cluster")).toEqual([`kept-${verb}`]);
  await json(`backup remove ${name} --yes`);
});

test("a run says that the server dates its files anew with each lock", async () => {
  await minio.createBucket("redating");
  let locks = 0;
  const endpoint = await proxyBefore(
    minio,
    (method, query) => (method === "PUT" && query.has("retention") && (locks += 1), false),
    (xml) => xml.replaceAll(/(?<=<LastModified>)\d{4}/g, (year) => String(Number(year) + locks)),
  );
  await json(scheduling("redating", "--cluster --lock 1d", endpoint));
  expect(await backUp("redating")).toMatchObject({ problem: null });
  const noted = (await eventTexts("written")).filter((text) => text.includes("dates a file anew"));
  expect(noted).toEqual([expect.stringContaining("s3://redating/")]);
  await json("backup remove redating --yes");
});

test("a worker that has lost its turn may extend a lock after its successor", async () => {
  await (await minio.createBucket("twice")).client.putObject("file", "content");
  const bucket = new S3Bucket("s3://twice", minio.access);
  const version = (await firstVersion(bucket, "s3://twice/file"))!;
  const untilMs = Math.floor(Date.now() / 1_000) * 1_000 + dayMs;
  for (const wantedMs of [untilMs, untilMs, untilMs - 5_000])
    expect(await extendLock(bucket, version, wantedMs)).toBe(untilMs);
});

test("a hidden file of the schedule is deleted when its lock has ended, also to free a full target", async () => {
  const bucket = await minio.createBucket("purge");
  let fullParts = 0;
  const endpoint = await proxyBefore(
    minio,
    (_, query) => query.has("partNumber") && fullParts-- > 0 && [507, "XMinioStorageFull"],
  );
  await json(scheduling("purge", "--cluster --keep 1", endpoint));
  const backUpState = async () => keyOf((await backUp("purge")).lastGood.file);
  const lockBriefly = async (key: string) => {
    const untilMs = Date.now() + 2_000;
    await bucket.lock(
      (await bucket.versions()).find((one) => one.Key === key && !one.IsDeleteMarker)!,
      untilMs,
    );
    await eventually(() => Date.now() > untilMs + 1_000, 10_000, "the lock has ended");
  };
  const [ended, endedLater, neverLocked] = [await backUpState(), await backUpState(), await backUpState()];
  const foreign = ended.replace(/[\da-f]{8}\.backup$/, "00000000.backup");
  await bucket.client.putObject(foreign, '{"blixard":"backup"}\n');
  await Promise.all([ended, foreign].map(lockBriefly));
  await bucket.client.deleteObject(foreign);
  await json(scheduling("purge", "--cluster --keep 1 --lock 1d", endpoint));
  const [locked, kept] = [await backUpState(), await backUpState()];
  const remaining = async () => new Set((await bucket.versions()).map(({ Key }) => Key));
  expect(await remaining()).toEqual(new Set([foreign, endedLater, neverLocked, locked, kept]));
  expect(await bucket.currentKeys()).toEqual([kept]);
  expect((await eventTexts("written")).at(-1)).toContain("take up space until their lock has ended");

  fullParts = 1;
  expect((await backUp("purge")).why).toMatch(/is full.*Pruning frees nothing that is locked/);
  await lockBriefly(endedLater);
  fullParts = 1;
  expect(await backUp("purge")).toMatchObject({ problem: null });
  expect(await remaining()).not.toContain(endedLater);
});

test.for<[string, Answer | false, RegExp]>([
  ["refused", [403, "AccessDenied"], /cannot lock .* status 403/],
  ["ignored", [200], /has accepted the lock .* but does not report it/],
  ["lacking", false, /the bucket has no Object Lock/],
])("a lock that is %s fails the backup, and nothing is pruned", async ([name, answer, why]) => {
  const bucket = await minio.createBucket(name, answer === false ? "versioned" : "locked");
  const endpoint = await proxyBefore(minio, (method, query) => method === "PUT" && query.has("retention") && answer);
  await json(scheduling(name, "--cluster --keep 1", endpoint));
  const { lastGood } = await backUp(name);
  await json(scheduling(name, "--cluster --keep 1 --lock 1d", endpoint));
  expect(await backUp(name)).toMatchObject({
    state: "failed",
    why: expect.stringMatching(why),
    lastGood,
    lockedUntilMs: null,
  });
  expect(await bucket.currentKeys()).toHaveLength(2);
  await json(`backup remove ${name} --yes`);
});

test("when nobody renews a lock, the user learns until when it lasts", async () => {
  await minio.createBucket("ending");
  await createVm("old");
  await json(scheduling("ending", "--vms all --lock 3d"));
  const rows = (await json("backup run ending --wait")).backups;
  const untilOf = (name: string) => new Date(rows.find(({ vm }: Json) => vm === name).lockedUntilMs).toISOString();
  await json("vm delete old --wait");
  const told = async () => (await eventTexts("lock-not-renewed")).includes(`schedule ending: until ${untilOf("old")}`);
  await eventually(told, 60_000, "an event has the end of the lock of the deleted VM");
  expect(succeeded(await cli("backup remove ending --yes")).stderr).toContain(
    `ends at ${untilOf("db").slice(0, 19)} in UTC`,
  );
  // A new schedule of this name has another id, as do those of a restored or recovered cluster.
  await json(scheduling("ending", "--vms db --lock 3d"));
  await backUp("ending");
  expect((await eventTexts("written")).at(-1)).toContain(`former epoch or schedule, which end by ${untilOf("db")}`);
});

test("the signed export has the backups, the test and the lock of a VM", async () => {
  await minio.createBucket("audited");
  await createVm("books");
  await json(scheduling("audited", "--vms books --lock 7d --test weekly"));
  await backUp("audited");
  const { lockedUntilMs } = await backUp("audited");
  const [file, page] = [join(run.directory, "export.jsonl"), join(run.directory, "export.html")];
  const { signer } = await json(`trace export --audit ${file}`);
  const text = fs.readFileSync(file, "utf8");
  const bodiesOf = (wanted: string): Json[] =>
    recordsIn(text).flatMap(({ kind, body }) => (kind === wanted ? body : []));
  const tests = bodiesOf("event").filter(({ what, subject }) => what === "tested" && subject === "books");
  expect(tests).toHaveLength(1);
  expect(bodiesOf("protection").find(({ name }) => name === "books")).toMatchObject({
    backups: 2,
    lockedBackups: 2,
    lockedUntilMs,
    lastTestMs: tests[0].timeMs,
    withoutBackup: { isExact: true },
    outages: [],
  });
  expect(linesOutsideSchema(text)).toEqual([]);
  succeeded(await run.cli(["trace", "check-export", file, "--signer", signer, "--html", page]));
  expect(fs.readFileSync(page, "utf8")).toMatch(/<b>books<\/b>.*2 of 2 were locked/);
});

test("a lock stays unless it is removed, and is refused for a directory and beyond 400 days", async () => {
  const lockAfter = async (flags: string) => (await json(scheduling("setting", flags))).lockDays;
  expect(await lockAfter("--cluster --lock 400d")).toBe(400);
  expect(await lockAfter("--vms db")).toBe(400);
  for (const text of ["401d", "12h", "0d", "30"])
    expectRefusal(await cli(scheduling("setting", `--cluster --lock ${text}`)), 2, "INVALID_ARGUMENT", /1d to 400d/);
  const inDirectory = `backup schedule setting --cluster --at 02:00 --to ${run.directory}`;
  for (const line of [inDirectory, `${inDirectory} --lock 1d`])
    expectRefusal(await cli(line), 2, "INVALID_ARGUMENT", /cannot lock the files of a directory/);
  expect(await lockAfter("--cluster --lock none")).toBe(null);
});

test("at a terminal, the command asks before it sets a lock", async (context) => {
  skipWithout(context, "script");
  const typing = (input: string) => {
    const command = `'${process.execPath}' '${programFile}' ${scheduling("asked", "--cluster --lock 9d")} --addr ${node.address}`;
    return spawnSync("script", ["--quiet", "--return", "--command", command, "/dev/null"], { input, encoding: "utf8" });
  };
  const stored = async () => (await json("backup list")).schedules.find(({ name }: Json) => name === "asked");
  expect(typing("no\n")).toMatchObject({ status: 2, stdout: expect.stringContaining("nobody can undo a lock") });
  expect(await stored()).toBeUndefined();
  expect(typing("asked\n").status).toBe(0);
  expect(await stored()).toMatchObject({ lockDays: 9 });
});
