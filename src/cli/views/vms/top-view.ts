/** `blixard top`: what machines and VMs use, from two answers of each node. */

import type { WorkerView } from "../../../transport/messages.generated.ts";
import { kindOf, shortName } from "../../../base/workload-name.ts";
import { formatBytes, formatMebibytes } from "../../../client/values/size.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { ReachedNode } from "../../../client/cluster/node-survey.ts";
import { type Column, renderTable } from "../table.ts";

export interface Sample {
  /** In milliseconds, by any clock that never goes back. */
  readonly timeMs: number;
  readonly nodes: readonly ReachedNode[];
}

interface UsedMachine {
  readonly name: string;
  /** Null: the node does not answer. */
  readonly processors: number | null;
  readonly cpuPercent: number | null;
  readonly memoryBytes: number | null;
  readonly freeMemoryBytes: number | null;
  readonly freeDiskBytes: number | null;
  /** Null: the node is no worker. */
  readonly reserved: { readonly cpus: number; readonly memoryMib: number; readonly diskMib: number } | null;
}

interface UsedVm {
  readonly kind: string;
  readonly name: string;
  readonly node: string;
  /** 100 is one processor. */
  readonly cpuPercent: number;
  readonly memoryBytes: number;
}

export type TopOrder = "cpu" | "memory" | "name";

const machineColumns: readonly Column<UsedMachine>[] = [
  { heading: "MACHINE", cell: ({ name }) => name },
  { heading: "CPU", cell: ({ cpuPercent }) => (cpuPercent === null ? null : `${cpuPercent} %`), right: true },
  { heading: "CPUS", cell: ({ processors }) => processors, right: true },
  { heading: "RESERVED", cell: ({ reserved }) => reserved?.cpus ?? null, right: true },
  { heading: "MEMORY", cell: ({ memoryBytes }) => bytes(memoryBytes), right: true },
  { heading: "FREE", cell: ({ freeMemoryBytes }) => bytes(freeMemoryBytes), right: true },
  {
    heading: "RESERVED",
    cell: ({ reserved }) => (reserved === null ? null : formatMebibytes(reserved.memoryMib)),
    right: true,
  },
  { heading: "DISK FREE", cell: ({ freeDiskBytes }) => bytes(freeDiskBytes), right: true },
  {
    heading: "RESERVED",
    cell: ({ reserved }) => (reserved === null ? null : formatMebibytes(reserved.diskMib)),
    right: true,
  },
];

const vmColumns: readonly Column<UsedVm>[] = [
  { heading: "KIND", cell: ({ kind }) => kind },
  { heading: "NAME", cell: ({ name }) => name },
  { heading: "MACHINE", cell: ({ node }) => node },
  { heading: "CPU", cell: ({ cpuPercent }) => `${cpuPercent} %`, right: true },
  { heading: "MEMORY", cell: ({ memoryBytes }) => bytes(memoryBytes), right: true },
];

const bytes = (count: number | null): string | null => (count === null ? null : formatBytes(count));

/** Returns the percentage of one processor that was used between two answers. */
function percent(beforeSeconds: number, afterSeconds: number, ms: number): number {
  return Math.max(0, Math.round(((afterSeconds - beforeSeconds) / Math.max(1, ms)) * 100_000));
}

export function top(before: Sample, after: Sample, workers: readonly WorkerView[], order: TopOrder): Answer {
  const ms = after.timeMs - before.timeMs;
  const useBefore = new Map(before.nodes.map(({ id, status }) => [id, status?.use ?? null]));
  const machines = after.nodes.map(({ id, name, status }): UsedMachine => {
    const use = status?.use ?? null;
    const worker = workers.find(({ nodeId }) => nodeId === id);
    const since = useBefore.get(id) ?? use;
    const all = use === null || since === null ? null : percent(since.busySeconds, use.busySeconds, ms);
    return {
      name,
      processors: use?.processors ?? null,
      cpuPercent: use === null || all === null ? null : Math.min(100, Math.round(all / Math.max(1, use.processors))),
      memoryBytes: use?.memoryBytes ?? null,
      freeMemoryBytes: use?.freeMemoryBytes ?? null,
      freeDiskBytes: use?.freeDiskBytes ?? null,
      reserved: worker === undefined ? null : reservedOn(worker),
    };
  });
  const vms = after.nodes.flatMap(({ id, name: node, status }) =>
    (status?.use?.vms ?? []).map(({ uuid, name, cpuSeconds, memoryBytes }): UsedVm => {
      // A VM that has just started has no earlier value.
      const since = useBefore.get(id)?.vms.find((vm) => vm.uuid === uuid)?.cpuSeconds ?? cpuSeconds;
      const cpuPercent = percent(since, cpuSeconds, ms);
      return { kind: kindOf(name), name: shortName(name), node, cpuPercent, memoryBytes };
    }),
  );
  const shown = vms.toSorted(orders[order]);
  const silent = after.nodes.filter(({ status }) => status === null).map(({ name }) => name);
  return {
    json: { machines, vms: shown },
    notes: silent.length === 0 ? [] : [`no answer from ${silent.join(", ")}`],
    text: (paint) =>
      [renderTable(machineColumns, machines, paint), shown.length === 0 ? "" : renderTable(vmColumns, shown, paint)]
        .filter(Boolean)
        .join("\n\n"),
  };
}

const orders: Readonly<Record<TopOrder, (one: UsedVm, other: UsedVm) => number>> = {
  cpu: (one, other) => other.cpuPercent - one.cpuPercent || other.memoryBytes - one.memoryBytes,
  memory: (one, other) => other.memoryBytes - one.memoryBytes,
  name: (one, other) => one.name.localeCompare(other.name, "en", { numeric: true }),
};

function reservedOn(worker: WorkerView): NonNullable<UsedMachine["reserved"]> {
  return {
    cpus: worker.cpus - worker.freeCpus,
    memoryMib: worker.memoryMib - worker.freeMemoryMib,
    diskMib: worker.diskMib - worker.freeDiskMib,
  };
}
