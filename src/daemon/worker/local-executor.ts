/**
 * Connects the executor of `core` with this machine. The worker of `core` decides what happens to each VM, and sends
 * requests. This class gives each request to the part that carries it out, and the executor returns the result to the
 * worker as an event.
 *
 *     state ──► worker ──► executor ──► trace line ──► LocalExecutor ─┬─► LocalVms          processes, run directories
 *                 ▲                                                   ├─► CopyLinks         replicas of its own VMs
 *                 └───────────── result, or end of a process ◄────────┼─► MemoryTransfers   live migrations
 *                                                                     ├─► VolumeTransfers   cold migrations
 *                                                                     └─► VmImages, CephRequests, VolumeMover
 *
 * Calls from clients and other workers enter here, too: the steps of a resync, backups, snapshots and consoles. A call
 * that uses a VM first waits for a grant of its job (`core/worker/vms/job-table.ts`).
 *
 * This class decides nothing, and stores nothing. VMs outlive the daemon, so `start` finds them by their run
 * directories, and `stop` only detaches from them.
 */

import { randomUUID } from "node:crypto";
import type { WaitingDisks } from "../../core/state-machine/model/disks/guest-layout.ts";
import type { Guest } from "../../core/state-machine/decisions/migrations/planned-move.ts";
import { disksOf } from "../../core/state-machine/model/disks/volume-layout.ts";
import type { VmRecord } from "../../core/state-machine/model/records.ts";
import { getVmByUuid } from "../../core/state-machine/state/query.ts";
import { hangMs, within } from "../../base/time-limits.ts";
import { Executor, type MachineRequest } from "../../core/loops/executor.ts";
import type { LeasedVms } from "../../core/loops/lease-loop.ts";
import { isUuid } from "../../drivers/vm-name.ts";
import { unlessStalled } from "../../drivers/disks/volumes/volume-directory.ts";
import type { MemoryQuestion, Request, Result } from "../../core/worker/vms/event.ts";
import type { DiskRecords } from "../../drivers/driver.ts";
import type { LiveMigrationLimits } from "../../core/worker/vms/worker.ts";
import { leaseClock } from "../host/clocks.ts";
import { timers } from "../host/timers.ts";
import type { VmHere } from "../peers.ts";
import type { ExecutorOptions } from "./executor-options.ts";
import { salvageVolume } from "./disks/disk-salvage.ts";
import type { JobsHere } from "./jobs-here.ts";
import type { TransferPacer } from "./transfers/transfer-pacer.ts";
import { VolumeTransfers } from "./transfers/volume-transfers.ts";
import { DeletedDisks } from "./disks/deleted-disks.ts";
import { PointInTimeViews } from "./backups/point-in-time-views.ts";
import { IncomingVolumes } from "./backups/incoming-volumes.ts";
import { type GuestConsole, type JobClient, LocalVms, type WatchedVm } from "./local-vms.ts";
import { MemoryTransfers } from "./transfers/memory-transfers.ts";
import { SnapshotDuty } from "./backups/snapshot-duty.ts";
import { Snapshots } from "./backups/snapshots.ts";
import { VmImages } from "./vm-images.ts";
import { CopyKeeper } from "./replicas/copy-keeper.ts";
import { VmShutdown } from "./vm-shutdown.ts";
import { CopyLinks } from "./replicas/copy-links.ts";
import { DiskPatrol } from "./disks/disk-patrol.ts";
import { diskRecordsOf } from "./disks/disk-records.ts";
import type { LinkCopyRequest } from "../../transport/messages.generated.ts";
import { CephOutages } from "./ceph/ceph-outages.ts";
import { CephRequests } from "./ceph/ceph-requests.ts";
import { PoolDuty } from "./disks/pool-duty.ts";
import { promiseOf } from "../host/task-promise.ts";
import { VolumeMover } from "./disks/volume-mover.ts";

/** Detects a failed target. It is short, because the guest is suspended meanwhile. */
const handOverMs = 5_000;

/** A handover waits for two syncs of the volume and for two commits, each of which may wait for two writes. */
const writesPerHandOver = 6;

