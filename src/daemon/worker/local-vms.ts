/**
 * The VM processes on this machine: at most one handle for each VM, from its launch or adoption until it is released.
 *
 *     requests of the worker ──► perform ──► driver ──► handle ──► end of the process ──► event for the worker
 *     calls of users ──► beginJob ──► grant of the worker ──► the methods of the handle that this job may use
 *
 * Two rules hold here. Only this class changes a guest, and only after the trace has the request; other code gets a
 * `WatchedVm`, whose type lacks those methods. And the worker learns of the end of a process only after its start, so a
 * new handle is watched only when the worker knows it (`watchNew`).
 *
 * All that must survive the daemon is in the run directory of the VM. After a crash, the next daemon adopts each
 * process from there. Until then a VM has no handle although it may run, so a missing handle never proves that it has
 * ended.
 */

import { addAbortSignal } from "node:stream";

import { assert } from "../../base/assert.ts";
import { atNode, UserError } from "../../base/errors.ts";
import { briefMs, hangMs, within } from "../../base/time-limits.ts";
import { fullAnswers, isFiltered, opensPort } from "../../core/state-machine/model/networks/firewall.ts";
import { getVmByUuid, listCopies } from "../../core/state-machine/state/query.ts";
import type { DriverName, VmExit, VmRecord, VmSpec } from "../../core/state-machine/model/records.ts";
import type { CephVolumeRecord } from "../../core/state-machine/model/disks/ceph-volume-record.ts";
import { isOnUserNetwork, nicsOf, portNic } from "../../core/state-machine/model/networks/nic.ts";
import { wantsReplica } from "../../core/state-machine/model/disks/volume-record.ts";
import type { Executor } from "../../core/loops/executor.ts";
import type { Grant, JobRequest } from "../../core/loops/job-grants.ts";
import { fallBack, ignore } from "../../base/os/expected-errors.ts";
import type { TracedJobRequest } from "../../trace/lines/traced-request.ts";
import { endOfConsole } from "../../drivers/guests/console-log.ts";
import { endReason } from "../../drivers/end-reason.ts";
import { markReported, readUnreported } from "../../drivers/supervision/last-sighting.ts";
import { CopyServer } from "../../drivers/qemu/links/copy-server.ts";
import { takeEqualMarker } from "../../drivers/disks/copies/equal-marker.ts";
import { readScrubProgress } from "../../drivers/disks/copies/scrub-progress.ts";
import { isUp, readIsolation, readUnconfined, uuidOf, wantedIsolation } from "../../drivers/run-directory.ts";
import { startedMs } from "../../drivers/vm-process.ts";
import { confirmHome, poolOf, unlessStalled } from "../../drivers/disks/volumes/volume-directory.ts";
import { listSnapshots } from "../../drivers/disks/snapshots/volume-snapshots.ts";
import { findData, hadVolume } from "../../drivers/disks/volumes/volume-file.ts";
import type { JobKind } from "../../core/worker/vms/job-table.ts";
import type { VmDriver, VmFreezer, VmHandle } from "../../drivers/driver.ts";
import { probeOf, type ProbeOnce, publishedReach, type Reach } from "../../drivers/guests/health-probe.ts";
import { type VolumeHome, volumeOf } from "../../drivers/disks/volumes/volume-choice.ts";
import type {
  FoundVm,
  FreezerRequest,
  Request,
  Result,
  ResultOf,
  CephImageRequest,
} from "../../core/worker/vms/event.ts";
import type { VmHere } from "../peers.ts";
import { BridgeChecks } from "./networks/bridge-checks.ts";
import { firewallHere } from "./networks/firewall-status.ts";
import { lacking } from "../../drivers/qemu/network/port-forwards.ts";
import { AccessWatch } from "./networks/access-watch.ts";
import { FirewallReadback } from "./networks/firewall-readback.ts";
import { FirewallWatch } from "./networks/firewall-watch.ts";
import { TapWatch } from "./networks/tap-watch.ts";
import { type DiskCheckOptions, DiskChecks } from "./disks/disk-checks.ts";
import type { ExecutorOptions } from "./executor-options.ts";
import { usesVolume } from "../../core/worker/vms/replica.ts";
import { foreignStampOf, hasAnyData } from "../../drivers/disks/volumes/disk-gate.ts";

