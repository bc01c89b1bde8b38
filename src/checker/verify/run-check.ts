/**
 * Checks one run, which is the traces of the nodes of one cluster, against the specification.
 *
 *     traces ──► merge by the logical clock ──► line ─┬─► checker of its Raft group ──► the states that fit so far
 *                                                     └─► checks across groups: shards, epochs, names
 *
 * The checker of a group keeps all states of the specification that explain the lines so far. A line that none of them
 * allows, or that breaks an invariant, ends the check. Before that counts as a violation, this file looks for another
 * cause: a damaged file, the missing trace of a node, or lines that a power cut has removed. The verdict names it.
 *
 * A run is accepted if all its lines are allowed. What is known to be missing is part of that verdict, or makes it
 * undecided. A check may begin at a checkpoint, and end with one.
 */

import type { State } from "../tla/search/state.ts";
import { setOf, type Value } from "../tla/values/values.ts";
import { TraceFault } from "../../trace/fault.ts";
import { isLongGivenUp, isSelected } from "../../trace/group-names.ts";
import type { PlacedLine } from "../../trace/reading/reader.ts";
import { namesById } from "../../trace/render.ts";
import { periodFile, type TraceGap } from "../../trace/transfer/trace-period.ts";
import { type Frontiers, specificationHash } from "./checkpoints/continuation.ts";
import { EpochOverlap, type Overlap, overlapAdvice } from "./epoch-overlap.ts";
import { contextLine, Examination } from "./explanations/examination.ts";
import { explanationOf } from "./explanations/explanation.ts";
import { type Stop, verdictOf } from "./explanations/finding.ts";
import { compareWithFormerEpoch } from "./former-epoch.ts";
import { defaultBound, GroupChecker } from "./group-checker.ts";
import { KnownGaps } from "./gaps/known-gaps.ts";
import { Invariants } from "./invariants.ts";
import { loadTraceSpecification } from "./load-specification.ts";
import { lostNodes, LostSoFar, lostText, withoutRest } from "./gaps/lost-nodes.ts";
import { missingNode } from "./gaps/missing-nodes.ts";
import { withNamesAndIds } from "./explanations/node-names.ts";
import { MissingEnd, otherCause, type Overview, overviewOf, rollbackAdvice } from "./explanations/other-causes.ts";
import { PowerCuts, type Refusal } from "./gaps/power-cuts.ts";
import { CutTraces, unknownNodes, withUnknown } from "./gaps/removed-lines.ts";
import { ShardCheck } from "./shard-check.ts";
import { DuplicateNames } from "./explanations/duplicate-names.ts";
import type { TraceSpecification } from "./trace-specification.ts";
import type { ContextLine, Examined, Finding, RejectedVerdict, UndecidedVerdict, Verdict } from "./verdict.ts";
import type { RunCheckOptions, Share } from "./check-options.ts";
import type { TracedNode } from "./traced-node.ts";

const linesBetweenChecks = 64;
/** Maximum time between pauses, in which the event loop can handle other events, such as signals. */
const msBetweenPauses = 50;
const linesAfter = 6;

/** The traces of one run: its nodes and the merged lines. */
export interface RunLines {
  readonly nodes: readonly TracedNode[];
  readonly lines: Iterable<PlacedLine>;
  /** True if the last lines are left out, because nodes are still writing. */
  readonly isPartial?: boolean;
  /** Lines that are known to be missing. */
  readonly gaps?: readonly TraceGap[];
  /** True for traces that a power cut may have shortened. Those of a simulation are complete. */
  readonly mayLoseLines?: boolean;
  /**
   * Returns the damage of compressed files, if there is any. Called before a line is rejected, because damage may be
   * the cause.
   */
  damage?(): TraceFault | undefined;
}

/** Common parameters of the functions that check lines. */
interface CheckParts {
  readonly options: RunCheckOptions;
  readonly examination: Examination;
  readonly names: DuplicateNames;
  readonly powerCuts: PowerCuts;
  readonly cut: CutTraces;
  readonly gaps: KnownGaps;
  readonly lost: LostSoFar;
  readonly shards: ShardCheck;
  readonly epochs: EpochOverlap;
  /** The nodes in whose missing lines a step of shards may have its cause. */
  readonly incomplete: ReadonlySet<string>;
  /** Loads the specification for the nodes that are lost so far. */
  readonly load: () => Promise<TraceSpecification>;
  readonly hasNextCheck: boolean;
  /** Returns the nodes of which the next check may get lines before this clock. */
  readonly unreadBefore: (clock: number) => readonly string[];
}

