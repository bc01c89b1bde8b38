/** Generates traces of any length: a real beginning, followed by repeated writes with increasing numbers. */

import { createHash } from "node:crypto";
import { present } from "../../../../src/base/assert.ts";
import { simulate } from "../../../../src/sim/simulate.ts";
import type { TraceLine } from "../../../../src/trace/event.ts";

/** The fields of a trace line with any event. The schema is checked when the line is read. */
type Fields = Readonly<Record<string, unknown>>;

/** A trace of three idle nodes. Every further write is committed, applied and reported to all nodes. */
export class LongTrace {
  /** The number of lines so far. */
  lines = 0;
  readonly #onLine: (node: string, line: TraceLine) => void;
  readonly #seq = new Map<string, number>();
  readonly #leader: string;
  readonly #term: number;
  #clock = 0;
  #index: number;

  /** `onLine` receives all lines in a possible order. */
  constructor(onLine: (node: string, line: TraceLine) => void) {
    this.#onLine = onLine;
    const { lines, problems } = simulate({ seed: 1, nodes: 3, seconds: 20, faults: [], clients: 0 });
    if (problems.length > 0) throw new Error(problems.join("; "));
    for (const line of lines.flatMap((node) => node.lines).sort((a, b) => a.clock - b.clock)) {
      this.#seq.set(line.node, line.seq);
      this.#clock = line.clock;
      this.lines += 1;
      onLine(line.node, line);
    }
    const last = present(
      lines.flatMap((node) => node.lines).findLast((line) => "role" in line && line.role === "Leader"),
      "somebody leads",
    );
    if (!("term" in last) || !("lastLogIndex" in last)) throw new Error("a leader's line tells its term and its log");
    this.#leader = last.node;
    this.#term = last.term;
    this.#index = last.lastLogIndex;
  }

  get nodes(): readonly string[] {
    return [...this.#seq.keys()];
  }

  get #followers(): readonly string[] {
    return this.nodes.filter((node) => node !== this.#leader);
  }

  /** Adds the 17 lines of one write with `count` commands. */
  write(count: number): void {
    const before = this.#index;
    const after = before + count;
    const entries = [{ kind: "command", term: this.#term, count }];
    const request = { prevLogIndex: before, prevLogTerm: this.#term, entries, leaderCommit: before };
    const heartbeat = { prevLogIndex: after, prevLogTerm: this.#term, entries: [], leaderCommit: after };
    const from = { from: this.#leader, messageTerm: this.#term };
    this.#index = after;
    this.#addLeaderLine("ClientRequest", { entries }, before);
    for (const to of this.#followers) this.#addLeaderLine("AppendEntries", { to, ...request }, before);
    this.#addLeaderLine("Persist", { count: 1 }, before);
    for (const node of this.#followers) {
      this.#addFollowerLine(
        node,
        "HandleAppendEntriesRequest",
        { ...from, ...request, success: true, matchIndex: after },
        before,
      );
      this.#addFollowerLine(node, "Persist", { count: 1 }, before);
    }
    const [first = "", second = ""] = this.#followers;
    const answer = { messageTerm: this.#term, success: true, matchIndex: after };
    this.#addLeaderLine("HandleAppendEntriesResponse", { from: first, ...answer }, before);
    this.#addLeaderLine("AdvanceCommitIndex", {}, after);
    this.#apply(this.#leader);
    for (const to of this.#followers) this.#addLeaderLine("AppendEntries", { to, ...heartbeat }, after);
    this.#addLeaderLine("HandleAppendEntriesResponse", { from: second, ...answer }, after);
    for (const node of this.#followers) {
      this.#addFollowerLine(
        node,
        "HandleAppendEntriesRequest",
        { ...from, ...heartbeat, success: true, matchIndex: after },
        after,
      );
      this.#apply(node);
    }
  }

  /** Makes a follower receive an earlier message again: `count` entries after the index `before`. */
  receiveAgain(before: number, count: number, from = this.#leader): void {
    const node = present(this.#followers[0], "there are followers");
    const entries = [{ kind: "command", term: this.#term, count }];
    const request = { prevLogIndex: before, prevLogTerm: this.#term, entries, leaderCommit: before };
    this.#addFollowerLine(
      node,
      "HandleAppendEntriesRequest",
      { from, messageTerm: this.#term, ...request, success: true, matchIndex: before + count },
      this.#index,
    );
  }

  /** The last index of the log. */
  get index(): number {
    return this.#index;
  }

  #addLeaderLine(event: string, fields: Fields, commitIndex: number): void {
    this.#addLine(this.#leader, event, { ...fields, ...this.#state("Leader", commitIndex) });
  }

  #addFollowerLine(node: string, event: string, fields: Fields, commitIndex: number): void {
    this.#addLine(node, event, { ...fields, ...this.#state("Follower", commitIndex) });
  }

  #state(role: string, commitIndex: number): Fields {
    return { term: this.#term, role, lastLogIndex: this.#index, commitIndex };
  }

  #apply(node: string): void {
    const digest = createHash("sha256").update(String(this.#index)).digest("hex").slice(0, 16);
    this.#addLine(node, "Apply", {
      index: this.#index,
      digests: [{ index: this.#index, digest }],
      vmChanges: [],
      configurations: [],
    });
  }

  #addLine(node: string, event: string, fields: Fields): void {
    const seq = present(this.#seq.get(node), "the node is known") + 1;
    this.#seq.set(node, seq);
    this.lines += 1;
    this.#onLine(node, {
      group: "meta",
      node,
      incarnation: 1,
      seq,
      clock: ++this.#clock,
      event,
      ...fields,
    } as unknown as TraceLine);
  }
}
