/**
 * Derives from the events where each workload ran and who changed it. The memory is bounded: beyond a number of
 * workloads, further ones are only counted, and beyond a number of rows, each workload keeps only its latest ones.
 */

import { kindOf, shortName, type WorkloadKind } from "../../../base/workload-name.ts";
import { isWorkloadKind, LifeIndex, type Lifetime } from "../../../core/state-machine/model/vms/life-index.ts";
import { nodeLosses } from "../../../audit/protection-timeline.ts";
import type { ExportEvent } from "../../../audit/records.ts";
import { Latest } from "./latest.ts";
import type { TracedWorkload } from "./traced-workloads.ts";

export interface LifeLimits {
  /** Each kind has its own limit, so that many short tasks cannot displace the VMs. */
  readonly workloads: Readonly<Record<WorkloadKind, number>>;
  /** Changes and runs of all workloads together. */
  readonly rows: number;
}

const lifeLimits: LifeLimits = { workloads: { vm: 10_000, service: 1_000, task: 500 }, rows: 20_000 };
const mostRowsOfOne = 256;
const mostNames = 8;

/** The position of an event. Its time is 0 if the export has no times. */
export type Moment = Pick<ExportEvent, "index" | "timeMs">;

/** A time in which a workload ran on one node. Without `from`, it ran already; without `until`, it still runs. */
export interface Run {
  readonly node: string;
  readonly from?: Moment;
  readonly until?: Moment;
  /** Present if the workload ended with its node, at an unknown time before `until`. */
  readonly end?: "node-failed" | "interrupted";
  /**
   * The last time in which the cluster had no contact with the node, and so knew nothing about the workload. Without
   * `from`, it had begun before the first event; without `until`, it has not ended.
   */
  readonly silence?: { readonly from?: Moment; readonly until?: Moment };
}

export interface VmLife extends Lifetime<ExportEvent> {
  readonly kind: WorkloadKind;
  /** Empty in events of former releases. */
  readonly uuid: string;
  name: string;
  readonly formerNames: Latest<string>;
  /** The worker that owns the workload, or `""`. */
  node: string;
  hasEvents: boolean;
  /** Like `created` and `deleted`, it is kept however many other events there are. */
  deleteRequest?: ExportEvent;
  /** The other requests of people. */
  readonly changes: Latest<ExportEvent>;
  readonly endedRuns: Latest<Run>;
  openRun: Run | undefined;
  /** The users of all changes and the nodes of all ended runs, also of omitted ones. */
  readonly users: Distinct;
  readonly nodes: Distinct;
}

/** The first few different values. */
export interface Distinct {
  readonly values: string[];
  hasMore: boolean;
}

/** After these events, the workload has no process. */
const endings = new Set(["pending", "starting", "stopped", "failed", "interrupted", "deleted"]);
/** Workers report these. Without TLS their reports have the author `@local`, although no person has made them. */
const reports = new Set([...endings, "running", "stopping", "paused", "healthy", "unhealthy"]);
/** Events that show that the workload has a process. Only its worker reports them. */
const signsOfLife = new Set(["running", "stopping", "paused", "healthy", "unhealthy"]);
/** Events of the kind `access` whose subject is the name of a VM. */
const vmAccess = /^(?:vm-|snapshot-|backup-restore$)/;

export class VmLives {
  readonly #limits: LifeLimits;
  readonly #lives: VmLife[] = [];
  readonly #index = new LifeIndex<ExportEvent, VmLife>();
  readonly #counts: Record<WorkloadKind, number> = { vm: 0, service: 0, task: 0 };
  #rows = 0;
  #rowsOfOne = mostRowsOfOne;
  /** The kinds of which there are more workloads than their limit. */
  readonly overflowed = new Set<WorkloadKind>();

  constructor(limits = lifeLimits) {
    this.#limits = limits;
  }

  /** In the order of their appearance. */
  get lives(): readonly VmLife[] {
    return this.#lives;
  }

  /** Adds a workload that exists before the first event. `isLost`: its node has been declared failed. */
  begin({ name, uuid, node, isRunning }: TracedWorkload, isLost: boolean): void {
    const life = this.#create(kindOf(name), shortName(name), uuid);
    if (life === undefined) return;
    this.#index.add(life);
    this.#index.setName(life, name);
    life.node = node;
    if (isRunning) life.openRun = { node, ...(isLost && { silence: {} }) };
  }

  /** Returns the workload that the event is about, as it is before the event. */
  find(event: ExportEvent): VmLife | undefined {
    return this.#index.about(event, event.vm);
  }

  /** Returns false if the event is not about a workload. `failure` is set while the workload's node is failed. */
  add(event: ExportEvent, failure: Moment | undefined): boolean {
    const { kind, subject, vm } = event;
    if (kind === "access") return this.#addAccess(event);
    if (kind === "worker" || kind === "member") this.#followNode(event);
    if (!isWorkloadKind(kind)) return false;
    const life = this.find(event) ?? this.#create(kind, subject, vm);
    if (life === undefined) return true;
    life.hasEvents = true;
    this.#index.follow(life, event);
    if (event.what === "renamed") this.#rename(life, subject);
    this.#followRuns(life, event, failure);
    this.#addChange(life, event);
    return true;
  }