type Rejection = RejectedVerdict | UndecidedVerdict;

/**
 * Checks one run. `open` returns its lines and calls `warn` for data that it skips. Errors in the files result in a
 * verdict as well.
 */
export async function checkRun(
  open: (warn: (text: string) => void) => RunLines,
  options: RunCheckOptions,
): Promise<Verdict> {
  const examination = new Examination(options.states);
  try {
    const run = open((text) => examination.warnings.push(text));
    const { nodes, lines } = run;
    const { specDirectory, module = "BlixardTrace", continuation } = options;
    for (const { node, name } of nodes) {
      examination.addNode(node, name);
      continuation?.addNode(node, name);
    }
    examination.from = continuation?.from;
    const known = [...(continuation?.nodes ?? []), ...nodes];
    const named = lostNodes([...(continuation?.lost ?? []), ...(options.lost ?? [])], known);
    examination.warnings.push(...[...named].map((node) => lostText(node, known)));
    const cut = new CutTraces(nodes.filter(({ node }) => !named.has(node)));
    const readUpTo = (node: string): number => continuation?.readUpTo(node) ?? 0;
    const gaps = new KnownGaps(run.gaps ?? [], known, readUpTo);
    examination.warnings.push(...gaps.warnings);
    const checked = (all: Iterable<PlacedLine>): Iterable<PlacedLine> =>
      named.size === 0 ? all : withoutRest(all, nodes, named);
    const readAgain = (): Iterable<PlacedLine> => checked(open(() => {}).lines);
    let read: Overview | undefined;
    const overview = (): Overview => (read ??= overviewOf(readAgain()));
    const lostBefore = lostNodes(continuation?.lost ?? [], known);
    const lastSeqOf = (id: string): number =>
      lostBefore.has(id) || !nodes.some(({ node }) => node === id)
        ? 0
        : ((named.has(id) ? overview().lastLineOf(id)?.seq : gaps.ended.get(id)) ?? 0);
    const lastSeqs = new Map([...named, ...gaps.ended.keys()].map((node) => [node, lastSeqOf(node)]));
    const lost = new LostSoFar(lastSeqs, readUpTo);
    const servers = new Set([...known.map(({ node }) => node), ...lastSeqs.keys(), ...gaps.cut]);
    const constants = (): ReadonlyMap<string, Value> => constantsFor(servers, lost.ids, [...cut.ids, ...gaps.cut]);
    const load = (): Promise<TraceSpecification> =>
      loadTraceSpecification(specDirectory, module, constants(), options.interpret);
    const hasNextCheck = continuation !== undefined && options.isLast !== true;
    const specification = await load();
    examination.warnings.push(...specification.warnings);
    const shards = new ShardCheck(options, examination);
    const waited = shards.oldest;
    const incomplete = new Set([...named, ...gaps.nodes]);
    const common: CheckParts = {
      options,
      examination,
      names: new DuplicateNames(nodes, continuation?.members),
      powerCuts: new PowerCuts({
        mayLoseLines: run.mayLoseLines === true,
        continuation,
        onStep: examination.coverage.counterFor(specification),
        onGap: (node, why, gap) => {
          examination.addGap(node, why, gap);
          incomplete.add(node);
          shards.loseTrack(node);
        },
      }),
      cut,
      gaps,
      lost,
      shards,
      epochs: new EpochOverlap(),
      incomplete,
      load,
      hasNextCheck,
      unreadBefore: (clock) => (hasNextCheck ? overview().endedBefore(clock) : []),
    };
    const { rejection, ofShards, finish } = await checkLines(checked(lines), specification, common);
    if (ofShards !== undefined) return ofShards;
    if (rejection !== undefined) {
      const fault =
        run.damage?.() ??
        absence(rejection.verdict, readAgain, examination, servers) ??
        (await otherCause(rejection.stop, overview(), options, constants()));
      if (fault === undefined) return { ...rejection.verdict, ...rollbackAdvice(rejection.verdict, readAgain) };
      if (!(fault instanceof MissingEnd) || !hasNextCheck || examination.steps === 0)
        return faultVerdict(fault, examination);
      // The copies of the traces have different ages. The next check continues at this line.
      examination.unread(rejection.stop.placed.line);
      examination.warnings.push(waitingText(fault, known));
    }
    // Copies of different age, and growing files, may lack the cause of a shard step. The next check will see it.
    const isComplete = hasNextCheck ? shards.oldest === waited : run.isPartial !== true;
    const isDue = isComplete && rejection === undefined && examination.steps > 0;
    const verdict = isDue ? await shards.settle(common.incomplete) : undefined;
    if (verdict !== undefined) return verdict;
    return concluded(common, finish);
  } catch (error) {
    if (error instanceof TraceFault) return faultVerdict(error, examination);
    throw error;
  }
}

