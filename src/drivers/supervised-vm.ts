/**
 * The handle of a VM that runs as a process of this machine. All drivers use it; their `Mechanism` has what differs.
 *
 *     daemon ──► SupervisedVm ─┬─► control    pause, resume and shut down, such as by QMP
 *                              ├─► watchdog   the deadline of the lease, which it enforces without the daemon
 *                              └─► process    a child, the child of a guard, or an adopted one that only /proc shows
 *
 * A stop escalates: ask the guest to shut down, ask the process to quit, SIGTERM, SIGKILL. Each request is first noted
 * in the run directory. When the process has ended, `establish-exit.ts` derives the reason from these notes and stores
 * it, so a daemon that dies in between finds the same reason. A signal goes only to a process whose identity still
 * matches (`vm-process.ts`). `close` detaches the handle, and the VM continues to run.
 */

import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { assert } from "../base/assert.ts";
import { phrase, textOf } from "../core/state-machine/texts/wording.ts";
import { fallBack, ignore, logUnexpected } from "../base/os/expected-errors.ts";
import { type ErrorCode, UserError } from "../base/errors.ts";
import type { Sighting, VmExit } from "../core/state-machine/model/records.ts";
import { sinceBootMs } from "./boot-clock.ts";
import { ConsoleInput } from "./guests/console-input.ts";
import { lastConsoleLine, readyLine, readyWatch, trimConsole } from "./guests/console-log.ts";
import type {
  GuestInput,
  GuestOutput,
  RunDir,
  StopOptions,
  VmCounts,
  VmHandle,
  VmIdentity,
  VmMemory,
  VmStatus,
} from "./driver.ts";
import { driverError } from "./end-reason.ts";
import { GuestClock } from "./guests/guest-clock.ts";
import { type Agent, GuestAgent } from "./guests/guest-agent.ts";
import { establishExit } from "./establish-exit.ts";
import { Freezer } from "./supervision/freezer.ts";
import type { Freeze } from "./guests/freeze-result.ts";
import { guestAddresses } from "./guests/guest-addresses.ts";
import { whileFrozen } from "./guests/guest-freeze.ts";
import { readAliveMs, readKilledMs } from "./supervision/last-sighting.ts";
import { isPastDeadline, readDeadline } from "./supervision/lease-file.ts";
import type { Mechanism, VmControl } from "./mechanism.ts";
import { writeJson } from "./run-directory.ts";
import { terminateOnce } from "./termination.ts";
import { VmCounters } from "./guests/vm-counters.ts";
import { removeArrivingVolume } from "./disks/volumes/volume-file.ts";
import { hasSizeRecord, noteSize, requireIntactVolume } from "./disks/volumes/volume-integrity.ts";
import type { Evidence } from "./vm-exit.ts";
import { isActive, isKilled, isRunning, killLastThreads, signalKnown } from "./vm-process.ts";
import { readFenced, type Watchdog } from "./supervision/watchdog.ts";
import { kindOf, shortName, titleOf } from "../base/workload-name.ts";
import { unlessStalled } from "./disks/volumes/volume-directory.ts";
import { allowGrowth } from "./disks/volumes/volume-arrangement.ts";

/** Time limits of a forced stop: `quit`, SIGTERM unless it was sent, and SIGKILL. A kill budget must allow for all. */
export const forcedEnd = { quitMs: 500, terminateMs: 500, killMs: 10_000 } as const;

const watchIntervalMs = 500;
const pollIntervalMs = 20;
/** A guest that has missed its boot deadline may never show that it is up. */
const latePollMs = 1_000;
const consoleLimitBytes = 8 * 1024 * 1024;
/** If the guest does not react within this time, it is asked again by another method. */
const askAgainMs = 3_000;
const askMs = 1_000;
/** If nothing reports that the guest is ready, it counts as ready when its process has run for this long. */
const calmStartMs = 1_000;

type WaitStatus = Evidence["waitStatus"];
type StopRequest = Evidence["stopRequest"];

