/**
 * Deduplicates the lines of a group's steps. Every member traces an entry when it applies the entry, and again after a
 * restart. The first such line is selected, provided that all earlier steps of the group have a selected line.
 */

import type { TraceLine } from "../../trace/event.ts";
import { isLongGivenUp } from "../../trace/group-names.ts";

export interface GroupProgress {
  /** A line has been selected for every step up to this log index. */
  told: number;
  /** The highest index that a line has named. */
  reached: number;
  /** By node: the entry after which its next line continues. */
  readonly nodes: Record<string, number>;
}

export interface FirstLinesState {
  readonly groups: Readonly<Record<string, GroupProgress>>;
  readonly cut: readonly string[];
}

export class FirstLines {
  readonly #groups: Map<string, GroupProgress>;
  /** Nodes with missing lines. The log index at which their traces continue is unknown. */
  readonly #cut: Set<string>;
  /** By node with a gap, and by group: the last entry that it had applied before its first gap. */
  readonly #beforeGap = new Map<string, ReadonlyMap<string, number>>();

  constructor({ groups, cut }: FirstLinesState = { groups: {}, cut: [] }) {
    this.#groups = new Map(Object.entries(structuredClone(groups)));
    this.#cut = new Set(cut);
  }

  /** True if a node has reached entries for which no line was selected. */
  get hasGap(): boolean {
    return [...this.#groups.values()].some(({ told, reached }) => reached > told);
  }

  /** Returns what a checkpoint keeps. */
  state(): FirstLinesState {
    const names = [...this.#groups.keys()];
    for (const name of names) if (isLongGivenUp(name, names)) this.#groups.delete(name);
    return { groups: structuredClone(Object.fromEntries(this.#groups)), cut: [...this.#cut] };
  }

  /** Returns whether the node has applied this entry, and none of its lines before that is missing. */
  hasSeen(node: string, group: string, index: number): boolean {
    const seen = this.#cut.has(node) ? this.#beforeGap.get(node)?.get(group) : this.#groups.get(group)?.nodes[node];
    return index <= (seen ?? 0);
  }

  loseTrack(node: string): void {
    if (!this.#cut.has(node))
      this.#beforeGap.set(node, new Map([...this.#groups].map(([group, { nodes }]) => [group, nodes[node] ?? 0])));
    this.#cut.add(node);
    for (const { nodes } of this.#groups.values()) delete nodes[node];
  }

  /** Notes that the entries of this line's group before `index` had no steps. */
  beginAt({ group, node }: TraceLine, index: number): void {
    this.#groups.set(group, { told: index - 1, reached: index - 1, nodes: { [node]: index - 1 } });
  }

  /** Returns whether the line is the first to report the entry at `index`, or the founding of the group at `index`. */
  isFirst({ group, node, event }: TraceLine, index: number): boolean {
    const progress = this.#progressOf(group);
    const from = event === "Recover" ? 0 : (progress.nodes[node] ?? (this.#cut.has(node) ? Infinity : 0));
    progress.reached = Math.max(progress.reached, index);
    if (from > progress.told || index <= progress.told) return false;
    progress.told = index;
    return true;
  }

  /** Records the progress of a node from a line that is not a shard step. */
  note(line: TraceLine): void {
    const { event } = line;
    if (event === "Apply") this.isFirst(line, line.index);
    else if (event !== "RestoreRows" && event !== "ApplySnapshot" && event !== "Resume") return;
    const index = event === "Resume" ? line.commitIndex : line.index;
    const progress = this.#progressOf(line.group);
    progress.nodes[line.node] = index;
    progress.reached = Math.max(progress.reached, index);
  }

  #progressOf(group: string): GroupProgress {
    let progress = this.#groups.get(group);
    if (progress === undefined) this.#groups.set(group, (progress = { told: 0, reached: 0, nodes: {} }));
    return progress;
  }
}
