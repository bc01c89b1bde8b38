/**
 * Spreads what the replicated state does not have: the guests that are paused, frozen or cut off, and the wall clocks.
 *
 * Each member sends the leader a report when its content has changed, and repeats it periodically. The answer has the
 * leader's wall clock, from which the member computes its own offset for the next report. A node that makes a list asks
 * the leader for all reports, so a list costs one request, and waits for no dead worker. The log has none of this,
 * so a new leader starts without reports, and has them again after a few seconds.
 */

import type { NodeId } from "../../core/state-machine/model/records.ts";
import { clockOffsets } from "../../core/state-machine/model/troubles/clock-offset.ts";
import type { GuestFacts } from "../../core/state-machine/model/troubles/vm-troubles.ts";
import { logUnexpected } from "../../base/os/expected-errors.ts";
import type { Ports } from "../host/daemon-ports.ts";

/** By uuid. It has only the guests with a trouble. */
type Guests = Readonly<Record<string, GuestFacts>>;

interface Report {
  readonly guests: Guests;
  /** How far the wall clock is ahead of the leader's. Absent: not measured yet. */
  readonly aheadMs?: number | undefined;
}

export type ReportQuestion =
  | { readonly kind: "report"; readonly report: Report }
  | { readonly kind: "guests" }
  | { readonly kind: "clocks" };

export interface ReportAnswer {
  readonly timeMs?: number;
  readonly guests?: Readonly<Record<NodeId, Guests>>;
  readonly offsetsMs?: Readonly<Record<NodeId, number | undefined>>;
}

/** See `VmHandle`. */
export interface WatchedGuest {
  readonly blocked?: string | null | undefined;
  readonly diskStall?: string | null | undefined;
  readonly lateBoot?: string | null | undefined;
  readonly reachedNodes?: string | undefined;
  readonly wrongClock?: string | undefined;
  readonly freezer?: { readonly isFrozen: boolean } | undefined;
}

export interface ReportParts extends Ports<"self" | "groupMember" | "clock" | "wallClock"> {
  readonly executor: {
    handles(): ReadonlyMap<string, WatchedGuest>;
    cutOffOf(uuid: string): Promise<string | undefined>;
    firewallProblemOf(uuid: string): string | undefined;
  };
  /** Resolves to an empty answer if the leader does not answer, or is of a release without reports. */
  readonly ask: (leader: NodeId, question: ReportQuestion, timeoutMs: number) => Promise<ReportAnswer>;
}

/** Returns the facts about a guest of this worker; none if it is well, or nothing is known. */
export type GuestsOf = (worker: NodeId, uuid: string) => GuestFacts;

const lookEveryMs = 1_000;
/** The networks of guests are checked at this interval, too, because that may start programs. */
const repeatMs = 10_000;
const validMs = 3.5 * repeatMs;
/** A measurement of the clock is wrong by at most half of its round trip. */
const roundTripMs = 2_000;
/** A clock that has moved by more than this is reported at once. */
const clockStepMs = 2_000;
const longestReason = 300;

const shortened = (reason: string | null | undefined): string | undefined => reason?.slice(0, longestReason);

export class MemberReports {
  readonly #parts: ReportParts;
  /** On the leader: the reports of the other members in this term. */
  readonly #received = new Map<NodeId, Report & { readonly atMs: number }>();
  /** The leader and the term to which all reports and measurements refer. */
  #reign = "";
  #sent: (Report & { readonly atMs: number }) | null = null;
  #aheadMs: number | undefined;
  #ownOffsetMs: number | undefined;
  #cutOff = new Map<string, string | undefined>();
  #firewallProblems = new Map<string, string | undefined>();
  #lookAtMs = 0;
  #checkAtMs = 0;
  #isSending = false;

  constructor(parts: ReportParts) {
    this.#parts = parts;
  }