export class SupervisedVm implements VmHandle {
  readonly identity: VmIdentity;
  readonly launchedMs?: number;
  readonly ended: Promise<VmExit>;
  readonly freezer: Freezer | undefined;
  readonly #dir: RunDir;
  readonly #mechanism: Mechanism;
  readonly #control: VmControl;
  readonly #isChild: boolean;
  readonly #watchdog: Watchdog;
  readonly #agent: Agent;
  readonly #console: ConsoleInput;
  readonly #counters: VmCounters;
  readonly #watch: NodeJS.Timeout;
  #settle: (exit: VmExit) => void = () => undefined;
  #exit: VmExit | null = null;
  #stopRequest: StopRequest = null;
  #isReporting = false;
  #ready = false;
  readonly #clock: GuestClock;
  #lateBoot: string | null = null;
  #closed = false;
  #lostGuard = false;
  #aliveMs: number | undefined;
  #killedMs: number | undefined;

  /**
   * `child`: the VM's process, or its guard, which ends after the VM. Null for an adopted VM, whose end is only visible
   * in /proc.
   */
  constructor(
    identity: VmIdentity,
    dir: RunDir,
    mechanism: Mechanism,
    child: ChildProcess | null,
    watchdog: Watchdog,
    launchedMs?: number,
  ) {
    this.identity = identity;
    if (launchedMs !== undefined) this.launchedMs = launchedMs;
    this.ended = new Promise((resolve) => (this.#settle = resolve));
    this.#dir = dir;
    this.#mechanism = mechanism;
    this.#isChild = child?.pid === identity.pid;
    this.#watchdog = watchdog;
    this.#agent = mechanism.agent?.(identity.name, dir) ?? new GuestAgent(identity.name, dir);
    this.#console = new ConsoleInput(identity.name, dir, mechanism.consoleSocket);
    this.#control = mechanism.control(identity, dir, () => this.#checkProcess());
    this.#clock = new GuestClock(this.#agent);
    if (this.#control.longPauses !== undefined) this.#control.longPauses.onEnd = () => void this.#clock.set();
    this.freezer = Freezer.of({ identity, dir, control: this.#control, renew: (untilMs) => this.renew(untilMs) });
    this.#counters = new VmCounters(identity, this.#control, this.#agent);
    this.#watch = setInterval(() => this.#checkProcessAndConsole(), watchIntervalMs).unref();
    if (child === null) void this.#agent.thaw?.();
    else this.#await(child);
  }

  get lostGuard(): boolean {
    return this.#lostGuard;
  }

  get aliveMs(): number | undefined {
    return this.#aliveMs;
  }

  get killedMs(): number | undefined {
    return this.#killedMs;
  }

  get closed(): boolean {
    return this.#closed;
  }

  get guest(): VmHandle["guest"] {
    return this.#control.guest;
  }

  get link(): VmHandle["link"] {
    return this.#control.link;
  }

  get admission(): VmHandle["admission"] {
    return this.#control.admission;
  }

  get bitmapTracker(): VmHandle["bitmapTracker"] {
    return this.#control.bitmapTracker;
  }

  get diskFault(): VmHandle["diskFault"] {
    return this.#control.diskFault;
  }

  get refusals(): VmHandle["refusals"] {
    return this.#control.refusals;
  }

  get wrongClock(): string | undefined {
    return this.#clock.problem;
  }

  get reachedNodes(): string | undefined {
    return this.#control.reachedNodes;
  }

  get diskStall(): VmHandle["diskStall"] {
    return this.#control.diskStall;
  }

  get blocked(): string | null | undefined {
    return this.#control.blocked;
  }

  async ready(deadlineMs: number): Promise<void> {
    const startMs = performance.now();
    const calmMs = startMs + calmStartMs;
    const seen = (await this.#upWatch()) ?? (async () => performance.now() >= calmMs);
    for (let attempt = 1; ; attempt++) {
      if ((await this.#isMarkedReady()) || (await seen())) return this.#markReady();
      if (this.#exit !== null) throw await this.#bootFailed(`ended before it was ready: ${this.#exit.how}`);
      const waitedMs = performance.now() - startMs;
      if (waitedMs >= deadlineMs) {
        const error = await this.#bootFailed(`was not ready within ${deadlineMs} ms`, "TIMEOUT");
        this.#lateBoot = await this.#lastSign();
        throw error;
      }
      assert(!this.#closed, "nobody waits on a closed handle");
      // Not in every iteration, because QEMU's main loop is busy during boot.
      const status = attempt % 64 === 0 ? await this.#control.status(1_000) : null;
      if (status === "internal-error") throw await this.#bootFailed("stopped in the accelerator: internal-error");
      await delay(this.#lateBoot === null ? pollIntervalMs : latePollMs);
    }
  }

  get lateBoot(): string | null {
    return this.#ready ? null : this.#lateBoot;
  }

  async status(deadlineMs: number): Promise<VmStatus> {
    if (this.#exit !== null || !isRunning(this.identity)) return "gone";
    const status = await this.#control.status(deadlineMs);
    if (!isRunning(this.identity)) return "gone";
    if (status !== "running") return status;
    if (await this.#isMarkedReady()) return "running";
    const isUp = await this.#upWatch();
    return isUp !== null && (await isUp()) ? "running" : "starting";
  }

  async sight(): Promise<Sighting | null> {
    const aliveMs = this.#findAlive();
    if (aliveMs === null) return null;
    const isFrozen = this.#isFrozen();
    this.#checkKill();
    const runs = !isFrozen && isActive(this.identity) && (await this.#control.isPaused?.()) !== true;
    const deadline = await readDeadline(this.#dir);
    if (isFrozen) return deadline && { aliveMs: Math.min(aliveMs, deadline.untilMs), runs, isFrozen, ...deadline };
    if (deadline === null) return null;
    if (aliveMs > deadline.untilMs) this.#noteKill(await readKilledMs(this.#dir, this.identity.pid));
    return { aliveMs, runs, ...deadline, ...(this.#killedMs !== undefined && { killedMs: this.#killedMs }) };
  }

  /** The clock is read afterwards, because the daemon may be suspended between the two readings. */
  #checkKill(): void {
    if (this.#killedMs === undefined && isKilled(this.identity)) this.#noteKill(sinceBootMs());
  }

  #noteKill(killedMs: number | undefined): void {
    if (killedMs !== undefined) this.#killedMs = Math.min(this.#killedMs ?? Infinity, killedMs);
  }

  /** Returns a time at which the process was alive, or null if it has ended. */
  #findAlive(): number | null {
    // The clock is read first, because the daemon may be suspended between the two readings.
    const nowMs = sinceBootMs();
    if (!isRunning(this.identity)) return null;
    this.freezer?.check();
    // A frozen guest is not overdue.
    if (!this.#isFrozen()) this.#aliveMs = nowMs;
    return nowMs;
  }

  /** Returns a function that checks whether the guest is ready; null if nothing reports it. */
  async #upWatch(): Promise<(() => Promise<boolean>) | null> {
    const check = this.#mechanism.isUp?.(this.#dir) ?? null;
    if (check !== null) return check;
    const line = this.#mechanism.readyLine === undefined ? readyLine : await this.#mechanism.readyLine(this.#dir);
    return line === null ? null : readyWatch(this.#dir, line);
  }

  async stop(options: StopOptions): Promise<VmExit> {
    if (await this.#goneWithin(0)) return this.ended;
    // A guest whose deadline passes while it shuts down is killed.
    void this.freezer?.forbid().catch(logUnexpected);
    const canReact = this.admission?.isAdmitted !== false && !this.#isFrozen();
    if (!options.force && canReact && (await this.#stopGracefully(options.graceMs))) return this.ended;
    if (this.#isFrozen()) await this.freezer?.kill();
    else if (await this.#quit()) return this.ended;
    if (signalKnown(this.identity, "SIGKILL")) this.#noteKill(sinceBootMs());
    if (await this.#goneWithin(forcedEnd.killMs)) return this.ended;
    const { name, pid } = this.identity;
    throw new UserError("DRIVER_FAILED", `${titleOf(name)}: process ${pid} does not end after SIGKILL`, {
      next: "The kernel holds it, probably in a disk or network wait; look at /proc/PID/stack, then stop it again.",
    });
  }

  /** Asks the process to end without a shutdown of its guest. Returns whether it has. */
  async #quit(): Promise<boolean> {
    await this.#note("kill");
    await this.#control.quit(forcedEnd.quitMs);
    await terminateOnce(this.identity, this.#dir);
    return this.#goneWithin(forcedEnd.terminateMs);
  }

  #isFrozen(): boolean {
    return this.freezer?.isFrozen === true;
  }

  get memory(): VmMemory | undefined {
    const { memory } = this.#control;
    if (memory === undefined) return undefined;
    const receive = async (pieces: AsyncIterable<Uint8Array>): Promise<void> => {
      await memory.receive(pieces);
      await this.#markReady(); // it was ready on its former worker
    };
    return {
      mirrorDisk: (target, signal, onProgress) => memory.mirrorDisk(target, signal, onProgress),
      acceptVolume: () => memory.acceptVolume(),
      send: (options) => memory.send(options),
      sent: () => memory.sent(),
      isAwaited: () => memory.isAwaited(),
      receive,
    };
  }

  get openView(): VmHandle["openView"] {
    const openView = this.#control.openView?.bind(this.#control);
    if (openView === undefined) return undefined;
    return async (tracking) => {
      let freeze: Freeze = { frozen: false, warning: "" };
      const atPoint = async (capture: () => Promise<void>): Promise<void> => {
        const agent = this.#agent;
        freeze = await (agent.whileFrozen?.(capture) ?? whileFrozen((...command) => agent.run(...command), capture));
      };
      const openNow = () => openView(atPoint);
      const view = await ((tracking && this.#control.trackWrites?.(tracking, openNow)) ?? openNow());
      return { ...view, ...freeze };
    };
  }

  get addresses(): VmHandle["addresses"] {
    const interfaces = this.#agent.interfaces?.bind(this.#agent);
    if (interfaces === undefined) return undefined;
    return async (spec) => guestAddresses(await interfaces(), spec, this.identity.uuid);
  }

  async counts(macs: readonly string[]): Promise<VmCounts | null> {
    return this.#closed || this.#exit !== null ? null : this.#counters.read(macs);
  }

  get mayBePaused(): VmHandle["mayBePaused"] {
    return this.#control.mayBePaused?.bind(this.#control);
  }

  get fitDisks(): VmHandle["fitDisks"] {
    const fit = this.#control.fitDisks?.bind(this.#control);
    // The size checks below apply only to files, not to volumes in Ceph.
    if (fit === undefined || this.admission !== undefined) return fit;
    return async (volume) => {
      // Otherwise a truncated file would be mistaken for one that has not been enlarged yet.
      if (await hasSizeRecord(this.#dir)) await requireIntactVolume(this.#dir, true);
      if (volume.diskMib > 0) await allowGrowth(this.#dir, volume);
      return fit(volume).finally(() => noteSize(this.#dir));
    };
  }

  get openScreen(): VmHandle["openScreen"] {
    return this.#control.openScreen?.bind(this.#control);
  }

  get connectUserPort(): VmHandle["connectUserPort"] {
    return this.#control.connectUserPort?.bind(this.#control);
  }

  get observe(): VmHandle["observe"] {
    const { observer } = this.#control;
    return observer?.listen.bind(observer);
  }

  get forwards(): VmHandle["forwards"] {
    return this.#control.forwards;
  }

  get links(): VmHandle["links"] {
    return this.#control.links;
  }

  get unansweredConnections(): VmHandle["unansweredConnections"] {
    return this.#control.unansweredConnections?.bind(this.#control);
  }

  type(data: Buffer): Promise<void> {
    return this.#console.write(data);
  }

  exec(argv: readonly string[], signal: AbortSignal, input?: GuestInput): AsyncIterable<GuestOutput> {
    return this.#agent.run(argv, signal, input);
  }

  async pause(deadlineMs: number): Promise<void> {
    await this.#settleAs("paused", deadlineMs, (leftMs) => this.#control.pause(leftMs));
  }

  async resume(deadlineMs: number): Promise<void> {
    await this.#settleAs("running", deadlineMs, (leftMs) => this.#control.resume(leftMs));
  }

  /** Repeats the request until the VM has the wanted status. */
  async #settleAs(
    wanted: "paused" | "running",
    deadlineMs: number,
    ask: (leftMs: number) => Promise<void>,
  ): Promise<void> {
    const end = performance.now() + deadlineMs;
    let status: VmStatus = "unresponsive";
    for (let leftMs = deadlineMs; leftMs > 0; leftMs = end - performance.now()) {
      status = await this.#control.status(Math.min(leftMs, Math.max(askMs, leftMs / 2)));
      // A blocked guest runs as soon as its disk works.
      if (status === wanted || (status === "blocked" && wanted === "running")) return;
      if (!isRunning(this.identity)) status = "gone";
      if (this.#closed || status === "internal-error" || status === "gone") break;
      await ask(Math.max(1, end - performance.now()));
      await delay(pollIntervalMs);
    }
    throw new UserError("DRIVER_FAILED", `${titleOf(this.identity.name)} did not become ${wanted}: it is ${status}`);
  }

  async renew(untilMs: number): Promise<void> {
    if (this.#exit !== null || this.#closed) return;
    await this.#watchdog.renew(untilMs);
    this.freezer?.noteDeadline(untilMs);
  }

  close(): void {
    this.#closed = true;
    clearInterval(this.#watch);
    this.freezer?.close();
    this.#control.close();
    this.#agent.close();
    this.#clock.close();
    this.#console.close();
  }

  /**
   * Asks the guest to shut down, repeatedly and with alternating methods, because a guest ignores requests while it
   * boots. The drivers that ask by SIGTERM send it only once. A whole operating system gets the second method only
   * after two thirds of its time, because Ctrl-Alt-Del can cut short a shutdown that is under way.
   */
  async #stopGracefully(graceMs: number): Promise<boolean> {
    const end = performance.now() + graceMs;
    const secondMethodMs = this.#mechanism.bootsFromDisk?.(this.#dir) === true ? end - graceMs / 3 : 0;
    await this.#note("stop");
    await this.#control.resume(Math.min(askMs, graceMs)); // a paused guest cannot react
    for (let again = false; ;) {
      const nowMs = performance.now();
      if (nowMs >= end || this.#isFrozen()) return false;
      if (!again || nowMs >= secondMethodMs) await this.#control.askToStop(again, Math.min(askMs, end - nowMs));
      const untilMs = nowMs < secondMethodMs ? secondMethodMs : end;
      if (await this.#goneWithin(Math.min(askAgainMs, Math.max(graceMs / 2, 100), untilMs - performance.now())))
        return true;
      again = !again || (nowMs < secondMethodMs && performance.now() >= secondMethodMs);
    }
  }

  /** Waits for at most `ms` until the VM has ended. */
  async #goneWithin(ms: number): Promise<boolean> {
    const end = performance.now() + ms;
    for (;;) {
      this.#checkProcess();
      if (this.#isReporting || this.#exit !== null) await this.ended;
      if (this.#exit !== null) return true;
      if (performance.now() >= end) return false;
      await delay(pollIntervalMs);
    }
  }

  /**
   * Records a request before it is sent, so that the reason for the VM's end is known even if this daemon dies in
   * between.
   */
  async #note(stopRequest: StopRequest): Promise<void> {
    this.#stopRequest = stopRequest;
    await writeJson(this.#dir, "asked.json", { asked: stopRequest }).catch(ignore("disk-full")); // a full disk must not prevent the stop
  }

  #checkProcess(): void {
    if (this.#findAlive() !== null) return;
    killLastThreads(this.identity);
    // For a child, the `exit` event follows, and has more information.
    if (!this.#isChild) void this.#reportExit(null);
  }

  /**
   * Observes the end of the child. It may have ended while its identity was being written; then the event has already
   * been emitted.
   */
  #await(child: ChildProcess): void {
    const { exitCode: code, signalCode: signal } = child;
    if (!this.#isChild) child.once("exit", () => this.#checkProcess());
    else if (code !== null || signal !== null) void this.#reportExit({ code, signal });
    else child.once("exit", (exitCode, signalCode) => void this.#reportExit({ code: exitCode, signal: signalCode }));
  }

  #checkProcessAndConsole(): void {
    this.#checkProcess();
    if (this.#ready) trimConsole(this.#dir, consoleLimitBytes).catch(ignore("absent", "disk-full")); // tried again the next time
  }

  async #reportExit(waitStatus: WaitStatus): Promise<void> {
    if (this.#isReporting) return;
    this.#isReporting = true;
    const noticedMs = sinceBootMs();
    const exit = await establishExit(this.#mechanism, this.#dir, waitStatus, this.#stopRequest, noticedMs);
    // If this fails, it is tried again when the VM starts again or is removed.
    await unlessStalled(this.#dir, async () => {
      await this.#mechanism.release?.(this.#dir).catch(ignore("POOL_UNAVAILABLE"));
      await removeArrivingVolume(this.#dir); // or the next live migration replaces it
    }).catch(ignore("POOL_UNAVAILABLE"));
    const hadLease = !(await isPastDeadline(this.#dir, noticedMs));
    this.#lostGuard = exit.how === "lease-expired" && hadLease && (await readFenced(this.#dir)) === null;
    const watchedMs = await readAliveMs(this.#dir, this.identity.pid);
    if (watchedMs !== undefined) this.#aliveMs = Math.max(this.#aliveMs ?? 0, watchedMs);
    this.#noteKill(await readKilledMs(this.#dir, this.identity.pid));
    this.#exit = exit;
    this.close();
    this.#settle(this.#exit);
  }

  async #markReady(): Promise<void> {
    this.#ready = true;
    // This may fail: the console contains the same information.
    await writeFile(join(this.#dir.path, "ready"), readyMarker(this.identity), { mode: 0o600 }).catch(
      ignore("disk-full"),
    );
  }

  /** Checks the marker file `ready`, which remains when the console is trimmed or the daemon restarts. */
  async #isMarkedReady(): Promise<boolean> {
    this.#ready ||= (await this.#read("ready")) === readyMarker(this.identity);
    return this.#ready;
  }

  async #lastSign(): Promise<string> {
    const line = await lastConsoleLine(this.#dir);
    return this.blocked ?? (line === null ? "its console is empty" : textOf(phrase("console-line", line)));
  }

  async #bootFailed(what: string, code: ErrorCode = "DRIVER_FAILED"): Promise<UserError> {
    const { name } = this.identity;
    const error = await driverError(this.#dir);
    const text = `${titleOf(name)} ${what}; ${await this.#lastSign()}${error === null ? "" : `; driver: ${error}`}`;
    return new UserError(code, text, {
      next: textOf(phrase("read-console", kindOf(name), shortName(name))),
    });
  }

  async #read(file: string): Promise<string> {
    return readFile(join(this.#dir.path, file), "utf8").catch(fallBack("", "absent"));
  }
}

/** Resolves when `child` exists; rejects if it could not be spawned. */
export async function spawned(child: ChildProcess): Promise<void> {
  if (child.pid !== undefined) return;
  const [error] = (await once(child, "error")) as [NodeJS.ErrnoException];
  throw error;
}

function readyMarker(identity: VmIdentity): string {
  return `${identity.pid} ${identity.startTime}\n`;
}
