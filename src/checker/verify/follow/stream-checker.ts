/** Checks the lines of a running cluster, to which nodes may be added. */

import type { Value } from "../../tla/values/values.ts";
import type { State } from "../../tla/search/state.ts";
import { isLongGivenUp, isSelected, isShard } from "../../../trace/group-names.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";
import type { TraceGap } from "../../../trace/transfer/trace-period.ts";
import type { Frontiers } from "../checkpoints/continuation.ts";
import type { StepCounter } from "../coverage.ts";
import type { Examination } from "../explanations/examination.ts";
import { compareWithFormerEpoch } from "../former-epoch.ts";
import { GroupChecker } from "../group-checker.ts";
import { Invariants } from "../invariants.ts";
import { loadTraceSpecification } from "../load-specification.ts";
import { knownSoFar, lostNodes, lostText } from "../gaps/lost-nodes.ts";
import { PowerCuts, type Refusal } from "../gaps/power-cuts.ts";
import { CutTraces, unknownNodes, withUnknown } from "../gaps/removed-lines.ts";
import { constantsFor } from "../run-check.ts";
import { ShardCheck } from "../shard-check.ts";
import { DuplicateNames } from "../explanations/duplicate-names.ts";
import type { TraceSpecification } from "../trace-specification.ts";
import { withMoreServers } from "../checkpoints/more-servers.ts";
import type { RunCheckOptions } from "../check-options.ts";
import type { TracedNode } from "../traced-node.ts";
import { SkippedLines, type SkippingCheckpoint } from "./skipped-lines.ts";

const defaultBound = 64;

export class StreamChecker {
  /** Gets the lines that `check` has allowed. */
  readonly shards: ShardCheck;
  readonly skipped: SkippedLines;
  readonly powerCuts: PowerCuts;
  readonly #options: RunCheckOptions;
  readonly #examination: Examination;
  readonly #groups = new Map<string, GroupChecker>();
  #names = new DuplicateNames([]);
  #servers: ReadonlySet<string> = new Set();
  #lost: ReadonlySet<string> = new Set();
  /** Ids of the nodes that were found to be lost, besides those in the options. */
  readonly #foundLost = new Set<string>();
  /** The warnings about lines that are lost, with their nodes. */
  readonly gaps: { readonly node: string; readonly text: string }[] = [];
  /** Ids of the nodes that count as lost for the time being. The verdict is provisional if there are any. */
  readonly without = new Set<string>();
  #known: readonly TracedNode[] = [];
  /** Nodes that have removed lines which were not checked. */
  cut = new CutTraces([]);
  #specification: TraceSpecification | undefined;
  #invariants: Invariants | undefined;
  #countStep: StepCounter | undefined;
  /** Evaluations for the specifications with fewer servers. */
  #formerEvaluations = 0;

  constructor(options: RunCheckOptions, examination: Examination) {
    this.#options = options;
    this.#examination = examination;
    this.shards = new ShardCheck(options, examination);
    const from: SkippingCheckpoint | undefined = options.continuation?.from;
    this.skipped = new SkippedLines(from);
    this.powerCuts = new PowerCuts({
      mayLoseLines: true,
      continuation: options.continuation,
      onStep: (...step) => this.#countStep?.(...step),
      onGap: (...gap) => this.#addGap(...gap),
    });
  }

  /** The constants of the specification. */
  constants: ReadonlyMap<string, Value> = new Map();

  /** Undefined before the first call of `include`. */
  get specification(): TraceSpecification | undefined {
    return this.#specification;
  }

  get servers(): ReadonlySet<string> {
    return this.#servers;
  }

