/** Continues a check at a checkpoint, and collects the content of the next checkpoint. */

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { State } from "../../tla/search/state.ts";
import { readValues, type ValueReference, ValueWriter } from "../../tla/values/value-records.ts";
import type { TraceLine } from "../../../trace/event.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { isShard } from "../../../trace/group-names.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";
import type { Checkpoint, CheckpointContent, CheckpointNode } from "./checkpoint.ts";
import { LineChain } from "./line-chain.ts";
import { readModules } from "../load-specification.ts";
import { knownSoFar, lostNodes } from "../gaps/lost-nodes.ts";
import { withMoreServers } from "./more-servers.ts";
import { OverdueGuests } from "../overdue-guests.ts";
import { knowsGaps, withFormerGaps } from "../gaps/restart-state.ts";
import type { Restart } from "../gaps/restarts.ts";
import type { ShardsCheckpoint } from "./shards-checkpoint.ts";
import type { TraceSpecification } from "../trace-specification.ts";

export type Frontiers = ReadonlyMap<string, readonly State[]>;

/** What a checkpoint keeps besides the states of the groups. */
interface OtherState {
  readonly shards?: ShardsCheckpoint | undefined;
  readonly restarts?: readonly Restart[];
}

export class Continuation {
  /** The checkpoint at which the check begins, or undefined if it begins with the first line. */
  readonly from: Checkpoint | undefined;
  #previous: string;
  readonly #nodes: Map<string, CheckpointNode>;
  /** The next checkpoint, if there were new lines and all were accepted. */
  next: CheckpointContent | undefined;
  readonly #chains = new Map<string, { readonly name: string; readonly chain: LineChain }>();
  #members: readonly string[];
  readonly #overdue: OverdueGuests;
  #lines = 0;

  constructor(from?: Checkpoint) {
    this.from = from;
    this.#nodes = new Map(from?.nodes.map((node) => [node.node, node]));
    this.#previous = from?.hash ?? "";
    this.#members = from?.members ?? [];
    this.#overdue = new OverdueGuests(from?.overdue);
    for (const node of this.#nodes.values())
      this.#chains.set(node.node, { name: node.name, chain: new LineChain(node) });
  }

  /** The nodes whose lines were checked before. */
  get nodes(): Iterable<CheckpointNode> {
    return this.#nodes.values();
  }

  /** The nodes whose traces were lost before. */
  get lost(): readonly string[] {
    return this.from?.lost ?? [];
  }

  get members(): readonly string[] {
    return this.#members;
  }

  /** Returns the number of the last line of `node` that was checked before. */
  readUpTo(node: string): number {
    return this.#nodes.get(node)?.seq ?? 0;
  }

  /** Returns whether `add` would say that the line was checked before. */
  wasChecked({ node, seq }: TraceLine): boolean {
    return seq <= this.readUpTo(node);
  }

  /**
   * Handles the header of a node that lost already checked lines before its restart, and reuses their numbers. The
   * lines from this header on count as new. Returns the header with `lostFromSeq`, or undefined if none were lost.
   */
  rewind(placed: PlacedLine): PlacedLine | undefined {
    const { node, seq, incarnation } = placed.line;
    const start = this.#nodes.get(node);
    if (start === undefined || seq > start.seq || incarnation <= (start.incarnation ?? Infinity)) return undefined;
    this.#nodes.set(node, { ...start, seq: seq - 1 });
    this.#chains.set(node, { name: start.name, chain: new LineChain() });
    return { ...placed, lostFromSeq: seq };
  }

  addNode(node: string, name: string): void {
    if (!this.#chains.has(node)) this.#chains.set(node, { name, chain: new LineChain() });
  }

  /** Adds the next line. Returns true if it was checked before. */
  add(placed: PlacedLine): boolean {
    const wasChecked = this.#chains.get(placed.line.node)?.chain.add(placed) ?? false;
    if (wasChecked) return true;
    this.#lines++;
    const { line } = placed;
    this.#members = membersIn(line) ?? this.#members;
    if (line.event === "FindOverdueVm") this.#overdue.add(line, this.#chains.get(line.node)?.name ?? line.node);
    return false;
  }

  /** Notes that `next` was written as `checkpoint`, so that the following one refers to it. */
  wrote({ hash }: Checkpoint): void {
    this.#previous = hash;
    this.next = undefined;
  }

  /** Returns the states of the checkpoint for `specification`, which may have more servers. */
  begin(specification: TraceSpecification): Frontiers {
    const { from } = this;
    if (from === undefined) return new Map();
    const [initial] = specification.initialStates();
    if (initial === undefined || from.variables.some((name) => !initial.variables.includes(name))) {
      const what = `checkpoint ${from.number} was written with another specification`;
      const next = "Use the version of blixard that wrote it, or --from-start.";
      throw new TraceFault("TRACE_INVALID", `checkpoint ${from.number}`, 0, what, next);
    }
    const valueOf = readValues(from.records);
    const known = [...this.#nodes.values()];
    const former = new Set([...this.#nodes.keys(), ...lostNodes(knownSoFar(from.lost, known), known)]);
    // A variable that the checkpoint lacks gets its initial value: it concerns only lines of a newer specification.
    const stateOf = (references: readonly ValueReference[]): State => {
      const values = initial.variables.map((name) => {
        const reference = references[from.variables.indexOf(name)];
        return reference === undefined ? initial.get(name) : valueOf(reference);
      });
      const state = withMoreServers(new State(initial.table, values), initial, former);
      return knowsGaps(state) && !from.variables.includes("unseen") ? withFormerGaps(state, specification) : state;
    };
    return new Map(Object.entries(from.groups).map(([group, states]) => [group, states.map(stateOf)]));
  }

  /** Makes the next checkpoint. `frontiers` contains the states after all lines. */
  finish(
    lost: readonly string[],
    frontiers: Frontiers,
    specification: string,
    { shards, restarts = [] }: OtherState = {},
  ): void {
    const { from } = this;
    if (this.#lines === 0) return;
    const writer = new ValueWriter();
    const groups = [...frontiers].map(([group, states]) => [
      group,
      states.map(({ values }) => values.map((value) => writer.add(value))),
    ]);
    this.next = {
      form: "blixard-checkpoint-1",
      previous: this.#previous,
      specification,
      lines: (from?.lines ?? 0) + this.#lines,
      nodes: [...this.#chains].map(([node, { name, chain }]) => ({ node, name, ...chain.position })),
      members: this.#members,
      lost: [...new Set([...this.lost, ...lost])],
      variables: [...frontiers.values()][0]?.[0]?.variables ?? [],
      groups: Object.fromEntries(groups) as CheckpointContent["groups"],
      records: writer.records,
      ...(shards && { shards }),
      ...this.#overdue.field,
      ...(restarts.length > 0 && { restarts }),
    };
  }
}

function membersIn(line: TraceLine): readonly string[] | undefined {
  if (!("voters" in line) || isShard(line.group)) return undefined;
  return [...line.voters, ...("learners" in line ? line.learners : [])];
}

/** Returns the hash of the specification `module` in `directory`. */
export function specificationHash(directory: string, module: string): string {
  const hash = createHash("sha256").update(readFileSync(join(directory, `${module}.cfg`)));
  for (const [name, text] of readModules(directory, module)) hash.update(name).update(text);
  return hash.digest("hex");
}
