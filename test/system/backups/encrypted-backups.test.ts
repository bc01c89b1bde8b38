/** Encrypted schedules and files, the weekly test, and the cost of a run, with real daemons and S3 (row D10). */

import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { missingS3Server, s3Key, startS3Server } from "../../s3-server.ts";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { kernelOf } from "../support/kernel-file.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { filesWith, secretsIn } from "../support/secrets.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const waitMs = 240_000;
const farOff = ["--at", new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16), "--zone", "UTC"];
const onDisk = randomBytes(2 ** 20);
const inSettings = "s3cr3t-of-the-vm";
const inStore = "s3cr3t-of-the-cluster";
const secrets = {
  disk: onDisk.subarray(0, 32),
  settings: Buffer.from(inSettings),
  store: Buffer.from(inStore),
  s3: Buffer.from(s3Key.secretKey),
};
let node: TestNode;
let fresh: TestNode;

const pathOf = (name: string): string => join(run.directory, name);
const diskOf = ({ dataDir }: TestNode, { uuid }: Json): string => join(dataDir, "vms", uuid, "disk.raw");
const keySecrets = (key: string) => ({
  text: Buffer.from(key),
  bytes: Buffer.from(key.slice(12, -5).replaceAll("-", ""), "hex"),
});

function folder(name: string): string {
  fs.mkdirSync(pathOf(name));
  return pathOf(name);
}

function keyFile(name: string, content: string | Buffer): readonly string[] {
  fs.writeFileSync(pathOf(name), content);
  return ["--key-file", pathOf(name)];
}

async function expectRestored(into: TestNode, ...words: readonly string[]): Promise<void> {
  const { vm } = await into.json(["vm", "restore", ...words, "--name", "copy"]);
  expect(fs.readFileSync(diskOf(into, vm)).subarray(0, onDisk.length).equals(onDisk)).toBe(true);
  await into.json(["vm", "delete", "copy", "--wait"]);
}

async function restoredCluster(name: string, ...words: readonly string[]): Promise<TestNode> {
  const restored = await (await run.cluster(0)).make(name);
  const flags = ["--data-dir", restored.dataDir, "--id", name, "--address", restored.address];
  const environment = { BLIXARD_S3_ACCESS_KEY: s3Key.accessKey, BLIXARD_S3_SECRET_KEY: s3Key.secretKey };
  succeeded(await run.cli(["cluster", "restore", ...words, ...flags], { environment }));
  restored.launchOptions = steadyVms;
  await restored.start();
  await restored.json(["cluster", "wait", "--leader"]);
  return restored;
}

beforeAll(async () => {
  [node, fresh] = [(await run.cluster(1, steadyVms)).any, (await run.cluster(1, steadyVms)).any];
  await Promise.all([node, fresh].map((one) => one.json(["worker", "register"])));
  const settings = ["--driver", "process", "--disk", "4", "--description", inSettings];
  const { vm } = await node.json(["vm", "create", "db", ...settings, "--wait"]);
  await node.json(["vm", "stop", "db", "--wait"]);
  fs.writeFileSync(diskOf(node, vm), onDisk, { flag: "r+" });
  await node.json(["kv", "put", "/password", inStore]);
});
afterAll(() => void vi.unstubAllEnvs());

