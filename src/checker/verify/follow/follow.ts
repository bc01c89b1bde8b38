/**
 * Checks the traces of a running cluster while its nodes write them. It applies the same specification as
 * `run-check.ts`, but cannot know that it has all lines. Each pass does this:
 *
 *     find new files ──► read lines ──► queue, by the logical clock ──► check ──► state, and at times a checkpoint
 *                                             ▲                           │
 *                                             └── a refused line waits ◄──┘
 *
 * A line that the specification refuses may depend on a line of another node that has not arrived. So it waits, and is
 * rejected only when no missing line could explain it. A node that stays silent leaves the check behind, and the state
 * says so. A failed member counts as lost for the time being; if its lines come after all, the check begins again.
 *
 * Only a bounded number of lines wait in memory. A later check continues at the last checkpoint.
 */

import { setTimeout } from "node:timers/promises";
import { ignore } from "../../../base/os/expected-errors.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { isSelected } from "../../../trace/group-names.ts";
import { type GrowingTrace, GrowingTraces } from "../../../trace/reading/growing-traces.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";
import { specificationHash } from "../checkpoints/continuation.ts";
import { contextLine, Examination } from "../explanations/examination.ts";
import { verdictOf } from "../explanations/finding.ts";
import { namedIn } from "../../../trace/reading/named-nodes.ts";
import { missingTraces } from "../gaps/missing-nodes.ts";
import { MissingEnd, neededNodes, Overview, severalClusters } from "../explanations/other-causes.ts";
import { OverdueGuests, overdueTexts } from "../overdue-guests.ts";
import type { Refusal } from "../gaps/power-cuts.ts";
import { faultVerdict, undecidedVerdict } from "../run-check.ts";
import type { Verdict } from "../verdict.ts";
import type { Followed, FollowOptions, FollowState } from "./follow-options.ts";
import { LineQueue } from "./line-queue.ts";
import { StreamChecker } from "./stream-checker.ts";
import type { MemberCopy } from "./trace-source.ts";

export type { Followed, FollowOptions, FollowState };

/**
 * A line that the specification does not allow, while lines of other nodes on which it depends may still be missing. It
 * waits, and is checked again when they arrive.
 */
class DeferredLine {
  readonly placed: PlacedLine;
  readonly sinceMs = performance.now();
  /** The nodes with whose missing lines it could be allowed. Empty until this is known. */
  needs: readonly string[] = [];
  #asked = "";

  constructor(placed: PlacedLine) {
    this.placed = placed;
  }

