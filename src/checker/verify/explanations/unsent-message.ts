/**
 * Explains a line that receives a message which no line has sent. The specification knows every message that was sent,
 * and those that still wait for the disk of their sender. The nearest of them shows which node is wrong, and in what.
 */

import { counted } from "../../../base/counted.ts";
import { equal, fromJson, setOf, type Value } from "../../tla/values/values.ts";
import type { TracedEntries, TraceLine } from "../../../trace/event.ts";
import { elements, type Facts, field, items } from "./state-facts.ts";

type Receipt = Extract<TraceLine, { readonly messageTerm: number }>;

/** The fields of a message in `Raft.tla` besides its type, sender and receiver. Indices are those of the trace. */
type Content = Readonly<Record<string, number | boolean | readonly TracedEntries[]>>;

interface Candidate {
  /** The message has not left its sender, because the write before it is not durable. */
  readonly isWaiting: boolean;
  readonly mismatches: readonly Mismatch[];
}

interface Mismatch {
  /** What the known message has, and what the line has in its place. */
  readonly text: string;
  readonly distance: number;
  /** For entries: the first one whose term differs. */
  readonly conflict?: { readonly index: number; readonly sentTerm: number; readonly term: number };
}

const fieldWords: Readonly<Record<string, string>> = {
  term: "the term",
  lastLogIndex: "the last index",
  lastLogTerm: "the last term",
  prevLogIndex: "the previous index",
  prevLogTerm: "the previous term",
  leaderCommit: "the commit index",
  matchIndex: "the match index",
};

const indexFields = new Set(["lastLogIndex", "prevLogIndex", "leaderCommit", "matchIndex"]);

const nouns: Readonly<Record<string, string>> = {
  RequestVoteRequest: "a vote request",
  RequestVoteResponse: "a vote",
  AppendEntriesResponse: "an acknowledgement",
};

/** Returns the facts, or undefined if the sender has no message of this type. `step` says what the line does. */
export function unsentMessage(line: TraceLine, facts: Facts, step: string): string | undefined {
  if (!("messageTerm" in line)) return undefined;
  const { node, from } = line;
  const [nearest] = candidatesFor(line, facts).toSorted(byNearness);
  if (nearest === undefined) return undefined;
  const { isWaiting, mismatches } = nearest;
  if (mismatches.length === 0) {
    const early = `${from} sends ${nouns[typeOf(line)] ?? "a message"} before its write is on its disk`;
    return isWaiting ? `${early}: ${step}, and no line of ${from} has completed that write` : undefined;
  }
  const kept = keptConflict(line, mismatches, facts);
  if (kept !== undefined)
    return `${node} keeps its entry ${kept.index} of term ${kept.term}, although ${from} has sent one of term ${kept.sentTerm}`;
  const which = isWaiting ? "waits for its disk, and has" : "has";
  const fields = mismatches.map(({ text }) => text).join(", and ");
  return `${step}, but no line of ${from} sends this message; the nearest one ${which} ${fields}`;
}

function typeOf({ event }: Receipt): string {
  return event.replace(/^Handle/, "");
}

function candidatesFor(line: Receipt, facts: Facts): readonly Candidate[] {
  const { node, from } = line;
  const isAlike = (message: Value): boolean =>
    field(message, "type") === typeOf(line) && field(message, "from") === from && field(message, "to") === node;
  const candidates = (messages: readonly Value[], isWaiting: boolean): readonly Candidate[] =>
    messages.filter(isAlike).map((message) => ({ isWaiting, mismatches: mismatchesOf(line, message, facts) }));
  const waiting = items(facts.at("pending", from)).flatMap((write) => elements(field(write, "waiting")));
  return [...candidates(waiting, true), ...candidates(elements(facts.variable("messages")), false)];
}

function byNearness(one: Candidate, other: Candidate): number {
  const distance = ({ mismatches }: Candidate): number => mismatches.reduce((sum, next) => sum + next.distance, 0);
  return one.mismatches.length - other.mismatches.length || distance(one) - distance(other);
}

function contentOf(line: Receipt): Content {
  const term = line.messageTerm;
  switch (line.event) {
    case "HandlePreVoteRequest":
      return { term, lastLogIndex: line.lastLogIndexAsked, lastLogTerm: line.lastLogTermAsked };
    case "HandleRequestVoteRequest": {
      const { lastLogIndexAsked: lastLogIndex, lastLogTermAsked: lastLogTerm, transfer } = line;
      return { term, lastLogIndex, lastLogTerm, transfer };
    }
    case "HandlePreVoteResponse":
    case "HandleRequestVoteResponse":
      return { term, voteGranted: line.granted };
    case "HandleAppendEntriesRequest": {
      const { prevLogIndex, prevLogTerm, entries, leaderCommit } = line;
      return { term, prevLogIndex, prevLogTerm, entries, leaderCommit };
    }
    case "HandleAppendEntriesResponse":
      return { term, success: line.success, matchIndex: line.matchIndex };
    default:
      return { term };
  }
}

function mismatchesOf(line: Receipt, message: Value, facts: Facts): readonly Mismatch[] {
  const content = contentOf(line);
  return Object.entries(content).flatMap(([name, received]) => {
    const known = field(message, name);
    if (typeof received === "object") return entriesMismatch(received, items(known), Number(content["prevLogIndex"]));
    const sent = indexFields.has(name) ? facts.traceIndex(Number(known)) : known;
    if (sent === received) return [];
    const text = `${fieldWords[name] ?? name} ${String(sent)}, not ${received}`;
    return [{ text, distance: Math.abs(Number(sent) - Number(received)) }];
  });
}

/** `previous` is the index before the first entry. */
function entriesMismatch(
  runs: readonly TracedEntries[],
  sent: readonly Value[],
  previous: number,
): readonly Mismatch[] {
  const count = runs.reduce((sum, run) => sum + run.count, 0);
  if (count !== sent.length) {
    const text = `${counted(sent.length, "entry", "entries")}, not ${count}`;
    return [{ text, distance: Math.abs(sent.length - count) }];
  }
  const received = runs.flatMap((run) => Array.from({ length: run.count }, () => run));
  const at = received.findIndex((entry, place) => !isSameEntry(entry, sent[place]));
  const term = received[at]?.term;
  if (term === undefined) return [];
  const index = previous + at + 1;
  const sentTerm = Number(field(sent[at], "term"));
  if (sentTerm === term) return [{ text: `another content in entry ${index}`, distance: 0 }];
  return [
    { text: `the term ${sentTerm} in entry ${index}, not ${term}`, distance: 0, conflict: { index, sentTerm, term } },
  ];
}

function isSameEntry(entry: TracedEntries, sent: Value | undefined): boolean {
  if (field(sent, "term") !== entry.term || field(sent, "kind") !== entry.kind) return false;
  if (entry.kind === "vm") return equal(field(sent, "command") ?? "", fromJson(entry.command));
  if (entry.kind !== "configuration") return true;
  const parts = ["voters", "learners", "outgoing"] as const;
  return parts.every((part) => equal(field(sent, part) ?? "", setOf(entry[part] ?? [])));
}

/** A follower that accepts entries states those of its own log. So this is its entry, and the leader is right. */
function keptConflict(line: Receipt, [only, ...others]: readonly Mismatch[], facts: Facts): Mismatch["conflict"] {
  const conflict = others.length === 0 ? only?.conflict : undefined;
  if (conflict === undefined) return undefined;
  const own = facts.entry(line.node, conflict.index - facts.skipped);
  return field(own, "term") === conflict.term ? conflict : undefined;
}
