/** Starts, adopts and removes VMs that are processes of this machine. All drivers share this code. */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";

import { assert } from "../base/assert.ts";
import { ignore, logUnexpected, reportedElsewhere } from "../base/os/expected-errors.ts";
import { UserError } from "../base/errors.ts";
import type { DriverName, VmSpec } from "../core/state-machine/model/records.ts";
import { sinceBootMs } from "./boot-clock.ts";
import {
  arrivingVolume,
  makeArrivingVolume,
  removeArrivingVolume,
  requireVolume,
  requireWholeCopy,
} from "./disks/volumes/volume-file.ts";
import type { Adoption, Launch, Probe, RunDir, VmDriver, VmHandle, VmIdentity } from "./driver.ts";
import { establishExit } from "./establish-exit.ts";
import { prepareFreezer } from "./supervision/freezer.ts";
import { keeperTools, startGuarded, type StartedVm, vmEnvironment } from "./supervision/guard.ts";
import { type Mechanism, type VmCommand, wrapped } from "./mechanism.ts";
import { isOfFormerBoot, presentBoot } from "./present-boot.ts";
import {
  clearRunDirectory,
  deleteRunDirectory,
  makeRunDirectory,
  processIdentity,
  readIdentity,
  recordAttempt,
  runDirectoryExists,
  startedGeneration,
  type StoredIdentity,
  uuidOf,
  volumeDirectory,
  writeJson,
} from "./run-directory.ts";
import { spawned, SupervisedVm } from "./supervised-vm.ts";
import { checkSpec } from "./vm-name.ts";
import { moveGuardIntoScope } from "./vm-scope.ts";
import { Watchdog } from "./supervision/watchdog.ts";
import { findVmProcess, isRunning, killLastThreads, processState, recognize, signalVm } from "./vm-process.ts";
import { kindOf, titleOf } from "../base/workload-name.ts";
import { makeVolumeDirectory, unlessStalled } from "./disks/volumes/volume-directory.ts";
import { notePrepared } from "./disks/copies/stamp-file.ts";
import { volumeOf } from "./disks/volumes/volume-choice.ts";
import type { VolumeStore } from "./disks/volumes/volume-store.ts";
import { withOrdinaryOomScore } from "../base/os/oom-score.ts";
import { grant } from "./confinement/confined-directory.ts";
import { permitDestruction } from "./disks/volumes/disk-gate.ts";

/**
 * Creates a driver that runs each VM as a process in its own session. `mechanism` contains the differences between
 * drivers.
 */
export function localDriver(mechanism: Mechanism): VmDriver {
  return new LocalDriver(mechanism);
}

class LocalDriver implements VmDriver {
  readonly #mechanism: Mechanism;
  /** The only handle of each VM: QMP serves one client at a time, so a second handle would get no answers. */
  readonly #vms = new Map<string, SupervisedVm>();
  readonly #starting = new Map<string, { readonly handle: Promise<VmHandle>; readonly watchdog: Watchdog }>();

  constructor(mechanism: Mechanism) {
    this.#mechanism = mechanism;
  }

  get name(): DriverName {
    return this.#mechanism.name;
  }

  async probe(): Promise<Probe> {
    try {
      keeperTools();
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      return { available: false, reason: error.message, accel: "none" };
    }
    return this.#mechanism.probe();
  }

