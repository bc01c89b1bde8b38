/**
 * Checks the lines around a gap that a power cut leaves in a trace, for `verify`, continuous verification and exports.
 *
 * A node that has lost the end of its trace reuses the sequence numbers and logical clocks of the lost lines. So its
 * new lines come too early in the merged order:
 *
 *     n1   ... 201 | lost: 202 ... 238 |
 *     n1            202 Header, Restart, Resume, ... 254 first line with a leader
 *     n2   ... 200   203 ... 239, which depend on the lost lines            ... 252
 *
 * If the node restarts with a term, a vote or entries that its trace does not explain, the checker sets its role to
 * `Unknown`, and accepts its messages without a line that sent them. The checker postpones the node's new lines until
 * the node leads or follows a leader, and then checks them from the `Resume` line on.
 *
 * Otherwise the checker keeps the node's state. It accepts a refused line of another node only if the lost lines can
 * explain that line (`restarts.ts`). Lines are lost only with the page cache, so the boot ids in the header decide:
 * after a reboot the gap is known, and without one the line is a violation. If there are no boot ids, and the node's
 * own trace shows no sign of a gap, the verdict is `undecided`.
 */

import { assert } from "../../../base/assert.ts";
import type { State } from "../../tla/search/state.ts";
import { fromJson, type Value } from "../../tla/values/values.ts";
import type { TraceLine } from "../../../trace/event.ts";
import { TraceFault } from "../../../trace/fault.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";
import type { TraceGap } from "../../../trace/transfer/trace-period.ts";
import type { Continuation } from "../checkpoints/continuation.ts";
import type { Stop } from "../explanations/finding.ts";
import type { GroupChecker, Objection } from "../group-checker.ts";
import { LateLines, ofNode, withOfNode } from "./late-lines.ts";
import { withUnknown } from "./removed-lines.ts";
import {
  hasLostDurable,
  hasOtherDigest,
  indexIn,
  isAhead,
  knowsGaps,
  lossOfLines,
  nodesOf,
  termOf,
} from "./restart-state.ts";
import { contradicts, type DiskState, joinedTerm, type Restart, Restarts } from "./restarts.ts";

/** A line that is not allowed, and why. */
export type Refusal = Omit<Stop, "after">;

export interface PowerCutOptions {
  /** False for the traces of a simulation. */
  readonly mayLoseLines: boolean;
  readonly continuation: Continuation | undefined;
  /** Gets each line that the specification has allowed, with the states around it. */
  readonly onStep: (line: TraceLine, before: State | undefined, after: State | undefined) => void;
  /** Called for each gap with the reason in words. `gap` is the range of lost lines, if lines were lost. */
  readonly onGap: (node: string, why: string, gap?: TraceGap) => void;
}

/** A line that is not checked yet. `restart` is set for the first line of its group after that restart. */
interface PendingLine {
  readonly placed: PlacedLine;
  readonly restart?: Restart | undefined;
}

/** The postponed lines of one node in one group. */
interface Postponed {
  readonly node: string;
  readonly group: string;
  readonly lines: PendingLine[];
}

/** Limits the memory for the postponed lines of a node that finds no leader for a long time. */
const mostPostponed = 50_000;

const reasons = {
  shown: "the node has lost them, as after a power cut, and has used their numbers again",
  assumed: "the node seems to have lost them, as after a power cut, and has used their numbers again",
};

export class PowerCuts {
  /** The nodes with gaps. */
  readonly nodes = new Set<string>();
  readonly #options: PowerCutOptions;
  readonly #late: LateLines;
  readonly #restarts: Restarts;
  /** By node and group. */
  readonly #postponed = new Map<string, Postponed>();
  /** By node and group: the last entry that the node had applied before its latest restart. */
  readonly #applied = new Map<string, number>();
  /** By node and group: the latest line `Restart` that only a gap explains. */
  readonly #excusedRestarts = new Map<string, Refusal>();
  /** The keys of the nodes and groups whose lines are skipped, because their order is unknown. */
  readonly #unordered = new Set<string>();
  readonly #reported = new WeakSet<Restart>();
  /** The first line that was accepted only because it may lie in a gap. */
  #doubt: TraceFault | undefined;

  constructor(options: PowerCutOptions) {
    const { continuation } = options;
    this.#options = options;
    this.#late = new LateLines(continuation?.nodes);
    this.#restarts = new Restarts(continuation?.from?.restarts ?? [], continuation?.nodes ?? []);
  }

  /** What a checkpoint keeps. */
  get restarts(): readonly Restart[] {
    return this.#restarts.kept;
  }

