/** The list of members, and the page of one machine. What a silent member has said earlier is not shown as present. */

import { foldedValidations, isValidationEvent } from "../../client/validation/run-events.ts";
import { formatDuration } from "../../client/values/duration.ts";
import { formatBytes, formatMebibytes } from "../../client/values/size.ts";
import type {
  ClusterEvent,
  MemberStatus,
  NetworkView,
  NodeStatusResponse,
  WorkerView,
} from "../../transport/messages.generated.ts";
import type { MemberDetails } from "../cluster-data.ts";
import type { MemberPage, MemberRow, MembersPage, PlacedRow, State } from "../page-data.ts";
import { digits, hrefOf, listed } from "../sentence.ts";
import { eventRows } from "../timeline/event-rows.ts";
import { type ClusterState, datesElections, kinds, lacksAnswer, membersOf, namesIn } from "./cluster-state.ts";
import { pagingOf } from "./lists.ts";
import { replicaState } from "./protection.ts";
import { roleOf, workerRows } from "./worker-rows.ts";
import type { Workload } from "./workloads.ts";

const mostPlaced = 50;
const latestEvents = 12;
/** A measurement of the clocks is not more exact than this. */
const sameClockMs = 1_000;

export function membersPage(state: ClusterState, query: URLSearchParams): MembersPage {
  const all = membersOf(state).toSorted((one, other) => one.name.localeCompare(other.name, "en", { numeric: true }));
  const paging = pagingOf(all.length, query);
  const members = all.slice(paging.from, paging.from + paging.size).map((member) => memberRow(state, member));
  return { is: "members", members, paging };
}

/** Returns null if the cluster has neither a member nor a worker of this name. */
export function memberPage(state: ClusterState, name: string): MemberPage | null {
  const member = membersOf(state).find((one) => one.name === name) ?? formerMember(state, name);
  if (member === undefined) return null;
  const { id } = member;
  const worker = state.workers.find(({ nodeId }) => nodeId === id);
  const owned = kinds.flatMap((kind) => state.workloads[kind].all.filter(({ view }) => view.ownerId === id));
  const copied = state.workloads.vm.all.filter(({ details }) => details.secondCopy?.worker === name);
  const events = foldedValidations(state.events).filter((event) => event.nodeId === id && event.kind !== "access");
  return {
    is: "member",
    id,
    row: memberRow(state, member),
    worker: worker === undefined ? null : (workerRows(state, [worker])[0] ?? null),
    facts: factsOf(state, member, worker),
    workloads: owned.slice(0, mostPlaced).map((one) => placedRow(one, one.row.state, one.row.memory)),
    replicas: copied.slice(0, mostPlaced).map((one) => replicaRow(state, one)),
    more: Math.max(0, owned.length - mostPlaced) + Math.max(0, copied.length - mostPlaced),
    events: eventRows(events.slice(-latestEvents), namesIn(state), { datesElections: datesElections(state) }),
  };
}

type Member = Pick<MemberStatus, "id" | "name" | "address" | "dataAddress" | "program">;

/** A worker keeps its record for a while after its node was removed. */
function formerMember({ workers }: ClusterState, name: string): Member | undefined {
  const worker = workers.find((one) => one.name === name);
  return worker && { id: worker.nodeId, name, address: "", dataAddress: "", program: null };
}

function placedRow({ row: { kind, name } }: Workload, state: State, size: string): PlacedRow {
  return { name: kind === "vm" ? name : `${kind} ${name}`, href: hrefOf(kind, name), state, size };
}

function replicaRow(state: ClusterState, vm: Workload): PlacedRow {
  const replica = replicaState(state, vm);
  return placedRow(vm, replica.tone === "good" ? { ...replica, reason: "" } : replica, vm.row.disk);
}

const statusOf = (state: ClusterState, id: string): NodeStatusResponse | undefined =>
  lacksAnswer(state, id) || state.lost !== null ? undefined : (state.statuses.get(id) ?? undefined);

function memberRow(state: ClusterState, { id, name, address, program }: Member): MemberRow {
  const worker = state.workers.find(({ nodeId }) => nodeId === id);
  const status = statusOf(state, id);
  return {
    name,
    address,
    state: (worker && workerRows(state, [worker])[0]?.state) ?? nodeState(state, id, status),
    role: roleOf(state, id),
    version: status?.program?.version || status?.version || program?.version || "",
    runs: worker === undefined ? "" : vmCountText(state, id),
  };
}

function vmCountText({ workloads: { vm } }: ClusterState, node: string): string {
  const { all, stopped } = vm.countOn(node);
  return stopped === 0 ? digits(all) : `${digits(all)} (${digits(stopped)} stopped)`;
}

function nodeState(state: ClusterState, id: string, status: NodeStatusResponse | undefined): State {
  if (lacksAnswer(state, id)) return { word: "does not answer", tone: "bad", reason: "" };
  if (status === undefined) return { word: "unknown", tone: "", reason: "" };
  const [trouble] = status.troubles;
  if (trouble === undefined) return { word: "healthy", tone: "good", reason: "" };
  return { word: trouble.label, tone: trouble.severity === "down" ? "bad" : "wait", reason: trouble.reason };
}

