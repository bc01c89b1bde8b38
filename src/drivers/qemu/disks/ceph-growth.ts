/**
 * Enlarges the Ceph volume of a running QEMU. It cannot open the volume again, because a new connection would have an
 * address that the cluster does not know. So it starts with a spare one, which the guest uses while the first grows:
 *
 *     ranges ── front ─┬─ top ─────── first connection ─┬─ image
 *                      └─ next-top ── spare connection ─┘
 *
 * QEMU cuts the image off at the size that it gives a connection. So no size here is less than `size`.
 */

import { gapsOf, type Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { blockNodes } from "./block-nodes.ts";
import { growingNode, type GrowingVolume, nextNode } from "./growing-volume.ts";
import { connectionNodes, frontOf, rangePrefix, rawOver, volumeNode } from "../qemu-arguments.ts";
import type { Qmp } from "../qmp-commands.ts";

const mebibyte = 1024 * 1024;
/** The guest stands still while QEMU frees one piece. */
const freedMib = 64;

export class CephGrowth implements GrowingVolume {
  readonly #qmp: Qmp;

  constructor(qmp: Qmp) {
    this.#qmp = qmp;
  }

  /** Nothing else enlarges the image while QEMU runs, so one of its connections knows the size. */
  async size(): Promise<number> {
    const nodes = await blockNodes(this.#qmp);
    return Math.max(...Object.values(connectionNodes).map((node) => nodes.get(node) ?? 0));
  }

  addGrowingNode(): Promise<void> {
    return this.#addOverSpare(growingNode);
  }

  async renewFront(leastBytes = 0): Promise<void> {
    await this.#qmp.attempt("blockdev-del", { "node-name": nextNode }); // refused if `front` uses it
    if (!(await blockNodes(this.#qmp)).has(nextNode)) {
      await this.#addOverSpare(nextNode);
      await this.#qmp.must("blockdev-reopen", { options: [frontOf(nextNode)] });
    }
    await this.#qmp.must("block_resize", { "node-name": volumeNode, size: Math.max(leastBytes, await this.size()) });
    await this.#qmp.must("blockdev-reopen", { options: [frontOf(volumeNode)] });
    await this.#qmp.must("blockdev-del", { "node-name": nextNode });
  }

  async #addOverSpare(node: string): Promise<void> {
    const { spare } = connectionNodes;
    const size = await this.size();
    if ((await blockNodes(this.#qmp)).get(spare) !== size)
      await this.#qmp.must("block_resize", { "node-name": spare, size });
    await this.#qmp.must("blockdev-add", rawOver(node, spare));
  }

  /** Frees each range before it removes the node, so that a later daemon can finish. The discards go through `top`. */
  async removeRanges(nodes: readonly string[], volume: Volume): Promise<void> {
    for (const node of nodes) {
      const offsetMib = Number(node.slice(rangePrefix.length));
      const diskMib = ((await blockNodes(this.#qmp)).get(node) ?? 0) / mebibyte;
      const isUnused = gapsOf(volume).some(
        (gap) => gap.offsetMib <= offsetMib && offsetMib + diskMib <= gap.offsetMib + gap.diskMib,
      );
      if (isUnused) await this.#discard(node, diskMib);
      await this.#qmp.must("blockdev-del", { "node-name": node });
    }
  }

  async #discard(node: string, diskMib: number): Promise<void> {
    for (let mib = 0; mib < diskMib; mib += freedMib) {
      const discard = `discard -q ${mib}M ${Math.min(freedMib, diskMib - mib)}M`;
      await this.#qmp.must("human-monitor-command", { "command-line": `qemu-io ${node} "${discard}"` });
    }
  }
}
