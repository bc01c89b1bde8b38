/**
 * The machine of a node with its VM processes. They continue to run when the daemon ends, like real ones in a session
 * of their own.
 */

import { UserError } from "../../base/errors.ts";
import { noDeadlineMs } from "../../base/time-limits.ts";
import { mustContinue } from "../../core/state-machine/decisions/migrations/live-migration.ts";
import type { Command } from "../../core/state-machine/model/commands.ts";
import type { Sighting, VmExit, VmSpec } from "../../core/state-machine/model/records.ts";
import { copyKey } from "../../core/state-machine/model/disks/volume-record.ts";
import { attachedDisks } from "../../core/state-machine/model/disks/volume-layout.ts";
import { kindOf } from "../../base/workload-name.ts";
import type { FoundVm, Request, ResultOf } from "../../core/worker/vms/event.ts";
import type { Waiting } from "./virtual-vms.ts";
import { GuestImages } from "./guest-images.ts";
import { GuestObserver } from "./guest-observer.ts";
import { GuestVolumes } from "./guest-volumes.ts";
import type { SimulatedNode } from "./node.ts";
import { SimulatedPause } from "./simulated-pause.ts";
import { recordProblem, type World } from "../world/world.ts";
import { CopyLinks, isAboutLink } from "./copy-links.ts";
import { GuestFreezers, isAboutFreezer, isFrozen, type SimulatedFreezer } from "./guest-freezers.ts";

export interface Process {
  readonly uuid: string;
  readonly name: string;
  readonly generation: number;
  /** From the clock of this machine. */
  readonly startedMs: number;
  /** Whether the guest is up. */
  ready: boolean;
  /**
   * Identifies the memory of the guest. It is created at boot and lost with the process. Null while the process waits
   * for the memory of another one.
   */
  memory: string | null;
  /** Whether the guest is suspended for a live migration. */
  isSuspended: boolean;
  readonly pause: SimulatedPause;
  /** Time at which the watchdog ends the process even if the daemon is dead, from the clock of this machine. */
  untilMs: number | null;
  /** When the deadline was last set, and when the process was ended, by the clock of this machine. */
  renewedMs: number;
  endedMs: number | null;
  /** When the process got SIGKILL while it hung in the kernel. */
  killedMs?: number;
  /** Whether the deadline passed while the machine was frozen or the process hung in the kernel. */
  isOverdue: boolean;
  /** Null if the process cannot be frozen. */
  freezer: SimulatedFreezer | null;
  /** Whether the watchdog waits for `untilMs`. */
  isWatched: boolean;
  /** Whether the guest waits to boot until it may write its volume in Ceph. */
  awaitsBoot: boolean;
  /** How the process ended, or null while it runs. */
  exit: VmExit | null;
  /** What a power failure has left of the run directory. The process ended at that failure or earlier. */
  afterPowerCut: "directory" | "nothing" | null;
  /** Called when the guest is up. */
  onReady: (() => void) | null;
  /** The names of the disks that the guest has. */
  disks: string;
}

/** Returns the names of the disks that the guest of a VM should have. */
export function disksFor(spec: VmSpec): string {
  return attachedDisks(spec)
    .map(({ name }) => name)
    .join();
}

/**
 * Faults of the driver on this host. `start: fails` means that the driver reports an error or the guest crashes at
 * once; `hangs` that nothing happens.
 */
export interface HostTrouble {
  start?: "fails" | "hangs";
  /** `fails`: the driver returns errors. `hangs`: the guest does not respond, so only a forced stop works. */
  stop?: "fails" | "hangs";
  /** The driver cannot send the memory of a guest, or never finishes. */
  send?: "fails" | "hangs";
  /** The driver cannot receive the memory of a guest, or never finishes. */
  receive?: "fails" | "hangs";
  /** Health checks of guests fail. */
  probe?: "fails";
}

/** Time until the kernel has written a new directory to the disk. */
const writeBackMs = 5_000;
const bootMs = { least: 20, most: 400 };
const stopMs = { least: 5, most: 100 };
/** A machine that continues after a freeze runs its guests for up to this time, until its watchdogs act. */
const thawMs = 300;
const taskMs = 400;
const taskHangs = 0.3;
const taskSucceeds = 0.5;

