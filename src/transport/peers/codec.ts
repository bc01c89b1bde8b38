/**
 * Converts Raft messages to and from `RaftFrame` (see blixard.proto), the common form of all kinds. Defines which
 * fields each kind uses, and rejects invalid frames.
 */

import { unreachable } from "../../base/assert.ts";
import { type Entry, packEntries, unpackEntries } from "../../base/entry.ts";
import type { AppendEntriesRequest, RaftMessage, RelayRequest } from "../../core/raft/message.ts";
import type { RaftFrame, RaftKind } from "../messages.generated.ts";
import type { Init } from "../wire.ts";
import { WireError } from "../wire-buffer.ts";

/**
 * Maximum size of the entries in one frame. If there are more, only the first ones are sent, which is a valid append.
 */
const maxEntriesBytes = 1024 * 1024;
/**
 * Maximum size of a single entry. An entry above `maxEntriesBytes` is sent alone; a larger one than this cannot be
 * replicated.
 */
export const maxEntryBytes = 3 * 1024 * 1024;
const maxIdLength = 64;
const groupName = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;

const kinds = {
  PreVoteRequest: "PRE_VOTE_REQUEST",
  PreVoteResponse: "PRE_VOTE_RESPONSE",
  RequestVoteRequest: "REQUEST_VOTE_REQUEST",
  RequestVoteResponse: "REQUEST_VOTE_RESPONSE",
  AppendEntriesRequest: "APPEND_ENTRIES_REQUEST",
  AppendEntriesResponse: "APPEND_ENTRIES_RESPONSE",
  InstallSnapshotRequest: "INSTALL_SNAPSHOT_REQUEST",
  TimeoutNowRequest: "TIMEOUT_NOW_REQUEST",
  RemovedNotice: "REMOVED_NOTICE",
  ReadIndexRequest: "READ_INDEX_REQUEST",
  ReadIndexResponse: "READ_INDEX_RESPONSE",
  RelayRequest: "RELAY_REQUEST",
} as const satisfies Record<RaftMessage["kind"], RaftKind>;

interface PackedRun {
  readonly first: Entry;
  readonly last: Entry;
  readonly length: number;
  readonly packed: Uint8Array;
}

const noEntries: Uint8Array = new Uint8Array(0);

/** Number of cached runs. Followers may be at different positions in the log. */
const keptRuns = 4;

/**
 * Concatenates the bytes of a run of entries once, although they are sent to several followers. The first entry, the
 * last entry and the length identify a run, because entries are consecutive and immutable.
 */
export class EntryPacker {
  readonly #runs: PackedRun[] = [];
  #nextRun = 0;

  pack(entries: readonly Entry[]): Uint8Array {
    const first = entries[0];
    const last = entries.at(-1);
    if (first === undefined || last === undefined) return noEntries;
    if (first === last) return first.bytes;
    const known = this.#runs.find(
      (run) => run.first.isSame(first) && run.last.isSame(last) && run.length === entries.length,
    );
    if (known !== undefined) return known.packed;
    const packed = packEntries(beginning(entries));
    this.#runs[this.#nextRun] = { first, last, length: entries.length, packed };
    this.#nextRun = (this.#nextRun + 1) % keptRuns;
    return packed;
  }
}

/** Returns the first entries that fit in one frame, but at least one. */
function beginning(entries: readonly Entry[]): readonly Entry[] {
  let bytes = 0;
  const end = entries.findIndex((entry, i) => (bytes += entry.size) > maxEntriesBytes && i > 0);
  return end === -1 ? entries : entries.slice(0, end);
}

/**
 * Encodes a message. `clock` is the logical clock of the sender. Frames of all kinds are created with the same fields,
 * because V8 takes ten times as long to create objects of a new shape.
 */
export function toFrame(message: RaftMessage, clock: number, packer: EntryPacker): Init<RaftFrame> {
  const { group, from, to, term } = message;
  const frame = {
    group,
    from,
    to,
    term,
    clock,
    kind: kinds[message.kind],
    index: 0,
    logTerm: 0,
    flag: false,
    leaderCommit: 0,
    round: 0,
    entries: noEntries,
    promiseMs: 0,
    question: 0,
    relay: "",
    learner: "",
    lastIndex: 0,
  };
  return Object.assign(frame, ownFields(message, packer));
}

/** Returns the fields that are specific to the kind of the message. */
function ownFields(message: RaftMessage, packer: EntryPacker): Init<RaftFrame> {
  switch (message.kind) {
    case "PreVoteRequest":
      return { index: message.lastLogIndex, logTerm: message.lastLogTerm };
    case "RequestVoteRequest":
      return { index: message.lastLogIndex, logTerm: message.lastLogTerm, flag: message.transfer };
    case "PreVoteResponse":
    case "RequestVoteResponse":
      return { flag: message.voteGranted };
    case "AppendEntriesRequest": {
      const { prevLogIndex: index, prevLogTerm: logTerm, leaderCommit, round, relay = "" } = message;
      return { index, logTerm, leaderCommit, round, entries: packer.pack(message.entries), relay };
    }
    case "RelayRequest": {
      const { prevLogIndex: index, lastLogIndex: lastIndex, lastLogTerm: logTerm, leaderCommit, round } = message;
      return { index, lastIndex, logTerm, leaderCommit, round, learner: message.learner };
    }
    case "AppendEntriesResponse":
      return {
        index: message.matchIndex,
        flag: message.success,
        round: message.round,
        promiseMs: message.promiseMs ?? 0,
      };
    case "InstallSnapshotRequest":
      return { index: message.lastIncludedIndex, round: message.round };
    case "ReadIndexRequest":
      return { question: message.question };
    case "ReadIndexResponse":
      return { question: message.question, flag: message.granted, round: message.round, index: message.index };
    case "TimeoutNowRequest":
      return { index: message.lastLogIndex };
    case "RemovedNotice":
      return { index: message.configurationIndex, flag: message.wasMember };
    default:
      return unreachable(message);
  }
}

