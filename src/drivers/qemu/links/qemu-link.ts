/**
 * Links a running QEMU with the replica of its volume, on another worker (`spec/Replicas.tla`). QEMU then answers a
 * write or a flush when both files have it. After an error it pauses the guest and keeps the request.
 *
 *     top ─┬─ not linked: the file
 *          └─ linked: both (quorum, 2 of 2) ─┬─ mine (the file, opened again)
 *                                            └─ copy (NBD) ══ TLS ══ qemu-nbd (`copy-server.ts`)
 *
 * All of this is below `top`, so devices, ranges and views of the volume do not notice it.
 */

import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, stat, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { assert } from "../../../base/assert.ts";
import { UserError } from "../../../base/errors.ts";
import { ignore, logUnexpected } from "../../../base/os/expected-errors.ts";
import { SerialQueue } from "../../../base/serial-queue.ts";
import { briefMs } from "../../../base/time-limits.ts";
import type { CopyTarget, OnProgress, PatchReceiver, RunDir, VmLink, VolumeGrowth } from "../../driver.ts";
import type { VmCommand } from "../../mechanism.ts";
import { readJson, writeJson, volumePath } from "../../run-directory.ts";
import { bitmapBytes, bitmapsOf, ChangedBlocks } from "./changed-blocks.ts";
import { type GuestPause, hasMarker, pauseMarkers, removeMarker, writeMarker } from "../guest-pause.ts";
import { hasCopyFailed, hasLostWrites, linkedMarker } from "./link-events.ts";
import { writeKey } from "./link-key.ts";
import { FillJob, lastRound } from "./fill-job.ts";
import { failure, linkDirectoryName, LinkNodes, nodes, type QemuCommands } from "./link-nodes.ts";
import { PacedJobs } from "./paced-jobs.ts";
import { QemuSuccessor } from "./qemu-successor.ts";
import { rangePrefix } from "../qemu-arguments.ts";
import type { QmpEvent } from "../qmp-client.ts";
import { type Qmp, type QmpArguments, QmpError } from "../qmp-commands.ts";
import { isExiting } from "../recorded-state.ts";
import { blockNodes, rangesIn } from "../disks/block-nodes.ts";
import { chunkBytes } from "../../disks/volumes/chunk-reader.ts";
import { forTemporary, removeTemporary, removeTree } from "../../disks/permits/destructive-calls.ts";

/** The mtime of this file is the time of the last comparison. The file outlives links and daemons. */
const comparedFile = "copy-compared";
const bitmap = "unsent";

/** A QEMU that is killed breaks its link a moment before its process is gone. */
const endingMs = 2_000;

const stoppedStates: ReadonlySet<unknown> = new Set(["paused", "io-error", "prelaunch"]);

export interface LinkedQemu extends QemuCommands {
  /** Throws if QEMU accepts no connection for some seconds, as it does while it waits for a copy that hangs. */
  requireConnection?(): Promise<void>;
}

type RunJob = (paced: QmpArguments) => Promise<void>;

interface Statistics {
  readonly stats: { readonly wr_operations: number };
}

export function linkDirectory(dir: RunDir): RunDir {
  return { path: join(dir.path, linkDirectoryName) };
}

/** Returns a command whose guest stays paused until it is linked with the replica `since`, or `detach` is called. */
export async function awaitingLink(
  command: VmCommand,
  dir: RunDir,
  since: number,
  isArriving: boolean,
): Promise<VmCommand> {
  await mkdir(linkDirectory(dir).path, { mode: 0o700 });
  await writeJson(dir, pauseMarkers["awaits-link"], { since });
  if (!isArriving) return { ...command, argv: [...command.argv, "-S"] };
  await writeMarker(dir, "arriving");
  return command;
}

