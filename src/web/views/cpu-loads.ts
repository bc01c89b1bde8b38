/** The load of each workload, from the processor times in two answers of its worker. */

import type { MachineUse, VmView } from "../../transport/messages.generated.ts";

/** Maximum time between two samples. An average over a longer time would not be the current load. */
const oldestMs = 60_000;

interface Sample {
  readonly timeMs: number;
  /** By uuid, as is `busyCpus`. */
  readonly cpuSeconds: ReadonlyMap<string, number>;
  readonly busyCpus: ReadonlyMap<string, number>;
}

export class CpuLoads {
  readonly #samples = new Map<string, Sample>();

  /** `use` is null if the node has not answered, or was not asked for its use. The clock must never go back. */
  note(node: string, use: Pick<MachineUse, "vms"> | null, timeMs: number): void {
    if (use === null) return void this.#samples.delete(node);
    const before = this.#samples.get(node);
    const passedMs = timeMs - (before?.timeMs ?? timeMs);
    const cpuSeconds = new Map(use.vms.map((vm) => [vm.uuid, vm.cpuSeconds]));
    const busyCpus = new Map<string, number>();
    for (const [uuid, earlier] of passedMs > 0 && passedMs <= oldestMs ? (before?.cpuSeconds ?? []) : []) {
      const now = cpuSeconds.get(uuid);
      // A new process counts from zero.
      if (now !== undefined && now >= earlier) busyCpus.set(uuid, ((now - earlier) * 1_000) / passedMs);
    }
    this.#samples.set(node, { timeMs, cpuSeconds, busyCpus });
  }

  /** 100 means that all its CPUs are busy, as in the graphs. Returns undefined if the load is not known. */
  percentOf({ ownerId, uuid, cpus }: Pick<VmView, "ownerId" | "uuid" | "cpus">): number | undefined {
    const busy = this.#samples.get(ownerId)?.busyCpus.get(uuid);
    return busy === undefined ? undefined : Math.min(100, Math.round((100 * busy) / Math.max(1, cpus)));
  }
}
