/** What the rows of a timeline need besides the lines of traces, and what all of them say about a line. */

import type { Stretch } from "../../trace/lane-drawing.ts";
import type { TraceLine } from "../../trace/event.ts";
import type { ClusterEvent, SkippedLines } from "../../transport/messages.generated.ts";
import type { Step, Timeline } from "../page-data.ts";

export interface Violation {
  readonly node: string;
  readonly seq: number;
  readonly law: string;
  readonly facts: string;
}

export interface StepContext {
  readonly nameOf: (node: string) => string;
  readonly events: readonly ClusterEvent[];
  /** Up to which line each node is checked. Null: no check runs. */
  readonly checked: ReadonlyMap<string, number> | null;
  /** Lines below the positions in `checked` that the check skipped, because they follow an acknowledged violation. */
  readonly skipped?: readonly SkippedLines[];
  readonly violation: Violation | null;
}

/** A row whose nodes have no lanes yet. */
export interface NodeStep extends Omit<Step, "lane" | "stored"> {
  readonly node?: string | undefined;
  readonly stored?: readonly string[] | undefined;
  readonly isUnchecked?: boolean | undefined;
  /** The check has skipped this row's line, and will never check it. */
  readonly isSkipped?: boolean | undefined;
}

export type NodeStretch = Omit<Stretch, "lane"> & { readonly node: string };

/** Maximum number of timeline rows that are sent to the browser. */
export const mostRows = 2_000;

export const stepId = ({ node, seq }: Pick<TraceLine, "node" | "seq">): string => `${node}:${seq}`;

export function isViolation({ node, seq }: TraceLine, { violation }: StepContext): boolean {
  return violation?.node === node && violation.seq === seq;
}

/** Returns the part of a row that comes from its line. `allowed` is what the check has shown if it accepts the line. */
export function lineStep(
  line: TraceLine,
  context: StepContext,
  why: NonNullable<Step["why"]> = [],
  allowed = "Allowed.",
): Omit<NodeStep, "text"> {
  const { nameOf, checked, skipped = [], violation } = context;
  const isBad = isViolation(line, context);
  const isSkipped = skipped.some(
    (one) => one.node === line.node && one.firstSeq <= line.seq && line.seq <= one.lastSeq,
  );
  const isChecked = !isBad && !isSkipped && line.seq <= (checked?.get(line.node) ?? 0);
  const notYet = checked === null ? "Not checked." : "Not checked yet.";
  const unchecked = isSkipped ? "Not checked: skipped after an acknowledged violation." : notYet;
  const verdict = isBad ? `${violation?.law} is violated: ${violation?.facts}` : isChecked ? allowed : unchecked;
  const shown = (key: string, value: unknown): unknown =>
    ["group", "digests", "incarnation"].includes(key) ? undefined : typeof value === "string" ? nameOf(value) : value;
  const text = JSON.stringify(line, shown);
  return {
    id: stepId(line),
    node: line.node,
    isBad,
    isUnchecked: !isChecked && !isBad,
    isSkipped,
    where: `${nameOf(line.node)}, line ${line.seq} of its trace`,
    why: [...why, ["What the check says", verdict]],
    line: text.length > longestLine ? { event: line.event, seq: line.seq, bytes: text.length } : JSON.parse(text),
  };
}

/** Of a longer line, the details show only the beginning. */
const longestLine = 4_000;

/** Gives a lane to each node that occurs in the rows. `hasRule`: the first row without a verdict is marked. */
export function withLanes(
  steps: readonly NodeStep[],
  stretches: readonly NodeStretch[],
  nameOf: (node: string) => string,
  hasRule = false,
): Timeline {
  const named = [
    ...steps.flatMap(({ node, stored = [] }) => [node ?? [], stored].flat()),
    ...stretches.map((it) => it.node),
  ];
  const nodes = [...new Set(named)].sort((a, b) => nameOf(a).localeCompare(nameOf(b), "en", { numeric: true }));
  const laneOf = (node: string): number => nodes.indexOf(node);
  const firstUnchecked = hasRule ? steps.findIndex(({ isUnchecked, isSkipped }) => isUnchecked && !isSkipped) : -1;
  return {
    lanes: nodes.map(nameOf),
    rows: steps.map(({ node, stored, isUnchecked: _isUnchecked, isSkipped: _isSkipped, ...step }, at) => ({
      ...step,
      lane: node === undefined ? undefined : laneOf(node),
      stored: stored?.map(laneOf),
      beginsUnchecked: at === firstUnchecked || undefined,
    })),
    stretches: stretches.map(({ node, ...stretch }) => ({ ...stretch, lane: laneOf(node) })),
  };
}