test("S3 has no secret of an encrypted schedule, whose recovery key restores everything", async ({ skip }) => {
  skip(missingS3Server() !== null, missingS3Server() ?? "");
  const server = await startS3Server(run.directory);
  const endpoint = ["--endpoint", server.endpoint];
  const schedule = (name: string, ...more: readonly string[]) =>
    node.cli([
      "backup",
      "schedule",
      name,
      "--vms",
      "db",
      "--cluster",
      ...farOff,
      "--to",
      "s3://backups",
      ...endpoint,
      ...more,
    ]);
  vi.stubEnv("BLIXARD_S3_ACCESS_KEY", s3Key.accessKey);
  vi.stubEnv("BLIXARD_S3_SECRET_KEY", s3Key.secretKey);
  expect(succeeded(await schedule("clear")).stderr).toContain("repeat the command with --encrypt");
  const first = succeeded(await schedule("away", "--encrypt"));
  const key = /^recovery key: (.+)$/m.exec(first.stdout)![1]!;
  expect(first.stderr).toContain("only this once, and nothing can be restored without it");
  vi.unstubAllEnvs();

  // Neither the flag nor the S3 access key is given again.
  const changes = [await schedule("away", "--keep", "3"), await schedule("away", "--keep", "2", "--encrypt")];
  for (const { stderr } of changes.map(succeeded)) expect(stderr).toContain("it stays encrypted with the key");
  expectRefusal(await schedule("away", ...keyFile("other", randomBytes(32))), 6, "CONFLICT", /keeps its key/);
  for (const name of ["away", "away", "clear"]) await node.json(["backup", "run", name, "--wait"]);
  const all = { ...secrets, ...keySecrets(key) };
  expect(fs.readdirSync(join(server.bucket, "away"))).toHaveLength(4);
  expect(filesWith(join(server.bucket, "away"), all)).toEqual({});
  // The same search finds the data in the files of the other schedule, but neither key.
  const inClear = Object.values(filesWith(join(server.bucket, "clear"), all)).flat();
  expect(new Set(inClear)).toEqual(new Set(["disk", "settings", "store"]));
  const shown = await Promise.all([["events"], ["export"], ["backup", "list", "--json"]].map((args) => node.cli(args)));
  const texts = [...changes, ...shown].map(({ stdout, stderr }) => stdout + stderr);
  expect(secretsIn(Buffer.from(texts.join() + node.log), keySecrets(key))).toEqual([]);
  expect(filesWith(node.traces, keySecrets(key))).toEqual({});
  await expectRestored(node, "db", "--schedule", "away");

  vi.stubEnv("BLIXARD_S3_ACCESS_KEY", s3Key.accessKey);
  vi.stubEnv("BLIXARD_S3_SECRET_KEY", s3Key.secretKey);
  const from = ["--from", "s3://backups/away", ...endpoint];
  const recovery = keyFile("recovery", `${key}\n`);
  expect((await fresh.json(["backup", "list", ...from])).files).toHaveLength(4);
  expectRefusal(await fresh.cli(["vm", "restore", "db", ...from]), 1, "BACKUP_KEY_WRONG", /is encrypted with the key/);
  const wrong = await fresh.cli(["vm", "restore", "db", ...from, "--key-file", pathOf("other")]);
  expectRefusal(wrong, 1, "BACKUP_KEY_WRONG", /the key is wrong/);
  await expectRestored(fresh, "db", ...from, ...recovery);
  const restored = await restoredCluster("r1", ...from, ...recovery);
  expect(await restored.json(["kv", "get", "/password"])).toMatchObject({ value: inStore });
  expect(await restored.ask((client) => client.cluster.readScheduleKey({ name: "away" }))).toMatchObject({
    recoveryKey: key,
  });
  vi.unstubAllEnvs();
  expect(succeeded(await node.cli(["backup", "remove", "away", "--yes"])).stderr).toContain(
    "a restore needs --key-file",
  );
  await node.json(["backup", "remove", "clear"]);
  await Promise.all([restored.stop(), server.stop()]);
});

