/** A story in which some nodes have removed their first lines, with edits of what follows. */

import { vi } from "vitest";
import { MemoryTrace } from "../../../src/sim/node/memory-trace.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { lineProblem } from "../../../src/trace/schema.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import { type Line, type NewLine, renumber } from "../../conformance/sample-files.ts";
import { play } from "../simulation/stories.ts";
import { consensusOf } from "./recorded-run.ts";
import { verifyRest, withoutFirst } from "./removed-lines.ts";

export type Story = Parameters<typeof play>[0];

const played = new Map<Story, readonly Line[]>();

/** Returns the lines in the order of their clocks. Nodes write `Resume` often, so a gap can end anywhere. */
function linesOf(story: Story): readonly Line[] {
  const { open } = MemoryTrace.prototype;
  const spy = vi.spyOn(MemoryTrace.prototype, "open").mockImplementation(function (this: MemoryTrace, ...parts) {
    return Object.defineProperty(open.apply(this, parts), "files", { get: () => this.written >> 1 });
  });
  try {
    const lines = [...play(story).values()].flat();
    return lines.map((line) => ({ ...line, clock: line.clock * 2 })).sort((one, other) => one.clock - other.clock);
  } finally {
    spy.mockRestore();
  }
}

export class RunWithGap {
  #lines: Line[];
  /** The first lines after the gaps. */
  readonly #starts: Line[] = [];
  /** The nodes whose last lines count as missing. */
  readonly lost: string[] = [];

  constructor(story: Story) {
    if (!played.has(story)) played.set(story, linesOf(story));
    this.#lines = structuredClone([...played.get(story)!]);
  }

  /** Returns the lines of a node with these values. */
  all(node: string, event: string, fields: object = {}): Line[] {
    const wanted = Object.entries({ node, event, ...fields });
    return this.#lines.filter((line) => wanted.every(([field, value]) => line[field] === value));
  }

  first(node: string, event: string, fields: object = {}): Line {
    const [line] = this.all(node, event, fields);
    if (line === undefined) throw new Error(`${node} has no ${event} with ${JSON.stringify(fields)}`);
    return line;
  }

  /** Returns the items of a list in the lines `Apply` of all nodes, such as `diskChanges`. */
  applied(list: string): Record<string, unknown>[] {
    return this.#lines.flatMap((line) => (line.event === "Apply" ? (line[list] ?? []) : []) as []);
  }

  /** Returns the state of consensus at the end of the run. */
  stateOf(node: string) {
    return consensusOf(this.#lines.findLast((line) => line.node === node && "role" in line)!);
  }

  /** Removes the lines of a node before this one. */
  gapBefore(line: Line): Line {
    this.#starts.push(line);
    return line;
  }

  /** Removes the lines of a node before its first state that `fits`, and returns that line. */
  gap(node: string, fits: (state: Line) => boolean = () => true): Line {
    return this.gapBefore(this.all(node, "Resume").find(fits)!);
  }

  drop(...lines: readonly Line[]): void {
    this.#lines = this.#lines.filter((line) => !lines.includes(line));
  }

  endAt(last: Line): void {
    this.#lines = this.#lines.filter(({ node, clock }) => clock < last.clock + (node === last.node ? 1 : 0));
  }

  /** Lets a node write no line from the first one that `fits` on. */
  silence(node: string, fits: (line: Line) => boolean): void {
    const { clock } = this.#lines.find((line) => line.node === node && fits(line)) ?? { clock: Infinity };
    this.#lines = this.#lines.filter((line) => line.node !== node || line.clock < clock);
  }

  /** Adds a line at the end of the run. */
  add(node: string, content: NewLine): Line {
    const { incarnation } = this.#lines.findLast((line) => line.node === node)!;
    const line = { ...content, group: "meta", node, incarnation, seq: 0, clock: this.#lines.at(-1)!.clock + 2 };
    this.#lines.push(line);
    return line;
  }

  /** Ends the run with another line in the place of this one. */
  replace(line: Line, content: NewLine): void {
    this.endAt(line);
    this.drop(line);
    this.add(line.node, content);
  }

  /** Returns the event of the line that the check rejects, and the report. */
  async outcome(): Promise<{ readonly rejected: string | undefined; readonly report: string }> {
    const nodes = new Set(this.#lines.map(({ node }) => node));
    // Otherwise the missing end of another trace could explain a lie in the last line.
    for (const node of nodes) if (!this.lost.includes(node)) this.add(node, { event: "CloseTrace" });
    const files = new Map([...nodes].map((node) => [node, this.#lines.filter((line) => line.node === node)]));
    renumber(files);
    const [problem] = this.#lines.flatMap((line) => lineProblem(line) ?? []);
    if (problem !== undefined) throw new Error(problem);
    const traces = [...files.values()].map((lines) => {
      const start = lines.findIndex((line) => this.#starts.includes(line));
      return withoutFirst(lines as unknown as TraceLine[], Math.max(start, 0));
    });
    const verdict = await verifyRest(traces, this.lost);
    const rejected = verdict.kind === "rejected" ? (verdict.event?.event ?? verdict.code) : undefined;
    return { rejected, report: verdictText(verdict) };
  }
}