/** How long a daemon that stops waits for launches. Meanwhile, the lease of the other VMs runs out. */
const lastLaunchesMs = 5_000;

export class LocalExecutor {
  readonly #options: ExecutorOptions;
  readonly #executor: Executor;
  readonly #vms: LocalVms;
  readonly #images: VmImages;
  readonly #mover: VolumeMover;
  readonly #copyKeeper: CopyKeeper;
  readonly #cephRequests: CephRequests;
  readonly #outages: CephOutages;
  /** The uuids of the VMs whose volumes a live migration is sending. */
  readonly #mirroring = new Set<string>();
  readonly #stopped = new AbortController();
  readonly pacer: TransferPacer;
  readonly memory: MemoryTransfers;
  readonly transfers: VolumeTransfers;
  readonly pointInTimeViews: PointInTimeViews;
  readonly incomingVolumes: IncomingVolumes;
  readonly snapshots: Snapshots;
  readonly snapshotDuty: SnapshotDuty;
  readonly deletedDisks: DeletedDisks;
  readonly links: CopyLinks;
  readonly poolDuty: PoolDuty;
  readonly shutdown: VmShutdown;
  readonly taps: LocalVms["taps"];
  readonly firewalls: LocalVms["firewalls"];
  readonly firewallReadback: LocalVms["firewallReadback"];

