/** Decides with the replicated state and the keys of this node which other nodes are genuine. */

import { X509Certificate } from "node:crypto";
import { rightsInWords } from "../../core/state-machine/texts/rights-text.ts";
import { projectsField } from "../../core/state-machine/model/access/project-rights.ts";
import { nodeSubject } from "../../core/state-machine/model/access/credential-record.ts";
import { getUser, listAuthorities } from "../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import { isMember, members } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { configurationInForce } from "../../core/raft/state.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import { parseAddress } from "../../transport/address.ts";
import { type Caller, local } from "../../transport/access/caller.ts";
import { identify as identifyCertificate, type KnownKeys, type KnownUser } from "../../transport/tls/identify.ts";
import type { NodeKeys } from "../../transport/tls/node-keys.ts";
import { LoggedKeys } from "./logged-keys.ts";
import type { TlsSecurity } from "../../transport/access/security.ts";

/** The keys of voters that joined while this node was down, as reported by a member that this node trusts. */
export type IntroducedKeys = Map<NodeId, readonly string[]>;

/** Returns the keys that a state has. */
export function keysIn(state: () => ReplicatedState, keys: NodeKeys): Omit<KnownKeys, "clusterId" | "isCurrent"> {
  return {
    keysOf: (node) => state().credentials.get(nodeSubject(node))?.keys,
    userOf: (name) => userIn(state(), name),
    isFormer: (node) => state().former.has(node),
    get authorities() {
      return [...keys.authorities, ...listAuthorities(state()).map(({ certificate }) => parsed(certificate))];
    },
  };
}

export function nodeSecurity(
  self: NodeId,
  keys: NodeKeys,
  clusterId: () => string,
  groupMember: GroupMember,
  introduced: IntroducedKeys = new Map(),
): TlsSecurity {
  const logged = new LoggedKeys(groupMember);
  const applied = keysIn(() => groupMember.state, keys);
  const known: KnownKeys = {
    ...applied,
    get clusterId() {
      return clusterId();
    },
    get isCurrent() {
      return groupMember.state.credentials.size > 0 && groupMember.raft.leader !== null;
    },
    keysOf: (node) => applied.keysOf(node) ?? logged.keysOf(node) ?? introduced.get(node),
    get authorities() {
      return applied.authorities;
    },
  };
  return {
    kind: "tls",
    keys: () => keys.own?.tls ?? null,
    // Unapplied entries count, too: after a restart of all nodes, none is applied before they have elected a leader.
    isPlain: (node) =>
      !keys.isClosed && [self, node].some((one) => isMemberHere(groupMember, one) && known.keysOf(one) === undefined),
    isOpen: () => !keys.isClosed,
    isMemberAddress: (address) =>
      members(configurationInForce(groupMember.raft).configuration).some(
        (member) => parseAddress(member.address).host === address,
      ),
    isRevoked: (caller) => isRevoked(groupMember, caller),
    identify: () => local,
    identifyCertificate: (certificate) => identifyCertificate(certificate, known, Date.now()),
  };
}

function userIn(state: ReplicatedState, name: string): KnownUser | undefined {
  const found = getUser(state, name);
  if (found === undefined) return undefined;
  const { role, number, projects } = found.user;
  return { keys: found.keys, role, number, ...projectsField(projects) };
}

function isRevoked(groupMember: GroupMember, caller: Caller): boolean {
  if (caller.kind === "node") return groupMember.state.former.has(caller.id);
  if (caller.kind !== "user") return false;
  const user = userIn(groupMember.state, caller.name);
  return user?.number !== caller.number || rightsInWords(user) !== rightsInWords(caller);
}

function isMemberHere({ raft }: GroupMember, node: NodeId): boolean {
  return isMember(configurationInForce(raft).configuration, node);
}

/** Parsed certificates of authorities. A cluster has one, or two while they change. */
const certificates = new Map<string, X509Certificate>();

function parsed(text: string): X509Certificate {
  const certificate = certificates.get(text) ?? new X509Certificate(Buffer.from(text, "base64"));
  certificates.set(text, certificate);
  return certificate;
}
