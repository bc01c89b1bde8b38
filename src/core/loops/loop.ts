/**
 * Main loop of a node. It collects the events of one turn of the event loop, lets the group members process them, and
 * carries out their effects in the order that Raft requires: first trace lines, then messages and the write of the log
 * in parallel.
 *
 * Only one write of the log is in progress at a time. Entries that arrive meanwhile are written together in the next
 * one (group commit). Rows are written in parallel to the log.
 */

import type { RaftEvent } from "../raft/event.ts";
import type { GroupId, RaftMessage } from "../raft/message.ts";
import type { FetchedSnapshot, Output, GroupMember } from "../member/group-member.ts";
import type { StartedWrite } from "../member/pending-write.ts";
import type { GroupWrite } from "../../log-store/storage.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import { DiskWatch, type StallBound } from "./disk-watch.ts";
import type { Cancel, Clock, Pending, Timers } from "./ports.ts";

export interface LoopOptions extends StallBound {
  readonly storage: { write(writes: readonly GroupWrite[]): Pending<void> };
  readonly trace: Pick<TraceWriter, "flush">;
  /** A monotonic clock. */
  readonly clock: Clock;
  readonly timers: Timers;
  readonly tickMs: number;
  readonly send: (message: RaftMessage, clock: number) => void;
  /** Called with all outputs except messages. */
  readonly output: (group: GroupId, output: Output) => void;
  /**
   * Called once in each turn of the event loop, before the effects are carried out, so that collected requests can be
   * passed to the group members. While a write is in progress (`busy`), commands may wait: they could not be written
   * sooner, and form one batch.
   */
  readonly gather: (busy: boolean) => void;
  /** Called with an error after which the node cannot continue: a failed disk or trace, or a violated invariant. */
  readonly fatal: (error: unknown) => void;
}

/** Longest time without a tick. */
const longestRestMs = 1000;

type Started = readonly [GroupId, GroupMember, StartedWrite];

export class Loop {
  /** Time of the latest event that was passed to a group member. */
  nowMs = 0;
  readonly #options: LoopOptions;
  readonly #disk: DiskWatch;
  readonly #groupMembers = new Map<GroupId, GroupMember>();
  #messages: { message: RaftMessage; clock: number }[] = [];
  #turnAsked = false;
  #writingSinceMs: number | null = null;
  #writesRows = false;
  #cancelTick: Cancel | null = null;
  /** Time of the next tick. */
  #tickAtMs = 0;
  /** Ticks are left out at present, because they would do nothing. */
  #isResting = false;
  #stopped = false;
  #idle: (() => void)[] = [];

  constructor(options: LoopOptions) {
    this.#options = options;
    this.#disk = new DiskWatch(options);
  }

  get groupMembers(): ReadonlyMap<GroupId, GroupMember> {
    return this.#groupMembers;
  }

