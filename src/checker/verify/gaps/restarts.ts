/**
 * The latest restarts of each node. Before each one, the node may have lost the end of its trace in a power cut,
 * because traces are not synced. Its log is synced, so its line `Restart` limits what the lost lines can have done.
 */

import type { TraceHeader, TraceLine } from "../../../trace/event.ts";

export type RestartLine = Extract<TraceLine, { readonly event: "Restart" }>;

/** What a node has found on its disk for one group. */
export type DiskState = Pick<RestartLine, "term" | "votedFor" | "lastLogIndex">;

interface GroupRestart extends DiskState {
  /** The first term in which the node has led or followed a leader after the restart. */
  readonly joinedTerm?: number;
}

export interface Restart {
  readonly node: string;
  /** The number of the first line that may be lost. The new incarnation usually begins with it. */
  readonly seq: number;
  /** Whether the kernel has booted since the lines before. Absent if the headers do not say so, as below level 9. */
  readonly hasRebooted?: boolean;
  /**
   * `shown`: the node's own trace shows that lines are lost, or its machine has rebooted and another line needs them.
   * `assumed`: another line is allowed only if they are lost, and nothing shows a cause.
   */
  loss?: "shown" | "assumed";
  /**
   * By group. Absent: the node has written no line of the group since the restart. Null: no further line of the group
   * can depend on the lost lines.
   */
  readonly groups: Record<string, GroupRestart | null>;
}

/** Maximum number of restarts kept for each node, so that a crash loop does not fill the checkpoints. */
const keptRestarts = 4;

export class Restarts {
  #all: Restart[];
  readonly #incarnations = new Map<string, number>();

  /** `kept` and `nodes` are those of a checkpoint. */
  constructor(kept: readonly Restart[], nodes: Iterable<{ readonly node: string; readonly incarnation?: number }>) {
    this.#all = structuredClone([...kept]);
    for (const { node, incarnation = 1 } of nodes) this.#incarnations.set(node, incarnation);
  }

  /** Returns what a checkpoint keeps. */
  get kept(): readonly Restart[] {
    return structuredClone(this.#all);
  }

  /** Returns the restart, if the header begins an incarnation. `seq` is the first line that may be lost. */
  add({ node, incarnation, bootId, formerBootId }: TraceHeader, seq: number): Restart | undefined {
    if (incarnation <= Math.max(1, this.#incarnations.get(node) ?? 1)) return undefined;
    this.#incarnations.set(node, incarnation);
    const oldest = this.#all.filter((restart) => restart.node === node).at(-keptRestarts);
    const boot = formerBootId === undefined ? {} : { hasRebooted: formerBootId !== bootId };
    const restart: Restart = { node, seq, ...boot, groups: {} };
    this.#all = [...this.#all.filter((other) => other !== oldest), restart];
    return restart;
  }

  latestOf(node: string): Restart | undefined {
    return this.#all.findLast((restart) => restart.node === node);
  }

  /** Updates the restarts of a node from its next line. */
  note(line: TraceLine): void {
    for (const { node, groups } of this.#all) {
      if (node !== line.node) continue;
      const found = groups[line.group];
      const joined = joinedTerm(line);
      if (found === undefined) groups[line.group] = line.event === "Restart" ? diskStateOf(line) : null;
      else if (found === null || joined === undefined) continue;
      // The leader has outlived the restart, so the lines that depend on the lost ones come before this one.
      else if (joined === found.term) groups[line.group] = null;
      else if (found.joinedTerm === undefined) groups[line.group] = { ...found, joinedTerm: joined };
    }
  }

  /**
   * Returns the restarts of other nodes whose lost lines may be a cause of `line`. Its node was in `term` before it.
   */
  around(line: TraceLine, term: number): readonly Restart[] {
    return this.#all.filter(({ node, groups }) => {
      const found = groups[line.group];
      if (node === line.node || found === null) return false;
      return found === undefined || (concernsTerm(line, term, found) && !contradicts(line, node, found));
    });
  }
}

function diskStateOf({ term, votedFor, lastLogIndex }: RestartLine): DiskState {
  return { term, votedFor, lastLogIndex };
}

/** Returns the term in which the node of the line leads or follows a leader, if the line shows that. */
export function joinedTerm(line: TraceLine): number | undefined {
  switch (line.event) {
    case "HandleAppendEntriesRequest":
    case "HandleInstallSnapshotRequest":
      return line.messageTerm === line.term ? line.term : undefined;
    case "AcknowledgeRound":
    case "AskReadIndex":
    case "BecomeLeader":
      return line.term;
    default:
      return undefined;
  }
}

/**
 * Whether the restarted node may have acted in the term that `line` concerns. A node persists a term before it acts in
 * it, so only a pre-vote can concern a later term than `found.term`.
 */
function concernsTerm(line: TraceLine, term: number, found: GroupRestart): boolean {
  // A granted pre-vote carries the term of the request, even if the voter's own term is much lower.
  if (line.event === "HandlePreVoteResponse" && line.granted)
    return line.messageTerm <= (found.joinedTerm ?? Infinity) + 1;
  const concerned = "messageTerm" in line ? line.messageTerm : term;
  const isPreVote = line.event === "HandlePreVoteRequest" || line.event === "HandlePreVoteResponse";
  return concerned <= found.term + (isPreVote ? 1 : 0);
}

/** Returns whether the line receives a vote or an acknowledgement that the disk of `node` lacked at its restart. */
export function contradicts(line: TraceLine, node: string, found: DiskState): boolean {
  if (!("messageTerm" in line) || line.from !== node || line.messageTerm !== found.term) return false;
  if (line.event === "HandleAppendEntriesResponse") return line.success && line.matchIndex > found.lastLogIndex;
  return line.event === "HandleRequestVoteResponse" && line.granted && found.votedFor !== line.node;
}