/** Maximum number of characters of a task's output in its result. */
const outputLimit = 4_000;
/** The status of a VM does not wait longer for its pool. */
const dataLookMs = 1_000;

const jobsWithFiles: ReadonlySet<JobKind> = new Set([
  "restore",
  "resync",
  "read",
  "send",
  "backup",
  "snapshot",
  "fetch",
]);

/** Jobs that may run on a read-only pool, so that its data can be rescued. */
const readingJobs: ReadonlySet<JobKind> = new Set(["read", "send", "backup"]);

/** These jobs and requests replace, move or delete a volume, or prepare it for a new process. */
const replacingWork: ReadonlySet<JobKind | Request["kind"]> = new Set([
  "restore",
  "relocate",
  "resync",
  "check-volume",
  "make-volume",
  "delete-copy",
  "remove-directory",
]);

type LocalRequest = Exclude<
  Request,
  | { kind: "catch-up" | "submit" | "bring-image" | "fetch-memory" | "send-memory" | "mirror-volume" | "copy-volume" }
  | { kind: "link-copy" | "join-copy" | "fill-copy" | "watch-link" | "unlink-copy" | "keep-image" | "bring-cd" }
  | { kind: "await-pool" | "advance-stamp" | "fill-successor" | "complete-successor" | "swap-link" | "keep-link" }
  | CephImageRequest
>;

type LocalVmsOptions = DiskCheckOptions &
  Pick<ExecutorOptions, "drivers" | "networks" | "cephVolumes" | "requests" | "mayRun">;

/** What a job may do with the process beyond `WatchedVm`. */
interface Powers {
  readonly backup: "openView";
  readonly snapshot: "openView";
  readonly console: "exec" | "type" | "openScreen" | "connectUserPort";
}

/** These change a guest, so only this class calls them, after the trace has the request. */
type Changes = "pause" | "resume" | "stop" | "fitDisks" | "renew" | "forwards";

/** What may be used of a process without a grant. Only requests of the worker use `memory`, `link` and `admission`. */
export type WatchedVm = Omit<VmHandle, Powers[keyof Powers] | Changes | "close" | "freezer" | "observe"> & {
  readonly freezer?: Pick<VmFreezer, "permit" | "isFrozen"> | undefined;
};
export type GuestConsole = Pick<VmHandle, Powers["console"]>;

export interface VmGrant<Kind> extends Grant {
  /** The process at the time of the grant. */
  readonly handle: (WatchedVm & Pick<VmHandle, Kind extends keyof Powers ? Powers[Kind] : never>) | undefined;
}

/** The user who requested a job, and a signal that aborts when the client disconnects. */
export type JobClient = Pick<JobRequest, "user" | "signal">;
const noClient: JobClient = { user: "" };

export type VmWorker = Pick<Executor, "handle" | "grants" | "jobsOf" | "traceJobRequest" | "traceObservation">;

export class LocalVms {
  readonly disks: DiskChecks;
  readonly taps: TapWatch;
  readonly firewalls: FirewallWatch;
  readonly firewallReadback: FirewallReadback;
  readonly access: AccessWatch;
  readonly #options: LocalVmsOptions;
  readonly #worker: () => VmWorker;
  readonly #bridges: BridgeChecks;
  readonly #handles = new Map<string, VmHandle>();
  /** The launches in progress, by uuid, with their latest deadline. */
  readonly #launches = new Map<string, { readonly driver: VmDriver; untilMs: number | undefined }>();
  /** Processes that the worker does not know yet. */
  #new: VmHandle[] = [];
  /** The ended processes whose last sighting the worker is about to get. */
  #sighted: { readonly uuid: string; readonly pid: number }[] = [];
  /** The processes that were frozen when they were adopted. */
  readonly #reportedFrozen = new WeakSet<VmHandle>();
  #isStopped = false;
  readonly #probes = new WeakMap<VmHandle, { readonly text: string; readonly probeOnce: ProbeOnce }>();

