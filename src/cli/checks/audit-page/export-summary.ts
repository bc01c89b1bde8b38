/** Collects from the records of an export what the page shows, in bounded memory. */

import type { TraceLine } from "../../../trace/event.ts";
import { epochOf, isShard } from "../../../trace/group-names.ts";
import type { CheckpointContent } from "../../../checker/verify/checkpoints/checkpoint.ts";
import type {
  ExportAcknowledgement,
  ExportEvent,
  ExportGap,
  ExportProtection,
  ExportRecord,
  ExportRole,
} from "../../../audit/records.ts";
import { EventSpool } from "./event-spool.ts";
import { Failovers } from "./failovers.ts";
import { Latest } from "./latest.ts";
import { eventsOfChange, workerEventOf } from "./traced-events.ts";
import { isBefore, type LogPosition, TracedWorkloads } from "./traced-workloads.ts";
import { type LifeLimits, VmLives } from "./vm-lives.ts";
import { refusalsIn } from "../../../core/state-machine/texts/former-texts.ts";
import type { Cause } from "../../../core/state-machine/texts/event-wording.ts";
import { phrase, textOf } from "../../../core/state-machine/texts/wording.ts";

const mostRows = 500;
const mostNodes = 5_000;
/** Limit of `#silences`. The traces reach beyond the period, so they have more failures than the page shows. */
const mostSilences = 5_000;
const mostMigrations = 20_000;
const mostRoles = 5_000;
const mostProtections = 10_000;
const mostOutages = 10_000;

export class ExportSummary {
  readonly gaps = new Latest<ExportGap>(mostRows);
  /** The number of gaps among the events. The others are in the traces. */
  eventGaps = 0;
  readonly acknowledgements = new Latest<ExportAcknowledgement>(mostRows);
  /** The events in which the cluster itself reports a violation, or its acknowledgement. */
  readonly alarms = new Latest<ExportEvent>(mostRows);
  /** The number of alarms that report a violation. */
  reportedViolations = 0;
  /** Changes of members, and requests of people that are about no workload. */
  readonly otherChanges = new Latest<ExportEvent>(mostRows);
  /** Refused requests have their own list, so that a flood of them cannot push changes off the page. */
  readonly refusals = new Latest<ExportEvent>(mostRows);
  /** The number of requests that these events count. */
  refusedRequests = 0;
  readonly roles = new Latest<ExportRole>(mostRoles);
  /** Beyond a number of outages, further records keep only their count. */
  readonly protections = new Latest<ExportProtection>(mostProtections);
  /** Logins are only counted, because they are so many that they would push changes off the page. */
  logins = 0;
  readonly vms: VmLives;
  readonly failovers = new Failovers();
  /** The names of nodes by id, as the traces and the events have them. */
  readonly names = new Map<string, string>();

  readonly #spool: EventSpool;
  readonly #traced = new TracedWorkloads();
  #outages = 0;
  #checkpointText = "";
  #firstEvent: LogPosition | undefined;
  #hasBegun = false;
  /** By worker: the silence after which a leader last proposed the end of a lease. */
  readonly #proposals = new Map<string, { readonly lease: number; readonly silentMs: number }>();
  /** By the position of the entry that ended the lease. */
  readonly #silences = new Map<string, number>();
  #lastLeaseChange: LogPosition = { epoch: 0, index: 0 };
  /** By position: why an entry stops a workload for a move. Before level 8, its event does not say so. */
  readonly #causes = new Map<string, Cause>();

  /** `spoolPath` is a file that this class may write. */
  constructor(spoolPath: string, limits?: LifeLimits) {
    this.#spool = new EventSpool(spoolPath);
    this.vms = new VmLives(limits);
  }

  /** Without events, workloads and failovers come from the traces. */
  get hasEvents(): boolean {
    return this.#firstEvent !== undefined;
  }

  /** False if workloads without an event may be missing. */
  get knowsAllWorkloads(): boolean {
    return this.#traced.isKnown;
  }

  /** Returns for how long the leader had not heard the worker when the cluster declared it failed. */
  silenceBefore(failure: ExportEvent): number | undefined {
    return this.#silences.get(keyOf(positionOf(failure)));
  }

