/** A cluster of three workers in which a test plays the owners of VMs. */

import type { Planning } from "../../../../src/core/state-machine/decisions/migrations/drain-plan.ts";
import type { Guest } from "../../../../src/core/state-machine/decisions/migrations/planned-move.ts";
import type { Command } from "../../../../src/core/state-machine/model/commands.ts";
import { newestLevel } from "../../../../src/core/state-machine/model/level.ts";
import type { VmRecord } from "../../../../src/core/state-machine/model/records.ts";
import { eventsAfter } from "../../../../src/core/state-machine/state/events.ts";
import { create, StateLog, name, report, worker } from "../state-machine/state-log.ts";

export class DrainedCluster {
  readonly log: StateLog;

  constructor(level = newestLevel, nodes: readonly string[] = ["n1", "n2", "n3"]) {
    this.log = StateLog.started(level);
    for (const node of nodes) this.register(node);
  }

  get state() {
    return this.log.state;
  }

  register(node: string, memoryMib = 1_000, more: object = {}): void {
    this.log.accept({ ...worker(node, { cpus: 64, memoryMib, drivers: ["process", "qemu"] }), ...more } as Command);
  }

  vm(vm: string): VmRecord {
    return this.state.vms.get(vm)!;
  }

  run(vm: string, options: Parameters<typeof create>[1] = {}): void {
    const { node = "n1" } = options;
    this.log.accept(create(vm, { node, driver: "qemu", memoryMib: 100, ...options }));
    if (options.diskMib !== undefined)
      this.log.accept({ kind: "volume-made", name: name(vm), uuid: this.vm(vm).uuid, node, made: true });
    if (options.start !== false) this.log.accept(report(vm, "running", 1, { node }));
  }

  /** Completes the move of a VM without a disk. */
  arrive(vm: string): void {
    const { uuid, owner, generation, migration, desired } = this.vm(vm);
    const about = { name: name(vm), uuid, generation };
    if (migration?.live === true)
      this.log.accept({ kind: "vm-hand-over", ...about, node: migration.to!, move: migration.sinceIndex });
    else {
      if (migration?.restart === true) this.log.accept(report(vm, "stopped", generation, { node: owner }));
      this.log.accept({ kind: "vm-switch", ...about });
    }
    if (desired === "running" || migration?.restart === true)
      this.log.accept(report(vm, "running", generation + 1, { node: this.vm(vm).owner }));
  }

  failMove(vm: string): void {
    const { uuid, migration } = this.vm(vm);
    this.log.accept({ kind: "vm-keep", name: name(vm), uuid, move: migration!.sinceIndex, reason: "no route" });
  }

  /** Gives the VMs of n1 a scheduled backup, and the first of them its turn. Returns the report that ends the turn. */
  beginBackup(): Command {
    const schedule = name("nightly");
    const settings = { all: true, cluster: false, minutes: [120], zone: "UTC", to: "/mnt/b", local: false, keep: {} };
    this.log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 10_000, killBudgetMs: 5_000 });
    this.log.accept({ kind: "backup-schedule", name: schedule, id: "id", settings });
    this.log.accept({ kind: "backup-run", name: schedule });
    this.log.accept({ kind: "backup-advance" });
    const row = this.state.backups.keys().find((key) => this.state.backups.get(key)?.turn !== undefined)!;
    const good = { file: "f", takenMs: 1, bytes: 1 };
    return { kind: "backup-report", row, turn: this.state.backups.get(row)!.turn!.index, good };
  }

  events(): readonly string[] {
    return eventsAfter(this.state, 0, 1_000).events.map(({ subject, what, text }) =>
      `${subject} ${what} ${text}`.trim(),
    );
  }
}

/** Runs a planning to its end. */
export function planned<Result>(
  planning: Planning<Result>,
  guestOf: (vm: VmRecord) => Guest = () => undefined,
): Result {
  let step = planning.next();
  while (step.done !== true) step = planning.next(guestOf(step.value));
  return step.value;
}
