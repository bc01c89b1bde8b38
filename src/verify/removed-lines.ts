import type { State } from "../tla/search/state.ts";
import { FunctionValue, type Value } from "../tla/values/values.ts";
import type { TraceLine } from "../trace/event.ts";
import { TraceFault } from "../trace/fault.ts";
import { ofNode, withOfNode } from "./late-lines.ts";
import type { TracedNode } from "./traced-node.ts";

/**
 * Nodes that have removed lines which were not checked. Their later lines are checked from the first `Resume` on, which
 * contains the state of the node.
 */
export class CutTraces {
  readonly nodes: readonly TracedNode[];

  /** `nodes` are those that should be checked. */
  constructor(nodes: readonly TracedNode[]) {
    this.nodes = nodes.filter(({ removedLines = 0 }) => removedLines > 0);
  }

  get ids(): readonly string[] {
    return this.nodes.map(({ node }) => node);
  }

  /**
   * Returns the reason why a part of the run is undecided, or undefined if there are no such nodes. `unknown` contains
   * the nodes that have not resumed.
   */
  fault(unknown: ReadonlySet<string>): TraceFault | undefined {
    if (this.nodes.length === 0) return undefined;
    const ranges = this.nodes
      .map(({ name, startsAfter = 0, removedLines }) => `lines ${startsAfter + 1} to ${removedLines} of ${name}`)
      .join(", ");
    const waiting = this.nodes.filter(({ node }) => unknown.has(node)).map(({ name }) => name);
    const rest =
      waiting.length === 0
        ? "all lines that could be checked after them are accepted"
        : `the lines of ${waiting.join(" and ")} cannot be checked until a line contains the state of the node; all others are accepted`;
    const what = `${ranges} were removed before they were checked, to keep the traces within their budget; ${rest}`;
    const next = "Run `verify --checkpoint` regularly. It continues after the lines that it has checked.";
    return new TraceFault("TRACE_GAP", this.nodes[0]?.files?.[0]?.path ?? "", 0, what, next);
  }
}

/** Returns the nodes whose state is unknown at the end of the last group. */
export function unknownNodes(frontiers: Iterable<readonly State[]>): ReadonlySet<string> {
  const state = [...frontiers].at(-1)?.[0];
  const roles = state?.variables.includes("role") === true ? state.get("role") : undefined;
  if (!(roles instanceof FunctionValue)) return new Set();
  return new Set(roles.keys().filter((node): node is string => roles.get(node) === "Unknown"));
}

/** Returns the state after the action `LoseTrack(node)` of the specification. */
export function withUnknown(state: State, node: string): State {
  return withOfNode(state, "role", node, "Unknown");
}

/**
 * Returns whether a node restarts with more than `state` knows of. A power cut can cause that, because the log is
 * synced and the trace is not. A node that has lost entries restarts with less.
 */
export function isAhead(line: Extract<TraceLine, { readonly event: "Restart" }>, state: State): boolean {
  const known = (variable: string): Value => ofNode(state, variable, line.node);
  if (line.term !== known("currentTerm")) return line.term > Number(known("currentTerm"));
  return line.lastLogIndex > (known("log") as FunctionValue).size || line.commitIndex > Number(known("commitIndex"));
}
