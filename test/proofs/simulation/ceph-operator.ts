/** An operator of a VM whose volume is in the simulated Ceph. */

import { UserError } from "../../../src/base/errors.ts";
import type { Name, VmSpec } from "../../../src/core/state-machine/model/records.ts";
import type { CephVolumeRecord } from "../../../src/core/state-machine/model/disks/ceph-volume-record.ts";
import { cephVolumeOf } from "../../../src/core/state-machine/state/ceph-volumes.ts";
import type { ReplicatedState } from "../../../src/core/state-machine/state/state.ts";
import { claimNote } from "../../../src/core/loops/ceph/pool-notes.ts";
import type { Grant } from "../../../src/core/loops/job-grants.ts";
import { run, type Task, wait } from "../../../src/core/loops/task.ts";
import type { NodeParts, SimulatedNode } from "../../../src/sim/node/node.ts";
import { pending } from "../../../src/sim/node/virtual-timers.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import type { Image } from "../../../src/sim/world/ceph.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import type { World } from "../../../src/sim/world/world.ts";
import { BondOperator, type Steps } from "./pinned-vms.ts";

export const name = "db" as Name;
export const uuid = "uuid-of-db";
export const pool = "big" as Name;
export const secretKey = "QVFCU2VjcmV0S2V5T2ZDZXBo";
const diskMib = 64;

/** The work of a tool. `isOver` stays false if its daemon dies. */
export interface Job {
  isOver: boolean;
  error?: UserError;
}

export class CephOperator extends BondOperator {
  readonly world: World;
  readonly parts: SimulationParts;

  constructor(parts: SimulationParts) {
    super(parts);
    this.world = parts.world;
    this.parts = parts;
  }

  get state(): ReplicatedState | undefined {
    return leaderOf(this.world)?.groupMember?.state;
  }

  get owner(): SimulatedNode | undefined {
    return this.ownerOf(name);
  }

  get row(): CephVolumeRecord | undefined {
    return this.state && cephVolumeOf(this.state, this.vm(name));
  }

  get image(): Image | undefined {
    return this.world.ceph.images.get(this.row?.image ?? "");
  }

  /** Whether the row has no address of a former owner. A fenced one stays if its worker never returns. */
  get hasOneWriter(): boolean {
    const isLost = (node: string): boolean => this.world.nodes.get(node)?.state === "lost";
    return (
      this.row?.writers.every(({ node, isFenced }) => (isFenced ? isLost(node) : node === this.owner?.id)) === true
    );
  }

  /** Returns whether the condition holds within this time. */
  *until(holds: () => boolean, withinMs = 30_000, everyMs = 20): Steps<boolean> {
    for (let ms = 0; ms < withinMs && !holds(); ms += everyMs) yield everyMs;
    return holds();
  }

  /** Returns whether the VM runs, and Ceph takes a write of its guest, within this time. */
  untilWriting(withinMs?: number): Steps<boolean> {
    const before = this.image?.content;
    const writes = (): boolean => {
      const { content = "" } = this.image ?? {};
      const isOfOwner = content.startsWith(`the write of ${this.owner?.member.name} `);
      return this.is("running") && content !== before && isOfOwner;
    };
    return this.until(writes, withinMs);
  }

  is(observed: string): boolean {
    const vm = this.vm(name);
    return vm?.observed === observed && vm.observedGeneration === vm.generation && vm.migration === undefined;
  }

  /** Adds the pool, which all workers reach, and creates the VM. */
  createVm(more: Partial<VmSpec> = { storage: pool }, node?: SimulatedNode): void {
    const { operator } = this.parts;
    const settings = { fsid: "ceph-1", cephPool: "vms", user: "blixard", secretKey, config: { mon_host: "mon" } };
    operator.enqueueCommand({ kind: "pool-set", name: pool, ...settings, sizeMib: 4_096 });
    for (const worker of this.world.nodes.values()) this.reportPool(worker);
    const spec = { name, driver: "qemu", cpus: 1, memoryMib: 64, diskMib, image: "default" as Name, ...more } as const;
    operator.enqueueCommand({ kind: "vm-create", spec, uuid, start: true, ...(node && { node: node.id }) });
  }

