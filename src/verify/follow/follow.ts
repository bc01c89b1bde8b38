/** Checks the traces of a running cluster while its nodes write them. */

import { setTimeout } from "node:timers/promises";
import { TraceFault } from "../../trace/fault.ts";
import { type GrowingTrace, GrowingTraces } from "../../trace/growing-traces.ts";
import type { PlacedLine } from "../../trace/reader.ts";
import { specificationHash } from "../continuation.ts";
import { contextLine, Examination } from "../examination.ts";
import { verdictOf } from "../finding.ts";
import { missingTraces, namedIn } from "../missing-nodes.ts";
import { otherCause, Overview } from "../other-causes.ts";
import { unknownNodes } from "../removed-lines.ts";
import { faultVerdict, undecidedVerdict } from "../run-check.ts";
import type { NodeCount, Verdict } from "../verdict.ts";
import { LineQueue } from "./line-queue.ts";
import { StreamChecker } from "./stream-checker.ts";
import type { RunCheckOptions } from "../check-options.ts";

/** Time between two passes over the files, if there is nothing else to do. */
const betweenPassesMs = 100;
/** Maximum number of lines of a node that wait in memory. */
const mostWaiting = 4000;
const linesAfter = 6;
const linesBetweenLooks = 64;
/** Maximum time between pauses, in which the event loop can handle other events, such as signals. */
const msBetweenPauses = 50;
const defaultCheckpointEveryMs = 600_000;
/** Recording a checkpoint in the cluster causes new lines. Without this limit, an idle cluster would write on. */
const fewestLinesBetweenCheckpoints = 256;
/** Time for which a line waits for the traces of a node that it names. */
const defaultPatienceMs = 60_000;
/** Time in which nodes may write lines that explain why a line was rejected. */
const settlingMs = 2_000;

export interface FollowOptions extends Omit<RunCheckOptions, "share" | "onProgress" | "signal"> {
  /** Directories and files. They need not exist yet, and the caller may add more. */
  readonly paths: Iterable<string>;
  /** Ends the check. */
  readonly signal: AbortSignal;
  /** Called after each pass over the files. */
  readonly onState?: (state: FollowState) => void;
  readonly patienceMs?: number;
  /** Called regularly, and at the end if all lines were accepted, when `continuation` contains the next checkpoint. */
  readonly onCheckpoint?: () => void;
  readonly checkpointEveryMs?: number;
}

export interface FollowState {
  readonly lines: number;
  readonly steps: number;
  readonly nodes: readonly NodeCount[];
  /** Age of the oldest line without a verdict: how long ago it was read, or could have been read. */
  readonly behindMs: number;
  /** The id of the cluster, or `""` if it is unknown. */
  readonly cluster: string;
  /** Paths that do not exist. */
  readonly absent: readonly string[];
  /** The node without traces that the next line names. */
  readonly missing: string | null;
}

export interface Followed {
  readonly verdict: Verdict;
  readonly state: FollowState;
}

/** Checks lines until the first one that is not allowed, or until `signal` is aborted. */
export async function followTraces(options: FollowOptions): Promise<Followed> {
  const follower = new Follower(options);
  try {
    return { verdict: await follower.run(), state: follower.state() };
  } finally {
    follower.close();
  }
}

class Follower {
  readonly #options: FollowOptions;
  readonly #examination: Examination;
  readonly #traces: GrowingTraces;
  readonly #checker: StreamChecker;
  readonly #queue = new LineQueue();
  readonly #overview = new Overview();
  #absent: readonly string[] = [];
  /** When the last pass began that read all traces to their ends. */
  #readAllMs = performance.now();
  #missing: { readonly node: string; readonly sinceMs: number } | undefined;

  constructor(options: FollowOptions) {
    this.#options = options;
    this.#examination = new Examination(options.states);
    const { paths, continuation } = options;
    this.#examination.from = continuation?.from;
    this.#traces = new GrowingTraces(paths, (node) => continuation?.readUpTo(node) ?? 0);
    this.#checker = new StreamChecker(options, this.#examination);
  }

