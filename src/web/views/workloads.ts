/** The VMs, services or tasks of the cluster. What lists need of each is computed once, when it changes. */

import { formatMebibytes } from "../../client/values/size.ts";
import { detailsIn } from "../../client/vms/vm-details.ts";
import { exitWords, waitingWords } from "../../client/vms/vm-words.ts";
import type { PublishedPort, VmRecord } from "../../core/state-machine/model/records.ts";
import { userAddress } from "../../core/state-machine/model/networks/nic.ts";
import type { SettingDetails } from "../../daemon/services/vms/setting-details.ts";
import type { DiskDamage, VmView } from "../../transport/messages.generated.ts";
import type { Group, Kind, ListRow, State } from "../page-data.ts";
import { received, says } from "../../core/state-machine/texts/phrase-match.ts";
import { reasonOf, troublesOf } from "../../client/vms/vm-condition.ts";
import { restingState } from "../../core/state-machine/texts/state-text.ts";
import type { Trouble } from "../../core/state-machine/model/troubles/trouble.ts";

export interface Details extends SettingDetails, Pick<VmRecord, "killed"> {
  readonly state?: string;
  readonly waiting?: string;
  readonly waitingPhrase?: string;
  readonly health?: string;
  readonly healthDetail?: string;
  readonly addresses?: readonly string[];
  readonly moving?: boolean;
  readonly createdIndex?: number;
  readonly damages?: readonly DiskDamage[];
  readonly diskWaitsFor?: string;
  readonly sharedPool?: string;
  readonly secondCopy?: {
    readonly worker: string;
    readonly state: string;
    readonly reason?: string;
    readonly lacks?: string;
    readonly movesTo?: string;
  };
}

/** It repeats the fields of the view by which thousands are sorted, so that these lie together in memory. */
export interface Workload extends Pick<VmView, "name" | "cpus" | "memoryMib" | "diskMib"> {
  readonly isPinned: boolean;
  readonly view: VmView;
  readonly details: Details;
  readonly group: Group;
  readonly row: ListRow;
  readonly troubles: readonly Trouble[];
  /** The word by which it is counted: the label of a trouble that keeps it from working, or else its state. */
  readonly heading: string;
  /** The texts that a filter compares, in lower case. */
  readonly words: string;
}

/** The workloads that use the capacity of one worker. */
export interface Load {
  /** Those that run or should, the largest first. */
  readonly reserving: readonly Workload[];
  /** The names of the pinned VMs. */
  readonly pinned: readonly string[];
}

/** Returns the address of the machine of a node. */
type HostOf = (node: string) => string | undefined;

export class Workloads {
  readonly kind: Kind;
  readonly counts: Record<Group, number> = { running: 0, waiting: 0, failed: 0, stopped: 0 };
  /** The workloads that need the user's attention. */
  readonly troubled = new Set<Workload>();
  readonly #words = new Map<string, number>();
  /** Without the stopped ones. `load` is computed when it is needed. */
  readonly #byOwner = new Map<string, { readonly all: Set<Workload>; load: Load | null }>();
  /** By owner. */
  readonly #stopped = new Map<string, number>();
  readonly #byName = new Map<string, Workload>();
  readonly #hostOf: HostOf;
  #sorted: Workload[] | null = null;

  constructor(kind: Kind, hostOf: HostOf = () => undefined) {
    this.kind = kind;
    this.#hostOf = hostOf;
  }