  /** Must be called periodically. */
  maintain(): void {
    const { groupMember, clock, self } = this.#parts;
    const nowMs = clock();
    if (nowMs < this.#lookAtMs) return;
    this.#lookAtMs = nowMs + lookEveryMs;
    if (nowMs >= this.#checkAtMs) void this.#checkNetworks().catch(logUnexpected);
    this.#noteLeader();
    const { leader } = groupMember.raft;
    if (leader === null || leader === self || this.#isSending) return;
    const report = { guests: this.#ownGuests(), aheadMs: this.#aheadMs };
    if (this.#isDue(report, nowMs)) void this.#send(leader, report).catch(logUnexpected);
  }

  /** Answers another member. Only the leader knows anything. */
  answer(from: NodeId, question: ReportQuestion): ReportAnswer {
    if (!this.#isLeader) return {};
    this.#noteLeader();
    if (question.kind === "guests") return { guests: this.#allGuests() };
    if (question.kind === "clocks") return { offsetsMs: Object.fromEntries(this.knownOffsets()) };
    this.#received.set(from, { ...question.report, atMs: this.#parts.clock() });
    return { timeMs: this.#parts.wallClock(), offsetsMs: { [from]: this.knownOffsets().get(from) } };
  }

  /** How far the wall clock of this node is ahead of the others. Undefined if that is not known. */
  get ownOffsetMs(): number | undefined {
    return this.#isLeader ? this.knownOffsets().get(this.#parts.self) : this.#ownOffsetMs;
  }

  /** How many guests of this worker are frozen. */
  get frozenGuests(): number {
    return Object.values(this.#ownGuests()).filter(({ isFrozen }) => isFrozen === true).length;
  }

  /** Returns whether this leader has a complete report of a member. Otherwise a trouble of it may be missing. */
  hasReport(node: NodeId): boolean {
    const reports = this.#current();
    const isMeasured = (report: Report | undefined): boolean => report?.aheadMs !== undefined;
    if (node !== this.#parts.self) return isMeasured(reports.get(node));
    return this.#parts.groupMember.raft.progress.size === 0 || [...reports.values()].some(isMeasured);
  }

  /** Returns what this node knows without a request. On the leader, that covers all workers. */
  knownGuests(): GuestsOf {
    return guestsIn(this.#allGuests());
  }

  /** Does the same for the offsets of the wall clocks. */
  knownOffsets(): ReadonlyMap<NodeId, number> {
    const readings = new Map([[this.#parts.self, 0]]);
    for (const [node, { aheadMs }] of this.#current()) if (aheadMs !== undefined) readings.set(node, aheadMs);
    return clockOffsets(readings);
  }

  /** Asks the leader. Without its answer, only the guests of this worker are known. */
  async guests(timeoutMs: number): Promise<GuestsOf> {
    const { guests } = await this.#askLeader({ kind: "guests" }, timeoutMs);
    return guestsIn({ ...guests, ...this.#allGuests() });
  }

  /** Does the same for the offsets of the wall clocks. */
  async offsets(timeoutMs: number): Promise<ReadonlyMap<NodeId, number | undefined>> {
    if (this.#isLeader) return this.knownOffsets();
    return new Map(Object.entries((await this.#askLeader({ kind: "clocks" }, timeoutMs)).offsetsMs ?? {}));
  }

  get #isLeader(): boolean {
    return this.#parts.groupMember.raft.role === "Leader";
  }

  async #askLeader(question: ReportQuestion, timeoutMs: number): Promise<ReportAnswer> {
    const { leader } = this.#parts.groupMember.raft;
    return leader === null || this.#isLeader ? {} : this.#parts.ask(leader, question, timeoutMs);
  }

  #noteLeader(): void {
    const { leader, currentTerm } = this.#parts.groupMember.raft;
    const reign = `${leader} ${currentTerm}`;
    if (reign === this.#reign) return;
    this.#reign = reign;
    this.#received.clear();
    this.#sent = null;
    this.#aheadMs = undefined;
  }

  #isDue({ guests, aheadMs }: Report, nowMs: number): boolean {
    const sent = this.#sent;
    if (sent === null || nowMs - sent.atMs >= repeatMs) return true;
    const hasStepped = aheadMs !== undefined && Math.abs(aheadMs - (sent.aheadMs ?? Infinity)) > clockStepMs;
    return hasStepped || JSON.stringify(guests) !== JSON.stringify(sent.guests);
  }

  async #send(leader: NodeId, report: Report): Promise<void> {
    const { ask, clock, wallClock, self } = this.#parts;
    const reign = this.#reign;
    const askedMs = clock();
    this.#isSending = true;
    this.#sent = { ...report, atMs: askedMs };
    const { timeMs, offsetsMs } = await ask(leader, { kind: "report", report }, repeatMs).finally(
      () => (this.#isSending = false),
    );
    const tookMs = clock() - askedMs;
    if (timeMs === undefined || reign !== this.#reign) return;
    if (report.aheadMs !== undefined) this.#ownOffsetMs = offsetsMs?.[self];
    if (tookMs <= roundTripMs) this.#aheadMs = Math.round(wallClock() - tookMs / 2 - timeMs);
  }

  async #checkNetworks(): Promise<void> {
    const { executor, clock } = this.#parts;
    this.#checkAtMs = Infinity;
    try {
      const uuids = [...executor.handles().keys()];
      const reasons = await Promise.all(uuids.map(async (uuid) => [uuid, await executor.cutOffOf(uuid)] as const));
      this.#cutOff = new Map(reasons);
      this.#firewallProblems = new Map(uuids.map((uuid) => [uuid, executor.firewallProblemOf(uuid)]));
    } finally {
      this.#checkAtMs = clock() + repeatMs;
    }
  }

  #ownGuests(): Guests {
    const guests: Record<string, GuestFacts> = {};
    for (const [
      uuid,
      { blocked, diskStall, lateBoot, reachedNodes, wrongClock, freezer },
    ] of this.#parts.executor.handles()) {
      const cutOff = this.#cutOff.get(uuid);
      if (freezer?.isFrozen === true) {
        guests[uuid] = { isFrozen: true };
        continue;
      }
      const firewallProblem = shortened(this.#firewallProblems.get(uuid));
      if ((blocked ?? diskStall ?? lateBoot ?? cutOff ?? firewallProblem ?? reachedNodes ?? wrongClock) === undefined)
        continue;
      guests[uuid] = {
        blocked: shortened(blocked),
        diskStall: shortened(diskStall),
        lateBoot: shortened(lateBoot),
        cutOff: shortened(cutOff),
        firewallProblem,
        reachedNodes: shortened(reachedNodes),
        wrongClock,
      };
    }
    return guests;
  }

  #allGuests(): Readonly<Record<NodeId, Guests>> {
    const others = [...this.#current()].map(([node, { guests }]) => [node, guests] as const);
    return Object.fromEntries([...others, [this.#parts.self, this.#ownGuests()]]);
  }

  /** Returns the reports that are still valid. */
  #current(): ReadonlyMap<NodeId, Report> {
    this.#noteLeader();
    const nowMs = this.#parts.clock();
    for (const [node, { atMs }] of this.#received) if (nowMs - atMs > validMs) this.#received.delete(node);
    return this.#received;
  }
}

function guestsIn(byWorker: Readonly<Record<NodeId, Guests>>): GuestsOf {
  return (worker, uuid) => byWorker[worker]?.[uuid] ?? {};
}
