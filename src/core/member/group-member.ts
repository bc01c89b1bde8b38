/**
 * One member of a Raft group: consensus, the replicated state and the trace of this group on this node. Its only
 * inputs are events, so the daemon and the simulator both run it (`core/loops/loop.ts`).
 *
 * `handle` passes an event to the consensus core, and carries out the effects that need no I/O:
 *
 * - It appends trace lines.
 * - It collects changes of the log and of rows, which the caller takes with `startWrite` and `startRows`.
 * - It applies committed entries, and matches their replies to the proposals that wait.
 * - It returns messages, replies and notifications to the caller as `Output`.
 *
 * Entries are applied in the order of the log, each once, so all members have the same state at the same index. The
 * rows on disk lag behind this state. After a crash, the constructor loads them, and the later entries are applied
 * again when they are known to be committed. Proposals and reads that were waiting get no answer.
 */

import { assert, present, unreachable } from "../../base/assert.ts";
import type { Entry } from "../../base/entry.ts";
import { apply } from "../state-machine/apply.ts";
import type { Reply } from "../state-machine/model/commands.ts";
import { applyLeader, applyMembers, type PlacedMember } from "../state-machine/state/group-events.ts";
import { WatchCache, defaultWatchCacheLimits } from "../state-machine/state/watch-cache.ts";
import { eventLogLevel, levelOf, relayLevel } from "../state-machine/model/level.ts";
import { Packing } from "../state-machine/tables/packing.ts";
import type { RowChange } from "../state-machine/tables/row-change.ts";
import { digest, emptyState, type ReplicatedState, stateFromRows } from "../state-machine/state/state.ts";
import { type Configuration, configurationOf } from "../raft/configuration.ts";
import type { Effect, PersistEffect, RaftEvent, Refusal } from "../raft/event.ts";
import { giveUpLease } from "../raft/lease.ts";
import type { NodeId, RaftMessage, Role } from "../raft/message.ts";
import { committedConfiguration, emptyRestoredState, rotatesLearners, restoreRaft } from "../raft/state.ts";
import type { RaftState } from "../raft/state.ts";
import { nextTickMs } from "../raft/next-tick.ts";
import { step } from "../raft/step.ts";
import type { AppliedState, StoredGroup } from "../../log-store/storage.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import { AppliedLine } from "./applied-line.ts";
import { tracedTerms } from "./cause-lines.ts";
import { tracedLevel } from "./level-lines.ts";
import type { FetchedSnapshot, GroupMemberOptions } from "./options.ts";
import { PendingWrite, type StartedWrite } from "./pending-write.ts";
import { UnreadRows } from "./unread-rows.ts";
import { levelIn } from "./entry-level.ts";
import { leaderOf, placedMembers } from "./group-entry.ts";
import { isCalm, resumption } from "./resumption.ts";
import { tracedLeases, tracedMembers, tracedStep, tracedVms } from "./traced.ts";
import { ImageLines } from "./image-lines.ts";
import { QuotaLines } from "./quota-lines.ts";
import { ShardLines } from "./shard-lines.ts";
import { Waiters } from "./waiters.ts";
import { Lag } from "./lag.ts";

export type { FetchedSnapshot, GroupMemberOptions } from "./options.ts";

/** Actions that the caller must carry out, in this order. It must flush the trace before messages and replies. */
export type Output =
  | { readonly kind: "send"; readonly message: RaftMessage; readonly clock: number }
  /** The command of proposal `id` was applied. */
  | { readonly kind: "replied"; readonly id: number; readonly reply: Reply }
  /** A configuration change is committed. */
  | { readonly kind: "changed"; readonly id: number; readonly index: number }
  /** The proposal was never in the log, so the client can safely try again elsewhere. */
  | { readonly kind: "refused"; readonly id: number; readonly refusal: Refusal }
  /** The proposal was in the log, but another entry replaced it there, or a snapshot covered it. */
  | { readonly kind: "lost"; readonly id: number; readonly replaced: boolean }
  /** A linearizable read may be answered from the state. */
  | { readonly kind: "readable"; readonly id: number; readonly index: number }
  | { readonly kind: "transferred"; readonly id: number; readonly leader: NodeId }
  | { readonly kind: "role"; readonly role: Role; readonly term: number; readonly leader: NodeId | null }
  | { readonly kind: "configuration"; readonly configuration: Configuration; readonly index: number }
  | { readonly kind: "fetch-snapshot"; readonly from: NodeId; readonly atLeastIndex: number }
  | {
      readonly kind: "applied";
      readonly index: number;
      readonly vmsChanged: boolean;
      /** Keys of users, or their roles, may have changed. */
      readonly usersChanged: boolean;
    }
  | { readonly kind: "removed"; readonly configurationIndex: number };