  start(order: Launch): Promise<VmHandle> {
    const { spec, uuid, dir } = order;
    const going = this.#starting.get(uuid);
    if (going !== undefined) return going.handle;
    const watchdog = new Watchdog(dir);
    const handle = this.#start(order, watchdog)
      .catch((error: unknown) => {
        throw explain(error, spec.name);
      })
      .finally(() => this.#starting.delete(uuid));
    this.#starting.set(uuid, { handle, watchdog });
    return handle;
  }

  async renewStart(uuid: string, untilMs: number): Promise<void> {
    await this.#starting.get(uuid)?.watchdog.extend(untilMs);
  }

  async #start(order: Launch, watchdog: Watchdog): Promise<VmHandle> {
    const { spec, uuid, generation, dir, leaseUntilMs, incoming = "none", linkedSince } = order;
    checkSpec(spec, uuid);
    assert(spec.driver === this.name, "a VM is started by the driver that its specification names");
    assert(uuidOf(dir) === uuid, "a VM is started in its own run directory");
    const running = await this.#running(dir);
    if (running !== null) return running;

    const volume = this.#volumeOf(spec, dir);
    const hasFile = spec.diskMib > 0 && !volume.isInCeph;
    assert(!volume.isInCeph || incoming !== "memory-and-disk", "a live migration sends no shared volume");
    if (hasFile && incoming === "none") await requireVolume(dir, spec);
    if (hasFile && incoming === "memory") await requireWholeCopy(dir, spec);
    if (volume.isInCeph && incoming === "memory") await requireGrown(volume, spec);
    this.#assertEnded(uuid);
    await clearRunDirectory(dir);
    if (hasFile) await makeVolumeDirectory(dir, uuid);
    const prepared = await this.#mechanism.prepare(spec, uuid, dir, incoming, order.bootsCd);
    const command =
      linkedSince === undefined
        ? prepared
        : await this.#mechanism.awaitingLink?.(prepared, dir, linkedSince, incoming !== "none");
    assert(command !== undefined, "a VM with a replica has a driver that can link it");
    if (incoming === "memory-and-disk") await makeArrivingVolume(dir, spec.diskMib);
    if (hasFile && incoming === "none") await volume.fit(spec);
    if (hasFile && incoming === "memory-and-disk")
      await grant(dir, join(volumeDirectory(dir), arrivingVolume), "write");
    else if (spec.diskMib > 0) await volume.grantAccess();
    if (hasFile && incoming === "none") await notePrepared(dir).catch(ignore("disk-full", "absent"));
    const boot = presentBoot();
    const stored = { driver: this.name, name: spec.name, uuid, generation, pid: null, startTime: null, boot };
    await writeJson(dir, "identity.json", stored satisfies StoredIdentity);
    if (kindOf(spec.name) === "task") await recordAttempt(dir, generation);
    if (leaseUntilMs !== undefined) await watchdog.writeLease(leaseUntilMs);
    try {
      this.#assertEnded(uuid);
      const started = await run(wrapped(command, withOrdinaryOomScore), spec.name, dir, leaseUntilMs !== undefined);
      const launchedMs = sinceBootMs();
      const identity = await record({ ...stored, launchedMs }, started, dir);
      // Without a freezer, the guest is killed at the end of its lease.
      if (order.withFreezer && leaseUntilMs !== undefined) await prepareFreezer(identity, dir).catch(logUnexpected);
      const vm = this.#supervise(identity, dir, started.child, launchedMs, watchdog);
      // The guard enforces the lease until the watchdog runs. If this fails, the next renewal tries again.
      if (leaseUntilMs !== undefined) await vm.renew(leaseUntilMs).catch(logUnexpected);
      return vm;
    } catch (error) {
      await watchdog.end();
      await this.#mechanism.release?.(dir).catch(ignore("POOL_UNAVAILABLE"));
      if (incoming === "memory-and-disk") await removeArrivingVolume(dir).catch(ignore("POOL_UNAVAILABLE"));
      throw error;
    }
  }