  /** Returns the reason why the run is undecided, if it is. `unknown` contains the nodes that have not resumed. */
  fault(unknown: ReadonlySet<string>): TraceFault | undefined {
    const waiting = [...this.nodes].filter((node) => unknown.has(node));
    if (this.#doubt !== undefined || waiting.length === 0) return this.#doubt;
    const what = `the lines of ${waiting.join(" and ")} after its gap are not checked, because its state is not known yet; the lines of all other nodes are accepted`;
    return new TraceFault("TRACE_GAP", "the traces", 0, what, "Check again when the node has written more lines.");
  }

  addHeader({ line, lostFromSeq }: PlacedLine): void {
    if (line.event !== "Header" || !this.#options.mayLoseLines) return;
    const restart = this.#restarts.add(line, lostFromSeq ?? line.seq);
    if (restart !== undefined && (lostFromSeq !== undefined || line.afterLoss === true))
      this.#noteLoss(restart, "shown");
  }

  /** Checks the next line of a group, or postponed lines before it. A refused line can be tried again. */
  check(placed: PlacedLine, checker: GroupChecker): Refusal | undefined {
    const { line } = placed;
    const excused = line.event === "Resume" ? this.#excusedRestarts.get(keyOf(line)) : undefined;
    if (excused !== undefined && disproves(line, excused.placed.line)) return excused;
    const latest = this.#restarts.latestOf(line.node);
    const pending = { placed, restart: latest?.groups[line.group] === undefined ? latest : undefined };
    const refusal =
      this.#postponed.size > 0 ? this.#checkOrPostpone(pending, checker) : this.#checkNow(pending, checker);
    if (refusal === undefined) this.#restarts.note(line);
    return refusal;
  }

  /**
   * Assumes that nodes have lost lines before their restarts, if the refused line is allowed then. Returns whether it
   * has done so. The nodes in `unread` may have further lines that explain it.
   */
  assumeLoss({ placed, value }: Refusal, checker: GroupChecker, unread: readonly string[] = []): boolean {
    const { line } = placed;
    const [state] = checker.frontier;
    // What a worker does depends on other nodes only through the log.
    if (!this.#allowsGaps(state) || !("term" in line || line.event === "Apply")) return false;
    const around = this.#around(line, state).filter(
      ({ node, loss, hasRebooted }) => !unread.includes(node) && (loss !== undefined || hasRebooted !== false),
    );
    const allows = (restarts: readonly Restart[]): boolean =>
      checker.wouldAllow(value, (one) => restarts.reduce((all, { node }) => withRole(all, node, "Unknown"), one));
    if (around.length === 0 || !allows(around)) return false;
    let needed = around;
    // If several restarts would explain the line, the one after a reboot remains.
    const candidates = around.filter(({ loss }) => loss === undefined).reverse();
    for (const restart of candidates.toSorted((a, b) => Number(a.hasRebooted ?? 0) - Number(b.hasRebooted ?? 0))) {
      const others = needed.filter((other) => other !== restart);
      if (allows(others)) needed = others;
    }
    const assumed = needed.filter(({ loss }) => loss === undefined);
    this.#noteExcuse(placed, assumed);
    for (const { node, groups } of assumed) allowEarlierSteps(checker, node, groups[line.group]);
    return assumed.length > 0;
  }

  /** Checks the postponed lines, because no further lines follow. A next check could not continue after that. */
  finish(checkerOf: (group: string) => GroupChecker | undefined): Refusal | undefined {
    for (const postponed of this.#postponed.values()) {
      const checker = checkerOf(postponed.group);
      const refusal = checker && this.#catchUp(postponed, checker);
      if (refusal !== undefined) return refusal;
    }
    this.#postponed.clear();
    return undefined;
  }

  /** Drops the postponed lines of a group whose state is forgotten. */
  forget(group: string): void {
    for (const [key, postponed] of this.#postponed) if (postponed.group === group) this.#postponed.delete(key);
  }

  #checkOrPostpone(pending: PendingLine, checker: GroupChecker): Refusal | undefined {
    const { line } = pending.placed;
    const postponed = this.#postponed.get(keyOf(line));
    if (postponed === undefined) return this.#checkNow(pending, checker);
    if (joinedTerm(line) !== undefined || line.event === "CloseTrace" || postponed.lines.length >= mostPostponed)
      return this.#catchUp(postponed, checker) ?? this.#checkNow(pending, checker);
    postponed.lines.push(pending);
    return undefined;
  }

  #checkNow(pending: PendingLine, checker: GroupChecker): Refusal | undefined {
    const { line } = pending.placed;
    const result = this.#step(pending, checker);
    if (result !== "gap") return result;
    this.#postponed.set(keyOf(line), { node: line.node, group: line.group, lines: [] });
    // Only `Resume` changes the state of an unknown node.
    if (line.event === "Resume") this.#postponed.get(keyOf(line))?.lines.push({ placed: pending.placed });
    return undefined;
  }

  #catchUp(postponed: Postponed, checker: GroupChecker): Refusal | undefined {
    const { lines } = postponed;
    for (const [at, pending] of lines.entries()) {
      const result = this.#step(pending, checker);
      if (result === undefined || result === "gap") continue;
      lines.splice(0, at);
      return result;
    }
    this.#postponed.delete(keyOf(postponed));
    return undefined;
  }

