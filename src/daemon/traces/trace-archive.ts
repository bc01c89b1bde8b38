/**
 * Keeps copies of the traces of all other nodes on each voter, with a checkpoint for each day. So a member's trace
 * outlives the member, and a new voter gets it from the others. Each round asks all members which files they store, and
 * fetches what `trace/archive/archive-plan.ts` chooses. Before a member is removed, the voters also fetch its open
 * file, and afterwards its last lines.
 */

import { SerialQueue } from "../../base/serial-queue.ts";
import { hungDaemonMs, within } from "../../base/time-limits.ts";
import { type Configuration, isMember, isVoter, members } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { committedConfiguration, configurationInForce } from "../../core/raft/state.ts";
import { firstCopy } from "../../base/os/first-copy.ts";
import { type ArchiveRules, missingFiles, surplusFiles, type WantedFile } from "../../trace/archive/archive-plan.ts";
import type { Offers } from "../../trace/archive/stored-file.ts";
import { type TraceStore, StoreError } from "../../trace/archive/trace-store.ts";
import { type StoredFileCalls, StoredFileSurvey } from "../../trace/archive/stored-file-survey.ts";
import type { DaemonConfig } from "../host/config.ts";
import type { Ports } from "../host/daemon-ports.ts";
import type { TraceNotices } from "../host/trace-notices.ts";
import { ClosingWatch } from "./closing-watch.ts";
import { askNextVoters } from "../membership/next-voters.ts";
import { longestClosingMs, TraceClosing, type TraceClosingOptions } from "./trace-closing.ts";

export interface TraceArchiveOptions
  extends TraceClosingOptions, Ports<"self" | "groupMember" | "dialNode" | "clock" | "wallClock" | "log"> {
  readonly config: Pick<DaemonConfig, "checkAfterMs">;
  readonly notices: Pick<TraceNotices, "keeping">;
  readonly traceReading: { readonly store: TraceStore; readonly storedFiles: StoredFileCalls };
}

/** The time between rounds, as a multiple of `checkAfterMs`: by default an hour. */
const roundFactor = 60;
/** A removal waits for the copies at most `longestWaitMs`, and at most `waitShare` of its timeout. */
const longestWaitMs = 10_000;
const waitShare = 0.25;
/** During a round, the archive may exceed its budget by this part. */
const excessShare = 1 / 8;

export class TraceArchive {
  readonly closing: TraceClosing;
  readonly #options: TraceArchiveOptions;
  readonly #watch: ClosingWatch;
  readonly #queue = new SerialQueue();
  readonly #stopped = new AbortController();
  /** Ends the regular round. Undefined if there is none. */
  #round: AbortController | undefined;
  /** Ends the copies that precede a removal. */
  #keeping = new AbortController();
  #nextRoundMs: number;
  /** The number of former members for which this node has had a round as a voter. */
  #former: number;