  async run(): Promise<Verdict> {
    const { signal, onState, checkpointEveryMs = defaultCheckpointEveryMs } = this.#options;
    try {
      while (!signal.aborted) {
        const beganMs = performance.now();
        await this.#findTraces();
        const isAll = this.#read(beganMs);
        const rejection = await this.#checkLines();
        if (rejection !== undefined) return rejection;
        onState?.(this.state());
        const isDue = beganMs - this.#checkpointMs >= checkpointEveryMs;
        if (isDue && this.#examination.lines - this.#checkpointLines >= fewestLinesBetweenCheckpoints)
          this.#makeCheckpoint();
        const restMs = isAll ? betweenPassesMs - (performance.now() - beganMs) : 0;
        // An aborted wait ends the loop.
        await setTimeout(Math.max(0, restMs), undefined, { signal }).catch(() => {});
      }
    } catch (error) {
      if (error instanceof TraceFault) return faultVerdict(this.#traces.damage() ?? error, this.#examination);
      throw error;
    }
    const unknown = this.#makeCheckpoint();
    const removed = this.#checker.cut.fault(unknown);
    if (removed !== undefined) return undecidedVerdict(removed, this.#examination);
    return { kind: "accepted", ...this.#examination.summary() };
  }

  /** Returns the nodes whose state is unknown. If there are any, a check cannot continue here. */
  #makeCheckpoint(): ReadonlySet<string> {
    const { continuation, specDirectory, module = "BlixardTrace", onCheckpoint } = this.#options;
    this.#checkpointMs = performance.now();
    this.#checkpointLines = this.#examination.lines;
    const frontiers = this.#checker.compactFrontiers();
    const unknown = unknownNodes(frontiers.values());
    if (unknown.size > 0) return unknown;
    continuation?.finish(this.#options.lost ?? [], frontiers, specificationHash(specDirectory, module));
    if (continuation?.next !== undefined) onCheckpoint?.();
    return unknown;
  }

  state(): FollowState {
    const { lines, steps, nodes } = this.#examination.summary();
    const now = performance.now();
    const sinceMs = Math.min(this.#queue.oldestMs ?? now, this.#isAllRead ? now : this.#readAllMs);
    const missing = this.#missing?.node ?? null;
    const { cluster } = this.#traces;
    return { lines, steps, nodes, behindMs: now - sinceMs, cluster, absent: this.#absent, missing };
  }

  close(): void {
    this.#traces.close();
  }

  #isAllRead = false;
  #checkpointMs = performance.now();
  /** Number of lines that were checked before the last checkpoint. */
  #checkpointLines = 0;

  /** Finds new traces and files. */
  async #findTraces(): Promise<void> {
    this.#absent = this.#traces.find();
    await this.#checker.include(this.#traces.nodes);
  }

  /** Reads what the nodes have written. Returns whether this was all. */
  #read(nowMs: number): boolean {
    this.#queue.beginPass();
    this.#isAllRead = this.#traces.nodes.map((trace) => this.#readTrace(trace, nowMs)).every((isAll) => isAll);
    if (this.#isAllRead) this.#readAllMs = nowMs;
    return this.#isAllRead;
  }

  #readTrace(trace: GrowingTrace, nowMs: number): boolean {
    for (let room = mostWaiting - this.#queue.waiting(trace.node); room > 0; room--) {
      const placed = trace.next();
      if (placed === undefined) {
        this.#queue.end(trace.node);
        return true;
      }
      this.#overview.add(placed);
      this.#queue.add(placed, nowMs);
    }
    return false;
  }

  async #checkLines(): Promise<Verdict | undefined> {
    let pausedMs = performance.now();
    for (let placed = this.#queue.first(); placed !== undefined; placed = this.#queue.first()) {
      if (this.#waitsForTraces(placed)) return undefined;
      this.#queue.remove(placed);
      if (this.#options.continuation?.add(placed) === true) continue;
      const stop = this.#checker.check(placed);
      if (stop !== undefined) return this.#rejection(stop);
      if (this.#examination.lines % linesBetweenLooks !== 0 || performance.now() - pausedMs < msBetweenPauses) continue;
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#options.signal.aborted) return undefined;
      pausedMs = performance.now();
    }
    return undefined;
  }

  async #rejection(stop: NonNullable<ReturnType<StreamChecker["check"]>>): Promise<Verdict> {
    await this.#readOn(stop.placed.line.clock);
    const fault =
      this.#traces.damage() ?? (await otherCause(stop, this.#overview, this.#options, this.#checker.constants));
    if (fault !== undefined) return faultVerdict(fault, this.#examination);
    const { specification } = this.#checker;
    if (specification === undefined) throw new Error("a line is rejected by a specification");
    return verdictOf(
      { ...stop, after: this.#queue.rest(linesAfter).map(contextLine) },
      specification,
      this.#examination,
    );
  }

  /** Reads on until all nodes have reached `clock`, because the trace of a running node does not end with its file. */
  async #readOn(clock: number): Promise<void> {
    const { signal } = this.#options;
    const untilMs = performance.now() + settlingMs;
    while (this.#overview.endedBefore(clock).length > 0 && performance.now() < untilMs && !signal.aborted) {
      await setTimeout(betweenPassesMs, undefined, { signal }).catch(() => {});
      this.#traces.find();
      this.#read(performance.now());
    }
  }

  /**
   * Returns whether the line must wait, because it names a node without traces. Without them, a correct node would seem
   * to violate the specification. Throws if the line has waited too long.
   */
  #waitsForTraces(placed: PlacedLine): boolean {
    const { group, patienceMs = defaultPatienceMs } = this.#options;
    const { line } = placed;
    const isChecked = line.event !== "Header" && (group === undefined || line.group === group);
    const node = isChecked ? namedIn(line).find((named) => !this.#checker.has(named)) : undefined;
    if (node === undefined) {
      this.#missing = undefined;
      return false;
    }
    if (this.#missing?.node !== node) this.#missing = { node, sinceMs: performance.now() };
    if (performance.now() - this.#missing.sinceMs >= patienceMs) throw missingTraces(node, placed);
    return true;
  }
}
