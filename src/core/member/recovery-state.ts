/**
 * Recovery of a group that has lost its quorum permanently (`Recover` in `spec/Raft.tla`).
 *
 * No leader can be elected, so an operator creates a new group from the data of one member:
 *
 * 1. `recoveryStateOf` applies the whole log of that member to its rows. The member cannot know which of its last
 *    entries were committed, so it keeps them all.
 * 2. `foundCluster` or `foundGroup` adds a configuration with a single voter, in a term above every term in that data.
 *
 * The new group has every entry of that member. It lacks entries that only other members had, even committed ones, and
 * may contain some that were never committed. This file writes nothing: the caller must store the `Foundation`
 * atomically, so that a crash leaves either the former group or the new one.
 */

import { assert } from "../../base/assert.ts";
import { type Entry, payloadOf } from "../../base/entry.ts";
import { apply } from "../state-machine/apply.ts";
import { applyLeader, applyMembers, applyRecovery, type PlacedMember } from "../state-machine/state/group-events.ts";
import { digest, rowsOf, stateFromRows, type ReplicatedState } from "../state-machine/state/state.ts";
import { type Configuration, configurationOf, type Member } from "../raft/configuration.ts";
import type { Row, StoredGroup, AppliedState, HardState } from "../../log-store/storage.ts";
import type { TracedConsensus, TracedRecovery } from "../../trace/event.ts";
import { leaderOf, placedMembers } from "./group-entry.ts";
import { tracedTerms } from "./cause-lines.ts";
import { tracedLevel, tracesEvidence } from "./level-lines.ts";
import { tracedFounding } from "./shard-lines.ts";
import { recoveredVms, tracedLeases, tracedOffers } from "./traced.ts";

/** State of the group according to one member's data. */
export interface RecoveryState {
  readonly group: string;
  readonly currentTerm: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Entries up to this index were certainly committed. */
  readonly appliedIndex: number;
  /** Number of entries after `appliedIndex`. Each may have been committed and acknowledged, so they are kept. */
  readonly doubtful: number;
  readonly configuration: Configuration;
  readonly configurationIndex: number;
  /** The replicated state after the last entry. */
  readonly state: ReplicatedState;
  readonly members: readonly PlacedMember[];
  /** The last index and the digest of this group alone. They stay if the keys of shards are merged into `machine`. */
  readonly own: { readonly index: number; readonly digest: string };
  /** The state comes from a backup. */
  readonly isRestored?: boolean;
}

/** Computes the state of a stored group, with all entries of its log applied. `machine`: the state of its rows. */
export function recoveryStateOf(stored: StoredGroup, state = stateFromRows(stored.rows)): RecoveryState {
  const { group, hardState, applied, entries } = stored;
  let { configuration, configurationIndex } = applied;
  let lastIndex = applied.index;
  let lastTerm = applied.term;
  for (const entry of entries) {
    if (entry.index <= applied.index) continue;
    assert(entry.index === lastIndex + 1, "the log goes on where the rows end");
    applyEntry(state, entry, configuration);
    if (entry.kind === "configuration") {
      configuration = configurationOf(entry);
      configurationIndex = entry.index;
    }
    lastIndex = entry.index;
    lastTerm = entry.term;
  }
  return {
    group,
    currentTerm: hardState.currentTerm,
    lastIndex,
    lastTerm,
    appliedIndex: applied.index,
    doubtful: lastIndex - applied.index,
    configuration,
    configurationIndex,
    state,
    members: placedMembers(configuration),
    own: { index: lastIndex, digest: digest(state) },
  };
}

function applyEntry(state: ReplicatedState, entry: Entry, before: Configuration): void {
  if (entry.kind === "noop") applyLeader(state, entry, entry.term, leaderOf(entry));
  else if (entry.kind === "configuration")
    applyMembers(state, entry, placedMembers(before), placedMembers(configurationOf(entry)));
  else apply(state, { index: entry.index, term: entry.term, timeMs: entry.timeMs, payload: payloadOf(entry) });
}

/** The new group: the first line of its trace, and the data that must become durable atomically. */
export interface Foundation {
  readonly event: TracedRecovery & TracedConsensus;
  readonly hardState: HardState;
  readonly applied: AppliedState;
  readonly rows: Iterable<Row>;
}

/**
 * Creates the new group with `self` as its only member, in `epoch`. It adds one entry, the new configuration, in a term
 * that is higher than all that the stored log and vote contain. Changes the state in `stored`.
 */
export function foundCluster(
  stored: RecoveryState,
  self: Member,
  epoch: number,
  timeMs: number,
  lostEpoch = 1,
): Foundation {
  const { state, lastIndex, appliedIndex, members } = stored;
  const { id, name, address } = self;
  const lost = { epoch: lostEpoch, appliedIndex, isRestored: stored.isRestored === true };
  applyRecovery(state, { index: lastIndex + 1, timeMs }, epoch, members, { id, name, address, role: "voter" }, lost);
  const foundation = foundGroup(stored, self, epoch);
  return tracesEvidence(state) ? { ...foundation, event: { ...foundation.event, former: stored.own } } : foundation;
}

/**
 * A recovered shard leaves out this many indexes. So no index of a lost entry is used again, and a watcher that has
 * seen such an index gets `COMPACTED` and must list the keys again.
 */
export const recoveryGap = 1_000_000_000;

/** Creates a group that has this state and only one member. */
export function foundGroup(
  {
    state: replicated,
    lastIndex,
    lastTerm,
    currentTerm,
  }: Pick<RecoveryState, "state" | "lastIndex" | "lastTerm" | "currentTerm">,
  { id, name, address }: Member,
  epoch: number,
): Foundation {
  const index = lastIndex + 1;
  const term = Math.max(currentTerm, lastTerm) + 1;
  const state = { term, role: "Follower", lastLogIndex: index, commitIndex: index } as const;
  return {
    event: {
      event: "Recover",
      epoch,
      formerTerm: lastTerm,
      digest: digest(replicated),
      vms: recoveredVms(replicated),
      ...tracedLeases(replicated),
      ...tracedTerms(replicated),
      ...tracedLevel(replicated),
      ...tracedOffers(replicated),
      ...tracedFounding(replicated),
      ...state,
    },
    hardState: { currentTerm: term, votedFor: null },
    applied: {
      index,
      term,
      configuration: { voters: [{ id, name, address }], learners: [] },
      configurationIndex: index,
    },
    rows: storedRows(replicated),
  };
}

function* storedRows(state: ReplicatedState): Generator<Row> {
  for (const { table, key, value } of rowsOf(state)) if (value !== null) yield { table, key, value };
}