/**
 * A digest of the state is traced at every multiple of this index, so that nodes that apply different batches can be
 * compared.
 */
const digestEvery = 64;

const nothing: readonly Output[] = Object.freeze([]);

export class GroupMember {
  readonly raft: RaftState;
  /** Recent changes of keys, for watchers. */
  readonly watchCache: WatchCache;
  readonly #trace: TraceWriter;
  readonly #write: PendingWrite;
  readonly #packing: Packing;
  readonly #applyCommand: typeof apply;
  #state: ReplicatedState;
  readonly #applied: { index: number; term: number };
  /** Members according to the last configuration entry that was applied. */
  #members: readonly PlacedMember[];
  readonly #waiters = new Waiters();
  readonly #unread = new UnreadRows();
  readonly #lag = new Lag();
  readonly #imageLines = new ImageLines();
  readonly #quotaLines = new QuotaLines();
  readonly #shardLines = new ShardLines();
  #reads: { id: number; index: number }[] = [];
  #fetched: FetchedSnapshot | null = null;
  #outputs: Output[] = [];
  #usersChanged = false;
  #isRemoved = false;
  /** Workers that should get the latest entries without waiting for the learner rotation. */
  #concerned: ReadonlySet<string> = new Set();
  /** Number of trace files when the state was traced last. */
  #filesWithState = 0;
  #eventListener = (): void => {};