test("only an encrypted backup has credentials, and a restored cluster lists those that it lacks", async ({ skip }) => {
  skip(missingS3Server() !== null, missingS3Server() ?? "");
  const server = await startS3Server(folder("second-server"));
  const source = (await run.cluster(1, steadyVms)).any;
  const environment = { BLIXARD_S3_ACCESS_KEY: s3Key.accessKey, BLIXARD_S3_SECRET_KEY: s3Key.secretKey };
  const target = ["--to", "s3://backups", "--endpoint", server.endpoint];
  const schedule = ["backup", "schedule", "far", "--cluster", ...farOff, ...target, "--keep", "1"];
  fs.writeFileSync(pathOf("password"), "s3cr3t-of-the-mail");
  const login = ["--smtp-user", "blixard", "--password-file", pathOf("password")];
  const mail = ["notify", "add", "ops", "--mail", "ops@example.org", "--smtp", "smtp://127.0.0.1:1", ...login];
  const webhook = ["notify", "add", "chat", "--webhook", "http://127.0.0.1:1/s3cr3t-of-the-chat"];
  const enterAll = async (into: TestNode): Promise<void> => {
    for (const words of [schedule, mail, webhook])
      succeeded(await run.cli([...words, "--addr", into.address], { environment }));
  };
  const lacks = async (one: TestNode): Promise<string[]> => {
    const { warnings } = await one.json(["cluster", "health", "--members"]);
    return warnings.flatMap((text: string) => /^the cluster lacks (.*) since its restore/.exec(text)?.[1] ?? []);
  };
  await source.json(["worker", "register"]);
  await enterAll(source);
  await source.json(["backup", "run", "far", "--wait"]);
  const key = keyFile("whole.key", randomBytes(32));
  await source.json(["cluster", "backup", pathOf("whole.backup"), ...key]);
  const { stderr } = succeeded(await source.cli(["cluster", "backup", pathOf("bare.backup")]));
  await source.stop();
  expect(stderr).toContain("user data, variables and key-value data in clear");
  const marks = { access: Buffer.from(s3Key.accessKey), s3: secrets.s3, others: Buffer.from("s3cr3t-of-the") };
  expect([secretsIn(fs.readFileSync(pathOf("bare.backup")), marks), filesWith(server.bucket, marks)]).toEqual([[], {}]);

  const whole = await restoredCluster("whole", pathOf("whole.backup"), ...key);
  expect(await lacks(whole)).toEqual([]);
  expect(await whole.ask((client) => client.cluster.readScheduleKey({ name: "far" }))).toMatchObject(s3Key);
  await whole.stop();

  const wanted = ["the S3 access key of schedule far", "the webhook of target chat", "the mail password of target ops"];
  const place = ["--data-dir", pathOf("unused"), "--id", "unused", "--address", "127.0.0.1:1"];
  const said = succeeded(await run.cli(["cluster", "restore", pathOf("bare.backup"), ...place])).stderr;
  expect(said.replaceAll(/\s+/g, " ")).toMatch(new RegExp(`Enter these again: ${wanted.join(".*")}`));
  const bare = await restoredCluster("bare", pathOf("bare.backup"));
  await bare.json(["worker", "register"]);
  expect(await lacks(bare)).toEqual(wanted);
  const files = fs.readdirSync(join(server.bucket, "far"));
  const failed = await bare.cli(["backup", "run", "far", "--resume", "--wait"]);
  expect([failed.status, failed.stderr]).toEqual([1, expect.stringContaining("lacks the S3 access key")]);
  expect(fs.readdirSync(join(server.bucket, "far"))).toEqual(files);
  expectRefusal(await bare.cli(schedule), 2, "INVALID_ARGUMENT", /needs an S3 access key/);
  expectRefusal(await bare.cli(["notify", "test", "chat"]), 1, "FAILED", /lacks its webhook/);
  expectRefusal(await bare.cli(["notify", "test", "ops"]), 1, "FAILED", /lacks its password/);
  expect((await bare.json(["notify", "list"])).targets).toHaveLength(2);
  await enterAll(bare);
  expect(await lacks(bare)).toEqual([]);
  await bare.json(["backup", "run", "far", "--wait"]);
  await Promise.all([bare.stop(), server.stop()]);
});

