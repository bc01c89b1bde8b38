import { checkpointOf } from "../checkpoint-files.ts";
import { commonClock, traceEnds } from "./trace-ends.ts";
import { TraceFault } from "../fault.ts";
import { type LineSource, NodeReader, type PlacedLine, type ReaderOptions } from "./reader.ts";
import { damageOf, groupByNode, type NodeTrace, periodOf, type TraceRun } from "./trace-files.ts";
import type { TraceGap, TracePeriod } from "../transfer/trace-period.ts";

/** The merged traces of all nodes of a run. */
export interface MergedTrace {
  readonly nodes: readonly NodeTrace[];
  /** Can be iterated only once. */
  readonly lines: Iterable<PlacedLine>;
  /** True if the last lines are left out, because nodes are still writing. */
  readonly isPartial: boolean;
  /** The lines that the period of the run names as missing. */
  readonly gaps: readonly TraceGap[];
  /** See `damageOf`. */
  damage(): TraceFault | undefined;
}

export interface RunOptions extends Omit<ReaderOptions, "gaps"> {
  /** Whether nodes may still be writing. Then the last lines are ignored; see `commonClock`. Default: no. */
  readonly allowGrowth?: boolean;
  /**
   * Returns the number of the last line of a node that was read before. Files before it are skipped. Default: its line
   * in the checkpoint of the run's period, or 0.
   */
  readonly readUpTo?: (node: string) => number;
  /**
   * For a reader that can use no checkpoint and get past no gap: each node begins after its last gap, as if it had
   * removed the lines before. These are the gaps that a check has found; those of the run's period count, too.
   */
  readonly afterGaps?: readonly TraceGap[];
}

/** Opens the traces of a run. Errors in single lines are thrown while `lines` is iterated. */
export function openRun(run: TraceRun, options: RunOptions): MergedTrace {
  const damage = (): TraceFault | undefined => damageOf(run);
  try {
    for (const warning of run.warnings ?? []) options.warn(warning);
    const { fault } = run;
    if (fault !== undefined) throw new TraceFault("TRACE_INVALID", fault.file, fault.line, fault.what, fault.next);
    const period = periodOf(run);
    const { gaps = [] } = period ?? {};
    const { allowTorn, warn, readUpTo = positionsIn(period), allowLoss } = options;
    const found = groupByNode(run, allowTorn, warn, readUpTo, allowLoss);
    const { afterGaps } = options;
    const nodes =
      afterGaps === undefined
        ? found
        : found.map((node) => afterLastGap(node, [...gaps, ...afterGaps], period !== undefined));
    const present = options.allowGrowth === true ? traceEnds(nodes) : [];
    // What a node appends later may depend on lines of a node whose end has been read by then.
    const ends = new Map(present.map(({ path, bytes }) => [path, bytes]));
    const lastClock = Math.min(commonClock(present), options.lastClock ?? Infinity, period?.lastClock ?? Infinity);
    return {
      nodes,
      lines: readLines(nodes, { ...options, lastClock, gaps, ends }, damage),
      isPartial: lastClock < Infinity,
      gaps,
      damage,
    };
  } catch (error) {
    throw causeOf(error, damage);
  }
}

function positionsIn(period: TracePeriod | undefined): (node: string) => number {
  const checked = period?.checkpoint === undefined ? [] : (checkpointOf(period.checkpoint)?.nodes ?? []);
  return (id) => checked.find(({ node }) => node === id)?.seq ?? 0;
}

/** `isOfPeriod`: the trace may begin at a checkpoint. */
function afterLastGap(trace: NodeTrace, gaps: readonly TraceGap[], isOfPeriod: boolean): NodeTrace {
  const first = Math.max(-1, ...gaps.filter(({ node }) => node === trace.node).map((gap) => fileAfter(gap, trace)));
  if (first < 0 && !isOfPeriod) return trace;
  const files = trace.files.slice(Math.max(first, 0));
  const removedLines = first < 0 ? trace.startsAfter : (files[0]?.header.seq ?? 1) - 1;
  return { ...trace, files, startsAfter: 0, removedLines };
}

/** Returns the position of the file that follows a gap, or -1. A restart after a torn file may skip numbers. */
function fileAfter({ fromSeq, toSeq }: TraceGap, { files }: NodeTrace): number {
  const exact = files.findLastIndex(({ header }) => header.seq === (toSeq ?? fromSeq - 1) + 1);
  return exact >= 0 || toSeq !== null ? exact : files.findIndex(({ header }) => header.seq > fromSeq);
}

function* readLines(
  nodes: readonly NodeTrace[],
  options: ReaderOptions,
  damage: () => TraceFault | undefined,
): Generator<PlacedLine, void, undefined> {
  try {
    yield* mergeLines(nodes.map((node) => new NodeReader(node, options)));
  } catch (error) {
    throw causeOf(error, damage);
  }
}

/** Returns the damage of a file instead of an error in a line, because the damage may be its cause. */
function causeOf(error: unknown, damage: () => TraceFault | undefined): unknown {
  return error instanceof TraceFault ? (damage() ?? error) : error;
}

/**
 * Merges the lines of nodes by clock, then by node. If one line can depend on another, its clock is larger, so this
 * order is a linear extension of causality (Lamport 1978). Within a node it is the order of `seq`, because the clocks
 * increase.
 */
export function* mergeLines(sources: readonly LineSource[]): Generator<PlacedLine, void, undefined> {
  try {
    const open = sources.map((source) => ({ source, head: source.next() }));
    for (;;) {
      let first: { readonly source: LineSource; head: PlacedLine | undefined } | undefined;
      for (const other of open) {
        if (other.head !== undefined && (first?.head === undefined || isBefore(other.head, first.head))) first = other;
      }
      if (first?.head === undefined) return;
      yield first.head;
      first.head = first.source.next();
    }
  } finally {
    for (const source of sources) source.close();
  }
}

/**
 * Sorts a header with `lostFromSeq` first: it depends on no line, and must precede the lines that depend on the lost
 * ones.
 */
function isBefore(a: PlacedLine, b: PlacedLine): boolean {
  if (a.lostFromSeq !== undefined || b.lostFromSeq !== undefined) return b.lostFromSeq === undefined;
  return a.line.clock < b.line.clock || (a.line.clock === b.line.clock && a.line.node < b.line.node);
}