  #assertEnded(uuid: string): void {
    const known = this.#vms.get(uuid);
    assert(
      known === undefined || known.closed || !isRunning(known.identity),
      "a VM starts only after its process has ended",
    );
  }

  async makeVolume(spec: VmSpec, dir: RunDir): Promise<void> {
    const volume = this.#volumeOf(spec, dir);
    await makeRunDirectory(dir);
    await this.#mechanism.copyImageDisk?.(spec, dir);
    await volume.fit(spec);
  }

  #volumeOf({ name }: VmSpec, dir: RunDir): VolumeStore {
    const volume = volumeOf(dir);
    if (!volume.isInCeph || this.#mechanism.opensCephVolumes === true) return volume;
    throw new UserError("INVALID_ARGUMENT", `${titleOf(name)}: the driver ${this.name} cannot open a disk on Ceph`, {
      next: "Use the driver qemu, or a local pool.",
    });
  }

  async adopt(dir: RunDir): Promise<Adoption> {
    await this.#starting.get(uuidOf(dir))?.handle.catch(reportedElsewhere);
    const running = await this.#running(dir);
    if (running !== null) {
      await moveGuardIntoScope(running.identity, dir);
      return { kind: "running", handle: running };
    }
    if (!(await runDirectoryExists(dir))) return { kind: "absent" };
    const stored = await readIdentity(dir);
    const mismatch = stored === null ? null : this.#mismatch(stored, dir);
    if (mismatch !== null) return { kind: "foreign", reason: mismatch };
    const identity = stored === null || isOfFormerBoot(stored) ? null : processIdentity(stored);
    if (identity !== null) killLastThreads(identity);
    const exit = await establishExit(this.#mechanism, dir, null, null);
    // This is tried again at the next start or removal.
    await unlessStalled(dir, async () => this.#mechanism.release?.(dir)).catch(ignore("POOL_UNAVAILABLE"));
    const ended = { kind: "ended", exit, generation: await startedGeneration(dir) } as const;
    return stored === null || isOfFormerBoot(stored) ? { ...ended, endedWithMachine: true } : ended;
  }

  async remove(dir: RunDir): Promise<void> {
    const uuid = uuidOf(dir);
    await this.#starting.get(uuid)?.handle.catch(reportedElsewhere);
    const alive = (await this.#running(dir))?.identity ?? findVmProcess(uuid, dir.path);
    if (alive !== null) {
      throw new UserError("WRONG_STATE", `${titleOf(alive.name)} still runs as process ${alive.pid}`, {
        next: "Stop it before you remove it.",
      });
    }
    this.#vms.get(uuid)?.close();
    this.#vms.delete(uuid);
    await this.#mechanism.release?.(dir);
    await deleteRunDirectory(await permitDestruction(dir, { kind: "delete" }));
  }

  /**
   * Returns the VM of this directory if its process is alive, even if another daemon started it or its identity file is
   * missing.
   */
  async #running(dir: RunDir): Promise<SupervisedVm | null> {
    const uuid = uuidOf(dir);
    const known = this.#vms.get(uuid);
    if (known !== undefined && !known.closed && isRunning(known.identity)) return known;

    const stored = await readIdentity(dir);
    const identity = stored === null ? null : processIdentity(stored);
    if (stored?.driver === this.name && identity?.uuid === uuid && recognize(identity, dir) === "same") {
      return this.#supervise(identity, dir, null, stored.launchedMs);
    }
    if (stored !== null && stored.driver !== this.name) return null;
    // The daemon died before it wrote the identity file, or the file is damaged. The command line of the process
    // contains the uuid as well.
    const found = findVmProcess(uuid, dir.path);
    if (found === null) return null;
    const recovered = { ...found, uuid, generation: stored?.uuid === uuid ? stored.generation : 0 };
    const rewritten: StoredIdentity = { driver: this.name, ...recovered, boot: presentBoot() };
    await writeJson(dir, "identity.json", rewritten);
    return this.#supervise(recovered, dir, null);
  }

  #supervise(
    identity: VmIdentity,
    dir: RunDir,
    child: ChildProcess | null,
    launchedMs?: number,
    watchdog = new Watchdog(dir),
  ): SupervisedVm {
    this.#vms.get(identity.uuid)?.close();
    const vm = new SupervisedVm(identity, dir, this.#mechanism, child, watchdog, launchedMs);
    this.#vms.set(identity.uuid, vm);
    return vm;
  }

  /** Returns why the identity on disk cannot belong to this VM, or null. */
  #mismatch(stored: StoredIdentity, dir: RunDir): string | null {
    const uuid = uuidOf(dir);
    if (stored.uuid !== uuid) return `identity.json belongs to VM ${stored.uuid}, the directory to VM ${uuid}`;
    if (stored.driver !== this.name) return `identity.json was written by the driver ${stored.driver}`;
    const identity = processIdentity(stored);
    // After a restart of the machine, another process may have both the pid and the start time.
    if (identity === null || isOfFormerBoot(stored) || recognize(identity, dir) !== "other") return null;
    return `process ${identity.pid} is alive and does not carry the uuid ${identity.uuid} on its command line`;
  }
}