  #followNode({ kind, what, node, index, timeMs }: ExportEvent): void {
    const isLoss = nodeLosses.has(`${kind} ${what}`);
    if (!isLoss && what !== "returned") return;
    const moment = { index, timeMs };
    for (const life of this.#lives) {
      const run = life.openRun;
      if (run?.node !== node) continue;
      if (!isLoss) life.openRun = withContact(run, moment);
      else if (!isSilent(run)) life.openRun = { ...run, silence: { from: moment } };
    }
  }

  #addAccess(event: ExportEvent): boolean {
    const life = event.vm !== "" || vmAccess.test(event.what) ? this.find(event) : undefined;
    if (life === undefined) return false;
    life.hasEvents = true;
    this.#addRequest(life, event);
    return true;
  }

  #create(kind: WorkloadKind, name: string, uuid: string): VmLife | undefined {
    if (this.#counts[kind] >= this.#limits.workloads[kind]) {
      this.overflowed.add(kind);
      return undefined;
    }
    this.#counts[kind]++;
    const life: VmLife = {
      kind,
      uuid,
      name,
      formerNames: new Latest(mostNames),
      node: "",
      hasEvents: false,
      changes: new Latest(this.#rowsOfOne),
      endedRuns: new Latest(this.#rowsOfOne),
      openRun: undefined,
      users: { values: [], hasMore: false },
      nodes: { values: [], hasMore: false },
    };
    this.#lives.push(life);
    return life;
  }

  #rename(life: VmLife, name: string): void {
    if (life.name === name) return;
    life.formerNames.add(life.name);
    life.name = name;
  }

  #followRuns(life: VmLife, { what, node, index, timeMs }: ExportEvent, failure: Moment | undefined): void {
    // This event names the former worker of the VM.
    if (what === "ended-twice") return;
    const moment = { index, timeMs };
    const open = life.openRun;
    life.node = node;
    if (open === undefined) {
      if (what === "running") life.openRun = { node, from: moment };
      // Only a workload that runs can stop. This matters if the traces do not show its state before the first event.
      else if (what === "stopping" && life.created === undefined && life.endedRuns.total === 0) life.openRun = { node };
      return;
    }
    const hasMoved = open.node !== node;
    if (!hasMoved && signsOfLife.has(what)) life.openRun = withContact(open, moment);
    if (!hasMoved && !endings.has(what)) return;
    if (hasMoved && failure !== undefined) {
      life.openRun = undefined;
      return this.#addRun(life, { ...open, until: failure, end: "node-failed" });
    }
    // A guest that moves keeps running, unless a further event of the same entry says otherwise.
    life.openRun =
      hasMoved && node !== "" && !endings.has(what) && !isSilent(open) ? { node, from: moment } : undefined;
    if (open.from?.index === index) return;
    this.#addRun(life, { ...open, until: moment, ...(what === "interrupted" && { end: what }) });
  }

  #addChange(life: VmLife, event: ExportEvent): void {
    if (event === life.created || event === life.deleted) return;
    if (event.what === "delete-asked" && life.deleteRequest === undefined) life.deleteRequest = event;
    else if (event.what.endsWith("-asked") || (event.by !== "" && !reports.has(event.what)))
      this.#addRequest(life, event);
  }

  #addRequest(life: VmLife, event: ExportEvent): void {
    addDistinct(life.users, event.by);
    this.#addRow(life.changes, event);
  }

  #addRun(life: VmLife, run: Run): void {
    addDistinct(life.nodes, run.node);
    this.#addRow(life.endedRuns, run);
  }

  #addRow<T>(rows: Latest<T>, item: T): void {
    const before = rows.items.length;
    rows.add(item);
    this.#rows += rows.items.length - before;
    while (this.#rows > this.#limits.rows && this.#rowsOfOne > 1) this.#halveRows();
  }

  #halveRows(): void {
    this.#rowsOfOne /= 2;
    this.#rows = 0;
    for (const rows of this.#lives.flatMap(({ changes, endedRuns }) => [changes, endedRuns])) {
      rows.lowerLimit(this.#rowsOfOne);
      this.#rows += rows.items.length;
    }
  }
}

/** Returns whether nothing is known about the last part of the run. */
export function isSilent({ silence }: Run): boolean {
  return silence !== undefined && silence.until === undefined;
}

function withContact(run: Run, moment: Moment): Run {
  return isSilent(run) ? { ...run, silence: { ...run.silence, until: moment } } : run;
}

function addDistinct(distinct: Distinct, value: string): void {
  if (distinct.values.includes(value)) return;
  if (distinct.values.length < mostNames) distinct.values.push(value);
  else distinct.hasMore = true;
}
