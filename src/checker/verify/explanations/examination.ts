import type { State } from "../../tla/search/state.ts";
import type { TraceLine } from "../../../trace/event.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";
import type { TraceGap } from "../../../trace/transfer/trace-period.ts";
import { Coverage } from "../coverage.ts";
import { LatePlacements } from "../late-placements.ts";
import { differentRules } from "../different-rules.ts";
import { OpenRequests } from "../open-requests.ts";
import { OverdueGuests } from "../overdue-guests.ts";
import {
  type AcceptedVerdict,
  type CheckpointReference,
  type ContextLine,
  type Examined,
  referenceTo,
} from "../verdict.ts";

export const contextLines = 10;

/** A line, and a state of its group before this line. */
export interface RememberedState {
  readonly placed: PlacedLine;
  readonly before: State;
}

/** Collects the data for the verdict of a run: counters, and the last lines. */
export class Examination {
  readonly warnings: string[] = [];
  readonly gaps: TraceGap[] = [];
  readonly coverage = new Coverage();
  lines = 0;
  steps = 0;
  widest = 1;
  evaluations = 0;
  from: CheckpointReference | undefined;
  invariants: readonly string[] = [];
  properties: readonly string[] = [];
  /** The number of steps that the cross-group check of shards has accepted, and the invariants of that check. */
  shardSteps = 0;
  shardInvariants: readonly string[] = [];
  readonly #startedMs = performance.now();
  readonly #nodes = new Map<string, { node: string; name: string; lines: number }>();
  readonly #groups = new Map<string, number>();
  readonly #events = new Map<string, number>();
  readonly #overdue = new OverdueGuests();
  readonly #requests = new OpenRequests();
  readonly #placements = new LatePlacements();
  readonly #recent = new Ring<PlacedLine>(contextLines);
  readonly #states: Ring<RememberedState>;

  /** `states` is the number of lines for which the state is remembered. */
  constructor(states = 0) {
    this.#states = new Ring(states);
  }

  /** Adds a node of the run. */
  addNode(node: string, name: string): void {
    if (!this.#nodes.has(node)) this.#nodes.set(node, { node, name, lines: 0 });
  }

  /** Warns of a gap in the trace of a node. Returns the warning. */
  addGap(node: string, why: string, gap?: TraceGap): string {
    const text = `gap in the trace of ${this.#nameOf(node)}: ${why}`;
    this.warnings.push(text);
    if (gap !== undefined) this.gaps.push(gap);
    return text;
  }

  read(line: TraceLine): void {
    this.lines++;
    const node = this.#nodes.get(line.node);
    if (node !== undefined) node.lines++;
  }

  /** Undoes `read` for a line that is deferred to the next check. */
  unread(line: TraceLine): void {
    this.lines--;
    const node = this.#nodes.get(line.node);
    if (node !== undefined) node.lines--;
  }

  /** Counts a line that the specification allowed. */
  accepted(placed: PlacedLine): void {
    const { line } = placed;
    this.steps++;
    this.#groups.set(line.group, (this.#groups.get(line.group) ?? 0) + 1);
    this.#events.set(line.event, (this.#events.get(line.event) ?? 0) + 1);
    const name = this.#nameOf(line.node);
    if (line.event === "FindOverdueVm") this.#overdue.add(line, name);
    for (const warning of this.#requests.add(line, name)) this.warnings.push(warning);
    for (const warning of differentRules(line, name)) this.warnings.push(warning);
    if (line.event !== "Apply") return;
    for (const warning of this.#placements.add(line, this.#nameOf)) this.warnings.push(warning);
  }

  readonly #nameOf = (node: string): string => this.#nodes.get(node)?.name ?? node;

  /** Remembers a line for `context`, and the state before it, if given, for `states`. */
  remember(placed: PlacedLine, before: State | undefined): void {
    this.#recent.add(placed);
    if (before !== undefined) this.#states.add({ placed, before });
  }

  /** Returns the last lines, the oldest first. */
  context(): readonly ContextLine[] {
    return this.#recent.items().map(contextLine);
  }

  /** Returns the states before the last lines, the oldest first. */
  states(): readonly RememberedState[] {
    return this.#states.items();
  }

  get seconds(): number {
    return (performance.now() - this.#startedMs) / 1000;
  }

  /** Returns the verdict for the case that all lines are allowed. */
  acceptance(): AcceptedVerdict {
    return { kind: "accepted", ...this.summary(), exercised: this.coverage.exercised };
  }

  summary(): Examined {
    const { lines, steps, shardSteps, properties, evaluations, widest, warnings, seconds } = this;
    const events = Object.fromEntries([...this.#events].sort((a, b) => b[1] - a[1]));
    const groups = Object.fromEntries(this.#groups);
    return {
      runs: 1,
      lines,
      steps,
      nodes: [...this.#nodes.values()],
      groups,
      events,
      invariants: [...new Set([...this.invariants, ...this.shardInvariants])],
      properties,
      evaluations,
      widest,
      warnings,
      ...this.#overdue.field,
      seconds,
      ...(this.gaps.length > 0 && { gaps: this.gaps }),
      ...(shardSteps === 0 ? {} : { shardSteps }),
      ...(this.from === undefined ? {} : { from: referenceTo(this.from) }),
    };
  }
}

export function contextLine({ file, number, line }: PlacedLine): ContextLine {
  return { file, line: number, event: line };
}

/** Keeps the last `size` items that were added. */
export class Ring<T> {
  readonly #size: number;
  readonly #items: T[] = [];
  #added = 0;

  constructor(size: number) {
    this.#size = size;
  }

  add(item: T): void {
    if (this.#size === 0) return;
    this.#items[this.#added % this.#size] = item;
    this.#added++;
  }

  /** Returns the items, the oldest first. */
  items(): readonly T[] {
    const oldest = this.#size === 0 ? 0 : this.#added % this.#size;
    return [...this.#items.slice(oldest), ...this.#items.slice(0, oldest)];
  }
}