/** Throws if the source of a live migration has yet to enlarge the Ceph volume: the target would miss the new size. */
async function requireGrown(volume: VolumeStore, { diskMib }: VmSpec): Promise<void> {
  if ((await volume.size()) < diskMib * 1024 * 1024)
    throw new UserError("DRIVER_FAILED", "the guest does not have its changed disks yet; `vm status` says why");
}

/** Starts the process of the VM: under a guard if it has a lease, otherwise as a child of the daemon. */
async function run(command: VmCommand, name: string, dir: RunDir, hasLease: boolean): Promise<StartedVm> {
  if (hasLease) return startGuarded(command, name, dir);
  const scoped = wrapped(command, (words) => [...(command.scope ?? []), ...words]);
  const child = launch(scoped, dir);
  await spawned(child).catch((error: NodeJS.ErrnoException) => {
    const why = `${scoped.file} cannot be run: ${error.code ?? error.message}`;
    throw new UserError("DRIVER_UNAVAILABLE", `${titleOf(name)}: ${why}`);
  });
  const { pid } = child;
  const startTime = pid === undefined ? undefined : processState(pid)?.startTime;
  assert(pid !== undefined && startTime !== undefined, "a child that nobody has reaped is in /proc");
  return { pid, startTime, child };
}

/**
 * Converts an error of the file system (full, read-only, no permission) into one for users. It is not a bug, so it
 * needs no stack trace.
 */
function explain(error: unknown, name: string): unknown {
  const { syscall, message } = error as NodeJS.ErrnoException;
  return error instanceof UserError || syscall === undefined
    ? error
    : new UserError("DRIVER_FAILED", `${titleOf(name)} cannot be started: ${message}`);
}

/**
 * Spawns the VM in a session of its own (setsid), with no file descriptor of the daemon, so that it outlives the
 * daemon. It has a separate environment, so that /proc/PID/environ shows no secrets of the daemon.
 */
function launch(command: VmCommand, dir: RunDir): ChildProcess {
  const log = openSync(join(dir.path, command.stdout ?? "driver.log"), "a", 0o600);
  const stdin = command.stdin === undefined ? "ignore" : openSync(command.stdin, "r");
  try {
    const child = spawn(command.file, command.argv, {
      cwd: dir.path,
      detached: true,
      shell: false,
      stdio: [stdin, log, log],
      env: { ...vmEnvironment, ...command.environment },
      gid: command.group,
    });
    child.unref();
    return child;
  } finally {
    closeSync(log);
    if (stdin !== "ignore") closeSync(stdin);
  }
}

/**
 * Writes the identity of the new process to disk. If this fails, the process is killed, because no later daemon could
 * find it.
 */
async function record(stored: StoredIdentity, { pid, startTime }: StartedVm, dir: RunDir): Promise<VmIdentity> {
  const { name, uuid, generation } = stored;
  const identity = { name, uuid, generation, pid, startTime };
  try {
    await writeJson(dir, "identity.json", { ...stored, pid, startTime } satisfies StoredIdentity);
  } catch (error) {
    signalVm(identity, "SIGKILL");
    throw new UserError(
      "DRIVER_FAILED",
      `${titleOf(name)}: its identity cannot be written: ${(error as Error).message}`,
    );
  }
  return identity;
}
