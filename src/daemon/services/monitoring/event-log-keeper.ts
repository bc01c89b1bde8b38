/** Keeps the event log on a voter: records new events, writes and deletes files, and copies missing events. */

import { join } from "node:path";
import { nextBackoffMs } from "../../../base/backoff.ts";
import { withAdvice } from "../../../base/errors.ts";
import { hungDaemonMs } from "../../../base/time-limits.ts";
import { EventLog } from "../../../monitoring/event-log/event-log.ts";
import { parseNotes } from "../../../monitoring/event-log/notes.ts";
import type { Retention } from "../../../monitoring/event-log/retention.ts";
import { decodeSegment } from "../../../monitoring/event-log/segment-format.ts";
import type { IndexRange } from "../../../monitoring/event-log/segment.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { momentOf } from "../../../core/state-machine/state/clock.ts";
import { eventsAfter } from "../../../core/state-machine/state/events.ts";
import { allVoters } from "../../../core/raft/configuration.ts";
import { configurationInForce } from "../../../core/raft/state.ts";
import { firstCopy } from "../../../base/os/first-copy.ts";
import { withSilenceLimit } from "../../../base/os/silence-limit.ts";
import type { Connection } from "../../../transport/client.ts";
import type { Ports } from "../../host/daemon-ports.ts";
import { callAndClose } from "../../host/member-call.ts";
import type { InForce } from "../../host/reload.ts";

export interface KeeperParts extends Ports<"self" | "groupMember" | "dialNode" | "clock" | "wallClock" | "log"> {
  readonly inForce: InForce;
  readonly epoch: () => number;
  readonly isConnected: (node: NodeId) => boolean;
}

const checkEveryMs = 1_000;
const longestTailMs = 86_400_000;
/** A learner that is about to replace a voter keeps the event log for this time. */
const standbyMs = 600_000;
const retryPause = { firstMs: 1_000, lastMs: 600_000 };

export class EventLogKeeper {
  readonly eventLog: EventLog;
  readonly #parts: KeeperParts;
  readonly #stopped = new AbortController();
  #standbyUntilMs = -Infinity;
  #checkedMs = -Infinity;
  #isSaving = false;
  /** Why the last write failed; empty if it did not. */
  #problem = "";
  #round: Promise<void> | null = null;
  #nextRound: Promise<void> | null = null;
  /** The voters and the holes after the last round. If they change, another round is due. */
  #situation: string | null = null;
  #retry = { atMs: 0, pauseMs: retryPause.firstMs };

  static async open(parts: KeeperParts): Promise<EventLogKeeper> {
    const { self, groupMember, inForce, epoch, log } = parts;
    // A new node in the directory of a former one must not take over entries that a recovery has lost.
    const path = join(inForce.config.dataDir, "history", self);
    const onDamage = (file: string, reason: string): void =>
      log.warn("a file of the history is damaged; this node asks the other voters for a copy", { file, reason });
    return new EventLogKeeper(parts, await EventLog.open({ path, epoch, onDamage }, groupMember.state));
  }

  private constructor(parts: KeeperParts, eventLog: EventLog) {
    this.#parts = parts;
    this.eventLog = eventLog;
    parts.groupMember.onEvents(() => this.record());
  }

  /** The other voters, the connected ones first. */
  get otherVoters(): readonly NodeId[] {
    const { self, isConnected } = this.#parts;
    const others = this.#voters.filter((id) => id !== self);
    return others.sort((one, other) => Number(isConnected(other)) - Number(isConnected(one)));
  }

  get isVoter(): boolean {
    return this.#voters.includes(this.#parts.self);
  }

  /** True while this node fetches events that it lacks. */
  get isCopying(): boolean {
    return this.#round !== null && this.#situation !== this.#situationNow();
  }

  get problem(): string {
    return this.#problem;
  }

  record(): void {
    const { groupMember } = this.#parts;
    if (this.#isKeeping) this.eventLog.record(groupMember.state, groupMember.appliedIndex);
  }

  /** Keeps the event log for `standbyMs`, even if this node is a learner. */
  standBy(): void {
    this.#standbyUntilMs = this.#parts.clock() + standbyMs;
  }

