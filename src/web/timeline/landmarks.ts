/** Reads the trace of one node line by line, and keeps the few lines that one workload's timeline needs. */

import type { Past } from "../../core/state-machine/model/vms/life-index.ts";
import type { TraceLine } from "../../trace/event.ts";

/** The workload of a timeline. */
export type Subject = Pick<Past<unknown>, "uuid" | "name">;

export function isAbout({ uuid, name }: Subject, line: { readonly vm: string; readonly uuid: string }): boolean {
  return uuid === null ? line.vm === name : line.uuid === uuid;
}

/** The step of a leader that has decided entries, and the followers that had stored them. */
export interface Commit {
  readonly line: TraceLine;
  readonly after: number;
  readonly upTo: number;
  readonly matched: ReadonlyMap<string, number>;
}

/** One start of a daemon. */
export interface Incarnation {
  readonly startMs: number;
  /** The clock of the first line that has received a message. */
  heardClock: number | null;
}

export interface Landmark {
  readonly line: TraceLine;
  readonly incarnation: Incarnation;
  /** For `Apply`: the leader as this node knew it, and its own recent decisions if it led. */
  readonly leader: string;
  readonly commits: readonly Commit[];
}

/** Number of commits to remember. `Apply` follows its commit within a few steps. */
const recentCommits = 16;
const mostLandmarks = 20_000;

export class Landmarks {
  readonly all: Landmark[] = [];
  /** The name in the header of the trace. */
  name = "";
  readonly #subject: Subject;
  #incarnation: Incarnation & { readonly number: number } = { number: 0, startMs: 0, heardClock: null };
  #leader = "";
  #commitIndex = 0;
  #commits: readonly Commit[] = [];
  readonly #matched = new Map<string, number>();

  constructor(subject: Subject) {
    this.#subject = subject;
  }

  add(line: TraceLine): void {
    if (line.event === "Header") {
      this.name = line.name;
      if (line.incarnation !== this.#incarnation.number)
        this.#incarnation = { number: line.incarnation, startMs: line.timeMs, heardClock: null };
      return;
    }
    if ("from" in line) this.#incarnation.heardClock ??= line.clock;
    this.#followConsensus(line);
    if (!this.#concerns(line)) return;
    this.all.push({ line, incarnation: this.#incarnation, leader: this.#leader, commits: this.#commits });
    if (this.all.length > mostLandmarks) this.all.splice(0, mostLandmarks / 10);
  }

  #followConsensus(line: TraceLine): void {
    if (!("role" in line)) return;
    if (line.event === "BecomeLeader") this.#matched.clear();
    if (line.event === "HandleAppendEntriesRequest" && line.success) this.#leader = line.from;
    if (line.event === "HandleAppendEntriesResponse" && line.success)
      this.#matched.set(line.from, Math.max(line.matchIndex, this.#matched.get(line.from) ?? 0));
    if (line.role === "Leader") this.#leader = line.node;
    if (line.event === "AdvanceCommitIndex") {
      const commit = { line, after: this.#commitIndex, upTo: line.commitIndex, matched: new Map(this.#matched) };
      this.#commits = [...this.#commits.slice(1 - recentCommits), commit];
    }
    this.#commitIndex = line.commitIndex;
  }

  #concerns(line: TraceLine): boolean {
    if (line.event === "Apply")
      return line.leaseChanges !== undefined || line.vmChanges.some((change) => isAbout(this.#subject, change));
    if (line.event === "Restart") return line.incarnation > 1;
    return "vm" in line ? isAbout(this.#subject, line) : line.event === "ExpireLease" || line.event === "LoseLease";
  }
}