  reportPool({ id }: SimulatedNode): void {
    const sizes = { sizeMib: 4_096, snapshotMib: 0, totalMib: 4_096, freeMib: 4_096 };
    const pools = [{ name: pool, kind: "ceph", path: "vms", ...sizes }] as const;
    this.parts.operator.enqueueCommand({ kind: "worker-report", node: id, pools });
  }

  *setStorage(storage: Name): Steps {
    this.give({ kind: "vm-set", name, settings: { storage } });
    yield* this.until(() => this.vm(name)?.storedIn !== undefined, 1_000);
  }

  /** Ends the daemon for good, and freezes its machine. The returned function lets the guests there continue. */
  giveUp(node: SimulatedNode): () => void {
    node.crash("kept");
    node.state = "lost";
    node.host.isFrozen = true;
    return () => void (node.host.isFrozen = false);
  }

  *declareDead(formers: readonly SimulatedNode[]): Steps {
    for (const { id } of formers) this.give({ kind: "former-dead", former: id });
    yield 100;
  }

  confirm(): void {
    const { ceph, nodes, scheduler } = this.world;
    const epoch = Math.max(...[...nodes.values()].map(({ trace }) => trace.epoch));
    ceph.unconfirmed.clear();
    ceph.poolNotes.add(claimNote({ number: Math.floor(scheduler.nowMs), epoch }));
    this.give({ kind: "pool-confirm", name: pool });
  }

  *stop(withinMs?: number): Steps<boolean> {
    this.give({ kind: "vm-stop", name, force: false });
    return yield* this.until(() => this.is("stopped"), withinMs);
  }

  /** Freezes the whole machine, with its guests and watchdogs. The returned function lets it continue. */
  freeze(node: SimulatedNode): () => void {
    node.pause();
    node.host.isFrozen = true;
    return () => {
      node.host.isFrozen = false;
      node.resume();
    };
  }

  /** As `rbd lock rm`, it blocks the guest on this node for a time. */
  breakLock({ host }: SimulatedNode, forMs: number): void {
    const client = host.images.clientOf(uuid);
    if (client === undefined) return;
    this.world.ceph.doomed.add(client);
    for (const address of client.addresses) this.world.ceph.block(address, forMs);
  }

  /** Begins a rollback of the stopped VM. */
  replace(node: SimulatedNode, content: string): Job {
    const image = this.row?.image ?? "";
    return this.#begin(node, ({ tools }) => tools.replace(image, content));
  }

  /** Begins to fill an image for a VM that does not exist yet, as a restore does. */
  fill(node: SimulatedNode, newUuid: string, content: string): Job {
    return this.#begin(node, function* ({ tools, executor }) {
      const { image } = yield* wait(executor.writers.draft({ uuid: newUuid, pool, diskMib }));
      yield* tools.make(image, content);
    });
  }

  /** Begins to move the volume of the stopped VM from the files of its owner into Ceph. */
  enterCeph(node: SimulatedNode): Job {
    const { written } = this.world;
    return this.#begin(node, function* ({ tools, executor }) {
      // As in the daemon, no guest starts during this job.
      const job = { uuid, kind: "relocate", user: "" } as const;
      const grant = yield* wait(pending<Grant>(node, (done, failed) => executor.grants.ask(job, done, failed)));
      try {
        const { image } = yield* wait(executor.writers.draft({ uuid, pool, diskMib }));
        // From here on, the laws of the simulated Ceph follow the content.
        written.delete(uuid);
        yield* tools.make(image, "the local content", (fencingEpoch) =>
          wait(fencingEpoch.commit({ kind: "shared-use" })),
        );
      } finally {
        grant.end();
      }
    });
  }

  leaveCeph(node: SimulatedNode): Job {
    const image = this.row?.image ?? "";
    return this.#begin(node, ({ tools }) =>
      tools.inFencingEpoch(image, function* (fencingEpoch) {
        node.host.volumes.make(uuid);
        yield* wait(fencingEpoch.commit({ kind: "shared-leave", pool: "default" as Name }));
      }),
    );
  }

  #begin(node: SimulatedNode, work: (vms: NodeParts["vms"]) => Task<void>): Job {
    const job: Job = { isOver: false };
    const end = (error?: unknown): void => {
      if (error !== undefined && !(error instanceof UserError)) throw error;
      Object.assign(job, { isOver: true, error });
    };
    node.enter(() => run(work(node.parts!.vms), end, end));
    return job;
  }
}