  maintain(): void {
    const { clock, wallClock } = this.#parts;
    if (clock() - this.#checkedMs < checkEveryMs && (this.#problem !== "" || !this.eventLog.hasUnsaved)) return;
    this.#checkedMs = clock();
    // A Raft snapshot adds events although no entry is applied.
    this.record();
    this.eventLog.closeTailBefore(wallClock() - longestTailMs);
    if (!this.#isSaving) {
      this.#isSaving = true;
      void this.#save().finally(() => (this.#isSaving = false));
    }
    if (this.#isKeeping && this.#round === null && clock() >= this.#retry.atMs) void this.copy();
    else void this.copyIfDue();
  }

  /** Resolves when the other voters were asked for all that this node lacks now. */
  copyIfDue(): Promise<void> {
    if (!this.#isKeeping || this.#situation === this.#situationNow()) return Promise.resolve();
    return this.#round ?? this.copy();
  }

  /** Asks the other voters for what this node lacks. Resolves at the end of a round that began after the call. */
  copy(): Promise<void> {
    if (this.#round === null) return (this.#round = this.#copyFromAll().finally(() => (this.#round = null)));
    return (this.#nextRound ??= this.#round.then(() => {
      this.#nextRound = null;
      return this.#round ?? this.copy();
    }));
  }

  async stop(): Promise<void> {
    if (this.#stopped.signal.aborted) return;
    const saved = this.#save();
    this.#stopped.abort();
    await saved;
  }

  get #voters(): readonly NodeId[] {
    return allVoters(configurationInForce(this.#parts.groupMember.raft).configuration).map(({ id }) => id);
  }

  get #isKeeping(): boolean {
    return !this.#stopped.signal.aborted && (this.isVoter || this.#parts.clock() < this.#standbyUntilMs);
  }

  /** Both this machine and the log must say that events are old, so one wrong clock does not delete every copy. */
  get #retention(): Retention {
    const { groupMember, inForce, wallClock } = this.#parts;
    const nowMs = Math.min(wallClock(), momentOf(groupMember.state, groupMember.appliedIndex, 0).dateMs);
    return { sinceMs: nowMs - inForce.config.auditRetentionMs, budgetBytes: inForce.config.eventBudgetBytes };
  }

  #situationNow(): string {
    const wanted = this.eventLog.wanted(this.#retention);
    return wanted.length === 0 ? "" : JSON.stringify([this.#voters, wanted, this.eventLog.damaged.length]);
  }

  /** Returns false if the disk has refused a file. The daemon goes on, because the other voters have the events. */
  async #save(): Promise<boolean> {
    if (this.#stopped.signal.aborted) return false;
    const { log } = this.#parts;
    const problem = await this.eventLog.save(this.#retention).then(() => "", withAdvice);
    if (problem !== "" && this.#problem === "") log.warn("the history of events cannot be written", { error: problem });
    if (problem === "" && this.#problem !== "") log.info("the history of events is written again");
    this.#problem = problem;
    return problem === "";
  }

  async #copyFromAll(): Promise<void> {
    const { dialNode, clock, log } = this.#parts;
    this.record();
    const before = this.#causesOfHoles();
    let hasFailed = false;
    let hasNotes = false;
    const ask = async (node: NodeId): Promise<"done" | undefined> => {
      const wanted = this.eventLog.wanted(this.#retention);
      if (this.#stopped.signal.aborted || (hasNotes && wanted.length === 0)) return "done";
      const member = dialNode(node, hungDaemonMs);
      if (member !== null) await callAndClose(member, () => this.#copyFrom(member, wanted));
      hasNotes = true;
      return undefined;
    };
    await firstCopy(this.#holders(), ask, (error, member) => {
      hasFailed = true;
      log.debug("a member did not send its history", { member, error: withAdvice(error) });
    });
    const situation = this.#situationNow();
    this.#situation = before === this.#causesOfHoles() ? situation : null;
    const pauseMs = hasFailed && situation !== "" ? this.#retry.pauseMs : retryPause.lastMs;
    const nextPauseMs = hasFailed ? nextBackoffMs(retryPause, this.#retry.pauseMs) : retryPause.firstMs;
    this.#retry = { atMs: clock() + pauseMs, pauseMs: nextPauseMs };
  }

  /** If this changes during a round, the round may have missed a voter or a hole. */
  #causesOfHoles(): string {
    return JSON.stringify([this.#voters, this.eventLog.damaged.length, this.eventLog.skips]);
  }

  /** A learner that has voted before still has its files. */
  #holders(): readonly NodeId[] {
    const { groupMember } = this.#parts;
    const { learners } = configurationInForce(groupMember.raft).configuration;
    if (learners.length === 0) return this.otherVoters;
    const { events } = eventsAfter(groupMember.state, 0, Infinity);
    const demoted = new Set(events.filter(({ what }) => what === "demoted").map(({ node }) => node));
    return [
      ...this.otherVoters,
      ...learners.map(({ id }) => id).filter((id) => id !== this.#parts.self && demoted.has(id)),
    ];
  }

  /** The newest events come first, so the copy can end when the budget is used up. */
  async #copyFrom(member: Connection, wanted: readonly IndexRange[]): Promise<void> {
    // An empty range asks only for the notes.
    for (const { after, upTo } of wanted.length === 0 ? [{ after: 0, upTo: 0 }] : wanted.toReversed()) {
      const read = (signal: AbortSignal) =>
        member.cluster.readHistory({ afterIndex: after, upToIndex: upTo }, { signal });
      for await (const { notes, file } of withSilenceLimit(read, hungDaemonMs, this.#stopped.signal)) {
        const parsed = notes.length === 0 ? null : parseNotes(notes.toString());
        if (parsed !== null) this.eventLog.addNotes(parsed);
        if (file.length === 0) continue;
        const content = await decodeSegment(file);
        this.eventLog.addCopy(content, this.#retention);
        if (!(await this.#save())) throw new Error(this.#problem);
        if (this.eventLog.wanted(this.#retention).every((hole) => hole.after >= content.after)) return;
      }
    }
  }
}
