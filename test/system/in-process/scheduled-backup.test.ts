/** The work of one turn of a schedule (row D10), with a real daemon, in a directory and in a real S3 server. */

import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { getPriority, tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import type { BackupJob } from "../../../src/core/retention/job.ts";
import type { BackupFile, KeepRule } from "../../../src/core/state-machine/model/disks/schedule-record.ts";
import { DaemonSession } from "../../../src/client/session/daemon-session.ts";
import { Progress } from "../../../src/cli/terminal/progress.ts";
import { isolatedSpec } from "../../../src/client/backup/backup-test.ts";
import { headOf, newFileName, storeFor, tagOf } from "../../../src/client/backup/schedule-folder.ts";
import { runJob } from "../../../src/client/backup/scheduled-backup.ts";
import { prepareFolder } from "../../../src/client/backup/share-check.ts";
import { VmArchive } from "../../../src/client/backup/vm-archive.ts";
import { type Daemon, startDaemon } from "../../../src/daemon/daemon.ts";
import { BackupProcess } from "../../../src/daemon/worker/backups/backup-process.ts";
import { eventually } from "../support/eventually.ts";
import { missingS3Server, s3Key, type S3Server, startS3Server } from "../../s3-server.ts";
import { spec } from "../../unit/core/state-machine/state-log.ts";
import { refusal, StrictS3 } from "../../unit/client/backup/strict-s3.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { removeWithProcesses } from "../support/own-processes.ts";

const mib = 2 ** 20;
const withoutS3 = missingS3Server();
const root = fs.mkdtempSync(join(tmpdir(), "blixard-schedule-"));
const dataDir = join(root, "n1");
const quiet = new Progress({ write: () => true });
let daemon: Daemon;
let session: DaemonSession;
let server: S3Server | undefined;
let slot: Pick<BackupJob, "key" | "turn" | "level"> & { readonly vm: { readonly name: string; readonly uuid: string } };
let runMs = 0;

async function admin(topic: string, verb: string, ...words: readonly string[]): Promise<void> {
  const { exit, stderr } = await blixard(topic, verb, "--addr", daemon.address, ...words);
  expect(exit, stderr).toBe(0);
}

beforeAll(async () => {
  // The process of the daemon only waits, so the turn stays with the test.
  const backupCommand = ["sh", "-c", "exec cat >/dev/null"];
  const lease = { workerLeaseMs: 600_000, failoverAfterMs: 720_000 };
  daemon = await startDaemon({
    name: "n1",
    listen: "127.0.0.1:0",
    dataDir,
    logLevel: "error",
    backupCommand,
    ...lease,
  });
  session = new DaemonSession({ address: daemon.address, timeoutMs: null, notify: () => {} });
  await admin("cluster", "init");
  await admin("worker", "register");
  await admin("vm", "create", "db", "--driver", "process", "--disk", "12", "--wait");
  await admin("vm", "stop", "db", "--wait");
  await admin("backup", "schedule", "held", "--vms", "db", "--at", "02:00", "--to", root);
  await admin("backup", "run", "held");
  const running = async () =>
    (await session.read((client) => client.cluster.listBackups({}))).backups.find(({ state }) => state === "running");
  const { key, turn: index, uuid } = await eventually(running, 60_000, "the worker has the turn");
  slot = { level: 9, key, turn: index, vm: { name: "db", uuid } };
  if (withoutS3 === null) server = await startS3Server(root);
});
afterAll(async () => {
  session.close();
  await Promise.all([daemon.stop(), server?.stop()]);
  await removeWithProcesses(root);
});

/** Gives the test a later turn. It is that of another schedule, so the first one stays valid. */
async function nextTurn(): Promise<Pick<BackupJob, "key" | "turn">> {
  await blixard("backup", "remove", "turns", "--yes", "--addr", daemon.address);
  await admin("backup", "schedule", "turns", "--cluster", "--at", "02:00", "--to", root);
  await admin("backup", "run", "turns");
  const running = async () =>
    (await session.read((client) => client.cluster.listBackups({ prefix: "turns/" }))).backups.find(
      ({ turn }) => turn > 0,
    );
  const { key, turn } = await eventually(running, 60_000, "the worker has the turn");
  return { key, turn };
}

const diskPath = (): string => join(dataDir, "vms", slot.vm.uuid, "disk.raw");

function overwrite(path: string, position: number, data: Buffer): void {
  const file = fs.openSync(path, "r+");
  fs.writeSync(file, data, 0, data.length, position);
  fs.closeSync(file);
}

/** Keeps the size, because a file that is shorter than its stamp says is truncated. */
function emptyDisk(): void {
  const { size } = fs.statSync(diskPath());
  fs.truncateSync(diskPath(), 0);
  fs.truncateSync(diskPath(), size);
}

function targetIn(kind: string, schedule: string) {
  const s3 = kind === "S3" ? { endpoint: server!.endpoint, region: "us-east-1", ...s3Key } : undefined;
  const to = s3 === undefined ? root : "s3://backups/site";
  const folder = join(s3 === undefined ? root : join(server!.bucket, "site"), schedule);
  const settings = { all: true, cluster: false, minutes: [0], zone: "UTC", to, local: true, ...(s3 && { s3 }) };
  const job = {
    ...slot,
    schedule,
    scheduleId: "id",
    isUsed: false,
    dataDir,
    settings: { ...settings, keep: { latest: 1 } },
  };
  const run = (more: Partial<BackupJob> = {}, progress = quiet) =>
    runJob(session, { ...job, runMs: (runMs += 1), ...more }, progress);
  return {
    folder,
    job,
    run,
    store: () => storeFor(to, s3),
    backUp: async (more: Partial<BackupJob> = {}) => basename((await run(more)).good!.file),
    files: () => fs.readdirSync(folder).sort(),
    async expectDisk(name: string): Promise<void> {
      const archive = await VmArchive.open(`${to}/${schedule}/${name}`, await storeFor(to, s3));
      const pieces: Buffer[] = [];
      for (let index = 0; index < 12; index += 1) pieces.push((await archive.read("disk", index)) ?? Buffer.alloc(mib));
      await archive.close();
      expect(Buffer.concat(pieces).equals(fs.readFileSync(diskPath()))).toBe(true);
    },
  };
}

/** Calls `act` when the work first reaches a step. */
function at(step: string, act: () => void): Progress {
  const progress = new Progress({ write: () => true });
  let isDone = false;
  progress.show = (shown) => void (shown.startsWith(step) && !isDone && ((isDone = true), act()));
  return progress;
}

describe.for(["a directory", "S3"])("in %s", (kind) => {
  const inTarget = (title: string, schedule: string, body: (target: ReturnType<typeof targetIn>) => Promise<void>) =>
    test(title, async ({ skip }) => {
      skip(kind === "S3" && withoutS3 !== null, withoutS3 ?? "");
      emptyDisk();
      overwrite(diskPath(), 0, randomBytes(1_000));
      await body(targetIn(kind, schedule));
    });

  inTarget("a chain stays until the next full backup, and other files stay for ever", "chain", async (target) => {
    const foreign = await target.backUp({ scheduleId: "another" });
    fs.writeFileSync(join(target.folder, "notes.txt"), "mine");
    const chain: string[] = [];
    for (let night = 0; night < 7; night += 1) {
      overwrite(diskPath(), night * mib, randomBytes(10));
      chain.push(await target.backUp());
      expect(target.files()).toEqual([...chain, foreign, "notes.txt"].sort());
    }
    await target.expectDisk(chain[6]!);
    // This needs two parts of an upload.
    overwrite(diskPath(), 0, randomBytes(9 * mib));
    const full = await target.backUp();
    expect(target.files()).toEqual([full, foreign, "notes.txt"].sort());
    await target.expectDisk(full);
  });

  inTarget("a second attempt takes the file of the first, and removes what is incomplete", "again", async (target) => {
    const name = await target.backUp({ runMs: 1 });
    const store = await target.store();
    const folder = `${target.job.settings.to}/again`;
    const names = [name.replace(/\w{8}(?=\.vmbackup)/, "00000000"), "of-somebody-else"];
    const drafts = await Promise.all(names.map((left) => store.create(`${folder}/${left}`, false)));
    expect(await store.remnants(folder)).toHaveLength(2);
    expect(await target.backUp({ runMs: 1 })).toBe(name);
    expect(await store.remnants(folder)).toMatchObject([{ name: "of-somebody-else" }]);
    for (const draft of drafts) await draft.close();
    expect(target.files()).toEqual([name]);
  });

  inTarget("a run and `backup prune` remove the incomplete files of deleted VMs", "gone", async (target) => {
    const to = target.job.settings.to;
    const s3Flags = kind === "S3" ? ["--endpoint", server!.endpoint] : ["--local"];
    vi.stubEnv("BLIXARD_S3_ACCESS_KEY", s3Key.accessKey);
    vi.stubEnv("BLIXARD_S3_SECRET_KEY", s3Key.secretKey);
    const schedule = `gone-${kind === "S3" ? "s3" : "here"}`;
    await admin("backup", "schedule", schedule, "--vms", "db", "--at", "02:00", "--to", to, ...s3Flags);
    vi.unstubAllEnvs();
    const { schedules } = await session.read((client) => client.cluster.listBackups({}));
    const { epoch } = await session.read((client) => client.cluster.nodeStatus({}));
    const job = { schedule, scheduleId: `${schedules.find(({ name }) => name === schedule)!.id}/${epoch}` };
    await target.backUp(job);
    const store = await target.store();
    const folder = `${to}/${schedule}`;
    /** Writes a file as far as its head. */
    const begin = async (vm: string, id: string | null, { tag = vm.padEnd(8, "0"), takenMs = Date.now() } = {}) => {
      const draft = await store.create(`${folder}/${newFileName({ vm, tag, takenMs })}`, false);
      onTestFinished(() => draft.close().catch(() => undefined));
      if (id !== null) await draft.append(Buffer.from(`${JSON.stringify({ schedule: { id } })}\n`));
      return draft;
    };
    const left = async () => (await store.remnants(folder)).map(({ name }) => name.split(".")[0]).sort();
    // `a` and `b` have complete backups, of this cluster and of another one.
    for (const [vm, id] of [
      ["a", job.scheduleId],
      ["b", "another"],
    ] as const) {
      await (await begin(vm, id)).publish(async () => {});
      await begin(vm, id);
    }
    await begin("c", null, { takenMs: Date.now() - 8 * 86_400_000 });
    await begin("d", null);
    await begin("e", job.scheduleId);
    await target.backUp(job);
    // The head of an upload cannot be read.
    expect(await left()).toEqual(kind === "S3" ? ["b", "d", "e"] : ["b", "d"]);

    // The backup of a VM that is in the schedule may be in progress.
    await admin("backup", "run", schedule);
    await begin("db", job.scheduleId, { tag: tagOf(slot.vm.uuid) });
    const prune = (...flags: readonly string[]) =>
      blixard("backup", "prune", schedule, "--addr", daemon.address, ...flags);
    expect((await prune("--deleted", "--dry-run")).stdout).toMatch(/^d +0 B +.*\/d\./m);
    await prune("--yes");
    await prune("--yes", "--deleted", "--vm", "other");
    expect(await left()).toEqual(expect.arrayContaining(["b", "d", "db"]));
    await prune("--yes", "--deleted");
    expect(await left()).toEqual(["b", "db"]);
    await admin("backup", "remove", schedule, "--yes");
  });

  inTarget("damage in a base leads to a full backup", "rot", async (target) => {
    const base = await target.backUp();
    const path = join(target.folder, base);
    overwrite(path, fs.readFileSync(path).indexOf(10) + 500, Buffer.from("rot"));
    const { good, note } = await target.run();
    expect(note).toContain(`because ${base} or a file on which that builds is damaged`);
    expect(target.files()).toEqual([basename(good!.file)]);
    await target.expectDisk(basename(good!.file));
  });

  inTarget("a file that is read back wrong is no backup, and deletes none", "reread", async (target) => {
    const former = await target.backUp();
    const damage = (): void => {
      const path = join(
        target.folder,
        target.files().find((name) => name !== former)!,
      );
      overwrite(path, fs.readFileSync(path).indexOf(10) + 500, Buffer.from("rot"));
    };
    overwrite(diskPath(), 0, randomBytes(mib));
    const failed = target.run({ scheduleId: "another" }, at("verifying", damage));
    await expect(failed).rejects.toMatchObject({ code: "BACKUP_DAMAGED" });
    expect(target.files()).toEqual([former]);
  });

  inTarget("a worker that loses its turn neither publishes nor deletes", "lost", async (target) => {
    const job = { ...target.job, vm: null, runMs: 1 };
    const first = basename((await runJob(session, job, quiet)).good!.file);
    const late = { ...target.job, runMs: 2 };
    const writing = runJob(
      session,
      late,
      at("reading the disk", () => (late.turn += 1)),
    );
    await expect(writing).rejects.toThrow("has lost its turn");
    expect(target.files()).toEqual([first]);
    job.runMs = 3;
    const { good, failure } = await runJob(
      session,
      job,
      at("deleting", () => (job.turn += 1)),
    );
    expect(failure).toContain("has lost its turn");
    expect(target.files()).toEqual([first, basename(good!.file)].sort());
  });
});

describe.for(["a directory", "S3"])("with a wrong clock or lost files in %s", (kind) => {
  const yearMs = 365 * 86_400_000;
  const s3Flags = (): readonly string[] => (kind === "S3" ? ["--endpoint", server!.endpoint] : []);

  beforeEach(({ skip }) => {
    skip(kind === "S3" && withoutS3 !== null, withoutS3 ?? "");
    vi.stubEnv("BLIXARD_S3_ACCESS_KEY", s3Key.accessKey);
    vi.stubEnv("BLIXARD_S3_SECRET_KEY", s3Key.secretKey);
    return () => void vi.unstubAllEnvs();
  });

  async function withClock<T>(offsetMs: number, work: () => Promise<T>): Promise<T> {
    vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + offsetMs, shouldAdvanceTime: true });
    return work().finally(() => vi.useRealTimers());
  }

  /** Runs a schedule as its daemon does: each night has a later turn, and knows the last good backup. */
  function nights(schedule: string, more: Partial<BackupJob> = {}) {
    const target = targetIn(kind, schedule);
    const settings = { ...target.job.settings, keep: { latest: 2 } };
    let lastGood: BackupFile | undefined;
    const night = async (offsetMs = 0, own: Partial<BackupJob> = {}) => {
      const job = { settings, ...(await nextTurn()), ...(lastGood && { lastGood }), ...more, ...own };
      const outcome = await withClock(offsetMs, () => target.run(job));
      lastGood = outcome.good;
      return { ...outcome, name: basename(outcome.good!.file) };
    };
    const from = ["--from", `${settings.to}/${schedule}`, ...s3Flags()];
    return { ...target, night, from, last: () => lastGood! };
  }

  test.for([yearMs, -yearMs])(
    "a VM is restored, tested and continued from its last backup (%i ms)",
    async (offsetMs) => {
      const { night, from, store, job } = nights(`vm${offsetMs}`);
      const baseOf = async (name: string) =>
        (await headOf(await store(), `${job.settings.to}/${job.schedule}/${name}`))?.base?.file;
      const taken = async (...command: readonly string[]): Promise<string> => {
        const { exit, stderr } = await blixard(...command, ...from, "--addr", daemon.address);
        expect(exit, stderr).toBe(0);
        return stderr;
      };
      await night();
      const wrong = await night(offsetMs);
      const warned = await taken("backup", "test", "db");
      expect(warned).toMatch(new RegExp(`taking .*${wrong.name}\n.*warning: .*clock`));
      const next = await night();
      const last = await night();
      expect([await baseOf(next.name), await baseOf(last.name)]).toEqual([wrong.name, next.name]);
      expect(await taken("backup", "test", "db")).toMatch(new RegExp(`taking .*${last.name}`));
      const restored = await withClock(-2 * yearMs, () =>
        taken("vm", "restore", "db", "--at", "latest", "--name", "back"),
      );
      await admin("vm", "delete", "back", "--wait");
      expect(restored).toMatch(new RegExp(`taking .*${last.name}\n.*dated in the future.*this machine.*is behind`));
    },
  );

  test.for([yearMs, -yearMs])("the state is kept and restored in the order of the log (%i ms)", async (offsetMs) => {
    const { night, from, files } = nights(`state${offsetMs}`, { vm: null });
    const restore = async (clockMs: number): Promise<string> => {
      const node = [
        "--data-dir",
        join(fs.mkdtempSync(join(root, "r")), "r1"),
        "--id",
        "r1",
        "--address",
        "127.0.0.1:1",
      ];
      const { exit, stderr } = await withClock(clockMs, () => blixard("cluster", "restore", ...from, ...node));
      expect(exit, stderr).toBe(0);
      return stderr;
    };
    await night();
    const wrong = await night(offsetMs);
    expect(await restore(0)).toMatch(new RegExp(`taking .*${wrong.name}`));
    const tuesday = await night();
    expect(files()).toContain(wrong.name);
    const wednesday = await night();
    const isFuture = offsetMs > 0;
    expect(files()).toEqual([...(isFuture ? [wrong.name] : []), tuesday.name, wednesday.name].sort());
    const reported = `${wrong.name} is dated in the future`;
    expect(wednesday.note?.includes(reported) ?? false).toBe(isFuture);
    expect((await blixard("backup", "list", ...from)).stderr.includes("1 backup is dated in the future")).toBe(
      isFuture,
    );
    expect(await restore(0)).toMatch(new RegExp(`taking .*${wednesday.name}`));
    const behind = await restore(-2 * yearMs);
    expect(behind).toMatch(new RegExp(`taking .*${wednesday.name}\n.*this machine.*is behind`));
    // The server refuses requests that are signed for such a time.
    expect(/your clock is .* behind that of http/.test(behind)).toBe(kind === "S3");
  });

  test("a run that has the time of a former one writes a new backup", async () => {
    const { night } = nights("repeated");
    const former = await night(0, { runMs: 7 });
    await night();
    expect((await night(0, { runMs: 7 })).name).not.toBe(former.name);
  });

  test("vanished backups are a failure of the run that has written the next one, also in a second attempt", async () => {
    const { night, files, folder, last, store, job } = nights("vanished");
    const remove = async (name: string) => (await store()).remove(`${job.settings.to}/${job.schedule}/${name}`);
    await night();
    const { name } = await night();
    const lastGood = last();
    for (const file of files()) await remove(file);
    const first = await night(0, { runMs: 9 });
    expect(first.failure).toMatch(new RegExp(`was written, but earlier ones have vanished from .*${name} is gone`));
    expect(fs.readdirSync(folder)).toEqual([first.name]);
    expect(await night(0, { runMs: 9, lastGood })).toMatchObject({ name: first.name, failure: first.failure });
    expect((await night()).failure).toBeUndefined();
    await remove(first.name);
    expect((await night()).failure).toContain(`${first.name} is gone`);
  });

  test("the own pruning of an attempt that was not reported is no loss", async () => {
    const { night, files, last, job } = nights("pruned", { vm: null });
    await night();
    const again = { runMs: 11, lastGood: last(), settings: job.settings };
    const { name } = await night(0, again);
    expect(files()).toEqual([name]);
    expect((await night(0, again)).failure).toBeUndefined();
    expect((await night(0, { ...again, runMs: 12 })).failure).toBeUndefined();
  });
});

