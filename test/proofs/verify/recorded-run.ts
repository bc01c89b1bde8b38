/** Edits of a recorded honest run, for tests that show which lie the check rejects. */

import type { TraceLine } from "../../../src/trace/event.ts";
import { lineProblem } from "../../../src/trace/schema.ts";
import { verifyLines } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import type { Verdict } from "../../../src/checker/verify/verdict.ts";
import { type Line, type NewLine, renumber } from "../../conformance/sample-files.ts";
import { honestRuns } from "./blind-spots/honest-runs.ts";

/** An event, or a test of a line. */
type Wanted = string | ((line: Line) => boolean);

/** The event of the rejected line, and the law that the verdict names. */
export interface Outcome {
  readonly kind: string;
  readonly event?: string | undefined;
  readonly law?: string | undefined;
}

const runs = honestRuns();
const stamps = new Set(["group", "node", "incarnation", "seq", "clock"]);

export class RecordedRun {
  /** In the order of their clocks. */
  #lines: Line[];

  constructor(name: string) {
    const lines = runs.get(name)!.flatMap((file) => file.lines) as Line[];
    this.#lines = structuredClone(lines).sort((one, other) => one.clock - other.clock);
  }

  all(wanted: Wanted, node?: string): Line[] {
    const matches = typeof wanted === "string" ? ({ event }: Line) => event === wanted : wanted;
    const found = this.#lines.filter((line) => matches(line) && (node === undefined || line.node === node));
    if (found.length === 0) throw new Error(`the run has no such line: ${String(wanted)}`);
    return found;
  }

  first(wanted: Wanted, node?: string): Line {
    return this.all(wanted, node)[0]!;
  }

  last(wanted: Wanted, node?: string): Line {
    return this.all(wanted, node).at(-1)!;
  }

  /** Returns the items of a list in the lines `Apply` of all nodes, such as `diskChanges`. */
  applied<Item = Record<string, unknown>>(list: string): Item[] {
    return this.all("Apply").flatMap((line) => (line[list] ?? []) as Item[]);
  }

  drop(...lines: readonly Line[]): void {
    this.#lines = this.#lines.filter((line) => !lines.includes(line));
  }

  /** Ends the run at `last`, and lets its node write these lines. */
  endWith(last: Line, ...added: readonly NewLine[]): void {
    const { group, node, incarnation, clock } = last;
    const stamped = added.map((line, at) => ({ group, node, incarnation, seq: 0, clock: clock + 1 + at, ...line }));
    this.#lines = [...this.#lines.filter((line) => line.clock <= clock), ...(stamped as Line[])];
  }

  /** Throws if a line is outside the schema, because its rejection would show nothing about the specification. */
  async verdict(): Promise<Verdict> {
    const nodes = new Set(this.#lines.map(({ node }) => node));
    const files = new Map([...nodes].map((node) => [node, this.all(() => true, node)]));
    renumber(files);
    const [problem] = this.#lines.flatMap((line) => lineProblem(line) ?? []);
    if (problem !== undefined) throw new Error(problem);
    const traces = [...files.values()] as unknown as TraceLine[][];
    return verifyLines(traces, { specDirectory: ownSpecDirectory() });
  }

  async outcome(): Promise<Outcome> {
    const verdict = await this.verdict();
    if (verdict.kind === "accepted") return { kind: verdict.kind };
    const invariant = verdict.kind === "rejected" ? (verdict.law ?? verdict.breaks?.law) : undefined;
    return { kind: verdict.kind, event: verdict.event?.event, law: invariant };
  }
}

/** Returns a line without its stamps, so that a node can write it at another place. */
export function again(line: Line): NewLine {
  return Object.fromEntries(Object.entries(line).filter(([field]) => !stamps.has(field))) as NewLine;
}

/** Returns the state of consensus in a line. */
export function consensusOf({ term, role, lastLogIndex, commitIndex }: Line) {
  return { term, role, lastLogIndex: Number(lastLogIndex), commitIndex: Number(commitIndex) };
}
