/** Workers with their capacity. Bars show reservations, because these decide where a VM fits. */

import { formatBytes, formatMebibytes } from "../../client/values/size.ts";
import type { WorkerView } from "../../transport/messages.generated.ts";
import type { State, WorkerRow } from "../page-data.ts";
import { digits, hrefOf, listed } from "../sentence.ts";
import { type ClusterState, kinds, lacksAnswer, membersOf, votes } from "./cluster-state.ts";
import type { Load } from "./workloads.ts";
import { stayingSnapshots } from "../../client/snapshots/snapshot-notes.ts";
import { silentSince } from "./silence.ts";
import { formatDuration } from "../../client/values/duration.ts";
import { shortened } from "../../client/values/printable.ts";

/** Smaller VMs share one block. */
const mostBlocks = 24;
/** The column is narrow, and the overview has the whole reason. */
const reasonLength = 50;

export function workerRows(state: ClusterState, shown: readonly WorkerView[]): readonly WorkerRow[] {
  const largest = Math.max(1, ...state.workers.map(({ memoryMib }) => memoryMib));
  return shown.map((worker) => {
    const { nodeId, name, labels, cpus, memoryMib, freeMemoryMib, freeCpus, freeDiskMib } = worker;
    const loads = kinds.map((kind) => state.workloads[kind].loadOf(nodeId));
    const isSilent = state.silentSinceMs.has(nodeId);
    const pinned = listed(state.workloads.vm.loadOf(nodeId).pinned);
    const isEarly = isSilent && pinned !== "" && worker.health !== "failed";
    const use = state.statuses.get(nodeId)?.use;
    const free = {
      memory: formatMebibytes(freeMemoryMib),
      cpus: `${freeCpus} of ${cpus}`,
      disk: formatMebibytes(freeDiskMib),
    };
    return {
      name,
      nodeId,
      isSilent,
      // A statement ends the lease, drains the worker, and releases its pinned VMs.
      isOff: worker.leaseExpired && worker.admin !== "active" && (worker.isConfirmedOff || pinned === ""),
      state: stateOf(state, worker),
      role: roleOf(state, nodeId),
      labels: labels.join(", "),
      use: use
        ? `the machine uses ${formatBytes(use.memoryBytes - use.freeMemoryBytes)} of ${formatBytes(use.memoryBytes)}`
        : "",
      share: memoryMib / largest,
      blocks: blocksOf(worker, loads, isSilent),
      free: isSilent ? { memory: "", cpus: "", disk: "" } : free,
      isDraining: worker.admin !== "active",
      bound: pinned,
      offRefusal: isEarly ? "Its pinned VMs cannot leave before its lease has ended." : "",
    };
  });
}

function stateOf(state: ClusterState, worker: WorkerView): State {
  if (state.lost !== null) return { word: "unknown", tone: "", reason: "the web console has no connection" };
  const { nodeId, health, admin, vms, staying, troubles } = worker;
  const left = vms === 0 ? (stayingSnapshots(worker)[0] ?? "") : `${digits(vms)} still to move`;
  const reason = admin === "active" ? "" : staying[0]?.reason || left;
  if (state.silentSinceMs.has(nodeId)) {
    const sinceMs = silentSince(state, nodeId);
    return {
      word: sinceMs === undefined ? "silent" : `silent for ${timeSince(sinceMs)}`,
      tone: health === "degraded" ? "wait" : "bad",
      reason,
    };
  }
  // The leader notices a failure later, and may hear a worker that the daemon of the page cannot reach.
  if (lacksAnswer(state, nodeId)) return { word: "does not answer", tone: "wait", reason };
  if (admin !== "active")
    return vms === 0 && staying.length === 0
      ? { word: "drained", tone: "", reason }
      : { word: "draining", tone: "wait", reason };
  if (health !== "healthy" || state.lacksLeader)
    return { word: "unknown", tone: "wait", reason: "the cluster has no leader" };
  const [trouble] = troubles;
  if (trouble === undefined) return { word: health, tone: "good", reason };
  const reasons = troubles.map((one) => shortened(one.reason, reasonLength)).filter(Boolean);
  return { word: trouble.label, tone: trouble.severity === "down" ? "bad" : "wait", reason: reasons.join("; ") };
}

function timeSince(timeMs: number): string {
  const passedMs = Math.max(1_000, Date.now() - timeMs);
  const stepMs = passedMs < 120_000 ? 1_000 : 60_000;
  return formatDuration(Math.round(passedMs / stepMs) * stepMs);
}

export function roleOf(state: ClusterState, node: string): string {
  const isCurrent = state.lost === null && !state.lacksLeader && !lacksAnswer(state, node);
  if (isCurrent && state.own.groups[0]?.leaderId === node) return "leads the cluster";
  const member = membersOf(state).find(({ id }) => id === node);
  return member === undefined ? "is not a member" : votes(member) ? "votes" : "does not vote";
}

function blocksOf(worker: WorkerView, loads: readonly Load[], isSilent: boolean): WorkerRow["blocks"] {
  const { name, memoryMib, freeMemoryMib } = worker;
  const candidates = loads
    .flatMap(({ reserving }) => reserving.slice(0, mostBlocks))
    .filter((one) => one.memoryMib > 0);
  const largest = candidates.sort((a, b) => b.memoryMib - a.memoryMib).slice(0, mostBlocks);
  const blocks = largest.map(({ view, row }) => ({
    label: view.name,
    href: hrefOf(row.kind, view.name),
    share: view.memoryMib / memoryMib,
    title: `${view.name}: ${row.memory}${row.state.tone === "good" ? "" : `, ${row.state.word}`}`,
    waits: isSilent || row.state.tone !== "good",
  }));
  const restMib = memoryMib - freeMemoryMib - largest.reduce((sum, { view }) => sum + view.memoryMib, 0);
  if (restMib <= 0) return blocks;
  const more = loads.reduce((sum, { reserving }) => sum + reserving.length, 0) - largest.length;
  const label = more === 0 ? "reserved" : `${digits(more)} more`;
  const title = `${label}: ${formatMebibytes(restMib)}`;
  return [...blocks, { label, title, href: `/vms?q=${name}`, share: restMib / memoryMib, waits: isSilent }];
}