/**
 * Decodes a message. Throws `WireError` if the frame is invalid. `Reader` has already checked that numbers are in
 * range.
 */
export function fromFrame(frame: RaftFrame): RaftMessage {
  const { group, from, to, term, index, logTerm, flag, round } = frame;
  if (!groupName.test(group)) throw new WireError("a Raft message names no group");
  if (from === "" || from.length > maxIdLength) throw new WireError("a Raft message names no sender");
  if (to === "" || to.length > maxIdLength) throw new WireError("a Raft message names no receiver");
  const address = { group, from, to, term };
  if (frame.kind !== "APPEND_ENTRIES_REQUEST" && frame.entries.length > 0) {
    throw new WireError(`a message ${frame.kind} carries entries`);
  }
  switch (frame.kind) {
    case "PRE_VOTE_REQUEST":
      return { kind: "PreVoteRequest", ...address, lastLogIndex: index, lastLogTerm: logTerm };
    case "PRE_VOTE_RESPONSE":
      return { kind: "PreVoteResponse", ...address, voteGranted: flag };
    case "REQUEST_VOTE_REQUEST":
      return { kind: "RequestVoteRequest", ...address, lastLogIndex: index, lastLogTerm: logTerm, transfer: flag };
    case "REQUEST_VOTE_RESPONSE":
      return { kind: "RequestVoteResponse", ...address, voteGranted: flag };
    case "APPEND_ENTRIES_REQUEST":
      return appendEntriesOf(frame);
    case "APPEND_ENTRIES_RESPONSE":
      return {
        kind: "AppendEntriesResponse",
        ...address,
        success: flag,
        matchIndex: index,
        round,
        promiseMs: frame.promiseMs,
      };
    case "INSTALL_SNAPSHOT_REQUEST":
      return { kind: "InstallSnapshotRequest", ...address, lastIncludedIndex: index, round };
    case "READ_INDEX_REQUEST":
      return { kind: "ReadIndexRequest", ...address, question: frame.question };
    case "READ_INDEX_RESPONSE":
      return { kind: "ReadIndexResponse", ...address, question: frame.question, granted: flag, round, index };
    case "RELAY_REQUEST":
      return relayRequestOf(frame);
    case "TIMEOUT_NOW_REQUEST":
      return { kind: "TimeoutNowRequest", ...address, lastLogIndex: index };
    case "REMOVED_NOTICE":
      return { kind: "RemovedNotice", ...address, configurationIndex: index, wasMember: flag };
    case "RAFT_KIND_UNSPECIFIED":
      throw new WireError("a Raft message is of a kind that this version does not know");
    default:
      return unreachable(frame.kind);
  }
}

function relayRequestOf(frame: RaftFrame): RelayRequest {
  const { group, from, to, term, index: prevLogIndex, lastIndex: lastLogIndex, logTerm: lastLogTerm } = frame;
  const { learner, leaderCommit, round } = frame;
  if (learner === "" || learner.length > maxIdLength)
    throw new WireError("a request to relay entries names no learner");
  if (lastLogIndex <= prevLogIndex) throw new WireError("a request to relay entries names no entries");
  const kind = "RelayRequest";
  return { kind, group, from, to, term, learner, prevLogIndex, lastLogIndex, lastLogTerm, leaderCommit, round };
}

function appendEntriesOf(frame: RaftFrame): AppendEntriesRequest {
  const { group, from, to, term, index: prevLogIndex, logTerm: prevLogTerm, leaderCommit, round } = frame;
  if (frame.entries.length > maxEntryBytes) throw new WireError("a message carries too many bytes of entries");
  const entries = unpackEntries(frame.entries, prevLogIndex + 1);
  if (entries === undefined) throw new WireError("the entries of a message are damaged");
  // Terms never decrease along a log, and no entry has a higher term than its leader (Raft paper, 5.3). Anything else
  // is corruption.
  let lowest = prevLogTerm;
  for (const entry of entries) {
    if (entry.term < lowest || entry.term > term || !Number.isFinite(entry.timeMs)) {
      throw new WireError("the entries of a message have impossible terms or times");
    }
    lowest = entry.term;
  }
  return {
    kind: "AppendEntriesRequest",
    group,
    from,
    to,
    term,
    prevLogIndex,
    prevLogTerm,
    entries,
    leaderCommit,
    round,
    ...(frame.relay === "" ? {} : { relay: frame.relay }),
  };
}