  /** Checks one line. Returns `gap` if the node has lost lines before it, which makes the node's state unknown. */
  #step({ placed, restart }: PendingLine, checker: GroupChecker): Refusal | "gap" | undefined {
    const { line } = placed;
    // The node may have lost all lines of the group.
    if (restart !== undefined) checker.begin();
    const [before] = checker.frontier;
    const value = fromJson(line);
    const mayHaveGap = restart !== undefined && this.#allowsGaps(before) && mayFollowGap(line, before);
    const lacksRestart = restart?.loss === "shown" && line.event !== "Restart";
    if (mayHaveGap && (lacksRestart || this.#unordered.delete(keyOf(line)))) return lose(line, checker);
    if (mayHaveGap) this.#applied.set(keyOf(line), Number(ofNode(before, "applied", line.node)));
    const objection = this.#objection(placed, value, checker);
    if (objection === undefined) {
      this.#options.onStep(line, before, checker.frontier[0]);
      if (mayHaveGap && restart.loss !== undefined) allowEarlierSteps(checker, line.node);
      return undefined;
    }
    if (objection.kind === "undecided" || !this.#allowsGaps(before)) return { objection, placed, value };
    const isAheadOfTrace = mayHaveGap && line.event === "Restart" && isAhead(line, before);
    if (isAheadOfTrace) this.#excusedRestarts.set(keyOf(line), { objection, placed, value });
    const ahead = isAheadOfTrace ? restart : this.#restartWithNewerRows(line, before);
    if (ahead !== undefined) {
      this.#noteLoss(ahead, "shown");
      return lose(line, checker);
    }
    return this.#excuse({ objection, placed, value }, checker) ? undefined : { objection, placed, value };
  }

  /** Checks a line. A message from a node with a gap is refused if it contradicts that node's disk at its restart. */
  #objection({ line }: PlacedLine, value: Value, checker: GroupChecker): Objection | undefined {
    const check = (): Objection | undefined => this.#late.check(line, value, checker);
    if (this.#postponed.size === 0 || !("messageTerm" in line)) return check();
    const { from, group } = line;
    const found = this.#postponed.has(keyOf({ node: from, group })) && this.#restarts.latestOf(from)?.groups[group];
    if (!found || !contradicts(line, from, found) || mayVoteAgain(line, found)) return check();
    return withRoles([from], "Follower", checker, check);
  }

  /** Returns the restart, if the line restores rows of entries whose `Apply` is not in the trace. */
  #restartWithNewerRows(line: TraceLine, state: State): Restart | undefined {
    if (line.event !== "RestoreRows" || hasOtherDigest(line, state)) return undefined;
    const isNewer = indexIn(state, line.index) > (this.#applied.get(keyOf(line)) ?? Infinity);
    return isNewer && indexIn(state, line.index) === ofNode(state, "commitIndex", line.node)
      ? this.#restarts.latestOf(line.node)
      : undefined;
  }

  /** Returns whether a known gap explains the refused line. */
  #excuse({ objection, placed, value }: Refusal, checker: GroupChecker): boolean {
    const { line } = placed;
    const state = checker.frontier[0] as State;
    const gaps = this.#around(line, state).filter(({ loss }) => loss !== undefined);
    const check = (): Objection | undefined => this.#late.check(line, value, checker);
    const nodes = [...new Set(gaps.map(({ node }) => node))];
    const remaining = nodes.length === 0 ? objection : withRoles(nodes, "Unknown", checker, check);
    if (remaining === undefined) {
      this.#noteExcuse(placed, gaps);
      return true;
    }
    const unordered = dependsOnOrder(line, remaining) ? this.#outOfOrder(line, state, gaps) : [];
    const skip = (one: State): State => unordered.reduce(withUnknown, one);
    if (unordered.length === 0 || !checker.wouldAllow(value, skip)) return false;
    checker.change(skip);
    for (const node of unordered) this.#skip(node, placed);
    return check() === undefined;
  }

  /**
   * Returns the nodes whose lines from before a power cut may be merged after other nodes' lines from after it. That
   * happens if a quorum has lost lines, and begins a new term at logical clocks that the other nodes have already used.
   */
  #outOfOrder(line: TraceLine, state: State, gaps: readonly Restart[]): readonly string[] {
    const nodes = nodesOf(state);
    if (line.event === "Resume" && this.#postponed.has(keyOf(line)))
      return nodes.filter((node) => ofNode(state, "role", node) === "Leader" && termOf(state, node) <= line.term);
    const highest = Math.max(...nodes.map((node) => termOf(state, node)));
    const isOvertaken = gaps
      .flatMap(({ groups }) => groups[line.group] ?? [])
      .some(({ term }) => termOf(state, line.node) <= term && term < highest);
    return isOvertaken ? [line.node] : [];
  }

  #around(line: TraceLine, state: State): readonly Restart[] {
    return this.#restarts.around(line, termOf(state, line.node));
  }

