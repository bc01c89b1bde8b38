/**
 * Members of a group, and their quorums. A configuration entry contains all members and takes effect as soon as it is
 * appended (dissertation, 4.1). A joint configuration has two sets of voters, and every decision needs a majority of
 * each (Raft paper, section 6; dissertation, 4.3).
 */

import { payloadOf, type Entry } from "../../base/entry.ts";
import type { NodeId } from "./message.ts";

/**
 * A member, with what other nodes need to connect to it. `name` and `address` may be used again for another node; `id`
 * never.
 */
export interface Member {
  readonly id: NodeId;
  readonly name: string;
  readonly address: string;
  /** A learner that is promoted only when a user asks for it. */
  readonly standby?: true;
  /** The voter that should lead whenever it can. At most one member has this flag. */
  readonly preferred?: true;
}

/** A new address of a member. It applies only while the member has the address `from`. */
export interface AddressChange {
  readonly id: NodeId;
  readonly from: string;
  readonly to: string;
}

/** `named` has the members as a user has named them. Only the trace reads it, to show a wrong lookup of a name. */
export type ConfigurationChange =
  | { readonly kind: "add-learner"; readonly member: Member }
  | { readonly kind: "promote"; readonly id: NodeId; readonly named?: string }
  /** Makes a voter a learner, which may become a voter again. */
  | { readonly kind: "demote"; readonly id: NodeId }
  | { readonly kind: "remove"; readonly id: NodeId; readonly named?: string }
  /** Several members at once, by a joint configuration: removes `leaving` and promotes the learners in `entering`. */
  | {
      readonly kind: "replace";
      readonly leaving: readonly NodeId[];
      readonly entering: readonly NodeId[];
      readonly named?: { readonly leaving: readonly string[]; readonly entering: readonly string[] };
    }
  /** Sets the preferred leader; null removes the preference. */
  | { readonly kind: "prefer"; readonly id: NodeId | null }
  /** Several at once, so that members can exchange their addresses. */
  | { readonly kind: "readdress"; readonly changes: readonly AddressChange[] };

export interface Configuration {
  /** In a joint configuration: the voters after the change. */
  readonly voters: readonly Member[];
  readonly learners: readonly Member[];
  /** Only in a joint configuration: the voters before the change. */
  readonly outgoing?: readonly Member[];
}

/** A configuration and the index of its entry. The latest one in the log is in force (dissertation, 4.1). */
export interface PlacedConfiguration {
  readonly index: number;
  readonly configuration: Configuration;
}

export const noConfiguration: Configuration = { voters: [], learners: [] };

const has = (list: readonly Member[], id: NodeId): boolean => list.some((member) => member.id === id);

/** True while a change of several members is in progress. */
export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing !== undefined;
}

/** True when `id` votes in `configuration`; in a joint one, in either set. */
export function isVoter({ voters, outgoing = [] }: Configuration, id: NodeId): boolean {
  return has(voters, id) || has(outgoing, id);
}

/** True when `id` will vote after the change that is in progress, if any. */
export function staysVoter({ voters }: Configuration, id: NodeId): boolean {
  return has(voters, id);
}

/** True when `id` is a voter or a learner of `configuration`. */
export function isMember(configuration: Configuration, id: NodeId): boolean {
  return isVoter(configuration, id) || has(configuration.learners, id);
}

/** Returns all voters, each once: the new ones first, then those that vote only until a joint change is complete. */
export function allVoters({ voters, outgoing = [] }: Configuration): readonly Member[] {
  return outgoing.length === 0 ? voters : [...voters, ...outgoing.filter(({ id }) => !has(voters, id))];
}

/** Returns all members: voters, then learners. */
export function members(configuration: Configuration): readonly Member[] {
  return [...allVoters(configuration), ...configuration.learners];
}

/** True when more than half of the voters agree; in a joint configuration, more than half of each set. */
export function hasQuorum({ voters, outgoing }: Configuration, agrees: (id: NodeId) => boolean): boolean {
  const majority = (set: readonly Member[]): boolean => 2 * set.filter(({ id }) => agrees(id)).length > set.length;
  return majority(voters) && (outgoing === undefined || majority(outgoing));
}

/**
 * Returns the highest value that a quorum has reached; `valueOf` returns the value of one voter. 0 if there are no
 * voters.
 */
export function quorumValue({ voters, outgoing }: Configuration, valueOf: (id: NodeId) => number): number {
  const reached = (set: readonly Member[]): number => {
    const values = set.map(({ id }) => valueOf(id)).sort((a, b) => b - a);
    return values[Math.floor(values.length / 2)] ?? 0;
  };
  return outgoing === undefined ? reached(voters) : Math.min(reached(voters), reached(outgoing));
}

/** Decodes the configuration in a configuration entry. */
export function configurationOf(entry: Entry): Configuration {
  return JSON.parse(new TextDecoder().decode(payloadOf(entry))) as Configuration;
}