/** Returns the verdict for a run of which every line is allowed. `finish` makes the checkpoint. */
function concluded(parts: CheckParts, finish: () => ReadonlySet<string>): Verdict {
  const { options, examination, shards, epochs, cut, gaps, powerCuts } = parts;
  shards.warnOfRest();
  const overlap = epochs.find();
  if (overlap !== undefined) return overlapVerdict(overlap, examination);
  examination.warnings.push(...epochs.warnings);
  // Each share reads all lines, and the counts of the shares are added up.
  if ((options.share?.part ?? 0) === 0) examination.coverage.add("OneEpochAtATime", epochs.recoveries);
  const unknown = finish();
  const removed = cut.fault(unknown) ?? gaps.fault(unknown, periodFile) ?? powerCuts.fault(unknown);
  if (removed === undefined) return examination.acceptance();
  return { ...undecidedVerdict(removed, examination), exercised: examination.coverage.exercised };
}

function waitingText({ nodes, file, line }: MissingEnd, known: readonly TracedNode[]): string {
  const names = nodes.map((id) => known.find(({ node }) => node === id)?.name ?? id).join(" and ");
  return `waiting for ${names}: the lines from ${file}:${line} on need later lines of it, and are left for the next check`;
}

/** Returns the constants. Omits an empty `Lost` or `Cut`, because a user's specification may lack them. */
export function constantsFor(
  servers: ReadonlySet<string>,
  lost: ReadonlySet<string>,
  cut: readonly string[],
): ReadonlyMap<string, Value> {
  const constants = new Map<string, Value>([["Server", setOf(servers)]]);
  if (lost.size > 0) constants.set("Lost", setOf(lost));
  if (cut.length > 0) constants.set("Cut", setOf(cut));
  return constants;
}

/**
 * Checks whether the traces of a node are missing, which may be the cause of a rejection. Reads the lines again, up to
 * the rejected one.
 */
function absence(
  { event }: Rejection,
  readAgain: () => Iterable<PlacedLine>,
  { lines }: Examination,
  servers: ReadonlySet<string>,
): TraceFault | undefined {
  return event === undefined ? undefined : missingNode(readAgain(), servers, event.group, lines);
}

