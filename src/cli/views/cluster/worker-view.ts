/** Workers as answers. */

import { counted } from "../../../base/counted.ts";
import { UserError } from "../../../base/errors.ts";
import type {
  ReservationListResponse,
  WorkerListResponse,
  WorkerResponse,
  WorkerView,
} from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import { unlessHidden, withHiddenAsNull } from "../hidden-fields.ts";
import { kvmNotes } from "./kvm-view.ts";
import { type Choice, chosenRows, type Listing, renderListing } from "../listing.ts";
import { renderCapacityTaken } from "../vms/reservation-view.ts";
import { formatMebibytes } from "../../../client/values/size.ts";
import { type Cell, renderFields } from "../table.ts";
import { stayingSnapshots } from "../../../client/snapshots/snapshot-notes.ts";
import { troublesCell, troublesJson, withTroubles } from "../trouble-cells.ts";

/** The columns of `worker list`. */
export const workerListing: Listing<WorkerView> = {
  what: "worker",
  columns: {
    name: { cell: ({ name }) => name },
    admin: { cell: ({ admin }) => admin },
    health: { cell: healthCell, filterBy: ({ health }) => health || "unknown" },
    vms: { cell: (worker) => unlessHidden(worker, "vms", worker.vms), right: true },
    cpus: { cell: ({ cpus, freeCpus }) => `${freeCpus}/${cpus} free`, sortBy: ({ freeCpus }) => freeCpus },
    memory: {
      cell: ({ memoryMib, freeMemoryMib }) => share(freeMemoryMib, memoryMib),
      sortBy: ({ freeMemoryMib }) => freeMemoryMib,
    },
    disk: { cell: ({ diskMib, freeDiskMib }) => share(freeDiskMib, diskMib), sortBy: ({ freeDiskMib }) => freeDiskMib },
    drivers: { cell: ({ drivers }) => drivers.join(",") },
    labels: { cell: ({ labels }) => labels.join(",") || null },
    bridges: { cell: (worker) => unlessHidden(worker, "bridges", worker.bridges.join(",") || null) },
    qemu: { cell: ({ qemu }) => qemu?.version ?? null },
    processor: { cell: ({ qemu }) => qemu?.processor ?? null },
    silent: {
      cell: ({ silentMs }) => `${(silentMs / 1000).toFixed(1)} s`,
      sortBy: ({ silentMs }) => silentMs,
      right: true,
    },
    node: { cell: ({ nodeId }) => nodeId },
  },
  usual: () => ["name", "admin", "health", "vms", "cpus", "memory", "disk", "drivers", "labels"],
  filters: ["name", "admin", "health", "drivers", "labels", "bridges", "node"],
};

/** A worker that renews its lease is healthy only if its node has no trouble. */
function healthCell({ health, troubles }: WorkerView): Cell {
  return (health === "healthy" ? troublesCell(troubles) : null) ?? (health || "unknown");
}

const workerJson = (worker: WorkerView): object =>
  withHiddenAsNull(worker, { ...worker, troubles: troublesJson(worker.troubles) });

/** JSON contains all fields, whatever columns were chosen. */
export function workerList({ workers, freshness }: WorkerListResponse, choice: Choice = {}): Answer {
  const shown = chosenRows(workerListing, workers, choice);
  const none =
    workers.length === 0 ? "there is no worker yet: `blixard worker register`" : "no worker matches the filters";
  return {
    json: { workers: shown.map(workerJson), freshness: freshnessJson(freshness) },
    notes: [...freshnessNotes(freshness), ...(shown.length === 0 ? [none] : shown.flatMap(stayingNotes))],
    text: (paint) => renderListing(workerListing, shown, choice, paint),
  };
}

/** Shows the worker that `node` names by id or name, with its reservations. */
export function workerStatus(node: string, response: WorkerListResponse, taken: ReservationListResponse): Answer {
  const worker = response.workers.find(({ nodeId, name }) => nodeId === node || name === node);
  if (worker === undefined) {
    throw new UserError("NOT_FOUND", `node ${node} is not a worker`, {
      next: "See `blixard worker list`, or register it with `blixard worker register`.",
    });
  }
  // The result has the age of the older of the two answers.
  const [freshness = null] = [response.freshness, taken.freshness].sort(
    (a, b) => (a?.appliedIndex ?? 0) - (b?.appliedIndex ?? 0),
  );
  // The target of a live migration also reserves resources for the VM.
  const reservations = taken.reservations.filter(
    ({ nodeId, toId }) => nodeId === worker.nodeId || toId === worker.nodeId,
  );
  return {
    json: { ...workerJson(worker), reservations, freshness: freshnessJson(freshness) },
    notes: freshnessNotes(freshness),
    text: (paint) =>
      [
        renderFields(withTroubles(fieldsOf(worker), "health", worker.troubles), paint),
        ...renderCapacityTaken(worker.nodeId, reservations, paint),
      ].join("\n"),
  };
}

