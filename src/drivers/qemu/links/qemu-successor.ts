/**
 * Fills the successor of a replica while the guest is linked with that replica (`spec/ReplicaSwaps.tla`).
 *
 *     top ── both ─┬─ mine (the file)            next-source (the file, opened again to read)
 *      │           └─ copy (NBD)                      │ block jobs
 *      └ a dirty bitmap                               ▼
 *                                                next (NBD) ══ TLS ══ qemu-nbd, which writes a new file
 *
 * The jobs share no node with the guest. So no write of the guest waits for the successor, or fails with it. They read
 * while the guest writes, so a round is not the volume of one moment; the bitmap has each block that may have changed
 * since it was read. Only the last round, with the guest paused, makes the new file equal to the volume.
 *
 * An attempt that is interrupted begins again. Its directory tells the next daemon that nodes may be left in QEMU.
 */

import { existsSync } from "node:fs";
import { mkdir, stat } from "node:fs/promises";
import { join } from "node:path";

import type { CopyTarget, OnProgress, RunDir, SuccessorLink } from "../../driver.ts";
import { forTemporary, removeTree } from "../../disks/permits/destructive-calls.ts";
import { volumePath } from "../../run-directory.ts";
import { volumeNode } from "../qemu-arguments.ts";
import type { QmpArguments } from "../qmp-commands.ts";
import { bitmapBytes, bitmapsOf } from "./changed-blocks.ts";
import { FillJob, lastRound } from "./fill-job.ts";
import { writeKey } from "./link-key.ts";
import { failure, type LinkNodes, nodes, type QemuCommands, successorEnd } from "./link-nodes.ts";
import { PacedJobs } from "./paced-jobs.ts";

/** The bitmaps on `top` take turns, so that no write falls between two rounds. */
const written = ["next-even", "next-odd"] as const;
const unsent = "unsent";

interface Attempt {
  /** The size of the volume at its beginning. */
  readonly bytes: number;
  rounds: number;
  /** Set when only the last round is left. */
  jobs?: PacedJobs;
}

export class QemuSuccessor implements SuccessorLink {
  readonly #dir: RunDir;
  readonly #qemu: QemuCommands;
  readonly #nodes: LinkNodes;
  readonly #job: FillJob;
  readonly #path: string;
  #attempt: Attempt | null = null;
  #ending: Promise<unknown> = Promise.resolve();
  isConnected = false;
  sendsInBackground = true;

  constructor(dir: RunDir, qemu: QemuCommands, linkNodes: LinkNodes) {
    this.#dir = dir;
    this.#qemu = qemu;
    this.#nodes = linkNodes;
    this.#job = new FillJob(linkNodes, "fill-next", nodes.next);
    this.#path = join(dir.path, successorEnd.directory);
  }

  async begin(): Promise<number> {
    await this.endIfAny();
    const attempt = { bytes: (await stat(volumePath(this.#dir))).size, rounds: 0 };
    this.#attempt = attempt;
    this.sendsInBackground = true;
    await mkdir(this.#path, { mode: 0o700 });
    await this.#addBitmap(volumeNode, written[0]);
    return attempt.bytes;
  }

  async fill(target: CopyTarget, onProgress: OnProgress): Promise<void> {
    const attempt = this.#current();
    await writeKey(this.#path, target.key);
    await this.#nodes.connect(target, successorEnd);
    this.isConnected = true;
    await this.#nodes.addSource(nodes.nextSource);
    await this.#addBitmap(nodes.nextSource, unsent);
    const jobs = new PacedJobs(this.#job.id, (command, args) => this.#nodes.run(command, args), target.pace);
    if (target.base === "")
      await jobs.mirror((paced) => this.#send("blockdev-mirror", { sync: "full", ...paced }, onProgress));
    while (attempt.rounds < lastRound.after) {
      const bytes = await this.#writtenBytes(attempt);
      if (bytes <= lastRound.bytes) break;
      await jobs.round(bytes, (paced) => this.#sendWritten(attempt, paced));
    }
    attempt.jobs = jobs;
  }

  async sendRest(): Promise<void> {
    const attempt = this.#current();
    if (attempt.jobs === undefined) throw failure("its fill was interrupted");
    if ((await stat(volumePath(this.#dir))).size !== attempt.bytes) throw failure("the disk has just grown");
    this.sendsInBackground = false;
    await attempt.jobs.lastRound((paced) => this.#sendWritten(attempt, paced));
    const writtenBytes = await this.#writtenBytes(attempt);
    if (writtenBytes !== 0) throw failure("the disk was written while the guest stood still");
    await this.#qemu.observer?.reportLink(writtenBytes);
  }

  #current(): Attempt {
    if (this.#attempt === null) throw failure("its fill was interrupted");
    return this.#attempt;
  }

  /** Sends the blocks whose writes have ended by now. QEMU marks a block when both files have answered. */
  async #sendWritten(attempt: Attempt, paced: QmpArguments): Promise<void> {
    const former = { node: volumeNode, name: bitmapOf(attempt) };
    attempt.rounds += 1;
    await this.#addBitmap(volumeNode, bitmapOf(attempt));
    await this.#nodes.run("block-dirty-bitmap-merge", { node: nodes.nextSource, target: unsent, bitmaps: [former] });
    await this.#nodes.run("block-dirty-bitmap-remove", former);
    await this.#send("blockdev-backup", { sync: "incremental", bitmap: unsent, ...paced });
  }

  async #send(command: string, what: QmpArguments, onProgress?: OnProgress): Promise<void> {
    this.#current();
    await this.#job.send(command, { device: nodes.nextSource, ...what }, onProgress);
    // A mirror job that is cancelled may end without an error.
    this.#current();
  }

  async #writtenBytes(attempt: Attempt): Promise<number> {
    const found = (await bitmapsOf(this.#qemu.qmp, volumeNode)).find(({ name }) => name === bitmapOf(attempt));
    if (found === undefined) throw failure("the disk has just changed");
    return found.count;
  }

  #addBitmap(node: string, name: string): Promise<unknown> {
    return this.#nodes.run("block-dirty-bitmap-add", { node, name, granularity: bitmapBytes });
  }

  progress(): Promise<number> {
    return this.#job.progress();
  }

  probe(): Promise<void> {
    return this.#nodes.probe(nodes.next);
  }

  cut(): Promise<void> {
    this.#attempt = null;
    this.isConnected = false;
    return this.#nodes.cut(nodes.next);
  }

  /** Removes what a former daemon has left. */
  async endFormer(): Promise<void> {
    if (this.#attempt === null) await this.endIfAny();
  }

  async endIfAny(): Promise<void> {
    await (existsSync(this.#path) ? this.end() : this.#ending);
  }

  /** Each step may have been done already, or never have been needed. */
  end(): Promise<void> {
    this.#attempt = null;
    const ended = this.#ending.then(async () => {
      await this.cut();
      await this.#job.cancel();
      for (const name of written) await this.#nodes.attempt("block-dirty-bitmap-remove", { node: volumeNode, name });
      for (const node of [nodes.nextSource, nodes.next]) await this.#nodes.remove(node);
      await this.#nodes.attempt("object-del", { id: successorEnd.key });
      await removeTree(forTemporary, this.#path);
    });
    this.#ending = Promise.allSettled([ended]);
    return ended;
  }
}

function bitmapOf({ rounds }: Attempt): string {
  return rounds % 2 === 0 ? written[0] : written[1];
}
