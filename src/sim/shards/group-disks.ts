/** The disk of a node with several groups. Writes become durable in order, each for all its groups at once. */

import type { GroupId } from "../../core/raft/message.ts";
import type { Pending } from "../../core/loops/ports.ts";
import type { GroupWrite, Row } from "../../log-store/storage.ts";
import { Disk } from "../disk/disk.ts";
import { pending } from "../node/virtual-timers.ts";
import type { ShardNode } from "./shard-node.ts";

export class GroupDisks {
  readonly #node: ShardNode;
  readonly #disks = new Map<GroupId, Disk>();
  #staged: readonly Row[] = [];
  #queue: { readonly writes: readonly GroupWrite[]; readonly done: () => void }[] = [];

  constructor(node: ShardNode) {
    this.#node = node;
  }

  of(group: GroupId): Disk {
    const disk = this.#disks.get(group) ?? new Disk();
    this.#disks.set(group, disk);
    return disk;
  }

  /** An empty write waits for the earlier ones. */
  write(writes: readonly GroupWrite[]): Pending<void> {
    return pending(this.#node, (done) => {
      if (this.#queue.push({ writes, done }) === 1) this.#start();
    });
  }

  /** Stages the next rows of the one group that is being founded. */
  stageSnapshot(group: GroupId, token: string, rows: readonly Row[], isFirst: boolean): Pending<void> {
    this.#staged = isFirst ? rows : [...this.#staged, ...rows];
    this.of(group).stage(token, this.#staged);
    return this.write([]);
  }

  #start(): void {
    const { chance, world } = this.#node;
    const { minWriteMs, maxWriteMs, stallChance, stallMs } = world.disk;
    const stall = chance.happens(stallChance) ? chance.between(0, stallMs) : 0;
    this.#node.later(chance.between(minWriteMs, maxWriteMs) + stall, () => {
      const first = this.#queue.shift();
      this.#commit(first?.writes ?? []);
      first?.done();
      if (this.#queue.length > 0) this.#start();
    });
  }

  #commit(writes: readonly GroupWrite[]): void {
    for (const write of writes) this.of(write.group).commit(write);
  }

  /** Simulates a crash: a random prefix of the queued writes becomes durable, and the rest is lost. */
  crash(): void {
    const kept = this.#queue.slice(0, this.#node.chance.below(this.#queue.length + 1));
    for (const { writes } of kept) this.#commit(writes);
    this.#queue = [];
    for (const disk of this.#disks.values()) disk.forgetStaged();
  }
}
