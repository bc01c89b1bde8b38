/**
 * The storage of a simulated node, as its loop sees it. The disk may be slow or full, may return errors, and may lose
 * its power.
 */

import type { Pending } from "../../core/loops/ports.ts";
import type { GroupWrite } from "../../log-store/storage.ts";
import { assert } from "../../base/assert.ts";
import type { WriteFate } from "../disk/node-disk.ts";
import type { SimulatedNode } from "./node.ts";
import { pending } from "./virtual-timers.ts";

/** A fault of the disk. The write after `skip` others ends in an error; on a full disk, all writes do. */
export type DiskTrouble =
  | { readonly kind: "fsync-error"; skip: number; readonly fate: WriteFate }
  | { readonly kind: "full" };

/** The error with which a write fails. */
export class DiskError extends Error {
  override readonly name = "DiskError";
}

interface Write {
  readonly write: GroupWrite;
  /** The write of the log that was in progress when this one began. */
  readonly after: Write | null;
  readonly done: () => void;
  readonly failed: (error: unknown) => void;
}

export class DiskWrites {
  readonly #node: SimulatedNode;
  #log: Write | null = null;
  #rows: Write | null = null;

  constructor(node: SimulatedNode) {
    this.#node = node;
  }

  /** Starts a write of the log or of rows. One of each may be in progress. */
  write([write]: readonly GroupWrite[]): Pending<void> {
    assert(write !== undefined, "a write is not empty");
    const node = this.#node;
    const isRows = write.applied !== undefined && write.replace !== true;
    assert((isRows ? this.#rows : this.#log) === null, "a write begins when the one before it has ended");
    return pending(node, (done, failed) => {
      const started: Write = { write, after: this.#log, done, failed };
      if (isRows) this.#rows = started;
      else this.#log = started;
      node.later(this.#duration(), () => (isRows ? this.#endRows(started) : this.#endLog(started)));
      node.onWrite?.();
    });
  }

  #duration(): number {
    const { chance, world } = this.#node;
    const { minWriteMs, maxWriteMs, stallChance, stallMs } = world.disk;
    const stall = chance.happens(stallChance) ? chance.between(0, stallMs) : 0;
    return chance.between(minWriteMs, maxWriteMs) + stall;
  }

  #endLog(started: Write): void {
    // A snapshot replaces rows that were written before it.
    if (started.write.replace === true && this.#rows !== null && this.#rowsBegan) {
      this.#endRows(this.#rows);
      return this.#node.later(0, () => this.#endLog(started));
    }
    this.#commit(started, () => (this.#log = null));
  }

  #endRows(started: Write): void {
    if (this.#rows !== started) return;
    if (!this.#rowsBegan) return this.#node.later(1, () => this.#endRows(started));
    this.#commit(started, () => (this.#rows = null));
  }

  /** Rows must wait until the entries that they reflect are durable. */
  get #rowsBegan(): boolean {
    return this.#rows !== null && (this.#log === null || this.#rows.after !== this.#log);
  }

  #commit({ write, done, failed }: Write, ended: () => void): void {
    const node = this.#node;
    const written = (): void => {
      ended();
      node.reachPoint("written");
      done();
    };
    const fate = this.#failure();
    if (fate === null) return node.disk.commit(write, () => node.enter(written));
    node.disk.fail(write, fate);
    if (node.world.planted?.ignoresDiskErrors) return written();
    ended();
    failed(new DiskError());
  }

  /** Returns the fate of the current write if it ends in an error, otherwise null. */
  #failure(): WriteFate | null {
    const { trouble } = this.#node;
    if (trouble === null) return null;
    if (trouble.kind === "full") return "lost";
    trouble.skip -= 1;
    if (trouble.skip >= 0) return null;
    this.#node.trouble = null;
    return trouble.fate;
  }

  /** Ends the process. `fate` decides whether all, nothing or a part of the writes in progress is on disk. */
  crash(fate: WriteFate): void {
    const underWay = [this.#rowsBegan ? this.#rows : null, this.#log].flatMap((started) => started?.write ?? []);
    this.#log = null;
    this.#rows = null;
    this.#node.disk.crash(underWay, fate);
  }
}