  /** The records must have the order of an export. */
  add({ kind, body }: ExportRecord): void {
    switch (kind) {
      case "head":
        return;
      case "checkpoint":
        this.#checkpointText += body.text;
        return;
      case "gap":
        if (body.of === "events") this.eventGaps++;
        return this.gaps.add(body);
      case "acknowledgement":
        return this.acknowledgements.add(body);
      case "role":
        return this.roles.add(body);
      case "protection":
        this.#outages += body.outages.length;
        return this.protections.add(this.#outages > mostOutages ? { ...body, outages: [] } : body);
      case "event":
        // Spool the events until the trace lines have shown which workloads existed before the first event.
        this.#firstEvent ??= positionOf(body);
        return this.#spool.add(body);
      case "line":
        return this.#addLine(body);
    }
  }

  /** Call it once, after the last record. */
  finish(): void {
    this.#begin();
    for (const event of this.#spool.read()) this.#addEvent(this.#withCause(event));
  }

  #addLine(line: TraceLine): void {
    this.#readCheckpoint();
    if (line.event === "Header") this.#addName(line.node, line.name);
    if (line.event === "ExpireLease") this.#proposals.set(line.worker, { lease: line.epoch, silentMs: line.silentMs });
    if (line.event === "Apply" && !isShard(line.group)) {
      this.#addFailures(line);
      this.#addMigrations(line);
    }
    if (this.hasEvents) return this.#traced.addLine(line, this.#firstEvent);
    this.#traced.addLine(line, undefined, (change, epoch) => {
      this.#begin();
      for (const event of eventsOfChange(change, epoch, this.#traced.get(change.uuid))) this.#addEvent(event);
    });
  }

  #addFailures({ group, leaseChanges = [] }: Extract<TraceLine, { readonly event: "Apply" }>): void {
    for (const { node, epoch: lease, held, off, index } of leaseChanges) {
      const position = { epoch: epochOf(group), index };
      if (off === true || !isBefore(this.#lastLeaseChange, position)) continue;
      this.#lastLeaseChange = position;
      if (!this.hasEvents && (!held || this.#traced.isLost(node))) {
        this.#begin();
        this.#addEvent(workerEventOf(held ? "returned" : "failed", node, position));
      }
      if (held) continue;
      const proposal = this.#proposals.get(node);
      if (proposal?.lease === lease) this.#silences.set(keyOf(position), proposal.silentMs);
      if (this.#silences.size > mostSilences) this.#silences.delete(this.#silences.keys().next().value ?? "");
    }
  }

  #addMigrations({ group, vmChanges }: Extract<TraceLine, { readonly event: "Apply" }>): void {
    for (const { index, toDesired, move } of vmChanges)
      if (toDesired === "stopped" && move?.index === index && this.#causes.size < mostMigrations)
        this.#causes.set(keyOf({ epoch: epochOf(group), index }), move.by === undefined ? "migration" : "preemption");
  }

  #withCause(event: ExportEvent): ExportEvent {
    const cause = event.what === "stop-asked" && event.text === "" && this.#causes.get(keyOf(positionOf(event)));
    return cause ? { ...event, text: textOf(phrase("asked-for", cause)) } : event;
  }

  #readCheckpoint(): void {
    if (this.#checkpointText === "") return;
    const text = this.#checkpointText;
    this.#checkpointText = "";
    try {
      this.#traced.addCheckpoint((JSON.parse(text) as { readonly body: CheckpointContent }).body);
    } catch {
      // The check against the specification reports a damaged checkpoint.
    }
  }

  #begin(): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    this.#readCheckpoint();
    for (const workload of this.#traced.all) this.vms.begin(workload, this.#traced.isLost(workload.node));
  }

  #addEvent(event: ExportEvent): void {
    const { kind, what, node, subject, by } = event;
    const refusals = refusalsIn(event);
    this.refusedRequests += refusals;
    if (refusals > 0) return this.refusals.add(event);
    if (kind === "member" && what === "joined") this.#addName(node, subject);
    const formerNode = this.vms.find(event)?.node || undefined;
    const isOfWorkload = this.vms.add(event, this.failovers.failureOf(formerNode));
    this.failovers.add(event, formerNode);
    if (kind === "trace" || what === "ended-twice") {
      this.alarms.add(event);
      if (what !== "acknowledged") this.reportedViolations++;
    } else if (kind === "user" && ["logged-in", "web-login", "web-moved", "web-logout"].includes(what)) this.logins++;
    else if (!isOfWorkload && (by !== "" || kind === "member" || what === "recovered")) this.otherChanges.add(event);
  }

  #addName(node: string, name: string): void {
    if (this.names.size < mostNodes) this.names.set(node, name);
  }
}

/** Treats an unknown epoch, which is 0 in the event, as epoch 1. */
function positionOf({ epoch, index }: ExportEvent): LogPosition {
  return { epoch: Math.max(epoch, 1), index };
}

function keyOf({ epoch, index }: LogPosition): string {
  return `${epoch}/${index}`;
}
