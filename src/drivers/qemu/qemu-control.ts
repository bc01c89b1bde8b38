/** Controls a running QEMU by QMP. The connection stays open: when it breaks, the VM may have ended. */

import { once } from "node:events";
import { existsSync } from "node:fs";
import type { WaitingDisks } from "../../core/state-machine/model/disks/guest-layout.ts";
import type { Socket } from "node:net";
import { join } from "node:path";
import type { Duplex } from "node:stream";

import { SerialQueue } from "../../base/serial-queue.ts";
import { briefMs, hangMs, within } from "../../base/time-limits.ts";
import { fallBack, ignore, logUnexpected } from "../../base/os/expected-errors.ts";
import type { GuestMachine } from "../../core/state-machine/model/vms/qemu-record.ts";
import type { DeviceCount } from "../../monitoring/usage/meter.ts";
import type { AnchoredBitmaps } from "../disks/snapshots/dirty-bitmaps.ts";
import type { GuestDisks, RunDir, VmIdentity, VmStatus } from "../driver.ts";
import type { PointInTimeView, WriteTracking } from "../disks/snapshots/point-in-time-view.ts";
import type { VmControl } from "../mechanism.ts";
import { BackupBitmaps } from "./disks/backup-bitmaps.ts";
import { changeCd } from "./disks/cd-drive.ts";
import { DiskErrors } from "./disks/disk-errors.ts";
import { queueReader } from "./disks/disk-queues.ts";
import { raiseBacklog } from "./network/listen-backlog.ts";
import { LongPauses } from "./guests/long-pauses.ts";
import { GuestPause, removeMarker, writeMarker } from "./guest-pause.ts";
import { StallWatch } from "./disks/stall-watch.ts";
import { connectIn } from "../run-directory.ts";
import { commandLine } from "../vm-process.ts";
import { volumeOf } from "../disks/volumes/volume-choice.ts";
import { OpenedFile } from "./disks/opened-file.ts";
import { QemuAdmission, usesCephVolume } from "./disks/qemu-admission.ts";
import { NicLinks } from "./network/nic-links.ts";
import { PortForwards } from "./network/port-forwards.ts";
import { screenSocket } from "./qemu-arguments.ts";
import { openQemuView, releaseFormerView } from "./disks/qemu-view.ts";
import { describeProcess } from "./qemu-description.ts";
import { QemuDisks } from "./disks/qemu-disks.ts";
import { QemuMemory } from "./qemu-memory.ts";
import { QemuObserver } from "./qemu-observer.ts";
import { QmpClient, type QmpEvent } from "./qmp-client.ts";
import { type AskQemu, Qmp, type QmpArguments, QmpError } from "./qmp-commands.ts";
import { QmpConnection } from "./qmp-connection.ts";
import { isExiting, recordedState } from "./recorded-state.ts";
import { QemuLink } from "./links/qemu-link.ts";
import { TpmWriter } from "./tpm.ts";
import { UserPorts } from "./network/user-port.ts";
import type { DiskFault } from "../../core/state-machine/model/disks/volume-record.ts";
import { ownPath } from "../confinement/confined-directory.ts";

/** QMP's RunState (qapi/run-state.json) as a status of the driver. All other states mean that the guest runs. */
const statusWords: Readonly<Record<string, "paused" | "blocked" | "internal-error">> = {
  paused: "paused",
  "save-vm": "paused",
  "restore-vm": "paused",
  prelaunch: "paused",
  inmigrate: "paused",
  "finish-migrate": "paused",
  postmigrate: "paused",
  "internal-error": "internal-error",
  "io-error": "blocked",
};

interface BlockStats {
  readonly qdev?: string;
  readonly stats: { readonly rd_bytes: number; readonly wr_bytes: number };
}

/** Returns the file of the ISO image with this name, or null if this machine does not have it. */
export type CdPaths = (name: string | undefined) => Promise<string | null>;

export class QemuControl implements VmControl {
  readonly #dir: RunDir;
  readonly #pid: number;
  readonly #reachedNodes: () => string | undefined;
  readonly #connection: QmpConnection;
  readonly #ask: AskQemu;
  readonly #qmp: Qmp;
  readonly #pause: GuestPause;
  readonly observer: QemuObserver;
  readonly memory: QemuMemory;
  readonly link: QemuLink;
  readonly admission: QemuAdmission | undefined;
  /** Undefined if the volume is in Ceph. */
  readonly #file: OpenedFile | undefined;
  readonly #disks: QemuDisks;
  readonly bitmapTracker: BackupBitmaps;
  readonly #tpm: TpmWriter;
  readonly #cds: CdPaths;
  readonly forwards: PortForwards;
  readonly links: NicLinks;
  readonly #userPorts: UserPorts;
  readonly #diskErrors: DiskErrors;
  readonly #stalls: StallWatch;
  readonly longPauses = new LongPauses();
  /** Resolves when the unfinished disk operations of a former daemon are cleaned up. */
  readonly #released: Promise<void>;
  #guest: GuestMachine | undefined;
  #hasConnected = false;
  #isDescribing = false;
  #isEnding = false;
  readonly #leasePauses = new SerialQueue();
  #isEndingLeasePause = false;

