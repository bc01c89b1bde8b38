/** Runs the tasks of `core/loops/ceph` on the simulated Ceph, one request at a time, so that a test can stop them. */

import type { ReplicatedState } from "../../../../../src/core/state-machine/state/state.ts";
import type { ImagePort, ImageSite } from "../../../../../src/core/loops/ceph/ceph-port.ts";
import type { Pending } from "../../../../../src/core/loops/ports.ts";
import { run, type Task } from "../../../../../src/core/loops/task.ts";
import { type CephWay, imagePort } from "../../../../../src/sim/node/ceph-port.ts";
import { Ceph, type Client, type Image } from "../../../../../src/sim/world/ceph.ts";
import { Chance } from "../../../../../src/sim/world/chance.ts";
import { big, CephCluster } from "../../state-machine/decisions/ceph-cluster.ts";

export function siteAt(ceph: ImagePort, state: ReplicatedState, image: string): ImageSite {
  return {
    ceph,
    image,
    pool: big,
    self: "n1",
    epoch: 1,
    state: () => state,
    catchUp: () => Promise.resolve(),
    clock: () => performance.now(),
    wallClock: () => Date.now(),
    awaitedRenewals: new Map(),
  };
}

/** A task of a daemon. While the test takes no step of it, the daemon is frozen or dead. */
export class Job<Value> implements CephWay {
  /** What it has changed in Ceph. */
  readonly changes: string[] = [];
  value: Value | undefined;
  error: Error | undefined;
  #next: (() => void) | null = null;

  get isOver(): boolean {
    return this.#next === null;
  }

  begin(task: Task<Value>): this {
    run(
      task,
      (value) => (this.value = value),
      (error) => (this.error = error as Error),
    );
    return this;
  }

  /** Lets so many requests reach Ceph. */
  steps(count: number): this {
    for (let left = count; left > 0 && this.#next !== null; left -= 1) {
      const next = this.#next;
      this.#next = null;
      next();
    }
    return this;
  }

  /** Takes all steps, and throws the error of the task. */
  finish(): Value {
    if (this.steps(Infinity).error !== undefined) throw this.error;
    return this.value as Value;
  }

  ask<Answer>(effect: () => Answer): Pending<Answer> {
    // oxlint-disable-next-line unicorn/no-thenable -- tasks wait for it
    return { then: (done) => (this.#next = () => done(effect())) };
  }

  change<Answer>(what: string, effect: () => Answer): Pending<Answer> {
    return this.ask(() => {
      this.changes.push(what);
      return effect();
    });
  }
}

/** A daemon. One that restarts gets a new object. */
export interface Daemon {
  readonly self: string;
  readonly epoch: number;
  readonly cluster: CephCluster;
  readonly awaitedRenewals: Map<string, number>;
}

export class CephBench {
  readonly time = { nowMs: 1_000_000 };
  readonly ceph = new Ceph(this.time, new Chance(1), () => {});
  /** `db` is stopped on n1. */
  readonly cluster = CephCluster.withStoppedVm();
  readonly image: Image;

  constructor() {
    this.ceph.create(this.cluster.volume.image);
    this.image = this.ceph.images.get(this.cluster.volume.image)!;
  }

  daemon(self = "n1", epoch = 1, cluster = this.cluster): Daemon {
    return { self, epoch, cluster, awaitedRenewals: new Map() };
  }

  begin<Value>({ cluster, ...daemon }: Daemon, task: (site: ImageSite) => Task<Value>): Job<Value> {
    const job = new Job<Value>();
    const { name } = this.image;
    const clock = (): number => this.time.nowMs;
    const site = siteAt(imagePort(this.ceph, name, job), cluster.log.state, name);
    return job.begin(task({ ...site, ...daemon, clock, wallClock: clock, catchUp: () => job.ask(() => {}) }));
  }

  /** Opens the image, and commits the address as that of the guest on n1. */
  admit(cluster = this.cluster): Client & { readonly address: string } {
    const client = this.ceph.connect(this.image, "n1", 1);
    const [address = ""] = client.addresses;
    cluster.log.accept(cluster.admission("n1", address, cluster.fence("n1")));
    return Object.assign(client, { address });
  }

  /** Returns for how many hours the address stays on the blocklist. */
  hoursOf(address: string): number {
    return ((this.ceph.blocklist().untilMs.get(address) ?? this.time.nowMs) - this.time.nowMs) / 3_600_000;
  }
}

/** Calls `play` with 0, 1, 2 and so on, until the job that it has stopped after so many steps was over by then. */
export function atEachStep(play: (steps: number) => boolean): number {
  let steps = 0;
  while (!play(steps)) steps += 1;
  return steps;
}
