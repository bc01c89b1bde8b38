/** An intruder with all keys of a cluster empties its bucket, and a new cluster restores every VM (row A8). */

import * as fs from "node:fs";
import { basename, join } from "node:path";
import type { ListObject } from "s3mini";
import { expect, onTestFinished, test, vi } from "vitest";
import { sha256Of } from "../../../src/client/backup/archive-format.ts";
import { ArchiveWriter } from "../../../src/client/backup/archive-writer.ts";
import { withKey } from "../../../src/client/backup/encrypted-store.ts";
import type { FileStore } from "../../../src/client/backup/file-store.ts";
import { newFileName, parseFileName, storeFor } from "../../../src/client/backup/schedule-folder.ts";
import { VmArchive } from "../../../src/client/backup/vm-archive.ts";
import { Progress } from "../../../src/cli/terminal/progress.ts";
import { BackupKey } from "../../../src/base/os/backup-key.ts";
import { startMinio, type TestBucket } from "../../minio-server.ts";
import { skipWithout } from "../../optional-programs.ts";
import { s3Key } from "../../s3-server.ts";
import { sampleBytes } from "../../seeds.ts";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { type Json, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const mib = 2 ** 20;
const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const fakeTime = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1";
const farOff = ["--at", new Date(Date.now() + 12 * hourMs).toISOString().slice(11, 16), "--zone", "UTC"];
const withS3Key = { environment: { BLIXARD_S3_ACCESS_KEY: s3Key.accessKey, BLIXARD_S3_SECRET_KEY: s3Key.secretKey } };
const forgedPiece = Buffer.alloc(mib, "forged");

const diskOf = ({ dataDir }: TestNode, { uuid }: Json): string => join(dataDir, "vms", uuid, "disk.raw");
const redated = (path: string, takenMs: number): string =>
  `s3://vault/site/away/${newFileName({ ...parseFileName(basename(path))!, takenMs })}`;

/** Writes an encrypted backup with other content, which claims to follow the real one. */
async function forgeVm(store: FileStore, real: string, takenMs: number): Promise<string> {
  const archive = await VmArchive.open(real, store);
  const { base: _, schedule, ...head } = archive.head;
  const path = redated(real, takenMs);
  const forged = { ...head, takenMs, schedule: { ...schedule!, turn: 1_000_000 } };
  const writer = await ArchiveWriter.create(store, path, forged, false);
  await writer.add("disk", 0, sha256Of(forgedPiece), forgedPiece);
  await writer.finish(new Progress({ write: () => true }));
  return path;
}

async function forgeState(store: FileStore, real: string, takenMs: number): Promise<string> {
  const file = await store.open(real);
  const path = redated(real, takenMs);
  const draft = await store.create(path, false, 0, { takenMs });
  await draft.append(await file.read(0, file.bytes));
  await draft.publish(async () => {});
  return path;
}

/** Does all that the key allows: the versions themselves stay. */
async function vandalize(bucket: TestBucket, versions: readonly ListObject[]): Promise<void> {
  for (const [at, version] of versions.entries()) {
    const { Key: key, VersionId: versionId = "" } = version;
    await expect(bucket.client.deleteObject({ key, versionId })).rejects.toThrow();
    await expect(bucket.lock(version, Date.now() + 5_000)).rejects.toThrow();
    if (at % 3 !== 0) await bucket.client.putObject(key, "overwritten");
    if (at % 3 !== 1) await bucket.client.deleteObject(key);
  }
}

test("a new cluster restores every VM with the recovery key, and passes over a backdated forgery", async (context) => {
  skipWithout(context, "minio");
  context.skip(!fs.existsSync(fakeTime), "libfaketime is not installed");
  const minio = await startMinio(run.directory);
  onTestFinished(() => minio.stop().finally(() => vi.unstubAllEnvs()));
  const bucket = await minio.createBucket("vault");
  for (const [name, value] of Object.entries(withS3Key.environment)) vi.stubEnv(name, value);
  const endpoint = ["--endpoint", minio.access.endpoint];

  // The clock of the cluster is an hour behind. So `--at` can name a time after its backups, and well before the
  // forgery, without a wait of an hour.
  const environment = { LD_PRELOAD: fakeTime, FAKETIME: "-1h", FAKETIME_DONT_FAKE_MONOTONIC: "1", NO_FAKE_STAT: "1" };
  const node = (await run.cluster(1, { ...steadyVms, environment })).any;
  await node.json(["worker", "register"]);
  const disks = new Map<string, string>();
  for (const name of ["db", "web"]) {
    const { vm } = await node.json(["vm", "create", name, "--driver", "process", "--disk", "4", "--wait"]);
    await node.json(["vm", "stop", name, "--wait"]);
    disks.set(name, diskOf(node, vm));
  }
  const target = ["--to", "s3://vault/site", ...endpoint, "--encrypt", "--lock", "30d"];
  const { recoveryKey } = await node.json([
    "backup",
    "schedule",
    "away",
    "--vms",
    "all",
    "--cluster",
    ...farOff,
    ...target,
  ]);
  const contents = new Map<string, Buffer>();
  const beginMs = Date.now();
  for (const round of [2, 1]) {
    for (const [name, disk] of disks) {
      fs.writeFileSync(disk, Buffer.concat([Buffer.from(`${name} ${round}`), sampleBytes(round * mib - 16)]), {
        flag: "r+",
      });
      contents.set(name, fs.readFileSync(disk));
    }
    await node.json(["backup", "run", "away", "--wait"]);
  }

  // The locks count from the time of the server, and `backup list` has the first end in each chain.
  const ends = await Promise.all((await bucket.versions()).map((version) => bucket.lockOf(version)));
  expect(ends).toHaveLength(6);
  for (const endMs of ends) expect(endMs).toBeGreaterThan(beginMs + 31 * dayMs - 2_000);
  for (const endMs of ends) expect(endMs).toBeLessThan(Date.now() + 31 * dayMs);
  const { backups } = await node.json(["backup", "list"]);
  const rowOf = (vm: string | null): Json => backups.find((row: Json) => row.vm === vm);
  const ofDb = (await bucket.versions()).filter(({ Key }) => Key.includes("/db."));
  expect(rowOf("db").lockedUntilMs).toBe(Math.min(...(await Promise.all(ofDb.map((one) => bucket.lockOf(one))))));
  expect(succeeded(await node.cli(["backup", "list"])).stdout).toMatch(/LOCKED UNTIL/);

  const atMs = Math.ceil(Date.now() / 1_000) * 1_000 - hourMs;
  await eventually(() => Date.now() > atMs + hourMs + 1_500, 10_000, "the intrusion begins");
  const keys = await node.ask((client) => client.cluster.readScheduleKey({ name: "away" }));
  const store = withKey(await storeFor("s3://vault", minio.access), BackupKey.parse(keys.recoveryKey));
  const { head } = await VmArchive.open(rowOf("db").lastGood.file, store);
  expect(head.base).toBeDefined();
  const real = await bucket.versions();
  const forgedVm = await forgeVm(store, rowOf("db").lastGood.file, atMs + 500);
  const forgedState = await forgeState(store, rowOf(null).lastGood.file, atMs + 500);
  await vandalize(bucket, real);
  await run.stopClusters();
  fs.writeFileSync(join(run.directory, "key"), recoveryKey);
  const key = ["--key-file", join(run.directory, "key")];
  const from = ["--from", "s3://vault/site", ...endpoint];
  const at = ["--at", new Date(atMs).toISOString().replace(/\.\d+/, "")];

  const { files } = succeeded(await run.cli(["backup", "list", ...from, "--json"], withS3Key)).json;
  expect(files.filter(({ hidden }: Json) => hidden === undefined).map(({ file }: Json) => file)).toEqual([
    forgedState,
    forgedVm,
  ]);
  expect(new Set(files.map(({ hidden }: Json) => hidden))).toEqual(new Set([undefined, "deleted", "overwritten"]));
  expect(files.find(({ file }: Json) => file === rowOf("db").lastGood.file).lockedUntilMs).toBe(
    rowOf("db").lockedUntilMs,
  );

  const fresh = (await run.cluster(1, steadyVms)).any;
  await fresh.json(["worker", "register"]);
  const restore = async (name: string, ...words: readonly string[]) => {
    const { json, stderr } = succeeded(await fresh.cli(["vm", "restore", ...words, ...key, "--name", name, "--json"]));
    return { stderr, disk: fs.readFileSync(diskOf(fresh, json.vm)) };
  };
  for (const [name, content] of contents) {
    const { stderr, disk } = await restore(name, name, ...from, ...at);
    expect(disk.subarray(0, 4 * mib).equals(content.subarray(0, 4 * mib)), name).toBe(true);
    expect(stderr).toContain("this backup was hidden");
    expect(stderr.includes(`${forgedVm} is left out: the server received it only at`)).toBe(name === "db");
  }
  // Without a time, nothing tells the forgery from a backup. A named file is always taken.
  expect((await restore("latest", "db", ...from)).disk.subarray(0, mib).equals(forgedPiece)).toBe(true);
  expect((await restore("named", forgedVm, ...endpoint)).disk.subarray(0, mib).equals(forgedPiece)).toBe(true);
  const named = await restore("named-hidden", rowOf("web").lastGood.file, ...endpoint);
  expect(named.disk.subarray(0, 5).toString()).toBe("web 1");

  const restoreState = async (id: string, ...words: readonly string[]) => {
    const flags = ["--data-dir", join(run.directory, id), "--id", id, "--address", "127.0.0.1:1"];
    return succeeded(await run.cli(["cluster", "restore", ...words, ...key, ...flags], withS3Key)).stderr;
  };
  const said = await restoreState("r1", ...from, ...at);
  expect(said).toContain(`${forgedState} is left out`);
  expect(said).toMatch(new RegExp(`taking the backup of .*: ${rowOf(null).lastGood.file}`));
  expect(said).toContain("does not renew the locks of former backups; that of this backup lasts until");
  await restoreState("r2", forgedState, ...endpoint);
});