function factsOf(state: ClusterState, member: Member, worker: WorkerView | undefined): MemberPage["facts"] {
  const row = memberRow(state, member);
  const status = statusOf(state, member.id);
  const { use = null } = status ?? {};
  const facts: (readonly [string, string | State | undefined])[] = [
    ["Role", `${row.role}, and is ${worker === undefined ? "not " : ""}a worker`],
    ["Address", row.address || undefined],
    ["Data address", member.dataAddress || undefined],
    ["blixard", row.version || "unknown"],
    ["QEMU", worker && (worker.qemu?.version ?? "none")],
    ["KVM", worker?.qemu ? kvmState(worker, status) : undefined],
    ["Clock", clockState(status, membersOf(state).length)],
    ["Daemon up for", status && formatDuration(Math.max(1, Math.round(status.uptimeSeconds / 60)) * 60_000)],
    ["Processor", worker?.qemu?.processor],
    ["CPUs for VMs", worker && `${worker.freeCpus} of ${worker.cpus} free`],
    [
      "Memory for VMs",
      worker && `${formatMebibytes(worker.freeMemoryMib)} of ${formatMebibytes(worker.memoryMib)} free`,
    ],
    [
      "Memory in use",
      use ? `${formatBytes(use.memoryBytes - use.freeMemoryBytes)} of ${formatBytes(use.memoryBytes)}` : undefined,
    ],
    ["Bridges", worker && (listed(worker.bridges) || "none")],
    ["Firewall rules", worker?.qemu?.firewallProblem ? cannotFilter(worker.qemu.firewallProblem) : undefined],
    ["Labels", worker?.labels.join(", ") || undefined],
  ];
  return facts.flatMap(([title, value]) => (value === undefined ? [] : [[title, value] as const]));
}

const cannotFilter = (reason: string): State => ({ word: "not possible", tone: "wait", reason });

function kvmState({ qemu }: WorkerView, status: NodeStatusResponse | undefined): string | State {
  if (qemu?.accelerator === "kvm") return "in use";
  const reason = status?.drivers.find(({ name }) => name === "qemu")?.withoutKvm?.reason ?? "";
  return { word: "not in use", tone: "wait", reason: `guests are slow${reason && `: ${reason}`}` };
}

function clockState(status: NodeStatusResponse | undefined, members: number): string | State {
  if (members === 1) return "no other member to compare with";
  const offsetMs = status?.clockOffsetMs ?? null;
  if (offsetMs === null) return "unknown";
  if (Math.abs(offsetMs) < sameClockMs) return "within 1 s of the others";
  const distance = formatDuration(Math.round(Math.abs(offsetMs) / 1_000) * 1_000);
  const word = `${distance} ${offsetMs > 0 ? "ahead of" : "behind"} the others`;
  return status?.troubles.some(({ kind }) => kind === "wrong-clock") ? { word, tone: "wait", reason: "" } : word;
}

/** `doubt`: why the last report of the worker may be outdated. */
export function networksOn(
  worker: WorkerView,
  networks: readonly NetworkView[],
  doubt = "",
): MemberDetails["networks"] {
  return networks.map(({ name, settings, absent }) => {
    if (doubt !== "") return { name, state: { word: "unknown", tone: "wait", reason: doubt } };
    const { bridge = "" } = settings ?? {};
    const lacksBridge = bridge !== "" && !worker.bridges.includes(bridge) ? `has no bridge ${bridge}` : undefined;
    const lack =
      worker.qemu === null ? "has no QEMU" : (absent.find((one) => one.name === worker.name)?.reason ?? lacksBridge);
    const state: State =
      lack === undefined
        ? { word: "available", tone: "", reason: bridge && `on the bridge ${bridge}` }
        : { word: "not available", tone: "wait", reason: `it ${lack}` };
    return { name, state };
  });
}

const outcomes: Readonly<Record<string, Pick<State, "word" | "tone">>> = {
  "validation-begun": { word: "running", tone: "wait" },
  "validation-passed": { word: "passed", tone: "good" },
  "validation-warning": { word: "ended with warnings", tone: "wait" },
  "validation-failed": { word: "failed", tone: "bad" },
};

/** A run of all workers counts only if this one was registered before it. */
export function lastValidation(events: readonly ClusterEvent[], node: string): MemberDetails["validation"] {
  const registered = events.find(
    ({ kind, what, nodeId }) => kind === "worker" && what === "registered" && nodeId === node,
  );
  const last = events.findLast((event) => isValidationEvent(event) && [node, ""].includes(event.nodeId));
  if (last === undefined || last.index < (registered?.index ?? 0)) return null;
  const { word, tone } = outcomes[last.what] ?? { word: last.what.slice("validation-".length), tone: "wait" };
  const reason = [last.nodeId === "" ? "a run of all workers" : "a run of this worker", last.text].filter(Boolean);
  return { state: { word, tone, reason: reason.join(": ") }, timeMs: last.timeMs };
}