test("a large chain is read once a week; only then do files expire, and damage leads to a full backup", async () => {
  const target = targetIn("a directory", "large");
  fs.writeFileSync(diskPath(), Buffer.alloc(12 * mib));
  const expired = await target.backUp();
  await admin("vm", "resize", "db", "--disk", "65");
  fs.writeFileSync(diskPath(), randomBytes(65 * mib));
  const keep = { ...target.job.settings, keep: {} };
  const night = async (more: Partial<BackupJob>) => {
    const meter = { diskReadBytes: 0, targetReadBytes: 0 };
    const outcome = await runJob(session, { ...target.job, runMs: (runMs += 1), ...more }, quiet, meter);
    return { ...outcome, good: outcome.good!, readMib: meter.targetReadBytes / mib };
  };
  // The first file is damaged, so the second one is a full backup, and the first has expired.
  fs.truncateSync(join(target.folder, expired), fs.statSync(join(target.folder, expired)).size - 1);
  const full = await night({ settings: keep });
  expect(full.good.verifiedMs).toBe(full.good.takenMs);
  overwrite(full.good.file, 30 * mib, Buffer.from("rot"));
  const unread = await night({ lastGood: { ...full.good, verifiedMs: Date.now() } });
  expect(unread.readMib).toBeLessThan(1);
  expect(target.files()).toContain(expired);
  const weekly = await night({ lastGood: { ...unread.good, verifiedMs: Date.now() - 7 * 86_400_000 } });
  expect([weekly.note, weekly.readMib > 65]).toEqual([expect.stringMatching(/a full backup, .* is damaged/), true]);
  expect(target.files()).toEqual([basename(weekly.good.file)]);
  emptyDisk();
});

