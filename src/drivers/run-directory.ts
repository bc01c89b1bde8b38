/**
 * The run directory of a VM, and its files. It does not define which VMs should run; it contains the identity of the
 * process and the evidence of how it ended.
 *
 *     identity.json         identity of the process (0600)
 *     attempt.json          the attempt of a task that has begun here
 *     asked.json            last request of the driver to the VM, written before it is sent
 *     terminated            the process that has got its SIGTERM (`termination.ts`)
 *     exit.json             how the VM ended, when this has been determined
 *     ready.line            beginning of the line that the guest prints when it is ready, if its image defines one
 *     ready                 the process that has reported that it is ready
 *     console.log           output of the guest; console.previous.log: that of the previous run, or the trimmed part
 *     driver.log            stderr of the VM process
 *     booted                the runner from which the VM was started
 *     program.json          the program of a service or a task; up: exists when it runs
 *     lease                 until when the VM may run; watchdog.json: its watchdog; fenced.json: what a keeper killed
 *     lease.new             the newest deadline and the time of its renewal, written before `lease`
 *     watchdog.log          errors of the keepers; when the process was killed, and last seen (`last-sighting.ts`)
 *     guard                 the processes of the VM and its guard, and the exit status: see guard.pl
 *     cgroup, freezer       the cgroup of the guest, and the permission to freeze it; *.until: see `freezer.ts`
 *     disk.raw              the volume, sparse; or pool: a link to the directory that has it (`volume-directory.ts`)
 *     disk.raw.layout.json  where the disks are in it (`layout-file.ts`); disk.raw.stamp.json: its stamp
 *     disk.raw.patch/       beside a replica: changes that its resync has received (`volume-patch.ts`)
 *     disk.json             the size that the volume must have; scrub.json: how far its scrub has come
 *     link/                 key and name of the link to the replica, on the owner
 *     tpm/                  socket and present state of the TPM; tpm-unshared.json: the replica lacks its last one
 *     equal.json            the volume is equal to its replica, while the VM is stopped
 *     resting-marks.json    dirty bitmaps for backups, while the VM is stopped; inherited-marks.json: while it runs
 *     admission.json        QEMU has opened a Ceph volume; admitted.json: it may write it; ceph.log: of its client
 *     users/                who has the volume open, or which time it had when they closed it
 *     copy-server/          the other end of this link, and the copy while it is filled
 *     isolated              why the guest reaches no other machine through QEMU's user network
 *     unconfined            why the VM has the rights of the daemon
 *     own/                  the sockets of a confined QEMU: see `confined-directory.ts`
 *     tap.json              the tap device on a bridge of this machine
 *     agent.sock            socket of the guest's agent
 *     seed.iso              settings for the first boot of a guest that boots from its disk
 *     ga.sock               socket of QEMU's own guest agent
 *     pid, qmp.sock, vnc.sock, serial.sock, events.in, events.out     files of QEMU
 */

import { closeSync, constants, existsSync, openSync, readFileSync, unlinkSync } from "node:fs";
import { chmod, mkdir, readdir, readFile, stat, writeFile } from "node:fs/promises";
import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { basename, dirname, join } from "node:path";

import { assert } from "../base/assert.ts";
import { parseObject } from "../base/json.ts";
import { fallBack, ignore, recover, tryOr } from "../base/os/expected-errors.ts";
import type { VmExit } from "../core/state-machine/model/records.ts";
import { syncDirectory } from "../base/os/own-directory.ts";
import { writeWhole } from "../base/os/whole-file.ts";
import { confinedUser, connectOwn, grant, releaseDirectory } from "./confinement/confined-directory.ts";
import type { DiskPermit, RunDir, VmIdentity } from "./driver.ts";
import { isUuid } from "./vm-name.ts";
import {
  deleteLinked,
  makeVolumeDirectory,
  otherLinks,
  poolLink,
  volumeDirectory,
  volumeFile,
  volumeName,
} from "./disks/volumes/volume-directory.ts";
import { forTemporary, removeTree, renameOver } from "./disks/permits/destructive-calls.ts";

