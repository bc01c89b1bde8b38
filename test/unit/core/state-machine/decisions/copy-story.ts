/** A VM whose disk has left copies on several workers. */

import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { getVm, listCopies, replicaOf } from "../../../../../src/core/state-machine/state/query.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../state-log.ts";

export const db = name("db");
export const uuid = uuidFor("db");

/** `db` runs on n1, and its replica is in sync on n2. */
export class CopyStory {
  readonly log: StateLog;

  constructor(level: number, nodes = ["n1", "n2", "n3", "n4"]) {
    this.log = StateLog.started(level);
    for (const node of nodes) this.offer(node);
    this.log.accept(create("db", { node: "n1", diskMib: 100, cpus: 2, driver: "qemu", replicas: 2 }));
    this.log.accept({ kind: "volume-made", ...this.#owner, made: true });
    this.log.accept(report("db", "running", 1, { node: "n1" }));
    this.include();
  }

  get vm() {
    return getVm(this.log.state, "db")!;
  }

  get #owner() {
    return { name: db, uuid, node: this.vm.owner };
  }

  get #since(): number {
    return replicaOf(this.log.state, uuid)?.sinceIndex ?? 0;
  }

  get copies(): readonly string[] {
    return listCopies(this.log.state, uuid).map(
      ({ node, state, isOnly }) => `${node} ${state ?? (isOnly ? "only" : "kept")}`,
    );
  }

  offer(node: string, cpus = 8): void {
    this.log.accept(worker(node, { cpus, drivers: ["qemu"] }));
  }

  include(): void {
    this.log.accept({ kind: "volume-in-sync", ...this.#owner, since: this.#since });
  }

  exclude(): void {
    this.log.accept({ kind: "volume-exclude", ...this.#owner, reason: "it hangs" });
  }

  /** The replica goes to this worker, and is not filled yet. */
  placeOn(node: string): void {
    const others = this.log.state.workers.keys().filter((other) => other !== node);
    for (const other of others) this.log.accept(worker(other, { drivers: ["process"] }));
    this.exclude();
    this.log.accept({ kind: "volume-place", ...this.#owner, since: this.#since });
    for (const other of others) this.offer(other);
  }

  /** n3 has an old file and is to be filled. n2 was in sync until then. */
  returnToOldFile(): void {
    for (const node of ["n3", "n2"]) {
      this.placeOn(node);
      this.include();
    }
    this.placeOn("n3");
  }

  lose(node: string): void {
    this.renew(node);
    this.log.accept({ kind: "lease-expire", node, epoch: this.log.index });
  }

  renew(node: string): void {
    const epoch = this.log.state.leases.get(node)?.epoch ?? 0;
    this.log.accept({ kind: "lease-acquire", node, epoch, leaseMs: 1, killBudgetMs: 1 });
  }

  giveUp(from?: string): Command {
    return { kind: "volume-give-up", name: db, ...(from === undefined ? {} : { from }) };
  }

  reassign(): Command {
    return { kind: "vm-reassign", name: db, uuid, from: this.vm.owner, generation: this.vm.generation };
  }

  /** Returns the worker on which the VM starts without its disk. */
  start(from?: string): string {
    this.log.accept(this.giveUp(from));
    this.log.accept(this.reassign());
    return this.vm.owner;
  }
}