test("a turn keeps the bandwidth of its schedule", async () => {
  const { run, job } = targetIn("a directory", "slow");
  overwrite(diskPath(), 0, randomBytes(mib));
  const startMs = performance.now();
  await run({ settings: { ...job.settings, bandwidthMib: 1 } });
  // The MiB is written and read back, and a turn begins with at most 250 ms of credit.
  expect(performance.now() - startMs).toBeGreaterThan(1_700);
});

test("an encrypted schedule without its key writes nothing", async () => {
  const target = targetIn("a directory", "keyless");
  await expect(target.run({ encryption: { keyId: "1", sinceMs: 0 } })).rejects.toThrow("the cluster lacks its key");
  expect(fs.existsSync(target.folder)).toBe(false);
});

test("a file of `vm backup` keeps the scheduled one on which it builds", async () => {
  const target = targetIn("a directory", "mixed");
  const base = await target.backUp();
  await admin("vm", "backup", "db", target.folder, "--incremental");
  for (let night = 0; night < 7; night += 1) await target.backUp();
  expect(target.files()).toHaveLength(3);
  expect(target.files()).toContain(base);
});

describe("in a bucket with rules", () => {
  async function start() {
    const bucket = new StrictS3();
    const { job, run } = targetIn("a directory", "ruled");
    const settings = { ...job.settings, to: "s3://bucket", s3: await bucket.start() };
    const backUp = async (keep = settings.keep as KeepRule, more: Partial<BackupJob> = {}) => {
      const { good, ...rest } = await run({ settings: { ...settings, keep }, ...more });
      return { key: good!.file.slice("s3://bucket/".length), ...rest };
    };
    emptyDisk();
    return { bucket, backUp };
  }

  test("an archived file stays with its base, and leads to a full backup only if it is needed", async () => {
    const { bucket, backUp } = await start();
    const base = await backUp();
    const archived = await backUp();
    const latest = await backUp();
    bucket.archived.add(archived.key);
    const full = await backUp();
    expect(full).toEqual({
      key: full.key,
      note: expect.stringMatching(/a full backup, because .* is archived; 1 older/),
    });
    expect([...bucket.objects.keys()].filter((key) => key !== latest.key)).toEqual([base.key, archived.key, full.key]);
    expect(await backUp()).toEqual({ key: expect.any(String), note: "1 older file stays: archived, so not readable" });
  });

  test("a full target is named, and a smaller rule makes room in it", async () => {
    const { bucket, backUp } = await start();
    for (let night = 0; night < 8; night += 1) await backUp({});
    bucket.intercept = (step, proceed) =>
      step === "part" && bucket.objects.size >= 8 ? refusal(507, "XMinioStorageFull") : proceed();
    await expect(backUp({})).rejects.toMatchObject({
      code: "DISK_FULL",
      message: expect.stringMatching(/^the target s3:\/\/bucket at .* is full$/),
    });
    expect(bucket.objects.size).toBe(8);
    await backUp({ latest: 1 });
    expect(bucket.objects.size).toBe(2);
  });

  test("a full target keeps the last good backup, also if a newer file exists whose test has failed", async () => {
    const { bucket, backUp } = await start();
    const keys: string[] = [];
    for (let night = 0; night < 8; night += 1) keys.push((await backUp({})).key);
    bucket.intercept = (step, proceed) => (step === "part" ? refusal(507, "XMinioStorageFull") : proceed());
    const lastGood = { file: `s3://bucket/${keys[1]}`, takenMs: 1, bytes: 1 };
    await expect(backUp({ latest: 1 }, { lastGood })).rejects.toMatchObject({ code: "DISK_FULL" });
    expect([...bucket.objects.keys()]).toEqual([keys[0], keys[1], keys[7]]);
  });

  test("a locked file stays with its bases until it may be deleted, and versions are mentioned", async () => {
    const { bucket, backUp } = await start();
    for (let night = 0; night < 7; night += 1) await backUp();
    bucket.locked.add([...bucket.objects.keys()][1]!);
    expect(await backUp()).toEqual({ key: expect.any(String), note: "2 older files stay: locked against deletion" });
    expect(bucket.objects.size).toBe(3);
    bucket.locked.clear();
    bucket.isVersioned = true;
    expect((await backUp()).note).toContain("keeps deleted files as former versions");
    expect(bucket.objects.size).toBe(2);
  });
});

