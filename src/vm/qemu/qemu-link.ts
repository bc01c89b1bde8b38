/**
 * Links a running QEMU with the second copy of its volume, on another worker (`spec/Replicas.tla`). QEMU then answers a
 * write or a flush when both files have it. After an error it pauses the guest and keeps the request.
 *
 *     top ─┬─ not linked: the file
 *          └─ linked: both (quorum, 2 of 2) ─┬─ mine (the file, opened again)
 *                                            └─ copy (NBD) ══ TLS ══ qemu-nbd (`copy-server.ts`)
 *
 * All of this is below `top`, so devices, ranges and holds of the volume do not notice it.
 */

import { randomUUID } from "node:crypto";
import { lookup } from "node:dns/promises";
import { existsSync } from "node:fs";
import { mkdir, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { UserError } from "../../base/errors.ts";
import { volumeFile, volumePath } from "../volume-file.ts";
import type { CopyTarget, OnProgress, RunDir, VmLink } from "../driver.ts";
import type { VmCommand } from "../mechanism.ts";
import { readJson, writeJson } from "../run-directory.ts";
import { bitmapBytes, bitmapsOf, ChangedBlocks } from "./changed-blocks.ts";
import { keyName, writeKey } from "./link-key.ts";
import { volumeNode, rangePrefix } from "./qemu-arguments.ts";
import type { QmpArguments, QmpEvent } from "./qmp-client.ts";
import { whileAllowed } from "./user-network.ts";
import { blockNodes, rangesIn } from "./block-nodes.ts";
import { chunkBytes } from "../chunk-reader.ts";

const directory = "link";
/** Its time is that of the last comparison. It outlives links and daemons. */
const comparedFile = "copy-compared";
const awaitedFile = "awaited.json";
const nodes = { both: "both", mine: "mine", copy: "copy", none: "none", alone: "alone", source: "source" } as const;
const [job, bitmap, keyObject] = ["fill", "unsent", "link-key"];
/** A copy that hangs is cut off earlier. This limit is for a machine whose own disk is very slow. */
const answerMs = 60_000;
/** The guest is stopped for the last round of the fill when so little is left, or after the other rounds. */
const lastRound = { bytes: 1024 * 1024, after: 8 };

const stoppedStates: ReadonlySet<unknown> = new Set(["paused", "io-error", "prelaunch"]);

export interface LinkedQemu {
  readonly pid: number;
  /** Runs a command. Rejects if QEMU refuses it, has ended, or does not answer in time. */
  run(command: string, args: QmpArguments, deadlineMs: number, isOutOfBand?: boolean): Promise<unknown>;
  /** Whether a user or a live migration decides when the guest continues. */
  isHeld(): boolean;
}

interface Statistics {
  readonly "node-name"?: string;
  readonly parent?: Statistics;
  readonly stats: { readonly wr_operations: number };
}

interface Job {
  readonly id: string;
  readonly status: string;
  readonly error?: string;
  readonly "current-progress": number;
  readonly "total-progress": number;
}

export function linkDirectory(dir: RunDir): RunDir {
  return { path: join(dir.path, directory) };
}

/** Returns the command for a guest that does not run before it is linked with the copy of this row, or unlinked. */
export async function awaitingLink(command: VmCommand, dir: RunDir, since: number): Promise<VmCommand> {
  await mkdir(linkDirectory(dir).path, { mode: 0o700 });
  await writeJson(linkDirectory(dir), awaitedFile, { since });
  return { ...command, argv: [...command.argv, "-S"] };
}

export class QemuLink implements VmLink {
  readonly #dir: RunDir;
  readonly #qemu: LinkedQemu;
  readonly #own: RunDir;
  readonly #changes = new ChangedBlocks((command, args) => this.#run(command, args));
  #turn: Promise<unknown> = Promise.resolve();
  #isFilling = false;
  /** Earlier events are not about the present link. */
  #beganMs = 0;
  #hasStoppedGuest = false;
  #keepsFailedWrite = false;
  /** Changes whenever this class stops the guest or lets it go. */
  stops = 0;
  hasFailed = false;
  /**
   * Whether a flush of the own file has failed. The kernel may have dropped the writes, so QEMU fails later flushes.
   * It forgets that when the file is opened again, as `detach` does, so this guest must never continue.
   */
  hasLostWrites = false;
  onFailure: () => void = () => undefined;

  constructor(dir: RunDir, qemu: LinkedQemu) {
    this.#dir = dir;
    this.#qemu = qemu;
    this.#own = linkDirectory(dir);
  }

  get exists(): boolean {
    return existsSync(this.#own.path);
  }

  /** Whether nothing else may continue the guest. This class does so when it is ready. */
  get holdsGuest(): boolean {
    return (
      this.#hasStoppedGuest || this.hasFailed || this.hasLostWrites || existsSync(join(this.#own.path, awaitedFile))
    );
  }

  async isAwaited(since: number): Promise<boolean> {
    return (await readJson(this.#own, awaitedFile))?.["since"] === since && (await this.storedName()) === null;
  }

  async name(): Promise<string | null> {
    // A former daemon has ended while it held the guest, which only `detach` continues.
    if (existsSync(this.#stillMark)) return null;
    const link = await this.storedName();
    return link !== null && (await this.#belowTop()) === nodes.both ? link : null;
  }

  async storedName(): Promise<string | null> {
    const { link } = (await readJson(this.#own, "link.json")) ?? {};
    return typeof link === "string" ? link : null;
  }

  /** Must be called with every event of QEMU. It delays repeated events, so one may be about the former link. */
  noteEvent({ event, data, timeMs }: QmpEvent): void {
    if (event === "BLOCK_IO_ERROR" || event === "RESUME") this.#keepsFailedWrite = event !== "RESUME";
    this.hasLostWrites ||=
      event === "QUORUM_REPORT_BAD" && data["node-name"] === nodes.mine && data["type"] === "flush";
    if (timeMs < this.#beganMs) return;
    const isOfCopy = event === "QUORUM_REPORT_BAD" && data["node-name"] === nodes.copy;
    if (!this.exists || (!isOfCopy && !(event === "BLOCK_IO_ERROR" && this.#isFilling))) return;
    this.hasFailed = true;
    this.onFailure();
  }

  /** Runs `work`, which opens the file again or changes its size, and returns true; unless there is a link. */
  unlessLinked(work: () => Promise<void>): Promise<boolean> {
    return this.#inTurn(async () => {
      if (this.exists) return false;
      // A new disk may get room that was freed here, but not in the copy.
      await this.#changes.forget();
      await work();
      return true;
    });
  }

  base(): Promise<{ readonly base: string; readonly isNew: boolean }> {
    return this.#inTurn(async () => {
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
    return this.#inTurn(() => this.#changes.forget());
  }

  async comparedMs(): Promise<number> {
    return (await stat(join(this.#dir.path, comparedFile)).catch(() => undefined))?.mtimeMs ?? 0;
  }

  noteCompared(): Promise<void> {
    return writeFile(join(this.#dir.path, comparedFile), "\n", { mode: 0o600 }).catch(() => undefined); // a full disk
  }

  async amongDisks(places: readonly number[]): Promise<readonly number[]> {
    const sizes = await blockNodes((command, args) => this.#run(command, args));
    const isIn = (range: string, place: number): boolean => {
      const offset = place - Number(range.slice(rangePrefix.length));
      return offset >= 0 && offset * chunkBytes < (sizes.get(range) ?? 0);
    };
    const ranges = rangesIn(sizes);
    return places.filter((place) => ranges?.some((range) => isIn(range, place)) ?? true);
  }

  async whileStill<T>(work: () => Promise<T>): Promise<T> {
    await writeFile(this.#stillMark, "", { mode: 0o600 });
    return this.#whileStopped(async () => {
      // Only one of the files may have a write that has failed.
      if ((await this.#status()) !== "paused" || this.hasFailed || this.#keepsFailedWrite)
        throw failure("a write of the guest has failed");
      const result = await work();
      if ((await this.#status()) === "running") throw failure("the guest was resumed meanwhile");
      return result;
    }).finally(() => rm(this.#stillMark, { force: true }));
  }

  get #stillMark(): string {
    return join(this.#own.path, "still");
  }

  async attach(target: CopyTarget, onProgress: OnProgress): Promise<void> {
    if (this.hasLostWrites) throw failure("the guest waits for its own disk");
    this.#beganMs = Date.now();
    await this.#inTurn(() => writeKey(this.#own.path, target.key));
    await this.#inTurn(async () => {
      // Until the directory was there, the volume could grow.
      if ((await stat(volumePath(this.#dir))).size !== target.bytes) throw failure("the disk has just grown");
      if ((await this.#status()) === "io-error") throw failure("the guest waits for its own disk");
    });
    await this.#requireQuorum();
    const { link, host, port } = target;
    await writeJson(this.#own, "link.json", { link });
    const key = { "qom-type": "tls-creds-psk", id: keyObject, endpoint: "client", dir: directory, username: keyName };
    await this.#run("object-add", key);
    const { address } = await lookup(host);
    const server = { type: "inet", host: address, port: String(port) };
    await whileAllowed(this.#qemu.pid, address, port, () =>
      this.#add(nodes.copy, { driver: "nbd", server, export: link, "tls-creds": keyObject, discard: "unmap" }),
    );
    this.#isFilling = true;
    const linked = target.isEqual === true ? this.#linkEqual(link) : this.#fillAndLink(target, onProgress);
    await linked.finally(() => (this.#isFilling = false));
    await writeJson(this.#own, "linked.json", { since: target.since }).catch(() => undefined); // for `endLink`
  }

  async #requireQuorum(): Promise<void> {
    const trial = { driver: "quorum", "node-name": nodes.both, children: [{ driver: "null-co" }], "vote-threshold": 1 };
    await this.#qemu.run("blockdev-add", trial, answerMs).catch((error: Error) => {
      throw new UserError("DRIVER_UNAVAILABLE", `QEMU cannot use its block driver quorum: ${error.message}`, {
        next: "Install a QEMU that has it, such as Debian's, on this worker, or set --replicas 1.",
      });
    });
    await this.#run("blockdev-del", { "node-name": nodes.both });
  }

  /** Sends what the copy lacks, then in rounds what the guest has written meanwhile. */
  async #fillAndLink({ link, base }: CopyTarget, onProgress: OnProgress): Promise<void> {
    const file = await this.#belowTop();
    await this.#run("block-dirty-bitmap-add", { node: file, name: bitmap, granularity: bitmapBytes });
    if (base === "") await this.#sendAll(onProgress);
    else if (!(await this.#changes.markIn(file, bitmap, base))) throw failure("the disk has just changed");
    const rest = (shown?: OnProgress): Promise<void> =>
      this.#send("blockdev-backup", { device: file, sync: "incremental", bitmap }, shown);
    for (let round = 0; round < lastRound.after && (await this.#unsent(file)) > lastRound.bytes; round++)
      await rest(round === 0 && base !== "" ? onProgress : undefined);
    await this.#whileStopped(async () => {
      await rest();
      if (base === "") await this.#changes.begin(link);
      await this.#run("block-dirty-bitmap-remove", { node: file, name: bitmap });
      await this.#enterQuorum();
    });
  }

  #linkEqual(link: string): Promise<void> {
    return this.#whileStopped(async () => {
      if ((await this.#status()) !== "prelaunch") throw failure("the guest has run without it");
      await this.#changes.begin(link);
      await this.#enterQuorum();
      await rm(join(this.#own.path, awaitedFile));
    });
  }

  async #enterQuorum(): Promise<void> {
    // `quorum` shares its children with no other node, so the file is opened again.
    await this.#add(nodes.mine, { ...fileOptions, locking: "off" });
    const children = [nodes.mine, nodes.copy];
    await this.#add(nodes.both, { driver: "quorum", children, "vote-threshold": 2, "read-pattern": "fifo" });
    await this.#putBelowTop(nodes.both);
  }

  /** Only a mirror job keeps holes. It reads a node of its own, so the guest does not wait for it. */
  async #sendAll(onProgress: OnProgress): Promise<void> {
    await this.#add(nodes.source, { ...fileOptions, "read-only": true, locking: "off" });
    await this.#send("blockdev-mirror", { device: nodes.source, sync: "full" }, onProgress);
    await this.#remove(nodes.source);
  }

  async #send(command: string, what: QmpArguments, onProgress?: OnProgress): Promise<void> {
    await this.#run(command, { "job-id": job, target: nodes.copy, "auto-dismiss": false, ...what });
    const error = await this.#endOfJob(onProgress);
    if (error !== undefined) throw failure(error);
  }

  /** Waits until the job, if there is one, has ended. Returns its error. */
  async #endOfJob(onProgress?: OnProgress): Promise<string | undefined> {
    for (let pauseMs = 2; ; await delay(pauseMs), pauseMs = Math.min(200, pauseMs * 1.3)) {
      const found = await this.#job();
      if (found === undefined) return undefined;
      onProgress?.({ bytes: found["current-progress"], total: found["total-progress"] });
      // This completes a mirror job that has sent everything.
      if (found.status === "ready") await this.#attempt("block-job-cancel", { device: job });
      if (found.status !== "concluded") continue;
      await this.#run("job-dismiss", { id: job });
      return found.error;
    }
  }

  async #job(): Promise<Job | undefined> {
    return ((await this.#run("query-jobs")) as readonly Job[]).find(({ id }) => id === job);
  }

  async #unsent(file: string): Promise<number> {
    const bitmaps = await bitmapsOf((command, args) => this.#run(command, args), file);
    return bitmaps.find(({ name }) => name === bitmap)?.count ?? 0;
  }

  async progress(): Promise<number> {
    if (this.#isFilling) return (await this.#job())?.["current-progress"] ?? 0;
    const devices = (await this.#run("query-blockstats")) as readonly Statistics[];
    return devices.reduce((sum, { stats }) => sum + stats.wr_operations, 0);
  }

  /** QMP has no command that reads from a node. This one returns also after an error. */
  async probe(): Promise<void> {
    await this.#run("human-monitor-command", { "command-line": `qemu-io ${nodes.copy} "read -q 0 512"` });
  }

  /** While a copy hangs, most commands wait for it. This one does not. */
  async cut(): Promise<void> {
    const instances = [{ type: "block-node", "node-name": nodes.copy }];
    await this.#qemu.run("yank", { instances }, answerMs, true).catch(() => undefined); // there is no connection
  }

  /** Each step may have been done already, or never have been needed. */
  async detach(): Promise<void> {
    if (!this.exists) return;
    await this.cut();
    if (this.hasLostWrites) return;
    await this.#attempt("job-cancel", { id: job });
    await this.#endOfJob();
    await this.#whileStopped(async () => {
      if ((await this.#belowTop()) === nodes.both) await this.#leaveQuorum();
      await this.#attempt("block-dirty-bitmap-remove", { node: await this.#belowTop(), name: bitmap });
      await rm(join(this.#own.path, awaitedFile), { force: true });
      this.hasFailed = false;
      this.#beganMs = Infinity;
    });
    for (const node of [nodes.both, nodes.none, nodes.mine, nodes.source, nodes.copy]) await this.#remove(node);
    await this.#attempt("object-del", { id: keyObject });
    await rm(this.#own.path, { recursive: true, force: true });
  }

  async #leaveQuorum(): Promise<void> {
    // QEMU flushes a node before it changes it. A child that accepts everything takes the vote of the failed copy.
    const { size } = await stat(volumePath(this.#dir));
    await this.#attempt("blockdev-add", { driver: "null-co", "node-name": nodes.none, size, "read-zeroes": true });
    await this.#attempt("x-blockdev-change", { parent: nodes.both, node: nodes.none });
    await this.#remove(nodes.alone);
    await this.#add(nodes.alone, fileOptions);
    await this.#putBelowTop(nodes.alone);
  }

  /** The guest continues afterwards, also if an error or a former daemon has stopped it, unless it awaits its link. */
  #whileStopped<T>(work: () => Promise<T>): Promise<T> {
    return this.#inTurn(async () => {
      this.#hasStoppedGuest = true;
      this.stops += 1;
      try {
        await this.#run("stop");
        if ((await this.#status()) === "running") throw failure("the guest was resumed meanwhile");
        return await work();
      } finally {
        const status = await this.#status().finally(() => (this.#hasStoppedGuest = false));
        this.stops += 1;
        // No other step may come between this check and the command, because the guest might already run elsewhere.
        if (stoppedStates.has(status) && !this.holdsGuest && !this.#qemu.isHeld()) await this.#run("cont");
      }
    });
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => undefined);
    return done;
  }

  async #status(): Promise<unknown> {
    return ((await this.#run("query-status")) as { readonly status: unknown }).status;
  }

  async #belowTop(): Promise<string> {
    const all = (await this.#run("query-blockstats", { "query-nodes": true })) as readonly Statistics[];
    const below = all.find((node) => node["node-name"] === volumeNode)?.parent?.["node-name"];
    if (below === undefined) throw failure("QEMU has no such disk");
    return below;
  }

  #putBelowTop(file: string): Promise<unknown> {
    return this.#run("blockdev-reopen", {
      options: [{ driver: "raw", "node-name": volumeNode, discard: "unmap", file }],
    });
  }

  #add(node: string, options: QmpArguments): Promise<unknown> {
    return this.#run("blockdev-add", { "node-name": node, ...options });
  }

  #remove(node: string): Promise<unknown> {
    return this.#attempt("blockdev-del", { "node-name": node });
  }

  #attempt(command: string, args: QmpArguments): Promise<unknown> {
    return this.#run(command, args).catch(() => undefined);
  }

  #run(command: string, args: QmpArguments = {}): Promise<unknown> {
    return this.#qemu.run(command, args, answerMs).catch((error: Error) => {
      throw failure(`QEMU failed in ${command}: ${error.message}`);
    });
  }
}

const fileOptions = { driver: "file", filename: volumeFile, discard: "unmap" } as const;

function failure(why: string): UserError {
  return new UserError("DRIVER_FAILED", why);
}