  /** Sorted by name. */
  get all(): readonly Workload[] {
    return (this.#sorted ??= [...this.#byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1)));
  }

  get(name: string): Workload | undefined {
    return this.#byName.get(name);
  }

  /** Ignores a view that is older than the one that it has: answers may overtake each other. */
  set(view: VmView): void {
    const known = this.#byName.get(view.name);
    if (known !== undefined && (known.view.changedIndex > view.changedIndex || isSame(known.view, view))) return;
    const workload = workloadOf(this.kind, view, this.#hostOf);
    this.#byName.set(view.name, workload);
    if (known !== undefined) this.#count(known, -1);
    this.#count(workload, 1);
    if (known === undefined) this.#sorted = null;
    else if (this.#sorted !== null) this.#sorted[this.#sorted.indexOf(known)] = workload;
  }

  delete(name: string): void {
    const known = this.#byName.get(name);
    if (known === undefined) return;
    this.#byName.delete(name);
    this.#count(known, -1);
    this.#sorted = null;
  }

  /** By `heading`. */
  get wordCounts(): ReadonlyMap<string, number> {
    return this.#words;
  }

  loadOf(worker: string): Load {
    const owned = this.#byOwner.get(worker);
    return owned === undefined ? loadOf([]) : (owned.load ??= loadOf([...owned.all]));
  }

  countOn(worker: string): { readonly all: number; readonly stopped: number } {
    const stopped = this.#stopped.get(worker) ?? 0;
    return { all: stopped + (this.#byOwner.get(worker)?.all.size ?? 0), stopped };
  }

  #count(workload: Workload, step: 1 | -1): void {
    const { group, heading, view } = workload;
    const change = step === 1 ? "add" : "delete";
    this.counts[group] += step;
    this.#words.set(heading, (this.#words.get(heading) ?? 0) + step);
    if (needsUser(workload)) this.troubled[change](workload);
    if (group === "stopped") return void this.#stopped.set(view.ownerId, (this.#stopped.get(view.ownerId) ?? 0) + step);
    const all = this.#byOwner.get(view.ownerId)?.all ?? new Set();
    all[change](workload);
    this.#byOwner.set(view.ownerId, { all, load: null });
  }
}

export function hasLocalDisk({ diskMib, details }: Workload): boolean {
  return diskMib > 0 && details.sharedPool === undefined;
}

function loadOf(owned: readonly Workload[]): Load {
  const reserving = owned.filter(({ group }) => group !== "failed");
  reserving.sort((a, b) => b.memoryMib - a.memoryMib || (a.name < b.name ? -1 : 1));
  return { reserving, pinned: owned.filter(({ isPinned }) => isPinned).map(({ name }) => name) };
}

/** A workload that has failed and was then stopped has no trouble, but keeps its colour. */
function needsUser({ troubles, row }: Workload): boolean {
  return troubles.length > 0 || row.state.tone === "bad";
}

const fields = ["changedIndex", "observed", "ownerName", "details", "doing", "advice", "advicePhrase"] as const;
const isSame = (one: VmView, other: VmView): boolean =>
  fields.every((field) => one[field] === other[field]) &&
  jobsText(one) === jobsText(other) &&
  JSON.stringify(one.troubles) === JSON.stringify(other.troubles);
const jobsText = ({ jobs }: VmView): string => jobs.map(({ summary }) => summary).join("; ");

function workloadOf(kind: Kind, view: VmView, hostOf: HostOf): Workload {
  const details = detailsIn<Details>(view) ?? {};
  const { name, ownerName: worker, cpus, memoryMib, diskMib } = view;
  const { publish = [], addresses = [], labels = [], project = "", description = "" } = details;
  const observed = restingState(view);
  const word = kind === "task" ? (details.state ?? observed) : observed;
  const group = groupOf(word);
  const troubles = kind === "task" ? [] : troublesOf(view);
  const [trouble] = troubles;
  const state = withTrouble(usualState(word, group, view, details), trouble);
  const reachedAt = [
    ...publish.map((port) => portText(port, worker, hostOf(view.ownerId))),
    ...addresses.filter((address) => address !== userAddress),
  ].join(", ");
  const isOver = group === "stopped" || group === "failed";
  const action = kind !== "task" && isOver ? "start" : kind !== "vm" ? "output" : word === "running" ? "console" : null;
  const sizes = { memory: formatMebibytes(memoryMib), disk: diskMib === 0 ? "" : formatMebibytes(diskMib) };
  return {
    name,
    cpus,
    memoryMib,
    diskMib,
    view,
    details,
    group,
    troubles,
    heading: trouble?.severity === "down" ? trouble.label : word,
    isPinned: details.failover === "never",
    row: { kind, name, uuid: view.uuid, state, worker, reachedAt, project, labels, cpus, ...sizes, action },
    words: [name, worker, reachedAt, project, description, ...labels].join("\n").toLowerCase(),
  };
}

/**
 * Formats a published port. Names the worker instead of 0.0.0.0, to which nobody can connect, and instead of 127.0.0.1,
 * which would seem to be the browser's machine.
 */
function portText({ protocol, address, port }: PublishedPort, worker: string, host = worker): string {
  const number = protocol === "udp" ? `${port}/udp` : port;
  if (address.startsWith("127.")) return `port ${number} only on ${worker}`;
  return `${address === "0.0.0.0" ? host : address}:${number}`;
}

function groupOf(word: string): Group {
  if (word === "running" || word === "paused") return "running";
  if (word === "failed" || word === "timed-out") return "failed";
  return ["stopped", "completed", "cancelled"].includes(word) ? "stopped" : "waiting";
}

/** Only a workload that works is called running. */
function withTrouble(state: State, trouble: Trouble | undefined): State {
  if (trouble === undefined || trouble.label === state.word) return state;
  if (trouble.severity === "down")
    return { word: state.word === "running" ? trouble.label : state.word, tone: "bad", reason: reasonOf(trouble) };
  const reason = [trouble.label, state.reason || reasonOf(trouble)].filter(Boolean).join(": ");
  return { word: state.word, tone: state.tone === "bad" ? "bad" : "wait", reason };
}

function usualState(word: string, group: Group, view: VmView, details: Details): State {
  const tone =
    word === "paused" ? "wait" : ({ running: "good", waiting: "wait", failed: "bad", stopped: "" } as const)[group];
  const ended = group === "failed" ? exitWords(view.exit) : "";
  const reason =
    waitingWords(details) ||
    workText(jobsText(view), view.doing) ||
    view.failure ||
    ended ||
    (details.moving === true ? "it moves to another worker" : "");
  return { word, tone, reason };
}

/** The name of a job is a noun, such as `start`, and `doing` has no subject either. */
export function workText(jobs: string, doing: string): string {
  if (jobs === "" && doing === "") return "";
  return `its worker is busy${jobs && ` with the ${jobs}`}${doing && `: ${doing}`}`;
}

/** Whether it should run, and cannot start by itself now. */
export function isStuck({ view, row }: Workload): boolean {
  return ["waiting", "unreachable", "unknown", "frozen"].includes(row.state.word) && view.desired !== "deleted";
}

export function canStartWithoutDisk({ view }: Workload): boolean {
  return says(received(view.advice, view.advicePhrase), "loss-start", "loss-start-here", "loss-start-again");
}
