/** Finds the line that sent the message which another line received, by comparing the content of the message. */

import type { TraceLine } from "../event.ts";

/** Identifies a message by its kind, sender and content, and by its receiver if the line contains it. */
type MessageKey = string;

const key = (...parts: readonly (string | number | boolean)[]): MessageKey => parts.join(" ");

/** Returns the messages that a step sends, immediately or after its write is durable. */
function messagesSentBy(line: TraceLine): readonly MessageKey[] {
  switch (line.event) {
    case "BecomePreCandidate":
      return [key("PreVoteRequest", line.node, line.term + 1, line.lastLogIndex)];
    case "Timeout":
    case "HandleTimeoutNowRequest":
      return [key("RequestVoteRequest", line.node, line.term, line.lastLogIndex)];
    case "HandlePreVoteRequest":
      return [key("PreVoteResponse", line.node, line.from, line.granted ? line.messageTerm : line.term, line.granted)];
    case "HandleRequestVoteRequest":
      return [key("RequestVoteResponse", line.node, line.from, line.term, line.granted)];
    case "AppendEntries":
      return [key("AppendEntriesRequest", line.node, line.to, line.term, contentOf(line))];
    case "HandleAppendEntriesRequest":
      return [key("AppendEntriesResponse", line.node, line.from, line.term, line.success, line.matchIndex)];
    case "HandleInstallSnapshotRequest":
      return [
        key("AppendEntriesResponse", line.node, line.from, line.term, true, line.commitIndex),
        key("AppendEntriesResponse", line.node, line.from, line.term, false, 0),
      ];
    case "InstallSnapshot":
      return [key("AppendEntriesResponse", line.node, line.leader, line.term, true, line.index)];
    case "TransferLeadership":
      return [key("TimeoutNowRequest", line.node, line.to, line.term)];
    case "OfferSnapshot":
      return [key("InstallSnapshotRequest", line.node, line.to, line.term)];
    default:
      return [];
  }
}

/** Returns the message that a step handles. */
export function messageReceivedBy(line: TraceLine): MessageKey | undefined {
  switch (line.event) {
    case "HandlePreVoteRequest":
      return key("PreVoteRequest", line.from, line.messageTerm, line.lastLogIndexAsked);
    case "HandleRequestVoteRequest":
      return key("RequestVoteRequest", line.from, line.messageTerm, line.lastLogIndexAsked);
    case "HandlePreVoteResponse":
      return key("PreVoteResponse", line.from, line.node, line.messageTerm, line.granted);
    case "HandleRequestVoteResponse":
      return key("RequestVoteResponse", line.from, line.node, line.messageTerm, line.granted);
    case "HandleAppendEntriesRequest":
      return key("AppendEntriesRequest", line.from, line.node, line.messageTerm, contentOf(line));
    case "HandleAppendEntriesResponse":
      return key("AppendEntriesResponse", line.from, line.node, line.messageTerm, line.success, line.matchIndex);
    case "HandleTimeoutNowRequest":
      return key("TimeoutNowRequest", line.from, line.node, line.messageTerm);
    case "HandleInstallSnapshotRequest":
      return key("InstallSnapshotRequest", line.from, line.node, line.messageTerm);
    default:
      return undefined;
  }
}

function contentOf(
  line: Extract<TraceLine, { readonly event: "AppendEntries" | "HandleAppendEntriesRequest" }>,
): string {
  return JSON.stringify([line.prevLogIndex, line.prevLogTerm, line.leaderCommit, line.entries]);
}

/**
 * Limit of the number of sent messages in each of two generations. When a generation is full, the older one is dropped,
 * so that traces of any length can be processed.
 */
const mostRemembered = 200_000;

/**
 * Takes lines in causal order. For each line that handles a message, finds the latest line that sent a message with the
 * same content.
 */
export class MessageMatcher {
  #recent = new Map<string, number>();
  #older = new Map<string, number>();

  /**
   * `index` is the caller's identifier of the line. Returns the `index` of the sender, or undefined if the line
   * receives no message or the sender is unknown.
   */
  match(line: TraceLine, index: number): number | undefined {
    const received = messageReceivedBy(line);
    const known = received === undefined ? undefined : `${line.group} ${received}`;
    const sender = known === undefined ? undefined : (this.#recent.get(known) ?? this.#older.get(known));
    for (const sent of messagesSentBy(line)) this.#recent.set(`${line.group} ${sent}`, index);
    if (this.#recent.size > mostRemembered) {
      this.#older = this.#recent;
      this.#recent = new Map();
    }
    return sender;
  }
}