  add(groupMember: GroupMember): void {
    this.#groupMembers.set(groupMember.raft.group, groupMember);
    if (this.#isResting) this.#tickWhenDue();
  }

  /** Stops a group. What it has not written or sent yet is lost, as in a crash. */
  remove(group: GroupId): void {
    this.#groupMembers.delete(group);
  }

  start(): void {
    this.#tickAfter(this.#options.tickMs);
    this.ask();
  }

  /** Passes an event to a group. Its effects are carried out at the end of this turn of the event loop. */
  handle(group: GroupId, event: RaftEvent): void {
    const groupMember = this.#groupMembers.get(group);
    if (groupMember === undefined || this.#stopped) return;
    this.#guard(() => this.#handleOutputs(group, groupMember, groupMember.handle(event, this.#readClock())));
  }

  /** Passes a fetched snapshot to a group. */
  install(group: GroupId, fetched: FetchedSnapshot): void {
    const groupMember = this.#groupMembers.get(group);
    if (groupMember === undefined || this.#stopped) return;
    this.#guard(() => this.#handleOutputs(group, groupMember, groupMember.install(fetched, this.#readClock())));
  }

  /** Writes the rows of a group to disk without delay, because a caller waits for them. */
  writeRowsNow(group: GroupId): void {
    this.#groupMembers.get(group)?.writeRowsNow();
    this.ask();
  }

  /** Schedules an iteration of the main loop, unless one is scheduled already. */
  ask(): void {
    if (this.#turnAsked || this.#stopped) return;
    this.#turnAsked = true;
    this.#options.timers.nextTurn(() => this.#guard(() => this.#turn()));
  }

  /** Milliseconds since the write of the log that is in progress began; 0: there is none. */
  get writingMs(): number {
    return this.#writingSinceMs === null ? 0 : this.#options.clock() - this.#writingSinceMs;
  }

  /** How long a write of the log takes at present. */
  get diskLatencyMs(): number {
    return this.#disk.latencyMs(this.writingMs);
  }

  /** Stops processing. Calls `idle` when no write is in progress. */
  stop(idle: () => void = () => {}): void {
    this.#stopped = true;
    this.#cancelTick?.();
    this.#idle.push(idle);
    this.#notifyIdle();
  }

  #readClock(): number {
    this.nowMs = this.#options.clock();
    return this.nowMs;
  }

  #notifyIdle(): void {
    if (this.#writingSinceMs !== null || this.#writesRows) return;
    for (const idle of this.#idle.splice(0)) idle();
  }

  #handleOutputs(group: GroupId, groupMember: GroupMember, outputs: readonly Output[]): void {
    this.#deliver(group, outputs);
    if (outputs.length > 0 || groupMember.hasWork) this.ask();
    if (this.#isResting && groupMember.nextTickMs < this.#tickAtMs) this.#tickWhenDue();
  }

  /**
   * Handles the outputs of a group. Messages wait for the end of the loop iteration, and a reply to a request is sent
   * at once. Both leave after their trace lines.
   */
  #deliver(group: GroupId, outputs: readonly Output[]): void {
    if (outputs.some((output) => "id" in output)) this.#options.trace.flush();
    for (const output of outputs) {
      if (output.kind === "send") {
        this.#messages.push(output);
        continue;
      }
      this.#options.output(group, output);
      // The next tick writes the trace lines.
      if (this.#isResting) this.#tickAfter(this.#options.tickMs);
    }
  }

  #turn(): void {
    this.#turnAsked = false;
    if (this.#stopped) return;
    this.#options.gather(this.#writingSinceMs !== null);
    const messages = this.#messages;
    this.#messages = [];
    // Other trace lines can wait until something depends on them, at the latest until the next tick.
    if (messages.length > 0) this.#options.trace.flush();
    for (const { message, clock } of messages) this.#options.send(message, clock);
    if (messages.length === 0) this.#startWrites();
    else this.#options.timers.afterSending(() => this.#guard(() => this.#startWrites()));
  }

  #startWrites(): void {
    if (this.#stopped) return;
    if (this.#writingSinceMs === null) this.#startWrite();
    if (!this.#writesRows) this.#startRows();
  }

  #startWrite(): void {
    const now = this.#options.clock();
    const started = this.#startEach((groupMember) => groupMember.startWrite(now));
    if (started.length === 0) return;
    this.#writingSinceMs = now;
    this.#write(started, () => {
      this.#disk.add(this.writingMs, this.#options.clock());
      this.#writingSinceMs = null;
    });
  }

  #startRows(): void {
    const now = this.#options.clock();
    const started = this.#startEach((groupMember) => groupMember.startRows(now));
    if (started.length === 0) return;
    this.#writesRows = true;
    this.#write(started, () => {
      this.#writesRows = false;
    });
  }

  #startEach(start: (groupMember: GroupMember) => StartedWrite | undefined): readonly Started[] {
    const started: Started[] = [];
    for (const [group, groupMember] of this.#groupMembers) {
      const write = start(groupMember);
      if (write !== undefined) started.push([group, groupMember, write]);
    }
    return started;
  }

  #write(started: readonly Started[], ended: () => void): void {
    const written = (): void => {
      ended();
      this.#notifyIdle();
      if (this.#stopped) return;
      for (const [group, groupMember, write] of started) {
        if (this.#groupMembers.get(group) !== groupMember) continue;
        this.#handleOutputs(group, groupMember, groupMember.written(write, this.#readClock()));
      }
      this.#turn();
    };
    // The trace lines of applied entries must be written before their rows are durable.
    this.#options.trace.flush();
    this.#options.storage.write(started.map(([, , { write }]) => write)).then(
      () => this.#guard(written),
      (error: unknown) => this.#fail(error),
    );
  }

  /**
   * Runs periodically. A node whose disk hangs must not lead or campaign, so heartbeats depend on the progress of the
   * disk.
   */
  #tick(): void {
    const stalled = this.#disk.isStalled(this.writingMs);
    for (const group of this.#groupMembers.keys()) this.handle(group, { kind: stalled ? "disk-stalled" : "tick" });
    // Rows must be written after some time even without new events.
    this.ask();
    this.#guard(() => this.#options.trace.flush());
    this.#tickWhenDue();
  }

  /** Schedules the next tick that has something to do. */
  #tickWhenDue(): void {
    const { clock, tickMs } = this.#options;
    let dueMs = this.#writingSinceMs === null ? clock() + longestRestMs : 0;
    for (const groupMember of this.#groupMembers.values()) dueMs = Math.min(dueMs, groupMember.nextTickMs);
    this.#tickAfter(Math.max(1, Math.ceil((dueMs - clock()) / tickMs)) * tickMs);
  }

  #tickAfter(ms: number): void {
    if (this.#stopped) return;
    this.#cancelTick?.();
    this.#tickAtMs = this.#options.clock() + ms;
    this.#isResting = ms > this.#options.tickMs;
    this.#cancelTick = this.#options.timers.after(ms, () => this.#tick());
  }

  #guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#stopped = true;
    this.#cancelTick?.();
    this.#writingSinceMs = null;
    this.#writesRows = false;
    this.#notifyIdle();
    this.#options.fatal(error);
  }
}