export function workerRegistered({ worker, index, withoutKvm }: WorkerResponse): Answer {
  if (worker === null) return { json: { worker: null, index, withoutKvm }, text: () => `registered, index ${index}` };
  return {
    json: { worker: workerJson(worker), index, withoutKvm },
    notes: kvmNotes(worker.name, withoutKvm),
    text: () => {
      const { name, cpus, memoryMib, diskMib, drivers } = worker;
      return `worker ${name} registered: ${counted(cpus, "CPU")}, ${formatMebibytes(memoryMib)} memory, ${formatMebibytes(diskMib)} disk, drivers ${drivers.join(", ") || "none"}`;
    },
  };
}

/** `what` follows the name of the worker in the text. */
export function workerChanged(node: string, what: string, { worker, index }: WorkerResponse): Answer {
  const notes = worker === null ? [] : stayingNotes(worker);
  return {
    json: { worker: worker && workerJson(worker), index },
    notes,
    text: () => `worker ${worker?.name ?? node} ${what}`,
  };
}

function stayingNotes(worker: WorkerView): readonly string[] {
  const waits = worker.staying.map(({ reason }) => `the drain of ${worker.name} waits: ${reason}`);
  const undrain = `\`blixard worker undrain ${worker.name}\``;
  const blocked = worker.blockedFailovers.map(
    (vm) => `VM ${vm} cannot fail over until ${undrain}: its replica stays there, because no other worker can take it`,
  );
  return [...waits, ...blocked, ...stayingSnapshots(worker)];
}

/** Reports the progress of `worker undrain --return`. */
export function returnNotes({ worker }: WorkerResponse): readonly string[] {
  if (worker === null) return [];
  if (worker.drain === null) return [`no VM returns: the cluster has no record of a drain of ${worker.name}`];
  const { returning, notReturned } = worker.drain;
  const stays = notReturned.map(({ reason }) => `not returned to ${worker.name}: ${reason}`);
  return [...(returning === 0 ? [] : [`${returning} of its VMs and services are returning`]), ...stays];
}

const drainCauses: Readonly<Record<string, string>> = {
  maintenance: ", for a round of maintenance",
  shutdown: ", because its machine shuts down",
};

function drainFields({ admin, drain }: WorkerView): readonly (readonly [string, string])[] {
  if (drain == null) return [];
  const { by, live, away, returning, notReturned } = drain;
  const how = `${live ? "with live migrations" : "with restarts"}${drainCauses[by] ?? ""}`;
  return [
    ...(admin === "active" ? [] : [["drain", how] as const]),
    ...(away === 0 ? [] : [["moved away", `${away}, of which ${returning} are returning`] as const]),
    ...notReturned.map(({ reason }) => ["not returned", reason] as const),
  ];
}

/** A leader counts a silence only from its election on. */
function healthText(worker: WorkerView): Cell {
  const { health, silentMs } = worker;
  return health === "degraded" || health === "failed"
    ? `${health}, silent for at least ${(silentMs / 1000).toFixed(1)} s`
    : healthCell(worker);
}

function fieldsOf(worker: WorkerView): readonly (readonly [string, Cell])[] {
  return [
    ["name", worker.name],
    ["node", worker.nodeId],
    ["admin", worker.admin],
    ["health", healthText(worker)],
    ["cpus", `${worker.freeCpus} of ${worker.cpus} free`],
    ["memory", share(worker.freeMemoryMib, worker.memoryMib)],
    ["disk", share(worker.freeDiskMib, worker.diskMib)],
    ...snapshotFields(worker),
    ["drivers", worker.drivers.join(", ")],
    ...qemuFields(worker),
    ["labels", worker.labels.join(", ") || "none"],
    ["bridges", worker.bridges.join(", ") || "none"],
    ["vms", worker.vms],
    ...drainFields(worker),
    ...worker.staying.map(({ reason }) => ["drain waits", reason] as const),
    ...stayingSnapshots(worker).map((sentence) => ["left behind", sentence] as const),
  ];
}

function snapshotFields({ snapshotCount, snapshotMib }: WorkerView): readonly (readonly [string, string])[] {
  return snapshotCount === 0 ? [] : [["snapshots", `${snapshotCount}, which take ${formatMebibytes(snapshotMib)}`]];
}

function qemuFields({ qemu }: WorkerView): readonly (readonly [string, string])[] {
  if (qemu === null) return [];
  const lacks = qemu.lacksForReplicas.join(" and ");
  return [
    ["qemu", `${qemu.version} ${qemu.accelerator === "kvm" ? "with" : "without"} KVM`],
    ["processor", `${qemu.processor}; best model ${qemu.models[0]}`],
    ...(lacks === "" ? [] : [["lacks", `${lacks} in its QEMU, so it gets no VM with a replica`] as const]),
    ...(qemu.firewallProblem === ""
      ? []
      : [["firewall", `no rules on bridges and in networks: ${qemu.firewallProblem}`] as const]),
  ];
}

function share(free: number, whole: number): string {
  return `${formatMebibytes(free)} of ${formatMebibytes(whole)} free`;
}