async function checkLines(
  lines: Iterable<PlacedLine>,
  first: TraceSpecification,
  common: CheckParts,
): Promise<{
  readonly rejection?: { readonly verdict: Rejection; readonly stop: Stop };
  readonly ofShards?: Rejection;
  /** Makes the checkpoint after the last accepted line. Returns the nodes whose state is unknown there. */
  readonly finish: () => ReadonlySet<string>;
}> {
  const { options, examination, shards, powerCuts } = common;
  let specification = first;
  let invariants = invariantsOf(first);
  const { continuation, bound = defaultBound } = options;
  // A group may have begun within a gap, so these nodes are unknown in each new group, like those of `Cut`.
  const interrupted: string[] = [];
  const firstStates = (): readonly State[] | undefined =>
    interrupted.length === 0
      ? undefined
      : [...specification.initialStates()].map((state) => interrupted.reduce(withUnknown, state));
  const groupCheckers = new GroupCheckers(
    options,
    (from) => new GroupChecker(specification, invariants, bound, from ?? firstStates()),
    continuation?.begin(specification),
  );
  const loseTrack = (node: string): void => {
    groupCheckers.change((state) => withUnknown(state, node));
    shards.loseTrack(node);
  };
  for (const node of [...common.cut.ids, ...common.gaps.cut]) loseTrack(node);
  const finish = (): ReadonlySet<string> => finishAt(groupCheckers.compactFrontiers(), common);
  examination.invariants = invariants.invariants;
  examination.properties = invariants.properties;
  const iterator = lines[Symbol.iterator]();
  const rejected = (refusal: Refusal) => {
    const stop = { ...refusal, after: following(iterator) };
    return { rejection: { stop, verdict: verdictOf(stop, specification, examination) }, finish };
  };
  let pausedMs = performance.now();
  try {
    for (let next = iterator.next(); next.done !== true; next = iterator.next()) {
      const placed = continuation?.rewind(next.value) ?? next.value;
      if (isSelected(placed.line.group, options.group) || placed.line.event === "Header") common.epochs.add(placed);
      if (continuation?.wasChecked(placed.line) === true) {
        continuation.add(placed);
        continue;
      }
      examination.read(placed.line);
      common.names.check(placed);
      if (examination.lines % linesBetweenChecks === 0 && performance.now() - pausedMs > msBetweenPauses) {
        await pause(common);
        pausedMs = performance.now();
      }
      const evaluations = invariants.evaluations;
      const refusal = checkLine(placed, groupCheckers, common);
      examination.evaluations += invariants.evaluations - evaluations;
      if (refusal !== undefined) return rejected(refusal);
      continuation?.add(placed);
      if (shards.needsLoad(placed.line)) await shards.load();
      shards.add(placed);
      if (common.gaps.beginsAfter(placed.line)) {
        interrupted.push(placed.line.node);
        loseTrack(placed.line.node);
      }
      if (common.lost.add(placed.line)) {
        specification = await common.load();
        invariants = invariantsOf(specification);
        groupCheckers.renew();
      }
      // If the queue of waiting shard steps is full, the cause of the oldest one will not arrive any more.
      const verdict = shards.isFull ? await shards.settle(common.incomplete) : undefined;
      if (verdict !== undefined) return { ofShards: verdict, finish };
    }
  } finally {
    iterator.return?.();
  }
  const refusal = common.hasNextCheck ? undefined : powerCuts.finish((group) => groupCheckers.checkerOf(group));
  return refusal === undefined ? { finish } : rejected(refusal);
}

function invariantsOf(specification: TraceSpecification): Invariants {
  return new Invariants(specification, specification.invariants, specification.properties);
}

function finishAt(frontiers: Frontiers, { options, shards, gaps, powerCuts }: CheckParts): ReadonlySet<string> {
  const unknown = unknownNodes(frontiers);
  // Make no checkpoint while a node is unknown: a check that continued there would not check that node's lines.
  if (unknown.size === 0) {
    const hash = (): string => specificationHash(options.specDirectory, options.module ?? "BlixardTrace");
    const others = { shards: shards.checkpoint(), restarts: powerCuts.restarts };
    options.continuation?.finish([...(options.lost ?? []), ...gaps.ended.keys()], frontiers, hash(), others);
  }
  return unknown;
}

function checkLine(
  placed: PlacedLine,
  groupCheckers: GroupCheckers,
  { options, examination, powerCuts, unreadBefore }: CheckParts,
): Refusal | undefined {
  const { line } = placed;
  powerCuts.addHeader(placed);
  if (line.event === "Header" || !isSelected(line.group, options.group)) {
    examination.remember(placed, undefined);
    return undefined;
  }
  const former = compareWithFormerEpoch(line, groupCheckers.all, examination.coverage);
  if (former !== undefined) return { ...former, placed };
  const checker = groupCheckers.checkerOf(line.group);
  if (checker !== undefined) {
    const before = checker.frontier[0];
    let refusal = powerCuts.check(placed, checker);
    while (refusal !== undefined && powerCuts.assumeLoss(refusal, checker, unreadBefore(line.clock)))
      refusal = powerCuts.check(placed, checker);
    examination.widest = Math.max(examination.widest, checker.widest);
    if (refusal !== undefined) return refusal;
    examination.remember(placed, before);
  } else {
    examination.remember(placed, undefined);
  }
  examination.accepted(placed);
  return undefined;
}

/** Assigns each group to its own checker. */
class GroupCheckers {
  readonly #share: Share;
  readonly #create: (from?: readonly State[]) => GroupChecker;
  readonly #checkers = new Map<string, GroupChecker | undefined>();