  constructor(options: ExecutorOptions) {
    this.#options = options;
    this.pacer = options.pacer;
    this.#vms = new LocalVms(
      options,
      () => this.#executor,
      (uuid) => void this.snapshotDuty.noteChange(uuid),
    );
    this.taps = this.#vms.taps;
    this.firewalls = this.#vms.firewalls;
    this.firewallReadback = this.#vms.firewallReadback;
    this.shutdown = new VmShutdown(options, this.#vms, () => this.#executor);
    this.#cephRequests = new CephRequests(options, this.#vms);
    this.#outages = new CephOutages(options, this.#vms);
    this.#images = new VmImages(options.images);
    this.transfers = new VolumeTransfers(options, this.#vms);
    this.pointInTimeViews = new PointInTimeViews(options, this.#vms);
    this.links = new CopyLinks(options, this.#vms, (event) => this.#executor.handle(event));
    this.#mover = new VolumeMover(options, this.#vms, (uuid) =>
      Promise.all([this.poolDuty.report(), this.snapshotDuty.noteChange(uuid)]),
    );
    this.#copyKeeper = new CopyKeeper(options, this.#vms, (uuid) => this.#mover.requireSettled(uuid));
    this.snapshots = new Snapshots(options, this.#vms, this.pointInTimeViews, (uuid) =>
      this.snapshotDuty.noteChange(uuid),
    );
    this.snapshotDuty = new SnapshotDuty(options, this.snapshots);
    this.poolDuty = new PoolDuty(options, this.#mover, this.snapshotDuty, this.#vms.disks);
    this.deletedDisks = new DeletedDisks(options, this.#vms);
    this.incomingVolumes = new IncomingVolumes(options, this.pointInTimeViews);
    this.memory = new MemoryTransfers(options, this.#vms, this.transfers, (event) => this.#executor.handle(event));
    this.#executor = this.#newExecutor();
  }

  #newExecutor(): Executor {
    const { self, drivers, bootDeadlineMs, stopGraceMs, trace, group, vmCount } = this.#options;
    const { state, requests, log, mayRun, fail } = this.#options;
    const moves = moveLimits(this.#options.slowestWriteMs);
    return new Executor({
      state,
      requests,
      log,
      fail,
      timers,
      mayRun,
      worker: { self, drivers: new Set(drivers.keys()), bootDeadlineMs, stopGraceMs, moves },
      vms: {
        perform: (request, signal) => this.#perform(request, signal),
        // The end of a process must be reported after its start.
        settled: () => this.#vms.watchNew(),
        release: (uuid) => this.#vms.release(uuid),
        answerMemory: (answer) => this.memory.answer(answer),
        stop: () => this.#vms.stop(),
      },
      sessionId: randomUUID(),
      trace: (step) => {
        vmCount.noteStep(step, leaseClock());
        trace.append(group, step);
        trace.flush();
      },
      noteRequest: (request) => vmCount.noteRequest(request, leaseClock()),
      clock: leaseClock,
    });
  }

  /** Adopts the VMs that an earlier daemon left running, then starts the missing ones. */
  async start(): Promise<void> {
    await Promise.all([this.#options.runs.removeIncoming(), this.poolDuty.start()]);
    const directories = await this.#vms.directories();
    this.#executor.start(directories);
    const isBusy = (uuid: string): boolean => this.#executor.jobsOf(uuid).length > 0;
    const patrol = new DiskPatrol({ ...this.#options, disks: this.#vms.disks, isCaughtUp: this.leased.known, isBusy });
    void patrol.run(directories, this.#stopped.signal);
  }

  /** Returns what the gate for disks needs to know about the files of a VM. */
  diskRecordsOf(uuid: string): DiskRecords {
    return diskRecordsOf(this.#options, uuid, this.#vms.disks);
  }

  /** Must be called when the applied state has changed. */
  wake(): void {
    this.shutdown.noteStopTimeouts();
    this.#mover.wake();
    this.firewalls.wake();
    this.#vms.access.wake();
    this.#executor.wake();
  }

  /** Detaches from the VMs. They continue to run, and no further launch begins. */
  stop(): void {
    this.#executor.stop();
    this.#stopped.abort();
    this.snapshotDuty.stop();
    this.#mover.stop();
    this.#options.cephPools.stop();
  }

  /**
   * Waits after `stop` until the launches that have begun are complete, so that the next daemon finds their processes.
   * If a launch is interrupted, the program may or may not have run, so a task loses its attempt.
   */
  async completeLaunches(): Promise<void> {
    const { launches } = this.#executor;
    const launched = new Promise<void>((done) => launches.whenSettled(done));
    await within(lastLaunchesMs, launched, undefined);
    if (launches.size > 0) this.#options.log.warn("launches are broken off", { count: launches.size });
    this.#vms.stop();
  }

  get writers(): Executor["writers"] {
    return this.#executor.writers;
  }

  /** The functions that the lease of this worker uses (row W6). */
  get leased(): LeasedVms {
    return this.#executor.leased;
  }

  /** Returns the process id of a VM that runs here, or 0. */
  pidOf(uuid: string): number {
    return this.#vms.handleOf(uuid)?.identity.pid ?? 0;
  }

  /** Returns what the plan of a move must know about a VM of this worker. */
  guestOf(vm: VmRecord): Guest {
    const guest = this.#vms.handleOf(vm.uuid)?.guest;
    if (guest === undefined) return null;
    return { ...guest, generation: vm.generation, ...this.#executor.moveFacts(vm) };
  }

  /** See `LocalVms.consoleOf`. */
  consoleOf(uuid: string): Promise<GuestConsole | undefined> {
    return this.#vms.consoleOf(uuid);
  }

  /** Gives a guest the disks that its VM has when the job begins. A VM that does not run gets them when it starts. */
  async fitDisks(uuid: string, client: JobClient): Promise<WaitingDisks | null> {
    if (!this.#vms.hasJob(uuid, "adopt", "start", "run")) return this.deletedDisks.free(uuid).then(() => null);
    const grant = await this.#vms.beginJob(uuid, "resize", client);
    try {
      const spec = getVmByUuid(this.#options.state(), uuid)?.spec;
      if (grant.handle === undefined || spec === undefined) return null;
      await this.#options.cephVolumes.storeOf(uuid)?.requireLayout?.(spec);
      if (spec.disks !== undefined) await this.#vms.disks.requireLayout(uuid, () => false);
      const fitted = this.#vms.fitDisks(grant, spec);
      if (fitted !== undefined) return await fitted;
      return { names: disksOf(spec).map(({ name }) => name), reason: `the driver ${spec.driver} cannot do that now` };
    } finally {
      grant.end();
    }
  }

  /** Ends the backups and snapshots of running VMs for good, because the machine shuts down. */
  letGuestsLeave(): void {
    this.#executor.handle({ kind: "leaving" });
  }

  /** Returns the handles of all processes, by uuid. */
  handles(): ReadonlyMap<string, WatchedVm> {
    return this.#vms.handles();
  }

  /** See `LocalVms.firewallProblemOf`. */
  firewallProblemOf(uuid: string): string | undefined {
    return this.#vms.firewallProblemOf(uuid);
  }

  /** See `LocalVms.cutOffOf`. */
  cutOffOf(uuid: string): Promise<string | undefined> {
    return this.#vms.cutOffOf(uuid);
  }

  /** Returns whether a VM certainly has no process here, and cannot get one before this worker has a lease again. */
  isGone(uuid: string): boolean {
    return this.#vms.handleOf(uuid) === undefined && this.leased.known() && !this.#options.mayRun();
  }

  /** Returns whether a live migration is sending the volume of this VM, and not only what its guest writes. */
  isSendingVolume(uuid: string): boolean {
    return this.#mirroring.has(uuid);
  }

  /** See `salvageVolume`. */
  salvage(vm: VmRecord): Promise<string> {
    return salvageVolume(this.#options, this.#vms, vm);
  }

  /** Answers a VM's owner. Periodic checks go through `unlessStalled`, or a hung pool would block all threads. */
  serveCopy(request: LinkCopyRequest, signal: AbortSignal): ReturnType<CopyKeeper["serve"]> {
    const serve = () => this.#copyKeeper.serve(request, signal);
    const isRegular = ["check", "sync", "hash"].includes(request.step) && isUuid(request.uuid);
    return isRegular ? unlessStalled(this.#options.runs.of(request.uuid), serve, "stamps") : serve();
  }

  onLeaseLoss(vm: VmRecord): string | undefined {
    return this.#executor.leaseLossOf(vm)?.onLeaseLoss;
  }

  /** Returns the information about a VM that only this node has. */
  async localInfoOf(uuid: string): Promise<VmHere & JobsHere> {
    const files = await this.#vms.filesOf(uuid);
    const storageFailure = this.#mover.failureOf(uuid);
    const poolWait = this.#executor.poolWaitOf(uuid);
    const handle = this.#vms.handleOf(uuid);
    const doing =
      this.#images.doingFor(uuid) ||
      this.#vms.disks.doingFor(uuid) ||
      this.#mover.doingFor(uuid) ||
      this.transfers.doingFor(uuid) ||
      this.links.doingFor(uuid);
    const blocked = handle?.blocked ?? null;
    const guest = handle?.guest;
    const vm = getVmByUuid(this.#options.state(), uuid);
    const leaseLoss = vm && this.#executor.leaseLossOf(vm);
    const diskWaitsFor = this.#executor.diskWaitOf(uuid);
    return {
      ...(guest === undefined ? {} : { guest }),
      pid: handle?.identity.pid ?? 0,
      doing,
      jobs: [...this.#executor.jobsOf(uuid), ...this.#executor.delayedJobsOf(uuid)],
      ...(vm && this.#executor.moveFacts(vm)),
      ...files,
      ...(storageFailure === undefined ? {} : { storageFailure }),
      ...(poolWait === undefined ? {} : { poolWait }),
      ...(diskWaitsFor === undefined ? {} : { diskWaitsFor }),
      ...(blocked === null ? {} : { blocked }),
      ...(handle?.freezer?.isFrozen === true ? { isFrozen: true } : {}),
      ...(leaseLoss && { leaseLoss }),
      ...(handle?.diskFault == null ? {} : { diskFault: handle.diskFault }),
      ...(handle?.lateBoot == null ? {} : { lateBoot: handle.lateBoot }),
      ...(handle?.reachedNodes === undefined ? {} : { reachedNodes: handle.reachedNodes }),
      ...(handle?.wrongClock === undefined ? {} : { wrongClock: handle.wrongClock }),
      ...(handle?.diskStall == null ? {} : { diskStall: handle.diskStall }),
      ...(this.#vms.hasJob(uuid, "adopt") ? { isAdopting: true } : {}),
      ...(this.isGone(uuid) ? { isGone: true } : {}),
    };
  }

  async #perform(request: MachineRequest, signal: AbortSignal): Promise<Result> {
    switch (request.kind) {
      case "bring-image":
        return void (await this.#images.fetch(request.vm, signal));
      case "await-pool":
        return this.#mover.prepareStart(request.vm, signal);
      case "make-volume":
      case "check-volume":
        return this.#vms.perform(request).finally(() => this.poolDuty.descriptions.update(request.uuid));
      case "bring-cd":
        return void (await this.#images.fetchCd(request.spec, signal));
      case "keep-image":
        return void (await this.#images.keep(request.image, signal));
      case "fetch-memory":
        return request.diskMib > 0 ? this.#fetchWithVolume(request, signal) : this.memory.fetch(request, signal);
      case "copy-volume":
        return this.#copyVolume(request, signal);
      case "advance-stamp":
        return this.#vms.disks.advanceStamp(request.uuid, request.occasion, signal);
      case "fill-copy":
        return this.links.fillStopped(request, signal);
      case "link-copy":
      case "join-copy":
      case "watch-link":
      case "unlink-copy":
        return this.links.perform(request, signal);
      case "fill-successor":
      case "complete-successor":
      case "swap-link":
      case "keep-link":
        return this.links.swap(request, signal);
      case "mirror-volume":
        return void (await this.#mirror(request.question, signal));
      case "send-memory":
        await this.#requireIntact(request.question.uuid);
        return void (await this.memory.send(request, signal));
      case "fence-writers":
      case "find-writers":
      case "let-write":
      case "confirm-end":
      case "release-writers":
      case "read-notes":
      case "note-claim":
      case "delete-image":
        return this.#cephRequests.perform(request, signal);
      case "fit-disks":
        await this.#options.cephVolumes.storeOf(request.uuid)?.requireLayout?.(request.spec);
        return this.#vms.perform(request);
      case "await-guest":
      case "resume":
      case "probe":
        return this.#outages.outlast(request.uuid, signal, () => this.#vms.perform(request));
      default:
        return this.#vms.perform(request);
    }
  }

  async #fetchWithVolume(request: Extract<Request, { kind: "fetch-memory" }>, signal: AbortSignal): Promise<Result> {
    const { own } = this.#vms.disks.stamps;
    const fetched = await this.memory.fetch(request, signal);
    await promiseOf(own.afterArrival(request.question.uuid));
    return fetched;
  }

  async #copyVolume(request: Extract<Request, { kind: "copy-volume" }>, signal: AbortSignal): Promise<Result> {
    const { uuid } = request;
    const { disks } = this.#vms;
    const isInSync = (await promiseOf(disks.stamps.copies.beforeMove(uuid))) && request.isInSync;
    if (request.isInSync && !isInSync) await disks.find(uuid); // reports a damaged copy
    const received = await this.transfers.fetch({ ...request, isInSync }, signal);
    if (received.kind !== "complete" || isInSync) return received;
    return { ...received, stamps: await disks.advanceStamp(uuid, "placed", signal) };
  }

  /** The file may have been damaged while a live migration sent it. */
  async #requireIntact(uuid: string): Promise<void> {
    if (getVmByUuid(this.#options.state(), uuid)?.disk === "made") await this.#vms.disks.requireIntact(uuid);
  }

  async #mirror(question: MemoryQuestion, signal: AbortSignal): Promise<void> {
    this.#mirroring.add(question.uuid);
    await this.memory.mirror(question, signal).finally(() => this.#mirroring.delete(question.uuid));
  }
}

/** `slowestWriteMs` returns the duration of the slowest recent write of this node. */
export function moveLimits(slowestWriteMs: () => number): LiveMigrationLimits {
  return {
    advanceWithinMs: hangMs,
    get handOverWithinMs(): number {
      return handOverMs + writesPerHandOver * slowestWriteMs();
    },
  };
}