/** The identity on disk. `pid` is null until the process exists. */
export interface StoredIdentity {
  readonly driver: string;
  readonly name: string;
  readonly uuid: string;
  readonly generation: number;
  readonly pid: number | null;
  readonly startTime: string | null;
  /** When the process was launched, by `sinceBootMs`. Absent if the version that started it did not record it. */
  readonly launchedMs?: number;
  /** The boot in which the process ran (`presentBoot`). Absent if the version that started it did not record it. */
  readonly boot?: string;
}

/** Files of an earlier run that would be wrong for the next one, or prevent it: sockets remain after a SIGKILL. */
const staleFiles = [
  "identity.json",
  "attempt.json",
  "asked.json",
  "terminated",
  "exit.json",
  "ready",
  "driver.log",
  "pid",
  "qmp.sock",
  "vnc.sock",
  "serial.sock",
  "agent.sock",
  "ga.sock",
  "seed.iso",
  "isolated",
  "unconfined",
  "own",
  "events.in",
  "events.out",
  "guest-exit.json",
  "paused",
  "lease-end",
  "booted",
  "program.json",
  "up",
  "ready.line",
  "lease",
  "lease.new",
  "fenced.json",
  "watchdog.json",
  "watchdog.log",
  "guard",
  "cgroup",
  "freezer",
  "watchdog.until",
  "guard.until",
  "link",
  "tpm",
  "tpm-unshared.json",
  "equal.json",
  "inherited-marks.json",
  "admission.json",
  "admitted.json",
  "ceph.conf",
  "ceph.keyring",
  "ceph.log",
] as const;

const lastingFiles = [
  "console.log",
  "console.previous.log",
  "tap.json",
  "disk.json",
  "scrub.json",
  "resting-marks.json",
  "stop-timeout.json",
] as const;
const runFiles: ReadonlySet<string> = new Set([...staleFiles, ...lastingFiles]);

/** True for a file that describes a run and contains no data of the VM. Includes drafts. */
export function isRunFile(name: string): boolean {
  return runFiles.has(name) || name.endsWith(".new");
}

export { volumeDirectory, volumeFile, volumeName };

/** Throws while the pool of the volume is unavailable. */
export function volumePath(dir: RunDir): string {
  return join(volumeDirectory(dir), volumeFile);
}

/** Returns the run directory of the VM `uuid` under `parent`. Creates nothing. */
export function runDirectory(parent: string, uuid: string): RunDir {
  assert(isUuid(uuid), "the run directory of a VM is named by its uuid");
  return { path: join(parent, uuid) };
}

/**
 * Returns all run directories under `parent`. After a restart of the daemon each is adopted, even if the replicated
 * state does not contain its VM (row P5).
 */
export async function listRunDirectories(parent: string): Promise<readonly RunDir[]> {
  const names = await readdir(parent).catch(recover([], "ENOENT"));
  return names
    .filter(isUuid)
    .sort()
    .map((uuid) => runDirectory(parent, uuid));
}

/** Returns the uuid of the VM to which a run directory belongs. */
export function uuidOf(dir: RunDir): string {
  const uuid = basename(dir.path);
  assert(isUuid(uuid), "the run directory of a VM is named by its uuid"); // protects against deleting a wrong directory
  return uuid;
}

/**
 * Prepares the directory for a new process: creates it with mode 0700, deletes the files of earlier runs, and renames
 * the last console output.
 */
export async function clearRunDirectory(dir: RunDir): Promise<void> {
  uuidOf(dir);
  await mkdir(dir.path, { recursive: true, mode: 0o700 });
  await releaseDirectory(dir);
  await chmod(dir.path, 0o700);
  for (const file of staleFiles) await removeTree(forTemporary, join(dir.path, file));
  await renameOver(forTemporary, join(dir.path, "console.log"), join(dir.path, "console.previous.log")).catch(
    recover(undefined, "ENOENT"),
  );
}

/** True when the guest of the last started process has reported that it is ready. */
export function isUp(dir: RunDir): boolean {
  return existsSync(join(dir.path, "ready"));
}

const isolationFile = "isolated";

/** The only reason for an isolation that is no trouble. */
export const wantedIsolation = "the worker runs with --isolate-guests";

