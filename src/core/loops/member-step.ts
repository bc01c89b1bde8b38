/** The next change of a shard's configuration towards the members that `meta` wants. */

import type { NodeId } from "../state-machine/model/records.ts";
import type { ShardMembers } from "../state-machine/model/kv/shard-record.ts";
import {
  isMember,
  isVoter,
  members,
  type Configuration,
  type Member,
  type ConfigurationChange,
} from "../raft/configuration.ts";

/** What the leader of the shard knows. */
export interface ShardView {
  readonly configuration: Configuration;
  readonly wanted: ShardMembers;
  readonly self: NodeId;
  /** Returns the member of `meta` with this id. */
  readonly memberOf: (id: NodeId) => Member | undefined;
  readonly isHeard: (id: NodeId) => boolean;
  readonly hasCaughtUp: (id: NodeId) => boolean;
}

export type MemberStep = ConfigurationChange | { readonly kind: "transfer"; readonly to: NodeId };

/** Returns null if nothing is to do, or nothing is possible yet. New voters vote before former ones stop. */
export function nextMemberStep(view: ShardView): MemberStep | null {
  const { configuration, wanted, self, memberOf, isHeard, hasCaughtUp } = view;
  const all = [...wanted.voters, ...wanted.learners];
  const needless = configuration.learners.find(({ id }) => !all.includes(id));
  if (needless !== undefined) return { kind: "remove", id: needless.id };
  // Connections follow `meta`. The addresses in a shard are only shown, and must not keep a new member out.
  const changes = members(configuration).flatMap(({ id, address: from }) => {
    const to = memberOf(id)?.address ?? from;
    return to === from || isTaken(view, to) ? [] : [{ id, from, to }];
  });
  if (changes.length > 0) return { kind: "readdress", changes };
  const [missing] = all.flatMap((id) => (isMember(configuration, id) ? [] : (memberOf(id) ?? [])));
  if (missing !== undefined)
    return { kind: "add-learner", member: { id: missing.id, name: missing.name, address: missing.address } };
  const waiting = wanted.voters.filter((id) => !isVoter(configuration, id));
  const ready = waiting.find((id) => isHeard(id) && hasCaughtUp(id));
  if (ready !== undefined) return { kind: "promote", id: ready };
  const { voters } = configuration;
  const surplus = voters.filter(({ id }) => !wanted.voters.includes(id));
  // A voter may leave only if enough voters remain, and a majority of them is responsive.
  const mayGo = ({ id }: Member): boolean => {
    const rest = voters.filter((voter) => voter.id !== id);
    return rest.length >= wanted.voters.length && 2 * rest.filter((voter) => isHeard(voter.id)).length > rest.length;
  };
  const going = surplus.toSorted((one, other) => rankOf(view, one) - rankOf(view, other)).find(mayGo);
  if (going?.id === self) {
    const able = [wanted.preferred ?? "", ...wanted.voters].filter((id) => isVoter(configuration, id));
    const to = able.find((id) => isHeard(id) && hasCaughtUp(id));
    return to === undefined ? null : { kind: "transfer", to };
  }
  if (going !== undefined) return { kind: wanted.learners.includes(going.id) ? "demote" : "remove", id: going.id };
  const preferred = isVoter(configuration, wanted.preferred ?? "") ? wanted.preferred : null;
  return preferredIn(configuration) === preferred ? null : { kind: "prefer", id: preferred };
}

/** Returns whether a member that has left `meta` still has this address in the shard. */
const isTaken = ({ configuration, memberOf }: ShardView, address: string): boolean =>
  members(configuration).some((one) => one.address === address && memberOf(one.id) === undefined);

/** Voters that do not answer go first, the leader goes last. */
const rankOf = ({ self, isHeard }: ShardView, { id }: Member): number => (id === self ? 2 : Number(isHeard(id)));

const preferredIn = ({ voters }: Configuration): NodeId | null => voters.find((one) => one.preferred)?.id ?? null;

/** Returns whether the shard has no member that is not wanted. */
export function hasOnlyWanted(configuration: Configuration, { voters, learners }: ShardMembers): boolean {
  return members(configuration).every(({ id }) => voters.includes(id) || learners.includes(id));
}
