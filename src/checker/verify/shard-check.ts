/**
 * Checks the steps of shards, those of all groups together, against `spec/ShardsTrace.tla`.
 *
 * Groups learn of each other by replies, which carry no logical clock. So only the order within a group is certain. A
 * step that is not allowed waits, with the later steps of its group, and is tried again after each step of another one.
 * It is a violation only if it still waits when all lines that were written before it have been read: see `settle`.
 */

import { State } from "../tla/search/state.ts";
import { readValues, ValueWriter } from "../tla/values/value-records.ts";
import { fromJson } from "../tla/values/values.ts";
import type { TraceLine } from "../../trace/event.ts";
import { epochOf, withoutEpoch } from "../../trace/group-names.ts";
import type { PlacedLine } from "../../trace/reading/reader.ts";
import { shardEvents } from "../../trace/lines/traced-shard.ts";
import type { RunCheckOptions } from "./check-options.ts";
import type { StepCounter } from "./coverage.ts";
import { contextLine, type Examination } from "./explanations/examination.ts";
import { verdictOf } from "./explanations/finding.ts";
import { GroupChecker } from "./group-checker.ts";
import { Invariants } from "./invariants.ts";
import { loadTraceSpecification } from "./load-specification.ts";
import { type KnownMembers, mayHaveLostCause, membersAfter } from "./gaps/lost-witnesses.ts";
import type { TraceSpecification } from "./trace-specification.ts";
import type { RejectedVerdict, UndecidedVerdict } from "./verdict.ts";
import { FirstLines } from "./first-lines.ts";
import type { ShardsCheckpoint } from "./checkpoints/shards-checkpoint.ts";

export const shardsModule = "ShardsTrace";

/** Maximum number of steps that wait. */
const mostWaiting = 20_000;
const contextSteps = 10;

/** Returns the index of the entry if the line is a step of shards. */
function stepIndex(line: TraceLine): number | undefined {
  if (line.event === "Recover") return line.share === undefined ? undefined : line.commitIndex;
  return shardEvents.has(line.event) && "index" in line ? line.index : undefined;
}

/** The entries of `meta` name groups without the epoch. */
const stepOf = (line: TraceLine): TraceLine => ({ ...line, group: withoutEpoch(line.group) });

export class ShardCheck {
  readonly #options: RunCheckOptions;
  readonly #examination: Examination;
  readonly #onStep: ((step: object, epoch: number) => void) | undefined;
  readonly #isWanted: boolean;
  #specification: TraceSpecification | undefined;
  #checker: GroupChecker | undefined;
  #countStep: StepCounter | undefined;
  #first: FirstLines;
  /** The epoch whose shards are checked; 0 before the first step. */
  #epoch: number;
  #ended: string | undefined;
  #members: KnownMembers | undefined;
  /** The steps that wait, in the order of their arrival. */
  #waiting: PlacedLine[];
  /** The oldest waiting step of each group. */
  readonly #heads = new Map<string, PlacedLine>();
  #recent: PlacedLine[] = [];