  constructor(options: TraceArchiveOptions) {
    this.#options = options;
    this.closing = new TraceClosing(options);
    this.#watch = new ClosingWatch({
      ...options,
      isMember: (node) => isMember(configurationInForce(options.groupMember.raft).configuration, node),
      fetch: (...what) => this.#keepLastLines(...what),
    });
    this.#nextRoundMs = options.clock() + options.config.checkAfterMs;
    this.#former = options.groupMember.state.former.size;
  }

  /** Must be called periodically. */
  maintain(): void {
    const { self, config, groupMember, clock } = this.#options;
    if (this.#watch.isBusy || this.#round !== undefined || this.#stopped.signal.aborted) return;
    const isDue = clock() >= this.#nextRoundMs;
    const former = groupMember.state.former.size;
    if (!isDue && former === this.#former) return;
    const isKeeper = isVoter(this.#configuration, self);
    if (!isDue && !isKeeper) return;
    if (isKeeper) this.#former = former;
    this.#nextRoundMs = clock() + config.checkAfterMs * roundFactor;
    const round = (this.#round = new AbortController());
    void this.#run(round.signal, (survey) => this.#keepAll(survey, isKeeper)).then(() => (this.#round = undefined));
  }

  /**
   * Lets the future voters copy the traces that the `leaving` members store. Never fails, and uses only a part of
   * `timeoutMs`: lines that are not copied by then become a gap, which exports report.
   */
  async beforeRemoval(leaving: readonly NodeId[], entering: readonly NodeId[], timeoutMs: number): Promise<void> {
    const { log } = this.#options;
    const waitMs = Math.ceil(Math.min(longestWaitMs, timeoutMs * waitShare));
    const asked = askNextVoters<unknown>(this.#options, {
      configuration: this.#configuration,
      leaving,
      entering,
      timeoutMs: waitMs,
      copyHere: () => this.keep(leaving),
      copyThere: ({ cluster }) => cluster.keepTraces({ leaving: [...leaving] }),
    });
    if ((await within(waitMs, Promise.allSettled(asked.values()), null)) === null)
      log.warn("not all voters have copied the traces of the members that leave", { leaving, waitMs });
  }

  /** Waits briefly for the last lines of the members that have `left`, so that their machines may be switched off. */
  async afterRemoval(left: readonly NodeId[], timeoutMs: number): Promise<void> {
    const isOwn = left.includes(this.#options.self) && this.closing.isPossible;
    const copied: Promise<unknown> = isOwn ? this.closing.fetched : this.lastLinesSettled();
    await within(Math.max(0, Math.min(longestClosingMs, timeoutMs * waitShare)), copied, null);
  }

  /** See `ClosingWatch.settled`. */
  lastLinesSettled(): Promise<void> {
    return this.#watch.settled();
  }

  /**
   * Copies the files that the `leaving` members store, their own traces first, and begins to wait for the end of these
   * traces.
   */
  async keep(leaving: readonly NodeId[]): Promise<void> {
    this.#postponeRound();
    const { self, traceReading } = this.#options;
    const all = this.#members;
    const holders = all.filter((node) => node !== self && leaving.includes(node));
    const staying = all.filter((node) => !holders.includes(node));
    const watched = holders.map((node) => this.#watch.begin(node));
    await this.#run(this.#keeping.signal, async (survey) => {
      // The second pass fetches the partial copies of other nodes' traces that a leaving member made as checker.
      for (const closedOnly of [staying, holders]) {
        const offered = await survey.list(holders, closedOnly);
        if (offered.silent.size === holders.length) return;
        const own = await this.#archived(traceReading.store);
        const traces = [...own.traces, ...offered.traces];
        await this.#fetch(survey, { traces, checkpoints: [...own.checkpoints, ...offered.checkpoints] });
      }
    });
    await Promise.all(watched);
  }

  /** Resolves when no work is left. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#watch.stop();
    await this.#queue.settled();
  }

  #postponeRound(): void {
    if (this.#round !== undefined) this.#nextRoundMs = 0;
    this.#round?.abort();
  }

  /** Cancels all other archive work first, because the removed node waits only briefly. */
  #keepLastLines(node: NodeId, calls: StoredFileCalls, end: AbortSignal): Promise<void> {
    this.#postponeRound();
    this.#keeping.abort();
    this.#keeping = new AbortController();
    const work = async (survey: StoredFileSurvey): Promise<void> => {
      const offered = (await survey.list([node], [])).traces.filter((file) => file.node === node);
      const own = await this.#archived(this.#options.traceReading.store);
      await this.#fetch(survey, { ...own, traces: [...own.traces, ...offered] });
    };
    return this.#run(end, work, calls);
  }

  get #configuration(): Configuration {
    return committedConfiguration(this.#options.groupMember.raft).configuration;
  }

  get #members(): readonly NodeId[] {
    return members(this.#configuration).map(({ id }) => id);
  }

  get #rules(): ArchiveRules {
    const { self, notices, wallClock } = this.#options;
    return { self, nowMs: wallClock(), ...notices.keeping };
  }

  #run(
    end: AbortSignal,
    work: (survey: StoredFileSurvey) => Promise<void>,
    calls = this.#options.traceReading.storedFiles,
  ): Promise<void> {
    const { log } = this.#options;
    const signal = AbortSignal.any([end, this.#stopped.signal]);
    return this.#queue
      .run(() => work(new StoredFileSurvey(calls, hungDaemonMs, signal)))
      .catch((error: unknown) => {
        if (!signal.aborted) log.warn("the traces of other members were not copied", { error: String(error) });
      });
  }

  /** A node that does not vote any more fetches nothing, but its copies expire like those of a voter. */
  async #keepAll(survey: StoredFileSurvey, isKeeper: boolean): Promise<void> {
    const { self, traceReading } = this.#options;
    if (traceReading.store.hasArchive) await this.#prune();
    if (!isKeeper) return;
    const all = this.#members;
    let offers = await survey.list(all, all);
    // The last lines of a member that does not answer may exist only in the copies of the check.
    const answering = all.filter((node) => !offers.silent.has(node));
    if (answering.length < all.length) offers = await survey.list(answering, answering);
    // Without the list of its own archive, this node would fetch everything again.
    if (answering.includes(self) && !offers.silent.has(self)) await this.#fetch(survey, offers);
  }

  async #fetch(survey: StoredFileSurvey, offers: Offers): Promise<void> {
    const rules = this.#rules;
    const failed = new Set<NodeId>();
    let bytes = 0;
    for (const copies of missingFiles(offers, rules)) {
      await this.#fetchFile(survey, copies, failed);
      bytes += copies[0].bytes;
      if (bytes <= rules.archiveBytes * excessShare) continue;
      await this.#prune();
      bytes = 0;
    }
    if (bytes > 0) await this.#prune();
  }

  /** Tries one copy after the other. `failed` has the members that have fallen silent, and are not asked again. */
  async #fetchFile(survey: StoredFileSurvey, copies: WantedFile, failed: Set<NodeId>): Promise<void> {
    const { traceReading, log } = this.#options;
    const add = async (copy: WantedFile[number]): Promise<"done" | undefined> => {
      if (await traceReading.store.add(copy, survey.read(copy))) return "done";
      log.warn("a member has sent a damaged or incomplete trace file", { member: copy.holder, path: copy.path });
      return undefined;
    };
    const reachable = copies.filter(({ holder }) => !failed.has(holder));
    await firstCopy(reachable, add, (error, { holder: member, path }) => {
      if (error instanceof StoreError) throw error;
      log.debug("a trace file was not copied", { member, path, reason: survey.reasonOf(error) });
      if ((error as StoreError).code !== "DISK_FAILED") failed.add(member);
    });
  }

  async #prune(): Promise<void> {
    const { traceReading, log } = this.#options;
    const rules = this.#rules;
    const own = await this.#archived(traceReading.store);
    const surplus = surplusFiles(own, rules);
    const early = surplus.length - surplusFiles(own, { ...rules, archiveBytes: Infinity }).length;
    if (early > 0)
      log.warn("the oldest copies of traces are removed, because their budget is used up", { files: early });
    const paths = surplus.map(({ path }) => path);
    this.#stopped.signal.throwIfAborted();
    await traceReading.store.remove(paths, this.#members);
  }

  async #archived(store: TraceStore): Promise<Offers> {
    this.#stopped.signal.throwIfAborted();
    const holder = this.#options.self;
    const parts = [];
    for await (const part of store.listArchive()) parts.push(part);
    return {
      traces: parts.flatMap(({ traces }) => traces.map((file) => ({ ...file, holder }))),
      checkpoints: parts.flatMap(({ checkpoints }) => checkpoints.map((file) => ({ ...file, holder }))),
    };
  }
}