  /** The nodes whose traces are lost, by name or id. */
  get lost(): readonly string[] {
    return [...(this.#options.lost ?? []), ...this.#foundLost];
  }

  get foundLost(): ReadonlySet<string> {
    return this.#foundLost;
  }

  /** The nodes in whose missing lines a step of shards may have its cause. */
  get incomplete(): ReadonlySet<string> {
    return new Set([...this.#lost, ...this.gaps.map(({ node }) => node)]);
  }

  isLost(node: string): boolean {
    return this.#lost.has(node);
  }

  nameOf(id: string): string {
    return this.#known.find(({ node }) => node === id)?.name ?? id;
  }

  /**
   * Treats `nodes` as lost from the next `include` on: messages from them are accepted without a line that sent them.
   */
  lose(nodes: readonly string[]): void {
    for (const node of nodes) this.#foundLost.add(node);
  }

  /** Skips the lines of a node until one of them contains its state. `why` names the lines that are missing. */
  loseTrack(node: string, why: string): void {
    this.#addGap(node, why);
    for (const checker of this.#groups.values()) checker.change((state) => withUnknown(state, node));
  }

  /** Gets past a line that is not allowed: forgets the state of its group, until the nodes resume. */
  skipFrom(placed: PlacedLine): void {
    const { line } = placed;
    const [initial] = this.#specification?.initialStates() ?? [];
    this.#groups.set(line.group, this.#checkerFrom([[...this.#servers].reduce(withUnknown, initial as State)]));
    this.skipped.begin(line, this.#servers);
    this.powerCuts.forget(line.group);
    this.shards.add(placed);
  }

  /** The nodes that have not resumed since `skipFrom`, in a group that needs them. */
  get resuming(): readonly string[] {
    const { openNodes } = this.skipped;
    return openNodes.size === 0 ? [] : [...this.unknownIn(this.#frontiers)].filter((node) => openNodes.has(node));
  }

  /** See `PowerCuts.assumeLoss`. */
  assumeLoss(refusal: Refusal, unread: readonly string[]): boolean {
    return this.powerCuts.assumeLoss(refusal, this.#checkerOf(refusal.placed.line.group), unread);
  }

  /** Checks the lines that a power cut has postponed. No further line may follow. */
  finish(): Refusal | undefined {
    return this.powerCuts.finish((group) => this.#groups.get(group));
  }

  /** Returns the nodes that are not lost and whose state is unknown. */
  unknownIn(frontiers: Frontiers): ReadonlySet<string> {
    return new Set([...unknownNodes(frontiers)].filter((node) => !this.#lost.has(node)));
  }

  /**
   * Adds those of `nodes` that are new. This must happen before a line names them. A node that the user has declared
   * lost is checked as usual as long as `hasLines` is true for it.
   */
  async include(nodes: readonly TracedNode[], hasLines: (node: string) => boolean = () => false): Promise<void> {
    const { continuation } = this.#options;
    const checked = [...(continuation?.nodes ?? [])];
    for (const { node, name } of nodes) {
      this.#examination.addNode(node, name);
      continuation?.addNode(node, name);
    }
    const known = (this.#known = [...new Map([...checked, ...nodes].map((one) => [one.node, one])).values()]);
    const idsOf = (named: readonly string[] = []): readonly string[] => [...lostNodes(knownSoFar(named, known), known)];
    const isCut = (id: string): boolean => nodes.some(({ node, removedLines = 0 }) => node === id && removedLines > 0);
    const ended = idsOf(this.#options.lost).filter((node) => this.#lost.has(node) || isCut(node) || !hasLines(node));
    const lost = new Set([...idsOf(continuation?.lost), ...ended, ...this.#foundLost, ...this.without]);
    this.cut = new CutTraces(nodes.filter(({ node }) => !lost.has(node)));
    const servers = new Set([...this.#servers, ...known.map(({ node }) => node), ...lost]);
    if (servers.size === this.#servers.size && lost.size === this.#lost.size) return;
    const newlyLost = [...lost].filter((node) => !this.#lost.has(node) && !this.without.has(node));
    const lostGaps = newlyLost.map((node) => ({ node, text: lostText(node, known) }));
    this.gaps.push(...lostGaps);
    this.#examination.warnings.push(...lostGaps.map(({ text }) => text));
    this.#lost = lost;
    for (const node of this.cut.ids) if (!this.#servers.has(node)) this.shards.loseTrack(node);
    this.#names = new DuplicateNames(nodes, continuation?.members);
    const former = this.#servers;
    const { specDirectory, module = "BlixardTrace", interpret } = this.#options;
    const constants = (this.constants = constantsFor(servers, lost, this.cut.ids));
    const specification = await loadTraceSpecification(specDirectory, module, constants, interpret);
    this.#specification = specification;
    this.#servers = servers;
    this.#formerEvaluations += this.#invariants?.evaluations ?? 0;
    const invariants = (this.#invariants = new Invariants(
      specification,
      specification.invariants,
      specification.properties,
    ));
    this.#examination.invariants = invariants.invariants;
    this.#examination.properties = invariants.properties;
    this.#countStep = this.#examination.coverage.counterFor(specification);
    if (former.size === 0) {
      for (const [group, states] of continuation?.begin(specification) ?? [])
        this.#groups.set(group, this.#checkerFrom(states));
      return;
    }
    const [initial] = specification.initialStates();
    for (const [group, { frontier }] of this.#groups) {
      const states = frontier.map((state) => withMoreServers(state, initial as State, former));
      this.#groups.set(group, this.#checkerFrom(states));
    }
  }

  /** The states of all groups, without history that no line can refer to. */
  compactFrontiers(): Frontiers {
    for (const group of [...this.#groups.keys()].filter((one) => this.#isForgotten(one))) this.#groups.delete(group);
    for (const checker of this.#groups.values()) checker.dropHistory();
    return this.#frontiers;
  }

  get #frontiers(): Frontiers {
    return new Map([...this.#groups].map(([group, { frontier }]) => [group, frontier]));
  }

  /** Checks the next line. If it is not allowed, returns the reason, and the line can be checked again later. */
  check(placed: PlacedLine): Refusal | undefined {
    const examination = this.#examination;
    const { line } = placed;
    const { group } = this.#options;
    this.#names.check(placed);
    this.powerCuts.addHeader(placed);
    const isSkipped =
      !isSelected(line.group, group) || (!this.#groups.has(line.group) && this.#isForgotten(line.group));
    if (line.event === "Header" || isSkipped) {
      examination.read(line);
      examination.remember(placed, undefined);
      return undefined;
    }
    const former = compareWithFormerEpoch(line, this.#groups, examination.coverage);
    if (former !== undefined) return { ...former, placed };
    const checker = this.#checkerOf(line.group);
    const [before] = checker.frontier;
    const refusal = this.powerCuts.check(placed, checker);
    examination.widest = Math.max(examination.widest, checker.widest);
    examination.evaluations = this.#formerEvaluations + (this.#invariants?.evaluations ?? 0);
    if (refusal !== undefined) return refusal;
    examination.read(line);
    examination.remember(placed, before);
    if (!this.skipped.skips(line)) examination.accepted(placed);
    this.shards.add(placed);
    return undefined;
  }

  #addGap(node: string, why: string, gap?: TraceGap): void {
    this.gaps.push({ node, text: this.#examination.addGap(node, why, gap) });
    this.shards.loseTrack(node);
  }

  #isForgotten(group: string): boolean {
    return isShard(group) && isLongGivenUp(group, [...this.#groups.keys()]);
  }

  #checkerOf(group: string): GroupChecker {
    let checker = this.#groups.get(group);
    if (checker === undefined) this.#groups.set(group, (checker = this.#checkerFrom()));
    return checker;
  }

  #checkerFrom(states?: readonly State[]): GroupChecker {
    if (this.#specification === undefined || this.#invariants === undefined)
      throw new Error("a line is checked after its node was included");
    return new GroupChecker(this.#specification, this.#invariants, this.#options.bound ?? defaultBound, states);
  }
}