  /** Sets `needs`. `find` is expensive, so it is called only if `situation` is another one than at the last call. */
  async findNeeds(situation: string, find: () => Promise<readonly string[]>): Promise<void> {
    if (situation !== this.#asked) this.needs = await find();
    this.#asked = situation;
  }
}

/** Time between two passes over the files, if there is nothing else to do. */
const betweenPassesMs = 100;
/** Maximum number of lines of a node that wait in memory. */
const mostWaiting = 4000;
const linesAfter = 6;
const linesBetweenLooks = 64;
/** Maximum time between pauses, in which the event loop can handle other events, such as signals. */
const msBetweenPauses = 50;
/** A pass with many VMs can take minutes, in which the last state would say that the check is not behind. */
const msBetweenStates = 2_000;
const defaultCheckpointEveryMs = 600_000;
/** Recording a checkpoint causes new lines. Without this minimum, an idle cluster would write checkpoints forever. */
const fewestLinesBetweenCheckpoints = 256;
/** A source reports whether a node has more lines. With plain directories, the check has to rely on timeouts. */
const defaultTimes = {
  directories: { silenceTimeoutMs: 60_000, settlingMs: 2_000 },
  source: { silenceTimeoutMs: 3_000, settlingMs: 0 },
};

/** Checks lines until the first one that is not allowed, or until `signal` is aborted. */
export async function followTraces(options: FollowOptions): Promise<Followed> {
  const { continuation: first, ...others } = options;
  for (let continuation = first; ; continuation = options.beginAgain?.()) {
    const follower = new Follower({ ...others, ...(continuation && { continuation }) });
    try {
      const verdict = await follower.run();
      if (verdict !== undefined) return { verdict, state: follower.state() };
    } finally {
      follower.close();
    }
  }
}

class Follower {
  readonly #options: FollowOptions;
  readonly #examination: Examination;
  readonly #traces: GrowingTraces;
  readonly #checker: StreamChecker;
  readonly #queue = new LineQueue();
  readonly #overview = new Overview();
  readonly #silenceTimeoutMs: number;
  readonly #settlingMs: number;
  #members: ReadonlyMap<string, MemberCopy> = new Map();
  readonly #fetchedFormer = new Set<string>();
  #absent: readonly string[] = [];
  /** Nodes of which the files have more lines than were read. */
  readonly #unread = new Set<string>();
  readonly #checkedSeqs = new Map<string, number>();
  /** When the last pass began that read all traces to their ends. */
  #readAllMs = performance.now();
  #isAllRead = false;
  #hasCaughtUp = false;
  #missing: { readonly node: string; readonly sinceMs: number } | undefined;
  #deferred: DeferredLine | undefined;
  /** The oldest waiting shard step, the start of its wait, and when a later pass had read all traces to their ends. */
  #shardWait: { readonly placed: PlacedLine; readonly sinceMs: number; readMs?: number } | undefined;
  /** When the lines were read that were checked while a step of shards waited. */
  readonly #readTimes = new WeakMap<object, number>();
  /** Counts the lines that were read, and those that were taken from the queue. */
  #progress = 0;
  #checkpointMs = performance.now();
  /** Number of lines that were checked before the last checkpoint. */
  #checkpointLines = 0;

  constructor(options: FollowOptions) {
    this.#options = options;
    this.#examination = new Examination(options.states);
    const { paths, continuation, source } = options;
    const times = defaultTimes[source === undefined ? "directories" : "source"];
    this.#silenceTimeoutMs = options.silenceTimeoutMs ?? times.silenceTimeoutMs;
    this.#settlingMs = options.settlingMs ?? times.settlingMs;
    this.#examination.from = continuation?.from;
    this.#traces = new GrowingTraces(paths, (node) => continuation?.readUpTo(node) ?? 0);
    this.#checker = new StreamChecker(options, this.#examination);
  }