  #allowsGaps(state: State | undefined): state is State {
    return this.#options.mayLoseLines && state !== undefined && knowsGaps(state);
  }

  /** Records that a line was accepted only because of these gaps, which may come from a checkpoint. */
  #noteExcuse({ line, file, number }: PlacedLine, gaps: readonly Restart[]): void {
    for (const restart of gaps)
      this.#noteLoss(restart, restart.loss ?? (restart.hasRebooted === true ? "shown" : "assumed"));
    const assumed = gaps.find(({ loss }) => loss === "assumed");
    if (assumed === undefined) return;
    const what = `this ${line.event} is allowed only if ${assumed.node} has lost lines before its restart at line ${assumed.seq}, as in a power cut; all lines outside the gap are accepted`;
    const next = "If that machine has not crashed or lost power, keep the traces and report this line as a violation.";
    this.#doubt ??= new TraceFault("TRACE_GAP", file, number, what, next);
  }

  #skip(node: string, { line, file, number }: PlacedLine): void {
    this.#unordered.add(keyOf({ node, group: line.group }));
    this.nodes.add(node);
    this.#options.onGap(node, "a power cut has hidden the order of some of its lines, so they are skipped");
    const what = `a power cut has hidden the order of this ${line.event} and the lines around it, so those of ${node} are skipped up to its next state; all others are accepted`;
    this.#doubt ??= new TraceFault("TRACE_GAP", file, number, what);
  }

  #noteLoss(restart: Restart, loss: "shown" | "assumed"): void {
    const { node, seq: fromSeq } = restart;
    restart.loss = loss;
    this.nodes.add(node);
    if (this.#reported.has(restart)) return;
    this.#reported.add(restart);
    const why = `the node ${loss === "shown" ? "has" : "seems to have"} lost its lines from ${fromSeq} on, as after a power cut`;
    this.#options.onGap(node, why, { node, fromSeq, toSeq: null, reason: reasons[loss] });
  }
}

function keyOf({ node, group }: { readonly node: string; readonly group: string }): string {
  return `${node} ${group}`;
}

/** Whether lost lines can explain `line`, which is the first line of its group after a restart. */
function mayFollowGap(line: TraceLine, state: State): boolean {
  if (line.event !== "Restart") return line.event !== "Recover";
  return !hasLostDurable(line, state) && line.term > 0;
}

/** Whether the `Resume` line directly after `Restart` and `RestoreRows` contradicts the state in `restart`. */
function disproves(line: TraceLine, restart: TraceLine): boolean {
  if (line.event !== "Resume" || restart.event !== "Restart" || line.seq !== restart.seq + 2) return false;
  const fields = ["term", "role", "votedFor", "lastLogIndex", "commitIndex"] as const;
  return fields.some((field) => line[field] !== restart[field]);
}

/** Whether a wrong order of lines may cause the objection. Invariants and forwarded reads compare several nodes. */
function dependsOnOrder({ event }: TraceLine, { kind }: Objection): boolean {
  return kind === "broken" || event === "ServeForwardedRead";
}

/** A node that has restarted without a vote may give one in its postponed lines. */
function mayVoteAgain(line: TraceLine, found: DiskState): boolean {
  return line.event === "HandleRequestVoteResponse" && found.votedFor === "";
}

function lose(line: TraceLine, checker: GroupChecker): "gap" {
  checker.change((state) => withUnknown(state, line.node));
  // This line shows that the node has restarted after the gap, so it holds no lease.
  if (line.event === "RestoreRows") checker.check(fromJson(line));
  return "gap";
}

function allowEarlierSteps(checker: GroupChecker, node: string, found?: DiskState | null): void {
  assert(checker.check(lossOfLines(node, found)) === undefined, "a node may lose lines in any state");
}

function withRole(state: State, node: string, role: Value): State {
  return withOfNode(state, "role", node, role);
}

/** Calls `check` while `nodes` have another role. */
function withRoles<T>(nodes: readonly string[], role: string, checker: GroupChecker, check: () => T): T {
  const [first] = checker.frontier as [State];
  checker.change((state) => nodes.reduce((all, node) => withRole(all, node, role), state));
  const result = check();
  checker.change((state) => nodes.reduce((all, node) => withRole(all, node, ofNode(first, "role", node)), state));
  return result;
}
