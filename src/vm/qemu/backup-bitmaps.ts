/**
 * Knows which MiB of a volume the guest has written since a backup, so that the next backup reads only those.
 *
 *     add bitmap B ──► hold the volume as backup B ──► read bitmap A
 *
 * QEMU marks a write in all bitmaps on `top` when the write ends. Bitmap B is older than the point in time of backup B,
 * and is read after that of the next backup. So it has every write between them, and a few more. It is never cleared,
 * and its name has the random id of its backup: it cannot be taken for that of another one. It lasts as long as this
 * QEMU, so it is gone after a start, a move, a failover or a restore. Whatever changes the volume without passing `top`
 * must call `forget` before, while no backup runs.
 */

import { rm } from "node:fs/promises";
import { join } from "node:path";

import { chunkBytes } from "../chunk-reader.ts";
import type { RunDir } from "../driver.ts";
import type { HeldVolume, WriteTracking } from "../held-volume.ts";
import { connectIn } from "../run-directory.ts";
import { blockNodes } from "./block-nodes.ts";
import { bitmapsOf } from "./changed-blocks.ts";
import { NbdReader } from "./nbd-reader.ts";
import { volumeNode } from "./qemu-arguments.ts";
import { bypassNodes } from "./qemu-disks.ts";
import { heldSocket } from "./qemu-hold.ts";
import { isQmpError, type Qmp } from "./qmp-commands.ts";

/** Names have the form `backup:SERIES:ID`. Those of a second copy have a slash (`changed-blocks.ts`). */
const prefix = "backup:";
/** Two for each schedule that a cluster can have, and for `vm backup`. */
const mostBitmaps = 66;
/** QEMU exports only a bitmap that does not change. So a copy is exported, on a node without data of this name. */
const shown = "backup-changes";

export class BackupBitmaps {
  readonly #dir: RunDir;
  readonly #qmp: Qmp;

  constructor(dir: RunDir, qmp: Qmp) {
    this.#dir = dir;
    this.#qmp = qmp;
  }

  /** Holds the volume by `hold`. If QEMU refuses anything, the changes are not known, and the backup reads all. */
  async track({ series, id, since }: WriteTracking, hold: () => Promise<HeldVolume>): Promise<HeldVolume> {
    const next = `${prefix}${series}:${id}`;
    const base = `${prefix}${series}:${since}`;
    await this.#begin(next, base, `${prefix}${series}:`).catch((error: unknown) => {
      if (!isQmpError(error, "refused")) throw error;
    });
    const held = await hold();
    const changed = since === "" ? null : await this.#read(base, held.bytes).catch(() => null);
    return changed === null ? held : { ...held, changed };
  }

  /** Throws unless all bitmaps are gone. */
  async forget(): Promise<void> {
    for (const name of await this.#names()) await this.#remove(name);
  }

  /** The bitmap of the base stays, because the new backup may fail. */
  async #begin(name: string, base: string, series: string): Promise<void> {
    const names = await this.#names();
    const outdated = names.filter((one) => one.startsWith(series) && one !== base);
    for (const one of outdated) await this.#remove(one);
    const nodes = await blockNodes(this.#qmp);
    if (!nodes.has(volumeNode) || bypassNodes.some((node) => nodes.has(node))) return;
    if (names.length - outdated.length >= mostBitmaps) return;
    await this.#qmp.must("block-dirty-bitmap-add", { node: volumeNode, name, granularity: chunkBytes });
  }

  /** Returns a bit for each chunk; null if there is no such bitmap. */
  async #read(name: string, bytes: number): Promise<Buffer | null> {
    if (!(await this.#names()).includes(name)) return null;
    await this.#hide(); // a former daemon may have left something
    // The hold may have started this server already.
    const address = { addr: { type: "unix", data: { path: heldSocket } } };
    const isOwnServer = (await this.#qmp.withLimit(Infinity).attempt("nbd-server-start", address)) === null;
    try {
      await this.#qmp.must("blockdev-add", { driver: "null-co", "node-name": shown, size: bytes });
      await this.#qmp.must("block-dirty-bitmap-add", {
        node: shown,
        name: shown,
        granularity: chunkBytes,
        disabled: true,
      });
      // QEMU refuses this if the sizes differ.
      await this.#qmp.must("block-dirty-bitmap-merge", {
        node: shown,
        target: shown,
        bitmaps: [{ node: volumeNode, name }],
      });
      await this.#qmp.must("block-export-add", {
        type: "nbd",
        id: shown,
        "node-name": shown,
        name: shown,
        bitmaps: [shown],
      });
      return await this.#fetch(bytes);
    } finally {
      await this.#hide();
      if (isOwnServer) await this.#stopServer();
    }
  }

  async #fetch(bytes: number): Promise<Buffer | null> {
    const socket = connectIn(this.#dir, heldSocket);
    const bits = Buffer.alloc(Math.ceil(bytes / chunkBytes / 8));
    let markedBytes = 0;
    try {
      const reader = await NbdReader.open(socket, shown, `qemu:dirty-bitmap:${shown}`);
      for await (const { position, length } of reader.markedRanges()) {
        markedBytes += length;
        for (let index = Math.floor(position / chunkBytes); index * chunkBytes < position + length; index += 1)
          bits[index >> 3] = (bits[index >> 3] ?? 0) | (1 << (index & 7));
      }
    } finally {
      socket.destroy();
    }
    // QEMU counts the marks, too. So no mistake in the transfer can lose one unnoticed.
    const [bitmap] = await bitmapsOf(this.#qmp, shown);
    return bitmap?.count === markedBytes ? bits : null;
  }

  #hide(): Promise<void> {
    return this.#qmp.cleanUp(async (qmp) => {
      await qmp.attempt("block-export-del", { id: shown, mode: "hard" });
      await qmp.attempt("blockdev-del", { "node-name": shown });
    });
  }

  async #stopServer(): Promise<void> {
    await this.#qmp.cleanUp((qmp) => qmp.attempt("nbd-server-stop"));
    await rm(join(this.#dir.path, heldSocket), { force: true });
  }

  async #names(): Promise<readonly string[]> {
    const bitmaps = await bitmapsOf(this.#qmp, volumeNode);
    return bitmaps.map(({ name = "" }) => name).filter((name) => name.startsWith(prefix));
  }

  #remove(name: string): Promise<unknown> {
    return this.#qmp.must("block-dirty-bitmap-remove", { node: volumeNode, name });
  }
}