export class QemuLink implements VmLink {
  readonly #dir: RunDir;
  readonly #qemu: LinkedQemu;
  readonly #pause: GuestPause;
  readonly #own: RunDir;
  readonly #nodes: LinkNodes;
  readonly #changes: ChangedBlocks;
  readonly #job: FillJob;
  readonly successor: QemuSuccessor;
  readonly #queue = new SerialQueue();
  #isFilling = false;
  /** Earlier events are not about the present link. */
  #beganMs = 0;
  #keepsFailedWrite = false;
  #paced: { readonly pace: CopyTarget["pace"]; readonly jobs: PacedJobs } | undefined;
  /** Incremented at the start and at the end of each pause that this class causes. */
  stops = 0;
  hasFailed = false;
  sendsInBackground = false;
  onFailure: () => void = () => undefined;
  onGrowth: ((growth: VolumeGrowth) => Promise<void>) | null = null;

  constructor(dir: RunDir, qemu: LinkedQemu, pause: GuestPause) {
    this.#dir = dir;
    this.#qemu = qemu;
    this.#pause = pause;
    this.#nodes = new LinkNodes(dir, qemu);
    this.#changes = new ChangedBlocks(qemu.qmp);
    this.#job = new FillJob(this.#nodes, "fill", nodes.copy);
    this.successor = new QemuSuccessor(dir, qemu, this.#nodes);
    this.#own = linkDirectory(dir);
  }

  get exists(): boolean {
    return existsSync(this.#own.path);
  }

  async isAwaited(since: number): Promise<boolean> {
    const awaited = await readJson(this.#dir, pauseMarkers["awaits-link"]);
    return awaited?.["since"] === since && (await this.storedName()) === null;
  }

  async name(): Promise<string | null> {
    // A former daemon died while it had the guest paused. Only `detach` resumes the guest.
    if (hasMarker(this.#dir, "link-work") || this.#pause.has("awaits-link")) return null;
    const link = await this.storedName();
    if (link === null) return null;
    await this.#qemu.requireConnection?.();
    if ((await this.#nodes.belowTop()) !== nodes.both) return null;
    return (await hasCopyFailed(this.#dir, this.#own)) ? null : link;
  }

  async storedName(): Promise<string | null> {
    const { link } = (await readJson(this.#own, "link.json")) ?? {};
    return typeof link === "string" ? link : null;
  }

  async storedHost(): Promise<string | null> {
    const { host } = (await readJson(this.#own, "link.json")) ?? {};
    return typeof host === "string" ? host : null;
  }

  /** Must be called with every event of QEMU. It delays repeated events, so one may be about the former link. */
  noteEvent({ event, data, timeMs }: QmpEvent): void {
    if (event === "BLOCK_IO_ERROR" || event === "RESUME") this.#keepsFailedWrite = event !== "RESUME";
    if (event === "QUORUM_REPORT_BAD" && data["node-name"] === nodes.mine && data["type"] === "flush")
      this.#pause.add("lost-writes");
    if (timeMs < this.#beganMs) return;
    const isOfCopy = event === "QUORUM_REPORT_BAD" && data["node-name"] === nodes.copy;
    if (this.exists && (isOfCopy || (event === "BLOCK_IO_ERROR" && this.#isFilling))) this.#fail();
  }

  /** Finds the failures that came before this daemon connected to QEMU. */
  async readEvents(): Promise<void> {
    if (!this.exists) return;
    if (await hasLostWrites(this.#dir)) this.#pause.add("lost-writes");
    if (await hasCopyFailed(this.#dir, this.#own)) this.#fail();
  }

  #fail(): void {
    this.hasFailed = true;
    this.#pause.add("copy-failed");
    this.onFailure();
  }

  /**
   * Runs `work`, which opens the file again or gives it this size. A replica that is in sync grows with it, and stays
   * in sync.
   */
  async enlarge(bytes: number, work: () => Promise<void>): Promise<void> {
    const isDone = await this.#queue.run(async () => {
      if (this.exists) return false;
      // The dirty bitmaps do not survive reopening the node, and the replica has the old size anyway.
      await this.#changes.forget();
      await work();
      return true;
    });
    if (isDone) return;
    if (this.onGrowth !== null) return this.onGrowth({ bytes, relink: (target) => this.relink(target, work) });
    throw new UserError("CONFLICT", "the replica of the disk is being filled", {
      next: "The VM gets its disks as soon as that has ended.",
    });
  }

  /** NBD cannot change the size of a connection, so growth needs another one, too. */
  relink(target: CopyTarget, work?: () => Promise<void>): Promise<void> {
    const relink = async (): Promise<void> => {
      await this.successor.endIfAny();
      await writeJson(this.#dir, pauseMarkers["awaits-link"], { since: target.since });
      this.#pause.add("awaits-link");
      await this.#nodes.leaveFlushed();
      await this.#changes.forget();
      await this.#nodes.disconnect();
      await work?.();
      await writeKey(this.#own.path, target.key);
      await this.#nodes.connect(target);
      await writeJson(this.#own, "link.json", { link: target.link, host: target.host });
      await this.#enterEqual(target.link);
    };
    return this.#queue.run(async () => {
      if (this.#pause.has("leaving")) throw failure("the VM moves to another worker");
      return this.#stopEqualFor(relink);
    });
  }

  /**
   * Runs `work` with the guest paused and both files equal. A marker file exists during the whole pause. Without it, a
   * restarted daemon would find a valid link, and leave the guest paused.
   */
  async #stopEqualFor<T>(work: () => Promise<T>): Promise<T> {
    await writeMarker(this.#dir, "link-work");
    return this.#stopFor(() => this.#requireEqual().then(work)).finally(() => removeMarker(this.#dir, "link-work"));
  }

  /** Throws after a failed write, which may have reached only one of the two files. */
  async #requireEqual(): Promise<void> {
    const status = await this.#status();
    if (status !== "paused" || this.hasFailed || this.#pause.has("lost-writes") || this.#keepsFailedWrite)
      throw failure("a write of the guest has failed");
  }

  base(): Promise<{ readonly base: string; readonly isNew: boolean }> {
    return this.#queue.run(async () => {
      const known = await this.#changes.base();
      if (known !== "") return { base: known, isNew: false };
      const base = randomUUID();
      await this.#changes.begin(base);
      await this.noteCompared();
      return { base, isNew: true };
    });
  }

  forgetDurable(makeDurable: () => Promise<unknown>): Promise<void> {
    return this.#changes.age(async () => {
      await makeDurable();
      if (this.hasFailed) throw failure("a write to the copy has failed");
    });
  }

  distrust(): Promise<void> {
    return this.#queue.run(() => this.#changes.forget());
  }

  async comparedMs(): Promise<number> {
    return (await stat(join(this.#dir.path, comparedFile)).catch(ignore("absent")))?.mtimeMs ?? 0;
  }

  async noteCompared(atMs = Date.now()): Promise<void> {
    const path = join(this.#dir.path, comparedFile);
    await writeFile(path, "\n", { mode: 0o600 })
      .then(() => utimes(path, atMs / 1_000, atMs / 1_000))
      .catch(ignore("disk-full"));
  }

  async amongDisks(chunkIndexes: readonly number[]): Promise<readonly number[]> {
    const sizes = await blockNodes(this.#qemu.qmp);
    const isIn = (range: string, chunkIndex: number): boolean => {
      const offset = chunkIndex - Number(range.slice(rangePrefix.length));
      return offset >= 0 && offset * chunkBytes < (sizes.get(range) ?? 0);
    };
    const ranges = rangesIn(sizes);
    return chunkIndexes.filter((chunkIndex) => ranges?.some((range) => isIn(range, chunkIndex)) ?? true);
  }

  async whilePaused<T>(work: () => Promise<T>): Promise<T> {
    const compare = async (): Promise<T> => {
      const result = await work();
      if ((await this.#status()) === "running") throw failure("the guest was resumed meanwhile");
      return result;
    };
    return this.#queue.run(async () => {
      if (this.#pause.has("leaving")) throw failure("the VM moves to another worker");
      return this.#stopEqualFor(compare);
    });
  }

  holdAfter<T>(since: number, work: () => Promise<T>): Promise<T> {
    return this.whilePaused(async () => {
      if (this.#pause.has("awaits-link") || (await this.#nodes.belowTop()) !== nodes.both)
        throw failure("the link to its second copy was interrupted");
      const result = await work();
      await this.#requireEqual();
      // While `link.json` exists, the next daemon takes this for an interrupted link, and excludes the replica.
      await writeJson(this.#dir, pauseMarkers["awaits-link"], { since, isSwapped: true });
      this.#pause.add("awaits-link");
      return result;
    });
  }

  async leaveFor(since: number): Promise<void> {
    const held = await readJson(this.#dir, pauseMarkers["awaits-link"]);
    if (held?.["since"] !== since || this.#pause.has("lost-writes")) throw failure("the guest waits for its own disk");
    await this.cut();
    await this.#whileStopped(async () => {
      await this.#nodes.leaveQuorum();
      await this.#changes.forget();
      await this.#nodes.disconnect();
      this.#pause.end("swap");
      this.hasFailed = false;
      this.#beganMs = Infinity;
      for (const name of ["linked.json", "link.json"]) await removeTemporary(join(this.#own.path, name));
    });
  }

  async keep(): Promise<void> {
    await this.successor.endIfAny();
    const isHeld = (await readJson(this.#dir, pauseMarkers["awaits-link"]))?.["isSwapped"] === true;
    if (!isHeld || (await this.storedName()) === null) return;
    // This does not use `stop`, which would flush a replica that nobody watches.
    await this.#queue.run(async () => {
      await this.#pause.endMarked("link");
      this.stops += 1;
      await this.#pause.resumeIfFree((command) => this.#qemu.qmp.withLimit(Infinity).must(command));
    });
  }

  async attach(target: CopyTarget, onProgress: OnProgress): Promise<void> {
    await this.#connect(target);
    await this.#filling(() =>
      target.isEqual === true ? this.#linkEqual(target) : this.#fillAndLink(target, onProgress),
    );
  }

  async #connect(target: CopyTarget): Promise<void> {
    if (this.#pause.has("lost-writes")) throw failure("the guest waits for its own disk");
    this.#beganMs = Date.now();
    await this.#queue.run(() => writeKey(this.#own.path, target.key));
    await this.#queue.run(async () => {
      // The volume may have grown before the link directory existed, so check its size again.
      if ((await stat(volumePath(this.#dir))).size !== target.bytes) throw failure("the disk has just grown");
      if ((await this.#status()) === "io-error") throw failure("the guest waits for its own disk");
    });
    await this.#nodes.requireSupport();
    await writeJson(this.#own, "link.json", { link: target.link, host: target.host });
    await this.#nodes.connect(target);
  }

  #filling(work: () => Promise<void>): Promise<void> {
    this.#isFilling = true;
    return work().finally(() => (this.#isFilling = false));
  }

  changedBytes(): Promise<number> {
    return this.#changes.dirtyBytes();
  }

  async sendPatch(target: CopyTarget, receiver: PatchReceiver<unknown>, onProgress: OnProgress): Promise<void> {
    await receiver.watched(target, () => this.#connect(target));
    const jobs = this.#jobsOf(target);
    const file = await this.#nodes.belowTop();
    const round = async (): Promise<void> => {
      const paced = async (send: RunJob): Promise<void> => jobs.round(await this.#unsent(file), send);
      const sentBytes = await this.#sendDirty(target, receiver, paced, onProgress);
      await this.#run("block-dirty-bitmap-remove", { node: file, name: bitmap });
      await receiver.apply(sentBytes);
    };
    await this.#filling(() => this.#changes.advance(round));
  }

  async sendLastPatch(target: CopyTarget, receiver: PatchReceiver<CopyTarget>): Promise<void> {
    await receiver.watched(target, () => this.#connect(target));
    const jobs = this.#jobsOf(target);
    const file = await this.#nodes.belowTop();
    const round = async (): Promise<void> => {
      const next = await receiver.apply(await this.#sendDirty(target, receiver, (send) => jobs.lastRound(send)));
      await writeKey(this.#own.path, next.key);
      await writeJson(this.#own, "link.json", { link: next.link, host: next.host });
      await receiver.watched(next, async () => {
        await this.#nodes.connect(next);
        const unsentBytes = await this.#unsent(file);
        if (unsentBytes !== 0) throw failure("the disk was written while the guest stood still");
        await this.#run("block-dirty-bitmap-remove", { node: file, name: bitmap });
        await this.#changes.begin(next.link);
        await this.#enterQuorum(next, unsentBytes);
      });
    };
    await this.#filling(() => this.#whileStopped(round));
  }

  /** The rounds of one resync share their pace. */
  #jobsOf({ pace }: CopyTarget): PacedJobs {
    const run = (command: string, args: QmpArguments): Promise<unknown> => this.#nodes.run(command, args);
    if (this.#paced === undefined || this.#paced.pace !== pace)
      this.#paced = { pace, jobs: new PacedJobs(this.#job.id, run, pace) };
    return this.#paced.jobs;
  }

  /**
   * Sends the dirty blocks to a patch, and disconnects from its server. A backup job sends them as they were at its
   * start, so the patched replica equals the volume at that moment. Returns the number of sent bytes.
   */
  async #sendDirty(
    target: CopyTarget,
    receiver: PatchReceiver<unknown>,
    paced: (send: RunJob) => Promise<void>,
    onProgress?: OnProgress,
  ): Promise<number> {
    let sentBytes = 0;
    const noteProgress: OnProgress = (progress) => {
      sentBytes = progress.total;
      onProgress?.(progress);
    };
    await receiver.watched(target, async () => {
      const file = await this.#nodes.belowTop();
      await this.#run("block-dirty-bitmap-add", { node: file, name: bitmap, granularity: bitmapBytes });
      if (!(await this.#changes.markIn(file, bitmap, target.base))) throw failure("the disk has just changed");
      await paced((pace) => this.#sendUnsent(file, pace, noteProgress));
      // The server writes its tables only now. If that fails, the patch is refused.
      await this.#run("human-monitor-command", { "command-line": `qemu-io ${nodes.copy} flush` });
    });
    await this.cut();
    await this.#nodes.disconnect();
    if (this.hasFailed) throw failure("a write of the guest has failed");
    return sentBytes;
  }

  #sendUnsent(file: string, paced: QmpArguments, onProgress?: OnProgress): Promise<void> {
    return this.#job.send("blockdev-backup", { device: file, sync: "incremental", bitmap, ...paced }, onProgress);
  }

  /** Links the stopped guest with a copy that is equal to its volume. */
  async #enterQuorum(target: CopyTarget, unsentBytes: number): Promise<void> {
    assert(this.#pause.has("link-work"), "no guest writes between the last round and the link");
    const marker = await linkedMarker(this.#dir, target);
    await this.#nodes.enterQuorum(unsentBytes);
    await writeJson(this.#own, "linked.json", marker).catch(ignore("disk-full")); // for `endLink`
  }

  async join(target: CopyTarget): Promise<void> {
    await writeKey(this.#own.path, target.key);
    await this.#nodes.requireSupport();
    await this.#nodes.connect(target);
    await writeJson(this.#own, "link.json", { link: target.link, host: target.host });
    // Safe to write early: only a guest that has run can shut down cleanly, and it runs only with this link or after
    // `detach`.
    await writeJson(this.#own, "linked.json", { since: target.since });
  }

  /** Links the guest at the target of a live migration. Both files were flushed when the source suspended it. */
  async completeJoin(): Promise<void> {
    if (!this.#pause.has("arriving")) return;
    await this.#queue.run(async () => {
      await this.#nodes.activate();
      const link = await this.storedName();
      if (link !== null) await this.#enterEqual(link).catch(logUnexpected); // the guest waits for `detach`
      await this.#pause.endMarked("arrive");
    });
  }

  /**
   * Calls `begin` to start a live migration, after all queued link work. Throws if the link is broken or keeps the
   * guest paused. This class does not pause the guest afterwards.
   */
  beginMove(linkedSince: number | undefined, begin: () => void): Promise<void> {
    return this.#queue.run(async () => {
      if (this.#pause.isPausedByLink || this.hasFailed) throw failure("the guest waits for its disk");
      if (linkedSince !== undefined && (await this.name())?.startsWith(`${linkedSince}-`) !== true)
        throw failure("the link to its second copy was interrupted");
      await this.successor.endIfAny();
      begin();
    });
  }

  /** Runs `write` while the guest could write, too, and no link changes. Returns false if the guest cannot. */
  asGuest(write: (qmp: Qmp) => Promise<void>): Promise<boolean> {
    return this.#queue.run(async () => {
      if (this.#pause.isPausedByLink || this.hasFailed || this.#pause.has("leaving")) return false;
      // The last state of a TPM may come after the shutdown of its guest.
      if (!["running", "shutdown"].includes(await this.#status())) return false;
      await write(this.#qemu.qmp);
      return true;
    });
  }

  /** Sends what the copy lacks, then in rounds what the guest has written meanwhile. */
  async #fillAndLink(target: CopyTarget, onProgress: OnProgress): Promise<void> {
    const { link, base, pace } = target;
    const jobs = new PacedJobs(this.#job.id, (command, args) => this.#nodes.run(command, args), pace);
    const file = await this.#nodes.belowTop();
    await this.#run("block-dirty-bitmap-add", { node: file, name: bitmap, granularity: bitmapBytes });
    if (base === "") await jobs.mirror((paced) => this.#sendAll(paced, onProgress));
    else if (!(await this.#changes.markIn(file, bitmap, base))) throw failure("the disk has just changed");
    const rest = (paced: QmpArguments, shown?: OnProgress): Promise<void> => this.#sendUnsent(file, paced, shown);
    for (let round = 0; round < lastRound.after; round++) {
      const bytes = await this.#unsent(file);
      if (bytes <= lastRound.bytes) break;
      await jobs.round(bytes, (paced) => rest(paced, round === 0 && base !== "" ? onProgress : undefined));
    }
    await this.#whileStopped(async () => {
      await jobs.lastRound(rest);
      const unsentBytes = await this.#unsent(file);
      if (unsentBytes !== 0) throw failure("the disk was written while the guest stood still");
      if (base === "") await this.#changes.begin(link);
      await this.#run("block-dirty-bitmap-remove", { node: file, name: bitmap });
      await this.#enterQuorum(target, unsentBytes);
    });
  }

  #linkEqual(target: CopyTarget): Promise<void> {
    return this.#whileStopped(async () => {
      const isSwapped = (await readJson(this.#dir, pauseMarkers["awaits-link"]))?.["isSwapped"] === true;
      if ((await this.#status()) !== (isSwapped ? "paused" : "prelaunch"))
        throw failure("the guest has run without it");
      const marker = await linkedMarker(this.#dir, { ...target, forgetsFormerLinks: isSwapped });
      await this.#enterEqual(target.link);
      await writeJson(this.#own, "linked.json", marker).catch(ignore("disk-full")); // for `endLink`
    });
  }

  /** Links a waiting guest with a replica that is equal and durable, and ends that reason for its pause. */
  async #enterEqual(link: string): Promise<void> {
    assert(!this.#pause.mayResume, "no guest writes before its copy in sync is linked");
    await this.#changes.begin(link);
    await this.#nodes.enterQuorum();
    await this.#pause.endMarked("link");
  }

  /**
   * Sends the whole volume by a mirror job, the only kind that preserves holes. The job reads a separate node, so the
   * guest does not wait for it.
   */
  async #sendAll(paced: QmpArguments, onProgress: OnProgress): Promise<void> {
    await this.#nodes.addSource(nodes.source);
    this.sendsInBackground = true;
    try {
      await this.#job.send("blockdev-mirror", { device: nodes.source, sync: "full", ...paced }, onProgress);
    } finally {
      this.sendsInBackground = false;
    }
    await this.#nodes.remove(nodes.source);
  }

  async #unsent(file: string): Promise<number> {
    const found = (await bitmapsOf(this.#qemu.qmp, file)).find(({ name }) => name === bitmap);
    if (found === undefined) throw failure("the disk has just changed");
    return found.count;
  }

  async progress(): Promise<number> {
    if (this.#isFilling) return this.#job.progress();
    const devices = (await this.#run("query-blockstats")) as readonly Statistics[];
    return devices.reduce((sum, { stats }) => sum + stats.wr_operations, 0);
  }

  probe(): Promise<void> {
    return this.#nodes.probe(nodes.copy);
  }

  async ping(): Promise<void> {
    const answer = await this.#qemu.qmp.withLimit(briefMs).ask("query-yank", {}, true);
    if (answer.kind === "ended" || answer.kind === "late") throw new QmpError("query-yank", answer);
  }

  async hasEnded(): Promise<boolean> {
    const { kind } = await this.#qemu.qmp.withLimit(endingMs).ask("query-status");
    return kind === "ended" || (kind === "late" && (await isExiting(this.#dir)));
  }

  cut(): Promise<void> {
    return this.#nodes.cut();
  }

  /** Each step may have been done already, or never have been needed. */
  async detach(): Promise<void> {
    if (!this.exists) return;
    await this.#qemu.requireConnection?.();
    await this.cut();
    if (this.#pause.has("lost-writes")) return;
    await this.successor.endIfAny();
    await this.#job.cancel();
    await this.#whileStopped(async () => {
      if ((await this.#nodes.belowTop()) === nodes.both) await this.#nodes.leaveQuorum();
      await this.#nodes.attempt("block-dirty-bitmap-remove", { node: await this.#nodes.belowTop(), name: bitmap });
      await this.#pause.endMarked("unlink");
      this.hasFailed = false;
      this.#beganMs = Infinity;
    });
    await this.#nodes.disconnect();
    await removeTree(forTemporary, this.#own.path);
    this.#pause.end("unlink"); // a resize may have begun to link it again
  }

  /**
   * Runs `work` with the guest paused. Afterwards the guest resumes if `GuestPause` has no other reason to keep it
   * paused, even if it was already paused before this call.
   */
  #whileStopped<T>(work: () => Promise<T>): Promise<T> {
    return this.#queue.run(() => this.#stopFor(work));
  }

  async #stopFor<T>(work: () => Promise<T>): Promise<T> {
    this.#pause.add("link-work");
    this.stops += 1;
    try {
      await this.#run("stop");
      if ((await this.#status()) === "running") throw failure("the guest was resumed meanwhile");
      return await work();
    } finally {
      // A `stop` that timed out still takes effect, so wait for the run state without a timeout.
      const qmp = this.#qemu.qmp.withLimit(Infinity);
      const status = await qmp.runState().finally(() => this.#pause.end("finish-link-work"));
      this.stops += 1;
      if (stoppedStates.has(status)) await this.#pause.resumeIfFree((command) => qmp.must(command));
    }
  }

  #status(): Promise<string> {
    return this.#qemu.qmp.runState();
  }

  #run(command: string, args: QmpArguments = {}): Promise<unknown> {
    return this.#nodes.run(command, args);
  }
}
