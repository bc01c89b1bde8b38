/** Computes the configuration that results from a membership change, or the reason to refuse the change. */

import type { ErrorCode } from "../../base/errors.ts";
import type { AddressChange, Configuration, Member, ConfigurationChange } from "./configuration.ts";
import { isMember, isVoter, members, staysVoter } from "./configuration.ts";
import type { NodeId } from "./message.ts";

export interface RefusedChange {
  readonly code: ErrorCode;
  readonly message: string;
}

/**
 * Returns the configuration after `change`. `configuration` must not be joint. `lagOf` returns how many entries a
 * learner lacks: it may become a voter only if it lacks at most `maxLag`, because commits might have to wait for it
 * (dissertation, 4.2.1).
 */
export function nextConfiguration(
  configuration: Configuration,
  change: ConfigurationChange,
  lagOf: (id: NodeId) => number,
  maxLag: number,
): Configuration | RefusedChange {
  switch (change.kind) {
    case "add-learner":
      return addLearner(configuration, change.member);
    case "promote":
      return (
        promote(configuration, change.id) ?? late([change.id], lagOf, maxLag) ?? swap(configuration, [], [change.id])
      );
    case "demote":
      return demote(configuration, change.id);
    case "remove":
      if (!isMember(configuration, change.id)) return { code: "NOT_FOUND", message: `${change.id} is not a member` };
      return swap(configuration, [change.id], []);
    case "replace": {
      const { leaving, entering } = change;
      const next =
        refusedReplacement(configuration, leaving, entering) ??
        late(entering, lagOf, maxLag) ??
        swap(configuration, leaving, entering);
      return "code" in next ? next : { ...next, outgoing: configuration.voters };
    }
    case "prefer":
      return prefer(configuration, change.id);
    case "readdress":
      return readdress(configuration, change.changes);
  }
}

/** Removes the members in `leaving` and promotes the learners in `entering`. */
function swap(
  { voters, learners }: Configuration,
  leaving: readonly NodeId[],
  entering: readonly NodeId[],
): Configuration | RefusedChange {
  const promoted = learners.filter(({ id }) => entering.includes(id)).map(unmarked);
  const left = [...voters.filter(({ id }) => !leaving.includes(id)), ...promoted];
  if (left.length === 0) return { code: "CONFLICT", message: "the last voter cannot be removed" };
  return { voters: left, learners: learners.filter(({ id }) => !leaving.includes(id) && !entering.includes(id)) };
}

/**
 * Returns the member without the flags `standby` and `preferred`: a voter is not a standby, and only one member is
 * preferred.
 */
function unmarked({ id, name, address }: Member): Member {
  return { id, name, address };
}

function promote(configuration: Configuration, id: NodeId): RefusedChange | undefined {
  if (configuration.learners.some((learner) => learner.id === id)) return undefined;
  return { code: isVoter(configuration, id) ? "ALREADY_EXISTS" : "NOT_FOUND", message: `${id} is not a learner` };
}

function demote({ voters, learners }: Configuration, id: NodeId): Configuration | RefusedChange {
  const voter = voters.find((member) => member.id === id);
  if (voter === undefined) return { code: "NOT_FOUND", message: `${id} is not a voter` };
  if (voters.length === 1) return { code: "CONFLICT", message: "the last voter cannot become a learner" };
  return { voters: voters.filter((member) => member !== voter), learners: [...learners, unmarked(voter)] };
}

function late(entering: readonly NodeId[], lagOf: (id: NodeId) => number, maxLag: number): RefusedChange | undefined {
  const behind = entering.find((id) => lagOf(id) > maxLag);
  if (behind === undefined) return undefined;
  const lag = lagOf(behind);
  const message =
    lag === Infinity ? `${behind} has not answered the leader yet` : `${behind} still lacks ${lag} entries`;
  return { code: "WRONG_STATE", message };
}

function refusedReplacement(
  configuration: Configuration,
  leaving: readonly NodeId[],
  entering: readonly NodeId[],
): RefusedChange | undefined {
  const named = [...leaving, ...entering];
  if (named.length === 0) return { code: "INVALID_ARGUMENT", message: "the change names no member" };
  const twice = named.find((id, at) => named.indexOf(id) !== at);
  if (twice !== undefined) return { code: "INVALID_ARGUMENT", message: `${twice} is named twice` };
  for (const id of leaving)
    if (!isMember(configuration, id)) return { code: "NOT_FOUND", message: `${id} is not a member` };
  for (const id of entering) {
    const refused = promote(configuration, id);
    if (refused !== undefined) return refused;
  }
  return undefined;
}

/** Marks the voter `id` as preferred leader, and clears the flag of all others; null marks none. */
function prefer({ voters, learners }: Configuration, id: NodeId | null): Configuration | RefusedChange {
  const configuration = { voters, learners };
  if (id !== null && !staysVoter(configuration, id)) {
    if (isMember(configuration, id))
      return { code: "WRONG_STATE", message: `${id} is a learner, and only a voter can lead` };
    return { code: "NOT_FOUND", message: `${id} is not a member` };
  }
  const marked = voters.map((member): Member =>
    member.id === id ? { ...unmarked(member), preferred: true } : unmarked(member),
  );
  return { voters: marked, learners };
}

function readdress(configuration: Configuration, changes: readonly AddressChange[]): Configuration | RefusedChange {
  for (const { id, from, to } of changes) {
    const member = members(configuration).find((one) => one.id === id);
    if (member === undefined) return { code: "NOT_FOUND", message: `${id} is not a member` };
    if (member.address !== from && member.address !== to)
      return { code: "CONFLICT", message: `the address of ${member.name} has changed to ${member.address} meanwhile` };
  }
  const moved = (one: Member): Member => ({
    ...one,
    address: changes.find(({ id }) => id === one.id)?.to ?? one.address,
  });
  const next = { voters: configuration.voters.map(moved), learners: configuration.learners.map(moved) };
  for (const { id, to } of changes) {
    const other = members(next).find((one) => one.id !== id && one.address === to);
    if (other !== undefined) return { code: "CONFLICT", message: `the address ${to} belongs to ${other.name}` };
  }
  return next;
}

function addLearner(configuration: Configuration, member: Member): Configuration | RefusedChange {
  for (const other of members(configuration)) {
    if (other.id === member.id) return { code: "ALREADY_EXISTS", message: `${member.id} is a member already` };
    if (other.address === member.address)
      return { code: "CONFLICT", message: `the address ${member.address} belongs to ${other.name}` };
    if (other.name === member.name)
      return { code: "CONFLICT", message: `the name ${member.name} belongs to ${other.id}` };
  }
  return { voters: configuration.voters, learners: [...configuration.learners, member] };
}