/** Records why the guest reaches no other machine through QEMU's user network. */
export async function writeIsolation(dir: RunDir, reason: string): Promise<void> {
  await writeFile(join(dir.path, isolationFile), reason, { mode: 0o600 });
}

/** Returns the reason, or null if the guest is not isolated. */
export function readIsolation(dir: RunDir): string | null {
  return readReason(dir, isolationFile);
}

const unconfinedFile = "unconfined";

/** Records why the VM does not run as a user of its own. */
export async function writeUnconfined(dir: RunDir, reason: string): Promise<void> {
  await writeFile(join(dir.path, unconfinedFile), reason, { mode: 0o600 });
}

/** Returns why the running VM has the rights of the daemon, or null if it is confined. */
export function readUnconfined(dir: RunDir): string | null {
  if (confinedUser(dir) !== null) return null;
  if (existsSync(join(dir.path, "booted"))) return "it is a runner, whose programs may need root";
  return readReason(dir, unconfinedFile) ?? "an earlier release has started it; a restart or a live move confines it";
}

function readReason(dir: RunDir, file: string): string | null {
  return tryOr(() => readFileSync(join(dir.path, file), "utf8"), fallBack(null, "absent"));
}

/** Makes the directory and that of the volume, with mode 0700, and syncs their names. */
export async function makeRunDirectory(dir: RunDir): Promise<void> {
  await mkdir(dir.path, { recursive: true, mode: 0o700 });
  await syncDirectory(dirname(dir.path));
  await makeVolumeDirectory(dir, basename(dir.path));
}

/** Deletes the directory with its content, also that in a pool. Does nothing if it does not exist. */
export async function deleteRunDirectory(permit: DiskPermit): Promise<void> {
  const { dir } = permit;
  uuidOf(dir);
  for (const name of [...Object.values(otherLinks), poolLink]) await deleteLinked(permit, dir, name);
  await removeTree(permit, dir.path);
}

export async function runDirectoryExists(dir: RunDir): Promise<boolean> {
  return stat(dir.path).then((it) => it.isDirectory(), fallBack(false, "absent"));
}

/**
 * Writes `value` atomically: readers, including a daemon that starts after a kill -9, see either the old or the new
 * content. Most files need not be durable, because a power failure ends the VM as well, and a missing file says so.
 */
export async function writeJson(dir: RunDir, file: string, value: unknown, how?: "durable"): Promise<void> {
  const draft = join(dir.path, `${file}.${++drafts}.new`);
  await writeWhole(join(dir.path, file), `${JSON.stringify(value)}\n`, how ?? "volatile", draft);
}

/**
 * Records the attempt of a task before it begins. Unlike the other files, this one is synced: an attempt must not be
 * repeated after a power failure.
 */
export async function recordAttempt(dir: RunDir, generation: number): Promise<void> {
  const path = join(dir.path, "attempt.json");
  await writeFile(path, JSON.stringify({ generation }), { mode: 0o600, flush: true });
  await syncDirectory(dir.path);
  await syncDirectory(dirname(dir.path));
}

/** Returns the generation for which a VM was started in this directory; 0 if it is not known. */
export async function startedGeneration(dir: RunDir): Promise<number> {
  const { generation } = (await readIdentity(dir)) ?? (await readJson(dir, "attempt.json")) ?? {};
  return typeof generation === "number" ? generation : 0;
}

/**
 * Number of drafts. Each write has its own draft, because two calls, such as of `stop`, may write the same file at the
 * same time.
 */
let drafts = 0;

/** Returns the parsed file; null if it is missing or damaged. */
export async function readJson(dir: RunDir, file: string): Promise<Readonly<Record<string, unknown>> | null> {
  return parseObject(await readText(dir, file)) ?? null;
}

/** Returns the stored identity; null if it is missing or damaged. */
export async function readIdentity(dir: RunDir): Promise<StoredIdentity | null> {
  const it = await readJson(dir, "identity.json");
  if (it === null) return null;
  const { driver, name, uuid, generation, pid, startTime, launchedMs, boot } = it;
  if (typeof driver !== "string" || typeof name !== "string" || typeof uuid !== "string") return null;
  if (typeof generation !== "number" || !Number.isSafeInteger(generation)) return null;
  const since = typeof boot === "string" ? { boot } : {};
  if (pid === null) return { driver, name, uuid, generation, pid, startTime: null, ...since };
  if (typeof pid !== "number" || !Number.isSafeInteger(pid) || pid <= 1 || typeof startTime !== "string") return null;
  const launched = typeof launchedMs === "number" ? { launchedMs } : {};
  return { driver, name, uuid, generation, pid, startTime, ...launched, ...since };
}

