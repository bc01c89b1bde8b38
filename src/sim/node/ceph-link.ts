/** The connection from a simulated machine to Ceph. Requests and writes can arrive long after their sender died. */

import { UserError } from "../../base/errors.ts";
import type { Pending } from "../../core/loops/ports.ts";
import { type Task, wait } from "../../core/loops/task.ts";
import type { Client } from "../world/ceph.ts";
import type { CephWay } from "./ceph-port.ts";
import type { SimulatedNode } from "./node.ts";
import { pending } from "./virtual-timers.ts";

interface Pace {
  readonly mostMs: number;
  readonly slowChance: number;
}

const ofWrites: Pace = { mostMs: 30, slowChance: 0.03 };
/** Requests are faster than writes, because the start of a VM needs a dozen of them. */
const ofRequests: Pace = { mostMs: 15, slowChance: 0.01 };
const slowMs = 2_500;
const retryMs = 100;
const timeoutMs = 1_500;
/** Of the requests that cannot reach Ceph, this share takes effect later. */
const lateChance = 0.5;

export class CephLink implements CephWay {
  readonly #node: SimulatedNode;

  constructor(node: SimulatedNode) {
    this.#node = node;
  }

  get isOpen(): boolean {
    const { world, host, member } = this.#node;
    return !host.isFrozen && world.ceph.isReachedBy(member.name);
  }

  /** Calls `arrive` when a message reaches Ceph, even if the daemon has died meanwhile. */
  send(arrive: () => void, mayWait = true, pace = ofWrites): void {
    const { scheduler, ceph } = this.#node.world;
    const attempt = (): void => {
      if (this.isOpen) arrive();
      else if (mayWait || this.#node.host.isFrozen) scheduler.after(retryMs, attempt);
    };
    const mostMs = ceph.chance.happens(pace.slowChance) ? slowMs : pace.mostMs;
    scheduler.after(ceph.chance.between(1, mostMs), attempt);
  }

  /** Runs a program of Ceph for the daemon. After a timeout, its outcome is unknown. */
  ask<Value>(effect: () => Value, mayBeLate = true): Pending<Value> {
    const node = this.#node;
    const { incarnation } = node;
    return pending<Value>(node, (done, failed) => {
      node.later(timeoutMs, () => failed(new UserError("POOL_UNAVAILABLE", "Ceph does not answer")));
      const arrive = (): void => {
        try {
          const value = effect();
          node.runInIncarnation(incarnation, () => done(value));
        } catch (error) {
          if (!(error instanceof UserError)) throw error;
          node.runInIncarnation(incarnation, () => failed(error));
        }
      };
      this.send(arrive, mayBeLate && node.world.ceph.chance.happens(lateChance), ofRequests);
    });
  }

  change<Value>(what: string, effect: () => Value, mayBeLate = true): Pending<Value> {
    this.#node.world.ceph.noteChange(this.#node.member.name, what);
    return this.ask(effect, mayBeLate);
  }

  /** Writes and flushes. */
  *write(client: Client, content: string): Task<void> {
    const isWritten = yield* wait(this.ask(() => this.#node.world.ceph.write(client, content)));
    if (!isWritten) throw new UserError("POOL_UNAVAILABLE", "Ceph has blocked the process");
  }
}