  constructor(options: GroupMemberOptions) {
    const { group, self, stored, nowMs } = options;
    this.#trace = options.trace;
    this.#applyCommand = options.apply ?? apply;
    this.#write = new PendingWrite(group, options.rows);
    this.#packing = new Packing(options.looseRows);
    const restored = stored === undefined ? emptyRestoredState : restoredState(stored);
    this.#state = options.state ?? (stored === undefined ? emptyState() : stateFromRows(stored.rows));
    this.#applied = { index: restored.applied.index, term: restored.applied.term };
    this.#quotaLines.restart(this.#state);
    this.#imageLines.restart(this.#state);
    this.#members = placedMembers(restored.applied.configuration);
    this.watchCache = new WatchCache(options.watchCache ?? defaultWatchCacheLimits, this.#applied.index);
    this.raft = restoreRaft(group, self, options.raft, options.random, restored, nowMs);
    this.raft.formerMembers = this.#state.former;
    this.#carryOut(this.raft.effects.splice(0), nowMs);
    const { index } = this.#applied;
    this.#append({
      event: "RestoreRows",
      index,
      digest: digest(this.#state),
      vms: tracedVms(this.#state),
      ...tracedLeases(this.#state),
      ...tracedTerms(this.#state),
      ...tracedLevel(this.#state),
    });
    this.#traceState();
  }

  /**
   * Traces the whole state once in each file, and after a snapshot: a check begins there if the earlier lines were
   * removed.
   */
  #traceState(): void {
    const { files } = this.#trace;
    if (files === undefined || files === this.#filesWithState || this.#applied.index === 0) return;
    if (levelOf(this.#state) === 1 || !isCalm(this.raft, this.#applied.index)) return;
    this.#filesWithState = files;
    // Give up the read lease, because the trace line does not record the promises on which the lease rests.
    giveUpLease(this.raft);
    this.#append(resumption(this.raft, this.#state));
  }

  /** The replicated state, for queries. Only applied entries change it (row P1). */
  get state(): ReplicatedState {
    return this.#state;
  }

  /**
   * Sets the clock for the entries that a leader appends by itself: at its election, and at the end of a joint change.
   */
  dateOwnEntries(wallClock: () => number): void {
    this.raft.ownEntryTimeMs = () => (this.#reachesLevel(eventLogLevel) ? wallClock() : 0);
  }

  /**
   * Whether the state, or an entry that is not applied yet, reaches `level`. After a restart, the rows may be older
   * than the entry that raised the level.
   */
  #reachesLevel(level: number): boolean {
    if (levelOf(this.#state) >= level) return true;
    const { log } = this.raft;
    const unapplied = log.slice(this.#applied.index + 1, log.lastIndex);
    return unapplied.some((entry) => (levelIn(entry) ?? 1) >= level);
  }

  /**
   * Calls `listener` after each entry that has caused events. The state keeps only the latest events, and one batch of
   * entries can cause more.
   */
  onEvents(listener: () => void): void {
    this.#eventListener = listener;
  }

  /** Whether this node knows that it was removed. That is true before the caller gets any output of the same step. */
  get isRemoved(): boolean {
    return this.#isRemoved || this.#state.former.has(this.raft.self);
  }

  get appliedIndex(): number {
    return this.#applied.index;
  }

  /** Returns how old the applied state may be. Null: it has not been current since the start. */
  lagMs(nowMs: number): number | null {
    return this.#lag.at(this.raft, this.#applied.index, nowMs);
  }

  /** Passes an event to consensus. Returns the actions that the caller must carry out. */
  handle(event: RaftEvent, nowMs: number): readonly Output[] {
    const refusal = refusedId(this.raft, this.#state, event);
    if (refusal !== null && event.kind === "change") return [{ kind: "refused", id: event.id, refusal }];
    if (event.kind === "tick") this.raft.relaysEntries = levelOf(this.#state) >= relayLevel;
    this.#carryOut(step(this.raft, event, nowMs), nowMs);
    this.#informWorkers(nowMs);
    this.#lag.note(this.raft, event, this.#applied.index);
    if (event.kind === "tick" && !this.#write.writesRows) this.#packing.tick(this.#state, this.raft.rowsDurable);
    return this.#drainOutputs();
  }

  /**
   * Sends entries about VMs to their workers at once, even if learners are served round-robin. Otherwise VMs would
   * start later in a large cluster.
   */
  #informWorkers(nowMs: number): void {
    if (this.#concerned.size === 0) return;
    const peers = this.#concerned;
    this.#concerned = new Set();
    for (const peer of peers) this.#carryOut(step(this.raft, { kind: "awaited", peer }, nowMs), nowMs);
  }

  #drainOutputs(): readonly Output[] {
    this.#traceState();
    const outputs = this.#outputs;
    if (outputs.length === 0) return nothing;
    this.#outputs = [];
    return outputs;
  }

  /** Installs a fetched snapshot. Consensus ignores it if it is outdated. */
  install(fetched: FetchedSnapshot, nowMs: number): readonly Output[] {
    this.#fetched = fetched;
    const outputs = this.handle({ kind: "snapshot-fetched", snapshot: fetched.snapshot }, nowMs);
    this.#fetched = null;
    return outputs;
  }

  /** True when there is data to write to the log. */
  get hasWork(): boolean {
    return this.#write.isDue;
  }

  /** Time of the next tick that has something to do if no other event arrives before. In the past: every tick has. */
  get nextTickMs(): number {
    if (this.hasWork || this.#outputs.length > 0 || this.#packing.hasWork(this.#state)) return -Infinity;
    return Math.min(nextTickMs(this.raft), this.#write.rowsDueMs);
  }

  /** Starts the next write of the log, if there is one. The caller must call `written` before it starts another. */
  startWrite(nowMs: number): StartedWrite | undefined {
    if (!this.#write.isDue) return undefined;
    // The rows of a snapshot are stored together with the configuration that is committed at their index.
    return this.#write.startWrite(this.#write.replacesRows ? this.appliedState() : null, nowMs);
  }

  /** Writes rows to disk without delay, because a caller waits until they include the current state. */
  writeRowsNow(): void {
    this.#write.writeRowsNow();
  }

  /**
   * Starts the next write of rows, if it is due. It may run beside a write of the log. The caller must call `written`
   * before it starts another.
   */
  startRows(nowMs: number): StartedWrite | undefined {
    if (!this.#write.areRowsDue(nowMs)) return undefined;
    return this.#write.startRows(this.appliedState(), nowMs);
  }

  /** Notes that a write is durable. Returns the actions that follow. */
  written(started: StartedWrite, nowMs: number): readonly Output[] {
    this.#write.written(started, nowMs);
    // The trace line follows the deletion on disk, because a node that restarts before the deletion may still send
    // these entries.
    const { trimTo } = started.write;
    if (trimTo !== undefined && levelOf(this.#state) > 1) this.#append({ event: "Trim", index: trimTo });
    const { sequence, rowsIndex: index } = started;
    return [
      ...(sequence === null ? [] : this.handle({ kind: "persisted", sequence }, nowMs)),
      ...(index === null ? [] : this.handle({ kind: "rows-durable", index }, nowMs)),
    ];
  }

  /** Returns the last applied index, and the configuration in force there. */
  appliedState(): AppliedState {
    const { configuration, index: configurationIndex } = committedConfiguration(this.raft);
    return { ...this.#applied, configuration, configurationIndex };
  }

  #append(event: Parameters<TraceWriter["append"]>[1]): void {
    this.#trace.append(this.raft.group, event);
  }

  #carryOut(effects: readonly Effect[], nowMs: number): void {
    for (const effect of effects) this.#carryOutOne(effect, nowMs);
  }

  #carryOutOne(effect: Effect, nowMs: number): void {
    switch (effect.kind) {
      case "trace":
        return this.#append(tracedStep(effect.event, this.#state));
      case "persist":
        return this.#persist(effect);
      case "send":
        return void this.#outputs.push({ kind: "send", message: effect.message, clock: this.#trace.clock });
      case "apply":
        return this.#apply(effect, nowMs);
      case "accepted":
        return this.#waiters.add(effect);
      case "read-ready":
        this.#reads.push({ id: effect.id, index: effect.index });
        return this.#answerReads();
      case "trim":
        return this.#write.addTrim(effect.index);
      case "removed":
        this.#isRemoved = true;
        return void this.#outputs.push(effect);
      case "refused":
      case "transferred":
      case "role":
      case "configuration":
      case "fetch-snapshot":
        return void this.#outputs.push(effect);
      default:
        return unreachable(effect);
    }
  }

  #persist(effect: PersistEffect): void {
    this.#write.addPersist(effect, this.#fetched?.token ?? null);
    // Proposals whose entries were replaced by those of another leader had no effect.
    if (effect.truncateFrom !== null) this.#lose(effect.truncateFrom, Infinity, true);
    if (effect.snapshot === null) return;
    const { state } = present(this.#fetched, "a snapshot that is installed was fetched");
    const { index, term } = effect.snapshot;
    this.#state = state();
    this.raft.formerMembers = this.#state.former;
    Object.assign(this.#applied, { index, term });
    this.#members = placedMembers(effect.snapshot.configuration);
    this.watchCache.restart(index);
    this.#shardLines.restart();
    this.#quotaLines.restart(this.#state);
    this.#imageLines.restart(this.#state);
    this.#filesWithState = 0;
    this.#append({
      event: "ApplySnapshot",
      index,
      digest: digest(this.#state),
      vms: tracedVms(this.#state),
      ...tracedLeases(this.#state),
      ...tracedTerms(this.#state),
      ...tracedLevel(this.#state),
    });
    this.#lose(0, index, false);
    // The snapshot replaces the log, so entries of this node after `index` will never be committed (Log Matching).
    this.#lose(index + 1, Infinity, true);
    this.#outputs.push({ kind: "applied", index, vmsChanged: true, usersChanged: true });
    this.#answerReads();
  }

  #lose(from: number, to: number, replaced: boolean): void {
    for (const id of this.#waiters.drop(from, to)) this.#outputs.push({ kind: "lost", id, replaced });
  }

  #apply({ entries, configurations }: Extract<Effect, { kind: "apply" }>, nowMs: number): void {
    const traced = new AppliedLine(this.#state);
    const rows: RowChange[] = [];
    for (const entry of entries) {
      assert(entry.index === this.#applied.index + 1, "entries are applied in the order of the log, each once");
      this.#applied.index = entry.index;
      this.#applied.term = entry.term;
      const firstRow = rows.length;
      const changed = this.#applyOne(entry, rows, traced);
      if (hasEvent(rows, firstRow)) this.#eventListener();
      const last = entry === entries.at(-1);
      if (changed || last || entry.index % digestEvery === 0) traced.addDigest(entry.index, digest(this.#state));
    }
    this.#write.addRows(rows, nowMs);
    if (this.raft.role === "Leader" && traced.vmsChanged && rotatesLearners(this.raft))
      this.#concerned = new Set([...this.#concerned, ...traced.workers]);
    const { index } = this.#applied;
    this.#unread.add(rows, index);
    this.#unread.leave(this.raft.log.startIndex);
    this.#append(traced.line(index, configurations.map(tracedMembers)));
    // Also check the rows: the trace line omits changes of settings and disks, which a running guest may need.
    const vmsChanged = traced.vmsChanged || rows.some(({ table }) => table === "vm" || table.startsWith("shared-"));
    this.#outputs.push({ kind: "applied", index, vmsChanged, usersChanged: this.#usersChanged });
    this.#usersChanged = false;
    this.#answerReads();
  }

  /**
   * Applies one entry and answers the client that waits for it. Returns true when it changed a VM, a lease, a
   * reservation, an offer or a disk.
   */
  #applyOne(entry: Entry, rows: RowChange[], traced: AppliedLine): boolean {
    const { index, term } = entry;
    const batch = this.#waiters.advanceTo(index);
    const id = batch?.proposals[index - batch.index]?.id;
    const mine = batch?.term === term;
    if (id !== undefined && !mine) this.#outputs.push({ kind: "lost", id, replaced: true });
    if (entry.kind === "noop" || entry.kind === "configuration") {
      rows.push(...this.#applyGroupEntry(entry));
      this.watchCache.append(index, []);
      if (id !== undefined && mine) this.#outputs.push({ kind: "changed", id, index });
      return false;
    }
    const applied = this.#applyCommand(this.#state, { index, term, timeMs: entry.timeMs, payload: entry });
    assert(
      applied.vmChanges.length + applied.leaseChanges.length === 0 || entry.kind === "vm",
      "only an entry of kind vm changes a VM",
    );
    for (const change of applied.changes) rows.push(change);
    this.watchCache.append(index, applied.writes);
    const shardLine = this.#shardLines.lineOf(this.#state, entry, applied);
    if (shardLine !== undefined) this.#append(shardLine);
    if (applied.writes[0]?.table === "credential") this.#usersChanged = true;
    const changed = entry.kind === "vm" && traced.add(index, applied, this.#state);
    traced.addCauses(entry, applied, this.#state);
    traced.addLevel(index, this.#state);
    traced.addQuotas(this.#quotaLines.changesOf(this.#state, index, applied));
    const changesImage = traced.addImages(this.#imageLines.changesOf(this.#state, entry, applied));
    if (id !== undefined && mine) this.#outputs.push({ kind: "replied", id, reply: applied.reply });
    return traced.addDisks(index, applied) || changesImage || changed;
  }

  #applyGroupEntry(entry: Entry): readonly RowChange[] {
    if (entry.kind === "noop") return applyLeader(this.#state, entry, entry.term, leaderOf(entry));
    const before = this.#members;
    this.#members = placedMembers(configurationOf(entry));
    return applyMembers(this.#state, entry, before, this.#members);
  }

  #answerReads(): void {
    const { index } = this.#applied;
    if (this.#reads.length === 0) return;
    for (const read of this.#reads)
      if (read.index <= index) this.#outputs.push({ kind: "readable", id: read.id, index });
    this.#reads = this.#reads.filter((read) => read.index > index);
  }
}

function hasEvent(rows: readonly RowChange[], from: number): boolean {
  for (let at = from; at < rows.length; at++) if (rows[at]?.table === "event") return true;
  return false;
}

function restoredState(stored: StoredGroup) {
  const { hardState, logStart, entries, applied } = stored;
  return { ...hardState, startIndex: logStart.index, startTerm: logStart.term, entries, applied };
}

/**
 * Returns the reason why a leader must refuse a configuration change, or null. A node id is never used again (row M7).
 * The replicated state contains all former members. It is complete, because a change can begin only when the previous
 * one is committed, and committed entries have been applied.
 */
function refusedId(raft: RaftState, state: ReplicatedState, event: RaftEvent): Refusal | null {
  if (event.kind !== "change" || event.change.kind !== "add-learner" || raft.role !== "Leader") return null;
  const { id, name } = event.change.member;
  const former = state.former.get(id);
  if (former === undefined) return null;
  const message = `the node id ${id} (${name}) was removed by entry ${former.removedIndex}, and is never used again: let its machine join as a new node, with --keep-disks`;
  return { code: "REMOVED", message, leader: raft.self };
}