export class Host {
  /** By uuid of the VM. An ended process stays until a daemon has noticed its end. */
  readonly processes = new Map<string, Process>();
  /** The last process of each VM, as its directory describes it, until the next one is started. */
  readonly #ended = new Map<string, Process>();
  readonly volumes: GuestVolumes;
  readonly links: CopyLinks;
  readonly images: GuestImages;
  readonly freezers: GuestFreezers;
  readonly observer: GuestObserver;
  /** While the whole machine stands still, no watchdog ends a process, and nothing reaches Ceph. */
  isFrozen = false;
  /** While the processes hang in the kernel, they do nothing, and neither the driver nor a watchdog can end them. */
  hangsInKernel = false;
  /** The VMs, by uuid, whose images are on this host. Each VM counts as having an image of its own. */
  readonly #images = new Set<string>();
  readonly trouble: HostTrouble = {};
  readonly #world: World;
  readonly #node: SimulatedNode;

  constructor(world: World, node: SimulatedNode) {
    this.#world = world;
    this.#node = node;
    this.volumes = new GuestVolumes(world, node.member.name, (uuid) => this.pauseOf(uuid));
    this.links = new CopyLinks(node);
    this.images = new GuestImages(node);
    this.freezers = new GuestFreezers(node);
    this.observer = new GuestObserver(node);
  }

  pauseOf(uuid: string): SimulatedPause | undefined {
    return this.processes.get(uuid)?.pause;
  }

  /** Returns the uuids of the VMs that have a directory here. */
  directories(): readonly string[] {
    const known = [...this.processes, ...this.#ended].filter(([, { afterPowerCut }]) => afterPowerCut !== "nothing");
    return [...new Set([...known.map(([uuid]) => uuid), ...this.volumes.uuids()])].sort();
  }

  /** Returns what a restarted daemon finds about a VM. */
  findVm(uuid: string): FoundVm {
    const { planted } = this.#world;
    const process = this.processes.get(uuid);
    if (planted?.forgetsProcesses) this.processes.delete(uuid);
    else if (process?.exit === null) {
      this.observer.connect(process);
      const { name, generation } = process;
      const hasNoDeadline = process.untilMs === noDeadlineMs;
      const hasLink = this.links.hasLink(uuid);
      const awaitsAdmission = process.pause.has("awaits-admission");
      const launchedMs = this.#launchedMs(process);
      const sighting = this.#sightingOf(process);
      const found = { name, generation, pid: 1, launchedMs, hasNoDeadline, hasLink, awaitsAdmission, sighting };
      if (process.freezer === null) return { kind: "running", ...found };
      this.freezers.noteAdoption(process);
      return { kind: "running", ...found, freezer: { permit: process.freezer.permit, isFrozen: isFrozen(process) } };
    }
    this.processes.delete(uuid);
    const ended = process ?? this.#ended.get(uuid);
    if (ended?.exit == null) return { kind: "absent" };
    const generation = planted?.forgetsAttempts ? 0 : ended.generation;
    const endedWithMachine = ended.afterPowerCut !== null && !planted?.forgetsPowerCuts;
    const sighting = process?.endedMs == null ? undefined : this.#sightingOf(process);
    return { kind: "ended", generation, exit: ended.exit, wasUp: ended.ready, endedWithMachine, sighting };
  }

  /** Returns undefined for a process without a deadline. */
  #sightingOf(process: Process): Sighting | undefined {
    const { untilMs, renewedMs, endedMs, killedMs, pause, awaitsBoot, isSuspended, freezer } = process;
    if (untilMs === null || untilMs >= noDeadlineMs) return undefined;
    if (freezer?.frozenMs != null)
      return { aliveMs: Math.min(freezer.frozenMs, untilMs), runs: false, isFrozen: true, untilMs, renewedMs };
    const isLeftAlive = endedMs === null && killedMs === undefined;
    const runs = isLeftAlive && !pause.has("user") && !awaitsBoot && !isSuspended && !this.#hasProcesses;
    return { aliveMs: endedMs ?? this.#node.clock.localMs(), killedMs, runs, untilMs, renewedMs };
  }

  get #hasProcesses(): boolean {
    return this.isFrozen || this.hangsInKernel;
  }

