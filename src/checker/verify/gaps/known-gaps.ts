/**
 * The gaps that come with the traces of a period (`trace/transfer/trace-period.ts`). A node whose last lines are
 * missing counts as lost after its last line, with a warning. Any other gap makes the run undecided, and the check
 * continues at the next line `Resume`. Lines that were lost before a restart are left to `power-cuts.ts`, which finds
 * them by itself.
 */

import type { TraceLine } from "../../../trace/event.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { namesById } from "../../../trace/render.ts";
import { isBeforeRestart, type TraceGap } from "../../../trace/transfer/trace-period.ts";
import type { TracedNode } from "../traced-node.ts";

export class KnownGaps {
  /** The nodes whose last lines are missing, with the number of the last line that is there. */
  readonly ended: ReadonlyMap<string, number>;
  /** The nodes whose first lines are missing. */
  readonly cut: readonly string[];
  /** The nodes with any gap. */
  readonly nodes: readonly string[];
  readonly #ends: readonly TraceGap[];
  readonly #ranges: readonly TraceGap[];
  readonly #names: ReadonlyMap<string, string>;

  /** `readUpTo` returns the number of the last line of a node that was checked before. */
  constructor(gaps: readonly TraceGap[], nodes: readonly TracedNode[], readUpTo: (node: string) => number) {
    this.#ends = gaps.filter((gap) => gap.toSeq === null && !isBeforeRestart(gap, nodes));
    this.#ranges = gaps.filter(({ node, toSeq }) => toSeq !== null && toSeq > readUpTo(node));
    this.#names = namesById(nodes);
    this.nodes = [...this.#ends, ...this.#ranges].map(({ node }) => node);
    this.ended = new Map(this.#ends.map(({ node, fromSeq }) => [node, fromSeq - 1]));
    this.cut = this.#ranges.filter(({ node, fromSeq }) => fromSeq <= readUpTo(node) + 1).map(({ node }) => node);
  }

  get warnings(): readonly string[] {
    return this.#ends.map(
      ({ node, fromSeq, reason }) =>
        `the lines of ${this.#nameOf(node)} from ${fromSeq} on are missing (${reason}): messages that other nodes received from it since then are assumed, not checked`,
    );
  }

  /** Returns whether the lines of its node after this one are missing, up to a later file. */
  beginsAfter({ node, seq }: TraceLine): boolean {
    return this.#ranges.length > 0 && this.#ranges.some((gap) => gap.fromSeq === seq + 1 && gap.node === node);
  }

  /**
   * Returns the reason why a part of the run is undecided, if it is. `unknown` contains the nodes that have not
   * resumed. `file` names the gaps.
   */
  fault(unknown: ReadonlySet<string>, file: string): TraceFault | undefined {
    if (this.#ranges.length === 0) return undefined;
    const ranges = this.#ranges.map(
      ({ node, fromSeq, toSeq, reason }) => `lines ${fromSeq} to ${toSeq} of ${this.#nameOf(node)} (${reason})`,
    );
    const waiting = [...new Set(this.#ranges.map(({ node }) => node))].filter((node) => unknown.has(node));
    const rest =
      waiting.length === 0
        ? "all lines that could be checked are accepted"
        : `no later line contains the state of ${waiting.map((node) => this.#nameOf(node)).join(" and ")}; the lines of all other nodes are accepted`;
    const next = "For a complete verdict, export a period that has no gap.";
    return new TraceFault("TRACE_GAP", file, 0, `${ranges.join(", ")} are missing; ${rest}`, next);
  }

  #nameOf(node: string): string {
    return this.#names.get(node) ?? node;
  }
}
