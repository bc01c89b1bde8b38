/**
 * Chooses which members vote. Each write waits for a majority of the voters, so a large cluster has only a few. The
 * other members are learners, and take the place of voters that fail.
 */

import { type Configuration, type Member, isJoint } from "../raft/configuration.ts";
import type { NodeId } from "../raft/message.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";

/** What the leader knows of the members. */
export interface VoterOptions {
  readonly configuration: Configuration;
  readonly self: NodeId;
  /** How many members should vote. */
  readonly count: number;
  /** Only the number of voters is kept: silent ones are not replaced, and zones do not matter. */
  readonly isHeld: boolean;
  /** Time since the member was heard. */
  readonly silentMs: (id: NodeId) => number;
  /** Whether the member has nearly all entries. */
  readonly hasCaughtUp: (id: NodeId) => boolean;
  readonly zoneOf: (id: NodeId) => string;
}

export type VoterChange = { readonly kind: "promote" | "demote" | "prefer"; readonly id: NodeId };

/** A voter is replaced after this silence, which is longer than a reboot. */
export const replacedAfterMs = 300_000;
/** A learner is promoted only if it was heard within this time, and a voter that was not is demoted first. */
export const heardWithinMs = 5_000;

/** Returns the label of the zone; "" for a member without one. */
export function zoneOf(state: ReplicatedState, id: NodeId): string {
  return state.workers.get(id)?.labels?.find((label) => label.startsWith("zone=")) ?? "";
}

/**
 * Returns the next change, or null. A voter is replaced in two steps: the learner begins to vote, then the voter stops.
 * So the number of voters never falls below `count` because of this.
 */
export function nextVoterChange(options: VoterOptions): VoterChange | null {
  const { configuration, count, isHeld, silentMs, self } = options;
  if (isJoint(configuration)) return null;
  const { voters } = configuration;
  const silent = voters.find(({ id }) => id !== self && silentMs(id) >= replacedAfterMs);
  const learner = bestLearner(options);
  if (voters.length < count) return promote(learner);
  const leaving = silent ?? leastNeeded(options);
  if (voters.length > count) {
    const demoted = longestSilent(options) ?? leaving;
    return demoted === undefined ? null : { kind: "demote", id: demoted.id };
  }
  if (isHeld || learner === undefined) return null;
  return silent !== undefined || isBetterSpread(options, learner, leaving) ? promote(learner) : null;
}

/**
 * Returns the responsive candidate that should become the preferred leader. Null if a responsive candidate is preferred
 * already, or none is able to lead.
 */
export function nextPreferred(
  { configuration, self, silentMs, hasCaughtUp }: VoterOptions,
  isCandidate: (id: NodeId) => boolean,
): NodeId | null {
  if (isJoint(configuration)) return null;
  const able = configuration.voters.filter(({ id }) => isCandidate(id) && silentMs(id) < heardWithinMs);
  if (able.some(({ preferred }) => preferred === true)) return null;
  return (able.find(({ id }) => id === self) ?? able.find(({ id }) => hasCaughtUp(id)))?.id ?? null;
}

const promote = (learner: Member | undefined): VoterChange | null =>
  learner === undefined ? null : { kind: "promote", id: learner.id };

/** Returns how many voters are in the zone of this member. */
function crowdOf(options: VoterOptions, { id }: Member): number {
  return options.configuration.voters.filter((voter) => options.zoneOf(voter.id) === options.zoneOf(id)).length;
}

/** Returns a learner from the zone with the fewest voters. */
function bestLearner(options: VoterOptions): Member | undefined {
  const { configuration, silentMs, hasCaughtUp } = options;
  const able = configuration.learners.filter(
    ({ id, standby }) => standby !== true && silentMs(id) < heardWithinMs && hasCaughtUp(id),
  );
  return able.toSorted((one, other) => crowdOf(options, one) - crowdOf(options, other))[0];
}

/** Silent voters are demoted first, so that those that stay are a quorum. */
function longestSilent({ configuration, self, silentMs }: VoterOptions): Member | undefined {
  const silent = configuration.voters.filter(({ id }) => id !== self && silentMs(id) >= heardWithinMs);
  return silent.toSorted((one, other) => silentMs(other.id) - silentMs(one.id))[0];
}

/** Returns the latest voter of the zone with the most voters, apart from the leader and the preferred leader. */
function leastNeeded(options: VoterOptions): Member | undefined {
  const { configuration, self } = options;
  const able = configuration.voters.filter(({ id, preferred }) => id !== self && preferred !== true);
  return able.toReversed().toSorted((one, other) => crowdOf(options, other) - crowdOf(options, one))[0];
}

/** Returns whether the voters would be spread better over the zones if `learner` voted in place of `voter`. */
function isBetterSpread(options: VoterOptions, learner: Member, voter: Member | undefined): boolean {
  return voter !== undefined && crowdOf(options, voter) >= crowdOf(options, learner) + 2;
}