/** Returns the part of a stored identity that identifies a process; null if no process was started. */
export function processIdentity(stored: StoredIdentity): VmIdentity | null {
  const { name, uuid, generation, pid, startTime } = stored;
  return pid === null || startTime === null ? null : { name, uuid, generation, pid, startTime };
}

/** All reasons. The type makes the compiler report a missing one. */
const exitReasons: Readonly<Record<VmExit["how"], true>> = {
  exited: true,
  "timed-out": true,
  "guest-shutdown": true,
  "guest-reset": true,
  "host-stop": true,
  "host-kill": true,
  signal: true,
  "boot-timeout": true,
  "lease-expired": true,
  crash: true,
  unknown: true,
};

/** Returns how the VM ended, if this was determined earlier. */
export async function readExit(dir: RunDir): Promise<VmExit | null> {
  const it = await readJson(dir, "exit.json");
  if (it === null || typeof it["how"] !== "string" || !Object.hasOwn(exitReasons, it["how"])) return null;
  const { code, signal } = it;
  return {
    how: it["how"] as VmExit["how"],
    code: typeof code === "number" ? code : null,
    signal: typeof signal === "string" ? signal : null,
  };
}

/** Returns the last request of the driver to the VM. */
export async function readAsked(dir: RunDir): Promise<"stop" | "kill" | null> {
  const asked = (await readJson(dir, "asked.json"))?.["asked"];
  return asked === "stop" || asked === "kill" ? asked : null;
}

/**
 * Connects to a socket in the run directory. The path of a Unix socket is limited to 107 bytes (unix(7)), and data
 * directories may have longer paths. So the path uses an open descriptor of the directory. QEMU opens its sockets
 * relative to the directory.
 */
export function connectIn(dir: RunDir, socketName: string): Socket {
  const user = confinedUser(dir);
  if (user !== null) return connectOwn(dir, socketName, user);
  const descriptor = openSync(dir.path, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    return connect({ path: `/proc/self/fd/${descriptor}/${socketName}` }); // calls connect(2) before it returns
  } finally {
    closeSync(descriptor);
  }
}

/** Listens on a socket in the run directory, for QEMU to connect to. */
export async function listenIn(dir: RunDir, socketName: string): Promise<Server> {
  const descriptor = openSync(dir.path, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    const server = createServer({ pauseOnConnect: false });
    server.listen({ path: `/proc/self/fd/${descriptor}/${socketName}` });
    await once(server, "listening");
    await grant(dir, join(dir.path, socketName), "write").catch((error: unknown) => {
      server.close();
      throw error;
    });
    return server;
  } finally {
    closeSync(descriptor);
  }
}

/** Closes a server of `listenIn`, and removes its socket before another server can take the name. */
export function closeIn(dir: RunDir, socketName: string, server: Server): void {
  server.close();
  // If this fails, the next server removes it.
  tryOr(() => unlinkSync(join(dir.path, socketName)), ignore("absent"));
}

const stopTimeoutFile = "stop-timeout.json";

/** Keeps the stop timeout of a VM in its run directory, for stops that cannot ask the replicated state. */
export async function noteStopTimeout(dir: RunDir, stopTimeoutMs: number | undefined): Promise<void> {
  if ((await notedStopTimeout(dir)) !== stopTimeoutMs) await writeJson(dir, stopTimeoutFile, { stopTimeoutMs });
}

export async function notedStopTimeout(dir: RunDir): Promise<number | undefined> {
  const stopTimeoutMs = (await readJson(dir, stopTimeoutFile))?.["stopTimeoutMs"];
  return typeof stopTimeoutMs === "number" ? stopTimeoutMs : undefined;
}

export async function readText(dir: RunDir, file: string): Promise<string> {
  return readFile(join(dir.path, file), "utf8").catch(fallBack("", "absent"));
}