  /** Returns undefined if the check was provisional, and must begin again. */
  async run(): Promise<Verdict | undefined> {
    const { signal, onState, source, once = false, checkpointEveryMs = defaultCheckpointEveryMs } = this.#options;
    try {
      while (!signal.aborted) {
        const beganMs = performance.now();
        const before = this.#progress;
        await this.#findTraces();
        if (signal.aborted) break;
        if (this.#mustBeginAgain()) return undefined;
        this.#read(beganMs);
        await this.#leaveOutFailed();
        const rejection = (await this.#checkLines()) ?? (await this.#settleShards());
        if (rejection !== undefined) return rejection;
        await this.#loseUnclosed();
        this.#hasCaughtUp ||= this.#queue.isPastFirstEnds;
        onState?.(this.state());
        if (once && this.#isDone()) break;
        const isDue = beganMs - this.#checkpointMs >= checkpointEveryMs;
        if (isDue && this.#examination.lines - this.#checkpointLines >= fewestLinesBetweenCheckpoints)
          this.#makeCheckpoint();
        const hasMore = (once || !this.#isAllRead) && this.#progress > before;
        await this.#rest(hasMore ? 0 : (source?.roundMs ?? betweenPassesMs) - (performance.now() - beganMs));
      }
    } catch (error) {
      if (error instanceof TraceFault) return faultVerdict(this.#traces.damage() ?? error, this.#examination);
      throw error;
    }
    if (once) this.#checker.shards.warnOfRest();
    const refusal = once && this.#options.continuation === undefined ? this.#checker.finish() : undefined;
    if (refusal !== undefined) return this.#verdictOf(refusal);
    const unknown = this.#makeCheckpoint();
    const removed = this.#checker.cut.fault(unknown) ?? this.#checker.powerCuts.fault(unknown);
    if (removed !== undefined) return undecidedVerdict(removed, this.#examination);
    return this.#examination.acceptance();
  }

  state(): FollowState {
    const { lines, steps, nodes, warnings, overdue = [] } = this.#examination.summary();
    const guests = new OverdueGuests([...(this.#options.continuation?.from?.overdue ?? []), ...overdue]).field;
    const now = performance.now();
    const step = this.#checker.shards.oldest?.line;
    const stepMs = step === undefined ? now : (this.#readTimes.get(step) ?? this.#shardWait?.sinceMs ?? now);
    const sinceMs = Math.min(this.#queue.oldestMs ?? now, this.#isAllRead ? now : this.#readAllMs, stepMs);
    const silent = [...this.#members.values()].filter(({ state }) => state === "silent");
    return {
      lines,
      steps,
      nodes,
      behindMs: now - sinceMs,
      cluster: this.#traces.cluster,
      absent: this.#absent,
      isCatchingUp: !this.#hasCaughtUp && !this.#queue.isPastFirstEnds,
      checked: nodes.map(({ node }) => ({ node, seq: this.#checkedSeq(node) })),
      missing: this.#missing?.node ?? null,
      waitingFor: (this.#deferred?.needs ?? this.#neededByShards).map((node) => this.#checker.nameOf(node)),
      without: [...this.#checker.without].map((node) => this.#checker.nameOf(node)),
      isFull: this.#options.source?.isFull === true,
      skipped: this.#checker.skipped.ranges.filter(({ count }) => count > 0),
      resuming: this.#checker.resuming.flatMap((node) => this.#members.get(node)?.name ?? []),
      ...guests,
      reservations: overdueTexts(guests),
      silent: silent.map(({ name, reason = "" }) => ({ name, reason })),
      gaps: warnings,
      formerGaps: this.#checker.gaps.filter(({ node }) => this.#members.size > 0 && !this.#members.has(node)),
    };
  }

  close(): void {
    this.#traces.close();
  }

  /** Returns whether lines may still arrive from a node that the check has treated as lost. */
  #mustBeginAgain(): boolean {
    const { without, foundLost } = this.#checker;
    if ([...without].some((node) => this.#members.get(node)?.state !== "silent")) return true;
    // A slow daemon may list a new member only after the lines of others have named it.
    return this.#options.beginAgain !== undefined && [...foundLost].some((node) => this.#members.has(node));
  }

  #checkedSeq(node: string): number {
    return this.#checkedSeqs.get(node) ?? this.#options.continuation?.readUpTo(node) ?? 0;
  }

  /** Sleeps. Resolves early if `signal` is aborted, which also ends the loop of the caller. */
  #rest(ms: number): Promise<void> {
    return setTimeout(Math.max(0, ms), undefined, { signal: this.#options.signal }).catch(ignore("AbortError"));
  }

  get #silent(): readonly string[] {
    const silent = [...this.#members.values()].filter(({ state }) => state === "silent");
    return silent.map(({ node }) => node).filter((node) => !this.#checker.isLost(node));
  }

  /** The silent members, if a shard step has waited so long that its cause can only be in their lines. */
  get #neededByShards(): readonly string[] {
    const wait = this.#shardWait;
    const isWaiting = wait !== undefined && wait.placed === this.#checker.shards.oldest;
    return isWaiting && performance.now() - wait.sinceMs > this.#silenceTimeoutMs ? this.#silent : [];
  }

  /** Returns the verdict on a step of shards that still waits when all lines before it are checked. */
  async #settleShards(): Promise<Verdict | undefined> {
    const { shards } = this.#checker;
    const { oldest: placed } = shards;
    if (placed === undefined) return undefined;
    if (this.#shardWait?.placed !== placed) this.#shardWait = { placed, sinceMs: performance.now() };
    const wait = this.#shardWait;
    if (this.#silent.length === 0 && this.#readAllMs > wait.sinceMs + this.#silenceTimeoutMs)
      wait.readMs ??= this.#readAllMs;
    if (wait.readMs !== undefined && (this.#queue.oldestMs ?? Infinity) > wait.readMs) {
      const verdict = await shards.settle(this.#checker.incomplete);
      if (verdict === undefined || !this.#passes(verdict)) return verdict;
      // No line has the state of all shards together, so their check cannot begin again.
      shards.giveUp();
    } else if (shards.isFull) shards.giveUp();
    return undefined;
  }

  #isDone(): boolean {
    if (this.#checker.shards.oldest !== undefined && this.#deferred === undefined)
      return this.#neededByShards.length > 0;
    return this.#queue.isPastFirstEnds || (this.#deferred?.needs.some((node) => this.#members.has(node)) ?? false);
  }

  /** Returns the nodes whose state is unknown. If there are any, a check cannot continue here. */
  #makeCheckpoint(): ReadonlySet<string> {
    const { continuation, specDirectory, module = "BlixardTrace", onCheckpoint } = this.#options;
    this.#checkpointMs = performance.now();
    this.#checkpointLines = this.#examination.lines;
    const frontiers = this.#checker.compactFrontiers();
    const unknown = this.#checker.unknownIn(frontiers);
    // Do not wait for a former member to resume: it will never write another line with its state.
    const { openNodes, ranges } = this.#checker.skipped;
    const isAwaited = (node: string): boolean => this.#members.has(node) || !openNodes.has(node);
    const { without, powerCuts, shards, lost } = this.#checker;
    if ([...unknown].some(isAwaited) || without.size > 0) return unknown;
    const hash = specificationHash(specDirectory, module);
    continuation?.finish(lost, frontiers, hash, { shards: shards.checkpoint(), restarts: powerCuts.restarts });
    if (continuation?.next !== undefined) onCheckpoint?.(ranges);
    return unknown;
  }

  /** Finds new traces and files. For backpressure, asks a node for more lines only when its copy has been read. */
  async #findTraces(): Promise<void> {
    const { source, signal, continuation } = this.#options;
    const members = (await source?.fetch((node) => !this.#unread.has(node), signal)) ?? [];
    if (signal.aborted) return;
    const before = this.#members.size === 0 ? (continuation?.members ?? []) : [...this.#members.keys()];
    this.#members = new Map(members.map((member) => [member.node, member]));
    await this.#fetchFormer(this.#missing === undefined ? before : [...before, this.#missing.node]);
    if (signal.aborted) return;
    this.#absent = this.#traces.find();
    await this.#include();
  }

  /**
   * Fetches the archived trace of each of `nodes` that is not a member, once. Skips lost nodes, because their lines
   * would not fit the state that the check has assumed for them.
   */
  async #fetchFormer(nodes: readonly string[]): Promise<void> {
    const { source, signal, continuation } = this.#options;
    const isLost = (node: string): boolean =>
      continuation?.lost.includes(node) === true || (this.#checker.isLost(node) && !this.#checker.without.has(node));
    const former = nodes.filter((node) => !this.#members.has(node) && !this.#fetchedFormer.has(node) && !isLost(node));
    for (const node of former) this.#fetchedFormer.add(node);
    if (former.length > 0) await source?.fetchFormer?.([...new Set(former)], signal);
  }

  #include(): Promise<void> {
    const withoutTrace = [...this.#members.values()].filter(({ node }) => this.#traces.of(node) === undefined);
    return this.#checker.include([...this.#traces.nodes, ...withoutTrace], (node) => this.#hasLines(node));
  }

  /** Returns whether the files have lines of the node that are not checked yet. */
  #hasLines(node: string): boolean {
    const isNew = this.#traces.of(node) !== undefined && !this.#checker.servers.has(node);
    return isNew || this.#unread.has(node) || this.#queue.waiting(node) > 0;
  }

  #isClosed(node: string): boolean {
    return this.#overview.lastLineOf(node)?.event === "CloseTrace";
  }

  /** Treats failed members as lost for the time being, once all lines that they have delivered are checked. */
  async #leaveOutFailed(): Promise<void> {
    if (this.#options.beginAgain === undefined) return;
    const failed = this.#silent.filter(
      (node) => this.#members.get(node)?.hasFailed === true && this.#queue.waiting(node) === 0,
    );
    for (const node of failed) this.#checker.without.add(node);
    if (failed.length > 0) await this.#include();
  }

  /** A former member whose trace lacks the closing line may have written more lines. */
  async #loseUnclosed(): Promise<void> {
    const ended = [...this.#fetchedFormer].filter(
      (node) => this.#checker.servers.has(node) && !this.#members.has(node) && !this.#hasLines(node),
    );
    const unclosed = ended.filter((node) => !this.#isClosed(node) && !this.#checker.isLost(node));
    this.#checker.lose(unclosed);
    if (unclosed.length > 0 || this.#options.lost !== undefined) await this.#include();
  }

  /** Reads what the nodes have written. */
  #read(nowMs: number): void {
    this.#queue.beginPass();
    this.#isAllRead = true;
    for (const node of this.#checker.servers) {
      // Skip a node that counts as lost for now: the state already assumes the effects of its late lines.
      const trace = this.#checker.without.has(node) ? undefined : this.#traces.of(node);
      const state = this.#members.get(node)?.state;
      if (trace === undefined || this.#readTrace(trace, nowMs)) this.#unread.delete(node);
      else this.#unread.add(node);
      if (this.#unread.has(node) || state === "partial") {
        this.#queue.expect(node);
        this.#isAllRead = false;
      } else this.#queue.end(node, state === "complete" || this.#isClosed(node));
    }
    if (this.#isAllRead) this.#readAllMs = nowMs;
  }

  /** Queues lines of `trace`, up to `mostWaiting`. Returns whether the end of the trace was reached. */
  #readTrace(trace: GrowingTrace, nowMs: number): boolean {
    for (let capacity = mostWaiting - this.#queue.waiting(trace.node); capacity > 0; capacity--) {
      const placed = trace.next();
      if (placed === undefined) return true;
      this.#overview.add(placed);
      this.#queue.add(placed, nowMs);
      this.#progress++;
    }
    return false;
  }

  async #checkLines(): Promise<Verdict | undefined> {
    const { signal, onState, workShare } = this.#options;
    const { shards } = this.#checker;
    let pausedMs = performance.now();
    let reportedMs = pausedMs;
    let used = process.cpuUsage();
    for (let placed = this.#queue.first(); placed !== undefined; placed = this.#queue.first()) {
      if (this.#waitsForTraces(placed)) return undefined;
      if (shards.needsLoad(placed.line)) await shards.load();
      const refusal = this.#take(placed);
      if (refusal !== undefined && !this.#takeRestart()) return this.#defer(refusal, placed);
      if (this.#progress % linesBetweenLooks !== 0 || performance.now() - pausedMs < msBetweenPauses) continue;
      if (performance.now() - reportedMs >= msBetweenStates) {
        onState?.(this.state());
        reportedMs = performance.now();
      }
      // Throttle by CPU time, so that time spent waiting for a CPU on a busy machine counts as part of the pause.
      const { user, system } = process.cpuUsage(used);
      const share = workShare?.() ?? 1;
      if (share < 1) await this.#rest((user + system) / 1000 / share - (performance.now() - pausedMs));
      else await new Promise((resolve) => setImmediate(resolve));
      if (signal.aborted) return undefined;
      pausedMs = performance.now();
      used = process.cpuUsage();
    }
    return undefined;
  }

  /** Checks a line, and removes it from the queue if it is allowed. */
  #take(placed: PlacedLine): Refusal | undefined {
    const { continuation } = this.#options;
    const { line } = placed;
    const rewound = continuation?.rewind(placed);
    if (continuation?.wasChecked(line) !== true) {
      const gap = line.event === "Header" ? this.#traces.of(line.node)?.gapBefore(placed) : undefined;
      if (gap !== undefined) this.#checker.loseTrack(line.node, gap);
      const refusal = this.#checker.check(rewound ?? placed);
      if (refusal !== undefined) return refusal;
    }
    if (this.#checker.shards.oldest !== undefined) this.#readTimes.set(line, this.#queue.oldestMs ?? this.#readAllMs);
    this.#queue.remove(placed);
    this.#advance(placed);
    return undefined;
  }

  #advance(placed: PlacedLine): void {
    this.#options.continuation?.add(placed);
    this.#checkedSeqs.set(placed.line.node, placed.line.seq);
    this.#progress++;
    if (this.#deferred?.placed === placed) this.#deferred = undefined;
  }

  /**
   * Checks a waiting `Header` or `Restart` line ahead of the queue order, because it may show that its node has lost
   * lines. These lines depend on no other node. Returns whether such a line was accepted.
   */
  #takeRestart(): boolean {
    const mayShowGap = ({ line }: PlacedLine): boolean => line.event === "Header" || line.event === "Restart";
    return this.#queue.heads.some((placed) => mayShowGap(placed) && this.#take(placed) === undefined);
  }

  /**
   * Returns the verdict on a line that is not allowed, or undefined while lines that could explain it may come.
   * `placed` is the line in the queue: the refused one, or a later one of its node.
   */
  async #defer(refusal: Refusal, placed: PlacedLine): Promise<Verdict | undefined> {
    const { source } = this.#options;
    const deferred = (this.#deferred = this.#deferred?.placed === placed ? this.#deferred : new DeferredLine(placed));
    const { isQueued, nodes } = this.#queue.possibleCauses(placed);
    if (isQueued) return undefined;
    const unsure = nodes.filter((node) => !this.#checker.isLost(node));
    const waitedMs = performance.now() - deferred.sinceMs;
    if (unsure.length > 0 && waitedMs < this.#settlingMs) return undefined;
    const several = severalClusters(this.#overview, placed.line.group);
    if (several !== undefined) throw several;
    await deferred.findNeeds(`${this.#examination.lines} ${unsure.join(" ")}`, () =>
      neededNodes(refusal, unsure, this.#options, this.#checker.constants),
    );
    if (deferred.needs.length === 0)
      return this.#checker.assumeLoss(refusal, []) ? undefined : this.#rejection(refusal, placed);
    if (waitedMs < this.#silenceTimeoutMs) return undefined;
    if (source === undefined && !this.#checker.assumeLoss(refusal, [])) throw new MissingEnd(deferred.needs, placed);
    if (source === undefined) return undefined;
    this.#checker.lose(deferred.needs.filter((node) => !this.#members.has(node)));
    return undefined;
  }

  /** Returns undefined if the violation is acknowledged. */
  #rejection(refusal: Refusal, placed: PlacedLine): Verdict | undefined {
    const damage = this.#traces.damage();
    if (damage !== undefined) return faultVerdict(damage, this.#examination);
    this.#deferred = undefined;
    this.#queue.remove(placed);
    this.#examination.read(placed.line);
    const verdict = this.#verdictOf(refusal);
    if (!this.#passes(verdict)) return verdict;
    this.#checker.skipFrom(placed);
    this.#advance(placed);
    return undefined;
  }

  #verdictOf(refusal: Refusal): Verdict {
    const { specification } = this.#checker;
    if (specification === undefined) throw new Error("a line is rejected by a specification");
    const after = this.#queue.rest(linesAfter).map(contextLine);
    return verdictOf({ ...refusal, after }, specification, this.#examination);
  }

  #passes(verdict: Verdict): boolean {
    return verdict.kind === "rejected" && this.#options.passes?.(verdict, this.state()) === true;
  }

  /**
   * Returns whether the line must wait, because it names a node without traces. Without them, a correct node would seem
   * to violate the specification. Throws if the line has waited too long.
   */
  #waitsForTraces(placed: PlacedLine): boolean {
    const { group, source } = this.#options;
    const { line } = placed;
    const isChecked = line.event !== "Header" && isSelected(line.group, group);
    const node = isChecked ? namedIn(line).find((named) => !this.#checker.servers.has(named)) : undefined;
    if (node === undefined) {
      this.#missing = undefined;
      return false;
    }
    if (this.#missing?.node !== node) this.#missing = { node, sinceMs: performance.now() };
    if (performance.now() - this.#missing.sinceMs < this.#silenceTimeoutMs) return true;
    if (source === undefined) throw missingTraces(node, placed);
    this.#checker.lose([node]);
    return true;
  }
}
