import { commonClock, traceEnds } from "./trace-ends.ts";
import { TraceFault } from "./fault.ts";
import { type LineSource, NodeReader, type PlacedLine, type ReaderOptions } from "./reader.ts";
import { damageOf, groupByNode, type NodeTrace, type TraceRun } from "./trace-files.ts";

/** The merged traces of all nodes of a run. */
export interface MergedTrace {
  readonly nodes: readonly NodeTrace[];
  /** Can be iterated only once. */
  readonly lines: Iterable<PlacedLine>;
  /** True if the last lines are left out, because nodes are still writing. */
  readonly isPartial: boolean;
  /** See `damageOf`. */
  damage(): TraceFault | undefined;
}

export interface RunOptions extends ReaderOptions {
  /** Whether nodes may still be writing. Then the last lines are ignored; see `commonClock`. Default: no. */
  readonly allowGrowth?: boolean;
  /** Returns the number of the last line of a node that was read before. Files before it are skipped. Default: 0. */
  readonly readUpTo?: (node: string) => number;
}

/** Opens the traces of a run. Errors in single lines are thrown while `lines` is iterated. */
export function openRun(run: TraceRun, options: RunOptions): MergedTrace {
  const damage = (): TraceFault | undefined => damageOf(run);
  try {
    for (const warning of run.warnings ?? []) options.warn(warning);
    const { fault } = run;
    if (fault !== undefined) throw new TraceFault("TRACE_INVALID", fault.file, fault.line, fault.what, fault.next);
    const nodes = groupByNode(run, options.allowTorn, options.warn, options.readUpTo);
    const writtenClock = options.allowGrowth === true ? commonClock(traceEnds(nodes)) : Infinity;
    const lastClock = Math.min(writtenClock, options.lastClock ?? Infinity);
    return {
      nodes,
      lines: readLines(nodes, { ...options, lastClock }, damage),
      isPartial: lastClock < Infinity,
      damage,
    };
  } catch (error) {
    throw causeOf(error, damage);
  }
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

function isBefore(a: PlacedLine, b: PlacedLine): boolean {
  return a.line.clock < b.line.clock || (a.line.clock === b.line.clock && a.line.node < b.line.node);
}
