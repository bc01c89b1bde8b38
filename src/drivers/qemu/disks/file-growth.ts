/** Enlarges the file of a running QEMU. It then opens the file again, and `front` changes to the new node. */

import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import type { RunDir } from "../../driver.ts";
import { FileVolume } from "../../disks/volumes/file-volume.ts";
import { volumeName } from "../../run-directory.ts";
import { blockNodes, usesDirectIo } from "./block-nodes.ts";
import { growingNode, type GrowingVolume, nextNode } from "./growing-volume.ts";
import { frontOf, volumeBlockdev, volumeNode } from "../qemu-arguments.ts";
import type { Qmp } from "../qmp-commands.ts";

export class FileGrowth implements GrowingVolume {
  readonly #dir: RunDir;
  readonly #file: FileVolume;
  readonly #qmp: Qmp;

  constructor(dir: RunDir, qmp: Qmp) {
    this.#dir = dir;
    this.#file = new FileVolume(dir);
    this.#qmp = qmp;
  }

  size(): Promise<number> {
    return this.#file.size();
  }

  async addGrowingNode(): Promise<void> {
    // Without direct I/O, because this node has no lock (`direct-io.ts`).
    const own = volumeBlockdev(growingNode, volumeName(this.#dir)) as { readonly file: object };
    await this.#qmp.must("blockdev-add", { ...own, file: { ...own.file, locking: "off" } });
  }

  async renewFront(leastBytes = 0): Promise<void> {
    if ((await this.size()) < leastBytes) await this.#file.grow(leastBytes);
    await this.#qmp.attempt("blockdev-del", { "node-name": nextNode }); // refused if `front` uses it
    if (!(await blockNodes(this.#qmp)).has(nextNode)) {
      await this.#qmp.must("blockdev-add", await this.#volumeAs(nextNode));
      await this.#qmp.must("blockdev-reopen", { options: [frontOf(nextNode)] });
    }
    await this.#qmp.attempt("blockdev-del", { "node-name": volumeNode });
    await this.#qmp.must("blockdev-add", await this.#volumeAs(volumeNode));
    await this.#qmp.must("blockdev-reopen", { options: [frontOf(volumeNode)] });
    await this.#qmp.must("blockdev-del", { "node-name": nextNode });
  }

  async #volumeAs(node: string): Promise<object> {
    return volumeBlockdev(node, volumeName(this.#dir), await usesDirectIo(this.#qmp));
  }

  /** Frees the ranges before it removes their nodes, so that a later daemon can finish after a crash. */
  async removeRanges(nodes: readonly string[], volume: Volume, beforeBypass: () => Promise<void>): Promise<void> {
    if (nodes.length > 0) await this.#file.freeUnused(volume, beforeBypass);
    for (const node of nodes) await this.#qmp.must("blockdev-del", { "node-name": node });
  }
}
