/**
 * Orders the lines of an export around a power cut. A node that has lost lines uses their clocks again, so its new
 * lines are merged before those that depend on the lost ones. As in the check (`gaps/power-cuts.ts`), they wait until
 * the node leads or follows a leader. Until then its state is unknown, and its messages need no line.
 */

import type { TraceLine } from "../../../trace/event.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";
import { joinedTerm } from "../gaps/restarts.ts";

/** `nodes` are those whose lines begin with a restart after a power cut. */
export function* withPostponed(lines: Iterable<PlacedLine>, nodes: ReadonlySet<string>): Generator<PlacedLine> {
  /** By node and group. Null: the node has joined a leader. */
  const waiting = new Map<string, PlacedLine[] | null>();
  for (const placed of lines) {
    const { line } = placed;
    const key = `${line.node} ${line.group}`;
    const earlier = nodes.has(line.node) && line.event !== "Header" ? waiting.get(key) : null;
    if (earlier === null) yield placed;
    else if (hasJoined(line)) {
      waiting.set(key, null);
      yield* [...(earlier ?? []), placed];
    } else if (earlier === undefined) waiting.set(key, [placed]);
    else earlier.push(placed);
  }
  for (const rest of waiting.values()) yield* rest ?? [];
}

function hasJoined(line: TraceLine): boolean {
  return joinedTerm(line) !== undefined || line.event === "CloseTrace";
}
