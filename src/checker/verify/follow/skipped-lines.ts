/**
 * The lines that are not checked because they follow an acknowledged violation. After a violation, the state that the
 * check has of the group is not that of its nodes. So the check forgets it, and begins again as after removed lines:
 * each node is checked from its next line `Resume` on.
 */

import type { TraceLine } from "../../../trace/event.ts";
import type { CheckpointContent } from "../checkpoints/checkpoint.ts";

/** The lines of one node in one group. Both numbers are 0 while there are none. */
export interface SkippedRange {
  readonly node: string;
  readonly group: string;
  readonly firstSeq: number;
  readonly lastSeq: number;
  readonly count: number;
  /** The node has not resumed yet. */
  readonly isOpen: boolean;
}

/** A checkpoint names the lines before it that were skipped, so that whoever continues there knows them. */
export interface SkippingCheckpoint extends CheckpointContent {
  readonly skipped?: readonly SkippedRange[];
}

export class SkippedLines {
  readonly #closed: SkippedRange[];
  readonly #open: Map<string, SkippedRange>;

  constructor({ skipped = [] }: Pick<SkippingCheckpoint, "skipped"> = {}) {
    this.#closed = skipped.filter(({ isOpen }) => !isOpen);
    this.#open = new Map(skipped.filter(({ isOpen }) => isOpen).map((range) => [keyOf(range), range]));
  }

  get ranges(): readonly SkippedRange[] {
    return [...this.#closed, ...this.#open.values()];
  }

  /** The nodes that have not resumed in some group. */
  get openNodes(): ReadonlySet<string> {
    return new Set([...this.#open.values()].map(({ node }) => node));
  }

  /** Begins to skip the lines of `nodes` in the group of `violating`, starting with that line itself. */
  begin(violating: TraceLine, nodes: Iterable<string>): void {
    for (const node of nodes) {
      const range = { node, group: violating.group, firstSeq: 0, lastSeq: 0, count: 0, isOpen: true };
      if (!this.#open.has(keyOf(range))) this.#open.set(keyOf(range), range);
    }
    this.#extend(violating);
  }

  /** Takes a line that the specification has allowed. Returns true if it is in a skipped range, and thus unchecked. */
  skips(line: TraceLine): boolean {
    const range = this.#open.size === 0 ? undefined : this.#open.get(keyOf(line));
    if (range === undefined) return false;
    if (line.event !== "Resume" && line.event !== "Recover") {
      this.#extend(line);
      return true;
    }
    this.#open.delete(keyOf(line));
    if (range.count > 0) this.#closed.push({ ...range, isOpen: false });
    return false;
  }

  #extend(line: TraceLine): void {
    const range = this.#open.get(keyOf(line));
    if (range === undefined) return;
    const { firstSeq, count } = range;
    this.#open.set(keyOf(line), { ...range, firstSeq: firstSeq || line.seq, lastSeq: line.seq, count: count + 1 });
  }
}

function keyOf({ node, group }: { readonly node: string; readonly group: string }): string {
  return `${node} ${group}`;
}