  constructor(options: LocalVmsOptions, worker: () => VmWorker, onSnapshot = (_uuid: string): void => {}) {
    this.disks = new DiskChecks(options, {
      isRunning: (uuid) => this.#handles.has(uuid),
      onSnapshot,
      onDifference: (uuid) => void this.#forgetDirtyBitmaps(uuid),
    });
    this.#options = options;
    this.#worker = worker;
    this.#bridges = new BridgeChecks(options.log);
    this.taps = new TapWatch(options, this.#handles);
    this.firewalls = new FirewallWatch(options, this.#handles);
    this.firewallReadback = new FirewallReadback(
      { ...options, trace: (uuid, observation) => worker().traceObservation(uuid, observation) },
      this.#handles,
    );
    this.access = new AccessWatch(
      { ...options, readBack: (vm, handle) => this.#readAccess(vm, handle) },
      this.#handles,
    );
  }

  /** Detaches from the VMs. They continue to run. */
  stop(): void {
    this.#isStopped = true;
    this.firewalls.stop();
    this.firewallReadback.stop();
    this.access.stop();
    for (const handle of this.#handles.values()) handle.close();
  }

  /** Returns the uuids of the VMs that have a directory here. */
  async directories(): Promise<readonly string[]> {
    const { runs } = this.#options;
    return (await runs.list()).map((dir) => uuidOf(dir));
  }

  /** A VM without a handle may still run while its adoption is pending. */
  handleOf(uuid: string): WatchedVm | undefined {
    return this.#handles.get(uuid);
  }

  handles(): ReadonlyMap<string, WatchedVm> {
    return this.#handles;
  }

  /** Returns the uuids of the VMs that have a process here, or are about to get one. */
  launched(): readonly string[] {
    return [...this.#handles.keys(), ...this.#launches.keys()];
  }

  /** Waits until the worker admits a job (`core/worker/vms/job-table.ts`). The caller must end it. */
  async beginJob<Kind extends JobRequest["kind"]>(uuid: string, kind: Kind, client = noClient): Promise<VmGrant<Kind>> {
    const dir = jobsWithFiles.has(kind) ? this.#options.runs.of(uuid) : null;
    // If the pool has just begun to hang, all jobs wait for one check, instead of taking a thread each.
    if (dir !== null && poolOf(dir) !== null) await confirmHome(dir, readingJobs.has(kind) ? "read" : "write");
    return new Promise((resolve, reject) =>
      this.#worker().grants.ask(
        { uuid, kind, user: client.user, signal: client.signal },
        (grant) => resolve({ ...grant, handle: this.#handles.get(uuid) }),
        (error) => reject(atNode(this.#options.self, error)),
      ),
    );
  }

  /** Runs `work` as a job. */
  async asJob<Kind extends JobRequest["kind"], T>(
    uuid: string,
    kind: Kind,
    work: (grant: VmGrant<Kind>) => Promise<T>,
    client = noClient,
  ): Promise<T> {
    const grant = await this.beginJob(uuid, kind, client);
    try {
      assert(!replacingWork.has(kind) || !this.#isLaunched(uuid), "no job replaces the volume of a running VM");
      return await work(grant);
    } catch (error) {
      throw grant.cancelled.aborted ? grant.cancelled.reason : error;
    } finally {
      grant.end();
    }
  }

  /** Ends the guest of a grant because its machine shuts down. */
  shutDown(grant: VmGrant<"shutdown">, how: Parameters<VmHandle["stop"]>[0]): Promise<VmExit> {
    return this.#handleToChange(grant, "shut-down").stop(how);
  }

  /** Gives the guest of a grant these disks. Returns undefined if its driver cannot do that while it runs. */
  fitDisks(grant: VmGrant<"resize">, spec: VmSpec): ReturnType<NonNullable<VmHandle["fitDisks"]>> | undefined {
    return this.#handleToChange(grant, "fit-disks").fitDisks?.(spec);
  }

  #handleToChange({ handle }: VmGrant<unknown>, request: TracedJobRequest): VmHandle {
    assert(handle !== undefined, "a job changes only a guest that it has found");
    this.#worker().traceJobRequest(handle.identity.uuid, request);
    return handle as VmHandle;
  }

  /** Returns whether a job of one of these kinds runs. */
  hasJob(uuid: string, ...kinds: readonly JobKind[]): boolean {
    const jobs = this.#worker().jobsOf(uuid);
    return jobs.some(({ kind }) => kinds.includes(kind));
  }

  /** Returns the console of a VM, or undefined if it does not run here. Waits until a restarted daemon knows that. */
  consoleOf(uuid: string): Promise<GuestConsole | undefined> {
    return this.asJob(uuid, "console", async ({ handle }) => handle);
  }

  /** Returns information from the run directory of a VM; nothing if the VM has no record. */
  async filesOf(uuid: string): Promise<Partial<VmHere>> {
    const { state, runs } = this.#options;
    const vm = getVmByUuid(state(), uuid);
    const dir = runs.of(uuid);
    if (vm === undefined) return {};
    // Report an unreachable volume as absent, so that nobody relies on it and deletes the last other copy.
    const [hasData, stampedFor, ownFile, firewall] = await Promise.all([
      within(dataLookMs, findData(dir, vm.spec), false).catch(fallBack(false, "POOL_UNAVAILABLE")),
      within(
        dataLookMs,
        unlessStalled(dir, () => foreignStampOf(dir)),
        undefined,
      ).catch(ignore("POOL_UNAVAILABLE")),
      this.#checkOwnFile(vm),
      this.#firewallOf(vm),
    ]);
    const isRunning = this.#handles.has(uuid);
    const isolated = isRunning ? (readIsolation(dir) ?? this.#bridges.obstacleOf(vm.spec)) : null;
    const bridgeWarnings = isRunning
      ? [...this.taps.warningsOf(uuid), ...(await this.#bridges.warningsOf(vm.spec))]
      : [];
    const cutOff = await this.cutOffOf(uuid);
    const accessProblem = this.access.problemOf(uuid);
    const qemuWarnings = this.#handles.get(uuid)?.refusals ?? [];
    const unconfined = isRunning && vm.spec.driver !== "process" ? readUnconfined(dir) : null;
    return {
      hasData,
      ...(stampedFor === undefined ? {} : { stampedFor }),
      ...ownFile,
      ...firewall,
      isUp: isRunning && isUp(dir),
      ...(isolated === null ? {} : { isolated }),
      ...(cutOff === undefined ? {} : { cutOff }),
      ...(accessProblem === undefined ? {} : { accessProblem }),
      ...(bridgeWarnings.length === 0 ? {} : { bridgeWarnings }),
      ...(qemuWarnings.length === 0 ? {} : { qemuWarnings }),
      ...(unconfined === null ? {} : { unconfined }),
      ...(wantsReplica(vm.spec) && { scrub: readScrubProgress(dir) }),
    };
  }

  /** Returns why a running guest reaches no other machine, unless the operator has asked for that. */
  async cutOffOf(uuid: string): Promise<string | undefined> {
    const spec = getVmByUuid(this.#options.state(), uuid)?.spec;
    if (spec === undefined || !this.#handles.has(uuid)) return undefined;
    const isolated = readIsolation(this.#options.runs.of(uuid));
    if (isolated !== null && isolated !== wantedIsolation) return isolated;
    return this.taps.problemOf(uuid) ?? this.#bridges.cutOffOf(spec);
  }

  /** Returns why the firewall rules of a running guest could not be set. */
  firewallProblemOf(uuid: string): string | undefined {
    if (!this.#handles.has(uuid)) return undefined;
    return this.firewalls.problemOf(uuid) ?? this.#options.networks.firewallProblemOf(uuid);
  }

  async #firewallOf({ uuid, spec }: VmRecord): Promise<Pick<VmHere, "firewall" | "firewallProblem">> {
    const { networks, runs } = this.#options;
    const handle = this.#handles.get(uuid);
    if (handle?.forwards === undefined) return {};
    if (!isFiltered(spec.allow) && !this.firewalls.mayBeClosed(uuid) && !networks.hasRulesFor(uuid)) return {};
    const problem = this.firewallProblemOf(uuid);
    const firewall = await firewallHere(spec, { handle, dir: runs.of(uuid), networks, problem });
    return { firewall, ...(problem !== undefined && { firewallProblem: problem }) };
  }

  /** Returns why the rules or the published ports of a running guest are not those of its VM. */
  async #readAccess({ uuid, spec, unconfirmed }: VmRecord, handle: VmHandle): Promise<string | undefined> {
    const { networks, runs } = this.#options;
    const problem = [this.firewallProblemOf(uuid)].find((text) => text !== fullAnswers);
    if (unconfirmed?.settings.includes("allow") === true) {
      const found = await firewallHere(spec, { handle, dir: runs.of(uuid), networks, problem });
      const wrong = found.networks.find((network) => network.problem !== undefined);
      if (wrong !== undefined) return wrong.problem;
    }
    if (portNic(spec) !== undefined) return networks.portProblemOf(spec);
    if (!nicsOf(spec).some(isOnUserNetwork)) return undefined;
    const wanted = (spec.publish ?? []).filter((port) => opensPort(spec.allow, port));
    const open = (await handle.forwards?.list()) ?? [];
    const isSame = lacking(open, wanted).length + lacking(wanted, open).length === 0;
    return isSame ? undefined : (problem ?? "its worker has not changed the published ports yet");
  }

  /** Other workers rely on this before they give up a copy. */
  async #checkOwnFile(vm: VmRecord): Promise<Pick<VmHere, "ownFile" | "ownStamp" | "isChecking">> {
    const { state, self, runs } = this.#options;
    if (vm.owner !== self || vm.disk !== "made" || listCopies(state(), vm.uuid).length === 0) return {};
    if (this.hasJob(vm.uuid, "adopt", "restore")) return { isChecking: true };
    const check = unlessStalled(runs.of(vm.uuid), () => this.disks.ownFileOf(vm), "stamps").catch(
      fallBack(null, "UserError"),
    );
    const found = await within(dataLookMs, check, null);
    if (found === null) return { isChecking: true };
    return { ownFile: found.ownFile, ...(found.stamp && { ownStamp: found.stamp }) };
  }

  /** Returns whether a copy here may be deleted as far as the file of its VM is concerned. */
  async #confirmVolume(uuid: string): Promise<boolean> {
    const dir = this.#options.runs.of(uuid);
    const ownFile = (await hasAnyData(dir)) ? (await dir.records?.().askOwner())?.ownFile : "sound";
    if (ownFile === undefined) throw new UserError("UNREACHABLE", "the worker of the VM has not checked its disk yet");
    return ownFile === "sound";
  }

  /** Detaches from a process that does not belong to this worker. */
  release(uuid: string): void {
    this.#handles.get(uuid)?.close();
    this.#handles.delete(uuid);
  }

  async perform(request: LocalRequest): Promise<Result> {
    const { runs } = this.#options;
    if (replacingWork.has(request.kind) && "uuid" in request)
      assert(!this.#isLaunched(request.uuid), "no request replaces the volume of a running VM");
    if (request.kind === "make-volume" && request.volume !== undefined)
      return void (await this.#driver(request.spec.driver).makeVolume(request.spec, this.#directoryFor(request)));
    if (request.kind === "check-volume" && request.volume !== undefined)
      return void (await volumeOf(this.#directoryFor(request)).fit(request.spec));
    // Register a launch before any `await`, because a lease renewal may follow immediately.
    if (request.kind === "launch") return this.#launch(request);
    // Check the process before any `await`, because the next request may kill it.
    if (request.kind === "sight") return this.#handles.get(request.uuid)?.sight() ?? null;
    // The other requests that use the volume belong to a job that keeps the replication link from changing. A guest in
    // Ceph has no link, and is first resumed within such a job.
    if (request.kind === "resume") {
      if (this.#handles.get(request.uuid)?.admission === undefined) await this.endCopyServer(request.uuid);
    } else if (usesVolume(request)) await new CopyServer(runs.of(request.uuid)).end();
    switch (request.kind) {
      case "list-directories":
        return this.directories();
      case "adopt": {
        const found = await this.#adopt(request.uuid);
        this.disks.adopt(request.uuid).catch(ignore("POOL_UNAVAILABLE")); // its pool is unavailable; each use checks the file
        return found;
      }
      case "renew":
        return void (await this.#renew(request));
      case "permit-freeze":
      case "forbid-freeze":
      case "freeze":
      case "thaw":
        return void (await askFreezer(request, this.#running(request.uuid)));
      case "check-volume":
        return this.disks.prepare(request.uuid, request.spec, request.hasRun);
      case "make-volume":
        await this.#driver(request.spec.driver).makeVolume(request.spec, runs.of(request.uuid));
        return this.disks.advanceStamp(request.uuid, "start");
      case "take-equal-mark":
        return takeEqualMarker(runs.of(request.uuid), request.since);
      case "find-volume":
        return hadVolume(runs.of(request.uuid));
      case "confirm-volume":
        return this.#confirmVolume(request.uuid);
      case "delete-copy":
        // The driver that ran the VM here is unknown, so all of them are asked. Each refuses while its process runs.
        for (const driver of this.#options.drivers.values()) await driver.remove(runs.of(request.uuid));
        return undefined;
      case "check-data":
        return (
          (await findData(runs.of(request.uuid), request.spec)) ||
          (await listSnapshots(runs.of(request.uuid))).length > 0
        );
      case "remove-directory":
        return void (await this.#driver(request.spec.driver).remove(runs.of(request.uuid)));
      case "read-end-reason":
        return endReason(runs.of(request.uuid), request.exit);
      case "read-output":
        return endOfConsole(runs.of(request.uuid), outputLimit);
      default:
        return this.#ask(request, this.#running(request.uuid));
    }
  }

  /** Ends the link over which the owner of a VM, or a former one, writes its replica here. */
  endCopyServer(uuid: string): Promise<void> {
    const { runs } = this.#options;
    return this.asJob(uuid, "link", () => new CopyServer(runs.of(uuid)).end());
  }

  /** Sends a request to the process of a VM. */
  async #ask(
    request: Extract<
      LocalRequest,
      {
        kind: ("await-guest" | "ask-guest" | "pause" | "resume" | "stop" | "probe" | "find-addresses") | "fit-disks";
      }
    >,
    handle: VmHandle,
  ): Promise<Result> {
    switch (request.kind) {
      case "await-guest":
        return void (await handle.ready(request.deadlineMs));
      case "ask-guest":
        if (request.whether === "paused") return mayBePaused(handle);
        if (request.whether === "memory-awaited") return (await handle.memory?.isAwaited()) === true;
        return (await handle.memory?.sent()) != null;
      case "pause":
        return void (await handle.pause(briefMs)); // the worker tries again
      case "resume":
        return void (await handle.resume(hangMs)); // after a failure, the worker ends the VM
      case "stop":
        return void (await handle.stop(request));
      case "probe":
        return this.#probe(request, handle);
      case "fit-disks":
        // A guest that gets its first disk at its next start has no file yet.
        if (request.spec.diskMib > 0 && getVmByUuid(this.#options.state(), request.uuid)?.disk !== "absent")
          await this.disks.requireIntact(request.uuid);
        return (await handle.fitDisks?.(request.spec)) ?? null;
      case "find-addresses":
        return (await handle.addresses?.(request.spec)) ?? null;
    }
  }

  async #forgetDirtyBitmaps(uuid: string): Promise<void> {
    try {
      await this.#handles.get(uuid)?.bitmapTracker?.forget();
    } catch (error) {
      this.#options.log.warn("the next backup of a damaged disk may not compare all", { uuid, error: String(error) });
    }
  }

  #isLaunched(uuid: string): boolean {
    return this.#handles.has(uuid) || this.#launches.has(uuid);
  }

  #running(uuid: string): VmHandle {
    const handle = this.#handles.get(uuid);
    if (handle === undefined) throw new UserError("WRONG_STATE", "the VM does not run here any more");
    return handle;
  }

  #driver(name: DriverName): VmDriver {
    const driver = this.#options.drivers.get(name);
    if (driver === undefined) throw new UserError("DRIVER_UNAVAILABLE", `this node has no driver ${name}`);
    return driver;
  }

  /** Ties the directory to the Ceph volume of the request, even if the state later names another one, or none. */
  #directoryFor({ uuid, volume }: { readonly uuid: string; readonly volume?: CephVolumeRecord }): VolumeHome {
    const { runs, cephVolumes } = this.#options;
    return volume === undefined ? runs.of(uuid) : { ...runs.of(uuid), cephVolume: () => cephVolumes.store(volume) };
  }

  async #launch(request: Extract<Request, { kind: "launch" }>): Promise<ResultOf<"launch">> {
    const { uuid, spec, leaseUntilMs } = request;
    assert(!this.#isLaunched(uuid), "a VM is launched only while it has no process here");
    const { networks } = this.#options;
    const dir = this.#directoryFor(request);
    const isInNetwork = portNic(spec) !== undefined;
    const launch = { driver: this.#driver(spec.driver), untilMs: leaseUntilMs };
    this.#launches.set(uuid, launch);
    try {
      if (usesVolume(request)) await new CopyServer(dir).end();
      if (isInNetwork) await networks.prepare(spec, uuid);
      const handle = await launch.driver.start({ ...request, dir, leaseUntilMs: launch.untilMs });
      if (isInNetwork) networks.connect(spec, uuid);
      return { launchedMs: this.#add(handle), hasFreezer: handle.freezer !== undefined };
    } finally {
      this.#launches.delete(uuid);
    }
  }

  /** Extends the deadline of a process, or of the launch that will make it. */
  #renew({ uuid, untilMs }: Extract<Request, { kind: "renew" }>): Promise<void> {
    const launch = this.#launches.get(uuid);
    if (launch === undefined) return this.#running(uuid).renew(untilMs);
    launch.untilMs = Math.max(launch.untilMs ?? 0, untilMs);
    return launch.driver.renewStart(uuid, untilMs);
  }

  /** Adds a process. Returns when it was launched. */
  #add(handle: VmHandle): number {
    assert(!this.#handles.has(handle.identity.uuid), "a VM has at most one process on a worker");
    this.#handles.set(handle.identity.uuid, handle);
    this.#new.push(handle);
    this.firewalls.wake();
    this.access.wake();
    return handle.launchedMs ?? startedMs(handle.identity);
  }

  async #adopt(uuid: string): Promise<FoundVm> {
    assert(!this.#isLaunched(uuid), "a VM is adopted once, and before any launch");
    const { runs, drivers } = this.#options;
    const dir = runs.of(uuid);
    const reasons: string[] = [];
    for (const driver of drivers.values()) {
      const found = await driver.adopt(dir);
      if (found.kind === "foreign") reasons.push(found.reason);
      if (found.kind === "ended") {
        const last = await readUnreported(dir);
        if (last !== null) this.#sighted.push({ uuid, pid: last.pid });
        return { ...found, wasUp: isUp(dir), sighting: last?.sighting };
      }
      if (found.kind !== "running") continue;
      const { name, generation, pid } = found.handle.identity;
      const hasNoDeadline = await runs.hasNoDeadline(dir);
      const hasLink = found.handle.link?.exists === true;
      const awaitsAdmission = found.handle.admission?.isAdmitted === false;
      const sighting = (await found.handle.sight()) ?? undefined;
      const launchedMs = this.#add(found.handle);
      const { freezer } = found.handle;
      if (freezer?.isFrozen === true) this.#reportedFrozen.add(found.handle);
      const state = { hasNoDeadline, hasLink, awaitsAdmission, sighting };
      const freezerState = freezer && { permit: freezer.permit, isFrozen: freezer.isFrozen };
      return { kind: "running", name, generation, pid, launchedMs, ...state, freezer: freezerState };
    }
    return reasons.length === 0 ? { kind: "absent" } : { kind: "foreign", reasons: reasons.join("; ") };
  }

  /** Starts to report the ends of the added processes. Called when the worker knows these processes. */
  watchNew(): void {
    for (const handle of this.#new.splice(0)) this.#watch(handle);
    for (const { uuid, pid } of this.#sighted.splice(0)) this.#markReported(uuid, pid);
  }

  /** Skipped after `stop`: the worker has then written no trace line, so the next daemon must report the process. */
  #markReported(uuid: string, pid: number): void {
    if (!this.#isStopped) void markReported(this.#options.runs.of(uuid), pid);
  }

  #watch(handle: VmHandle): void {
    const { name, uuid, pid } = handle.identity;
    const { runs, log, state } = this.#options;
    const spec = getVmByUuid(state(), uuid)?.spec;
    // This begins the check, so that the first status has its result.
    if (spec !== undefined) this.#bridges.obstacleOf(spec);
    handle.observe?.((observation) => {
      if (this.#handles.get(uuid) === handle) this.#worker().traceObservation(uuid, observation);
    });
    if (handle.freezer !== undefined) {
      handle.freezer.onFrozen = () => this.#worker().handle({ kind: "frozen", uuid });
      if (handle.freezer.isFrozen && !this.#reportedFrozen.has(handle)) handle.freezer.onFrozen();
    }
    handle.ended.then(
      (exit) => {
        if (this.#handles.get(uuid) !== handle) return;
        this.#handles.delete(uuid);
        const lostGuard = handle.lostGuard === true;
        const wasUp = isUp(runs.of(uuid));
        const { aliveMs, killedMs } = handle;
        this.#worker().handle({ kind: "ended", uuid, exit, wasUp, lostGuard, aliveMs, killedMs });
        this.#markReported(uuid, pid);
      },
      (error: unknown) => log.warn("the state of a VM is unknown", { vm: name, error: String(error) }),
    );
  }

  #probe(request: Extract<Request, { kind: "probe" }>, handle: VmHandle): Promise<string | null> {
    const { uuid, spec, probe, wasHealthy, timeoutMs } = request;
    const text = JSON.stringify(probe);
    const known = this.#probes.get(handle);
    const { runs } = this.#options;
    const reach = this.#reachOf(spec, handle);
    const probeOnce =
      known?.text === text ? known.probeOnce : probeOf(spec, probe, handle, runs.of(uuid), wasHealthy, reach);
    this.#probes.set(handle, { text, probeOnce });
    return probeOnce(timeoutMs);
  }

  /** Returns how a health check gets to a port of the guest, also to one that its firewall rules close. */
  #reachOf(spec: VmSpec, handle: VmHandle): Reach {
    const { state, networks } = this.#options;
    const { uuid } = handle.identity;
    return async (port, signal) => {
      const allow = getVmByUuid(state(), uuid)?.spec.allow;
      if (portNic(spec) !== undefined) return networks.reach({ ...spec, ...(allow && { allow }) }, port, signal);
      if (handle.connectUserPort === undefined || this.firewalls.isForwarded(uuid, port))
        return publishedReach(spec)(port, signal);
      return addAbortSignal(signal, await handle.connectUserPort(port));
    };
  }
}

/** In doubt, returns true. The worker then resumes the guest, which is harmless if it is running. */
async function mayBePaused(handle: VmHandle): Promise<boolean> {
  const status = await handle.status(briefMs);
  return status === "paused" || (status === "unresponsive" && (await handle.mayBePaused?.()) === true);
}

function askFreezer(request: FreezerRequest, { freezer }: VmHandle): Promise<void> {
  assert(freezer !== undefined, "only a process with a freezer gets requests about it");
  switch (request.kind) {
    case "permit-freeze":
      return freezer.allow(request.permit);
    case "forbid-freeze":
      return freezer.forbid();
    case "freeze":
      return freezer.freeze();
    case "thaw":
      return freezer.thaw(request.untilMs);
  }
}