test("a schedule that gets a key keeps its files, and a backup in clear restores it without its key", async () => {
  const target = folder("later");
  const schedule = ["backup", "schedule", "later", "--vms", "db", "--cluster", ...farOff, "--to", target, "--local"];
  await node.json(schedule);
  await node.json(["backup", "run", "later", "--wait"]);
  const { recoveryKey } = await node.json([...schedule, "--encrypt"]);
  await expectRestored(node, "db", "--schedule", "later");
  const { backups } = await node.json(["backup", "run", "later", "--wait"]);
  // It builds on no file in clear.
  expect(backups.find(({ vm }: Json) => vm === "db").lastGood.bytes).toBeGreaterThan(onDisk.length);
  await expectRestored(node, "db", "--schedule", "later");

  await node.json(["cluster", "backup", pathOf("clear.backup")]);
  expect(secretsIn(fs.readFileSync(pathOf("clear.backup")), keySecrets(recoveryKey))).toEqual([]);
  const restored = await restoredCluster("r2", pathOf("clear.backup"));
  const ofState = ["backup", "schedule", "later", "--cluster", ...farOff, "--to", target, "--local"];
  expect(succeeded(await restored.cli([...ofState, "--encrypt"])).stderr).toContain("lacks its key");
  await restored.json([...ofState, ...keyFile("later.key", recoveryKey)]);
  expect(await restored.ask((client) => client.cluster.readScheduleKey({ name: "later" }))).toMatchObject({
    recoveryKey,
  });
  await Promise.all([restored.stop(), node.json(["backup", "remove", "later", "--yes"])]);
});

test("`vm backup` and `cluster backup` encrypt with any key file, and damage is refused by name", async () => {
  const target = folder("by-hand");
  const key = keyFile("random", randomBytes(32));
  const backUp = (name: string, ...more: readonly string[]) => ["vm", "backup", "db", join(target, name), ...more];
  expectRefusal(await node.cli(backUp("0", ...keyFile("short", randomBytes(31)))), 2, "INVALID_ARGUMENT", /32 bytes/);
  expect(succeeded(await node.cli(backUp("1.vmbackup", ...key))).stderr).toContain("nothing can be restored without");
  const { file, base } = await node.json(backUp("2.vmbackup", ...key, "--incremental"));
  await node.json(["cluster", "backup", join(target, "state"), ...key]);
  expect([base, filesWith(target, secrets)]).toEqual([join(target, "1.vmbackup"), {}]);
  expectRefusal(await node.cli(backUp("1.vmbackup", "--replace")), 6, "CONFLICT", /builds on/);
  expect(await node.json(backUp("3.vmbackup", "--incremental"))).toMatchObject({ base: null });
  await expectRestored(fresh, file, ...key);
  const flags = ["--data-dir", pathOf("r3"), "--id", "r3", "--address", "127.0.0.1:1"];
  expectRefusal(
    await run.cli(["cluster", "restore", join(target, "state"), ...flags]),
    1,
    "BACKUP_KEY_WRONG",
    /is encrypted/,
  );

  const stored = fs.readFileSync(base);
  const changed = Buffer.from(stored);
  changed[500_000]! ^= 1;
  for (const [bytes, reason] of [
    [changed, /a byte of chunk 7 was changed/],
    [stored.subarray(0, -1_000), /it is cut off/],
  ] as const) {
    fs.writeFileSync(base, bytes);
    expectRefusal(await fresh.cli(["vm", "restore", file, ...key]), 1, "BACKUP_DAMAGED", reason);
  }
  const hasNoVm = async () => (await fresh.json(["vm", "list", "--consistent"])).vms.length === 0;
  await eventually(hasNoVm, waitMs, "nothing of the restores is left");
});

