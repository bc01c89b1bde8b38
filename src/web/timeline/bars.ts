/** Collects the bars of a timeline. A lane has at most one at a time. */

import type { NodeStretch } from "./step-context.ts";

export class Bars {
  /** Whether two lanes had a bar at the same time. */
  overlaps = false;
  readonly #closed: NodeStretch[] = [];
  readonly #open = new Map<string, Omit<NodeStretch, "to">>();

  kindAt(node: string): NodeStretch["kind"] | undefined {
    return this.#open.get(node)?.kind;
  }

  begin(node: string, kind: NodeStretch["kind"], row: number): void {
    if (this.kindAt(node) === kind) return;
    this.end(node, row);
    this.overlaps ||= this.#open.size > 0;
    this.#open.set(node, { node, kind, from: row });
  }

  end(node: string, row: number): void {
    const bar = this.#open.get(node);
    if (bar !== undefined) this.#closed.push({ ...bar, to: row });
    this.#open.delete(node);
  }

  /** Returns the bars of the rows from `first` on. Those that have not ended go to the lower edge of the last row. */
  from(first: number, rows: number): readonly NodeStretch[] {
    return [...this.#closed, ...[...this.#open.values()].map((bar) => ({ ...bar, to: rows - 0.5 }))]
      .map((bar) => ({ ...bar, from: Math.max(-0.5, bar.from - first), to: bar.to - first }))
      .filter(({ from, to }) => to > from);
  }
}