test("a wrong key is refused, and no error contains a key", async ({ skip }) => {
  skip(withoutS3 !== null, withoutS3 ?? "");
  const { run, job } = targetIn("S3", "wrong");
  const s3 = { ...job.settings.s3!, secretKey: "wrong-s3cr3t" };
  const error = await run({ settings: { ...job.settings, s3 } }).catch((thrown: unknown) => thrown);
  expect(String(error)).toContain("status 403 (SignatureDoesNotMatch)");
  expect(String(error)).not.toMatch(/s3cr3t|AKID/);
  await expect(run({ settings: { ...job.settings, to: "s3://none" } })).rejects.toThrow("has no bucket s3://none/");
});

test("nothing is created where a share should be mounted", async () => {
  const to = join(root, "mount-point");
  const prepare = (local: boolean, isUsed: boolean) =>
    prepareFolder({ schedule: "nightly", settings: { to, local }, isUsed, dataDir });
  await expect(prepare(true, false)).rejects.toThrow("this worker has no directory");
  fs.mkdirSync(to);
  await expect(prepare(false, false)).rejects.toThrow("its share is not mounted");
  await expect(prepare(true, true)).rejects.toThrow("with the earlier backups is missing");
  expect(fs.readdirSync(to)).toEqual([]);
});

test.each([
  [["sleep", "600"], 50, "made no progress"],
  [["sh", "-c", "kill -9 $$"], 600_000, "ended with SIGKILL"],
  [[join(root, "none")], 600_000, "did not start"],
])("the process %j is a failure", async (command, silenceMs, text) => {
  const started = new BackupProcess(command, { ...targetIn("", "x").job, runMs: 1 }, silenceMs);
  await vi.waitFor(() => expect(started.outcome?.failure).toContain(text), 60_000);
});

