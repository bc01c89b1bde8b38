import { State } from "../../tla/search/state.ts";
import { functionFrom, FunctionValue, setOf, type SetValue, type Value } from "../../tla/values/values.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { epochOf, isShard, laterFoundings } from "../../../trace/group-names.ts";
import { ofNode, withOfNode } from "./late-lines.ts";
import type { TracedNode } from "../traced-node.ts";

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

/** Returns the nodes whose state is unknown in a group that goes on. In a shard, only its members count. */
export function unknownNodes(frontiers: ReadonlyMap<string, readonly State[]>): ReadonlySet<string> {
  const groups = [...frontiers.keys()];
  const last = groups.findLast((group) => !isShard(group));
  const shards = groups.filter(
    (group) => isShard(group) && epochOf(group) === epochOf(last ?? group) && laterFoundings(group, groups) === 0,
  );
  const stateOf = (group: string | undefined): readonly State[] => frontiers.get(group ?? "")?.slice(0, 1) ?? [];
  return new Set([...stateOf(last).flatMap(unknownIn), ...shards.flatMap(stateOf).flatMap(unknownMembers)]);
}

function unknownIn(state: State): readonly string[] {
  const roles = state.variables.includes("role") ? state.get("role") : undefined;
  if (!(roles instanceof FunctionValue)) return [];
  return roles.keys().filter((node): node is string => roles.get(node) === "Unknown");
}

/** The members are those that the node with the highest commit index has. */
function unknownMembers(state: State): readonly string[] {
  const unknown = unknownIn(state);
  if (unknown.length === 0) return unknown;
  const numberOf = (variable: string, node: string): number => Number(ofNode(state, variable, node));
  const [newest = ""] = ((state.get("role") as FunctionValue).keys() as readonly string[]).toSorted(
    (one, other) => numberOf("commitIndex", other) - numberOf("commitIndex", one),
  );
  const entry = (ofNode(state, "log", newest) as FunctionValue).get(numberOf("configurationIndex", newest));
  if (!(entry instanceof FunctionValue)) return [];
  const sets = ["voters", "learners", "outgoing"].map((name) => entry.get(name) as SetValue);
  return unknown.filter((node) => sets.some((set) => set.contains(node)));
}

/** The variables that are sets or functions of processes, each with the field of a process that has its node. */
const processVariables: ReadonlyMap<string, string | number> = new Map<string, string | number>([
  ["running", "server"],
  ["ready", "server"],
  ["doubtful", "server"],
  ["standing", "server"],
  ["free", "server"],
  ["launches", 2],
]);

/**
 * The variables of an unknown node. Its tables are reset as in a restart, because `Resume` may contain different tables
 * for the same log index.
 */
const ofUnknownNode: Readonly<Record<string, Value>> = {
  role: "Unknown",
  applied: 0,
  vms: functionFrom([]),
  offers: functionFrom([]),
};

/**
 * Returns the state after the action `LoseTrack(node)` of the specification. Also removes the node's processes, which
 * may end in the missing lines. Its next `Resume` line says which processes it may have, as for a node in `Cut`.
 */
export function withUnknown(state: State, node: string): State {
  const values = state.values.map((value, at) => {
    if (state.variables[at] === "unseen") return filtered(value, (other) => other !== node);
    const field = processVariables.get(state.variables[at] ?? "");
    return field === undefined ? value : filtered(value, (process) => (process as FunctionValue).get(field) !== node);
  });
  return Object.entries(ofUnknownNode).reduce(
    (all, [variable, value]) => withOfNode(all, variable, node, value),
    new State(state.table, values),
  );
}

/** Filters the elements of a set, or the keys of a function. */
function filtered(value: Value, isKept: (element: Value) => boolean): Value {
  if (!(value instanceof FunctionValue)) return setOf((value as SetValue).elements().filter(isKept));
  const keys = value.keys().filter(isKept);
  return functionFrom(keys.map((key) => [key, value.get(key) as Value]));
}