  /** `from` contains the states of groups whose lines were checked before. */
  constructor(
    { share = { part: 0, of: 1 } }: RunCheckOptions,
    create: (from?: readonly State[]) => GroupChecker,
    from: Frontiers = new Map(),
  ) {
    this.#share = share;
    this.#create = create;
    for (const [group, states] of from) this.#checkers.set(group, create(states));
  }

  /** The states of all groups, without history that no line can refer to. */
  compactFrontiers(): Frontiers {
    const groups = [...this.#checkers.keys()];
    for (const group of groups) if (isLongGivenUp(group, groups)) this.#checkers.delete(group);
    for (const checker of this.#checkers.values()) checker?.dropHistory();
    return new Map(
      [...this.#checkers].flatMap(([group, checker]) => (checker === undefined ? [] : [[group, checker.frontier]])),
    );
  }

  get all(): ReadonlyMap<string, GroupChecker | undefined> {
    return this.#checkers;
  }

  /** Continues each group with a new checker, after the specification has changed. */
  renew(): void {
    for (const [group, checker] of this.#checkers) this.#checkers.set(group, checker && this.#create(checker.frontier));
  }

  change(next: (state: State) => State): void {
    for (const checker of this.#checkers.values()) checker?.change(next);
  }

  /** Returns undefined if the group belongs to another share, or is forgotten. */
  checkerOf(group: string): GroupChecker | undefined {
    if (!this.#checkers.has(group) && !isLongGivenUp(group, [...this.#checkers.keys()])) {
      const mine = this.#checkers.size % this.#share.of === this.#share.part;
      this.#checkers.set(group, mine ? this.#create() : undefined);
    }
    return this.#checkers.get(group);
  }
}

/** Returns some lines after the rejected one, as far as they can be read. */
function following(iterator: Iterator<PlacedLine>): readonly ContextLine[] {
  const lines: ContextLine[] = [];
  try {
    for (let next = iterator.next(); next.done !== true; next = iterator.next()) {
      lines.push(contextLine(next.value));
      if (lines.length === linesAfter) break;
    }
  } catch (error) {
    if (!(error instanceof TraceFault)) throw error;
  }
  return lines;
}

/** Reports the progress and lets the event loop handle other events. */
async function pause({ options, examination }: CheckParts): Promise<void> {
  options.onProgress?.({ lines: examination.lines, seconds: examination.seconds });
  await new Promise((resolve) => setImmediate(resolve));
  options.signal?.throwIfAborted();
}

/** Returns the verdict for a trace that cannot be read. */
export function faultVerdict(fault: TraceFault, examination: Examination): RejectedVerdict {
  return { kind: "rejected", code: fault.code as RejectedVerdict["code"], ...findingOf(fault, examination) };
}

function overlapVerdict({ placed: { file, number, line }, what }: Overlap, examination: Examination): RejectedVerdict {
  const finding = findingOf(new TraceFault("TRACE_INVALID", file, number, what, overlapAdvice), examination);
  const invariant = "OneEpochAtATime";
  const explanation = explanationOf(
    { law: invariant, facts: what, vms: "vm" in line ? [line.vm] : [] },
    line,
    undefined,
    examination,
  );
  return {
    kind: "rejected",
    code: "INVARIANT_VIOLATED",
    ...finding,
    event: line,
    law: invariant,
    explanation,
    context: [],
  };
}

/** Returns the verdict for a run of which a part was removed unchecked. No single line is the reason. */
export function undecidedVerdict(fault: TraceFault, examination: Examination): UndecidedVerdict {
  return { kind: "undecided", ...findingOf(fault, examination), context: [] };
}

function findingOf(fault: TraceFault, examination: Examination): Finding & Examined {
  const { file, line, place } = fault;
  const examined = examination.summary();
  const what = fault.code === "TRACE_GAP" ? withNamesAndIds(fault.what, namesById(examined.nodes)) : fault.what;
  const next = place.next === undefined ? {} : { next: place.next };
  const nothing = { differences: [], stateBefore: [], stateAfter: [], states: [], after: [] };
  return {
    ...examined,
    file,
    line,
    what,
    ...next,
    ...nothing,
    context: examination.context(),
  };
}
