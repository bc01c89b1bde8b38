/**
 * Causes of a rejection that lie in the collection of files, not in a node: the last lines of a node are missing, or
 * there are files of another cluster. They are looked for before a node is accused.
 */

import { type SetValue, setOf, type Value } from "../../tla/values/values.ts";
import type { TraceLine } from "../../../trace/event.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { namedIn } from "../../../trace/reading/named-nodes.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";
import type { Stop } from "./finding.ts";
import { GroupChecker } from "../group-checker.ts";
import { Invariants } from "../invariants.ts";
import { loadTraceSpecification } from "../load-specification.ts";
import { sentCondition } from "./refused-steps.ts";
import type { Examined, Finding } from "../verdict.ts";
import type { RunCheckOptions } from "../check-options.ts";

const defaultBound = 64;

interface Founding {
  readonly bootstraps: PlacedLine[];
  /** Union-find: maps each node to another node of its cluster. */
  readonly clusters: Map<string, string>;
}

/** A line would be allowed if lines after the end of the traces of `nodes` were missing. */
export class MissingEnd extends TraceFault {
  readonly nodes: readonly string[];

  constructor(nodes: readonly string[], { line, file, number }: PlacedLine) {
    const names = nodes.join(" and ");
    const what = `the last lines of ${names} seem to be missing: without them this ${line.event} cannot be judged`;
    const next = "Give all trace files of all nodes, or --lost with this id if the files do not exist any more.";
    super("TRACE_GAP", file, number, what, next);
    this.nodes = nodes;
  }
}

/** Collects the last line of each node, and which nodes form a cluster in each group. */
export class Overview {
  readonly #lastLines = new Map<string, TraceLine>();
  readonly #groups = new Map<string, Founding>();

  add(placed: PlacedLine): void {
    const { line } = placed;
    this.#lastLines.set(line.node, line);
    if (line.event === "Header") return;
    let group = this.#groups.get(line.group);
    if (group === undefined) this.#groups.set(line.group, (group = { bootstraps: [], clusters: new Map() }));
    if (line.event === "Bootstrap") group.bootstraps.push(placed);
    for (const node of namedIn(line)) {
      const one = clusterOf(group, node);
      const other = clusterOf(group, line.node);
      if (one !== other) group.clusters.set(one, other);
    }
  }

  lastLineOf(node: string): TraceLine | undefined {
    return this.#lastLines.get(node);
  }

  /** Returns the nodes whose traces end before `clock`, and lack a closing line. */
  endedBefore(clock: number): readonly string[] {
    return [...this.#lastLines].flatMap(([node, last]) =>
      last.clock < clock && last.event !== "CloseTrace" ? [node] : [],
    );
  }

  /** Returns a founding line for each cluster in `group`. There are several if no line connects the founders. */
  foundersOf(group: string): readonly PlacedLine[] {
    const founding = this.#groups.get(group);
    if (founding === undefined) return [];
    return [...new Map(founding.bootstraps.map((placed) => [clusterOf(founding, placed.line.node), placed])).values()];
  }
}

function clusterOf(founding: Founding, node: string): string {
  const next = founding.clusters.get(node);
  return next === undefined ? node : clusterOf(founding, next);
}

/** Reads the lines up to the first damaged one. */
export function overviewOf(lines: Iterable<PlacedLine>): Overview {
  const overview = new Overview();
  try {
    for (const placed of lines) overview.add(placed);
  } catch (error) {
    if (!(error instanceof TraceFault)) throw error;
  }
  return overview;
}

/**
 * Returns an error if the set of files, not a node, may have caused the rejection: the files mix several clusters, or
 * the line would be allowed if traces that end before it had lost their last lines.
 */
export async function otherCause(
  stop: Omit<Stop, "after">,
  overview: Overview,
  options: RunCheckOptions,
  constants: ReadonlyMap<string, Value>,
): Promise<TraceFault | undefined> {
  const { objection, placed } = stop;
  const several = severalClusters(overview, placed.line.group);
  if (several !== undefined || objection.kind !== "refused") return several;
  const needed = await neededNodes(stop, overview.endedBefore(placed.line.clock), options, constants);
  return needed.length === 0 ? undefined : new MissingEnd(needed, placed);
}

/** Returns the nodes in `ended` whose missing last lines could explain the rejected line. */
export async function neededNodes(
  { objection, placed: { line }, value }: Omit<Stop, "after">,
  ended: readonly string[],
  { specDirectory, module = "BlixardTrace", bound = defaultBound, interpret }: RunCheckOptions,
  constants: ReadonlyMap<string, Value>,
): Promise<readonly string[]> {
  // A user's specification may lack the constant `Lost`.
  if (ended.length === 0 || module !== "BlixardTrace" || objection.kind === "undecided") return [];
  const states = objection.kind === "refused" ? objection.states : objection.before && [objection.before];
  const lost = (constants.get("Lost") as SetValue | undefined)?.elements() ?? [];
  const senders = ended.filter((node) => "from" in line && line.from === node);
  for (const missing of senders.length === 0 ? [ended] : [senders, ended]) {
    const changed = new Map([...constants, ["Lost", setOf([...lost, ...missing])] as const]);
    const specification = await loadTraceSpecification(specDirectory, module, changed, interpret);
    const invariants = new Invariants(specification, specification.invariants, specification.properties);
    if (new GroupChecker(specification, invariants, bound, states).check(value) === undefined) return missing;
  }
  return [];
}

/** Returns an error if the lines of `group` belong to several clusters. */
export function severalClusters(overview: Overview, group: string): TraceFault | undefined {
  const [one, other] = overview.foundersOf(group);
  if (one === undefined || other === undefined) return undefined;
  const what = `nodes ${one.line.node} and ${other.line.node} have founded different clusters: no line connects them`;
  return new TraceFault(
    "TRACE_INVALID",
    other.file,
    other.number,
    what,
    "Check the traces of each cluster separately.",
  );
}

/**
 * Returns advice if the sender of a message may have been rolled back. Such a machine loses the end of its trace
 * without a visible gap, so the check rejects the correct node that received its messages.
 */
export function rollbackAdvice(
  { event: line, differences, nodes }: Finding & Examined,
  read: () => Iterable<PlacedLine>,
): { next?: string } {
  const isUnsent = differences[0]?.values.some(
    ({ expression, value }) => expression.search(sentCondition) === 0 && value === "FALSE",
  );
  if (isUnsent !== true || line === undefined || !("from" in line) || typeof line.from !== "string") return {};
  const sender = line.from;
  if (!hasRestarted(sender, read())) return {};
  const nameOf = (id: string): string => nodes.find(({ node }) => node === id)?.name ?? id;
  return {
    next: `${nameOf(sender)} has started again. If its machine was rolled back to a snapshot or a backup, it has lost the line that sent this message, which is the likely cause. Then keep the data directory of ${nameOf(line.node)}: it may have the only copy of acknowledged writes.`,
  };
}

function hasRestarted(node: string, lines: Iterable<PlacedLine>): boolean {
  try {
    for (const { line } of lines) if (line.node === node && line.incarnation > 1) return true;
  } catch (error) {
    if (!(error instanceof TraceFault)) throw error;
  }
  return false;
}