test("the threads in which the process compresses have its low priority", async () => {
  const script = `const threads = () => fs.readdirSync("/proc/self/task");
    process.stdin.once("data", () => {
      const before = threads();
      zlib.deflateRaw("piece", () => {
        const added = threads().filter((id) => !before.includes(id));
        console.log(JSON.stringify({ note: [...new Set(added.map((id) => os.getPriority(Number(id))))].join() }));
        process.exit();
      });
    });`;
  const started = new BackupProcess([process.execPath, "-e", script], { ...targetIn("", "x").job, runMs: 1 }, 600_000);
  await vi.waitFor(() => expect(started.outcome).not.toBe(null), 60_000);
  expect(started.outcome).toEqual({ note: String(Math.max(10, getPriority())) });
});

test("the copy of a test has nothing with which it could reach its original", () => {
  const publish = [{ protocol: "tcp", address: "0.0.0.0", port: 80, guestPort: 80 }] as const;
  const shared = { nics: [{ network: "lan" }], folders: [{ name: "f", path: "/srv" }], devices: ["0000:01:00.0"] };
  expect(isolatedSpec(spec("db", { driver: "qemu", publish, ...shared, preempt: true, replicas: 2 }))).toEqual(
    spec("db", { driver: "qemu", offline: true, labels: ["backup-test=yes"] }),
  );
  expect(isolatedSpec(spec("db", { machineType: "pc-q35-10.0" })).machineType).toBe("pc-q35-10.0");
});