  /** `hint` is called when the connection breaks. `bitmaps` are those that the volume had before this QEMU started. */
  constructor(
    dir: RunDir,
    hint: () => void,
    identity: Pick<VmIdentity, "pid" | "startTime">,
    cds: CdPaths = async () => null,
    bitmaps: AnchoredBitmaps | null = null,
    reachedNodes: () => string | undefined = () => undefined,
  ) {
    this.#reachedNodes = reachedNodes;
    const { pid } = identity;
    this.#cds = cds;
    this.#dir = dir;
    this.#pid = pid;
    const pause = new GuestPause(dir);
    this.#pause = pause;
    this.#connection = new QmpConnection(dir, identity, {
      onConnect: async () => {
        this.observer.noteConnection();
        await this.#readEvents();
        this.#diskErrors.check();
        void this.#endAfterShutdown();
      },
      onEvent: (event) => this.#noteEvent(event),
      onLoss: hint,
    });
    if (usesCephVolume(dir)) this.admission = new QemuAdmission(dir, identity, pause, () => this.#qmp.runState());
    else this.#file = new OpenedFile(dir, pid);
    this.#ask = (this.admission ?? this.#file)?.guard(this.#connection.ask) ?? this.#connection.ask;
    const qmp = new Qmp(this.#ask);
    this.#qmp = qmp;
    this.forwards = new PortForwards(qmp, pid);
    this.links = new NicLinks(qmp, pid);
    this.#userPorts = new UserPorts(qmp, pid);
    const observer = new QemuObserver(dir, qmp, pause);
    this.observer = observer;
    this.link = new QemuLink(dir, { pid, qmp, observer, requireConnection: () => this.#requireConnection() }, pause);
    this.memory = new QemuMemory(dir, qmp, this.link, pause);
    this.bitmapTracker = new BackupBitmaps(dir, qmp);
    if (bitmaps !== null) void this.bitmapTracker.inherit(bitmaps);
    this.#disks = new QemuDisks(dir, qmp, this.link, () => this.bitmapTracker.forget());
    this.#tpm = new TpmWriter(dir, (write) => this.link.asGuest(write));
    this.#diskErrors = new DiskErrors(dir, qmp, pause);
    this.#stalls = new StallWatch(queueReader(qmp.withLimit(Infinity), () => commandLine(pid)));
    this.#released = qmp
      .cleanUp((patient) => releaseFormerView(dir, patient).then(() => this.#disks.finishInterruptedResize()))
      .then(() => this.link.successor.endFormer())
      .catch(logUnexpected); // refused: the next backup or move tries again
    this.#describe();
  }

  /** Restores pause reasons from QEMU's event file. After a reconnect, it checks only for fencing. */
  async #readEvents(): Promise<void> {
    await this.admission?.readEvents();
    if (this.#hasConnected) return;
    this.#hasConnected = true;
    if (this.forwards.atLaunch().some(({ protocol }) => protocol === "tcp")) void raiseBacklog(this.#pid);
    await this.link.readEvents();
    const state = await recordedState(this.#dir);
    if (state === "sent") this.#pause.add("leaving");
    if (state === "stopped") this.longPauses.noteEarlierPause();
  }

  #noteEvent(event: QmpEvent): void {
    this.observer.noteEvent(event.event);
    this.link.noteEvent(event);
    this.admission?.noteEvent(event);
    this.longPauses.noteEvent(event.event, performance.now());
    if (event.event === "SHUTDOWN") void this.#endAfterShutdown();
    if (event.event === "BLOCK_IO_ERROR" && !this.link.hasFailed)
      this.#diskErrors.check(event.data["nospace"] === true);
  }

  async #requireConnection(): Promise<void> {
    const client = await this.#connection.connect(briefMs);
    if (!(client instanceof QmpClient)) throw new QmpError("qmp_capabilities", client);
  }

  /** Whether QEMU stays until `#endAfterShutdown`, to save the dirty bitmaps of a file or the TPM state in Ceph. */
  get #outlivesGuest(): boolean {
    return this.admission === undefined ? this.bitmapTracker.areLasting : this.#tpm.exists;
  }

  /** First makes QEMU treat a reboot as a shutdown, because a guest answers ctrl-alt-del with a reboot. */
  async askToStop(again: boolean, deadlineMs: number): Promise<void> {
    const shutdown = this.#outlivesGuest && { shutdown: "pause" };
    await this.#request("set-action", { reboot: "shutdown", ...shutdown }, deadlineMs);
    void this.#endAfterShutdown(); // in case that an earlier attempt has failed
    const keys = ["ctrl", "alt", "delete"].map((data) => ({ type: "qcode", data }));
    if (again) await this.#request("send-key", { keys }, deadlineMs);
    else await this.#request("system_powerdown", {}, deadlineMs);
  }

  /** Ends a QEMU whose guest has shut down, also if a former daemon has asked for that. The guest cannot continue. */
  async #endAfterShutdown(): Promise<void> {
    if (!this.#outlivesGuest || (await this.#runState(hangMs)) !== "shutdown" || this.#isEnding) return;
    this.#isEnding = true;
    await this.#tpm.flush();
    const keepsBitmaps = this.admission === undefined && this.diskFault === null;
    if (keepsBitmaps) await this.bitmapTracker.save(() => this.#connection.isClosed);
    await this.quit(hangMs);
    this.#isEnding = false;
  }

  async quit(deadlineMs: number): Promise<void> {
    await this.#request("quit", {}, deadlineMs);
  }

  async status(deadlineMs: number): Promise<Exclude<VmStatus, "starting" | "gone">> {
    const stops = this.link.stops;
    const hadLeasePause = this.#pause.has("lease-end");
    const word = await this.#runState(deadlineMs);
    // The driver ends these pauses by itself. If they counted, a user's pause would seem done, and end with them.
    const isForLink = (this.#pause.isPausedByLink && !this.#pause.has("arriving")) || this.link.stops !== stops;
    const wasPaused = isForLink || hadLeasePause || this.#pause.has("lease-end");
    if (word === null) return "unresponsive";
    if (word === "io-error" && this.#pause.has("user")) return "paused";
    if ((word === "paused" || word === "prelaunch") && wasPaused && !this.#pause.has("user")) return "running";
    return statusWords[word] ?? "running";
  }

  async mayBePaused(): Promise<boolean> {
    return (await recordedState(this.#dir)) !== "running";
  }

  async isPaused(): Promise<boolean> {
    const wasLaunchedPaused = commandLine(this.#pid).includes("-S");
    const [state, hasEnded] = await Promise.all([recordedState(this.#dir), isExiting(this.#dir)]);
    return hasEnded || (state === "initial" ? wasLaunchedPaused : state !== "running");
  }

  get diskFault(): DiskFault | null {
    if (this.#pause.has("lost-writes")) return "failed";
    return this.link.hasFailed ? null : this.#diskErrors.fault;
  }

  get blocked(): string | null {
    if (this.diskFault === "failed") return "its disk fails on its worker";
    return this.link.hasFailed ? "the replica of its disk has failed, and is being excluded" : this.#diskErrors.reason;
  }

  get reachedNodes(): string | undefined {
    return this.#reachedNodes();
  }

  get diskStall(): string | null {
    return this.#stalls.reason;
  }

  get refusals(): readonly string[] {
    return this.#connection.refusals.problems;
  }

  get guest(): GuestMachine | undefined {
    this.#describe(); // in case that an earlier attempt has failed
    return this.#guest;
  }

  #describe(): void {
    if (this.#guest !== undefined || this.#isDescribing) return;
    this.#isDescribing = true;
    describeProcess(this.#dir, this.#qmp)
      .then((guest) => (this.#guest = guest))
      .catch(ignore(QmpError)) // QEMU has ended, or does not answer
      .finally(() => (this.#isDescribing = false));
  }

  async pause(deadlineMs: number): Promise<void> {
    this.#pause.add("user");
    await writeMarker(this.#dir, "user").catch(ignore("disk-full"));
    await this.#request("stop", {}, deadlineMs);
  }

  async resume(deadlineMs: number): Promise<void> {
    // Connect first: some pause reasons are known only after `#readEvents`.
    if (!((await this.#connection.connect(deadlineMs)) instanceof QmpClient)) return;
    const pause = this.#pause;
    await pause.endMarked("resume");
    await this.link.completeJoin();
    if (pause.has("copy-failed") && (await this.#runState(deadlineMs)) === "postmigrate") pause.end("abort-move");
    await pause.resumeIfFree((command) => this.#request(command, {}, deadlineMs));
    // If the guest came from another worker, its bridges still send packets there until they see one from here.
    await this.#request("announce-self", { initial: 50, max: 550, rounds: 5, step: 100 }, deadlineMs);
  }

  pauseForLease(): void {
    if (this.#pause.has("lease-end")) return;
    this.#pause.add("lease-end");
    this.#changeLeasePause(async () => {
      // The marker comes first, so that the next daemon ends this pause.
      await writeMarker(this.#dir, "lease-end");
      await this.#qmp.withLimit(Infinity).ask("stop");
    });
  }

  endLeasePause(frozenMs: number): void {
    const isPaused = this.#pause.has("lease-end");
    this.longPauses.noteFreeze(frozenMs, isPaused);
    if (!isPaused || this.#isEndingLeasePause) return;
    this.#isEndingLeasePause = true;
    this.#changeLeasePause(async () => {
      // QEMU answers when it has flushed its disks. Some pause reasons are known only after the connection.
      await this.#qmp.cleanUp((patient) => patient.runState());
      this.#isEndingLeasePause = false;
      this.#pause.end("renewal");
      await this.#qmp.cleanUp((patient) => this.#pause.resumeIfFree((command) => patient.attempt(command)));
      // The marker goes last, because a daemon may die in between.
      if (!this.#connection.isClosed) await removeMarker(this.#dir, "lease-end");
    });
  }

  #changeLeasePause(work: () => Promise<void>): void {
    this.#leasePauses.run(work).catch(ignore("absent", "disk-full", QmpError));
  }

  async openView(atPoint: (capture: () => Promise<void>) => Promise<void>): Promise<PointInTimeView> {
    await this.#released;
    await this.#file?.require();
    await this.bitmapTracker.settled();
    await this.#tpm.flush();
    return this.memory.openView(
      async () => (await volumeOf(this.#dir).openRunningView(atPoint)) ?? openQemuView(this.#dir, this.#qmp, atPoint),
    );
  }

  async trackWrites(tracking: WriteTracking, openView: () => Promise<PointInTimeView>): Promise<PointInTimeView> {
    await this.#released;
    return this.bitmapTracker.track(tracking, openView);
  }

  async fitDisks(volume: GuestDisks): Promise<WaitingDisks | null> {
    await this.#released;
    return this.memory.changeDisks(() => this.#fit(volume));
  }

  async #fit(volume: GuestDisks): Promise<WaitingDisks | null> {
    await this.#file?.require();
    const waiting = volume.diskMib === 0 ? null : await this.#disks.fit(volume);
    const hasDrive = await changeCd(this.#qmp, await this.#cds(volume.cdrom));
    const names = hasDrive || volume.cdrom === undefined ? [] : [volume.cdrom];
    if (waiting === null && names.length === 0) return null;
    const layout = await this.#disks.layout(volume);
    return { ...(waiting ?? { names, reason: "it has no second CD drive yet" }), layout };
  }

  /** These are the requests of the guest, without those of backups, moves and the replica. */
  async diskCounts(): Promise<readonly DeviceCount[]> {
    const found = await this.#qmp.must<readonly BlockStats[]>("query-blockstats");
    const timeMs = performance.now();
    return found.flatMap(({ qdev, stats }) =>
      qdev ? [{ device: qdev, timeMs, input: stats.rd_bytes, output: stats.wr_bytes }] : [],
    );
  }

  /** Only machines like a PC have a screen. */
  async openScreen(): Promise<Duplex | null> {
    if (!existsSync(join(this.#dir.path, ownPath(this.#dir, screenSocket)))) return null;
    const screen = connectIn(this.#dir, screenSocket);
    await once(screen, "connect");
    return screen;
  }

  connectUserPort(port: number): Promise<Socket> {
    return this.#userPorts.connect(port);
  }

  unansweredConnections(port: number): Promise<readonly number[]> {
    return this.#userPorts.unanswered(port);
  }

  close(): void {
    this.#tpm.close();
    this.#diskErrors.close();
    this.#stalls.close();
    this.#connection.close();
  }

  /** Returns null if QEMU has not said within `deadlineMs` what its state is. */
  #runState(deadlineMs: number): Promise<string | null> {
    const asked = this.#qmp.withLimit(deadlineMs).runState().catch(fallBack(null, QmpError));
    return within(deadlineMs, asked, null);
  }

  /** Sends a command, and waits for at most `deadlineMs`. The caller learns its effect from `status` or /proc. */
  async #request(command: string, args: QmpArguments, deadlineMs: number): Promise<void> {
    await within(deadlineMs, this.#ask(command, args, deadlineMs), null);
  }
}
