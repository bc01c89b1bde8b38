/**
 * Tracks which blocks the replica of a volume may lack, so that a resync sends only those (`spec/Replicas.tla`).
 *
 * QEMU records each write in dirty bitmaps on `top`, when both files have answered it. The oldest bitmap covers all
 * writes that may not be durable in the replica, and that a power cut could lose. Bitmaps are named `BASE/NUMBER`: a
 * new base begins whenever the whole volume is sent or compared. They last as long as QEMU.
 */

import { ignore } from "../../../base/os/expected-errors.ts";
import { volumeNode } from "../qemu-arguments.ts";
import { type Qmp, QmpError } from "../qmp-commands.ts";

export const bitmapBytes = 65_536;
/** One more than needed, because a failed write-back on the replica may be reported only to QEMU. */
const mostBitmaps = 3;

interface Bitmap {
  readonly name?: string;
  /** Number of dirty bytes. */
  readonly count: number;
}

export async function bitmapsOf(qmp: Qmp, node: string): Promise<readonly Bitmap[]> {
  type Node = { readonly "node-name": string; readonly "dirty-bitmaps"?: readonly Bitmap[] };
  const all = await qmp.must<readonly Node[]>("query-named-block-nodes", { flat: true });
  return all.find((one) => one["node-name"] === node)?.["dirty-bitmaps"] ?? [];
}

export class ChangedBlocks {
  readonly #qmp: Qmp;

  constructor(qmp: Qmp) {
    this.#qmp = qmp;
  }

  /** Returns the base, or "" if nothing is known about any copy. */
  async base(): Promise<string> {
    return (await this.#all())[0]?.base ?? "";
  }

  /** Starts tracking writes under a new base. The replica must get all earlier writes in another way. */
  async begin(base: string): Promise<void> {
    await this.forget();
    await this.#add(base, 0);
  }

  async forget(): Promise<void> {
    // Remove the oldest bitmap last: if only a newer one remained, it would omit writes that the replica lacks.
    for (const { name } of (await this.#all()).toReversed()) await this.#remove(name);
  }

  /** Merges the blocks that a replica with this base may lack into the bitmap `target`. Returns false if unknown. */
  async markIn(node: string, target: string, base: string): Promise<boolean> {
    const [oldest] = await this.#all();
    if (oldest?.base !== base) return false;
    await this.#qmp.must("block-dirty-bitmap-merge", {
      node,
      target,
      bitmaps: [{ node: volumeNode, name: oldest.name }],
    });
    return true;
  }

  /** Forgets the oldest writes, if `makeDurable` resolves. May be called only while the guest writes the copy. */
  async age(makeDurable: () => Promise<void>): Promise<void> {
    const all = await this.#all();
    const oldest = all[0];
    const newest = all.at(-1);
    if (oldest === undefined || newest === undefined) return;
    if (all.length < mostBitmaps) await this.#add(newest.base, newest.number + 1);
    await makeDurable();
    if (all.length >= mostBitmaps - 1) await this.#remove(oldest.name);
  }

  /** Returns how much the copy may lack. */
  async dirtyBytes(): Promise<number> {
    const [oldest] = await this.#all();
    return (await bitmapsOf(this.#qmp, volumeNode)).find(({ name }) => name === oldest?.name)?.count ?? 0;
  }

  /** Forgets all earlier writes if `send` resolves, which must make them durable in the copy of the base. */
  async advance(send: () => Promise<unknown>): Promise<void> {
    const all = await this.#all();
    const newest = all.at(-1);
    if (newest === undefined) return void (await send());
    await this.#add(newest.base, newest.number + 1);
    try {
      await send();
    } catch (error) {
      await this.#remove(`${newest.base}/${newest.number + 1}`).catch(ignore(QmpError)); // it only takes memory
      throw error;
    }
    for (const { name } of all) await this.#remove(name);
  }

  /** Returns the bitmaps, the oldest first. */
  async #all(): Promise<readonly { readonly name: string; readonly base: string; readonly number: number }[]> {
    return (await bitmapsOf(this.#qmp, volumeNode))
      .flatMap(({ name = "" }) => {
        const [base = "", number] = name.split("/");
        return number === undefined ? [] : [{ name, base, number: Number(number) }];
      })
      .sort((one, other) => one.number - other.number);
  }

  #add(base: string, number: number): Promise<unknown> {
    return this.#qmp.must("block-dirty-bitmap-add", {
      node: volumeNode,
      name: `${base}/${number}`,
      granularity: bitmapBytes,
    });
  }

  #remove(name: string): Promise<unknown> {
    return this.#qmp.must("block-dirty-bitmap-remove", { node: volumeNode, name });
  }
}
