/** Reads a dirty bitmap of the volume from QEMU, which offers its content only by NBD. */

import { rm } from "node:fs/promises";
import { join } from "node:path";

import { emptyBits } from "../../disks/snapshots/dirty-bitmaps.ts";
import { chunkBytes } from "../../disks/volumes/chunk-reader.ts";
import { ownPath } from "../../confinement/confined-directory.ts";
import type { RunDir } from "../../driver.ts";
import { connectIn } from "../../run-directory.ts";
import { bitmapsOf } from "../links/changed-blocks.ts";
import { NbdClient } from "../../disks/volumes/nbd-client.ts";
import { volumeNode } from "../qemu-arguments.ts";
import { viewSocket } from "./qemu-view.ts";
import type { Qmp } from "../qmp-commands.ts";

/** Name of an empty node on which a copy of the bitmap is exported. QEMU exports no bitmap that still changes. */
const shown = "backup-changes";

export class BitmapExport {
  readonly #dir: RunDir;
  readonly #qmp: Qmp;

  constructor(dir: RunDir, qmp: Qmp) {
    this.#dir = dir;
    this.#qmp = qmp;
  }

  /** Returns a bit for each chunk. Rejects if there is no such bitmap of this size. Calls must not overlap. */
  async read(name: string, bytes: number): Promise<Buffer> {
    await this.#hide(); // a former daemon may have left something
    // A point-in-time view may have started this server already.
    const address = { addr: { type: "unix", data: { path: ownPath(this.#dir, viewSocket) } } };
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

  async #fetch(bytes: number): Promise<Buffer> {
    const socket = connectIn(this.#dir, viewSocket);
    const bits = emptyBits(bytes);
    let dirtyBytes = 0;
    try {
      const reader = await NbdClient.open(socket, shown, { context: `qemu:dirty-bitmap:${shown}` });
      for await (const { position, length } of reader.flaggedRanges()) {
        dirtyBytes += length;
        for (let index = Math.floor(position / chunkBytes); index * chunkBytes < position + length; index += 1)
          bits[index >> 3] = (bits[index >> 3] ?? 0) | (1 << (index & 7));
      }
    } finally {
      socket.destroy();
    }
    // Compare with QEMU's own count of dirty bytes, so that the transfer cannot lose a bit unnoticed.
    const [bitmap] = await bitmapsOf(this.#qmp, shown);
    if (bitmap?.count !== dirtyBytes) throw new Error("the dirty bitmap that QEMU has sent differs from its count");
    return bits;
  }

  #hide(): Promise<void> {
    return this.#qmp.cleanUp(async (qmp) => {
      await qmp.attempt("block-export-del", { id: shown, mode: "hard" });
      await qmp.attempt("blockdev-del", { "node-name": shown });
    });
  }

  async #stopServer(): Promise<void> {
    await this.#qmp.cleanUp((qmp) => qmp.attempt("nbd-server-stop"));
    await rm(join(this.#dir.path, viewSocket), { force: true });
  }
}