  /** `onStep` gets the steps that are allowed, in order. */
  constructor(options: RunCheckOptions, examination: Examination, onStep?: (step: object, epoch: number) => void) {
    const { module = "BlixardTrace", group, share, continuation } = options;
    const from = continuation?.from?.shards;
    this.#options = options;
    this.#examination = examination;
    this.#onStep = onStep;
    this.#isWanted = module === "BlixardTrace" && group === undefined && (share?.part ?? 0) === 0;
    this.#first = new FirstLines(from?.progress);
    this.#epoch = from?.epoch ?? 0;
    this.#members = from?.members;
    this.#waiting = [...(from?.waiting ?? [])];
    for (const placed of this.#waiting.toReversed()) this.#heads.set(placed.line.group, placed);
    if (from?.ended !== undefined && this.#isWanted) this.#end(from.ended);
  }

  /** The step that has waited longest. */
  get oldest(): PlacedLine | undefined {
    return this.#waiting[0];
  }

  /** True if so many steps wait that the caller must `settle` or `giveUp`. */
  get isFull(): boolean {
    return this.#waiting.length >= mostWaiting;
  }

  /** Returns whether `load` must come before this line is added. Clusters without shards never need it. */
  needsLoad(line: TraceLine): boolean {
    return this.#specification === undefined && this.#isWanted && (this.#epoch > 0 || stepIndex(line) !== undefined);
  }

  async load(): Promise<void> {
    const { specDirectory, continuation, interpret } = this.#options;
    const specification = await loadTraceSpecification(specDirectory, shardsModule, new Map(), interpret);
    this.#specification = specification;
    this.#examination.warnings.push(...specification.warnings);
    this.#countStep = this.#examination.coverage.counterFor(specification, true);
    const { values, records = [] } = continuation?.from?.shards ?? {};
    const [initial] = specification.initialStates();
    if (values === undefined || initial === undefined) return;
    const valueOf = readValues(records);
    const kept = initial.variables.map((name) =>
      values[name] === undefined ? initial.get(name) : valueOf(values[name]),
    );
    this.#checker = this.#checkerFrom([new State(initial.table, kept)]);
  }

  /** Notes that lines of a node are missing before its next one. */
  loseTrack(node: string): void {
    this.#first.loseTrack(node);
  }

  /** Takes the next line that the check of its own group has accepted. */
  add(placed: PlacedLine): void {
    if (this.#specification === undefined) return;
    const { line } = placed;
    const index = stepIndex(line);
    if (index !== undefined && epochOf(line.group) > this.#epoch) this.#begin(placed, index);
    if (this.#ended !== undefined || epochOf(line.group) !== this.#epoch) return;
    this.#members = membersAfter(this.#members, line);
    if (index === undefined) return this.#first.note(line);
    if (!this.#first.isFirst(line, index)) return;
    const isBehind = this.#heads.has(line.group);
    if (!isBehind && !this.#isHalted && this.#take(placed)) return this.#takeWaiting();
    this.#waiting.push({ line, file: placed.file, number: placed.number });
    if (!isBehind) this.#heads.set(line.group, this.#waiting.at(-1) as PlacedLine);
  }

  /**
   * Returns the verdict on the step that has waited longest. Call it when all lines that were written before that step
   * have been added. If lines that could explain the step are lost, the check of shards ends with a warning instead.
   */
  async settle(lost: ReadonlySet<string>): Promise<RejectedVerdict | UndecidedVerdict | undefined> {
    const { oldest: placed } = this;
    if (placed === undefined) return undefined;
    if (this.#specification === undefined) await this.load();
    const heads = [...this.#heads.values()];
    if (this.#first.hasGap || heads.some(({ line }) => this.#mayHaveLostCause(line, lost))) return void this.giveUp();
    const value = fromJson(stepOf(placed.line));
    const objection = this.#checker?.check(value);
    if (objection === undefined || this.#specification === undefined) throw new Error("a step waits for a reason");
    const verdict = verdictOf({ objection, placed, value, after: [] }, this.#specification, this.#examination);
    return { ...verdict, context: this.#recent.map(contextLine), states: [] };
  }

  /** Ends the check of shards, because the step that has waited longest needs lines that are missing. */
  giveUp(): void {
    if (this.oldest !== undefined) this.#endAt(this.oldest);
  }

  /** Adds a warning about steps that have no verdict at the end of a check. */
  warnOfRest(): void {
    const { oldest } = this;
    const { warnings } = this.#examination;
    if (oldest !== undefined)
      warnings.push(`the steps of shards from ${oldest.file}:${oldest.number} on wait for later lines of other groups`);
    else if (this.#ended === undefined && this.#first.hasGap)
      warnings.push("some steps of shards are not checked, because lines before them are missing");
  }

  /** Returns undefined for a cluster without shards. */
  checkpoint(): ShardsCheckpoint | undefined {
    if (this.#specification === undefined) return this.#options.continuation?.from?.shards;
    const writer = new ValueWriter();
    const [state] = this.#checker?.frontier ?? [];
    const values = state?.variables.map((name) => [name, writer.add(state.get(name))] as const);
    return {
      epoch: this.#epoch,
      progress: this.#first.state(),
      waiting: [...this.#waiting],
      ...(values && { values: Object.fromEntries(values) }),
      ...(this.#ended !== undefined && { ended: this.#ended }),
      ...(this.#members && { members: this.#members }),
      records: writer.records,
    };
  }

  /**
   * Returns whether the cause of a step may be in lost lines. A node traces the cause before it applies the step, so
   * only a node whose gap begins before the step counts.
   */
  #mayHaveLostCause(line: TraceLine, lost: ReadonlySet<string>): boolean {
    const index = stepIndex(line) ?? Infinity;
    const witnesses = [...lost].filter((node) => !this.#first.hasSeen(node, line.group, index));
    return mayHaveLostCause(line, new Set(witnesses), this.#members);
  }

  /**
   * True if no later line can explain the oldest waiting step: the proposer of `DropKeys` has already applied the
   * opening of the shard.
   */
  get #isHalted(): boolean {
    return this.oldest?.line.event === "DropKeys";
  }

  /** Each epoch begins without shards. */
  #begin(placed: PlacedLine, index: number): void {
    const { line } = placed;
    const { cut } = this.#first.state();
    this.#first = new FirstLines({ groups: {}, cut });
    this.#first.beginAt(line, index);
    this.#epoch = epochOf(line.group);
    this.#ended = undefined;
    this.#waiting = [];
    this.#recent = [];
    this.#heads.clear();
    this.#members = undefined;
    this.#checker = this.#checkerFrom();
    const isBeginning = line.event === "ClaimShard" && line.shard === 1;
    const mayLackLines = cut.length + (this.#options.lost?.length ?? 0) > 0 || this.#epoch > 1;
    if (!isBeginning && mayLackLines) this.#endAt(placed);
  }

  #endAt({ file, number }: PlacedLine): void {
    this.#end(
      `from ${file}:${number} on, each group is checked, but not their steps together: earlier lines are missing`,
    );
  }

  #end(why: string): void {
    this.#examination.warnings.push(why);
    this.#ended = why;
    this.#checker = undefined;
    this.#waiting = [];
    this.#heads.clear();
  }

  #checkerFrom(states?: readonly State[]): GroupChecker {
    const specification = this.#specification as TraceSpecification;
    const invariants = new Invariants(specification, specification.invariants, specification.properties);
    this.#examination.shardInvariants = invariants.invariants;
    return new GroupChecker(specification, invariants, 1, states);
  }

  #take(placed: PlacedLine): boolean {
    const step = stepOf(placed.line);
    const before = this.#checker?.frontier[0];
    if (!this.#allows(step)) return false;
    this.#countStep?.(step, before, this.#checker?.frontier[0]);
    if (step.event === "EndBatch") this.#allows({ group: step.group, event: "ForgetBatch", batch: step.batch });
    this.#examination.shardSteps += 1;
    if (this.#recent.push(placed) > contextSteps) this.#recent.shift();
    return true;
  }

  #allows(step: object): boolean {
    if (this.#checker?.check(fromJson(step)) !== undefined) return false;
    this.#onStep?.(step, this.#epoch);
    return true;
  }

  #takeWaiting(): void {
    while (this.#heads.size > 0) {
      const taken = (this.#isHalted ? this.#waiting.slice(0, 1) : [...this.#heads.values()]).find((head) =>
        this.#take(head),
      );
      if (taken === undefined) return;
      const { group } = taken.line;
      this.#waiting.splice(this.#waiting.indexOf(taken), 1);
      const next = this.#waiting.find(({ line }) => line.group === group);
      if (next === undefined) this.#heads.delete(group);
      else this.#heads.set(group, next);
    }
  }
}