  /** Records a problem if the worker reports that a VM has ended that it must start again after a power failure. */
  checkReport(command: Command): void {
    if (command.kind !== "vm-report" || command.observed === "starting" || command.observed === "running") return;
    if (command.interrupted === true) return;
    const { uuid, name, generation } = command;
    const vm = this.#node.groupMember?.state.vms.get(name);
    const last = this.processes.get(uuid) ?? this.#ended.get(uuid);
    if (last?.afterPowerCut == null || last.generation !== generation || kindOf(name) === "task") return;
    // A VM whose memory was lost after the hand-over of a live migration fails; it is never booted instead.
    if (vm?.desired === "running" && vm.generation === generation && !mustContinue(vm))
      recordProblem(this.#world, `VM ${name} stays ${command.observed} after a power failure of its machine`);
  }

  /** Whether this node's state records a copy on this host, and the VM of that copy still exists. */
  #isVm(uuid: string): boolean {
    const state = this.#node.groupMember?.state;
    const copy = state?.copies.get(copyKey(uuid, this.#node.id));
    return copy !== undefined && state?.vms.get(copy.vm)?.uuid === uuid;
  }

  #launchedMs(process: Process): number {
    return this.#world.planted?.launchedMs?.(this.#node, process) ?? process.startedMs;
  }

  /** Carries out a request of the worker to the driver. */
  perform(request: Request, waiting: Waiting): void {
    const { done, failed, isOpen } = waiting;
    this.links.endServerBefore(request);
    if (isAboutLink(request)) return this.links.perform(request, waiting);
    if (isAboutFreezer(request)) return this.freezers.perform(request, waiting);
    switch (request.kind) {
      case "bring-image":
        this.#images.add(request.vm.uuid);
        return done();
      case "check-volume": {
        const isMissing = request.spec.diskMib > 0 && request.hasRun && !this.volumes.has(request.uuid);
        return done(isMissing ? { kind: "missing", detail: "its disk is missing" } : undefined);
      }
      case "make-volume":
        this.volumes.make(request.uuid);
        return done();
      case "find-volume":
        return done(this.volumes.has(request.uuid));
      case "delete-copy":
        this.#ended.delete(request.uuid);
        if (this.#isVm(request.uuid)) this.volumes.drop(request.uuid);
        else this.volumes.remove(request.uuid);
        return done();
      case "await-guest":
        this.#node.later(request.deadlineMs, () =>
          failed(new UserError("TIMEOUT", `the guest did not come up within ${request.deadlineMs} ms`)),
        );
        return this.#whenReady(request.uuid, () => isOpen() && done());
      case "ask-guest": {
        const process = this.processes.get(request.uuid);
        if (process === undefined) return done(false);
        const { memory, isSuspended, awaitsBoot, pause } = process;
        if (request.whether === "memory-awaited") return done(memory === null);
        if (request.whether === "paused")
          return done(pause.has("user") || awaitsBoot || (isSuspended && !pause.has("leaving")));
        // The driver answers when it has ended a transfer that failed.
        if (!isSuspended) pause.end("cancel-move");
        return done(pause.has("leaving"));
      }
      case "pause":
        return this.pause(request.uuid) ? done() : failed("it is gone");
      case "resume":
        return this.resume(request.uuid) ? done() : failed("it is gone");
      case "stop":
        return this.#stopGuest(request) ? done() : failed("the driver cannot stop it now");
      case "sight": {
        const process = this.processes.get(request.uuid);
        return done((process?.exit === null ? this.#sightingOf(process) : undefined) ?? null);
      }
      case "renew":
        this.renew(request.uuid, request.untilMs);
        return done();
      case "remove-directory":
        this.#ended.delete(request.uuid);
        this.volumes.remove(request.uuid);
        return done();
      case "check-data":
        return done(this.volumes.has(request.uuid));
      case "fit-disks": {
        const process = this.processes.get(request.uuid);
        if (process?.exit !== null) return failed("it is gone");
        process.disks = disksFor(request.spec);
        return done(null);
      }
      case "find-addresses":
        return done(null);
      case "probe":
        return this.#node.later(1, () => done(this.trouble.probe === "fails" ? "it does not answer" : null));
      default:
        return done();
    }
  }

  /** Starts a process for a VM, unless one is already running. */
  launch(request: Extract<Request, { kind: "launch" }>): ResultOf<"launch"> {
    const { uuid, spec, generation, incoming, leaseUntilMs, linkedSince } = request;
    this.links.endServerBefore(request);
    if (!this.#images.has(uuid))
      recordProblem(this.#world, `VM ${spec.name} is launched on ${this.#node.member.name} without its image`);
    if (incoming !== "none") this.startReceiver(uuid, spec.name, generation);
    else if (request.volume !== undefined) this.#add(uuid, spec.name, generation, this.#newMemory()).awaitsBoot = true;
    else this.start(uuid, spec.name, generation, spec.diskMib > 0);
    if (linkedSince !== undefined) this.links[incoming !== "none" ? "awaitJoin" : "awaitLink"](uuid, linkedSince);
    if (leaseUntilMs !== undefined) this.renew(uuid, leaseUntilMs);
    const process = this.processes.get(uuid);
    if (process === undefined) return { launchedMs: 0 };
    if (request.volume !== undefined) process.pause.stop("awaits-admission");
    process.disks = disksFor(spec);
    if (request.withFreezer === true) process.freezer = { permit: null, frozenMs: null };
    this.observer.connect(process);
    return { launchedMs: this.#launchedMs(process), hasFreezer: process.freezer !== null };
  }

  start(uuid: string, name: string, generation: number, hasDisk = false): void {
    if (this.processes.get(uuid)?.exit === null) return;
    const process = this.#add(uuid, name, generation, this.#newMemory());
    this.checkRunsOnce(uuid, name);
    if (hasDisk && this.links.hasServer(uuid))
      recordProblem(this.#world, `VM ${name} starts on a disk that a former link may still write`);
    if (hasDisk) this.volumes.begin(uuid, name);
    this.#boot(process);
  }

  #newMemory(): string {
    return `booted at ${this.#node.member.name} at ${this.#world.scheduler.nowMs}`;
  }

  #boot(process: Process): void {
    const { uuid, name } = process;
    process.awaitsBoot = false;
    this.#world.stats.vmLaunches += 1;
    const { chance } = this.#node;
    // If leaders roll back starts, some guests never come up.
    if (this.#world.hangChance > 0 && chance.happens(this.#world.hangChance)) return;
    this.#world.scheduler.after(chance.between(bootMs.least, bootMs.most), () => {
      if (this.trouble.start === "fails") this.end(uuid, "crash");
      if (process.exit === null && this.trouble.start !== "hangs") this.reportReady(process);
    });
    if (kindOf(name) === "task") this.#runToEnd(process);
  }

  /** Starts a process that waits for the memory of a guest on another host. */
  startReceiver(uuid: string, name: string, generation: number): void {
    this.#add(uuid, name, generation, null).isSuspended = true;
  }

  #add(uuid: string, name: string, generation: number, memory: string | null): Process {
    const process: Process = {
      uuid,
      name,
      generation,
      memory,
      startedMs: this.#node.clock.localMs(),
      ready: false,
      isSuspended: false,
      pause: new SimulatedPause(),
      untilMs: null,
      renewedMs: 0,
      endedMs: null,
      isOverdue: false,
      freezer: null,
      isWatched: false,
      awaitsBoot: false,
      exit: null,
      afterPowerCut: null,
      onReady: null,
      disks: "",
    };
    process.pause.onChange = () => this.observer.noteRunState(process);
    this.processes.set(uuid, process);
    this.#ended.delete(uuid);
    return process;
  }

  /** The guest reports that it is up. */
  reportReady(process: Process): void {
    process.ready = true;
    this.#node.enter(() => process.onReady?.());
  }

  #whenReady(uuid: string, then: () => void): void {
    const process = this.processes.get(uuid);
    if (process === undefined) return;
    if (process.ready) then();
    else process.onReady = then;
  }

  /** Lets the program of a task exit with 0 or 1, or hang. */
  #runToEnd(process: Process): void {
    const { chance } = this.#node;
    if (chance.happens(taskHangs)) return;
    this.#world.scheduler.after(chance.exponential(taskMs), () => {
      if (process.exit !== null || this.processes.get(process.uuid) !== process) return;
      this.end(process.uuid, "exited", chance.happens(taskSucceeds) ? 0 : 1);
    });
  }

  /**
   * Records a problem if the VM is running on another host at this moment (row W6). The cluster itself cannot see this.
   */
  checkRunsOnce(uuid: string, name: string): void {
    // No lease can end the guest of a frozen machine. Only Ceph stops its writes.
    if (this.processes.get(uuid)?.isOverdue === true) return;
    for (const { host, member } of this.#world.nodes.values()) {
      const other = host.processes.get(uuid);
      if (host === this || other === undefined || other.exit !== null || other.isSuspended || other.isOverdue) continue;
      if (isFrozen(other)) continue;
      recordProblem(this.#world, `VM ${name} is started on ${this.#node.member.name} while it runs on ${member.name}`);
    }
  }

  /** Pauses the guest. */
  pause(uuid: string): boolean {
    const process = this.processes.get(uuid);
    if (process?.exit !== null) return false;
    process.pause.stop("user");
    this.volumes.end(uuid);
    this.images.rest(uuid);
    return true;
  }

  /** Suspends the guest, because all of its memory was sent. */
  suspend(process: Process): void {
    process.isSuspended = true;
    this.observer.noteRunState(process);
    this.volumes.end(process.uuid);
    this.images.rest(process.uuid);
  }

  /** Resumes the guest after a pause or a move. */
  resume(uuid: string): boolean {
    const process = this.processes.get(uuid);
    if (process?.exit !== null) return false;
    this.checkRunsOnce(uuid, process.name);
    const hadMoved = process.isSuspended;
    process.isSuspended = false;
    if (this.links.hasServer(uuid))
      recordProblem(this.#world, `VM ${process.name} continues on a disk that a former link may still write`);
    this.links.completeJoin(uuid);
    process.pause.resumeAfter("resume");
    // The real driver keeps a guest paused until it is admitted. Here it writes, to expose a bug of the worker.
    if (this.images.clientOf(uuid) !== undefined) this.images.begin(uuid);
    else if (this.volumes.has(uuid)) this.volumes.begin(uuid, process.name);
    if (process.awaitsBoot) this.#boot(process);
    if (hadMoved) this.reportReady(process);
    return true;
  }

  /** Extends the deadline of the watchdog. */
  renew(uuid: string, untilMs: number): void {
    const process = this.processes.get(uuid);
    if (process?.exit !== null) return;
    process.untilMs = Math.max(process.untilMs ?? 0, untilMs);
    process.renewedMs = this.#node.clock.localMs();
    if (process.isWatched) return;
    process.isWatched = true;
    this.#watch(process);
  }

  #watch(process: Process): void {
    const leftMs = (process.untilMs ?? 0) - this.#node.clock.localMs();
    if (process.exit !== null || process.untilMs === noDeadlineMs || this.#world.planted?.outlivesLease) return;
    if (process.killedMs !== undefined && !this.#hasProcesses) return this.end(process.uuid, "lease-expired");
    if ((leftMs <= 0 || process.killedMs !== undefined) && this.#hasProcesses && !isFrozen(process)) {
      process.isOverdue = true;
      if (!this.isFrozen) process.killedMs ??= this.#node.clock.localMs();
      return void this.#world.scheduler.after(thawMs, () => this.#watch(process));
    }
    if (leftMs <= 0 && this.freezers.freeze(process)) return void (process.isWatched = false);
    if (leftMs <= 0) return this.end(process.uuid, "lease-expired");
    // The clock of the machine may differ from the simulated time by up to a tenth.
    this.#world.scheduler.after(Math.max(1, leftMs * 0.9), () => this.#watch(process));
  }

  /** Asks the guest to stop, and ends it by force after `graceMs`. Returns false if the driver fails. */
  #stopGuest({ uuid, force, graceMs }: Extract<Request, { kind: "stop" }>): boolean {
    const process = this.processes.get(uuid);
    if (process?.freezer != null) process.freezer.permit = null;
    if (isFrozen(process)) {
      this.end(uuid, "lease-expired");
      return true;
    }
    if (!this.stop(uuid, force)) return false;
    if (!force) this.#node.later(graceMs, () => void (this.processes.get(uuid) === process && this.stop(uuid, true)));
    return true;
  }

  /** Stops the process after a short time. Returns false if the driver fails. */
  stop(uuid: string, force = false): boolean {
    const { chance } = this.#node;
    if (this.hangsInKernel || (!force && this.trouble.stop === "fails")) return false;
    if (!force && this.trouble.stop === "hangs") return true;
    const process = this.processes.get(uuid);
    // `host-stop` in a trace means that the guest ran until then, which an overdue or suspended one must not.
    const how = force && (process?.isOverdue === true || process?.isSuspended === true) ? "host-kill" : "host-stop";
    // A new process of the same VM must not be stopped.
    this.#world.scheduler.after(
      chance.between(stopMs.least, stopMs.most),
      () => void (this.processes.get(uuid) === process && this.end(uuid, how)),
    );
    return true;
  }

  /**
   * Simulates a power failure: all processes, unflushed records and new directories are lost. The next daemon finds
   * that. The directories of tasks and of disks are synced.
   */
  losePower(): void {
    this.#world.stats.powerCuts += 1;
    this.links.endServers();
    this.volumes.losePower();
    this.images.closed.clear();
    for (const process of this.alive()) this.#end(process, { how: "unknown", code: null, signal: null });
    for (const process of [...this.processes.values(), ...this.#ended.values()]) {
      const isSynced = kindOf(process.name) === "task" || this.volumes.has(process.uuid);
      const isNew = this.#node.clock.localMs() - process.startedMs < writeBackMs;
      process.afterPowerCut = isNew && !isSynced ? "nothing" : "directory";
      // Without its directory, no daemon will look for this process.
      if (process.afterPowerCut === "nothing") this.processes.delete(process.uuid);
    }
  }

  /** Returns a function that puts the present run directories back while the machine is off. */
  saveRunDirectories(): () => void {
    const saved = [...this.#ended.values(), ...this.processes.values()].map((process) => ({ ...process }));
    return () => {
      this.processes.clear();
      this.#ended.clear();
      for (const process of saved) this.processes.set(process.uuid, process);
      this.losePower();
    };
  }

  /** Ends the processes without a deadline, as a daemon does that was removed from the cluster. */
  endFree(): void {
    for (const { uuid, untilMs } of this.alive()) if (untilMs === noDeadlineMs) this.end(uuid, "host-kill");
  }

  /** Ends a process. */
  end(uuid: string, how: string, code: number | null = null): void {
    const process = this.processes.get(uuid);
    if (process?.exit !== null) return;
    // A frozen guest has last run at its deadline.
    process.endedMs = isFrozen(process) ? (this.#sightingOf(process)?.aliveMs ?? null) : this.#node.clock.localMs();
    this.#end(process, { how: how as VmExit["how"], code, signal: null });
    this.#node.enter(() => this.#node.parts?.vms.ended(uuid));
  }

  #end(process: Process, exit: VmExit): void {
    process.exit = exit;
    this.volumes.end(process.uuid);
    this.links.endProcess(process.uuid, exit.how === "host-stop" && !process.isSuspended);
    this.images.end(process.uuid, exit.how === "host-stop");
    this.#ended.set(process.uuid, process);
  }

  /** Returns the processes whose guests run. */
  running(): readonly Process[] {
    return this.alive().filter((process) => !process.isSuspended && !isFrozen(process));
  }

  /** Returns all processes, including those that are suspended for a move. */
  alive(): readonly Process[] {
    return [...this.processes.values()]
      .filter((process) => process.exit === null)
      .sort((a, b) => (a.uuid < b.uuid ? -1 : 1));
  }
}
