/** Puts what all nodes have recorded about a workload into one order. Each decided entry occurs once. */

import type { TracedLease, TracedVmChange, TraceLine } from "../../trace/event.ts";
import type { ClusterEvent } from "../../transport/messages.generated.ts";
import { isAbout, type Landmark, type Subject } from "./landmarks.ts";

export interface Decision {
  readonly index: number;
  /** The line of the leader that has decided, or else a line that applies the entry. */
  readonly line: TraceLine;
  readonly leader: string;
  /** Null: the lines of the leader are missing. */
  readonly stored: readonly string[] | null;
}

export type Happening =
  | { readonly is: "step"; readonly line: TraceLine; readonly startMs: number }
  | ({ readonly is: "change"; readonly change: TracedVmChange } & Decision)
  | ({ readonly is: "lease"; readonly lease: TracedLease } & Decision);

interface Placed {
  readonly happening: Happening;
  readonly position: number;
}

/** `events` give the times of entries. */
export function happeningsOf(
  subject: Subject,
  landmarks: readonly Landmark[],
  events: readonly ClusterEvent[],
): Happening[] {
  const decided = new Map<string, Placed>();
  for (const landmark of landmarks) {
    for (const happening of decisionsIn(subject, landmark)) {
      const key = `${happening.index} ${happening.is === "lease" ? happening.lease.node : ""}`;
      const placed = { happening, position: positionOf(happening.line, landmark, () => 0) };
      const known = decided.get(key);
      if (known === undefined || isBetter(placed, known)) decided.set(key, placed);
    }
  }
  const entries = inOrderOfLog([...decided.values()]);
  const lastBefore = (timeMs: number): number => {
    const index = events.findLast((event) => event.kind !== "leader" && event.timeMs <= timeMs)?.index ?? 0;
    return entries.findLast(({ happening }) => indexOf(happening) <= index)?.position ?? 0;
  };
  const steps = landmarks
    .filter(({ line }) => line.event !== "Apply")
    .map((landmark): Placed => {
      const { line, incarnation } = landmark;
      const happening = { is: "step", line, startMs: incarnation.startMs } as const;
      return { happening, position: positionOf(line, landmark, lastBefore) };
    });
  return [...entries, ...steps].sort(compare).map(({ happening }) => happening);
}

function decisionsIn(subject: Subject, { line, leader, commits }: Landmark): (Happening & Decision)[] {
  if (line.event !== "Apply") return [];
  const decision = (index: number): Decision => {
    const commit = commits.find(({ after, upTo }) => after < index && index <= upTo);
    if (commit === undefined) return { index, line, leader: leader || line.node, stored: null };
    const stored = [...commit.matched].filter(([, matchIndex]) => matchIndex >= index).map(([node]) => node);
    return { index, line: commit.line, leader: line.node, stored };
  };
  return [
    ...(line.leaseChanges ?? []).map((lease) => ({ is: "lease" as const, lease, ...decision(lease.index) })),
    ...line.vmChanges
      .filter((change) => isAbout(subject, change))
      .map((change) => ({ is: "change" as const, change, ...decision(change.index) })),
  ];
}

/** The line of a leader is better than that of a follower, and the first one better than a repetition. */
function isBetter(one: Placed, other: Placed): boolean {
  const ofLeader = ({ happening }: Placed): boolean => happening.is !== "step" && happening.stored !== null;
  return ofLeader(one) === ofLeader(other) ? one.position < other.position : ofLeader(one);
}

/**
 * Adjusts positions so that entries appear in log order. If a leader's lines are missing, a follower's line may apply
 * an entry after the next leader has committed a later one.
 */
function inOrderOfLog(entries: readonly Placed[]): readonly Placed[] {
  let next = Infinity;
  return entries
    .toSorted((a, b) => indexOf(a.happening) - indexOf(b.happening))
    .reverse()
    .map(({ happening, position }) => ({ happening, position: (next = Math.min(next, position)) }))
    .reverse();
}

/**
 * Returns the position of a line in the timeline. A restarted daemon continues its old logical clock, which is far
 * behind. So its first lines go just before its first received message, or by its wall clock if it has received none.
 */
function positionOf(line: TraceLine, { incarnation }: Landmark, lastBefore: (timeMs: number) => number): number {
  if (line.incarnation === 1) return line.clock;
  const { heardClock, startMs } = incarnation;
  return Math.max(line.clock, heardClock === null ? lastBefore(startMs) + 0.5 : heardClock - 0.5);
}

const indexOf = (happening: Happening): number => (happening.is === "step" ? 0 : happening.index);

function compare({ happening: a, position }: Placed, { happening: b, position: other }: Placed): number {
  if (position !== other) return position - other;
  if (a.is !== "step" && b.is !== "step") return a.index - b.index;
  return a.line.node === b.line.node ? a.line.seq - b.line.seq : a.line.node < b.line.node ? -1 : 1;
}
