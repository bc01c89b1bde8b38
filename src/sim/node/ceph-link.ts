/** The way from a simulated machine to Ceph. Requests and writes can arrive long after their sender has gone. */

import { UserError } from "../../base/errors.ts";
import { type Task, wait } from "../../shell/task.ts";
import type { Client } from "../world/ceph.ts";
import type { SimulatedNode } from "./node.ts";
import { pending } from "./virtual-timers.ts";

const usualMs = { least: 1, most: 30 };
const slowMs = 2_500;
const slowChance = 0.03;
const retryMs = 100;
const timeoutMs = 1_500;
/** Of the requests that cannot reach Ceph, this share takes effect later. */
const lateChance = 0.5;

export class CephLink {
  readonly #node: SimulatedNode;

  constructor(node: SimulatedNode) {
    this.#node = node;
  }

  get isOpen(): boolean {
    const { world, host, member } = this.#node;
    return !host.isFrozen && world.ceph.isReachedBy(member.name);
  }

  /** Calls `arrive` when a message reaches Ceph, whatever has become of the daemon. */
  send(arrive: () => void, mayWait = true): void {
    const { scheduler, ceph } = this.#node.world;
    const attempt = (): void => {
      if (this.isOpen) arrive();
      else if (mayWait || this.#node.host.isFrozen) scheduler.after(retryMs, attempt);
    };
    const mostMs = ceph.chance.happens(slowChance) ? slowMs : usualMs.most;
    scheduler.after(ceph.chance.between(usualMs.least, mostMs), attempt);
  }

  /** Runs a program of Ceph for the daemon. After a timeout, its outcome is unknown. */
  *call<Value>(effect: () => Value): Task<Value> {
    const node = this.#node;
    const { incarnation } = node;
    const answer = pending<Value>(node, (done, failed) => {
      node.later(timeoutMs, () => failed(new UserError("POOL_UNAVAILABLE", "Ceph does not answer")));
      const arrive = (): void => {
        const value = effect();
        node.runInIncarnation(incarnation, () => done(value));
      };
      this.send(arrive, node.world.ceph.chance.happens(lateChance));
    });
    return yield* wait(answer);
  }

  /** Like `call`, for a request that changes something. `what` is for the problem if it must not. */
  change(what: string, effect: () => void): Task<void> {
    this.#node.world.ceph.noteChange(this.#node.member.name, what);
    return this.call(effect);
  }

  /** Writes and flushes. */
  *write(client: Client, content: string): Task<void> {
    const isWritten = yield* this.call(() => this.#node.world.ceph.write(client, content));
    if (!isWritten) throw new UserError("POOL_UNAVAILABLE", "Ceph has blocked the process");
  }
}