test("a schedule boots a copy once a week, counts a failure as a failed backup, and shows its cost", async ({
  skip,
}) => {
  skip(missingForQemu() !== null, missingForQemu() ?? "");
  const limits = ["--test", "weekly", "--parallel", "1", "--bandwidth", "50MiB/s", "--encrypt", "--keep", "1"];
  const kernel = pathOf("kernel");
  const initrd = pathOf("initrd");
  fs.writeFileSync(initrd, "an initrd");
  fs.writeFileSync(kernel, kernelOf(randomBytes(100_000)));
  await node.json(["image", "import", kernel, initrd, "--name", "noise"]);
  await node.json(["vm", "create", "broken", "--image", "noise", "--boot-deadline", "3s", "--no-start"]);
  const tested = ["backup", "schedule", "tested", ...farOff, "--to", folder("tested"), "--local"];
  // This file is in clear, so the next one does not build on it.
  await node.json([...tested, "--vms", "broken"]);
  const [{ lastGood }] = (await node.json(["backup", "run", "tested", "--wait"])).backups;
  await node.json([...tested, "--vms", "db,broken", ...limits]);
  await eventually(() => Date.now() > lastGood.takenMs + 1_000, waitMs, "the next file gets another time in its name");
  const { status, stderr } = await node.cli(["backup", "run", "tested", "--wait"]);
  expect([status, stderr]).toEqual([
    1,
    expect.stringMatching(/VM broken by schedule tested has failed: the test of .* has failed/),
  ]);
  const list = async (): Promise<Json> => {
    const { schedules, backups } = await node.json(["backup", "list", "--schedule", "tested", "--consistent"]);
    return { schedule: schedules[0], ...Object.fromEntries(backups.map((row: Json) => [row.vm, row])) };
  };
  const { schedule, db, broken } = await list();
  expect(schedule).toMatchObject({ test: "weekly", parallel: 1, bandwidthMib: 50, encrypt: true });
  expect(broken).toMatchObject({ state: "failed", problem: "failed", lastGood, testedMs: null });
  await node.json(["backup", "prune", "tested", "--yes"]);
  expect(fs.existsSync(lastGood.file), "the last good backup stays").toBe(true);
  expect(db).toMatchObject({ state: "done", testedMs: db.lastGood.takenMs, verifiedMs: db.lastGood.takenMs });
  expect(db.lastAttempt.diskReadBytes).toBe(onDisk.length);
  // Once for the verification, and once for the copy.
  expect(db.lastAttempt.targetReadBytes).toBeGreaterThan(2 * onDisk.length);
  expect(Math.min(db.lastAttempt.durationMs, schedule.lastRunDurationMs)).toBeGreaterThan(0);
  expect(succeeded(await node.cli(["backup", "list"])).stdout).toMatch(
    /TOOK +DISK READ +TARGET READ\n[^]* db .* s +1 MiB +2\.\d MiB/,
  );
  expect((await node.json(["vm", "list", "--consistent"])).vms.map(({ name }: Json) => name)).toEqual(["broken", "db"]);

  const restoreAt = async (at: string): Promise<string> => {
    const from = ["--schedule", "tested", "--at", at];
    const restored = succeeded(await node.cli(["vm", "restore", "broken", ...from, "--name", "restored"]));
    await node.json(["vm", "delete", "restored", "--wait"]);
    return restored.stderr;
  };
  const warning = /has not recorded this file as good.*the test of .* has failed.*\n.*--at (\S+)/;
  const ofLatest = await restoreAt("latest");
  expect(ofLatest).toContain(lastGood.file);
  const ofFailed = await restoreAt(
    /is left out: its test has failed\. To take it, give --at (\S+)/.exec(ofLatest)![1]!,
  );
  expect(ofFailed).toMatch(warning);
  expect(ofFailed, "the copy has been deleted, so it has no logs").not.toContain("vm logs");
  const ofLastGood = await restoreAt(warning.exec(ofFailed)![1]!);
  expect(ofLastGood).toContain(lastGood.file);
  expect(ofLastGood).not.toMatch(/as good/);

  await node.json(["vm", "delete", "broken", "--wait"]);
  await node.cli(["backup", "run", "tested", "--wait"]);
  const next = (await list()).db;
  expect([next.testedMs, next.lastGood.takenMs > db.lastGood.takenMs]).toEqual([db.testedMs, true]);
  await node.json(["backup", "remove", "tested", "--yes"]);
});
